"""Resolve an address in apt's sources to one that mmdebstrap accepts."""

import math
import re
from pathlib import Path
from urllib.parse import unquote

# Debian's cloud images name a local list of mirrors instead of a mirror (apt-transport-mirror(1)).
_LOCAL_LIST = re.compile(r"mirror\+(?:file|copy):/*(?P<path>/.*)")


def resolve_mirror(uri: str) -> str | None:
    """Return the URI itself, or the preferred entry of the mirror list that it names; None if none is usable."""
    list_match = _LOCAL_LIST.fullmatch(uri)
    if not list_match:
        # mmdebstrap refuses a URI without `://`, which is how apt prints local ones such as `file:/srv/debian`.
        return uri if "://" in uri else None
    try:
        text = Path(unquote(list_match["path"]).rstrip("/")).read_text(encoding="utf-8-sig", errors="replace")
    except OSError:
        return None
    entries = [line.split() for line in text.splitlines() if re.match(r"\s*(?:https?|ftp)://\S", line)]
    # An entry is [URL, *tags]. One that is limited to some suites, architectures or file types cannot serve a build.
    unrestricted = [entry for entry in entries if all(tag.startswith("priority:") for tag in entry[1:])]
    return min(unrestricted, key=_priority)[0] if unrestricted else None


def _priority(entry: list[str]) -> float:
    """Return an entry's sort key. The lowest priority is preferred, and an entry without one comes last."""
    match = re.fullmatch(r"priority:([0-9]+)", entry[-1])
    return int(match[1]) if match else math.inf
