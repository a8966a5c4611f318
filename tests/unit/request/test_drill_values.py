"""Values in drill.yaml mean what was written, or are refused with their cause."""

import pytest

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.request.doubtful_values import find_doubtful_values
from swarmdrill._internal.request.drill_file import read_drill

MINIMAL_DRILL = "version: 1\nbackup: [{run: x}]\nrestore: [{run: y}]\n"
# The start of an HTTP probe, indented for one more key.
HTTP_PROBE = "probes:\n  - http: http://{node}/\n    "


@pytest.fixture
def read_drill_with(tmp_path):
    """Return a function that parses a minimal drill.yaml with these lines added."""

    def read_lines(lines):
        stack = "" if lines.startswith("stacks") else "stack: stack.yml\n"
        (tmp_path / "drill.yaml").write_text(f"{MINIMAL_DRILL}{stack}{lines}\n")
        return read_drill(tmp_path / "drill.yaml", check_files=False).spec

    return read_lines


def refusal_message(read_drill_with, lines):
    """Return the error with which a drill.yaml that has these lines is refused."""
    with pytest.raises(UsageProblem) as raised:
        read_drill_with(lines)
    return str(raised.value)


@pytest.mark.parametrize(
    ("lines", "field"),
    [
        (HTTP_PROBE + "contains: #1 shop", "probes.0.contains"),
        (HTTP_PROBE + "contains: ''", "probes.0.contains"),
        (HTTP_PROBE + "equals:", "probes.0.equals"),
        (HTTP_PROBE + "status:", "probes.0.status"),
        ("probes: [{service: a, exec: ' '}]", "probes.0.exec"),
        # The empty value is merged in from a YAML anchor.
        ("x-probe: &probe {equals: }\n" + HTTP_PROBE + "<<: *probe", "probes.0.equals"),
        *((f"targets:\n  {key}:", f"targets.{key}") for key in ("rto", "rpo", "management_outage", "service_outage")),
        ("judge: {stable_for: }", "judge.stable_for"),
        *((f"lab:\n  {key}:", f"lab.{key}") for key in ("autolock", "packages")),
        ("data: {seed: [{run: x, service: }]}", "data.seed.0.service"),
        ("data: {queries: [{service: a, exec: x, volume: }]}", "data.queries.0.volume"),
        ("disasters: [{run: x, service: }]", "disasters.0.service"),
        ("variables:\n  COLOR: #fff", "variables.COLOR"),
    ],
)
def test_an_empty_value_is_refused(read_drill_with, lines, field):
    """An unquoted `#` starts a YAML comment, which also leaves the value empty."""
    (line,) = refusal_message(read_drill_with, lines).splitlines()
    assert f": {field} is empty." in line
    assert "in quotes" in line


@pytest.mark.parametrize(
    "lines",
    [
        HTTP_PROBE + "equals: ''",
        HTTP_PROBE + "contains: ' '",
        "targets: {rto: null}",
        # Keys that start with x- are the user's own, as in a Compose file.
        "x-later:",
        # A variable may be empty even if it is named like a probe's `contains`, which may not.
        "variables: {contains: ''}",
    ],
)
def test_a_deliberately_empty_value_is_accepted(read_drill_with, lines):
    assert read_drill_with(lines)


def test_names_in_data_keep_their_spelling(read_drill_with):
    # Plain YAML would read these as numbers and a boolean.
    names = "[2024.10, 007, 1e3, True]"
    query = "{service: a, exec: x, volume: 007}"
    data = read_drill_with(f"data: {{ignore: {names}, volumes: {names}, exclude: {names}, queries: [{query}]}}").data
    assert data.ignore == data.volumes == data.exclude == ["2024.10", "007", "1e3", "True"]
    assert data.queries[0].volume == "007"


def test_ignore_patterns_are_normalized(read_drill_with):
    data = read_drill_with("data: {ignore: [./tmp, ./a//b/, a/./b, .cache, /logs/]}").data
    assert data.ignore == ["tmp", "a/b", "a/b", ".cache", "/logs/"]


@pytest.mark.parametrize("host", ["${node}", "{{node}}", "{NODE}", "{host}", "$NODE", "<node>", "{ node }", "%NODE%"])
@pytest.mark.parametrize("probe", ["http: 'http://HOST:80/'", "tcp: 'HOST:80'"])
def test_an_unknown_placeholder_is_refused(read_drill_with, host, probe):
    lines = "probes: [{" + probe.replace("HOST", host) + "}]"
    assert "write {node}" in refusal_message(read_drill_with, lines)


@pytest.mark.parametrize("url", ["http://{node}/?q={a}&$top=1", "http://u:pa$s@{node}/", "http://{node}.nip.io/"])
def test_braces_and_dollars_outside_the_host_are_text(read_drill_with, url):
    assert read_drill_with(f"probes: [{{http: '{url}'}}]").probes[0].http == url


