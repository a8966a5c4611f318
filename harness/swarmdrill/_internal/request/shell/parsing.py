"""Split a shell script into its simple commands. Any text is accepted: what is not understood is skipped."""

import re
from collections.abc import Collection
from contextlib import suppress
from dataclasses import dataclass, field

PIPE = "|"  # as a command's input or output: another command, or a text in the script
UNKNOWN = "$?"  # in a word: the output of a command, or a computed value

_BLANKS = re.compile(r"(?:[ \t]+|\\\n|#.*)*")
_SEPARATOR = re.compile(r"&&|\|\||;;&?|;&|\|&?|&(?!>)|[;\n)]")
_REDIRECTION = re.compile(r"(?P<stream>\d*|&)(?P<operator><<<|<<-?|<&|>&|>>|>\||<>|[<>])(?!\()")
_KEYWORD = re.compile(r"(?:[a-z]+|[{}!])(?=[\s;&|()<>]|\Z)")
_FUNCTION = re.compile(r"function[ \t]+([\w:.-]+)(?:[ \t]*\([ \t]*\))?\s*|([\w:.-]+)[ \t]*\([ \t]*\)\s*")
_ASSIGNMENT = re.compile(r"(\w+)(?:\[[^\]]*\])?\+?=(.*)", re.DOTALL)
_PLAIN, _PLAIN_IN_QUOTES = re.compile(r"""[^\s;&|()<>\\'"`$]+"""), re.compile(r'[^\\"`$]+')
_SINGLE_QUOTED = re.compile(r"\$'((?:\\.|[^'\\])*)'?|'([^']*)'?", re.DOTALL)
_BACKTICKS = re.compile(r"`((?:\\.|[^`\\])*)`?", re.DOTALL)
_TEST = re.compile(r"\[\[\s.*?(?:\s\]\]|\Z)", re.DOTALL)
_ENDS = {"if": "fi", "while": "done", "until": "done", "{": "}"}
_PREFIXES = ("then", "else", "elif", "do", "!")
_BRANCH_ENDS = (";;", ";&", ";;&", "esac")


@dataclass
class Command:
    """A simple command. Its words have lost their quotes, and keep their variables."""

    words: list[str]
    assignments: dict[str, str] = field(default_factory=dict)
    input: str = ""  # a file or PIPE; empty if it has the script's own
    output: str = ""
    function: str = ""  # the function whose body has it
    branch: tuple[str, ...] = ()  # the patterns of its branch in the outermost `case`
    alternatives: tuple[str, ...] = ()  # the patterns of all branches of that `case`


def parse_shell(script: str) -> list[Command]:
    """Return all commands, also those in functions and substitutions, but not those in here-documents."""
    parser = _Parser(script)
    with suppress(RecursionError):
        parser.read_list(())
    return parser.commands


