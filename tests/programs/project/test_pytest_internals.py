"""swarmdrill's pytest plugin must not break other projects' tests if a pytest release renames its private names.

The plugin loads in every pytest run of the environment that it is installed in.
"""

import subprocess
import sys

# Runs pytest without the two private names that the plugin uses.
PYTEST_WITHOUT_PRIVATE_NAMES = """
import pytest, _pytest.junitxml, _pytest.pathlib
del _pytest.junitxml.xml_key, _pytest.pathlib.fnmatch_ex
raise SystemExit(pytest.main(["-pno:junitxml"]))
"""


def test_unrelated_tests_run_if_pytest_renames_its_private_names(tmp_path):
    (tmp_path / "test_other.py").write_text(
        "import sys\ndef test_it(): assert 'swarmdrill._internal.pytestplugin.hooks' in sys.modules"
    )
    process = subprocess.run(
        [sys.executable, "-c", PYTEST_WITHOUT_PRIVATE_NAMES], cwd=tmp_path, capture_output=True, text=True, check=False
    )
    assert process.returncode == 0, process.stdout + process.stderr
