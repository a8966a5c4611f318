"""Setup builds the Python environment and installs Allure once, and detects when they are stale.

`shim(name, code)` writes a fake program. A stamp file records the lock files that an installation was made from.
"""

from pathlib import Path

import pytest

from fakes.programs import Shim, only_shims
from swarmdrill._internal.host.setup import allure_install, environment
from swarmdrill._internal.host.tools import ToolStatus


@pytest.fixture
def shim(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Shim:
    return only_shims(tmp_path / "bin", monkeypatch)


class TestEnvironment:
    """Detection of a stale `.venv`."""

    @pytest.fixture
    def checkout(self, tmp_path: Path) -> Path:
        """A checkout with an up-to-date `.venv`."""
        checkout = tmp_path / "checkout"
        (checkout / ".venv" / "bin").mkdir(parents=True)
        (checkout / ".venv" / "lib" / "python3.11").mkdir(parents=True)
        python = checkout / ".venv" / "bin" / "python"
        python.write_text("#!/bin/sh\necho Python 3.11.7\n")
        python.chmod(0o755)
        (checkout / "requirements.lock").write_text("a==1\n")
        (checkout / "requirements-pip.lock").write_text("pip==1\n")
        (checkout / "pyproject.toml").write_text('[project]\nname = "x"\n[tool.ruff]\nline-length = 110\n')
        (checkout / ".venv" / environment.STAMP_FILE).write_text(environment.fingerprint(checkout))
        return checkout

    def test_fresh_environment_is_current(self, checkout: Path) -> None:
        assert environment.check_venv(checkout) == ToolStatus("Python 3.11.7")

    @pytest.mark.parametrize(
        ("path", "text"),
        [
            pytest.param("requirements.lock", "a==2\n", id="changed lock"),
            pytest.param("requirements-pip.lock", "pip==2\n", id="changed pip lock"),
            pytest.param("pyproject.toml", '[project]\nname = "x"\ndependencies = ["a"]\n', id="new dependency"),
            pytest.param(f".venv/{environment.STAMP_FILE}", "half", id="damaged stamp"),
        ],
    )
    def test_changed_lock_packaging_or_stamp_makes_it_stale(self, checkout: Path, path: str, text: str) -> None:
        (checkout / path).write_text(text)
        assert not environment.check_venv(checkout).ok

    def test_a_linters_setting_does_not_make_it_stale(self, checkout: Path) -> None:
        (checkout / "pyproject.toml").write_text('[project]\nname = "x"\n[tool.ruff]\nline-length = 99\n')
        assert environment.check_venv(checkout).ok

    def test_moved_environment_is_stale(self, checkout: Path) -> None:
        moved = checkout.rename(checkout.with_name("elsewhere"))
        assert not environment.check_venv(moved).ok

    def test_missing_or_changed_interpreter_is_reported(self, checkout: Path) -> None:
        python = checkout / ".venv" / "bin" / "python"
        python.write_text("#!/bin/sh\necho Python 3.13.0\n")
        assert "no longer exists" in environment.check_venv(checkout).problem
        python.unlink()
        python.symlink_to(checkout / "nonexistent" / "python3.11")
        assert "no longer exists" in environment.check_venv(checkout).problem

    def test_environment_without_a_stamp_is_incomplete(self, checkout: Path) -> None:
        (checkout / ".venv" / environment.STAMP_FILE).unlink()
        assert environment.check_venv(checkout).problem == ".venv is incomplete"


def test_allure_is_installed_from_its_lock_file_and_detected_when_stale(shim: Shim, tmp_path: Path) -> None:
    target = tmp_path / "allure"
    log = tmp_path / "npm.log"
    # The fake `npm ci --prefix DIRECTORY` logs its arguments and installs an allure that prints its version.
    shim(
        "npm",
        f'echo "$@" > {log}; d=$3/node_modules/.bin; mkdir -p $d\n'
        'echo "#!/bin/sh\necho 3.18.0" > $d/allure; chmod +x $d/allure',
    )
    assert not allure_install.check_allure(target=target).ok
    allure_install.install(target=target)
    assert log.read_text().split()[:3] == ["ci", "--prefix", str(target)]
    assert "--ignore-scripts" in log.read_text()
    shipped_lock = allure_install.SOURCE_DIRECTORY / "package-lock.json"
    assert (target / "package-lock.json").read_bytes() == shipped_lock.read_bytes()
    assert allure_install.check_allure(target=target) == ToolStatus("3.18.0")
    (target / allure_install.STAMP_FILE).write_text("3.17.0 of another lock")
    assert "older than its lock" in allure_install.check_allure(target=target).problem
