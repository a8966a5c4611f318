"""Define and validate the options of `swarmdrill upgrade`."""

import argparse
import re
from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial
from hashlib import sha256
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TypeVar

import yaml

from swarmdrill.backup.inspector.inspection import inspect
from swarmdrill.backup.inspector.several import together
from swarmdrill.base import places
from swarmdrill.base.directories import write_atomically
from swarmdrill.base.documents.text_file import parse_json, read_text
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.base.settings import Settings
from swarmdrill.cli import engine_choice
from swarmdrill.cli.ages import read_time
from swarmdrill.cli.backups import reading, unlock
from swarmdrill.drill.request.compose_file import read_compose
from swarmdrill.drill.request.drill_file import ReadDrill, read_drill
from swarmdrill.host import client
from swarmdrill.machines import registry
from swarmdrill.machines.build import releases
from swarmdrill.machines.containers.provider import Containers
from swarmdrill.upgrade.moves import MemberOrder, Roster
from swarmdrill.upgrade.preflight import facts, of_engine
from swarmdrill.upgrade.preflight.checks import Check, checks, other_versions
from swarmdrill.upgrade.request import Depth, UpgradeRequest

WORKLOAD = places.PACKAGE / "upgrade" / "workload"
_CLIENT = re.compile(r"(?:.+=)?1\.\d+")
Choice = TypeVar("Choice", MemberOrder, Depth)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the command's options."""
    parser.usage = said("{prog} --from=ENGINE --to=ENGINE [options]", prog=parser.prog)
    add = parser.add_argument
    add_file = partial(add, metavar="FILE", type=places.at_home)
    add(
        "--from",
        dest="before",
        metavar="ENGINE",
        help=said("current Docker version, or the path to its packages"),
    )
    add("--to", dest="after", metavar="ENGINE", help=said("target Docker version"))
    add("--via", metavar="ENGINE", action="append", default=[], help=said("intermediate version; may be repeated"))
    add(
        "--pair",
        metavar="FROM,TO",
        action="append",
        default=[],
        help=said("version pair of an upgrade matrix; may be repeated"),
    )
    add_file("--stack", help=said("your compose file"))
    add(
        "--http-port",
        metavar="PORT",
        type=int,
        action="append",
        help=said("port of --stack to probe with HTTP (default: every TCP port)"),
    )
    add_file("--drill", help=said("your drill.yaml: its stack, probes, backup and restore"))
    add_file("--daemon-json", help=said("daemon.json to use on the nodes"))
    add(
        "--publish-as-host",
        action="store_true",
        help=said("publish all ports in host mode, for labs without an ingress mesh"),
    )
    add_file("--key", help=said("private signing key (see `keygen`)"))
    add = parser.add_argument_group(said("the plan")).add_argument
    add(
        "--order",
        help=said(
            "{orders:,} (default {default})", orders=map(str, MemberOrder), default=MemberOrder.FOLLOWERS_FIRST.value
        ),
    )
    add("--seed", type=int, default=0, metavar="N", help=said("seed for --order=random"))
    add("--trials", type=int, metavar="N", help=said("test N consecutive seeds and minimize the first NO-GO"))
    add("--moves", help=said("explicit upgrade steps, as printed by --plan"))
    add(
        "--depth",
        default=Depth.QUICK.value,
        help=said("quick, or full to also test interruptions and rollback from every step"),
    )
    add("--plan", action="store_true", help=said("print the plan and exit"))
    add("--max-outage", metavar="TIME", help=said("NO-GO if a service outage lasts longer than this: 5s"))
    add("--max-failed", metavar="N", type=int, help=said("NO-GO if more than N requests fail"))
    add = parser.add_argument_group(said("preflight checks (without --from, only these run)")).add_argument
    add("--check-context", metavar="NAME", help=said("check the swarm of this Docker context (read-only)"))
    add("--backup", metavar="PATH", action="append", default=[], type=places.at_home, help=said("check this backup"))
    add(
        "--api-client",
        metavar="NAME=API",
        action="append",
        default=[],
        help=said("check a client's API version: traefik=1.24"),
    )
    unlock.add_arguments(parser)


def engines(arguments: argparse.Namespace, settings: Settings) -> tuple[str, ...]:
    """Return the engine names in upgrade order. Raises UsageProblem."""
    words = (arguments.before, *arguments.via, arguments.after)
    if None in words or arguments.engine or arguments.engine_from:
        there = releases.known()
        raise UsageProblem(
            said("specify --from=VERSION and --to=VERSION; available versions: {versions:,}", versions=there)
        )
    # Naming an engine copies its files, so reject duplicates first.
    differ = len(set(words)) == len(words)
    names = tuple(engine_choice.named(word, arguments.base, settings) for word in words) if differ else words
    if len(set(names)) < len(names):
        raise UsageProblem(said("{versions:,}: the versions must be different", versions=names))
    return names


