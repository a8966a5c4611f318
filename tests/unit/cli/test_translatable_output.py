"""All printed and HTML text is translatable: it is a whole sentence with a catalogue key.

`message("...")` marks a sentence as a key, and `localized` or `translated` looks up its translation. A plain printer
does not translate, so it needs `print(localized(message("...")))`. A translating printer takes the message itself.
"""

import ast
import re
from collections.abc import Iterable, Iterator

import pytest
from jinja2 import Environment

from fakes import ROOT
from fakes.lint import parse, walk

PACKAGE = ROOT / "harness" / "swarmdrill"
TWO_ENGLISH_WORDS = re.compile(r"[A-Za-z]{2,},? [a-z]{2,}")
# Allowed exceptions: the message for a Python too old to load a catalogue, and a command.
ALLOWED_ENGLISH = ("swarmdrill needs Python ", "make setup:")
PLAIN_PRINTERS = ("print", "write_line", "write_sep")
TRANSLATING_PRINTERS = ("print_message", "print_to_stderr")


def callee_name(node: ast.AST) -> str:
    """Return `name` for a call of `name(...)` or `something.name(...)`, and "" for any other node."""
    match node:
        case ast.Call(func=ast.Name(id=name) | ast.Attribute(attr=name)):
            return name
    return ""


def untranslated_literals(node: ast.AST) -> Iterator[str]:
    """Yield the English literals in an expression that are not message keys. Message arguments count too."""
    if isinstance(node, ast.Constant) and isinstance(node.value, str) and TWO_ENGLISH_WORDS.search(node.value):
        yield node.value
    children: Iterable[ast.AST] = ast.iter_child_nodes(node)
    if isinstance(node, ast.Call) and callee_name(node) == "message":
        children = node.keywords  # skip the key, which is the positional argument
    for each in children:
        yield from untranslated_literals(each)


def concatenated_parts(node: ast.AST) -> list[ast.AST]:
    """Return the parts of an f-string or a concatenation."""
    match node:
        case ast.JoinedStr(values=values):
            return [piece for each in values for piece in concatenated_parts(each)]
        case ast.FormattedValue(value=value):
            return concatenated_parts(value)
        case ast.BinOp(op=ast.Add(), left=left, right=right):
            return [*concatenated_parts(left), *concatenated_parts(right)]
    return [node]


def find_untranslatable_output(source: str) -> Iterator[str]:
    """Yield the line number and the reason for each untranslatable output call in `source`."""
    for node in walk(parse(source)):
        if not isinstance(node, ast.Call):
            continue
        callee = callee_name(node)
        argument_pieces = [piece for each in node.args for piece in concatenated_parts(each)]
        has_message = any(callee_name(piece) == "message" for piece in argument_pieces)
        is_concatenated = len(argument_pieces) > len(node.args)
        if callee in (*PLAIN_PRINTERS, *TRANSLATING_PRINTERS):
            literals = [text for each in node.args for text in untranslated_literals(each)]
            if literals and literals[0] not in ALLOWED_ENGLISH:
                yield f"{node.lineno}: no key: {literals[0]}"
            elif has_message and callee in PLAIN_PRINTERS:
                yield f"{node.lineno}: printed without localized()"
            elif has_message and is_concatenated:
                yield f"{node.lineno}: put together from pieces"
        elif callee in ("localized", "translated") and has_message and is_concatenated:
            yield f"{node.lineno}: put together from pieces"


def untranslated_words(source: str) -> list[str]:
    """Return the words in an HTML template that are not wrapped in `message`."""
    # Drop Jinja's expressions, and then HTML's styles, scripts, tags and entities.
    page = "".join(text if kind == "data" else " " for _, kind, text in Environment(autoescape=True).lex(source))
    text = re.sub(r"(?s)<(style|script)\b.*?</\1>|<[^>]*>|&\w+;", " ", page)
    return [word for word in re.findall(r"\b[A-Za-z]{2,}\b", text) if word not in ("swarmdrill", "Docker", "GiB")]


def test_all_printed_text_has_a_translation_key() -> None:
    sources = {path.relative_to(PACKAGE): path.read_text(encoding="utf-8") for path in PACKAGE.rglob("*.py")}
    sources_with_output = {
        name: text for name, text in sources.items() if re.search(r"print[(_]|write_|base.languages", text)
    }
    problems = []
    for name, source in sources_with_output.items():
        problems += [f"{name}:{problem}" for problem in find_untranslatable_output(source)]
    assert problems == []


@pytest.mark.parametrize(
    "bad_code",
    [
        'print("no lab is up")',
        'terminal.write_line(f"{name} is up")',
        'print(localized("no lab is up"))',
        'print_message("no lab is up")',
        'print_to_stderr(message("the lab ") + message("is up"))',
        'print(message("no lab is up"))',
        'print(localized(message("the lab")) + " is up")',
        'print(localized(message("the lab ") + message("is up")))',
        'print(localized(message("the lab {state}", state="is up")))',
    ],
)
def test_check_detects_untranslatable_output(bad_code: str) -> None:
    assert len([*find_untranslatable_output(bad_code)]) == 1


def test_all_html_text_has_a_translation_key() -> None:
    words_by_page = {
        path.name: untranslated_words(path.read_text(encoding="utf-8")) for path in PACKAGE.rglob("page/*.html")
    }
    assert {name: words for name, words in words_by_page.items() if words} == {}


def test_check_detects_an_untranslatable_word_on_a_page() -> None:
    assert untranslated_words('<p class="soft">{{ message("Before") }} Planted</p>') == ["Planted"]
