"""Find a project's stack file by name and content."""

import os
import re
from collections.abc import Iterator, Mapping
from pathlib import Path

from swarmdrill._internal.base.documents.text_file import read_text
from swarmdrill._internal.base.documents.yaml_file import YamlFile
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.request.compose_file import read_compose_yaml
from swarmdrill._internal.request.stacks.resolved import section

# Conventional names, in order of preference among files that are otherwise equally likely.
STACK_FILE_NAMES = tuple(
    f"{stem}.{suffix}" for stem in ("compose", "docker-compose", "stack", "docker-stack") for suffix in ("yaml", "yml")
)
_MAX_DEPTH = 2
_MAX_LISTED = 20
_SKIPPED_DIRECTORIES = ("node_modules", "vendor", "venv", "reports")
_SWARM_WORDS = {"stack", "stacks", "swarm"}
_DEVELOPMENT_WORDS = {"dev", "development", "local", "override"}
_NON_PRODUCTION_WORDS = _DEVELOPMENT_WORDS | {"test", "tests", "ci", "example", "examples", "staging"}


def find_stack(project: Path) -> list[Path]:
    """Return the file most likely to be the production stack. If it is an override, return its base file first.

    Raises UsageProblem if there is no stack file, or if several are equally likely.
    """
    files = _read_stacks(project)
    if not files:
        raise UsageProblem(message("No stack file was found here. Name one: swarmdrill init FILE"))
    candidates = _select_likeliest(files)
    if len(candidates) > 1:
        listed = [f"  {each}" for each in candidates[:_MAX_LISTED]]
        if len(candidates) > _MAX_LISTED:
            listed.append("  ...")
        problem = message(
            "Found {count} possible stack files. Name one or more: swarmdrill init FILE ...\n{files:lines}",
            count=len(candidates),
            files=listed,
        )
        raise UsageProblem(problem)
    (best,) = candidates
    # A file with services that have no image is an override. Its base is a file beside it that defines them all.
    services = files[best].data["services"]
    imageless = {name for name, service in services.items() if "image" not in service and "build" not in service}
    for base in (best.with_name(name) for name in STACK_FILE_NAMES):
        if imageless and base != best and base in files and imageless.issubset(files[base].data["services"]):
            return [project / base, project / best]
    return [project / best]


def list_likely_stacks(project: Path) -> list[Path]:
    """Return the files that are equally likely to be production's stacks. Raises UsageProblem for an invalid one."""
    return [project / path for path in _select_likeliest(_read_stacks(project))]


def _read_stacks(project: Path) -> dict[Path, YamlFile]:
    parsed = {path.relative_to(project): _read_if_stack(path, project) for path in _yaml_files(project)}
    return {path: file for path, file in parsed.items() if file}


def _select_likeliest(files: Mapping[Path, YamlFile]) -> list[Path]:
    ranks = {path: _production_rank(path, file) for path, file in files.items()}
    highest = max(ranks.values(), default=())
    return sorted(path for path in files if ranks[path] == highest)


def _yaml_files(project: Path) -> Iterator[Path]:
    for directory, subdirs, names in os.walk(project):
        is_deepest = len(Path(directory).relative_to(project).parts) >= _MAX_DEPTH
        searchable = [each for each in subdirs if not each.startswith(".") and each not in _SKIPPED_DIRECTORIES]
        subdirs[:] = [] if is_deepest else searchable
        yield from filter(Path.is_file, (Path(directory, each) for each in names if each.endswith((".yml", ".yaml"))))


def _read_if_stack(path: Path, project: Path) -> YamlFile | None:
    """Parse a stack file, or return None for other YAML. Raises UsageProblem if one of `STACK_FILE_NAMES` is bad."""
    is_conventional = path.parent == project and path.name in STACK_FILE_NAMES
    try:
        text = read_text(path)
        if not re.search(r"""(?m)^services\s*:|["']services["']\s*:""", text):
            return None
        file = read_compose_yaml(path)
    except UsageProblem:
        if is_conventional:
            raise
        return None
    is_compose = any({"image", "build", "deploy"}.intersection(service) for service in file.data["services"].values())
    return file if is_compose or is_conventional else None


def _production_rank(path: Path, file: YamlFile) -> tuple[int, ...]:
    """Return a sort key that is highest for the file most likely to be the production stack. Earlier items dominate."""
    path_words = set(re.findall("[a-z]+", str(path).lower()))
    services = file.data["services"].values()
    # Ignore deploy.resources, which plain Compose honours too.
    has_swarm_settings = any(section(each, "deploy").keys() - {"resources"} for each in services)
    swarm_signs = [has_swarm_settings, bool(path_words & _SWARM_WORDS)]
    name_position = STACK_FILE_NAMES.index(path.name) if path.name in STACK_FILE_NAMES else len(STACK_FILE_NAMES)
    return (
        not path_words & _NON_PRODUCTION_WORDS,
        swarm_signs.count(True),
        not any("build" in each and "image" not in each for each in services),  # a swarm cannot build images
        bool(path_words & {"prod", "production"}),
        -len(path.parts),  # nearest to the project's root
        -name_position,  # the earliest of the conventional names
    )
