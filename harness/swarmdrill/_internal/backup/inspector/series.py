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
from swarmdrill._internal.backup.inspector.dated_paths import job_of
from swarmdrill._internal.backup.inspector.results import SAME_RUN_WINDOW, UnidentifiedFile
from swarmdrill._internal.backup.inspector.state_files import StateFiles

Words = tuple[str, ...]
_NameWithGap = tuple[Words, Words]  # the words before and after an omitted one: (a,) and (c, d) for a-*-c-d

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
    *_CALENDAR_WORDS.split(),
    *(word[:3] for word in _CALENDAR_WORDS.split()),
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
_TIMESTAMPS = re.compile(
    r"[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}"  # a UUID
    r"|(?<=\d\d)(?:[tzhms]|st|nd|rd|th)(?![a-z])"  # the letters in 20261229T0300Z, 03h00 and 29th
    r"|(?<=\d-)w(?=\d)"  # the W in 2026-W53
    r"|(?:星期|周).|[年月火水木金土日曜時分秒]",  # the words of a Chinese or Japanese date
    re.IGNORECASE,
)
_TOKEN = re.compile(r"[^\W_]+")  # a run of letters and digits
# Six or more hex digits, or four or five in which a letter follows a digit (unlike "face" or "db01").
_HASH = re.compile(r"[\da-f]{6,}|(?=.*\d[a-f])[\da-f]{4,5}", re.IGNORECASE)
_VOLUME_ID = re.compile(r"[\da-f]{64}")  # the name that Docker gives an anonymous volume
# In a random name, as from mktemp, digits and both cases alternate more often than in a word with a number.
_MIN_RANDOM_LENGTH, _MIN_CLASS_CHANGES = 6, 3


def name_words(path: str, *, keep_host_numbers: bool = False) -> Words:
    """Return the words of a path without the parts that vary between backup runs, such as dates and hashes.

    With `keep_host_numbers`, a number at the end of a word is kept, so that node1 and node2 differ.
    """
    words = _split_words(_EXTENSIONS.sub(" ", path), keep_host_numbers)
    return tuple(word for word in words if word not in _ROTATION_WORDS)


def run_words(name: str) -> Words:
    """Return the words that the directories of one job's runs share. Unlike in `name_words`, daily is not weekly."""
    return tuple(_split_words(" ".join(job_of(name)), keep_host_numbers=True))


def _split_words(text: str, keep_host_numbers: bool = False) -> Iterator[str]:
    """Yield the lower-case words, without dates, hashes and random names. Extensions and rotation words stay."""
    if not keep_host_numbers:
        text = _TIMESTAMPS.sub(" ", _VOLUME_ID.sub(" digest ", text))  # all volume ids become the same word
    for token in _TOKEN.findall(text):
        if not (_HASH.fullmatch(token) or _looks_random(token)):
            for word, number in re.findall(r"(\D+)(\d*)", token.casefold()):  # "node1" gives ("node", "1")
                is_timestamp_letter = keep_host_numbers and word in ("t", "z")  # as in 20261229T0300Z
                if word not in _DATE_WORDS and not is_timestamp_letter:
                    yield (word + number) if keep_host_numbers else word


def _looks_random(token: str) -> bool:
    character_classes = ["digit" if each.isdigit() else "upper" if each.isupper() else "lower" for each in token]
    # A change from upper to lower case does not count, because every capitalised word has one.
    changes = [(a, b) for a, b in pairwise(character_classes) if a != b and (a, b) != ("upper", "lower")]
    return len(token) >= _MIN_RANDOM_LENGTH and len(changes) >= _MIN_CLASS_CHANGES


def _names_with_one_gap(words: Words) -> Iterator[_NameWithGap]:
    return ((words[:at], words[at + 1 :]) for at in range(len(words)))


