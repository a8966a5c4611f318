"""Write the values of the lines that messages ask the user to add to a YAML file."""

import json
import re
import sys
from collections.abc import Iterable

import yaml


def format_value(value: object) -> str:
    """Return a mapping or a list on one line."""
    text = yaml.safe_dump(value, default_flow_style=True, sort_keys=False, allow_unicode=True, width=sys.maxsize)
    return text.strip()


def format_list(entries: Iterable[str]) -> str:
    """Return names or paths as a list on one line, with quotes only where they are needed."""
    quoted = (
        entry if re.fullmatch(r"[\w./+-]+", entry) else json.dumps(entry, ensure_ascii=False) for entry in entries
    )
    return f"[{', '.join(quoted)}]"
