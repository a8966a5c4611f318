"""Legacy API: functions of the command line and the pytest plugin that swarmdrill no longer uses."""

from datetime import timedelta

import pytest

from swarmdrill._internal.base.languages import translated
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.cli import duration_options
from swarmdrill._internal.commands.certify.certificate import sentences
from swarmdrill._internal.commands.certify.certificate.document import Certificate
from swarmdrill._internal.pytestplugin.session import worker_input_of


def worker_count(config: pytest.Config) -> int:
    """Return the number of xdist workers; 0 in a serial run and in the controller."""
    return int(worker_input_of(config).get("workercount", 0))


def as_markdown(certificate: Certificate, terminal_text: str, language: str = "en") -> str:
    """Return a Markdown section with the certificate's verdict as its heading, and `terminal_text` as a code block."""
    heading = message("certificate: {name}", name=sentences.VERDICT_LABELS[certificate.verdict])
    if certificate.unproven:
        heading = message("{verdict} (data not proven)", verdict=heading)
    # An indented code block, which no output of the user's scripts can close.
    code_block = [f"    {line}" for line in terminal_text.splitlines()]
    return "\n".join(["", f"## {translated(heading, language)}", "", *code_block, ""])


def parse_duration(option: str, text: str, units: str, examples: str) -> timedelta:  # noqa: ARG001
    """Parse the value of `option`, such as `26h`. `units` is ignored, because every unit is accepted."""
    return duration_options.parse_duration(option, text, examples)


def parse_max_age(text: str, units: str, examples: str) -> timedelta:
    """Parse the value of `--max-age`, as `parse_duration` does."""
    return parse_duration("--max-age", text, units, examples)
