"""Parsing `drill.yaml` and Compose files, and the positions of errors."""

import json
from pathlib import Path

import jsonschema
import pytest
import yaml

from fakes import ROOT
from swarmdrill._internal.base.documents.yaml_file import read_yaml
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.commands.init.editor_schema import read_schema
from swarmdrill._internal.request.compose_file import ComposeFile, PublishedPort, read_compose
from swarmdrill._internal.request.drill_file import Disaster, read_drill

DRILL = """\
version: 1
stack: compose.yaml
lab: {managers: 3, engine: "26.1.5"}
variables: {DIR: /srv/backup, KEEP: 7, ALL: true}
backup:
  - run: ./backup.sh
    on: managers
    timeout: 2m
keep: [/srv/backup]
restore: [{run: ./restore.sh, on: client, timeout: 1h30m}]
disasters: [stack-removed, all-managers-lost]
probes: [{http: "http://{node}:8080/", contains: hello}]
targets: {rto: 120s, rpo: 60}
"""
COMPOSE = "services:\n  web:\n    image: nginx\n    ports: {ports}\n"


@pytest.fixture
def drill(tmp_path: Path) -> Path:
    """The path of a valid drill.yaml, next to its Compose file."""
    (tmp_path / "compose.yaml").write_text(COMPOSE.format(ports="[]"), encoding="utf-8")
    file = tmp_path / "drill.yaml"
    file.write_text(DRILL, encoding="utf-8")
    return file


def parse_compose_text(tmp_path: Path, text: str, **variables: str) -> ComposeFile:
    """Parse `text` as a Compose file, with these environment variables."""
    file = tmp_path / "compose.yaml"
    file.write_text(text, encoding="utf-8")
    return read_compose(file, variables)


class TestDrill:
    def test_valid_drill_is_parsed(self, drill: Path) -> None:
        parsed = read_drill(drill).spec
        assert parsed.backup[0].on == "managers"  # YAML 1.1 would read the key `on` as a boolean
        assert parsed.backup[0].timeout == 2 * 60
        assert parsed.restore[0].timeout == 90 * 60
        assert parsed.targets.rpo == 60
        assert parsed.variables == {"DIR": "/srv/backup", "KEEP": "7", "ALL": "true"}
        assert parsed.disasters == [Disaster.STACK_REMOVED, Disaster.ALL_MANAGERS_LOST]
        # A single `stack:` is deployed under the name "app".
        assert [(each.name, each.file) for each in parsed.all_stacks] == [("app", "compose.yaml")]

    @pytest.mark.parametrize(
        ("old", "new", "error"),
        [
            ("on: managers", "on: nobody", ":7:9: backup.0.on: choose managers, workers"),
            ("timeout: 2m", "timeout: soon", ":8:14: backup.0.timeout: expected a duration such as 90s"),
            ("timeout: 2m", "timeout: 0s", ":8:14: backup.0.timeout: a timeout must be above zero"),
            ("timeout:", "timeuot:", ":8:14: unknown field timeuot; did you mean timeout?"),
            ("version: 1", "version: 3", ":1:10: version: Input should be 1 or 2"),
            ("timeout:", "shares:", ":8:13: shares belongs under lab"),
            ("keep:", "data: {databases: [{service: db, engine: x}]}\nkeep:", "unknown field engine; valid here: "),
            ("timeout:", "probes:", ":8:13: probes belongs at the top level"),
            ("stack: compose.yaml", "stack: other.yaml", ":2:8: there is no"),
            ("stack: compose.yaml\n", "", ":1:1: no stack is named"),
            ("stack-removed, ", "earthquake, ", ":11:13: disasters.0: choose stack-removed"),
            ("stack-removed, ", "all-managers-lost, ", "disasters has a duplicate entry"),
            ('{http: "http://{node}:8080/"', "{exec: date", "exec and service must be set together"),
            ('"http://{node}:8080/"', "ftp://x", "http must be a URL such as"),
            ("[/srv/backup]", "[srv/backup]", ":9:8: keep.0: expected an absolute path"),
            ("backup:\n", "backup:\nbackup:\n", ":6:1: duplicate key backup; merge the two into one"),
            ("lab: {managers: 3", "lab: {managers: three", ":3:17: lab.managers: Input should be a valid integer"),
        ],
    )
    def test_error_cites_the_file_line_and_column(self, drill: Path, old: str, new: str, error: str) -> None:
        """Each row replaces the text `old` in `DRILL` with `new`."""
        assert old in DRILL
        drill.write_text(DRILL.replace(old, new, 1), encoding="utf-8")
        with pytest.raises(UsageProblem) as raised:
            read_drill(drill)
        assert str(raised.value).startswith(str(drill))
        assert error in str(raised.value)

    def test_schema_agrees_with_the_parser(self, drill: Path) -> None:
        published = json.loads(read_schema())
        jsonschema.Draft202012Validator.check_schema(published)
        jsonschema.validate(read_yaml(drill).data, published)
        with pytest.raises(jsonschema.ValidationError):
            jsonschema.validate({**read_yaml(drill).data, "backups": []}, published)

    @pytest.mark.parametrize("path", sorted((ROOT / "examples" / "procedures").glob("*/drill.yaml")), ids=str)
    def test_every_example_is_valid(self, path: Path) -> None:
        parsed = read_drill(path)
        for each in parsed.spec.all_stacks:
            assert read_compose(parsed.resolve_path(each.file), {}).services


