"""`swarmdrill upgrade`: go or no-go for another version of Docker, what it costs, and the way back."""

import argparse
import dataclasses
import shlex
import sys
import time
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TypeVar

import pytest
import yaml

from swarmdrill.base import places
from swarmdrill.base.errors import ExitStatus, UsageProblem
from swarmdrill.base.messages import UNSAID, said
from swarmdrill.base.settings import Settings
from swarmdrill.certify.request.compose_file import read_compose
from swarmdrill.certify.request.drill_file import ReadDrill, read_drill
from swarmdrill.certify.upgrades import page
from swarmdrill.certify.upgrades.asked import ASKED, AskedUpgrade
from swarmdrill.certify.upgrades.carry_out import DrilledUpgrade
from swarmdrill.certify.upgrades.checks import CheckResult, checks
from swarmdrill.certify.upgrades.decision import decide
from swarmdrill.certify.upgrades.facts import of_context
from swarmdrill.certify.upgrades.outcome import Decision
from swarmdrill.certify.upgrades.request import Depth, MemberOrder, UpgradeRequest, plan
from swarmdrill.certify.watch import serving
from swarmdrill.cli.ages import read_time
from swarmdrill.cli.drills.arguments import NOTHING_DRAWN, pytest_arguments
from swarmdrill.cli.drills.drill import Ending
from swarmdrill.cli.plugins import Registered
from swarmdrill.cli.procedures.shape import settings_of
from swarmdrill.host import client
from swarmdrill.machines import registry
from swarmdrill.machines.build import releases
from swarmdrill.machines.capabilities import ENGINE_CHANGE, SERVICE_VIPS
from swarmdrill.swarm.cluster import WORKLOAD

SCENARIO = places.PACKAGE / "pytestplugin" / "procedures" / "upgraded.py"
DEFAULT = places.PACKAGE / "certify" / "upgrades" / "workload" / "drill.yaml"
STATUSES = {
    Decision.GO: ExitStatus.GOOD,
    Decision.NO_GO: ExitStatus.FAILED,
    Decision.UNKNOWN: ExitStatus.LAB_BROKE,
}
Choice = TypeVar("Choice", MemberOrder, Depth)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """From where to where, how, and with which stack."""
    parser.usage = f"{parser.prog} --from=VERSION --to=VERSION [options]"
    parser.add_argument("--from", dest="before", metavar="VERSION", help="the version of Docker that is there")
    parser.add_argument("--to", dest="after", metavar="VERSION", help="the one that is wanted")
    parser.add_argument("--via", metavar="VERSION", action="append", default=[], help="one between; may be repeated")
    parser.add_argument(
        "--stack",
        metavar="FILE",
        type=places.at_home,
        help="your compose file; each published port has a page",
    )
    parser.add_argument(
        "--drill", metavar="FILE", type=places.at_home, help="your drill.yaml: its stack, probes, backup and restore"
    )
    parser.add_argument("--order", default=MemberOrder.FOLLOWERS_FIRST.value, help=" or ".join(MemberOrder))
    parser.add_argument("--seed", type=int, default=0, metavar="N", help="draws the order with --order=random")
    parser.add_argument("--depth", default=Depth.QUICK.value, help=" or ".join(Depth))
    parser.add_argument("--max-outage", metavar="TIME", help="no-go where nobody answers for longer: 5s")
    parser.add_argument("--max-failed", metavar="N", type=int, help="no-go where more requests fail")
    parser.add_argument(
        "--publish-as-host", action="store_true", help="publish every port in host mode, where machines have no mesh"
    )
    parser.add_argument("--plan", action="store_true", help="print what will be done, and do nothing")
    parser.add_argument(
        "--check-context",
        metavar="NAME",
        help="only look at the swarm of this docker context, which changes nothing",
    )


def run(arguments: argparse.Namespace, settings: Settings) -> ExitStatus:
    """Drill the upgrade, write the page, and say the decision."""
    if arguments.check_context:
        return _check(arguments.check_context)
    if not arguments.plan:
        page.remove(settings.reports_dir)
    request = _request(arguments)
    drill = _drill(arguments, settings)
    own = settings_of(drill, arguments, engine=request.versions[0])
    shape = dataclasses.replace(own, engine=request.versions[0], reuse=False, keep="never", repeat=1)
    print(*plan(request, shape.managers, shape.workers), sep="\n", flush=True)
    if arguments.plan:
        return ExitStatus.GOOD
    asked = _asked(drill, shape, request, as_host=arguments.publish_as_host)
    began, ending = time.monotonic(), Ending()
    told = pytest_arguments(["-n0", NOTHING_DRAWN, "--tb=line", str(SCENARIO)], {}, shape, SCENARIO)
    status = ending.status(pytest.main(told, plugins=[ending, Registered(ASKED, asked)]))
    if asked.done.refused:
        raise UsageProblem(asked.done.refused)
    if status in (ExitStatus.BAD_REQUEST, ExitStatus.INTERRUPTED):
        return status
    broke = said("the lab broke: {reports} says why", reports=settings.reports_dir) if status else UNSAID
    lab = {name: str(getattr(shape, name)) for name in ("provider", "managers", "workers")}
    repeat = shlex.join(["swarmdrill", *sys.argv[1:]])
    found = decide(asked.done, lab, repeat, time.monotonic() - began, broke)
    page.write(found, settings.reports_dir)
    print(*page.lines(found, settings.reports_dir), sep="\n")
    return STATUSES[found.verdict]


