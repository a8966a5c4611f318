"""Define and read databases.toml. A pattern for images matches the end of an image's name, without its tag."""

import re
import tomllib
from functools import cache
from importlib.resources import files

from pydantic import BaseModel, ConfigDict

_NOTHING = re.compile("(?!)")


class _Section(BaseModel):
    model_config = ConfigDict(extra="forbid", frozen=True)


class Engine(_Section):
    """A database server that has an adapter."""

    name: str
    words: re.Pattern[str]  # what refers to it in a lowercase name, such as that of a backup's image
    program: re.Pattern[str]
    arguments: re.Pattern[str] = _NOTHING  # a first word that the image passes to the server, besides options
    dump: re.Pattern[str]  # the programs that dump it
    admin: str = ""
    owner_variables: re.Pattern[str] = _NOTHING  # they name an account that owns the application's database
    own_directory: re.Pattern[str]  # no other software keeps data there, so it identifies an image of any name
    likely_directory: re.Pattern[str] = _NOTHING  # identifies a service whose name has one of the `words`
    directories: dict[re.Pattern[str], re.Pattern[str]]  # further mount points of its data, by image; official first


class SqliteApplication(_Section):
    """An application that uses SQLite unless it is given a server."""

    images: re.Pattern[str]
    directories: tuple[str, ...]  # one of them holds its database
    unless: re.Pattern[str] = _NOTHING  # the variables that move the database elsewhere


class DatabaseImages(_Section):
    engines: tuple[Engine, ...]
    sqlite_applications: tuple[SqliteApplication, ...]


@cache
def load_database_images() -> DatabaseImages:
    text = (files(__package__) / "databases.toml").read_text(encoding="utf-8")
    return DatabaseImages.model_validate(tomllib.loads(text))
