"""Define and read the files in `tools`. Each describes one backup tool, as CONTRIBUTING.md explains."""

import re
import tomllib
from functools import cache
from importlib.resources import files
from typing import Literal

from pydantic import BaseModel, ConfigDict


class _Section(BaseModel):
    model_config = ConfigDict(extra="forbid", frozen=True)


class Setting(_Section):
    """The places in which a tool looks for one of its settings."""

    variables: re.Pattern[str] | None = None  # the names of environment variables; NAME_FILE counts as NAME
    keys: re.Pattern[str] | None = None  # dotted paths in the configuration files, without list indexes
    default: str = ""
    matches: re.Pattern[str] = re.compile("(?s).+")  # other values are disregarded
    is_list: bool = False  # a variable holds several values, between spaces


class Remote(Setting):
    """A kind of remote destination. If `matches` has the group `directory`, the SFTP server gets that directory."""

    server: Literal["s3", "sftp"]
    location: Setting = Setting()  # further settings that tell two destinations apart, such as a path in the bucket
    environment: dict[str, str] = {}  # directs the tool to the lab's server
    packages: tuple[str, ...] = ()  # what that server needs
    download: bool = False  # the tool can only upload, so the restore first fetches the files


class Pruning(_Section):
    """For a tool that deletes every old file with a prefix from its destination, whoever wrote it."""

    days: Setting = Setting()
    prefix: Setting = Setting()
    file_name: Setting = Setting()  # of the archives that it writes


class Commands(_Section):
    """Shell commands for the tool's container."""

    prelude: str = ""  # precedes each of the others
    initialize: str = ""
    backup: str = ""
    extract: str = ""  # unpacks the newest backup below @staging@, and changes nothing else
    load: str = ""  # loads the dumps into their databases


class Tool(_Section):
    name: str
    manual: str
    is_tested: bool = False  # a lab test runs its draft with the real backup program; otherwise the draft says so
    images: re.Pattern[str]  # the end of an image's name, without its tag
    signature: frozenset[str] = frozenset()  # variables that together identify a rebuilt image of any name
    job_label: str = ""  # makes the tool a scheduler, which starts the services that have this label
    schedule_label: str = ""  # the scheduler needs this label too
    other_versions: re.Pattern[str] | None = None  # found in the images, with their tags, that have other commands
    config_files: tuple[str, ...] = ()  # patterns of YAML files in the container
    constants: str = ""  # the key under which those files define values to use as {name}
    caches: tuple[str, ...] = ()  # the image's volumes that need no backup
    backup_files: str = ""  # the pattern of the file that each run adds, if no setting changes its name
    credentials: re.Pattern[str] | None = None  # the variables that select or open a remote destination
    maintenance: Setting = Setting()  # if set, the service only prunes or checks
    unscheduled: Setting = Setting()  # if set, the service takes no backup by itself
    unset_in_lab: Setting = Setting()  # variables that make a good backup fail or wait in an isolated lab
    sources: Setting = Setting()
    database_hosts: Setting = Setting()
    database_types: Setting = Setting()  # the engines that it dumps
    database_users: Setting = Setting()  # the accounts with which `load` logs in
    database_names: Setting = Setting()  # separated by commas or spaces
    all_databases: Setting = Setting()  # if set, the dump is not limited to those names
    pruning: Pruning = Pruning()
    directory: Setting = Setting()  # the local destination
    endpoint: Setting = Setting()  # the address of a remote destination, which may be a service of the stack
    remotes: tuple[Remote, ...] = ()  # the first that matches a value applies
    undrafted: tuple[Setting, ...] = ()  # settings for which the restore commands do not work
    options: Setting = Setting()  # each of these leaves the restore blank, unless it is in `drafted_options`
    drafted_options: re.Pattern[str] | None = None  # the commands handle these, or do not depend on them
    undrafted_mounts: tuple[str, ...] = ()  # directories with settings that are not read
    commands: Commands = Commands()


@cache
def load_tools() -> tuple[Tool, ...]:
    paths = sorted((files(__package__) / "tools").iterdir(), key=lambda each: each.name)
    texts = (each.read_text(encoding="utf-8") for each in paths if each.name.endswith(".toml"))
    return tuple(Tool.model_validate(tomllib.loads(text)) for text in texts)
