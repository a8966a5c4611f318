"""Create a lab's network, its SSH key, and its plan: the machines that the Vagrantfile will boot."""

from collections.abc import Collection
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import NamedTuple

# These imports are slow, and most sessions create no lab in this process.
lazy from cryptography.hazmat.primitives import serialization
lazy from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from swarmdrill._internal.base.directories import hide_from_git
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.host import api_versions
from swarmdrill._internal.host.host import AUTO
from swarmdrill._internal.lab.machines import daemon_json, registry, subnets
from swarmdrill._internal.lab.machines.build import releases
from swarmdrill._internal.lab.machines.build.releases import EngineRelease
from swarmdrill._internal.lab.machines.capabilities import ENGINE_CHANGE
from swarmdrill._internal.lab.machines.containers import engine_probe
from swarmdrill._internal.lab.machines.containers.provider import Containers
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.machines.plan import CLIENT_OCTET, FIRST_MANAGER_OCTET, FIRST_WORKER_OCTET, Node, Plan
from swarmdrill._internal.lab.machines.provider import Provider
from swarmdrill._internal.lab.machines.vagrant import VAGRANTFILE_DIRECTORY


def make_plan(lab: Lab, settings: Settings) -> Plan:
    """Choose a new lab's addresses, image and start arguments, create its network, and store the plan.

    An existing plan is returned if it matches `settings`. Raises UsageProblem if it does not, or if this host cannot
    run the lab.
    """
    if lab.plan_file.exists():
        require_matching_plan(lab, settings)
        return lab.plan()
    release = releases.find_release(settings.engine)
    config = daemon_json.load_daemon_config(settings)
    provider = registry.selected_provider(settings)
    provider.require()
    provider.require_room(settings.machines)
    require_disk_size(provider, settings)
    image_or_box = prepare_engine(provider, release)
    client_image = _prepare_client_image(settings, provider, release)
    lab.directory.mkdir(parents=True, exist_ok=True)
    claim = partial(provider.claim_network, lab.id, lab.directory)
    network, subnet = subnets.claim_network(settings.subnet, claim, provider.host)
    options = dict(provider.machine_options(lab.id, lab.directory, image_or_box))
    if options.get("disk") and not lab.belongs_to_trainee:  # a class has its own limits
        disk_bytes = choose_disk_bytes(provider, settings)
        options["disk"] = options["disk"] if disk_bytes is None else disk_bytes
    plan = Plan(
        id=lab.id,
        provider=settings.provider,
        engine=settings.engine,
        network=network,
        subnet=subnet,
        registry=settings.registry and not settings.is_isolated,
        pace=provider.pace(),  # the factor for all timeouts
        machine=options,
        nodes=_plan_nodes(settings, subnet, client_image),
        docker_host=provider.host.engine,
        definition=_definition_path(provider.definition),
        daemon_json=config.text,
        is_isolated=settings.is_isolated,
        host_names=settings.host_names,
    )
    hide_from_git(settings.state_dir)
    _ensure_ssh_key(lab)
    lab.store_plan(plan)
    return plan


def require_disk_size(provider: Provider, settings: Settings) -> None:
    """Raise UsageProblem if the nodes cannot have the size of --node-disk."""
    if settings.node_disk is not None:
        choose_disk_bytes(provider, settings)


def choose_disk_bytes(provider: Provider, settings: Settings) -> int | None:
    """Return the size of a node's disk: 0 for no limit, None if the provider fixes it. Raises UsageProblem."""
    if isinstance(provider, Containers):
        return provider.choose_disk_bytes(settings)
    if settings.node_disk is not None:
        raise UsageProblem(message("{origin} applies only to container nodes.", origin=settings.origin["node_disk"]))
    return None if settings.limit_disks else 0


def check_daemon_json(settings: Settings) -> list[Message]:
    """Return messages about the dropped keys of --daemon-json. Raises UsageProblem if the rest cannot run a swarm.

    Only container nodes can be tried before a boot. Other machines report the error when they are configured.
    """
    config = daemon_json.load_daemon_config(settings)
    provider = registry.selected_provider(settings) if config.text else None
    if isinstance(provider, Containers):
        release = releases.find_release(settings.engine)
        image = prepare_engine(provider, release)
        if error := engine_probe.try_daemon_json(image, provider.host, config.text, release.version):
            problem = message(
                "{file}: Docker {version} cannot run a swarm with it: {error}",
                file=str(settings.daemon_json),
                version=release.name,
                error=error,
            )
            raise UsageProblem(problem)
    return config.dropped_keys_message


def prepare_engine(provider: Provider, release: EngineRelease) -> str:
    """Build the release's image or box if it is missing, and return its name.

    Raises UsageProblem if the host's client cannot talk to that engine, or no source has it.
    """
    api_versions.require_compatible_api(provider.host.client, release.version)
    image_or_box = provider.prepare(release)
    releases.remember_release(release)
    return image_or_box


