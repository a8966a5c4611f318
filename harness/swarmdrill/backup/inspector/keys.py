"""What opens a manager's log: its keys, which lie in the headers of its private key, and perhaps the unlock key.

The formats are SwarmKit's: manager/deks.go has the headers, manager/encryption what is sealed.
"""

import re
from base64 import b64decode, urlsafe_b64encode
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from enum import IntEnum
from functools import lru_cache

from cryptography.fernet import Fernet, InvalidToken
from nacl.exceptions import CryptoError
from nacl.secret import SecretBox

from swarmdrill.backup.protobuf import parse

_PREFIX = "SWMKEY-1-"
_HEADER = re.compile(r"^(?P<name>[\w-]+): *(?P<value>\S*) *$", re.MULTILINE)
# The pending one is new: what was written since a rotation began is sealed with it.
_HEADERS = ("raft-dek", "raft-dek-pending")


class Cipher(IntEnum):
    """How a record is sealed (types.proto, MaybeEncryptedRecord)."""

    NONE = 0
    SECRETBOX = 1
    FERNET = 2


class Sealed(ValueError):
    """None of the keys opens it."""


class NoUnlockKey(ValueError):
    """This is no unlock key, or not that of this backup."""


@dataclass(frozen=True)
class Keyring:
    """The keys that a log is sealed with, none where they are locked up themselves; nobody sees them.

    `unlock_key` is what opened them, where they are locked.
    """

    keys: tuple[bytes, ...] = field(default=(), repr=False)
    is_locked: bool = False
    unlock_key: bytes = field(default=b"", repr=False)

    def open(self, record: bytes) -> bytes:
        """What was sealed. Raises Sealed where no key fits, NoMessage where `record` is none."""
        stored = parse("MaybeEncryptedRecord", record)
        cipher, sealed, nonce = stored.algorithm, stored.data, stored.nonce
        if cipher == Cipher.NONE:
            return bytes(sealed)
        for key in self.keys:
            try:
                if cipher == Cipher.SECRETBOX:
                    return _secret_box(key).decrypt(sealed, nonce)
                if cipher == Cipher.FERNET:
                    return Fernet(urlsafe_b64encode(key)).decrypt(sealed)
            except (CryptoError, InvalidToken, ValueError):
                continue
        raise Sealed("no key in this backup decrypts it")


# A log is opened with one key, entry by entry.
_secret_box = lru_cache(maxsize=8)(SecretBox)


def in_text(text: str) -> tuple[str, ...]:
    """The unlock keys in a text, such as all that `docker swarm unlock-key` prints; each word where there are none."""
    return tuple(re.findall(rf"{_PREFIX}[A-Za-z0-9+/=]*", text) or text.split())


def unlocking(text: str) -> bytes:
    """The key that an unlock key stands for, as `docker swarm unlock-key` prints it. Raises NoUnlockKey."""
    digits = text.strip()
    try:
        if digits.startswith(_PREFIX):
            digits = digits.removeprefix(_PREFIX)
            key = b64decode(digits + "=" * (-len(digits) % 4), validate=True)
            if len(key) == SecretBox.KEY_SIZE:
                return key
    except ValueError:
        pass
    raise NoUnlockKey("invalid unlock key: expected SWMKEY-1- followed by 43 characters")


def read_keys(private_key: bytes, unlock_keys: Sequence[bytes] = ()) -> Keyring:
    """The keys in the headers of a node's private key; without any, that of a worker.

    Raises NoUnlockKey where they are locked and none of `unlock_keys` opens them; without any they stay locked.
    """
    headers = {found["name"]: found["value"] for found in _HEADER.finditer(private_key.decode(errors="replace"))}
    sealed = [headers[name] for name in _HEADERS if name in headers]
    try:
        records = [b64decode(value, validate=True) for value in sealed]
        if not any(parse("MaybeEncryptedRecord", record).algorithm for record in records):
            return Keyring(_opened(records, Keyring()))
        if not unlock_keys:
            return Keyring(is_locked=True)
        for key in unlock_keys:
            with suppress(Sealed):
                return Keyring(_opened(records, Keyring((key,))), is_locked=True, unlock_key=key)
    except ValueError:  # it is damaged, and what it should have opened stays closed
        return Keyring()
    raise NoUnlockKey("the unlock key does not match this backup")


def _opened(records: Sequence[bytes], ring: Keyring) -> tuple[bytes, ...]:
    keys = (ring.open(record) for record in records)
    return tuple(key for key in keys if len(key) == SecretBox.KEY_SIZE)
