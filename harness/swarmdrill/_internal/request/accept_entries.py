"""Validate the entries of `judge.accept`."""

import re

from swarmdrill._internal.judge.reasons import ACCEPTABLE_LOSSES, Cause


def is_loss_entry(entry: str) -> bool:
    """Whether an entry names a finding instead of an object's field."""
    return entry.partition(" ")[0] in ACCEPTABLE_LOSSES


def validate_accept_entry(entry: str) -> str:
    if is_loss_entry(entry):
        return entry
    findings = ", ".join(ACCEPTABLE_LOSSES)
    if (finding := entry.partition(" ")[0]) in list(Cause):
        raise ValueError(f"{finding} cannot be accepted; of the findings, only these can: {findings}")
    if not re.fullmatch(r"(cluster|(service|network|secret|config|node)/\S+) +([^\s\[]|\[\d+\])+", entry):
        raise ValueError(
            "expected an object and a field, such as `service/app_dump replicas` or `cluster DataPathPort`, "
            f"or one of these findings: {findings}"
        )
    return entry
