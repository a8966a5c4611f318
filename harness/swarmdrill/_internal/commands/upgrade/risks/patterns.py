"""Match values against globs, version ranges and image patterns. A result of None means "cannot be decided".

A short version stands for its whole series: 28 is every 28.x.y. So `>28` begins at 29.0.0, and `<=28` includes 28.5.1.
"""

import operator
import re
from collections.abc import Iterable, Sequence
from fnmatch import fnmatchcase

from swarmdrill._internal.host.tools import format_version, parse_version

FieldValue = str | bool | Sequence[str] | None  # None is an unknown value
DOCKER_HUB = "docker.io"
_DOCKER_HUB_PREFIX = re.compile(r"^((index|registry-1)\.)?docker\.io/")
_OPERATORS = {"<": operator.lt, "<=": operator.le, "=": operator.eq, ">=": operator.ge, ">": operator.gt}
# One bound of a version range such as `>=27, <28.1`. The groups are the operator and the version.
_BOUND = re.compile(r"\s*([<>]=?|=)\s*(\d{1,19}(?:\.\d{1,9}){0,2})\s*")
_EXCLUSION = re.compile(r"![^<=>]")  # a negated glob, such as `!*.sock`
# A version at the start of a tag, such as v1.2-alpine. It does not match a commit hash such as 1a2b3c.
_VERSION = re.compile(r"v?(\d{1,9}(?:\.\d{1,9})*)(?:[-+~_].*)?")


def all_of(results: Iterable[bool | None]) -> bool | None:  # three-valued AND: False outweighs undecided
    distinct = set(results)
    if False in distinct:
        return False
    return None if None in distinct else True


def any_of(results: Iterable[bool | None]) -> bool | None:  # three-valued OR: True outweighs undecided
    distinct = set(results)
    if True in distinct:
        return True
    return None if None in distinct else False


def is_version_range(pattern: str) -> bool:
    return all(map(_BOUND.fullmatch, pattern.split(",")))


def is_empty_range(pattern: str) -> bool:
    """Return whether no version is in the range. `>28, <29` is empty: it would begin at 29.0.0, which `<29` rejects."""
    # A range that is not empty contains its own lowest version, so it is enough to try each version that could be that.
    possible_starts = ["0.0.0"]  # for a range without a lower bound
    for bound in map(parse_version, range_bounds(pattern)):
        next_series = (*bound[:-1], bound[-1] + 1)  # `>=28.1` begins at 28.1.0, and `>28.1` at 28.2.0
        possible_starts += [format_version((*series, 0, 0)) for series in (bound, next_series)]  # at least x.y.z
    return all(_in_range(version, pattern) is False for version in possible_starts)


def as_text(value: object) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)


def is_exclusion(pattern: str) -> bool:
    return bool(_EXCLUSION.match(pattern))


def matches(value: FieldValue, patterns: Sequence[str]) -> bool | None:
    """Whether the value, or any item of it, matches one of the patterns and none of the exclusions (`!GLOB`)."""
    if value is None:
        return None
    excluded = [each[1:] for each in patterns if is_exclusion(each)]
    included = [each for each in patterns if not is_exclusion(each)]
    if excluded and not included:
        included = ["*"]  # with only exclusions, everything else matches
    texts = [as_text(value)] if isinstance(value, str | bool) else value
    remaining = [text for text in texts if not any(fnmatchcase(text, glob) for glob in excluded)]
    return any_of(
        _in_range(text, pattern) if is_version_range(pattern) else fnmatchcase(text, pattern)
        for text in remaining
        for pattern in included
    )


def matches_number(number: int, patterns: Sequence[str]) -> bool | None:
    """Whether a number matches a range or a glob. Unlike a version, it may have over 9 digits, as byte sizes do."""
    for pattern in filter(is_version_range, patterns):
        if all(_OPERATORS[sign]((number,), parse_version(bound)) for sign, bound in _BOUND.findall(pattern)):
            return True
    return matches(str(number), [each for each in patterns if not is_version_range(each)])


def range_bounds(pattern: str) -> list[str]:
    return [bound for _, bound in _BOUND.findall(pattern)]


def _in_range(text: str, pattern: str) -> bool | None:
    if not (match := _VERSION.fullmatch(text)):
        return None  # a tag such as `latest` may be any version
    version = parse_version(match[1])
    return all_of(_compare_versions(version, sign, parse_version(bound)) for sign, bound in _BOUND.findall(pattern))


def _compare_versions(version: tuple[int, ...], sign: str, bound: tuple[int, ...]) -> bool | None:
    """Compare a version with one bound. Return None if it is too short to tell: 2.11 may or may not be `<2.11.31`."""
    if len(version) < len(bound) and version == bound[: len(version)]:
        return None
    return bool(_OPERATORS[sign](version[: len(bound)], bound))  # against `<=28`, 28.5.1 counts as 28


def split_image(reference: str) -> tuple[str, str, str]:
    """Return the repository, tag and digest of a reference or pattern. Missing parts are empty."""
    without_digest, _, digest = reference.partition("@")
    directory, slash, name_and_tag = without_digest.rpartition("/")
    name, _, tag = name_and_tag.partition(":")
    return directory + slash + name, tag, digest


def image_registry(repository: str) -> str:
    """Return the host, with its port, from which a repository is pulled."""
    first_part, slash, _ = _DOCKER_HUB_PREFIX.sub("", repository).partition("/")
    is_host_name = "." in first_part or ":" in first_part or first_part == "localhost"
    return first_part if slash and is_host_name else DOCKER_HUB


def matches_image(repository: str, tag: str, digest: str, patterns: Sequence[str]) -> bool | None:
    """Whether an image matches any of the patterns, which may include Docker Hub's prefix, a tag and a digest."""

    def matches_one(pattern: str) -> bool | None:
        # Try the whole pattern as a repository first: the colon in `registry:5000*` is not the start of a tag.
        if _matches_repository(repository, pattern):
            return True
        name, wanted_tag, wanted_digest = split_image(pattern)
        same_tag = matches(tag, [wanted_tag]) if wanted_tag else True  # a part that the pattern omits always matches
        same_digest: bool | None = True
        if wanted_digest:
            same_digest = fnmatchcase(digest, wanted_digest) if digest else None  # unknown if the image is not pinned
        return all_of((_matches_repository(repository, name), same_tag, same_digest))

    return any_of(map(matches_one, patterns))


def _matches_repository(repository: str, pattern: str) -> bool:
    short_name = _DOCKER_HUB_PREFIX.sub("", repository).removeprefix("library/")  # docker.io/library/nginx -> nginx
    if fnmatchcase(repository, pattern) or fnmatchcase(short_name, pattern):
        return True
    # Try the long form `library/nginx` only if the pattern spells out such a prefix. Else `lib*` would match nginx.
    pattern_names_hub = bool(_DOCKER_HUB_PREFIX.match(pattern)) or pattern.startswith("library/")
    if not pattern_names_hub or image_registry(short_name) != DOCKER_HUB:
        return False
    path_pattern = _DOCKER_HUB_PREFIX.sub("", pattern)  # docker.io/library/* -> library/*
    full_path = short_name if "/" in short_name else f"library/{short_name}"  # official images are under library/
    return fnmatchcase(short_name, path_pattern) or fnmatchcase(full_path, path_pattern)
