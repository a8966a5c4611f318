"""Stored nightly records and runs are permanent: no commit in the history deletes one."""

import subprocess
from pathlib import Path

import pytest

from fakes import ROOT

RUNS = "docs/results"
RECORD_DIRECTORIES = ("docs/nightly", RUNS)
# Two commits deleted these records before they were declared permanent, replacing them with newer runs.
# All have since been restored. They are listed by commit, so that deleting them again is detected.
REMOVED_BEFORE_THE_RULE = {
    "1a127df334b86883af795b8949438f069691c5a8": {
        f"{RUNS}/20261124T104719Z-docker-26.1.5-227432.json",
        f"{RUNS}/20261124T144829Z-docker-26.1.5-dd1241.json",
    },
    "4858ac98dd75165615b6b8135cfa83e963d3b9c6": {
        f"{RUNS}/20261124T153116Z-docker-26.1.5-f53030.json",
        f"{RUNS}/20261124T173319Z-docker-26.1.5-6fdfde.json",
        f"{RUNS}/20261124T180806Z-docker-28.5.2-2a9aac.json",
        f"{RUNS}/20261124T182141Z-docker-28.5.2-67aff6.json",
    },
}


def git(repository: Path, *arguments: str) -> str:
    identity = ("-c", "user.name=x", "-c", "user.email=x@localhost", "-c", "commit.gpgsign=false")
    process = subprocess.run(["git", *identity, *arguments], cwd=repository, capture_output=True, text=True, check=True)
    return process.stdout


def deleted_by_commit(repository: Path) -> dict[str, set[str]]:
    """Return the stored records that each commit deleted or renamed."""
    # Include every merged branch, and files that a merge commit itself drops.
    search_options = ("--full-history", "-m", "--no-renames", "--diff-filter=D")
    patterns = [f"{directory}/*.json" for directory in RECORD_DIRECTORIES]
    log = git(repository, "log", *search_options, "--format=commit %H", "--name-only", "--", *patterns)
    deleted: dict[str, set[str]] = {}
    commit = ""
    for line in log.splitlines():
        if line.startswith("commit "):
            commit = line.removeprefix("commit ")
        elif line:
            deleted.setdefault(commit, set()).add(line)
    return deleted


def deleted_paths(paths_by_commit: dict[str, set[str]]) -> list[str]:
    """Return the sorted paths from a result of `deleted_by_commit`."""
    return sorted({path for paths in paths_by_commit.values() for path in paths})


def test_history_deletes_no_record_except_the_listed_ones() -> None:
    if not (ROOT / ".git").exists():
        pytest.skip("this is no checkout of git: there is no history to look at")
    if git(ROOT, "rev-parse", "--is-shallow-repository").strip() == "true":
        pytest.skip("this clone has only the newest commits: fetch the whole history")
    assert deleted_by_commit(ROOT) == REMOVED_BEFORE_THE_RULE


def test_listed_records_have_been_restored() -> None:
    assert [name for name in deleted_paths(REMOVED_BEFORE_THE_RULE) if not (ROOT / name).is_file()] == []


def init_repository(repository: Path) -> None:
    git(repository, "init", "--quiet", "--initial-branch=main")
    git(repository, "commit", "--quiet", "--allow-empty", "--message", "begin")


def commit_record(repository: Path, directory: str) -> Path:
    """Commit a record and return its path."""
    path = repository / directory / "20261125T090000Z-abcdef0.json"
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text('{"steps": [{"status": "red"}]}\n', encoding="utf-8")
    git(repository, "add", ".")
    git(repository, "commit", "--quiet", "--message", "what was found")
    return path


@pytest.mark.parametrize("directory", RECORD_DIRECTORIES)
@pytest.mark.parametrize("moved", [False, True], ids=["deleted", "moved"])
def test_deleted_or_moved_record_is_detected(tmp_path: Path, directory: str, moved: bool) -> None:
    init_repository(tmp_path)
    path = commit_record(tmp_path, directory)
    assert deleted_by_commit(tmp_path) == {}
    if moved:
        git(tmp_path, "mv", str(path), "elsewhere.json")
    else:
        git(tmp_path, "rm", "--quiet", str(path))
    git(tmp_path, "commit", "--quiet", "--message", "gone")
    assert deleted_paths(deleted_by_commit(tmp_path)) == [f"{directory}/{path.name}"]


@pytest.mark.parametrize("directory", RECORD_DIRECTORIES)
def test_second_deletion_is_attributed_to_its_own_commit(tmp_path: Path, directory: str) -> None:
    init_repository(tmp_path)
    for _ in range(2):
        git(tmp_path, "rm", "--quiet", str(commit_record(tmp_path, directory)))
        git(tmp_path, "commit", "--quiet", "--message", "gone")
    assert len(deleted_by_commit(tmp_path)) == 2


@pytest.mark.parametrize("directory", RECORD_DIRECTORIES)
def test_record_added_and_deleted_on_a_merged_branch_is_detected(tmp_path: Path, directory: str) -> None:
    init_repository(tmp_path)
    git(tmp_path, "checkout", "--quiet", "-b", "side")
    path = commit_record(tmp_path, directory)
    git(tmp_path, "rm", "--quiet", str(path))
    git(tmp_path, "commit", "--quiet", "--message", "gone")
    git(tmp_path, "checkout", "--quiet", "main")
    git(tmp_path, "commit", "--quiet", "--allow-empty", "--message", "meanwhile")
    git(tmp_path, "merge", "--quiet", "--no-ff", "--no-edit", "side")
    assert deleted_paths(deleted_by_commit(tmp_path)) == [f"{directory}/{path.name}"]
