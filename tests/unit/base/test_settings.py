"""The precedence of the settings' sources, and the errors for invalid values."""

import os
from collections.abc import Callable
from pathlib import Path

import pytest
from _pytest.config.findpaths import determine_setup

from fakes import ROOT
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.settings import OPTIONS, Option, Pause, Settings, ini_lookup
from swarmdrill._internal.cli import main
from swarmdrill._internal.cli.scenarios.arguments import _settings_as_options

OPTIONS_BY_NAME = {option.name: option for option in OPTIONS}
SOURCES = ("flag", "environment", "ini")
# Each setting's value as a flag, in the environment and in the ini file. They differ where the setting allows it,
# to show which source won. Settings that name an existing file use arbitrary files of this repository.
VALUES_BY_SOURCE = {
    "provider": ("docker", "docker", "docker"),
    "engine": ("1.0", "2.0", "3.0"),
    "docker_host": ("unix:///a.sock", "tcp://b.example:2375", "ssh://me@c.example"),
    "managers": ("1", "5", "7"),
    "workers": ("1", "2", "3"),
    "client": ("yes", "ansible-core", "git,jq"),
    "subnet": ("10.1.1.0/24", "10.1.2.0/24", "10.1.3.0/24"),
    "node_disk": ("1.5", "2.5", "30.5"),
    "network": ("open", "isolated", "open"),
    "keep": ("failed", "always", "failed"),
    "pause": ("failed:30", "failed:0.5", "failed:90"),
    "export": ("failed", "always", "failed"),
    "repeat": ("2", "20", "1000"),
    "examples": ("1", "50", "1000"),
    "timeout_scale": ("2", "3", "4"),
    "reports_dir": ("a", "b", "c"),
    "state_dir": ("a", "b", "c"),
    "procedure": ("hot", "from-one", "rolling"),
    "claims": ("README.md", "LICENSE", "Makefile"),
    "daemon_json": ("a.json", "b.json", "c.json"),
    "profile": ("README.md", "LICENSE", "Makefile"),
    "shard": ("1/2", "2/2", "3/16"),
}
# Each row has a setting, an invalid value, and the advice that the error must give.
INVALID_VALUES = [
    *(("node_disk", bad, "expected auto, or a size") for bad in ("0", "nan", "500MB", "GB", "20000")),
    ("provider", "hyperv", "choose one of docker"),
    *(
        ("docker_host", bad, "expected auto, or an address")
        for bad in ("a.sock", "unix://a.sock", "tcp://", "tcp:// x")
    ),
    ("claims", "nowhere.toml", "there is no such file"),
    ("claims", "docs", "there is no such file"),
    ("profile", "nowhere.toml", "there is no such file"),
    *(
        ("shard", bad, "expected a shard number and a total, such as 2/5")
        for bad in ("6/5", "0/5", "2", "2/", "a/b", "-1/5")
    ),
    *(
        ("pause", bad, "expected `never`, `failed` or `failed:MINUTES`")
        for bad in ("5", "failed:", "failed:0", "failed:inf", "always")
    ),
    ("keep", "forever", "choose one of never, failed, always"),
    ("managers", "0", "1, 3, 5 or 7 managers"),
    ("managers", "-3", "1, 3, 5 or 7 managers"),
    ("managers", "9", "1, 3, 5 or 7 managers"),
    ("managers", "three", "expected a number; a lab has 1, 3, 5 or 7 managers"),
    ("managers", "2.5", "expected a number; a lab has 1, 3, 5 or 7 managers"),
    ("managers", "2", "is no more fault-tolerant than 1; use 1, 3, 5 or 7, or set --even-managers"),
    ("managers", "6", "is no more fault-tolerant than 5; use 1, 3, 5 or 7, or set --even-managers"),
    ("client", "Ansible", "expected no, yes, or a comma-separated list of Debian packages"),
    ("workers", "-1", "a lab has 0 to 8 workers"),
    ("workers", "9", "a lab has 0 to 8 workers"),
    ("workers", "many", "expected a number; a lab has 0 to 8 workers"),
    ("repeat", "0", "use 1 to 1000 repetitions"),
    ("repeat", "1001", "use 1 to 1000 repetitions"),
    ("repeat", "often", "expected a number; use 1 to 1000 repetitions"),
    ("examples", "0", "use 1 to 1000 sequences"),
    ("examples", "1001", "use 1 to 1000 sequences"),
    ("examples", "few", "expected a number; use 1 to 1000 sequences"),
    ("timeout_scale", "0", "it must be between 0.1 and 100"),
    ("timeout_scale", "-1", "it must be between 0.1 and 100"),
    ("timeout_scale", "101", "it must be between 0.1 and 100"),
    ("timeout_scale", "nan", "it must be between 0.1 and 100"),
    ("timeout_scale", "inf", "it must be between 0.1 and 100"),
    ("timeout_scale", "fast", "expected a number; it must be between 0.1 and 100"),
]
BOOLEAN_OPTIONS = [option.name for option in OPTIONS if option.is_flag]


@pytest.fixture(autouse=True)
def _no_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in [name for name in os.environ if name.startswith("SWARMDRILL_")]:
        monkeypatch.delenv(name)


