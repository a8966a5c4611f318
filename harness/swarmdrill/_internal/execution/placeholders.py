"""Make up the values that a drill's `external` section asks for, and recognise them in an observation."""

from base64 import b64encode
from collections.abc import Iterator, Mapping
from hashlib import sha256
from pathlib import Path

from swarmdrill._internal.judge.recording import conceal_secrets, hmac_digest
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.drill_file import Drill
from swarmdrill._internal.request.stacks.loading import interpolated_externals
from swarmdrill._internal.request.stacks.resolved import section


def make_up_object(name: str) -> str:
    """Return the content of a secret or config. Each has its own, so that a restore which mixes them up is noticed."""
    return f"swarmdrill-placeholder-{name}"


def make_up_file(path: Path) -> str:
    """Return the content of a missing file. A secret must not be empty, and an env file ignores a comment."""
    return f"#{make_up_object(path.name)}"


def list_placeholder_digests(drill: Drill, stacks: Mapping[str, ComposeFile]) -> Iterator[str]:
    """Yield each made-up value as an observation shows it: in a mounted secret, a config or a service's variable."""
    external = interpolated_externals(drill, stacks)
    contents = [make_up_object(name) for name in (*external.secrets, *external.configs)]
    contents += [make_up_file(Path(file)) for file in external.files]
    for content in contents:
        yield hmac_digest(sha256(content.encode()).hexdigest())
        yield hmac_digest(b64encode(content.encode()).decode())
    for stack in stacks.values():
        made_up = {value for name, value in external.variables.items() if stack.variables.get(name) == value}
        for service in stack.services.values():
            for name, value in section(service, "environment").items():
                if value and str(value) in made_up:
                    yield conceal_secrets(f"{name}={value}", enclosing_field="Env")
