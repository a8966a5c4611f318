"""`certify --check` refuses an oversized file without reading it."""

import pytest

from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.cli.main import main

STEPS = "backup: [{run: date}]\nrestore: [{run: date}]\n"


@pytest.mark.parametrize(
    ("name", "keys", "limit"),
    [
        ("web.env", STEPS, "4 MiB"),
        ("big.py", "procedure: big.py:Backup", "4 MiB"),
        ("big.tar", STEPS + "images: [big.tar]", "100 GiB"),
        ("big.sql", STEPS + "carry: [big.sql]", "100 GiB"),
    ],
    ids=["env_file", "procedure", "images", "carry"],
)
def test_oversized_file_is_refused(name, keys, limit, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "pytest.toml").write_text("[pytest]\n")
    (tmp_path / "web.env").write_text("A=1\n")
    (tmp_path / "compose.yaml").write_text('version: "3.8"\nservices: {web: {image: nginx, env_file: web.env}}')
    (tmp_path / "drill.yaml").write_text(f"version: 1\nstack: compose.yaml\ndisasters: [stack-removed]\n{keys}")
    with (tmp_path / name).open("wb") as file:
        file.truncate({"4 MiB": 4 << 20, "100 GiB": 100 << 30}[limit] + 1)  # sparse
    try:
        assert main(["certify", "--check"]) == ExitStatus.BAD_REQUEST
    finally:
        (tmp_path / name).unlink()
    assert f"{name} exceeds the size limit of {limit}" in capsys.readouterr().err