class BackupSeries:
    """An index of the backups under one `location`, for recognising other files from the same backup job."""

    def __init__(self, location: str) -> None:
        self._location = location
        self._path_by_words = dict[Words, str]()  # a backup's path, by the `name_words` of its relative name
        self._path_by_words_and_extension = dict[Words, str]()  # only backups not named like archives, such as m1.bak
        self._paths_without_extension = set[str]()  # of all backups, to recognise a copy in another format
        # For names that differ in one word. The backup swarm-red is stored under [swarm-*][its node id]["red"].
        self._paths_by_name_with_gap = defaultdict[_NameWithGap, dict[str, dict[str, str]]](dict)
        # The newest backup's (time, path), by a checksum of the names of the files that it holds besides swarm state.
        self._newest_by_checksum = dict[int, tuple[float, str]]()

    def __bool__(self) -> bool:
        return bool(self._paths_without_extension)  # whether any backup was added

    def add_unread(self, archive: Path) -> None:
        """Note an old archive that was not read, so that a copy of it in another format is still recognised."""
        self._paths_without_extension.add(_EXTENSIONS.sub("", str(archive)))

    def add(self, files: StateFiles) -> None:
        """Add a backup to the indexes. For an archive inside another, both names count."""
        source, _ = files.location  # the archive or directory that contains the swarm state
        paths = [str(source), str(source.outer)] if isinstance(source, InnerArchive) else [str(source)]
        for path in paths:
            self._paths_without_extension.add(_EXTENSIONS.sub("", path))
            if path == self._location:  # the location is the backup itself, so it has no relative name to compare
                continue
            name = path.removeprefix(self._location + "/")
            words = name_words(name)
            self._path_by_words[words] = path
            if not has_definite_archive_name(Path(path)):
                self._path_by_words_and_extension[tuple(_split_words(name))] = path
            if len(words) > 1:  # a name that is only a gap would match any single word
                for word, name_with_gap in zip(words, _names_with_one_gap(words), strict=True):
                    self._paths_by_name_with_gap[name_with_gap].setdefault(files.node_id, {})[word] = path
        if files.other_paths_checksum:
            time_and_path = (files.modified_at.timestamp(), str(source))
            newest_so_far = self._newest_by_checksum.get(files.other_paths_checksum, time_and_path)
            self._newest_by_checksum[files.other_paths_checksum] = max(newest_so_far, time_and_path)

    def find_similar_backup(self, file: UnidentifiedFile) -> str:
        """Return the path of a backup from another run of the job that wrote `file`, or "" if there is none."""
        name = file.path.removeprefix(self._location + "/")
        if not file.is_archive:  # compare the extension too, so that m1.sha256 does not resemble the backup m1.bak
            if not self._path_by_words_and_extension or Path(name).name.startswith("."):
                return ""
            return self._path_by_words_and_extension.get(tuple(_split_words(name)), "")
        if _EXTENSIONS.sub("", file.path) in self._paths_without_extension:
            return ""  # the same run in another format, such as an encrypted copy
        words = name_words(name)
        similar = self._path_by_words.get(words) or self._match_except_varying_word(words)
        return similar or self._match_by_file_names(file, words)

    def _match_except_varying_word(self, words: Words) -> str:
        """Return a backup whose name matches `words` except for a word that varies among its node's backups."""
        for name_with_gap in _names_with_one_gap(words):
            for paths_by_word in self._paths_by_name_with_gap.get(name_with_gap, {}).values():  # one mapping per node
                if len(paths_by_word) > 1:  # such as swarm-red and swarm-green, so swarm-blue is a third run
                    return max(paths_by_word.values())
        return ""

    def _match_by_file_names(self, file: UnidentifiedFile, words: Words) -> str:
        """Return an earlier backup that has the same non-state file names as `file`, and shares one of `words`."""
        if file.paths_checksum not in self._newest_by_checksum:  # `file` has no state, so this covers all its files
            return ""
        backup_time, path = self._newest_by_checksum[file.paths_checksum]
        is_from_later_run = file.modified_at - backup_time > SAME_RUN_WINDOW.total_seconds()
        shared_words = set(words) & set(name_words(path.removeprefix(self._location + "/")))
        return path if is_from_later_run and shared_words else ""


def find_stateless_siblings(
    roots: set[PurePosixPath], folders: set[PurePosixPath]
) -> dict[PurePosixPath, PurePosixPath]:
    """Map each folder without swarm state to a similarly named sibling with it. `roots` are the state directories."""
    with_state = {folder for root in roots for folder in (root, *root.parents)}  # the roots and all folders above them
    by_parent_and_words = {(each.parent, name_words(each.name)): each for each in sorted(with_state) if each.name}
    stateless = [each for each in sorted(folders - with_state) if each.parent in with_state]
    siblings = {folder: by_parent_and_words.get((folder.parent, name_words(folder.name))) for folder in stateless}
    return {folder: sibling for folder, sibling in siblings.items() if sibling is not None}