def _request(arguments: argparse.Namespace) -> UpgradeRequest:
    """What is asked for. Raises UsageProblem."""
    versions = (arguments.before, *arguments.via, arguments.after)
    if None in versions:
        there = releases.releases()
        raise UsageProblem(said("say --from=VERSION and --to=VERSION; there are {versions:,}", versions=there))
    for version in versions:
        releases.release(version)
    if len(set(versions)) < len(versions):
        raise UsageProblem(said("{versions:,}: an upgrade leads to another version", versions=versions))
    if (arguments.max_failed or 0) < 0:
        raise UsageProblem(said("--max-failed {number}: 0 or more", number=arguments.max_failed))
    longest = None
    if arguments.max_outage is not None:
        longest = read_time("--max-outage", arguments.max_outage, "sm", "5s or 1m").total_seconds()
    return UpgradeRequest(
        versions,
        _one_of(MemberOrder, "--order", arguments.order),
        _one_of(Depth, "--depth", arguments.depth),
        arguments.seed,
        longest,
        arguments.max_failed,
    )


def _drill(arguments: argparse.Namespace, settings: Settings) -> ReadDrill:
    """The user's drill, a drill made from the user's compose file, or the default drill. Raises UsageProblem."""
    if arguments.drill and arguments.stack:
        raise UsageProblem(said("say --drill or --stack, not both: a drill names its stack"))
    if not arguments.stack:
        return read_drill(Path(arguments.drill) if arguments.drill else DEFAULT)
    ports = [port.first for port in read_compose(Path(arguments.stack), {}).ports()]
    made = {
        **yaml.safe_load(DEFAULT.read_text(encoding="utf-8")),
        "stack": str(Path(arguments.stack).resolve()),
        "probes": [{"http": f"http://{{node}}:{port}/"} for port in ports],
    }
    if arguments.plan:
        with TemporaryDirectory() as place:
            return _written(made, Path(place))
    settings.state_dir.mkdir(parents=True, exist_ok=True)
    return _written(made, settings.state_dir)


def _written(made: object, directory: Path) -> ReadDrill:
    file = directory / "upgrade.drill.yaml"
    file.write_text(yaml.safe_dump(made), encoding="utf-8")
    return read_drill(file)


def _one_of(choices: type[Choice], option: str, word: str) -> Choice:
    if word not in list(choices):
        raise UsageProblem(said("{option} {word}: choose {choices:,}", option=option, word=word, choices=list(choices)))
    return choices(word)


def _asked(drill: ReadDrill, settings: Settings, request: UpgradeRequest, *, as_host: bool) -> AskedUpgrade:
    """The stacks, which can run and be asked on such machines. Raises UsageProblem."""
    provider = registry.asked_for(settings)
    changes, why_not = provider.can(ENGINE_CHANGE)
    if not changes:
        raise UsageProblem(said("machines of {name} keep their engine: {why}", name=provider.name, why=why_not))
    if drill.drill.lab.autolock:
        raise drill.file.problem(("lab", "autolock"), said("the upgrade of a locked swarm is not drilled yet"))
    stacks = {each.name: read_compose(drill.path(each.file), drill.drill.variables) for each in drill.drill.all_stacks}
    able, why = provider.can(SERVICE_VIPS)
    serving.require_reachable(drill, stacks, mesh="" if able or as_host else why)
    serving.require_images(drill, stacks, () if settings.registry else (WORKLOAD, WORKLOAD.partition(":")[0]))
    if not any(probe.http for probe in drill.drill.probes):
        raise drill.file.problem((), said("an upgrade needs a page to ask for: a probe with http"))
    return AskedUpgrade(drill, stacks, DrilledUpgrade(request), as_host=as_host)


def _check(context: str) -> ExitStatus:
    """Print what can be known of a swarm that runs."""
    found = list(checks(of_context(client.path(), context)))
    for check in found:
        advice = f" ({check.advice})" if check.advice and check.result is not CheckResult.PASSING else ""
        print(f"{page.MARKS[check.result]} {check.id}: {check.found}{advice}")
    return ExitStatus.FAILED if any(check.result is CheckResult.ERROR for check in found) else ExitStatus.GOOD
