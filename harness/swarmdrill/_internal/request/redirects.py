"""Define the `redirect` section of `drill.yaml`, which gives services the lab's destinations for their real ones."""

from typing import Annotated

from pydantic import BaseModel, ConfigDict, Field

from swarmdrill._internal.request import fields

_Path = Annotated[
    str, Field(pattern="^/.*[^/.]$"), fields.with_pattern_description("an absolute path such as /backups")
]


class Redirect(BaseModel):
    """The changes to one service. Unlike a Compose override file, they can remove a variable."""

    model_config = ConfigDict(strict=True, extra="forbid", frozen=True, use_attribute_docstrings=True)

    unset: list[fields.Text] = []
    """Environment variables to remove, such as real credentials."""
    environment: dict[fields.VariableName, fields.Text] = {}
    """Environment variables to set."""
    binds: dict[_Path, _Path] = {}
    """For a path in the container, the node's directory to mount there instead. List it in `external.binds`."""
    sftp: bool = False
    """Make the container's `ssh` log in to `servers.sftp`, whichever host it names. The container must run as root."""
