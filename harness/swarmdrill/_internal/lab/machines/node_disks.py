"""Tell the user what to do when an image does not fit on a node."""

from pathlib import Path

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message


def image_load_error(image: str | Path, node: str, error: str) -> UsageProblem:
    """Return the problem to raise when `docker load` fails on a node with this `error`."""
    problem = message("{file} cannot be loaded: {why}", file=image, why=error)
    if "no space left on device" not in error.lower():
        return UsageProblem(problem)
    advice = message(
        "The disk of {node} is full. Loading an image takes twice its size. Free some space on this host, use fewer "
        "nodes, or give container nodes larger disks with --node-disk.",
        node=node,
    )
    return UsageProblem(message("{lines:lines}", lines=[problem, advice]))
