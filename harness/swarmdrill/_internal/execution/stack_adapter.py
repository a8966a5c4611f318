"""Adapt each stack that a step deploys to the lab, as the preflight check adapts a drill's stack files."""

import shlex
from collections.abc import Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from functools import partial

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.execution.docker_wrapper import Question, wrapping_docker
from swarmdrill._internal.execution.images.on_demand import ImageSupply
from swarmdrill._internal.execution.prerequisites import create_missing_binds
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.execution.supplied_images import list_aliases
from swarmdrill._internal.lab.machines import registry
from swarmdrill._internal.lab.machines.capabilities import SERVICE_VIPS
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.request.backup_services.silencing import silence_backup_service
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.drill_file import LoadedDrill
from swarmdrill._internal.request.secret_sources import remember_secrets
from swarmdrill._internal.request.stacks import checks, file_servers, placement
from swarmdrill._internal.request.stacks.deployed import DeployedStack, merge_deployments
from swarmdrill._internal.request.stacks.images import Source
from swarmdrill._internal.request.stacks.resolved import Model, ResolvedStack, parse_stack_config
from swarmdrill._internal.request.stacks.shares import SharePlan, plan_shares
from swarmdrill._internal.request.stacks.substitutes import LabTraits, adapt, render


class StackAdapter:
    """Serves the steps of a drill with `deploy`. The `known` stacks are none in the lab that first runs those steps."""

    def __init__(self, drill: LoadedDrill, known: Mapping[str, ComposeFile], environment: Mapping[str, str]) -> None:
        self.models: dict[str, Model] = {}  # what the steps have deployed, without the lab's changes
        self.missing_paths: list[str] = []  # as entries of `external.binds`
        self.images = ImageSupply(drill, known, environment)
        self._drill, self._known = drill, known

    def adapting(self, roles: MachineRoles, only: Sequence[Machine] | None, phase: str) -> AbstractContextManager[None]:
        """Adapt the stacks that are deployed during the block. At its end, raise UsageProblem if one was refused.

        With `only`, the other nodes are down.
        """
        spec = self._drill.spec
        if not spec.deploy:
            return nullcontext()
        machines = [machine for machine in roles.all_machines if only is None or machine in (*only, roles.client)]
        answer = partial(self._answer, roles)
        return wrapping_docker(
            roles.cluster, machines, answer, supplies_images=spec.has_unknown_stacks, may_skip=phase == "backup"
        )

    def _describe_lab(self, cluster: Cluster) -> LabTraits:
        lab = self._drill.spec.lab
        return LabTraits(
            placement.lab_nodes(len(cluster.managers), len(cluster.workers), lab.nodes),
            self.images.list_sources(cluster.lab),
            host_mode_ports=lab.publish_as_host,
            has_vips=registry.provider_of_lab(cluster.lab).can(SERVICE_VIPS)[0],
            is_isolated=True,
            labels_known=False,
            host_names={node.name: node.hostname for node in cluster.machines if node.hostname != node.name},
        )

    def _answer(self, roles: MachineRoles, question: Question) -> str:
        if not question.name:
            self.images.supply_mentioned(question.text.split("\0"), roles)
            return ""
        name, spec = question.name, self._drill.spec
        model = parse_stack_config(question.text)
        if not model.get("services"):
            return question.text  # Docker refuses it
        stack = DeployedStack(name, model, spec)
        mask_deployed_values(self._drill, stack, question)
        self.images.note_built([str(service.get("image")) for service in stack.services.values()], roles)
        shares = plan_shares(spec, {**self._known, name: stack})
        lab = replace(self._describe_lab(roles.cluster), shares=shares)
        stack.adaptation = adapt(name, stack, lab)
        if problems := [*self._find_problems(stack, lab)]:
            raise UsageProblem(message("{lines:lines}", lines=problems))
        self.images.supply(stack.adaptation.host_images, roles)
        if spec.has_unknown_stacks:  # in later labs, `provision` creates these paths, and the shares for the volumes
            volume_paths = [volume.path for volume in shares.volumes]
            self.missing_paths += create_missing_binds(self._drill, stack, roles.cluster, volume_paths)
        self.models[name] = merge_deployments(self.models.get(name, {}), model)
        return render(self._with_later_changes(stack))

    def _find_problems(self, stack: DeployedStack, lab: LabTraits) -> Iterator[Message]:
        spec = self._drill.spec
        yield from file_servers.find_exposed_volumes(spec.lab, {stack.name: stack})
        if not spec.has_unknown_stacks:
            yield from _find_new_shares(stack, lab.shares, plan_shares(spec, self._known))
        needing_images = []
        for key, service in stack.services.items():
            image = str(service.get("image"))
            is_missing = lab.image_sources.source_of(image) is Source.MISSING and not spec.servers.hosts_image(image)
            if is_missing and placement.required_node_count(service) and not self._may_fail(stack.name, key):
                needing_images.append(key)
        yield from checks.find_missing_images(stack, lab.image_sources, needing_images)

    def _may_fail(self, stack_name: str, key: str) -> bool:
        return not {key, f"{stack_name}_{key}"}.isdisjoint(self._drill.spec.judge.allow_failing)

    def _with_later_changes(self, stack: DeployedStack) -> Model:
        """Return the adapted model, with what the lab has changed in the known stacks since their adaptation."""
        model = dict(stack.adaptation.model or {})
        aliases = list_aliases(self._known)
        known = self._known.get(stack.name)
        for key, service in model["services"].items():
            if service.get("image") in aliases:
                service["image"] = aliases[service["image"]]
            if known and key in known.adaptation.silenced:
                silence_backup_service(service)
        return model


def _find_new_shares(stack: DeployedStack, needed: SharePlan, existing: SharePlan) -> Iterator[Message]:
    paths = {volume.path for volume in existing.volumes}
    for volume in needed.volumes:
        if volume.path not in paths:
            text = message("The lab has no share for this volume, because the first deployment did not use it.")
            yield stack.with_location(("volumes", volume.key), text)


def mask_deployed_values(drill: LoadedDrill, stack: DeployedStack, question: Question) -> None:
    """Have the values masked that a stack file would take from variables, env files and the files of secrets."""
    values = {name: value for name, value in question.environment.items() if value and value in question.text}
    values.pop("PWD", None)  # paths in the stack begin with it
    for key, service in stack.services.items():
        for name, value in (service.get("environment") or {}).items():
            values[name if values.get(name, value) == value else f"{key}_{name}"] = str(value or "")
    for key, secret in stack.objects("secrets").items():
        values[f"secret_{key}"] = _read_regular_file(question.machine, secret.get("file", ""))
    remember_secrets(drill, {stack.name: ResolvedStack(stack.sources, values, {"services": stack.services})}, {})


def _read_regular_file(machine: Machine, path: str) -> str:
    """Return a file's text; empty for a pipe, which the deployment has yet to read."""
    return machine.shell.quietly(f"[ ! -f {shlex.quote(path)} ] || cat {shlex.quote(path)}") if path else ""