def _plan_nodes(settings: Settings, subnet: str, client_image: str | None) -> tuple[Node, ...]:
    """Return the managers, the workers and the client, an optional machine outside the swarm."""
    prefix = subnet.rsplit(".", 1)[0]
    nodes = [
        Node(f"manager{i + 1}", "manager", f"{prefix}.{FIRST_MANAGER_OCTET + i}") for i in range(settings.managers)
    ]
    nodes += [Node(f"worker{i + 1}", "worker", f"{prefix}.{FIRST_WORKER_OCTET + i}") for i in range(settings.workers)]
    if settings.client is not None:
        nodes.append(Node("client", "client", f"{prefix}.{CLIENT_OCTET}", made_from=client_image))
    return tuple(nodes)


def needs_newer_client(packages: Collection[str], engine: str) -> bool:
    """Return whether a client with these packages needs a newer Debian than the nodes. Raises UsageProblem."""
    if {"ansible", "ansible-core"}.isdisjoint(packages):
        return False
    release = releases.find_release(engine)
    # Debian 12's Ansible 2.14 lacks deb822_repository, with which roles add Docker's repository.
    return release.is_from_docker and release.suite == "bookworm" and not release.base


def _prepare_client_image(settings: Settings, provider: Provider, release: EngineRelease) -> str | None:
    """Build an image with the client's extra packages (`settings.client`). Return None if it needs none."""
    if not settings.client:
        return None
    can_mix_images, _ = provider.can(ENGINE_CHANGE)  # the client's image differs from the nodes'
    if not can_mix_images:
        problem = message(
            "{origin}: the {name} provider cannot install extra packages on the client",
            origin=settings.origin["client"],
            name=provider.name,
        )
        raise UsageProblem(problem)
    if needs_newer_client(settings.client, settings.engine):
        release = replace(release, suite="trixie")
    return provider.prepare(replace(release, packages=(*release.packages, *settings.client)))


def _definition_path(file: Path) -> str:
    """Return the path relative to the Vagrantfile, so that both can move together; absolute for a plugin's file."""
    return str(file.relative_to(VAGRANTFILE_DIRECTORY) if file.is_relative_to(VAGRANTFILE_DIRECTORY) else file)


def require_matching_plan(lab: Lab, settings: Settings) -> None:
    """Raise UsageProblem when a planned lab differs from the request: results would be reported for the wrong lab."""
    plan = lab.plan()
    name = lab.directory.name
    wants_client = settings.client is not None  # an empty tuple is a client without extra packages
    requested = _LabShape(settings.provider, settings.engine, settings.managers, settings.workers, wants_client)
    roles = [node.role for node in plan.nodes]
    planned = _LabShape(plan.provider, plan.engine, roles.count("manager"), roles.count("worker"), "client" in roles)
    if requested != planned:
        problem = message(
            "lab '{lab}' is running with different settings ({there}) from those requested ({asked}): run "
            "`swarmdrill down` first",
            lab=name,
            there=planned.describe(),
            asked=requested.describe(),
        )
        raise UsageProblem(problem)
    if settings.docker_host != AUTO:
        lab_backend = registry.provider_of_lab(lab).service  # names the daemon that runs its machines
        if lab_backend != registry.selected_provider(settings).service:
            problem = message(
                "lab '{lab}' is on {here}, but you requested {asked}: run `swarmdrill down` first",
                lab=name,
                here=lab_backend,
                asked=settings.docker_host,
            )
            raise UsageProblem(problem)
    if plan.daemon_json != daemon_json.load_daemon_config(settings).text:
        text = message("lab '{lab}' was started with a different --daemon-json: run `swarmdrill down` first", lab=name)
        raise UsageProblem(text)
    if lab.changed_engines:
        problem = message(
            "the Docker version was changed in lab '{lab}' ({machines:,}): run `swarmdrill down` first",
            lab=name,
            machines=lab.changed_engines,
        )
        raise UsageProblem(problem)


class _LabShape(NamedTuple):
    provider: str
    engine: str
    managers: int
    workers: int
    has_client: bool

    def describe(self) -> Message:
        machines = message(
            "{provider}, engine {engine}, {managers} managers, {workers} workers",
            provider=self.provider,
            engine=self.engine,
            managers=self.managers,
            workers=self.workers,
        )
        return message("{machines} and a client", machines=machines) if self.has_client else machines


def _ensure_ssh_key(lab: Lab) -> None:
    if not lab.private_key.exists():
        key = Ed25519PrivateKey.generate()
        private = key.private_bytes(
            serialization.Encoding.PEM, serialization.PrivateFormat.OpenSSH, serialization.NoEncryption()
        )
        public = key.public_key().public_bytes(serialization.Encoding.OpenSSH, serialization.PublicFormat.OpenSSH)
        Path(f"{lab.private_key}.pub").write_bytes(public + f" {lab.id}\n".encode())
        lab.private_key.touch(mode=0o600)
        lab.private_key.write_bytes(private)
