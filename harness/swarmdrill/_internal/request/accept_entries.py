"""Validate the entries of `judge.accept`."""

import re


def validate_accept_entry(entry: str) -> str:
    if not re.fullmatch(r"(cluster|(service|network|secret|config|node)/\S+) +([^\s\[]|\[\d+\])+", entry):
        raise ValueError(
            "expected an object and a field, such as `service/app_dump replicas` or `cluster DataPathPort`"
        )
    return entry
