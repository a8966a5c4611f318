"""Tell a failed run of a backup job from an unrelated file, by comparing it with the backups beside it.

Names are compared by their words, without dates and hashes. So if `swarm-monday.tgz` holds a backup, a
`swarm-tuesday.tgz` without swarm state is a failed run, while `database-tuesday.tgz` is unrelated.
"""

import re
from collections import defaultdict
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path, PurePosixPath

from swarmdrill._internal.backup.inspector.archives import InnerArchive, has_definite_archive_name
from swarmdrill._internal.backup.inspector.results import SAME_RUN_WINDOW, UnidentifiedFile
from swarmdrill._internal.backup.inspector.state_files import StateFiles

Words = tuple[str, ...]

# The output of `date +%A` and `date +%B` in common locales. `%a` and `%b` print the first three letters.
_CALENDAR_WORDS = """
    monday tuesday wednesday thursday friday saturday sunday
    january february march april may june july august september october november december
    montag dienstag mittwoch donnerstag freitag samstag sonntag januar februar märz mai juni juli oktober dezember
    lundi mardi mercredi jeudi vendredi samedi dimanche
    janvier février mars avril juin juillet août septembre octobre novembre décembre
    lunes martes miércoles jueves viernes sábado domingo
    enero febrero marzo abril mayo junio julio agosto septiembre octubre noviembre diciembre
    lunedì martedì mercoledì giovedì venerdì sabato domenica segunda terça quarta quinta sexta
    maandag dinsdag woensdag donderdag vrijdag zaterdag zondag
"""
_DATE_WORDS = {
    *(word[:length] for word in _CALENDAR_WORDS.split() for length in (3, None)),
    *("tues", "thur", "thurs", "sept", "mo", "di", "mi", "do", "fr", "sa", "so"),
    *("am", "pm", "utc", "gmt", "cet", "cest", "bst", "jst", "est", "edt", "cst", "cdt", "mst", "mdt", "pst", "pdt"),
}
# Words by which backup rotation tells one run from another.
_ROTATION_WORDS = {
    *("bak", "latest", "last", "current", "new", "old", "prev", "previous", "today", "yesterday", "odd", "even"),
    *("hourly", "daily", "nightly", "weekly", "monthly", "yearly"),
}
_EXTENSIONS = re.compile(
    r"\.(?:tar|t?gz|t?bz2?|t?xz|t?zstd?|lz[4o]?|zip|7z|rar|gpg|pgp|age|enc)(?![^\W_])", re.IGNORECASE
)
# A UUID, the letters in 20261229T0300Z, 2026-W53 and 03h00, and a Japanese or Chinese date.
_TIMESTAMPS = re.compile(
    r"[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|(?<=\d\d)(?:[tzhms]|st|nd|rd|th)(?![a-z])|(?<=\d-)w(?=\d)"
    r"|(?:星期|周).|[年月火水木金土日曜時分秒]",
    re.IGNORECASE,
)
_TOKEN = re.compile(r"[^\W_]+")
_HASH = re.compile(r"[\da-f]{6,}|(?=.*\d[a-f])[\da-f]{4,5}", re.IGNORECASE)
# Docker names anonymous volumes with 64 hexadecimal digits.
_VOLUME_ID = re.compile(r"[\da-f]{64}")
# In a random name, as from mktemp, digits and both cases alternate more often than in a word with a number.
_RANDOM_LENGTH, _RANDOM_CHANGES = 6, 3


def name_words(path: str, *, host_numbers: bool = False) -> Words:
    """Return the words of a path without the parts that vary between backup runs, such as dates and hashes.

    With `host_numbers`, a number at the end of a word is kept, so that node1 and node2 differ.
    """
    return tuple(word for word in _words(_EXTENSIONS.sub(" ", path), host_numbers) if word not in _ROTATION_WORDS)


def _words(text: str, host_numbers: bool = False) -> Iterator[str]:
    """Yield the lower-case words, without dates, hashes and random names. `host_numbers` keeps the 1 of node1."""
    if not host_numbers:
        text = _TIMESTAMPS.sub(" ", _VOLUME_ID.sub(" digest ", text))
    for token in _TOKEN.findall(text):
        if not (_HASH.fullmatch(token) or _looks_random(token)):
            for word, number in re.findall(r"(\D+)(\d*)", token.casefold()):
                if word not in _DATE_WORDS and not (host_numbers and word in ("t", "z")):
                    yield word + number if host_numbers else word


