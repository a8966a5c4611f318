"""Test which of a drill's values are masked, in the forms in which programs print them."""

import base64
import html
import json
import shlex
import textwrap
from collections.abc import Callable
from pathlib import Path
from urllib.parse import quote, quote_plus

import pytest

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import NO_MESSAGE
from swarmdrill._internal.base.redaction import mask_output, redact, redact_json
from swarmdrill._internal.execution.error_lines import find_error_lines
from swarmdrill._internal.execution.steps import CommandExit
from swarmdrill._internal.judge.differences import Difference
from swarmdrill._internal.request.drill_file import read_drill
from swarmdrill._internal.request.secret_sources import remember_secrets
from swarmdrill._internal.request.stacks.env_files import require_valid_env_file
from swarmdrill._internal.request.stacks.loading import load_stack

DRILL = """
version: 2
stack: compose.yaml
carry: [scripts]
variables: {MYSQL_PWD: abc12, DATABASE_URL: "postgres://shop:p%40ss-in-url@db/shop", SERVER: backup.example.com}
backup: [{run: "true"}]
restore: [{run: "true"}]
"""
STACK = """
services:
  db:
    image: postgres:${TAG:-16}
    env_file: app.env
    environment:
      DB_PASSWORD: ${DB_PASSWORD}
      LICENCE: ${LICENCE}
      POSTGRES_PASSWORD_FILE: /run/secrets/signing
      MYSQL_RANDOM_ROOT_PASSWORD: 1
    secrets: [signing, client]
secrets:
  signing: {file: signing.txt}
  client: {file: client.ini}
"""
FILES = {
    "drill.yaml": DRILL,
    "compose.yaml": STACK,
    "app.env": 'STRIPE="sk_live_51Habc"\nPOSTGRES_USER=postgres\nLEVEL=debug\nMODE=restored\n',
    "signing.txt": "first-line-of-it\nsecond-line-of-it\n",
    "client.ini": "[client]\nuser = shop\npassword = ini99\n",
    "scripts/backup.env": "export BUCKET='private-bucket'\n",
    "scripts/backup.sh": "#!/bin/sh\nPGPASSWORD=inline7 pg_dump\nTARGET=/srv/backup\n",
    "scripts/restic.pass": "from-a-file\n",
}
AWKWARD = "Zq7 it's\"Xk9&<é$/\\Wm3vB"


@pytest.fixture
def load(tmp_path: Path) -> Callable[..., None]:
    """Return a function that loads the drill with these variables in the environment."""
    (tmp_path / "scripts").mkdir()
    for name, text in FILES.items():
        (tmp_path / name).write_text(text)

    def load_with(**environment: str) -> None:
        drill = read_drill(tmp_path / "drill.yaml")
        stacks = {entry.name: load_stack(drill, entry, environment) for entry in drill.spec.all_stacks}
        remember_secrets(drill, stacks, environment)

    return load_with


@pytest.mark.parametrize(
    ("printed", "shown"),
    [
        ("got planted-1111", "got $DB_PASSWORD"),
        ("got no-digits-here", "got $LICENCE"),
        ("got sk_live_51Habc", "got $STRIPE"),
        ("+ mysql -pabc12 shop", "+ mysql -p$MYSQL_PWD shop"),
        ("got p@ss-in-url", "got [redacted]"),
        ("second-line-of-it", "[secret:signing]"),
        ("got ini99", "got [secret:client]"),
        ("got private-bucket", "got $BUCKET"),
        ("got inline7", "got $PGPASSWORD"),
        ("got from-a-file", "got [file:restic.pass]"),
        ("redis://:unknown@cache/0", "redis://:[redacted]@cache/0"),
        ("+ OTHER_PWD='a b' run", "+ OTHER_PWD=[redacted] run"),
        ("+ export 'OTHER_PWD=a'\\''b c'", "+ export 'OTHER_PWD=[redacted]'"),
        ('["A_TOKEN=a b","LEVEL=debug"]', '["A_TOKEN=[redacted]","LEVEL=debug"]'),
        ('["run --password=a","--level=debug"]', '["run --password=[redacted]","--level=debug"]'),
        ("invalid utf8 bytes at line 1: [255 254 68 0]", "invalid utf8 bytes at line 1: [redacted]"),
        ("variable 'my words' contains whitespaces", "variable '[redacted]' contains whitespaces"),
        ("no variable name on line '=words'", "no variable name on line '[redacted]'"),
    ],
)
def test_secrets_of_each_source_are_masked(load: Callable[..., None], printed: str, shown: str) -> None:
    load(DB_PASSWORD="planted-1111", LICENCE="no-digits-here")
    assert mask_output(printed) == shown


