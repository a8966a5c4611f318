"""Recognise backup formats that need another program first, and show the command that works."""

import re
import shlex

from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said

# Format, its signature, and the command that writes the archive to standard output.
_ENCRYPTED = (
    ("age", rb"age-encryption\.org/|-----BEGIN AGE ENCRYPTED", "age -d -i KEY {}"),
    ("OpenSSL", rb"Salted__|U2FsdGVkX1", "openssl enc -d -CIPHER -pbkdf2 -in {}"),
    # A session key packet: tag, length, version.
    ("GnuPG", rb"-----BEGIN PGP MESSAGE|[\x84\x85\x8c\xc1\xc3].{1,2}[\x03-\x06]", "gpg -d {}"),
)
_UNSUPPORTED = (
    ("7z", rb"7z\xbc\xaf\x27\x1c", "bsdtar -cf - @{}"),
    ("RAR", rb"Rar!\x1a\x07", "bsdtar -cf - @{}"),
    ("LZ4", rb"\x04\x22\x4d\x18", "lz4 -dc {}"),
    ("lzip", rb"LZIP", "lzip -dc {}"),
    ("lzop", rb"\x89LZO", "lzop -dc {}"),
)


class UnsupportedFormat(UsageProblem):
    """The backup could not be checked, which does not mean that it is damaged."""


def unsupported(file: str, header: bytes) -> UnsupportedFormat | None:
    """Return the error for a file that starts with `header`, or None if the format is not recognised."""
    for entry in (*_ENCRYPTED, *_UNSUPPORTED):
        name, signature, command = entry
        if re.match(signature, header, re.DOTALL):
            pipe = f"{command.format(shlex.quote(file))} | swarmdrill inspect -"
            return UnsupportedFormat(
                said("{file} is encrypted ({name}). Decrypt it first: {pipe}", file=file, name=name, pipe=pipe)
                if entry in _ENCRYPTED
                else said("{file}: {name} is not supported. Convert it first: {pipe}", file=file, name=name, pipe=pipe)
            )
    return None
