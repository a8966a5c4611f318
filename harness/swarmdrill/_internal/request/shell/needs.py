"""Guess from a step's code what it expects of its machine: programs, a terminal, or answers to its questions."""

import posixpath
import re

from swarmdrill._internal.lab.machines.node_programs import NODE_PROGRAMS
from swarmdrill._internal.lab.machines.programs import BUILT_INS, find_package
from swarmdrill._internal.request.shell.calls import Call, StepCode, skip_options

_PROGRAM = re.compile(r"(/usr(/local)?)?/s?bin/[\w.+-]+|[A-Za-z0-9][\w.+-]*")
_LOOKUP = r"(?:command -v|which|type(?: -\w)?|hash) +[\"']?([\w.+-]+)"
_OPTIONAL_PROGRAM = re.compile(rf"\b(?:if|elif) +(?:\[+ -[xn] \"?\$\()?{_LOOKUP}|(?<!! ){_LOOKUP}[^\n|;]*&&")
_TAR_COMPRESSORS = {"j": "bzip2", "J": "xz", "--bzip2": "bzip2", "--xz": "xz"}
DOCKER_PLUGINS = ("buildx", "compose")
_TAR_PROGRAM = re.compile(r"(?:-I ?|--use-compress-program[= ])(\S+)")
_TERMINAL = "/dev/tty"
_REQUIRES_TERMINAL = re.compile(r"-t [01] \]\]? *\|\|[^\n]*\b(exit|die)\b")
_YES_OR_NO = re.compile(r"(?i)\by(es)?\b|\[yy\]|\bpress\b")
_PYTHON_PROMPT = re.compile(r"(?m)^[^#\n]*(?<![\w.])(input|getpass\.getpass|getpass)\(")
_DOCKER_OPTIONS, _CONTAINER_OPTIONS = "Hcl", "acehlmpuvw"
_DOCKER_OPTION_WITH_VALUE = re.compile(r"--(host|context|config|log-level)")
_FLAGS = ("--detach", "--init", "--interactive", "--privileged", "--read-only", "--rm", "--tty")
_FORCES = re.compile(r"-\w*f\w*|--force")


def list_extra_programs(code: StepCode) -> list[Call]:
    """Return a call of each program that a plain node lacks, and that the code does not seem to do without."""
    optional = {first or second for first, second in _OPTIONAL_PROGRAM.findall(code.text)}
    calls: dict[tuple[str, bool], Call] = {}
    for call in [*code.calls, *filter(None, map(_find_helper, code.calls))]:
        name = call.program
        is_at_hand = name in BUILT_INS or name in NODE_PROGRAMS or name in optional
        may_be_function = code.has_unread_functions and not find_package(name)
        if _PROGRAM.fullmatch(call.words[0]) and not is_at_hand and not may_be_function:
            calls.setdefault((name, call.is_remote), call)
    return list(calls.values())


def _find_helper(call: Call) -> Call | None:
    """Return the call that Docker makes for a plugin's command, or tar for an option such as -J."""
    if (command := "".join(_docker_arguments(call)[:1])) in DOCKER_PLUGINS:
        return Call((f"docker-{command}",), is_remote=call.is_remote, script=call.script)
    for position, word in enumerate(call.words[1:] if call.program == "tar" else ()):
        if named := _TAR_PROGRAM.match(" ".join(call.words[position + 1 : position + 3])):
            return Call((named[1],), is_remote=call.is_remote, script=call.script)
        has_letters = re.fullmatch(r"-?[A-Za-z]+" if position == 0 else r"-[A-Za-z]+", word)
        for option in word if has_letters else [word]:
            if option in _TAR_COMPRESSORS:
                return Call((_TAR_COMPRESSORS[option],), is_remote=call.is_remote, script=call.script)
    return None


def needs_terminal(code: StepCode) -> bool:
    """Return whether the code seems to fail without a terminal."""
    for call in code.calls:
        if call.input == _TERMINAL and not call.is_confirmed:
            return True
        if not call.input and _attaches_terminal(_docker_arguments(call)):
            return True
    is_confirmed = any(call.is_confirmed for call in code.calls)
    return bool(_REQUIRES_TERMINAL.search(code.text)) and not is_confirmed


