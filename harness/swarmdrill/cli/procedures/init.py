"""`swarmdrill init`: a drill.yaml to begin with, made for the compose file that lies here, or for a swarm that runs."""

import argparse
import json
import shlex
import string
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

import yaml

from swarmdrill.base import places
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.languages import localized
from swarmdrill.base.messages import quoted, said
from swarmdrill.base.settings import Settings
from swarmdrill.certify import schema
from swarmdrill.drill.live import LiveNode, LiveSwarm, read_live
from swarmdrill.drill.request.compose_file import ComposeFile, read_compose
from swarmdrill.host import client
from swarmdrill.verify.plan import nearest

FILE, SCHEMA = "drill.yaml", "drill.schema.json"
# The names that `docker compose` looks for, and the usual names of stack files.
NAMES = ("compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml", "stack.yaml", "stack.yml")
_TEMPLATE = string.Template("""\
# yaml-language-server: $$schema=./$schema
# What `swarmdrill certify` drills: it deploys this stack in a lab, runs this backup twice, lets each disaster happen,
# runs this restore, and says whether everything is back.
version: 1
name: $name
$shape
# Machines have the image nginx and no other. Give yours as archives (`docker save`), or say `certify --registry`; the
# password of a login comes from the environment.
#images: [images.tar]
#logins: [{registry: registry.example.com, username: ci, password_env: REGISTRY_PASSWORD}]

# Files that the steps need, copied to /opt/procedure on every machine.
#carry: [backup.sh, restore.sh]

# A step is a shell line, run as root: on managers, workers, all, leader, followers, any-follower, client, or manager1;
# together, one-by-one, or rolling: one after another, each when all nodes are ready again.
backup:
  # Swarm may not restart a service with restart condition on-failure or none after Docker has stopped it.
  # List those that are running now. Finished one-shot tasks are left out, so that they do not run again.
  - run: |
      set -e
      for service in $$(docker service ls -q); do
        condition=$$(docker service inspect -f '{{.Spec.TaskTemplate.RestartPolicy.Condition}}' "$$service")
        running=$$(docker service ps -q -f desired-state=running "$$service")
        if [ "$$condition" != any ] && [ -n "$$running" ]; then echo "$$service"; fi
      done > /srv/restart-services
    on: manager1
  - run: systemctl stop docker.socket docker
  - run: rm -rf /srv/backup && cp -a /var/lib/docker/swarm /srv/backup
  - run: systemctl start docker
  # A new task can start on another node: pin services with local volumes by a placement constraint.
  - run: &restart-services |
      for service in $$(cat /srv/restart-services); do
        until docker service update --force --detach "$$service"; do sleep 2; done
      done
    on: manager1

# What is carried off each machine after a backup, and laid there again before the restore.
keep: [/srv/backup, /srv/restart-services]

restore:
  - run: systemctl stop docker.socket docker
  - run: rm -rf /var/lib/docker/swarm && cp -a /srv/backup /var/lib/docker/swarm
  - run: systemctl start docker
  - run: *restart-services
    on: manager1

# Each is a drill of its own. There are also secrets-removed, one-manager-lost, quorum-lost, new-machines, bad-update
# and swarm-left.
disasters: [stack-removed, all-managers-lost]

# What shows that your users are served. A port of the ingress mesh needs a kernel with IPVS: --publish-as-host does
# without.
$probes

# What you can bear at most: from the first step of the restore until users are served, and outages during a backup.
#targets: {rto: 120s, management_outage: 60s, service_outage: 60s}
""")


_LAB = '#lab: {managers: 3, workers: 1, engine: "26.1.5", autolock: false}'
# What usually listens there has no pages: names, databases.
_NO_PAGES = (53, 5432, 3306, 6379)
_ENCRYPTED = (443, 8443)
# The most that a lab has.
_MOST_MANAGERS, _MOST_WORKERS = 7, 8


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """For which stack, and where."""
    parser.add_argument(
        "--from-context",
        metavar="NAME",
        help=said("model the lab on the swarm of this Docker context (read-only)"),
    )
    parser.add_argument(
        "compose", nargs="?", type=places.at_home, help=said("the compose file (default: {names:,})", names=NAMES)
    )


