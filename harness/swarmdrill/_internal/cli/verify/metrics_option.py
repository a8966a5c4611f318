"""Handle the option `--metrics`, which both modes of `verify` have."""

import argparse

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message


def require_metrics_directory(arguments: argparse.Namespace) -> None:
    if arguments.metrics and not arguments.metrics.parent.is_dir():
        raise UsageProblem(message("{path} does not exist", path=arguments.metrics.parent))
