"""Check everything about a drill that can be known without a lab, and collect all problems."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.note_kinds import NoteKind
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.execution import network, servers
from swarmdrill._internal.execution.images.exports import list_host_images
from swarmdrill._internal.explain.scripts import to_code
from swarmdrill._internal.lab.machines import daemon_json, registry
from swarmdrill._internal.lab.machines.build import packages
from swarmdrill._internal.lab.machines.capabilities import OWN_CLOCK, SERVICE_VIPS
from swarmdrill._internal.lab.machines.isolation import IsolatingProvider
from swarmdrill._internal.lab.machines.provider import Provider
from swarmdrill._internal.pipeline.monitoring import probe_counts
from swarmdrill._internal.pipeline.proof_rule import find_acceptance_errors, warn_of_untested_data
from swarmdrill._internal.preflight.absent_destinations import find_absent_destinations
from swarmdrill._internal.preflight.deploy_checks import (
    find_deploy_errors,
    find_deploy_warnings,
    warn_of_replaced_placeholders,
)
from swarmdrill._internal.preflight.init_scripts import check_init_scripts
from swarmdrill._internal.preflight.lost_backups import find_lost_backups
from swarmdrill._internal.preflight.procedure_checks import (
    Flaw,
    find_excluded_databases,
    find_kept_databases,
    find_missing_files,
)
from swarmdrill._internal.preflight.script_formats import find_script_warnings
from swarmdrill._internal.preflight.service_step_checks import find_service_step_errors
from swarmdrill._internal.preflight.share_checks import find_share_errors, find_unused_shares
from swarmdrill._internal.preflight.step_lacks import find_step_warnings
from swarmdrill._internal.preflight.uncovered import find_uncovered
from swarmdrill._internal.request.accept_rules import find_unknown_fields
from swarmdrill._internal.request.age_entries import find_age_entry_errors
from swarmdrill._internal.request.carried_files import carried_path, find_carried_file
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.doubtful_values import find_doubtful_values
from swarmdrill._internal.request.drill_file import DisasterName, Drill, LoadedDrill
from swarmdrill._internal.request.fields import MACHINE_NAME, On
from swarmdrill._internal.request.file_sizes import require_copyable_size
from swarmdrill._internal.request.host_names import choose_host_names
from swarmdrill._internal.request.image_archives import require_loadable
from swarmdrill._internal.request.secret_sources import remember_secrets
from swarmdrill._internal.request.stacks import binds, checks, file_servers, host_warnings, placement, redirection
from swarmdrill._internal.request.stacks.deployed import load_deployed_stacks
from swarmdrill._internal.request.stacks.helper_images import add_named_images
from swarmdrill._internal.request.stacks.image_variables import find_image_variable_errors
from swarmdrill._internal.request.stacks.images import (
    ArchivedImage,
    ImageSources,
    has_only_built_in_stacks,
    read_archived_images,
)
from swarmdrill._internal.request.stacks.loading import interpolated_externals, interpolated_nodes, load_stack
from swarmdrill._internal.request.stacks.postgres_mounts import find_refused_mounts
from swarmdrill._internal.request.stacks.resolved import ResolvedStack
from swarmdrill._internal.request.stacks.shares import plan_shares
from swarmdrill._internal.request.stacks.substitutes import LabTraits, adapt


@dataclass
class Preflight:
    """The stacks as the lab will deploy them, with the problems and warnings found so far."""

    stacks: dict[str, ResolvedStack] = field(default_factory=dict)
    problems: list[Message] = field(default_factory=list)
    warnings: list[Message] = field(default_factory=list)
    substitutions: list[Message] = field(default_factory=list)  # the ways in which the lab differs from production

    @contextmanager
    def collect_problems(self) -> Iterator[None]:
        """Record a UsageProblem instead of raising it."""
        try:
            yield
        except UsageProblem as problem:
            self.problems.append(problem.message)

    def add_flaws(self, flaws: Iterable[Flaw], *, may_refuse: bool = True) -> None:
        for each in flaws:
            (self.problems if each.is_certain and may_refuse else self.warnings).append(each.text)

    def raise_if_problems(self) -> None:
        if self.problems:
            raise UsageProblem(message("{lines:lines}", lines=dict.fromkeys(self.problems)))


def check_drill(
    drill: LoadedDrill,
    settings: Settings,
    environment: Mapping[str, str],
    *,
    host_mode_ports: bool,
    use_stand_ins: bool = False,
    causes_disasters: bool = True,
    selected_disasters: Collection[DisasterName] = (),
) -> Preflight:
    """Load the stacks, adapt them to the lab and check them. Nothing is started, pulled or written.

    `host_mode_ports` publishes every port in host mode. `use_stand_ins` replaces service images with a stub server.
    Without `selected_disasters`, the run causes all of the drill's.
    """
    result = Preflight()
    spec = drill.spec  # the parsed contents of drill.yaml
    disasters = selected_disasters or spec.disaster_names
    provider = registry.selected_provider(settings)
    with result.collect_problems():
        drill.require_files()
        require_copyable_size(drill.resolve_path(entry) for entry in spec.carry if carried_path(entry) != ".")
    if spec.deploy:
        with result.collect_problems():
            result.problems += find_deploy_errors(drill, settings.engine, use_stand_ins=use_stand_ins)
            result.warnings += find_deploy_warnings(drill)
        result.stacks |= load_deployed_stacks(drill)
    for entry in spec.all_stacks:  # skip those with a missing file, which `require_files` has reported
        if all(drill.resolve_path(each).exists() for each in (entry.file, *entry.overrides)):
            with result.collect_problems():
                result.stacks[entry.name] = load_stack(drill, entry, environment, settings.engine)
    remember_secrets(drill, result.stacks, environment)
    archived: dict[str, ArchivedImage] = {}
    are_archives_listed = True
    for archive in filter(Path.exists, drill.image_archives):
        with result.collect_problems():
            require_loadable([archive])
            listing = read_archived_images(archive)  # None if the archive cannot be listed
            archived.update(listing or {})
            are_archives_listed = are_archives_listed and listing is not None
    has_vips, why_no_vips = provider.can(SERVICE_VIPS)  # without virtual IPs, the lab has no ingress mesh either
    image_sources = ImageSources(
        archived,
        provider.host,
        settings.registry,
        use_stand_ins,
        archived_volumes={name: each.volume_paths for name, each in archived.items()},
        named=drill.image_names,
        archived_architectures={name: each.architecture for name, each in archived.items()},
        prefers_built_in=has_only_built_in_stacks(drill),
        built=spec.deployment.built_images if spec.deployment else (),
    )
    lab = LabTraits(
        nodes=placement.lab_nodes(settings.managers, settings.workers, interpolated_nodes(spec, result.stacks)),
        host_names=choose_host_names(spec, result.stacks, settings),
        image_sources=image_sources,
        host_mode_ports=host_mode_ports,
        has_vips=has_vips,
        is_isolated=spec.lab.is_isolated,
        is_sealed=spec.lab.is_isolated and not spec.lab.allow,  # isolated without any exception
        labels_known=not spec.has_setup_steps,  # such steps may label the nodes
        shares=plan_shares(spec, result.stacks),
    )
    placeholders = _list_placeholder_variables(spec, environment)
    for name, stack in result.stacks.items():  # adapt each stack to that lab, and check it alone
        stack.adaptation = adapt(name, stack, lab)
        result.substitutions += stack.adaptation.substitutions
        result.problems += checks.find_deploy_errors(name, stack)
        may_get_images = spec.has_setup_steps or not are_archives_listed  # such an archive may have any image
        unnamed = find_image_variable_errors(stack, image_sources, placeholders, may_get_images=may_get_images)
        idle = {key for key, service in stack.services.items() if placement.never_runs(service, lab.nodes)}
        for key, error in unnamed.items():
            (result.warnings if key in idle else result.problems).append(error)
        if not spec.has_setup_steps:  # such steps may add the labels and plugins that the services need
            _check_services_can_start(result, stack, lab, provider, idle)
        if not may_get_images:
            named = stack.services.keys() - unnamed.keys()
            result.problems += checks.find_missing_images(stack, image_sources, named - idle)
            result.warnings += checks.find_missing_images(stack, image_sources, named & idle)
    result.problems += checks.find_port_conflicts(result.stacks)  # from here on, check the drill as a whole
    result.problems += add_named_images(drill, result.stacks, image_sources)
    result.substitutions += image_sources.describe_unpulled(list_host_images(result.stacks))
    result.problems += checks.find_unmet_needs(drill, result.stacks, lab.nodes)
    result.warnings += checks.find_bind_warnings(drill, result.stacks, lab.nodes)
    result.problems += _find_missing_input_files(drill)
    result.add_flaws(find_missing_files(drill, spec.step_lists), may_refuse=causes_disasters)
    result.problems += servers.find_server_errors(drill, result.stacks)
    shared_stores: set[str] = set()
    if spec.has_all_stacks(result.stacks):
        declared = DeclaredData(drill, result.stacks)
        result.problems += [
            *declared.problems(),
            *find_service_step_errors(declared),
            *find_acceptance_errors(declared),
            *find_age_entry_errors(declared),
        ]
        with result.collect_problems():
            daemon, (has_own_kernel, _why) = daemon_json.load_daemon_config(settings), provider.can(OWN_CLOCK)
            result.problems += find_share_errors(declared, daemon, has_own_kernel=has_own_kernel)
        result.problems += redirection.find_redirect_errors(drill, result.stacks)
        uncovered = find_uncovered(declared, lab.image_sources)
        if causes_disasters:
            result.problems += uncovered.describe_errors(uncovered.find_destroyed(disasters, lab.nodes))
            result.warnings += warn_of_untested_data(declared, lab.nodes)
            result.add_flaws(find_lost_backups(declared, disasters, lab.nodes))
            result.warnings += find_absent_destinations(declared)
            result.add_flaws(find_excluded_databases(declared))
            result.add_flaws(find_kept_databases(declared))
        result.warnings += declared.warnings()
        result.warnings += find_unused_shares(declared)
        shared_stores = {each.name for each in declared.mounts if declared.shared_path_of(each.name)}
        result.warnings += find_refused_mounts(result.stacks, image_sources)
        result.warnings += uncovered.warnings()
        result.warnings += host_warnings.find_foreign_images(result.stacks, image_sources)
        if not provider.can(OWN_CLOCK)[0]:  # the nodes share this host's kernel
            result.warnings += host_warnings.find_kernel_warnings(result.stacks, lists_data=declared.lists_data)
        why_no_mesh = "" if has_vips or host_mode_ports else why_no_vips
        result.problems += probe_counts.find_probe_errors(drill, result.stacks, no_mesh_reason=why_no_mesh)
    try:
        network.require_supported(drill, provider)
    except UsageProblem as unsupported:
        result.problems.append(drill.file.error_at(("lab", "network"), unsupported.message).message)
    result.problems += file_servers.find_exposed_volumes(spec.lab, result.stacks)
    for name in sorted(spec.lab.nodes.keys() - lab.nodes.keys()):  # configured in drill.yaml, but not in the lab
        result.problems.append(drill.file.error_at(("lab", "nodes", name), _missing_node_error(name)).message)
    if spec.lab.packages:
        with result.collect_problems():
            packages.require_apt()
    with result.collect_problems():
        result.substitutions += daemon_json.load_daemon_config(settings).dropped_keys_message
    result.substitutions += _describe_placeholders(drill, result.stacks, environment)
    if causes_disasters:
        result.warnings += warn_of_replaced_placeholders(drill, placeholders)
    result.substitutions += redirection.describe_redirects(spec, result.stacks)
    result.warnings += redirection.find_unmatched_variables(drill, result.stacks)
    if drill.needs_isolation and isinstance(provider, IsolatingProvider) and not provider.has_firewall:
        text = message(
            "{name} labs can still reach this host, and blocked attempts are not listed.", name=provider.name
        )
        result.warnings.append(text)
    commands = "\n".join(to_code(step.run) for steps in spec.step_lists.values() for step in steps)
    result.warnings += find_script_warnings(drill, commands)
    result.warnings += find_step_warnings(drill, spec.step_lists)
    init_scripts = check_init_scripts(drill, shared_stores)
    result.problems += init_scripts.problems
    result.warnings += init_scripts.warnings
    result.warnings += servers.find_old_aws_cli(spec, settings.engine)
    result.warnings += find_doubtful_values(drill)
    result.warnings += find_unknown_fields(drill)
    set_in_environment = {name for stack in result.stacks.values() for name in stack.variables if environment.get(name)}
    if names := sorted(set_in_environment - spec.all_variables.keys()):
        result.warnings.append(message("The lab gets these variables from your environment: {names:,}", names=names))
    result.warnings += file_servers.find_storage_warnings(spec.lab, result.stacks)
    return result


def _check_services_can_start(
    result: Preflight, stack: ResolvedStack, lab: LabTraits, provider: Provider, idle_services: Collection[str]
) -> None:
    """Add the stack's placement and reservation problems. An idle service is one that gets no task."""
    result.problems += checks.find_scheduling_errors(stack, lab)
    if provider.host.uses_default_socket:  # reservations are compared with this host, so it must be the lab's host
        result.problems += checks.find_oversized_reservations(stack, idle_services)


