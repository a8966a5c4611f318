"""Warn of values in `drill.yaml` that are valid, but probably do not mean what their author intended."""

import re
import shlex
from collections.abc import Iterator

from swarmdrill._internal.base.documents.validation import COMMAND_KEYS, FieldPath, describe_bare_tag
from swarmdrill._internal.base.documents.yaml_file import YamlFile
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.request.drill_file import LoadedDrill

_FREE_TEXT_KEYS = ("contains", "equals", "stdin", "name")
_GROUPED_THOUSANDS = re.compile(r"[1-9]\d{0,2}\.\d{3}")
_QUOTED = re.compile(r"""\\.|'[^']*'?|"(?:[^"\\]|\\.)*"?""")  # in a shell command; the last quote may still be open
_NEEDS_LINE_BREAK = re.compile(r"set [-+]\w[-+\w ]*|.*\s\\")  # `set -e` would take the next line for its arguments
_SHORTEST_LIKELY_AGE_SECONDS = 3600  # a smaller number without a unit probably counts minutes, hours or days


def find_doubtful_values(drill: LoadedDrill) -> Iterator[Message]:
    """Yield a warning, with file and line, for each such value."""
    doubts = (*_check_yaml(drill.file), *_check_probes(drill), *_check_queries(drill), *_check_databases(drill))
    for key_path, text in doubts:
        yield drill.file.error_at(key_path, text).message


def _check_yaml(file: YamlFile) -> Iterator[tuple[FieldPath, Message]]:
    """Find the values of which YAML drops a part, or all."""
    for key_path in file.texts:
        if str(key_path[0]).startswith("x-"):  # an anchor's value is checked where it is used
            continue
        field = ".".join(map(str, key_path))
        if file.is_empty(key_path):
            yield key_path, message("{field} is empty, so it is ignored. Give it a value or remove it.", field=field)
        elif file.has_bare_tag(key_path):
            yield key_path, describe_bare_tag(key_path)
        elif _is_cut_by_comment(file, key_path):
            text = message(
                "{field}: YAML takes # for the start of a comment. To keep the rest, put the whole value in quotes.",
                field=field,
            )
            yield key_path, text
        elif key_path[-1] in COMMAND_KEYS and _is_broken_by_folding(file, key_path):
            text = message(
                "{field}: YAML joins these lines into one, which changes the command. Write them below `{key}: |`.",
                field=field,
                key=key_path[-1],
            )
            yield key_path, text


def _is_broken_by_folding(file: YamlFile, key_path: FieldPath) -> bool:
    """Return whether YAML drops a line break that the shell needs: after a comment, a backslash or `set`."""
    for line, end in file.folded_lines(key_path):
        if _NEEDS_LINE_BREAK.fullmatch(line):
            return True
        if "#" in line:
            joined_line = file.texts[key_path][:end].rpartition("\n")[2]
            if re.search(r"(^|\s)#", _QUOTED.sub("_", joined_line)):
                return True
    return False


def _is_cut_by_comment(file: YamlFile, key_path: FieldPath) -> bool:
    comment = file.comment_after(key_path)
    if not comment:
        return False
    if key_path[-1] in COMMAND_KEYS:  # outside its quotes, the shell would drop the comment too
        return _has_open_quote(file.texts[key_path]) and bool(re.search("['\"]", comment))
    is_free_text = key_path[-1] in _FREE_TEXT_KEYS or key_path[0] == "variables"
    return is_free_text and bool(re.match(r" #\w", comment))  # `Order #1`, but not `Order # a comment`


def _has_open_quote(command: str) -> bool:
    try:
        shlex.split(command)
    except ValueError:
        return True
    return False


def _check_probes(drill: LoadedDrill) -> Iterator[tuple[FieldPath, Message]]:
    """Find probes whose only expectation is YAML's `null`: the user may mean the text that jq and SQL print."""
    for number, probe in enumerate(drill.spec.probes):
        keys = [key for key in ("contains", "equals") if key in probe.model_fields_set]  # those written in the file
        if len(keys) == 1 and getattr(probe, keys[0]) is None:
            key = keys[0]
            text = message("{key} is null, so the response is not checked. To expect text, put it in quotes.", key=key)
            yield ("probes", number, key), text


def _check_queries(drill: LoadedDrill) -> Iterator[tuple[FieldPath, Message]]:
    for number in range(len(drill.spec.data.queries)):
        query = ("data", "queries", number)
        minimum = drill.file.texts.get((*query, "min"), "")
        if _GROUPED_THOUSANDS.fullmatch(minimum):
            text = message(
                "min is read as {value:g}. If the dot separates thousands, write {whole}.",
                value=float(minimum),
                whole=minimum.replace(".", ""),
            )
            yield (*query, "min"), text
        age = drill.file.texts.get((*query, "max_age"), "")
        if re.fullmatch(r"\d+(\.\d+)?", age) and float(age) < _SHORTEST_LIKELY_AGE_SECONDS:
            text = message("max_age is read as {value} seconds. Add a unit, as in {value}h.", value=age)
            yield (*query, "max_age"), text


def _check_databases(drill: LoadedDrill) -> Iterator[tuple[FieldPath, Message]]:
    for number, entry in enumerate(drill.spec.data.databases):
        if "accept_copy" in entry.model_fields_set and entry.accept_copy is None:
            text = message("accept_copy names no method, so no copy is accepted. Remove it, or name the method.")
            yield ("data", "databases", number, "accept_copy"), text
