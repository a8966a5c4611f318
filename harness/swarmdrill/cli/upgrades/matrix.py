"""An upgrade's matrix as a batch: one job for each pair of engines and each seed."""

import argparse
from collections.abc import Iterator
from dataclasses import replace

from swarmdrill.base.errors import ExitStatus, UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.base.settings import Settings
from swarmdrill.cli import batches
from swarmdrill.cli.procedures.shape import settings_of
from swarmdrill.cli.upgrades import options
from swarmdrill.fleet import job_seconds
from swarmdrill.fleet.batch import BatchJob
from swarmdrill.upgrade.moves import Roster


def run(arguments: argparse.Namespace, settings: Settings) -> ExitStatus:
    """Check the whole matrix, then drill this shard's part. `--plan` prints the partition alone."""
    if arguments.pair and (arguments.before or arguments.after or arguments.via):
        raise UsageProblem(said("use --pair or --from and --to, not both"))
    if wrong := [pair for pair in arguments.pair if pair.count(",") != 1 or not all(pair.split(","))]:
        raise UsageProblem(said("--pair {pair}: expected two versions, such as 26.1.5,28.5.2", pair=wrong[0]))
    pairs = [pair.split(",") for pair in arguments.pair] or [[arguments.before, arguments.after]]
    asked = [vars(arguments) | {"before": before, "after": after} | batches.WHOLE for before, after in pairs]
    jobs = [job for each in asked for job in _jobs(argparse.Namespace(**each), settings)]
    if arguments.plan:
        return ExitStatus.BAD_REQUEST if batches.announce(jobs, settings).lacking else ExitStatus.GOOD
    return batches.run(jobs, settings)


def _jobs(arguments: argparse.Namespace, settings: Settings) -> Iterator[BatchJob]:
    names, drill = options.engines(arguments, settings), options.drill(arguments, settings)
    lab = replace(settings_of(drill, arguments, engine=names[0]), engine=names[0])
    asked = options.request(arguments, names, Roster(lab.managers, lab.workers, len(names) - 1))
    engines = {"pair": None, "before": names[0], "via": names[1:-1], "after": names[-1]}
    request = batches.request_of(drill, lab, arguments, **engines, order=asked.order, moves=asked.moves)
    words = batches.words_without(arguments.command_line, "--pair", "--from", "--to", "--seed", "--trials")
    words += [f"--from={arguments.before}", f"--to={arguments.after}"]
    for seed in range(arguments.seed, arguments.seed + (arguments.trials or 1)):
        title = "-to-".join(names) + (f"-seed-{seed}" if arguments.trials else "")
        yield BatchJob(title, (*words, f"--seed={seed}"), job_seconds.of_upgrade(names), request)