def find_unknown_step_nodes(drill: LoadedDrill, settings: Settings) -> Iterator[Message]:
    """Yield a problem for each step that names a node which the lab does not have."""
    nodes = placement.lab_nodes(settings.managers, settings.workers, {})
    for key_path, steps in drill.spec.step_lists.items():
        for number, step in enumerate(steps):
            name = "worker1" if step.on == On.WORKERS else step.on  # `on: workers` needs at least one worker
            if MACHINE_NAME.fullmatch(name) and name not in nodes:
                yield drill.file.error_at((*key_path, number, "on"), _missing_node_error(step.on)).message


def _find_missing_input_files(drill: LoadedDrill) -> Iterator[Message]:
    """Yield a problem for each `stdin_file` that the machines will not have."""
    for key_path, steps in drill.spec.step_lists.items():
        for number, step in enumerate(steps):
            if step.stdin_file and not find_carried_file(step.stdin_file, drill.carried):
                text = message(
                    "{file} is not a carried file. Add it to `carry`, and give its path below /opt/procedure.",
                    file=step.stdin_file,
                )
                yield drill.file.error_at((*key_path, number, "stdin_file"), text).message


def _missing_node_error(name: str) -> Message:
    return message("the lab has no {machine}. Raise lab.managers or lab.workers, or name another node.", machine=name)


