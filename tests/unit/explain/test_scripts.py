"""The one reader of scripts: what counts as a comment, and which files belong to a step."""

import time
from types import SimpleNamespace

import pytest

from swarmdrill._internal.explain.scripts import read_commands, read_steps, to_code
from swarmdrill._internal.request.carried_files import list_entries
from swarmdrill._internal.request.drill_file import Step


@pytest.fixture
def carry(tmp_path):
    def write(files):
        for name, content in files.items():
            (tmp_path / name).write_bytes(content)
        return SimpleNamespace(resolve_path=tmp_path.joinpath, carried=list_entries(files, tmp_path))

    return write


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("# one\n  # two\nsave", ["save"]),
        ("save # it's done\nload # that's all", ["save", "load"]),
        ("save;# done", ["save;"]),
        ("save # done \\\nload", ["save", "load"]),
        ("save \\\n  --all", ["save", "--all"]),
        ('echo "a # b"; save', ["echo", '"a', "#", 'b";', "save"]),
        ("echo ' #' \\# $# ${#a} ${a#b} # done", ["echo", "'", "#'", "\\#", "$#", "${#a}", "${a#b}"]),
    ],
)
def test_comments_are_removed_as_a_shell_does(text, words):
    assert to_code(text).split() == words


@pytest.mark.parametrize("piece", ['"', '\\"', "'", "#", " ", "\\"])
def test_long_line_is_read_quickly(piece):
    started = time.process_time()
    to_code('"' + piece * 250_000)
    assert time.process_time() - started < 2


def test_steps_include_only_the_scripts_that_their_code_names(carry):
    drill = carry(
        {
            "backup.sh": b". lib.sh # not old.sh\necho see README.md",
            "lib.sh": b"pg_dump \\\r\n -O\r\n#\xff",
            "up.sh": b"a name within backup.sh",
            "old.sh": b"named in a comment",
            "README.md": b"a document",
            "input.sql": b"vacuum",
        }
    )
    words = read_steps(drill, [Step(run="./backup.sh", stdin_file="input.sql")]).split()
    own = ["./backup.sh", "<", "input.sql"]
    assert words == [*own, ".", "lib.sh", "echo", "see", "README.md", "vacuum", "pg_dump", "-O"]


def test_commands_are_those_of_the_backup_and_the_restore(carry):
    drill = carry({"backup.sh": b"a=-O; pg_dump $a", "seed.sh": b"psql"})
    runs = [SimpleNamespace(phase=phase, step=Step(run=f"./{phase}.sh")) for phase in ("seed", "backup")]
    assert read_commands(drill, runs).split() == ["./backup.sh", "a=-O;", "pg_dump", "-O"]