def request(arguments: argparse.Namespace, names: tuple[str, ...], roster: Roster) -> UpgradeRequest:
    """Build the upgrade request. Raises UsageProblem."""
    if (arguments.max_failed or 0) < 0:
        raise UsageProblem(said("--max-failed {number}: 0 or more", number=arguments.max_failed))
    longest = None
    if arguments.max_outage is not None:
        longest = read_time("--max-outage", arguments.max_outage, "sm", "5s or 1m").total_seconds()
    order = _one_of(MemberOrder, "--order", arguments.order or MemberOrder.FOLLOWERS_FIRST)
    if arguments.moves is not None and arguments.order:
        raise UsageProblem(said("use --order or --moves, not both"))
    if arguments.trials is not None and (order is not MemberOrder.RANDOM or arguments.trials < 1):
        raise UsageProblem(said("--trials {number}: 1 or more, with --order=random", number=arguments.trials))
    given = arguments.moves is not None
    return UpgradeRequest(
        names,
        roster.read(arguments.moves) if given else roster.moves(order, arguments.seed),
        "moves as given" if given else order.value,
        _one_of(Depth, "--depth", arguments.depth),
        arguments.seed,
        longest,
        arguments.max_failed,
        _daemon_json(arguments),
    )


def require_own(arguments: argparse.Namespace) -> None:
    """Raise UsageProblem if an --api-client is malformed or a --backup is missing."""
    if wrong := [each for each in arguments.api_client if not _CLIENT.fullmatch(each)]:
        raise UsageProblem(said("--api-client {word}: expected NAME=API, such as traefik=1.24", word=wrong[0]))
    if missing := [each for each in arguments.backup if not each.exists()]:
        raise UsageProblem(said("--backup {path}: there is no such file or directory", path=missing[0]))


def own_checks(
    arguments: argparse.Namespace, settings: Settings, wanted: Sequence[str], first: str = ""
) -> list[Check]:
    """The checks of the user's own: his swarm, his backups, and his configuration and clients on each `wanted`.

    `first` is the engine from which the upgrade is drilled; empty where none is.
    """
    found: list[Check] = []
    swarms = [facts.of_context(client.path(), arguments.check_context)] if arguments.check_context else []
    swarms += [_of_backups(arguments.backup, unlock.read(arguments))] if arguments.backup else []
    for swarm in swarms:
        found += [*checks(swarm, *wanted), *(other_versions(swarm, first) if first else ())]
    if (configuration := _daemon_json(arguments)) or arguments.api_client:
        if not wanted:
            raise UsageProblem(said("--daemon-json and --api-client require --to=VERSION"))
        containers = Containers(registry.asked_for(settings).host)
        for name in wanted:
            found += of_engine.checks(releases.release(name), containers, configuration, arguments.api_client)
    return found


def _of_backups(paths: Sequence[Path], given_keys: str) -> facts.SwarmFacts:
    files, unread = reading.read_all(paths)
    if unread:
        raise unread[0]
    keys = unlock.keys_in(given_keys)
    backups = [inspect(each, datetime.now(UTC), unlock_keys=keys) for each in files]
    whole = together(list(zip(files, backups, strict=True)), keys)
    return replace(facts.of_backups(backups), agree=whole is None or whole.is_good)


def _daemon_json(arguments: argparse.Namespace) -> str:
    """What the user's file says; empty without one. Raises UsageProblem where it is no JSON object."""
    if arguments.daemon_json is None:
        return ""
    file = Path(arguments.daemon_json)
    text = read_text(file)
    if not isinstance(parse_json(text, file), dict):
        raise UsageProblem(said("{file}: expected a JSON object", file=arguments.daemon_json))
    return text


def drill(arguments: argparse.Namespace, settings: Settings) -> ReadDrill:
    """The user's drill, a drill made from the user's compose file, or the default drill. Raises UsageProblem."""
    if arguments.drill and arguments.stack:
        raise UsageProblem(said("use --drill or --stack, not both"))
    if arguments.http_port and not arguments.stack:
        raise UsageProblem(said("--http-port requires --stack; a drill file defines its own probes"))
    if not arguments.stack:
        return read_drill(Path(arguments.drill) if arguments.drill else WORKLOAD / "drill.yaml")
    ports = [port.first for port in read_compose(Path(arguments.stack), {}).ports() if not port.udp]
    made = {
        **yaml.safe_load((WORKLOAD / "document.yaml").read_text(encoding="utf-8")),
        "stack": str(Path(arguments.stack).resolve()),
        "probes": [{"http": f"http://{{node}}:{port}/"} for port in arguments.http_port or ports],
    }
    if arguments.plan:
        with TemporaryDirectory() as place:
            return _written(made, Path(place))
    settings.state_dir.mkdir(parents=True, exist_ok=True)
    return _written(made, settings.state_dir)


def _written(made: object, directory: Path) -> ReadDrill:
    # Named after its content: upgrades of different stacks can share a work directory.
    text = yaml.safe_dump(made)
    file = directory / f"upgrade-{sha256(text.encode()).hexdigest()[:8]}.drill.yaml"
    write_atomically(file, text)
    return read_drill(file)


def _one_of(choices: type[Choice], option: str, word: str) -> Choice:
    if word not in list(choices):
        raise UsageProblem(said("{option} {word}: choose {choices:,}", option=option, word=word, choices=list(choices)))
    return choices(word)