def _list_placeholder_variables(drill: Drill, environment: Mapping[str, str]) -> list[str]:
    values = {**environment, **drill.env_file_variables}
    return [name for name in drill.external.variables if not values.get(name) and name not in drill.variables]


def _describe_placeholders(
    drill: LoadedDrill, stacks: Mapping[str, ResolvedStack], environment: Mapping[str, str]
) -> Iterator[Message]:
    """Yield a line for each kind of thing that the stacks need from outside, and that the lab makes up."""
    external = interpolated_externals(drill.spec, stacks)
    variables = _list_placeholder_variables(drill.spec, environment)
    files = [each for each in external.files if not drill.resolve_path(each).is_file()]
    for names, text, kind in (
        (variables, message("placeholder variables"), None),
        (external.secrets, message("placeholder secrets"), NoteKind.ROUTINE),
        (external.configs, message("placeholder configs"), None),
        (files, message("placeholder files"), None),
        (external.networks, message("external networks, created as attachable overlays"), NoteKind.ROUTINE),
        (external.volumes, message("external volumes, created empty"), NoteKind.ROUTINE),
    ):
        if names:
            yield message("{kind}: {names:,}", kind=text, names=names).with_kind(kind)
    yield from filter(None, (binds.read_bind(each, drill.directory).substitution for each in external.binds))