class _Parser:
    def __init__(self, text: str) -> None:
        self.commands: list[Command] = []
        self._text, self._position = text, 0
        self._here_documents: list[str] = []  # the last lines of those that begin after the current line

    def read_list(self, ends: Collection[str]) -> str:
        """Read commands, and return the separator or keyword among `ends` that follows them."""
        previous, is_piped = len(self.commands), False
        while self._skip_blanks():
            if separator := self._take_separator():
                if separator in ends:
                    return separator
                if separator in ("|", "|&"):
                    is_piped = True
                    self._redirect(previous, output=PIPE)
            elif (keyword := self._peek_keyword()) in ends or keyword in _PREFIXES:
                self._position += len(keyword)
                if keyword in ends:
                    return keyword
            else:
                previous = len(self.commands)
                self._read_command()
                self._redirect(previous, input=PIPE if is_piped else "")
                is_piped = False
        return ""

    def _read_command(self) -> None:
        first, keyword = len(self.commands), self._peek_keyword()
        if function := self._take(_FUNCTION):
            self._read_command()
            for command in self.commands[first:]:
                command.function = command.function or function[1] or function[2]
            return
        if self._text.startswith("((", self._position):
            self._skip_brackets("(", ")")
        elif self._take_text("("):
            self.read_list([")"])
        elif keyword in _ENDS:
            self._position += len(keyword)
            self.read_list([_ENDS[keyword]])
        elif keyword in ("for", "select"):
            self._read_loop(keyword)
        elif keyword == "case":
            self._read_case()
        elif not self._take(_TEST):
            self._read_simple_command()
            return
        rest = self._read_words()
        self._redirect(first, input=rest.input, output=rest.output)

    def _read_simple_command(self) -> None:
        command = self._read_words()
        while command.words and (assignment := _ASSIGNMENT.fullmatch(command.words[0])):
            command.assignments[assignment[1]] = assignment[2]
            del command.words[0]
        self.commands.append(command)

    def _read_loop(self, keyword: str) -> None:
        self._read_words()
        if keyword == "select":
            self.commands.append(Command([keyword]))
        self.read_list(["done"])

    def _read_case(self) -> None:
        first, alternatives = len(self.commands), []
        for _ in ("case", "subject", "in"):
            self._skip_blanks()
            self._read_word()
        while patterns := self._read_patterns():
            start = len(self.commands)
            end = self.read_list(_BRANCH_ENDS)
            alternatives += patterns
            for command in self.commands[start:]:
                command.branch = tuple(patterns)
            if end == "esac":
                break
        for command in self.commands[first:]:
            command.alternatives = tuple(alternatives)

    def _read_patterns(self) -> list[str]:
        """Return the patterns of the next branch; none after the last."""
        patterns: list[str] = []
        while self._skip_blanks() and not self._take_text(")"):
            if not patterns and self._peek_keyword() == "esac":
                self._position += len("esac")
                break
            if not self._take_separator() and not self._take_text("("):
                patterns.append(self._read_word())
        return patterns

    def _read_words(self) -> Command:
        command = Command([])
        while self._skip_blanks() and not _SEPARATOR.match(self._text, self._position):
            redirection = self._take(_REDIRECTION)
            if not redirection:
                command.words.append(self._read_word())
                continue
            self._skip_blanks()
            stream, operator, target = redirection["stream"], redirection["operator"], self._read_word()
            if operator in ("<<", "<<-"):
                self._here_documents.append(target)
            if operator.startswith("<") and stream in ("", "0"):
                command.input = PIPE if operator.startswith("<<") else target
            elif operator != ">&" and stream in ("", "1", "&"):
                command.output = target
        return command

    def _read_word(self) -> str:
        """Read at least one character, unless the text has ended."""
        start, parts = self._position, []
        while self._position < len(self._text):
            if plain := self._take(_PLAIN):
                parts.append(plain[0])
            elif quoted := self._take(_SINGLE_QUOTED):
                parts.append(quoted[1] or quoted[2] or "")
            elif self._take_text('"'):
                parts.append(self._read_double_quoted())
            elif self._take_text("<(") or self._take_text(">("):
                parts.append(self._read_substitution())
            elif self._text[self._position] == "(":  # an array, a pattern, or the head of a counting loop
                parts.append(self._skip_brackets("(", ")"))
            elif self._text[self._position] in "\\`$":
                parts.append(self._read_expansion())
            else:
                break
        self._position = max(self._position, start + 1)
        return "".join(parts)

    def _read_double_quoted(self) -> str:
        parts = []
        while self._position < len(self._text) and not self._take_text('"'):
            plain = self._take(_PLAIN_IN_QUOTES)
            parts.append(plain[0] if plain else self._read_expansion())
        return "".join(parts)

    def _read_expansion(self) -> str:
        """Read what begins with a backslash, a backtick or a dollar sign."""
        if self._take_text("\\"):
            self._position += 1
            return self._text[self._position - 1 : self._position].strip("\n")
        if backticks := self._take(_BACKTICKS):
            first = len(self.commands)
            self.commands += parse_shell(backticks[1])
            self._redirect(first, output=PIPE)
            return UNKNOWN
        self._position += 1
        if self._text.startswith("((", self._position):
            self._skip_brackets("(", ")")
            return UNKNOWN
        if self._take_text("("):
            return self._read_substitution()
        return "$" + (self._skip_brackets("{", "}") if self._text.startswith("{", self._position) else "")

    def _read_substitution(self) -> str:
        first = len(self.commands)
        self.read_list([")"])
        self._redirect(first, output=PIPE)
        return UNKNOWN

    def _redirect(self, first: int, *, input: str = "", output: str = "") -> None:
        """Give the commands from the index `first` on this input and output, unless they have their own."""
        for command in self.commands[first:]:
            command.input, command.output = command.input or input, command.output or output

    def _skip_brackets(self, opening: str, closing: str) -> str:
        start, depth = self._position, 0
        while self._position < len(self._text):
            character = self._text[self._position]
            self._position += 1
            depth += (character == opening) - (character == closing)
            if not depth:
                break
        return self._text[start : self._position]

    def _take_separator(self) -> str:
        separator = self._take(_SEPARATOR)
        if separator and separator[0] == "\n":
            for last_line in self._here_documents:
                end = re.compile(rf"(?m)^\t*{re.escape(last_line)}$").search(self._text, self._position)
                self._position = end.end() if end else len(self._text)
            self._here_documents.clear()
        return separator[0] if separator else ""

    def _skip_blanks(self) -> bool:
        """Skip blanks and a comment, and return whether any text is left."""
        self._take(_BLANKS)
        return self._position < len(self._text)

    def _peek_keyword(self) -> str:
        keyword = _KEYWORD.match(self._text, self._position)
        return keyword[0] if keyword else ""

    def _take(self, pattern: re.Pattern[str]) -> re.Match[str] | None:
        if found := pattern.match(self._text, self._position):
            self._position = found.end()
        return found

    def _take_text(self, text: str) -> bool:
        is_next = self._text.startswith(text, self._position)
        self._position += len(text) * is_next
        return is_next