@pytest.mark.parametrize(
    ("lines", "hint"),
    [
        ("probes:\n  - tcp: {node}:8080", "contains {node} in quotes"),
        ("probes:\n  - tcp: {{node}}", "contains {{node}} in quotes"),
        ("probes: [{http: http://{node}:80/}]", "contains {node} in quotes"),
        ("probes:\n  - tcp: {node}", "Put it in quotes"),
        ("data: {ignore: [*.pid]}", "starts with * in quotes"),
        ("data: {ignore: [*_old]}", "starts with *, put it in quotes"),
        ("prepare:\n  - run: [ -f x ] && y", "starts with [ in quotes"),
        ("prepare:\n  - run: [ -f x ]", "put it in quotes"),
        ("prepare:\n  - run: echo a: b", "colon and a space in quotes"),
        ("prepare:\n  - run: true", "Put it in quotes"),
        ("prepare:\n  - run: ! pgrep dockerd", "prepare.0.run: YAML drops the !"),
        ("probes: [{service: a, exec: ! grep -q CORRUPT log}]", "probes.0.exec: YAML drops the !"),
        ("x-check: &check ! grep x log\nprepare: [{run: *check}]", "prepare.0.run: YAML drops the !"),
        ("prepare: [{run: psql -c 'SELECT coalesce(max(id), 0) FROM t'}]", "with a comma in quotes"),
        ("prepare: [{run: mongosh --eval 'db.t.countDocuments({})'}]", "contains { in quotes"),
        ("prepare: [{run: jq '.[0]' file}]", "brackets or commas in quotes"),
        ("name: @daily", "starts with @ in quotes"),
        ("lab:\n\tmanagers: 1", "Indent with spaces"),
        ("```", "Markdown code fence"),
        ("name:\u00a0a\nkeep: []", "no-break spaces"),
        ("keep: [srv/backup]", "an absolute path"),
        ("servers: {sftp: {host: a.test, user: john.doe}}", "lowercase letters, digits, - and _"),
        ("servers: {sftp: {host: a.test, directories: [/]}}", "a directory such as"),
        ("lab: {packages: [restic=0.16.4-1]}", "without a version"),
        ("lab: {nodes: {db-01: {}}}", "under its hostname key"),
        ("lab: {nodes: {worker1: {attributes: {zone: a}}}}", "engine.labels.NAME"),
        ("stacks: [{name: my shop, file: a}]", "63 letters and digits"),
        ("variables: {my-name: a}", "a variable name"),
        ("logins: [{registry: a, username: b, password_env: $TOKEN}]", "without $"),
        ("logins: [{registry: a b, username: b, password_env: TOKEN}]", "a host such as"),
        (HTTP_PROBE + "headers: {My Header: a}", "a header name"),
        ("data: {ignore: [../tmp]}", "inside a volume"),
    ],
)
def test_a_refusal_names_its_cause(read_drill_with, lines, hint):
    text = refusal_message(read_drill_with, lines)
    assert hint in text
    assert "pattern '" not in text  # pydantic's own error would show a regular expression


@pytest.mark.parametrize("lines", ["keep: [/a, /b", "lab:\n    managers: 1\n  workers: 1", "name: a\n  lab: b"])
def test_other_syntax_errors_do_not_suggest_quotes(read_drill_with, lines):
    assert "in quotes" not in refusal_message(read_drill_with, lines)


def test_a_missing_comma_does_not_suggest_quotes(read_drill_with):
    assert "in quotes" not in refusal_message(read_drill_with, "prepare: [{run: a} {run: b}]")


@pytest.mark.parametrize("value", ["'! grep x log'", '"! grep x log"', "|-\n      ! grep x log"])
def test_a_quoted_negation_is_kept(read_drill_with, value):
    assert read_drill_with(f"prepare:\n  - run: {value}").prepare[0].run == "! grep x log"


@pytest.mark.parametrize(
    ("step", "error"),
    [
        ("{run: x, user: www-data}", "user needs service"),
        ("{run: x, service: a, user: 'www data'}", "such as www-data"),
        ("{run: x, stdin: a, stdin_file: b}", "not both"),
        ("{run: x, allow_failure: true}", "remove allow_failure"),
        ("{run: x, order: rolling}", "remove order"),
    ],
)
def test_traffic_step_with_options_that_cannot_apply_is_refused(read_drill_with, step, error):
    assert error in refusal_message(read_drill_with, f"data: {{traffic: [{step}]}}")


@pytest.mark.parametrize("text", ["007", "1e3", "0x1F", "33:33", "True", "0"])
def test_accounts_keep_their_spelling(read_drill_with, text):
    database = f"{{service: db, database: {text}, ignore: [{text}], admin: {{user: {text}, password: {text}}}}}"
    data = read_drill_with(f"data: {{databases: [{database}], seed: [{{run: x, service: a, user: {text}}}]}}").data
    (entry,) = data.databases
    assert {entry.database, *entry.ignore, entry.admin.user, entry.admin.password, data.seed[0].user} == {text}


@pytest.mark.parametrize(
    ("text", "is_method"),
    [
        *((each, False) for each in ("no", "No.", "none", "false", "off", "0", "N/A", "' '", "'-'")),
        *((each, True) for each in ("LVM snapshot", "no writes during the copy", "スナップショット")),
    ],
)
def test_accept_copy_that_says_no_is_unset_with_a_warning(read_drill_with, tmp_path, text, is_method):
    (entry,) = read_drill_with(f"data: {{databases: [{{service: db, accept_copy: {text}}}]}}").data.databases
    warnings = list(find_doubtful_values(read_drill(tmp_path / "drill.yaml", check_files=False)))
    assert (entry.accept_copy, len(warnings)) == ((text, 0) if is_method else (None, 1))