def _docker_arguments(call: Call) -> tuple[str, ...]:
    """Return a call's words from Docker's command on; none for another program."""
    words = ["-H" if _DOCKER_OPTION_WITH_VALUE.fullmatch(word) else word for word in call.words[1:]]
    arguments = skip_options(words, _DOCKER_OPTIONS) if call.program == "docker" else ()
    return arguments[1:] if arguments[:1] == ("container",) else arguments


def _attaches_terminal(arguments: tuple[str, ...]) -> bool:
    """Return whether these are `exec` or `run` with both -i and -t. Either alone works without a terminal."""
    letters, is_value = set[str](), False
    for word in arguments[1:] if arguments[:1] in (("exec",), ("run",)) else ():
        if is_value:
            is_value = False
        elif word.startswith("--"):
            is_value = "=" not in word and word not in _FLAGS
            letters.update(word[2] if word in ("--interactive", "--tty", "--detach") else "")
        elif short := re.fullmatch(rf"-([dit]*)([{_CONTAINER_OPTIONS}]?)(.*)", word):
            letters.update(short[1])
            is_value = bool(short[2]) and not short[3]
        else:
            break
    return {"i", "t"} <= letters and "d" not in letters


def seems_to_prompt(code: StepCode) -> bool:
    """Return whether the code seems to read an answer from the step's standard input."""
    return any(_prompts(call, code) for call in code.calls if call.input in ("", _TERMINAL))


def _prompts(call: Call, code: StepCode) -> bool:
    arguments, docker = call.words[1:], _docker_arguments(call)
    if docker[1:2] == ("prune",) or docker[:1] == ("prune",):
        return not any(map(_FORCES.fullmatch, docker))
    if docker[:2] == ("swarm", "unlock"):
        return True
    if call.is_confirmed:
        return False
    if call.program == "read":  # -u reads another file, and -t goes on without an answer
        return not any(re.fullmatch(r"-[ers]*[ut]\d*", word) for word in arguments)
    if call.program.startswith("python"):
        names = map(posixpath.basename, arguments or [call.script])
        is_confirmed = bool({"-y", "--yes", "--force"}.intersection(arguments))
        return not is_confirmed and any(_PYTHON_PROMPT.search(code.texts.get(name, "")) for name in names if name)
    return call.program == "select"


def guess_answer(code: StepCode) -> str:
    """Return the line that probably answers the code's question, or a blank if it seems to ask for a name."""
    variables = [call.words[-1] for call in code.calls if call.program == "read" and not call.input]
    for variable in filter(str.isidentifier, variables):
        if compared := re.search(rf"""\$\{{?{variable}\b[,^}}"]* +(?:==?|!=) +["']?([A-Za-z]+)["' ]""", code.text):
            return compared[1]
    if any(call.program == "select" for call in code.calls):
        return "1"
    if re.search(r"(?i)yes/no|type \W?yes", code.text):
        return "yes"
    return "ANSWER" if variables and not _YES_OR_NO.search(code.text) else "y"


def is_notification(call: Call) -> bool:
    """Return whether a call of curl or wget moves no file, as the ping of a monitoring service does."""
    options = dict(zip(call.words, [*call.words[1:], ""], strict=True))
    discards = any(word.endswith("/dev/null") for word in call.words) or "--spider" in options
    if call.output not in ("", "/dev/null"):
        return discards or "log" in call.output
    if call.program == "wget":
        return discards or any(re.fullmatch(r"-q?O-?", word) and "-" in (word[-1], options[word]) for word in options)
    uploads = any(re.fullmatch(r"-\w*[TF]|--upload-file|--form|@.+", word) for word in call.words)
    downloads = any(re.fullmatch(r"-\w*[oO]\w*|--output.*|--remote-name", word) for word in call.words)
    return not uploads and (discards or not downloads)
