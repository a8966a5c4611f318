"""`swarmdrill engines`: which versions of Docker machines can have here, where each is from, and what is built."""

import argparse

from swarmdrill.base.settings import Settings
from swarmdrill.base.text import aligned
from swarmdrill.host.tools import as_numbers
from swarmdrill.machines import registry
from swarmdrill.machines.build import releases


def run(_: argparse.Namespace, settings: Settings) -> None:
    """A line for each version, the oldest first; a user's own take the place of those that come with this."""
    provider = registry.asked_for(settings)
    built = provider.digests() if provider.answers() else {}
    known = {**releases.releases(), **releases.own()}
    rows = [("VERSION", "FROM", f"BUILT FOR {provider.name.upper()}")]
    for version in sorted(known, key=as_numbers):
        rows.append((version, known[version].source, built.get(version, "not yet")))
    print("\n".join(aligned(rows)))
