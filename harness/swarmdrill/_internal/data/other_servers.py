"""Define and read other_servers.toml, which describes the servers that have no adapter."""

import re
import tomllib
from functools import cache
from importlib.resources import files

from pydantic import BaseModel, ConfigDict

_NOTHING = re.compile("(?!)")


class OtherServer(BaseModel):
    """A server that has no adapter. Patterns of files match whole paths, relative to its data directory."""

    model_config = ConfigDict(extra="forbid", frozen=True)

    name: str
    images: re.Pattern[str]  # the end of an image's name, without its tag
    query: str  # for `data.queries`; without a `change`, it is only an outline
    change: str = ""  # for `data.change`
    probe_path: str = "/"  # a page that answers without a redirect
    shell: bool = True  # its official image has one
    directories: re.Pattern[str] = _NOTHING  # the usual mount points of its data
    directory_setting: re.Pattern[str] = _NOTHING  # finds another directory in its command or variables
    # Set if it names its files after the host. Finds the variable that gives them a fixed name instead.
    fixed_name: re.Pattern[str] | None = None
    program: re.Pattern[str] = _NOTHING  # the start of its process's command line
    own_files: re.Pattern[str] = _NOTHING
    snapshot_files: re.Pattern[str] = _NOTHING  # a restored snapshot adds these, and a new, empty server does not


@cache
def load_other_servers() -> tuple[OtherServer, ...]:
    text = (files(__package__) / "other_servers.toml").read_text(encoding="utf-8")
    return tuple(map(OtherServer.model_validate, tomllib.loads(text)["servers"]))
