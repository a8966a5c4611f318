"""Name the images that exist only in a lab. Swarm pulls an image's tag for every task, even if the node has it."""

import re

LOCAL_REGISTRY = "swarmdrill.invalid"  # reserved by RFC 2606, so that nobody can publish an image under it
_ALIAS_PREFIX = f"{LOCAL_REGISTRY}/supplied/"


def alias_of(image: str) -> str:
    """Return a name that cannot be pulled for a tagged image. It contains the original, which scripts may look for."""
    registry, slash, path = image.partition("/")
    if slash:  # the registry becomes part of a path, which has no ports or capital letters
        image = f"{registry.lower().replace(':', '__')}/{path}"
    return _ALIAS_PREFIX + image


def without_alias(image: str) -> str:
    """Return the name from which `alias_of` made this one. Any other name is returned as it is."""
    if not image.startswith(_ALIAS_PREFIX):
        return image
    return re.sub(r"^([^/]+)__(\d+/)", r"\1:\2", image.removeprefix(_ALIAS_PREFIX))
