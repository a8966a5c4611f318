"""Figures of several commits share the performance page only if the product is the same in all of them."""

import subprocess

import pytest

from bench import page, sides


@pytest.fixture
def commit(tmp_path, monkeypatch):
    """Return a function that commits a new file to a temporary repository, and returns the commit."""

    def git(*words):
        identity = ("-c", "user.name=test", "-c", "user.email=test@example.com")
        return subprocess.check_output(["git", *identity, *words], cwd=tmp_path, text=True).strip()

    def commit_file(name):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(name)
        git("add", name)
        git("commit", "--quiet", "--no-gpg-sign", "--message", name)
        return git("rev-parse", "--short", "HEAD")

    git("init", "--quiet")
    (tmp_path / "docs").mkdir()
    monkeypatch.setattr(sides, "ROOT", tmp_path)
    monkeypatch.setattr(page, "ROOT", tmp_path)
    monkeypatch.setattr(page, "PAGE", tmp_path / "docs" / "performance.md")
    monkeypatch.setattr(page, "SHOWN_COMMITS_FILE", tmp_path / "docs" / "commits.txt")
    page.PAGE.write_text(f"{page.BEGIN}\n{page.END}\n")
    page.SHOWN_COMMITS_FILE.write_text("1234567\n")  # not in the repository
    return commit_file


def store(table, commit, figure):
    host = page.HostRecord(system="Debian 12", cores=2, memory_gib=24.0, kernel="6.1", engine="20.10.24")
    seconds = {commit: {figure: (9.0,)}}
    run = page.BenchRun(schema=1, started="2026-11-25T09:00Z", sides=(commit,), rounds=1, host=host, seconds=seconds)
    page.write(run, table)


@pytest.mark.parametrize(("changed", "kept"), [("tools/bench/flow.sh", True), ("harness/lab.py", False)])
def test_earlier_figures_stay_until_the_product_changes(commit, changed, kept):
    first = commit("harness/cli.py")
    store(page.Table("demo", "--demo"), first, "replay")
    second = commit(changed)
    store(page.FLOW, second, "up")
    shown, unmeasured = page.PAGE.read_text().split("## Not measured")
    assert (f"commits {first} and {second}," if kept else f"commit {second}.") in shown
    assert "ARGS=--demo" in (shown if kept else unmeasured)
    assert "1234567" not in shown
