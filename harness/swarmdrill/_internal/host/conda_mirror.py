"""Read the user's mirror of conda channels from the environment."""

import posixpath

from swarmdrill._internal.base.settings import process_environment


def locate_channel(name: str) -> str:
    """Return the channel's URL on the mirror that conda's own variable names, or else just its name."""
    return posixpath.join(process_environment().get("CONDA_CHANNEL_ALIAS", ""), name)
