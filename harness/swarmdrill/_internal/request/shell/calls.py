"""List the programs that a step's command seems to call, through its scripts, functions, wrappers and Makefile."""

import posixpath
import re
from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from swarmdrill._internal.base.documents.text_file import read_script
from swarmdrill._internal.request.shell.makefiles import MAKEFILE_NAMES, read_recipes
from swarmdrill._internal.request.shell.parsing import Command, parse_shell

_SHELL = re.compile(r"(ba|da|a|k|z)?sh")
_VARIABLE = re.compile(r"\$(\w+)|\$\{(\w+)(?:\[[@*]\])?\}")
_DEFAULT = re.compile(r"\$\{\w+:?[-=]([^{}]*)\}")
_ASSIGNMENT = re.compile(r"(\w+)=(.*)", re.DOTALL)
_DECLARATIONS = ("declare", "export", "local", "readonly", "typeset")
# The programs that run another one: the letters of their options that take a value, and the operands before it.
_WRAPPERS = {
    "command": ("", 0),
    "env": ("uC", 0),
    "exec": ("a", 0),
    "flock": ("wE", 1),
    "ionice": ("cn", 0),
    "nice": ("n", 0),
    "nohup": ("", 0),
    "runuser": ("ug", 0),
    "setsid": ("", 0),
    "sshpass": ("pfd", 0),
    "stdbuf": ("ioe", 0),
    "sudo": ("ugCDp", 0),
    "time": ("fo", 0),
    "timeout": ("ks", 1),
    "xargs": ("aEILnPds", 0),
}
_SSH_OPTIONS = "BbcDEeFIiJLlmOopQRSWw"
_ASKS_NOTHING = re.compile(r"-[yf]|--(yes|force|assume-yes|batch|no-?(confirm|prompt|input)|non-?interactive)")
_MAX_DEPTH, _MAX_VISITS = 20, 20_000


@dataclass(frozen=True)
class Call:
    words: tuple[str, ...]
    input: str = ""  # as in `Command`, but inherited from the callers too
    output: str = ""
    is_remote: bool = False  # it runs on another machine, through ssh
    is_confirmed: bool = False  # a caller got an option such as --yes
    script: str = ""  # the name of its file; empty in the step's own command

    @property
    def program(self) -> str:
        return posixpath.basename(self.words[0])


@dataclass
class StepCode:
    """A step's calls, and the text of its command and of the files that it runs."""

    calls: list[Call] = field(default_factory=list)
    texts: dict[str, str] = field(default_factory=dict)  # by the file's name; empty for the command
    has_unread_functions: bool = False  # it sources a file that is not at hand

    @property
    def text(self) -> str:
        return "\n".join(self.texts.values())


def read_step_code(command: str, files: Iterable[Path]) -> StepCode:
    """Follow a step's command into those of the `files` that it runs or sources."""
    reader = _Reader(files)
    reader.code.texts[""] = command
    reader.read(command, Call(()), depth=0)
    return reader.code