@pytest.mark.parametrize(
    "printed",
    [
        'role "postgres" exists at level debug, user shop',
        "cannot reach backup.example.com from manager1",
        "cat /run/secrets/signing /srv/backup: exit 1",
        "PWD=/opt/procedure OLDPWD=/root",
        "checksum 9abc12f of unused-1234",
        "https://registry:5000/app@sha256:00",
        "wrong password",
    ],
)
def test_ordinary_output_stays(load: Callable[..., None], printed: str) -> None:
    load(DB_PASSWORD="password123", LICENCE="manager1", UNUSED="unused-1234")
    assert mask_output(printed) == printed


@pytest.mark.parametrize(
    "printed",
    [
        AWKWARD,
        "'Zq7 it'\\''s\"Xk9&<é$/\\Wm3vB'",  # set -x
        "$'Zq7 it\\'s\"Xk9&<\\303\\251$/\\\\Wm3vB'",  # set -x in the C locale
        "Zq7\\ it\\'s\\\"Xk9\\&\\<é\\$/\\\\Wm3vB",  # printf %q
        shlex.quote(shlex.quote(AWKWARD)),
        json.dumps(json.dumps(AWKWARD)),
        repr(AWKWARD.encode()),
        quote(AWKWARD),
        quote_plus(AWKWARD),
        html.escape(AWKWARD),
        "\n  ".join([AWKWARD[:6], AWKWARD[6:12], AWKWARD[12:]]),
        f"{AWKWARD[:13]}…",
        f"...{AWKWARD[-12:]}",
    ],
)
def test_value_is_masked_however_it_is_printed(load: Callable[..., None], printed: str) -> None:
    load(DB_PASSWORD=AWKWARD)
    assert mask_output(f"using {printed} now").strip("usingowb '\"\\$.…") == "DB_PASSWORD"


@pytest.mark.parametrize("user", ["a", "ab", "abc"])
def test_basic_authentication_is_masked(load: Callable[..., None], user: str) -> None:
    load(DB_PASSWORD="planted-1111")
    header = base64.b64encode(f"{user}:planted-1111".encode()).decode()
    assert "$DB_PASSWORD" in mask_output("\n".join(textwrap.wrap(header, 10)))


def test_only_distinctive_values_are_masked_outside_output(load: Callable[..., None]) -> None:
    load(DB_PASSWORD="postgres", LICENCE="abcd-1234", TAG="16.4-alpine")
    assert redact("app_postgres: postgres:16.4-alpine restored") == "app_postgres: postgres:16.4-alpine restored"
    assert json.loads(redact_json('{"restored": "a\\nabcd-1234"}')) == {"restored": "a\n$LICENCE"}
    assert mask_output("postgres restored") == "$DB_PASSWORD $MODE"
    assert mask_output("app_postgres: /var/lib/postgresql") == "app_postgres: /var/lib/postgresql"


def test_checks_read_the_output_unmasked(load: Callable[..., None]) -> None:
    load(DB_PASSWORD="TTY")
    output = "the input device is not a TTY"
    result = CommandExit(1, NO_MESSAGE, output, error_lines=find_error_lines(output))
    assert result.error_lines == (output,)
    assert result.masked_errors == (result.masked_output,) == ("the input device is not a $DB_PASSWORD",)


def test_no_part_of_a_value_survives_shortening(load: Callable[..., None]) -> None:
    load(DB_PASSWORD="Zqxkwmvb")
    errors = find_error_lines(f"error {'.' * 185} Zqxkwmvb and more")
    result = CommandExit(1, NO_MESSAGE, "wmvb\nlast line", error_lines=errors, long_output="step-1")
    assert result.masked_output == "last line"
    assert result.masked_errors == (f"error {'.' * 185} ...",)
    change = Difference("service/db", "Args", ["--requirepass", "Zqxkwmvb"], [])
    assert '"$DB_PASSWORD"' in change.describe_briefly()


@pytest.mark.parametrize(
    ("content", "error"),
    [
        ("A=hidden\n".encode("utf-16"), ":1: invalid text encoding; save the file as UTF-8"),
        (b"A=1\r\nB=hidden\xe9\n", ":2: invalid text encoding"),
        (b"A=1\nthe hidden rest\n", ":2: Docker rejects this line"),
        (b"=hidden\n", ":1: Docker rejects this line"),
        (b"export A=hidden\n", ":1: Docker rejects this line"),
    ],
)
def test_env_file_error_names_the_line_without_quoting_it(tmp_path: Path, content: bytes, error: str) -> None:
    (tmp_path / "app.env").write_bytes(content)
    with pytest.raises(UsageProblem, match=f"app.env{error}") as raised:
        require_valid_env_file(tmp_path / "app.env")
    assert "hidden" not in str(raised.value)


def test_env_file_may_have_a_mark_crlf_comments_and_bare_names(tmp_path: Path, load: Callable[..., None]) -> None:
    (tmp_path / "app.env").write_bytes(b"\xef\xbb\xbf# a comment\r\n\r\n  A=two words\r\nINHERITED\r\n")
    require_valid_env_file(tmp_path / "app.env")
    load()
    assert mask_output("got two words") == "got $A"
