"""Look up the current wording of a message or claim that was stored under an older English text.

A message's English text is also its key in recordings, certificates and results, so rewording it would break them.
`base/locale/reworded.json` therefore maps old texts to the ones to display. It also covers keys that must never change
because they serve as identifiers, such as the names of recovery phases.

An entry must keep the meaning and the placeholders, because results stored under the old text stay valid.
"""

import json
from collections.abc import Mapping
from functools import cache
from pathlib import Path


@cache
def rewordings() -> Mapping[str, str]:
    table: dict[str, str] = json.loads((Path(__file__).with_name("locale") / "reworded.json").read_bytes())
    return table


def current_wording(key: str) -> str:
    return rewordings().get(key, key)