class _Reader:
    """`caller` is always the call that led to a script or function: it has the arguments, and what is inherited."""

    def __init__(self, files: Iterable[Path]) -> None:
        self.code = StepCode()
        self._files_by_name = defaultdict[str, list[Path]](list)
        for file in files:
            self._files_by_name[file.name].append(file)
        self._functions: dict[str, tuple[str, list[Command]]] = {}  # each with the name of its file
        self._values: dict[str, str] = {}  # empty for a variable that can have several
        self._visited = set[Call]()

    def read(self, script: str, caller: Call, depth: int) -> None:
        bodies = defaultdict[str, list[Command]](list)
        for command in parse_shell(script):
            bodies[command.function].append(command)
            self._note_assignments(command)
        main = bodies.pop("", [])
        self._functions |= {name: (caller.script, body) for name, body in bodies.items()}
        self._follow(main, caller, depth)

    def _note_assignments(self, command: Command) -> None:
        assignments = dict(command.assignments)
        if command.words and command.words[0] in _DECLARATIONS:
            assignments |= {found[1]: found[2] for found in map(_ASSIGNMENT.fullmatch, command.words) if found}
        for name, text in assignments.items():
            value = _DEFAULT.sub(r"\1", text).strip("()")
            if self._values.setdefault(name, value) != value:
                self._values[name] = ""

    def _follow(self, commands: Sequence[Command], caller: Call, depth: int) -> None:
        arguments = set(caller.words[1:])
        for command in commands:
            takes_other_branch = arguments.isdisjoint(command.branch) and arguments.intersection(command.alternatives)
            if not takes_other_branch:
                words = self._expand(command.words, caller.words[1:])
                redirected = replace(caller, input=command.input or caller.input, output=command.output)
                self._visit(replace(redirected, words=words), depth + 1)

    def _expand(self, words: Sequence[str], arguments: Sequence[str]) -> tuple[str, ...]:
        """Replace the words that are one variable with a known value, or that pass on the arguments."""
        expanded: list[str] = []
        for word in words:
            variable = _VARIABLE.fullmatch(word)
            name = variable[1] or variable[2] if variable else ""
            if word in ("$@", "${@}") and expanded:  # a function that runs "$@" has often shifted some away
                expanded += arguments or [word]
            elif word == "$1" and arguments:
                expanded.append(arguments[0])
            else:
                expanded += self._values.get(name, "").split() or [word]
        return tuple(expanded)

    def _visit(self, call: Call, depth: int) -> None:
        if not call.words or call in self._visited or depth > _MAX_DEPTH or len(self._visited) > _MAX_VISITS:
            return
        self._visited.add(call)
        name, *arguments = call.words
        inner = replace(call, is_confirmed=call.is_confirmed or any(map(_ASKS_NOTHING.fullmatch, arguments)))
        if name in self._functions:
            script, body = self._functions[name]
            self._follow(body, replace(inner, script=script), depth)
        elif name in (".", "source") and arguments:
            if file := self._find_file(arguments[0]):
                self._read_file(file, call, depth, is_sourced=True)
            else:
                self.code.has_unread_functions = True
        elif "/" in name and not name.startswith(("/bin/", "/usr/")) and (file := self._find_file(name)):
            self._read_file(file, inner, depth)
        else:
            self.code.calls.append(call)
            self._follow_program(call, inner, depth)

    def _follow_program(self, call: Call, inner: Call, depth: int) -> None:
        """Visit what a program runs in turn."""
        program, arguments = call.program, call.words[1:]
        if program in _WRAPPERS and not (program == "command" and {"-v", "-V"}.intersection(arguments[:1])):
            letters, operand_count = _WRAPPERS[program]
            self._visit(replace(call, words=skip_options(arguments, letters)[operand_count:]), depth + 1)
        elif program == "ssh":
            remote_words = skip_options(skip_options(arguments, _SSH_OPTIONS)[1:], _SSH_OPTIONS)
            self.read(" ".join(remote_words), replace(call, words=(), is_remote=True), depth)
        elif program == "trap" and arguments and arguments[0] != "-":
            self.read(arguments[0], replace(call, words=()), depth)
        elif program == "make":
            self._read_makefile(call, depth)
        elif _SHELL.fullmatch(program) or program.startswith("python"):
            operands = skip_options(arguments, "o")
            has_command = any(re.fullmatch(r"-\w*c\w*", word) for word in arguments[: -len(operands) or None])
            if operands and has_command and _SHELL.fullmatch(program):
                self.read(operands[0], replace(call, words=operands[1:]), depth)
            elif operands and (file := self._find_file(operands[0])):
                self._read_file(file, replace(inner, words=operands), depth)

    def _read_makefile(self, call: Call, depth: int) -> None:
        options = dict(zip(call.words, call.words[1:], strict=False))
        names = [options["-f"]] if "-f" in options else MAKEFILE_NAMES
        for file in filter(None, (self._find_file(posixpath.join(options.get("-C", ""), name)) for name in names)):
            recipes = read_recipes(read_script(file), skip_options(call.words[1:], "fC"))
            self.code.texts[f"{file.name} {' '.join(call.words)}"] = "\n".join(recipes)
            for recipe in recipes:
                self.read(recipe, replace(call, words=(), script=file.name), depth)

    def _read_file(self, file: Path, call: Call, depth: int, *, is_sourced: bool = False) -> None:
        text = self.code.texts[file.name] = read_script(file)
        call = replace(call, script=file.name)
        interpreter = re.match(r"#! *(?:\S*/env +(?:-\S+ +)*)?(\S+)", text)
        if interpreter and not is_sourced:
            self.code.calls.append(replace(call, words=(interpreter[1],)))
        if is_sourced or (_SHELL.fullmatch(Path(interpreter[1]).name) if interpreter else file.suffix != ".py"):
            self.read(text, call, depth)

    def _find_file(self, path: str) -> Path | None:
        """Return the file whose path ends most like `path`, which may begin with a variable."""
        parts = Path(path).parts[::-1]

        def count_common_parts(file: Path) -> tuple[int, int]:
            return sum(own == given for own, given in zip(file.parts[::-1], parts, strict=False)), -len(file.parts)

        return max(self._files_by_name.get(posixpath.basename(path), ()), key=count_common_parts, default=None)


def skip_options(words: Sequence[str], letters: str) -> tuple[str, ...]:
    """Return the words after the leading options and assignments. The options with these `letters` take a value."""
    position = 0
    while position < len(words) and (words[position].startswith("-") or _ASSIGNMENT.fullmatch(words[position])):
        takes_value = re.fullmatch(r"-[A-Za-z]+", words[position]) and words[position][-1] in letters
        position += 2 if takes_value else 1
    return tuple(words[position:])
