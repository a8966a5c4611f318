"""Define the request of `verify --drill`, and check everything about it that can be known without a lab."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.note_kinds import NoteKind
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.commands.verify.drill.backup_files import BackupFile
from swarmdrill._internal.commands.verify.drill.identities import Identity
from swarmdrill._internal.commands.verify.drill.layout import CLIENT, BackupPart, BackupSize
from swarmdrill._internal.commands.verify.drill.privacy import PrivateLog
from swarmdrill._internal.commands.verify.drill.real_checks import without_test_checks
from swarmdrill._internal.commands.verify.drill.recording import BackupPolicy
from swarmdrill._internal.commands.verify.drill.start import choose_disaster, starts_bare
from swarmdrill._internal.execution import servers
from swarmdrill._internal.execution.steps import title_of
from swarmdrill._internal.lab.machines import registry
from swarmdrill._internal.lab.machines.build import packages, releases
from swarmdrill._internal.lab.machines.containers.provider import Containers
from swarmdrill._internal.preflight.checks import Preflight, check_drill, find_unknown_step_nodes
from swarmdrill._internal.preflight.real_restore import list_script_images, require_agreed_start
from swarmdrill._internal.preflight.uncovered import find_uncovered
from swarmdrill._internal.request.age_entries import find_age_entry_errors
from swarmdrill._internal.request.compose_file import Adaptation, ComposeFile
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.disaster_traits import StateImpact, traits_of
from swarmdrill._internal.request.drill_file import Disaster, LoadedDrill
from swarmdrill._internal.request.image_archives import require_loadable
from swarmdrill._internal.request.secret_sources import remember_secrets
from swarmdrill._internal.request.stacks.deployed import load_deployed_stacks
from swarmdrill._internal.request.stacks.helper_images import add_named_images
from swarmdrill._internal.request.stacks.images import (
    ImageSources,
    Source,
    canonical_image,
    read_archived_volume_paths,
)
from swarmdrill._internal.request.stacks.loading import load_stack


@dataclass(frozen=True, repr=False)
class RealBackupRequest:
    """A backup to restore. `drill` holds the real passwords, so this has no `repr` and is never written anywhere."""

    drill: LoadedDrill
    stacks: Mapping[str, ComposeFile]
    parts: Sequence[BackupPart]
    size: BackupSize
    identities: Mapping[str, Identity]  # each lab node's production host name and address
    storage: Sequence[Path]  # the host's directories in which the lab's machines keep their files
    private_log: PrivateLog
    policy: BackupPolicy
    watched_files: Sequence[BackupFile] = ()  # the outcome says which of these the restore did not open
    starts_bare: bool = True  # otherwise the lab deploys the stacks first
    placeholders: Sequence[str] = ()  # the names of the secrets for which the lab has no real value
    environment: Mapping[str, str] = field(default_factory=dict)  # the user's, for deploying the stacks
    may_mount: bool = True  # otherwise every part of the backup is copied

    @property
    def restores_state(self) -> bool:
        return restores_managers_state(self.drill, starts_bare=self.starts_bare)


def restores_managers_state(drill: LoadedDrill, *, starts_bare: bool) -> bool:
    return starts_bare and drill.spec.judge.ids == "same"


def isolated_drill(drill: LoadedDrill, archives: Sequence[Path]) -> LoadedDrill:
    """Return the drill with an isolated lab, even if it allows outside hosts, and with the image `archives` added."""
    lab = drill.spec.lab.model_copy(update={"network": "isolated", "allow": []})
    images = [*drill.spec.images, *(str(each.absolute()) for each in archives)]
    return LoadedDrill(drill.file, drill.spec.model_copy(update={"lab": lab, "images": images}))


def with_real_variables(drill: LoadedDrill, names: Sequence[str], environment: Mapping[str, str]) -> LoadedDrill:
    """Return the drill with these variables from the environment. Raises UsageProblem, which never shows a value."""
    if not all(name.isidentifier() and name.isascii() for name in names):
        raise UsageProblem(message("--env takes only a variable's name. Export its value, which `ps` would show here."))
    unset_positions = [str(number) for number, name in enumerate(names, 1) if not environment.get(name)]
    if unset_positions:
        # The user may have typed a password instead of a name. So show only names from the drill, or else positions.
        known = [name for name in names if not environment.get(name) and name in drill.spec.variables]
        shown_names = known or [message("option number {numbers:,}", numbers=unset_positions)]
        raise UsageProblem(message("--env names a variable that is not set: {names:,}", names=shown_names))
    variables = drill.spec.variables | {name: environment[name] for name in names}
    return LoadedDrill(drill.file, drill.spec.model_copy(update={"variables": variables}))


def require_isolating_provider(settings: Settings) -> Containers:
    """Return the provider. Raises UsageProblem unless it keeps the nodes from other networks and from this host."""
    provider = registry.selected_provider(settings)
    if not isinstance(provider, Containers):
        problem = message(
            "{name} cannot keep a lab away from both the network and this host, so it must not run a real backup. "
            "Use --provider=docker.",
            name=provider.name,
        )
        raise UsageProblem(problem)
    return provider


def load_checked_stacks(
    drill: LoadedDrill, settings: Settings, environment: Mapping[str, str]
) -> dict[str, ComposeFile]:
    """Load the drill's stacks, noting which images this host supplies. Raises UsageProblem with all problems found.

    On bare nodes, what only a deployment needs is not checked, and a missing image is not a problem.
    """
    checks = Preflight()
    spec = drill.spec
    if spec.procedure:
        text = message("A Python procedure runs on this host, outside the lab's isolation. Write the restore as steps.")
        raise drill.file.error_at(("procedure",), text)
    if not starts_bare(drill, settings.managers):
        return _load_deployable_stacks(drill, settings, environment)
    drill.require_files()
    archives = drill.image_archives
    require_loadable(archives)
    checks.stacks |= load_deployed_stacks(drill)
    for entry in spec.all_stacks:
        with checks.collect_problems():
            checks.stacks[entry.name] = load_stack(drill, entry, environment, settings.engine)
    remember_secrets(drill, checks.stacks, environment)
    checks.raise_if_problems()  # the remaining checks need all stacks
    checks.problems += find_unknown_step_nodes(drill, settings)
    checks.problems += servers.find_server_errors(drill, checks.stacks)
    declared = DeclaredData(drill, checks.stacks)
    checks.problems += [*declared.problems(), *find_age_entry_errors(declared)]
    checks.problems += _find_unlisted_stores(drill, checks.stacks)
    with checks.collect_problems():
        releases.find_release(settings.engine)  # only to reject an unknown version
        if spec.lab.packages:
            packages.require_apt()
    checks.raise_if_problems()
    archived = {name for each in archives for name in read_archived_volume_paths(each) or ()}
    built = spec.deployment.built_images if spec.deployment else ()
    sources = ImageSources(archived, registry.selected_provider(settings).host, built=built)
    for name, stack in checks.stacks.items():
        images = {f"{name}_{key}": str(each.get("image")) for key, each in stack.services.items()}
        # The images of the drill's own registry are part of the backup, so the lab does not supply them.
        supplied = {service: image for service, image in images.items() if not spec.servers.hosts_image(image)}
        stack.adaptation = _plan_images(supplied, sources)
    if spec.deploy:  # the restore deploys these stacks, and the lab adapts them as it does
        adapted = check_drill(
            drill, settings, environment, host_mode_ports=spec.lab.publish_as_host, causes_disasters=False
        )
        for name, stack in checks.stacks.items():
            stack.adaptation = adapted.stacks[name].adaptation
    checks.problems += add_named_images(drill, checks.stacks, sources)
    checks.raise_if_problems()
    return dict(checks.stacks)


def _load_deployable_stacks(
    drill: LoadedDrill, settings: Settings, environment: Mapping[str, str]
) -> dict[str, ComposeFile]:
    require_agreed_start(drill)
    as_host = drill.spec.lab.publish_as_host
    checks = check_drill(drill, settings, environment, host_mode_ports=as_host, causes_disasters=False)
    checks.raise_if_problems()
    checks.problems += _find_unlisted_stores(drill, checks.stacks)
    disaster = choose_disaster(drill, settings.managers)
    needs_backup = traits_of(disaster).state is StateImpact.DESTROYED or disaster is Disaster.REGISTRY_LOST
    if not needs_backup and not DeclaredData(without_test_checks(drill), checks.stacks).lists_data:
        text = message(
            "The stacks would work after {disaster} without any backup. List their data under data.",
            disaster=disaster.value,
        )
        checks.problems.append(drill.file.error_at(("data",), text).message)
    checks.raise_if_problems()
    return dict(checks.stacks)


def _find_unlisted_stores(drill: LoadedDrill, stacks: Mapping[str, ComposeFile]) -> Iterable[Message]:
    uncovered = find_uncovered(DeclaredData(without_test_checks(drill), stacks))
    return uncovered.describe_errors(uncovered.mounts)  # whatever the disasters are, the lab has none of the real data


def with_real_values(
    stacks: Mapping[str, ComposeFile], real_drill: LoadedDrill, settings: Settings, environment: Mapping[str, str]
) -> Mapping[str, ComposeFile]:
    """Return the stacks with the variables of `with_real_variables`. Raises UsageProblem, which never shows a value."""
    used = {name: value for stack in stacks.values() for name, value in stack.variables.items()}
    changed = sorted(name for name, value in real_drill.spec.variables.items() if used.get(name, value) != value)
    if not changed:
        return stacks
    with suppress(UsageProblem):
        return load_checked_stacks(real_drill, settings, environment)
    raise UsageProblem(message("The stacks are not valid with the values that --env gives {names:,}.", names=changed))


def _plan_images(images: Mapping[str, str], sources: ImageSources) -> Adaptation:
    """Return which of the services' images come from this host, and which the lab's own nginx replaces."""
    on_host = (canonical_image(each) for each in images.values() if sources.source_of(each) is Source.HOST)
    replaced = [service for service, image in images.items() if sources.source_of(image) is Source.BUILT_IN]
    change = message("the lab's built-in nginx replaces the official image")
    note = message("{names:,}: {change}", names=replaced, change=change).with_kind(NoteKind.ROUTINE)
    substitutions = (note,) if replaced else ()
    return Adaptation(substitutions=substitutions, host_images=frozenset(on_host))


def list_public_names(
    drill: LoadedDrill, stacks: Mapping[str, ComposeFile], identities: Mapping[str, Identity]
) -> Iterator[str]:
    """Yield the names from the drill and its stacks that reports may show."""
    spec = drill.spec
    declared = DeclaredData(drill, stacks)
    yield from (CLIENT, "provision", "restore", *identities, *spec.servers.endpoints, *declared.images)
    yield from (text for each in identities.values() for text in (each.hostname, each.address))
    yield from (title_of(step) for step in (*spec.provision, *spec.prepare, *spec.deploy, *spec.restore))
    yield from ("prepare", "deploy", *stacks, *(disaster.value for disaster in spec.disaster_names))
    yield from (each.name for each in declared.mounts)
    yield from declared.resolve_stores(*spec.data.volumes, *spec.data.binds)
    yield from spec.data.query_names
    yield from (*spec.lab.packages, *spec.client.packages)
    yield from list_script_images(drill)
