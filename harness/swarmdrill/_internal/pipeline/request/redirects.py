"""Define the `redirect` section of `drill.yaml`, which gives services the lab's destinations for their real ones."""

from typing import Annotated

from pydantic import BaseModel, ConfigDict, Field

from swarmdrill._internal.pipeline.request import fields

_Path = Annotated[
    str, Field(pattern="^/.*[^/.]$"), fields.with_pattern_description("an absolute path such as /backups")
]


class Redirect(BaseModel):
    """The changes to one service. Unlike a Compose override file, they can remove a variable."""

    model_config = ConfigDict(strict=True, extra="forbid", frozen=True)

    unset: list[fields.Text] = []
    environment: dict[fields.VariableName, fields.Text] = {}
    binds: dict[_Path, _Path] = {}
    sftp: bool = False