class TestYaml:
    def test_values_follow_yaml_1_2(self, tmp_path: Path) -> None:
        file = tmp_path / "a.yaml"
        file.write_text("on: [22:22, yes, 2026-01-01, 0x10, 1.5, true, null]", encoding="utf-8")
        assert read_yaml(file).data == {"on": ["22:22", "yes", "2026-01-01", 16, 1.5, True, None]}

    @pytest.mark.parametrize("text", ["a: [1", "a: b: c", "\t- x", "a: !!python/object:os.system x", "%bad"])
    def test_invalid_yaml_is_refused_with_its_position(self, tmp_path: Path, text: str) -> None:
        file = tmp_path / "a.yaml"
        file.write_text(text, encoding="utf-8")
        with pytest.raises(UsageProblem, match=r"a\.yaml:\d+:\d+: "):
            read_yaml(file)

    def test_binary_or_missing_file_is_refused(self, tmp_path: Path) -> None:
        (tmp_path / "a.yaml").write_bytes(b"\xff\xfe\x00")
        with pytest.raises(UsageProblem, match="invalid text encoding"):
            read_yaml(tmp_path / "a.yaml")
        with pytest.raises(UsageProblem, match="cannot be read: No such file"):
            read_yaml(tmp_path / "b.yaml")


class TestCompose:
    @pytest.mark.parametrize(
        ("ports", "expected"),
        [
            ('["8080:80"]', PublishedPort("web", first=8080, last=8080, uses_routing_mesh=True)),
            (
                '["127.0.0.1:8080-8082:80-82/udp"]',
                PublishedPort("web", first=8080, last=8082, uses_routing_mesh=True, udp=True),
            ),
            (
                "[{target: 80, published: 8080, mode: host}]",
                PublishedPort("web", first=8080, last=8080, uses_routing_mesh=False),
            ),
            ('["${PORT}:80"]', PublishedPort("web", first=9000, last=9000, uses_routing_mesh=True)),
            ('["${OTHER:-7000}:80"]', PublishedPort("web", first=7000, last=7000, uses_routing_mesh=True)),
        ],
    )
    def test_published_ports_are_parsed(self, tmp_path: Path, ports: str, expected: PublishedPort) -> None:
        assert parse_compose_text(tmp_path, COMPOSE.replace("{ports}", ports), PORT="9000").ports() == (expected,)

    def test_every_port_can_be_published_in_host_mode(self, tmp_path: Path) -> None:
        parsed = parse_compose_text(
            tmp_path, COMPOSE.replace("{ports}", '["8080-8081:80-81", {target: 90, published: 9090}]')
        )
        ports = yaml.safe_load(parsed.to_host_mode_yaml())["services"]["web"]["ports"]
        assert [(each["published"], each["target"], each["mode"]) for each in ports] == [
            (8080, 80, "host"),
            (8081, 81, "host"),
            (9090, 90, "host"),
        ]

    def test_referenced_files_are_listed(self, tmp_path: Path) -> None:
        (tmp_path / "page").touch()
        (tmp_path / "variables").touch()
        text = (
            "services: {web: {image: x, env_file: variables}}\nconfigs: {page: {file: ./page}, other: {external: true}}"
        )
        assert [path.name for path in parse_compose_text(tmp_path, text).referenced_files()] == [
            "compose.yaml",
            "page",
            "variables",
        ]

    @pytest.mark.parametrize(
        ("text", "error"),
        [
            ("a: 1", "a Compose file must define services"),
            ("services: {web: nginx}", "service web is not a mapping"),
            ("services: {web: {image: x}}\nsecrets: {a: {file: gone}}", "which does not exist"),
            ("services: {web: {image: x}}\nsecrets: [a]", "are invalid"),
        ],
    )
    def test_undeployable_stack_is_refused_before_boot(self, tmp_path: Path, text: str, error: str) -> None:
        with pytest.raises(UsageProblem, match=error):
            parse_compose_text(tmp_path, text)


@pytest.mark.parametrize(
    ("text", "filled"),
    [
        ("${PORT:?set it}", "8080"),
        ("${PORT?}", "8080"),
        # ":-" gives the default for an empty or unset variable, and "-" only for an unset one.
        ("${EMPTY:-80}", "80"),
        ("${EMPTY-80}", ""),
        ("${NO-80}", "80"),
    ],
)
def test_variables_are_filled_in_as_docker_does(text: str, filled: str, tmp_path: Path) -> None:
    compose_file = parse_compose_text(tmp_path, "services: {web: {image: nginx}}", PORT="8080", EMPTY="")
    assert compose_file.expand_variables(text) == filled
