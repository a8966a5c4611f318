"""`swarmdrill verify`: restore a backup on machines that nobody can reach, and say what came back."""

import argparse
import dataclasses
import os
import secrets
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, nullcontext
from datetime import UTC, datetime, timedelta
from pathlib import Path

from swarmdrill.backup.inspector.findings import Weight
from swarmdrill.backup.inspector.inspection import Inspection
from swarmdrill.backup.inspector.policy import MOST_HOURS, Policy, breaches, read_policy
from swarmdrill.backup.inspector.source import read_backup
from swarmdrill.backup.inspector.state_files import StateFiles
from swarmdrill.base import places
from swarmdrill.base.errors import ExitStatus, UsageProblem
from swarmdrill.base.messages import Message, of_error, said
from swarmdrill.base.settings import Settings
from swarmdrill.certify.verification.plan import (
    RestorePlan,
    Unrestorable,
    crowded,
    expected,
    is_older,
    looked_into,
    nearest,
    plan,
)
from swarmdrill.certify.verification.report import STORED, LookedAt, Verification, lines
from swarmdrill.cli.ages import read_age
from swarmdrill.cli.backups import unlock
from swarmdrill.cli.plugins import Registered
from swarmdrill.machines import registry, subnets

SCENARIO = places.PACKAGE / "pytestplugin" / "procedures" / "restored.py"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments: the backup to verify, and the requirements for it."""
    parser.usage = f"{parser.prog} [options] BACKUP ..."
    parser.add_argument(
        "backups",
        metavar="BACKUP",
        nargs="+",
        type=places.at_home,
        help="as for `swarmdrill inspect`: one, or one each",
    )
    unlock.add_arguments(parser)
    parser.add_argument("--offline", action="store_true", help="only look at the files, and boot nothing")
    parser.add_argument("--images", metavar="DIR", type=places.at_home, help="archives of the services' images")
    parser.add_argument("--max-age", metavar="TIME", help="fail where one is older than that: 26h, 7d")
    parser.add_argument(
        "--expect", metavar="KIND=NAME", action="append", default=[], help="fail without it: stack=web, secret=tls"
    )
    parser.add_argument("--policy", metavar="FILE", type=places.at_home, help="what is demanded, as for `inspect`")
    parser.add_argument("--json", action="store_true", help="print what was found as JSON, and nothing else")


def run(arguments: argparse.Namespace, settings: Settings) -> ExitStatus:
    """Look at the files, restore them, and say what is missing."""
    began, now = time.monotonic(), datetime.now(UTC)
    keys = unlock.read(arguments)
    files, unread = _read([Path(backup) for backup in arguments.backups])
    looked = looked_into(files, now, keys)
    described = tuple(map(_described, looked))
    try:
        if not files:
            raise Unrestorable(said("no backup can be read"))
        chosen = plan(files, looked, keys)
    except Unrestorable as problem:
        why = tuple(str(of_error(each)) for each in (problem, *unread))
        _show(Verification(good=False, offline=True, looked=now, engine="", backups=described, problems=why), arguments)
        return ExitStatus.FAILED
    problems = [*map(of_error, unread), *_demanded(arguments, looked, chosen, now)]
    engine = _engine(arguments, settings, chosen)
    found = Verification(
        good=not problems,
        offline=True,
        looked=now,
        engine=engine,
        backups=described,
        problems=tuple(map(str, problems)),
        notes=tuple(map(str, _noted(chosen, looked, engine, now))),
    )
    status = ExitStatus.GOOD
    if not arguments.offline:
        found, status = _restore(arguments, settings, chosen, found)
    found = dataclasses.replace(found, seconds=round(time.monotonic() - began, 1))
    _show(found, arguments)
    return status or (ExitStatus.GOOD if found.good else ExitStatus.FAILED)


def _engine(arguments: argparse.Namespace, settings: Settings, chosen: RestorePlan) -> str:
    """The engine that restores them. Raises UsageProblem where one is asked for that is older than theirs."""
    if not arguments.engine:
        return nearest(chosen.engine, settings.engine)
    if is_older(settings.engine, chosen.engine):
        raise UsageProblem(said("{old}: name a newer one with --engine", old=_too_old(settings.engine, chosen)))
    return settings.engine


def _too_old(engine: str, chosen: RestorePlan) -> Message:
    return said(
        "Docker {engine} is older than the backup's {own}, and may drop what it does not know",
        engine=engine,
        own=chosen.engine,
    )


def _show(found: Verification, arguments: argparse.Namespace) -> None:
    print(STORED.dump_json(found, indent=2).decode() if arguments.json else "\n".join(lines(found)))


def _read(backups: Sequence[Path]) -> tuple[list[StateFiles], list[UsageProblem]]:
    """The state directories in the backups, and why others cannot be read. Raises UsageProblem for one not there."""
    files, unread = list[StateFiles](), list[UsageProblem]()
    for backup in backups:
        try:
            files += read_backup(backup, unread)
        except UsageProblem as problem:
            if not backup.exists():
                raise
            unread.append(problem)
    return files, unread


def _restore(
    arguments: argparse.Namespace, settings: Settings, chosen: RestorePlan, offline: Verification
) -> tuple[Verification, ExitStatus]:
    """The same with what came back; a status where nothing can be said."""
    # More than a second, which a look at the files does without.
    import pytest  # noqa: PLC0415

    from swarmdrill.certify.verification.restore import ASKED, Asked  # noqa: PLC0415
    from swarmdrill.cli.drills.arguments import pytest_arguments  # noqa: PLC0415
    from swarmdrill.cli.drills.drill import Ending  # noqa: PLC0415
    from swarmdrill.cli.procedures.shape import require_whole  # noqa: PLC0415

    require_whole(settings)
    images = tuple(sorted(Path(arguments.images).glob("*.t*"))) if arguments.images else ()
    if arguments.images and not images:
        raise UsageProblem(said("--images {directory}: there is no archive in it", directory=arguments.images))
    shape = dataclasses.replace(
        settings,
        engine=offline.engine,
        managers=len(chosen.members),
        workers=0,
        client=None,
        even_managers=True,
        subnet=settings.subnet if settings.subnet != "auto" else _subnet(settings, chosen),
        # It is a stranger's state: nobody keeps it, and nobody else's lab gets it.
        reuse=False,
        keep="never",
        pause=None,
        registry=False,
        repeat=1,
    )
    asked = Asked(chosen, images, {each.address: unlock.opening(arguments, each.files) for each in chosen.members})
    told = pytest_arguments(["-n0", "--tb=line", str(SCENARIO)], {}, shape, SCENARIO)
    ending = Ending()
    plugins = [ending, Registered(ASKED, asked)]
    with _output_to_stderr() if arguments.json else nullcontext():
        status = ending.status(pytest.main(told, plugins=plugins))
    if asked.found is None or status:
        why = str(said("the lab broke before it was known: {reports} says why", reports=settings.reports_dir))
        broken = dataclasses.replace(offline, good=False, problems=(*offline.problems, why))
        return broken, status or ExitStatus.LAB_BROKE
    done = asked.found
    passed = sum(map(len, done.traffic.passed.values()))
    tried = sorted({address for each in done.traffic.tried.values() for address in each})
    problems = (*offline.problems, *map(str, done.problems))
    found = dataclasses.replace(
        offline,
        good=not problems and not passed,
        offline=False,
        problems=problems,
        notes=(*offline.notes, *map(str, done.notes)),
        objects=tuple(done.objects),
        tried=tuple(tried),
        passed=passed,
    )
    return found, ExitStatus.LAB_BROKE if passed else ExitStatus.GOOD


@contextmanager
def _output_to_stderr() -> Iterator[None]:
    """Redirect the file descriptor: progress lines are written to it, past `sys.stdout`."""
    sys.stdout.flush()
    kept = os.dup(1)
    os.dup2(2, 1)
    try:
        yield
    finally:
        sys.stdout.flush()
        os.dup2(kept, 1)
        os.close(kept)


def _subnet(settings: Settings, chosen: RestorePlan) -> str:
    """A free network for the lab in which no address of the backup lies; drawn, since others may look now too."""
    addresses = [member.address for member in chosen.members] + list(chosen.others)
    free = [str(each) for each in subnets.free(registry.asked_for(settings).host)]
    if not (left := [each for each in free if not crowded(each, addresses)]):
        raise UsageProblem(said("this host routes every network that a lab could have: name a free /24 with --subnet"))
    return secrets.choice(left)


def _demanded(
    arguments: argparse.Namespace,
    looked: Sequence[Inspection],
    chosen: RestorePlan,
    now: datetime,
) -> list[Message]:
    """What of the user's demands the backups do not meet, and what stands in the way of a restore."""
    all_ = chosen.together
    problems = [said("{backup}: {what:,}", backup=each.name, what=each.fatal) for each in looked if each.fatal]
    if all_ and not all_.of_one_moment and not chosen.forced:
        problems.append(said("the backups are not of one moment: what they lead to is not certain"))
    if arguments.policy:
        problems += breaches(read_policy(Path(arguments.policy)), looked, all_, now)
    if arguments.max_age:
        hours = read_age(arguments.max_age, "mhd", "26h or 7d") / timedelta(hours=1)
        problems += breaches(Policy.model_validate({"max-age-hours": min(hours, MOST_HOURS)}), looked, all_, now)
    wanted = expected(arguments.expect, chosen.objects)
    problems += [said("{name} is not in it", name=name) for name, there in wanted.items() if not there]
    return problems


def _described(each: Inspection) -> LookedAt:
    objects = len(each.state.objects) if each.state else None
    return LookedAt(each.name, each.node, each.address, each.written, each.hot, each.locked, objects)


def _noted(chosen: RestorePlan, looked: Sequence[Inspection], engine: str, now: datetime) -> Iterator[Message]:
    """What a reader should know that fails no backup."""
    yield from (said("there is no backup of the manager at {address}", address=each) for each in chosen.others)
    if chosen.forced:
        yield said("too few to elect a leader: a new cluster is forced from {member}", member=chosen.members[0].name)
    elif chosen.together and not chosen.together.of_one_moment:
        yield said("the newest is {backup}", backup=chosen.together.newest)
    if is_older(engine, chosen.engine):
        yield _too_old(engine, chosen)
    for each in looked:
        for found in (finding for finding in each.findings if finding.weight is Weight.TROUBLE):
            yield said("{backup}: {what}", backup=each.name, what=found.what)
        if each.identity and now < each.identity.valid_until < now + timedelta(days=14):
            yield said("{backup}: its certificate ends soon", backup=each.name)
