"""Formatting, serialization and redaction of messages.

A `Message` is an English string that also keeps its template (`key`) and arguments, so that it can be translated.
"""

import copy
import json
import pickle
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path

import pytest

from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import (
    NO_MESSAGE,
    Message,
    as_message,
    fill_template,
    from_record,
    join_messages,
    message,
    message_from_error,
    placeholders,
    quoted,
    summarize_error,
)

SECRET = f"SWMTKN-1-{'a1' * 25}-{'b2' * 12}"


@dataclass(frozen=True)
class Machine:
    name: str


MANAGER1, MANAGER2, MANAGER3 = (Machine(f"manager{number}") for number in (1, 2, 3))


class Word(StrEnum):
    DOWN = message("down")


# Each case is a message and the sentence that it must give.
SENTENCES = {
    "plain": (message("form the swarm"), "form the swarm"),
    "text": (message("create config {name}", name="a b"), "create config a b"),
    "named": (message("kill the engine of {machine}", machine=MANAGER1), "kill the engine of manager1"),
    "one": (message("kill the engines of {machines}", machines=[MANAGER1]), "kill the engines of manager1"),
    "list": (
        message("kill the engines of {machines}", machines=(MANAGER1, MANAGER2, MANAGER3)),
        "kill the engines of manager1, manager2 and manager3",
    ),
    # The format `,` joins a list with commas only, and `lines` with line breaks.
    "commas": (message("reboot {machines:,}", machines=[MANAGER1, MANAGER2]), "reboot manager1, manager2"),
    "lines": (message("{each:lines}", each=["a", "b"]), "a\nb"),
    "empty list": (message("left: {names:,}", names=[]), "left: none"),
    "instead of a list": (message("left: {names:,}", names=message("nothing")), "left: nothing"),
    "number": (message("{seconds:.1f} s, {times} times", seconds=1.26, times=3), "1.3 s, 3 times"),
    "path": (message("{path} is gone", path=Path("/a/b")), "/a/b is gone"),
    "braces": (message("no {{ {name}", name="{x}"), "no { {x}"),
    # `quoted` wraps outside text, whose braces are not placeholders.
    "quoted": (quoted("Error: {x}"), "Error: {x}"),
    "nested": (
        message("wait until {what}", what=message("{machine} leads", machine=MANAGER2)),
        "wait until manager2 leads",
    ),
    "joined": (join_messages([message("{machine} leads", machine=MANAGER1), "x"]), "manager1 leads; x"),
    "error": (
        message("no swarm: {problem}", problem=LabBroken(message("{m} is gone", m=MANAGER1))),
        "no swarm: manager1 is gone",
    ),
}


class TestMessage:
    @pytest.mark.parametrize("name", SENTENCES)
    def test_text_is_the_key_filled_with_the_arguments(self, name: str) -> None:
        original, sentence = SENTENCES[name]
        assert original == sentence
        assert fill_template(original.key, original.args) == sentence

    @pytest.mark.parametrize("name", SENTENCES)
    def test_round_trips_through_json(self, name: str) -> None:
        original, sentence = SENTENCES[name]
        restored = from_record(json.loads(json.dumps(original.record())))
        assert restored == sentence
        assert restored.key == original.key
        assert restored.args == original.args

    @pytest.mark.parametrize(
        "duplicate",
        [copy.copy, copy.deepcopy, lambda m: pickle.loads(pickle.dumps(m))],
        ids=["copy", "deepcopy", "pickle"],
    )
    @pytest.mark.parametrize("name", SENTENCES)
    def test_copy_keeps_key_and_arguments(self, name: str, duplicate) -> None:
        original, _ = SENTENCES[name]
        restored = duplicate(original)
        assert restored == original
        assert restored.key == original.key
        assert restored.args == original.args

    def test_arguments_keep_their_types(self) -> None:
        """Numbers, strings and messages stay as they are. A list becomes a tuple, and a machine its name."""
        sentence = message("{a} {b} {c} {d} {e}", a=1, b=0.5, c="x", d=[MANAGER1, "y"], e=message("z"))
        assert sentence.args == {"a": 1, "b": 0.5, "c": "x", "d": ("manager1", "y"), "e": message("z")}
        assert isinstance(sentence.args["e"], Message)

    def test_list_argument_works_in_a_translation(self) -> None:
        sentence = message("kill the engines of {machines:,}", machines=[MANAGER1, MANAGER2])
        assert fill_template("die Engines von {machines:,} beenden", sentence.args) == (
            "die Engines von manager1, manager2 beenden"
        )

    def test_string_operations_return_plain_text(self) -> None:
        sentence = message("form the swarm")
        for composed in (f"{sentence}!", sentence + "!", sentence.upper(), str(sentence)):
            assert type(composed) is str

    def test_a_plain_text_has_no_key_and_is_refused(self) -> None:
        with pytest.raises(TypeError, match=r"a plain text has no key: write message\('x is down'\)"):
            as_message("x is down")  # type: ignore[arg-type]

    def test_as_message_returns_a_message_unchanged(self) -> None:
        original, _ = SENTENCES["list"]
        assert as_message(original) is original

    def test_enum_member_becomes_a_message(self) -> None:
        assert as_message(Word.DOWN).record() == {"key": "down", "args": {}}
        assert message("it is {word}", word=Word.DOWN).args["word"] == as_message(Word.DOWN)

    def test_empty_message_is_false(self) -> None:
        assert not NO_MESSAGE

    def test_joining_no_messages_gives_the_fallback(self) -> None:
        assert join_messages([], if_empty=message("nothing")) == "nothing"