@pytest.fixture
def read(monkeypatch: pytest.MonkeyPatch) -> Callable[..., Settings]:
    """A function that reads settings from keyword arguments of the form `source={setting: value}`."""

    def read(**sources: dict[str, str | bool]) -> Settings:
        for option in OPTIONS:
            monkeypatch.delenv(option.environment_variable, raising=False)
        for name, value in sources.get("environment", {}).items():
            monkeypatch.setenv(OPTIONS_BY_NAME[name].environment_variable, str(value))
        ini = {OPTIONS_BY_NAME[name].ini_key: str(value) for name, value in sources.get("ini", {}).items()}
        return Settings.read(sources.get("flag", {}), ini.get)

    return read


def name_in_source(option: Option, source: str) -> str:
    """Return the option's name in `source`: its flag, environment variable or ini key."""
    return {"flag": option.flag, "environment": option.environment_variable, "ini": option.ini_key}[source]


def as_user_text(settings: Settings, name: str) -> str:
    """Return a setting's value as a user would type it."""
    value = getattr(settings, name)
    if name == "client":  # None means no client machine; otherwise the value lists its extra packages
        if value is None:
            return "no"
        return ",".join(value) if value else "yes"
    if value is None:
        return {"shard": "all", "pause": "never", "node_disk": "auto"}.get(name, "none")  # the word for no value
    if isinstance(value, Path):
        return str(value.relative_to(ROOT))
    return f"{value:g}" if name == "timeout_scale" else str(value)


class TestPrecedence:
    def test_flag_variable_and_ini_key_derive_from_the_name(self) -> None:
        option = OPTIONS_BY_NAME["timeout_scale"]
        assert option.flag == "--timeout-scale"
        assert option.environment_variable == "SWARMDRILL_TIMEOUT_SCALE"
        assert option.ini_key == "swarmdrill_timeout_scale"

    def test_every_option_has_test_values(self) -> None:
        assert VALUES_BY_SOURCE.keys() | set(BOOLEAN_OPTIONS) == OPTIONS_BY_NAME.keys()

    @pytest.mark.parametrize("name", VALUES_BY_SOURCE)
    def test_flag_then_environment_then_ini_then_default(self, read: Callable[..., Settings], name: str) -> None:
        flag, environment, ini = VALUES_BY_SOURCE[name]
        sources = {"flag": {name: flag}, "environment": {name: environment}, "ini": {name: ini}}
        # Each source wins until it is removed.
        for source, value in zip(SOURCES, VALUES_BY_SOURCE[name], strict=True):
            assert as_user_text(read(**sources), name) == value
            del sources[source]
        default = OPTIONS_BY_NAME[name].default or ".swarmdrill"  # only `state_dir` has no fixed default
        assert as_user_text(read(), name) == default

    @pytest.mark.parametrize("name", VALUES_BY_SOURCE)
    def test_settings_round_trip_through_pytest_options(self, read: Callable[..., Settings], name: str) -> None:
        """The command passes its settings to pytest as `--swarmdrill-NAME=VALUE`, where they are read again."""
        for value in VALUES_BY_SOURCE[name]:
            settings = read(flag={name: value})
            flags = {}
            for option in _settings_as_options(settings):
                flag, text = option.removeprefix("--swarmdrill-").split("=", 1)
                flags[flag.replace("-", "_")] = text
            assert read(flag=flags) == settings

    def test_pause_defaults_to_30_minutes(self, read: Callable[..., Settings]) -> None:
        assert read(flag={"pause": "failed"}).pause == Pause(30)

    @pytest.mark.parametrize("name", BOOLEAN_OPTIONS)
    def test_boolean_settings_follow_the_same_precedence(self, read: Callable[..., Settings], name: str) -> None:
        assert getattr(read(flag={name: True}, environment={name: "no"}, ini={name: "no"}), name) is True
        assert getattr(read(environment={name: "no"}, ini={name: "yes"}), name) is False
        assert getattr(read(ini={name: "on"}), name) is True
        assert getattr(read(), name) is False

    def test_none_and_empty_values_count_as_unset(self, read: Callable[..., Settings]) -> None:
        assert read(flag={"managers": None}, environment={"managers": ""}, ini={"managers": "5"}).managers == 5

    def test_even_managers_allows_an_even_number(self, read: Callable[..., Settings]) -> None:
        assert read(flag={"managers": "2", "even_managers": True}).managers == 2
        assert read(flag={"managers": "4"}, ini={"even_managers": "yes"}).managers == 4

    def test_an_absolute_reports_directory_stays(self, read: Callable[..., Settings], tmp_path: Path) -> None:
        assert read(flag={"reports_dir": str(tmp_path)}).reports_dir == tmp_path

    def test_ini_file_lookup_matches_pytest(self, tmp_path: Path) -> None:
        """Pytest's own choice of file is the reference, also from a subdirectory."""
        files = {
            "setup.cfg": "[tool:pytest]\nswarmdrill_managers = 1\n",
            "tox.ini": "[tox]\nswarmdrill_workers = 9\n[pytest]\nswarmdrill_managers = 5\naddopts = -k 100%\n",
            "pyproject.toml": "[tool.pytest.ini_options]\nswarmdrill_managers = '7'\n",
            ".pytest.ini": "[pytest]\nswarmdrill_managers = 3\n",
            "pytest.ini": "[pytest]\nswarmdrill_managers = 1\n",
            ".pytest.toml": "[pytest]\nswarmdrill_managers = '5'\n",
            "pytest.toml": "[pytest]\nswarmdrill_managers = '7'\n",
        }
        subdirectory = tmp_path / "drills" / "restore"
        subdirectory.mkdir(parents=True)
        # Each file that is added outranks the earlier ones.
        for name, text in files.items():
            (tmp_path / name).write_text(text)
            for directory in (tmp_path, subdirectory):
                _, chosen_file, ini_values, *_ = determine_setup(
                    inifile=None, args=[], rootdir_cmd_arg=None, invocation_dir=directory, override_ini=None
                )
                assert chosen_file == tmp_path / name
                ini_value = ini_values["swarmdrill_managers"]
                expected = getattr(ini_value, "value", ini_value)  # newer versions of pytest wrap the value
                assert ini_lookup(directory)("swarmdrill_managers") == expected
                assert ini_lookup(directory)("swarmdrill_workers") is None  # tox.ini has it in another section
        (tmp_path / "pytest.toml").write_text("")
        assert ini_lookup(tmp_path)("swarmdrill_managers") is None, "an empty pytest.toml counts"

    def test_tool_pytest_table_is_read_and_paths_are_relative_to_it(self, tmp_path: Path) -> None:
        (tmp_path / "pyproject.toml").write_text("[tool.pytest]\nswarmdrill_claims = 'claims.toml'\n")
        (tmp_path / "drills").mkdir()
        assert ini_lookup(tmp_path / "drills")("swarmdrill_claims") == str(tmp_path / "claims.toml")

    @pytest.mark.parametrize(
        ("name", "content", "managers"),
        [
            ("setup.cfg", b"[metadata]\nauthor = Ren\xe9\n", "5"),
            ("setup.cfg", b"[flake8]\na = 1\nA = 2\n", "5"),
            ("pyproject.toml", b"[project]\nname = {{ name }}\ndependencies = ['swarmdrill']\n", "5"),
            ("pytest.ini", b"addopts = -x\n", None),  # it still ends the search
        ],
    )
    def test_unparsable_file_without_our_settings_counts_as_empty(
        self, tmp_path: Path, name: str, content: bytes, managers: str | None
    ) -> None:
        (tmp_path / "tox.ini").write_text("[pytest]\nswarmdrill_managers = 5\n")
        (tmp_path / "shop").mkdir()
        (tmp_path / "shop" / name).write_bytes(content)
        assert ini_lookup(tmp_path / "shop")("swarmdrill_managers") == managers

    @pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
    def test_unparsable_ini_file_is_reported(self, tmp_path: Path, encoding: str) -> None:
        (tmp_path / "tox.ini").write_text("swarmdrill_managers = 5\n", encoding=encoding)
        with pytest.raises(UsageProblem, match=r"tox\.ini cannot be read: "):
            ini_lookup(tmp_path)