def run(arguments: argparse.Namespace, _: Settings) -> None:
    """Write the drill and its schema; what is there is not replaced."""
    if there := next((name for name in (FILE, SCHEMA) if Path(name).exists()), None):
        raise UsageProblem(said("{file} is there already", file=there))
    if arguments.from_context:
        live = read_live(client.path(), arguments.from_context)
        files = _files(live, arguments.compose)
        shape, ports = "\n".join([*_of_live(live, files), ""]), list(live.ports)
        missing = [file for file in files.values() if not Path(file).exists()]
        drills = said("the stacks of {from_context}", from_context=arguments.from_context)
    else:
        compose = _compose(arguments.compose)
        drills, missing = quoted(str(compose.file.path)), []
        shape, ports = f"stack: {json.dumps(drills)}\n{_LAB}\n", [port.first for port in compose.ports()]
    name = yaml.safe_dump(f"the backup of {Path.cwd().name}", default_style='"').strip()
    text = _TEMPLATE.substitute(schema=SCHEMA, name=name, shape=shape, probes=_probes(ports))
    Path(FILE).write_text(text, encoding="utf-8")
    Path(SCHEMA).write_text(schema.text(), encoding="utf-8")
    if missing:
        print(
            localized(
                said(
                    "{file} drills {drills}: put the compose files of your stacks there: {missing:,}; then put your "
                    "own backup and restore into it, then run `swarmdrill certify`",
                    file=FILE,
                    drills=drills,
                    missing=missing,
                )
            )
        )
    else:
        print(
            localized(
                said(
                    "{file} drills {drills}: put your own backup and restore into it, then run `swarmdrill certify`",
                    file=FILE,
                    drills=drills,
                )
            )
        )


def _files(live: LiveSwarm, named: str | None) -> dict[str, str]:
    """The compose file of each stack: what was named or lies here where there is one stack, else by its name."""
    if not live.stacks:
        raise UsageProblem(said("no stack runs on that swarm"))
    if len(live.stacks) == 1 and (found := named or next((each for each in NAMES if Path(each).exists()), None)):
        return {live.stacks[0]: found}

    def by_name(stack: str) -> str:
        names = (f"{stack}.yaml", f"{stack}.yml", f"{stack}/compose.yaml", f"{stack}/docker-compose.yml")
        return next((name for name in names if Path(name).exists()), names[0])

    return {stack: by_name(stack) for stack in live.stacks}


def _of_live(live: LiveSwarm, files: Mapping[str, str]) -> Iterator[str]:
    """The lines that give a lab the shape of a swarm; an even number of managers becomes the odd one below it."""
    managers = min(len(live.managers), _MOST_MANAGERS)
    managers -= managers % 2 == 0
    workers = min(len(live.workers), _MOST_WORKERS)
    members = [
        *zip((f"manager{number + 1}" for number in range(managers)), live.managers, strict=False),
        *zip((f"worker{number + 1}" for number in range(workers)), live.workers, strict=False),
    ]
    engine, autolock = nearest(live.engine, live.engine), str(live.autolock).lower()
    there = len(live.managers), len(live.workers)
    if (managers, workers) != there:
        yield f"# Yours has {there[0]} managers and {there[1]} workers, which a lab cannot have: it is smaller."
    yield f'lab: {{managers: {managers}, workers: {workers}, engine: "{engine}", autolock: {autolock}}}'
    yield "stacks:"
    yield from (f"  - {{name: {json.dumps(name)}, file: {json.dumps(file)}}}" for name, file in files.items())
    if prepared := [*_prepared(live, members)]:
        yield "\n# What no stack brings. Put what your services need into the stand-ins."
        yield "prepare:"
        yield from (f"  - run: {json.dumps(line, ensure_ascii=False)}\n    on: manager1" for line in prepared)


def _prepared(live: LiveSwarm, members: Sequence[tuple[str, LiveNode]]) -> Iterator[str]:
    """What no stack brings: labels of nodes, networks, and stand-ins for secrets and configs."""
    for name, node in members:
        if labels := [f"--label-add={key}={value}" for key, value in node.labels.items()]:
            yield shlex.join(["docker", "node", "update", *labels, name])
    for name, attachable in live.networks.items():
        options = ["--attachable"] if attachable else []
        yield shlex.join(["docker", "network", "create", "--driver=overlay", *options, name])
    for kind, names in (("secret", live.secrets), ("config", live.configs)):
        for name in names:
            yield f"echo a stand-in | {shlex.join(['docker', kind, 'create', name, '-'])}"


def _compose(named: str | None) -> ComposeFile:
    found = [named] if named else [each for each in NAMES if Path(each).exists()]
    if not found:
        raise UsageProblem(said("there is no compose file here ({names:,}): name yours", names=NAMES))
    return read_compose(Path(found[0]), {})


def _probes(published: Sequence[int]) -> str:
    ports = [port for port in published if port not in _NO_PAGES]
    if not ports:
        return '#probes:\n#  - http: "http://{node}:8080/"\n#    contains: hello'
    lines = [f'  - http: "{"https" if port in _ENCRYPTED else "http"}://{{node}}:{port}/"' for port in ports]
    return "\n".join(["# See that each is a page that your service has.", "probes:", *lines])
