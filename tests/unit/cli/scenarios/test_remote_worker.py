"""A remote worker's transfer of result files."""

from pathlib import Path
from types import SimpleNamespace

from swarmdrill._internal.cli.scenarios.remote_worker import ResultSender


def test_redacted_file_is_resent_from_the_start_even_if_it_grew(tmp_path: Path) -> None:
    """Appended data is sent alone. Redacting a secret changes data that was already sent, so all is sent again."""
    sent: list[tuple[str, int, bytes]] = []  # file name, offset, data
    sender = ResultSender(SimpleNamespace(send=sent.append), tmp_path)
    for content in (b"secret", b"secret, more", b"***, more, and more"):
        (tmp_path / "file").write_bytes(content)
        sender.pytest_sessionfinish()
    assert sent == [("file", 0, b"secret"), ("file", 6, b", more"), ("file", 0, b"***, more, and more")]
