"""Error lines anywhere in a backup step's output are found and redacted, although only the output's end is stored."""

import subprocess
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from swarmdrill._internal.base.messages import NO_MESSAGE
from swarmdrill._internal.execution import background, steps


def bash(line: str) -> str:
    return subprocess.run(["bash", "-c", line], capture_output=True, text=True, check=True).stdout


@pytest.mark.parametrize("later_lines", [0, 5000])
def test_error_that_a_script_ignores_is_found(
    later_lines: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The step's tar fails, and the step prints one line of the secret $KEY. Then it prints `later_lines` lines."""

    def run_script(_: object, name: str, timeout: float) -> tuple[int, str, str]:
        output = tmp_path / f"{name}.output"
        script = f"tar -cf volumes.tar uploads; echo 'Login failed with second-half'; seq {later_lines}"
        bash(f"cd {tmp_path}; export LC_ALL=C; {{ {script}; }} > {output} 2>&1")
        return 0, NO_MESSAGE, bash(f"tail --bytes={background.OUTPUT_TAIL_BYTES} {output}")

    monkeypatch.setattr(background, "_MEMORY_DIR", tmp_path)
    monkeypatch.setattr(steps, "upload_script", lambda *_: None)
    monkeypatch.setattr(steps, "run_script", run_script)
    machine: Any = SimpleNamespace(name="manager1", shell=SimpleNamespace(quietly=bash))

    result = steps.run_shell_line(machine, "./backup.sh", {"KEY": "first-half\nsecond-half"}, timeout=1)

    assert ("Cannot stat" in result.output_tail) is (later_lines == 0)
    assert result.masked_errors == (
        "tar: uploads: Cannot stat: No such file or directory",
        "tar: Exiting with failure status due to previous errors",
        "Login failed with $KEY",
    )