class TestRefusals:
    @pytest.mark.parametrize("source", SOURCES)
    @pytest.mark.parametrize(("name", "value", "remedy"), INVALID_VALUES)
    def test_the_message_names_origin_value_and_remedy(
        self, read: Callable[..., Settings], source: str, name: str, value: str, remedy: str
    ) -> None:
        with pytest.raises(UsageProblem) as raised:
            read(**{source: {name: value}})
        message = str(raised.value)
        assert message.startswith(f"{name_in_source(OPTIONS_BY_NAME[name], source)} {value!r}: ")
        assert remedy in message

    @pytest.mark.parametrize("source", ["environment", "ini"])
    @pytest.mark.parametrize("name", BOOLEAN_OPTIONS)
    def test_invalid_boolean_is_rejected(self, read: Callable[..., Settings], source: str, name: str) -> None:
        with pytest.raises(UsageProblem, match="expected yes or no") as raised:
            read(**{source: {name: "perhaps"}})
        assert str(raised.value).startswith(name_in_source(OPTIONS_BY_NAME[name], source))

    @pytest.mark.parametrize(
        ("name", "value"),
        [("managers", "7"), ("workers", "8"), ("repeat", "1000"), ("examples", "1000"), ("timeout_scale", "0.1")],
    )
    def test_boundary_values_are_accepted(self, read: Callable[..., Settings], name: str, value: str) -> None:
        assert str(getattr(read(flag={name: value}), name)) == value

    @pytest.mark.parametrize("verb", ["up", "status", "down", "doctor"])
    def test_swarmdrill_ends_with_status_2_and_one_line(self, capsys: pytest.CaptureFixture[str], verb: str) -> None:
        assert main.main([verb, "--managers", "0"]) == 2
        printed = capsys.readouterr()
        assert printed.err == "swarmdrill: --managers '0': a lab has 1, 3, 5 or 7 managers\n"
        assert not printed.out
