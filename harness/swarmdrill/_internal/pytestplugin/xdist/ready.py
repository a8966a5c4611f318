"""Prepare this host for remote workers. Run it with `python -m` and the arguments `SETTINGS [--clusters=N]`.

SETTINGS is a JSON object of setting names and text values. The program checks the host, removes dead runs, builds the
node image, and prints one line of JSON: the number of parallel `clusters`, and the host's description as `place`. With
`--engines=VERSION,...` it only builds those node images. The exit statuses are those of `swarmdrill`.
"""

import argparse
import json
import sys
from collections.abc import Sequence

from swarmdrill._internal.base import locations, trace
from swarmdrill._internal.base.directories import prepare_state_directory
from swarmdrill._internal.base.errors import ExitStatus, LabBroken, UsageProblem
from swarmdrill._internal.base.settings import Settings, clear_settings_from_environment
from swarmdrill._internal.host import resources
from swarmdrill._internal.lab.machines import registry
from swarmdrill._internal.pytestplugin import preflight
from swarmdrill._internal.pytestplugin.record import host_info
from swarmdrill._internal.pytestplugin.xdist import capacity
from swarmdrill._internal.reports.console import Console


def main(arguments: Sequence[str] | None = None) -> int:
    parser = argparse.ArgumentParser(prog="ready")
    parser.add_argument("settings", type=json.loads)
    parser.add_argument("--clusters", type=int)
    parser.add_argument("--engines", type=lambda text: text.split(","))
    options = parser.parse_args(arguments)
    trace.TRACE.subscribe(Console(sys.stderr))
    clear_settings_from_environment()
    try:
        settings = Settings.read(options.settings, lambda _: None)  # there is no ini file
        prepare_state_directory(settings.state_dir)
        locations.set_state_directory(settings.state_dir)
        if options.engines:
            preflight.prepare_engines(settings, options.engines)
            return ExitStatus.GOOD
        resources.require_disk(settings.reports_dir, machine_count=1, bytes_each=resources.MIN_TEMP_BYTES)
        clusters = options.clusters or capacity.host_capacity(settings, machine_counts=None)
        preflight.check_host(settings, lab_count=clusters)
        host_facts = host_info.describe_lab_host(registry.selected_provider(settings))
        print(json.dumps({"clusters": clusters, "place": host_facts}))
    except (UsageProblem, LabBroken) as problem:
        print(problem, file=sys.stderr)
        return ExitStatus.BAD_REQUEST if isinstance(problem, UsageProblem) else ExitStatus.LAB_BROKE
    return ExitStatus.GOOD


if __name__ == "__main__":
    sys.exit(main())