class TestMistakes:
    def test_placeholder_without_an_argument_raises(self) -> None:
        with pytest.raises(KeyError, match="machine"):
            message("kill {machine}")

    def test_argument_without_a_placeholder_raises(self) -> None:
        with pytest.raises(ValueError, match=r"no placeholder for machines in 'kill \{machine\}'"):
            message("kill {machine}", machine=MANAGER1, machines=MANAGER2)

    def test_unsupported_argument_type_raises(self) -> None:
        with pytest.raises(TypeError, match="unsupported message argument"):
            message("{x}", x=object())

    def test_placeholders_ignores_formats_and_escaped_braces(self) -> None:
        assert placeholders("{a:.1f} {b:;} {{c}}") == {"a", "b"}


class TestErrors:
    def test_own_error_is_shown_by_its_message(self) -> None:
        problem = ConditionNotMet(message("{machine} is down", machine=MANAGER1), "  manager2 says no leader")
        assert str(problem) == "manager1 is down\n  manager2 says no leader"
        assert message_from_error(problem) == str(problem)
        assert summarize_error(problem).record() == {"key": "{machine} is down", "args": {"machine": "manager1"}}

    @pytest.mark.parametrize(
        ("problem", "line"),
        [(ValueError(), "ValueError"), (ValueError("\n a\nb"), "a"), (OSError("x {y}"), "x {y}")],
        ids=["no text", "several lines", "braces"],
    )
    def test_foreign_error_is_shown_by_its_first_line(self, problem: Exception, line: str) -> None:
        assert summarize_error(problem).record() == {"key": "{text}", "args": {"text": line}}

    def test_error_without_text_is_shown_by_its_type(self) -> None:
        assert message("no login: {problem}", problem=TimeoutError()) == "no login: TimeoutError"


class TestRedaction:
    def test_arguments_are_redacted(self) -> None:
        sentence = message("{a} {b} {c}", a=SECRET, b=[SECRET, "x"], c=message("join with {token}", token=SECRET))
        clean = sentence.redacted()
        assert SECRET not in json.dumps(clean.record())
        assert clean == "SWMTKN-[redacted] SWMTKN-[redacted] and x join with SWMTKN-[redacted]"
        assert fill_template(clean.key, clean.args) == clean

    def test_key_is_redacted(self) -> None:
        assert SECRET not in Message(SECRET, {}).redacted().key


def test_a_name_is_one_printable_line_but_other_text_keeps_its_lines() -> None:
    text = message("{services:,}: {output}", services=["we\nb\x1b[2J", "店\u3000舗"], output="one\ntwo")
    assert text == "we\\nb\\x1b[2J, 店\u3000舗: one\ntwo"