def _looks_random(token: str) -> bool:
    character_classes = ["digit" if each.isdigit() else "upper" if each.isupper() else "lower" for each in token]
    changes = sum(one != other and (one, other) != ("upper", "lower") for one, other in pairwise(character_classes))
    return len(token) >= _RANDOM_LENGTH and changes >= _RANDOM_CHANGES


def _without_each_word(words: Words) -> Iterator[tuple[Words, Words]]:
    """Yield, for each word, the words before it and the words after it."""
    return ((words[:at], words[at + 1 :]) for at in range(len(words)))


class BackupSeries:
    """An index of the backups under one `location`, for recognising other files from the same backup job."""

    def __init__(self, location: str) -> None:
        self._location = location
        # The words of a name -> a backup's path. The second index keeps extensions, for names unlike an archive's.
        self._by_name = dict[Words, str]()
        self._by_name_and_extension = dict[Words, str]()
        # The backups' paths without archive extensions.
        self._stems = set[str]()
        # Finds names that differ in one word: (words before, words after) -> node id -> the word between -> path
        self._variants = defaultdict[tuple[Words, Words], dict[str, dict[str, str]]](lambda: defaultdict(dict))
        # `StateFiles.other_files` (a checksum of file names) -> the time and path of the newest such archive
        self._by_paths_checksum = dict[int, tuple[float, str]]()

    def __bool__(self) -> bool:
        return bool(self._stems)

    def add_unread(self, archive: Path) -> None:
        """Note an old archive that was not read, so that a copy of it in another format is still recognised."""
        self._stems.add(_EXTENSIONS.sub("", str(archive)))

    def add(self, files: StateFiles) -> None:
        """Add a backup to the indexes. For an archive inside another, both names count."""
        source, _ = files.place
        for path in map(str, (source, source.outer) if isinstance(source, InnerArchive) else (source,)):
            self._stems.add(_EXTENSIONS.sub("", path))
            if path == self._location:
                continue
            name = path.removeprefix(self._location + "/")
            words = name_words(name)
            self._by_name[words] = path
            if not has_definite_archive_name(Path(path)):
                self._by_name_and_extension[tuple(_words(name))] = path
            for word, around in zip(words, _without_each_word(words), strict=True):
                if any(around):
                    self._variants[around][files.node_id][word] = path
        if files.other_files:
            newest = (files.written.timestamp(), str(source))
            previous = self._by_paths_checksum.get(files.other_files, newest)
            self._by_paths_checksum[files.other_files] = max(previous, newest)

    def find_similar_backup(self, file: UnidentifiedFile) -> str:
        """Return the path of a backup from another run of the job that wrote `file`, or "" if there is none."""
        name = file.path.removeprefix(self._location + "/")
        if not file.is_archive:
            is_possible = self._by_name_and_extension and not Path(name).name.startswith(".")
            return self._by_name_and_extension.get(tuple(_words(name)), "") if is_possible else ""
        if _EXTENSIONS.sub("", file.path) in self._stems:
            return ""  # the same run in another format, such as an encrypted copy
        words = name_words(name)
        return (
            self._by_name.get(words) or self._match_except_varying_word(words) or self._match_by_file_names(file, words)
        )

    def _match_except_varying_word(self, words: Words) -> str:
        """Return a backup whose name matches `words` except for a word that varies among its node's backups."""
        by_node = (paths for around in _without_each_word(words) for paths in self._variants.get(around, {}).values())
        return next((max(paths.values()) for paths in by_node if len(paths) > 1), "")

    def _match_by_file_names(self, file: UnidentifiedFile, words: Words) -> str:
        """Return an earlier backup that has the same non-state file names as `file`, and shares one of `words`."""
        written, path = self._by_paths_checksum.get(file.paths_checksum, (file.modified_at, ""))
        is_later = file.modified_at - written > SAME_RUN_WINDOW.total_seconds()
        return path if is_later and set(words) & set(name_words(path.removeprefix(self._location + "/"))) else ""


def find_stateless_siblings(
    roots: set[PurePosixPath], folders: set[PurePosixPath]
) -> dict[PurePosixPath, PurePosixPath]:
    """Map each folder without a state directory to a similarly named sibling that contains one of the state `roots`."""
    with_state = {folder for root in roots for folder in (root, *root.parents)}
    names = {(each.parent, name_words(each.name)): each for each in sorted(with_state) if each.name}
    candidates = (each for each in sorted(folders - with_state) if each.parent in with_state)
    return {each: sibling for each in candidates if (sibling := names.get((each.parent, name_words(each.name))))}
