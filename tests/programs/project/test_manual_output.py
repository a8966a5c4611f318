"""The manual's commands that need neither Docker nor a lab still print what was recorded."""

import pytest

from manual import running
from manual.examples import Example, load_examples

PORTABLE = [each for each in load_examples().values() if each.needs == "nothing" and not each.observations]


@pytest.mark.parametrize("example", PORTABLE, ids=lambda each: each.name)
def test_command_prints_its_recorded_output(example, tmp_path):
    assert running.run(example, tmp_path) == example.output_file.read_text(encoding="utf-8"), "run: python -m manual"


def test_unexpected_exit_code_is_refused(tmp_path):
    with pytest.raises(running.UnexpectedStatus, match="exited 3 instead of 1"):
        running.run(Example(name="broken-lab", command="exit 3", status=1), tmp_path)
