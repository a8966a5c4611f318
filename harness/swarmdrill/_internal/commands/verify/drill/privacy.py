"""Keep a real backup's data and secrets out of every report.

Nobody can list what is secret in a real backup, so this module lists what is not: swarmdrill's own sentences, numbers,
and the names in the drill. Any other text that a lab returns goes only to the private log.
"""

import dataclasses
import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from enum import Enum
from pathlib import Path
from typing import Any, cast

from swarmdrill._internal.base import events, trace
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, Value, message
from swarmdrill._internal.base.private_log import append_entry, create_private_log
from swarmdrill._internal.commands.verify.drill.damage import DAMAGE_PHRASES
from swarmdrill._internal.judge.checks import CHECKS_BY_ID
from swarmdrill._internal.judge.reasons import Cause
from swarmdrill._internal.judge.recording import hmac_digest
from swarmdrill._internal.judge.task_errors import MISSING_IMAGE

# The fixed words in observations, which checks compare.
_VOCABULARY = (
    *("", "ready", "down", "unknown", "disconnected", "active", "pause", "drain", "reachable", "unreachable"),
    *("inactive", "pending", "locked", "error", "replicated", "global", "job"),
    *("services", "scheduling", "probes", "raft", "expectations", "data"),
    *CHECKS_BY_ID,
    *(each.value for each in Cause),
)
DAMAGED = message("the backup is damaged")
_WRONG_PASSWORD = message("the password or key is wrong")
# What reports say in place of a known error. The patterns cover restic, borg, gpg, age, openssl, tar, gzip and Docker.
_BACKUP_ERRORS = {
    r"wrong password|passphrase.* incorrect|incorrect passphrase|Bad session key|bad decrypt|no identity matched": (
        _WRONG_PASSWORD
    ),
    DAMAGE_PHRASES: DAMAGED,
    r"or no key found": _WRONG_PASSWORD,  # the rest of restic's error is masked if it contains the password
    r"no snapshot found": message("the repository has no such snapshot"),
}
_PARAPHRASES = {
    **_BACKUP_ERRORS,
    r"Is there a repository at": message("no repository was found"),
    MISSING_IMAGE.pattern: message("its image is missing"),
    r"no suitable node": message("no node is suitable"),
    r"bind source path does not exist": message("a bind mount's path is missing"),
    r"non-zero exit": message("its program exited with an error"),
    r"unhealthy container": message("its health check has not passed"),
    r"^another answer|returned unexpected output": message("the response is not the expected one"),
    r"^status 5\d\d": message("the response is a server error"),
    r"^status [34]\d\d": message("the response has another status"),
    r"Connection refused": message("a connection was refused"),
    r"command not found": message("a command is missing"),
}


def paraphrase_error(text: str) -> Message:
    """Return swarmdrill's own words for a known error in `text`; empty if there is none."""
    return next((words for pattern, words in _PARAPHRASES.items() if re.search(pattern, text)), NO_MESSAGE)


def shows_unusable_backup(text: str) -> bool:
    """Return whether `text` has an error that no difference between the lab and production could cause."""
    return any(re.search(pattern, text) for pattern in _BACKUP_ERRORS)


class Concealer:
    """Removes from messages and observations all text that has not been declared public."""

    def __init__(self, public_texts: Iterable[str] = ()) -> None:
        self._public = {*_VOCABULARY, *public_texts}

    def declare_public(self, *values: Value) -> None:
        """Allow these texts to appear in reports. For a message, allow its arguments."""
        for value in values:
            if isinstance(value, Message):
                self.declare_public(*value.args.values())
            elif isinstance(value, tuple):
                self.declare_public(*value)
            elif isinstance(value, str):
                self._public.add(value)

    def conceal_text(self, text: str) -> Message:
        """Return a message whose private arguments are replaced by a paraphrase or a pointer to the private log."""
        if isinstance(text, Message):  # its `key` is swarmdrill's own sentence, so only arguments can be private
            args = {name: self._conceal_argument(value) for name, value in text.args.items()}
            return Message(text.key, args, text.kind)
        return message("{text}", text=self._conceal_argument(text))

    def _conceal_argument(self, value: Value) -> Value:
        if isinstance(value, Message):
            return self.conceal_text(value)
        if isinstance(value, tuple):
            return tuple(map(self._conceal_argument, value))
        if isinstance(value, str) and value not in self._public:
            return paraphrase_error(value) or message("(see the private log)")
        return value

    def conceal_record[T](self, record: T) -> T:
        """Copy nested dataclasses, replacing each private string by a paraphrase or its HMAC. Equal ids stay equal."""
        return cast(T, self._conceal_field(record))

    def _conceal_field(self, value: Any) -> Any:
        if value is None or isinstance(value, Enum | int | float):
            return value
        if isinstance(value, Message):
            return self.conceal_text(value)
        if isinstance(value, str):
            return value if value in self._public else (paraphrase_error(value) or hmac_digest(value))
        if isinstance(value, Mapping):
            return {key if key in self._public else hmac_digest(key): self._conceal_field(value[key]) for key in value}
        if isinstance(value, tuple | list | frozenset):
            return type(value)(map(self._conceal_field, value))
        fields = (each.name for each in dataclasses.fields(value))  # anything else must be a dataclass
        return dataclasses.replace(value, **{name: self._conceal_field(getattr(value, name)) for name in fields})

    def conceal_event(self, event: events.Event) -> events.Event | None:
        """Return what reports may show of an event: the progress of steps and waits, and nothing else."""
        if isinstance(event, events.ScenarioStarted | events.ScenarioFinished | events.StepStarted):
            return event
        if isinstance(event, events.StepFinished):
            return dataclasses.replace(event, error=self.conceal_text(event.error))
        if isinstance(event, events.Waiting):
            return dataclasses.replace(event, what=self.conceal_text(event.what), why=self.conceal_text(event.why))
        if isinstance(event, events.Notice):
            return dataclasses.replace(event, text=self.conceal_text(event.text))
        return None


class PrivateLog:
    """A file that only its owner can read, for the output of everything that touches a real backup."""

    def __init__(self, state_dir: Path, concealer: Concealer) -> None:
        self.path, self.concealer = create_private_log(state_dir, kind="verify"), concealer
        self._is_diverting = False

    def write(self, title: str, text: str = "") -> None:
        append_entry(self.path, title, text)

    @contextmanager
    def filtering_events(self) -> Iterator[None]:
        """Filter the events of all threads within the block. They pass unchanged until `start_diverting`."""
        earlier_log = trace.TRACE.private_log
        trace.TRACE.filter, trace.TRACE.private_log = self._divert, self.write
        try:
            yield
        finally:
            trace.TRACE.filter, trace.TRACE.private_log = None, earlier_log

    def start_diverting(self) -> None:
        """Start logging events here and concealing them in reports. Call before secrets or the backup enter the lab."""
        assert trace.TRACE.filter == self._divert, "the session runs within `filtering_events`"
        self._is_diverting = True

    def _divert(self, event: events.Event) -> events.Event | None:
        if not self._is_diverting:
            return event
        if isinstance(event, events.CommandFinished) and not event.polling:
            self.write(f"{event.machine}$ {event.command} (exit {event.exit_status})", event.stdout + event.stderr)
        elif isinstance(event, events.Observation):
            self.write(event.title, event.text)
        elif isinstance(event, events.StepFinished) and event.error:
            self.write(event.title, event.error)
        return self.concealer.conceal_event(event)  # what reports get instead; None drops the event
