"""Hide fingerprints and the names of tables and directories in a result, but keep them comparable between nights.

A table can be named after a customer, and a plain hash of a small one would confirm a guess at its rows.
"""

import base64
import hmac
from dataclasses import replace

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.ciphers.aead import AESSIV

from swarmdrill._internal.commands.verify.history.records import Part, StoreSize

_FINGERPRINT_DIGITS = 16


class Seal:
    """Uses secrets that are derived from the signing key, so only results with the same key can be compared."""

    def __init__(self, key: Ed25519PrivateKey) -> None:
        secret = key.private_bytes_raw()
        self._names = AESSIV(hmac.digest(secret, b"swarmdrill part names", "sha256"))  # it needs no nonce
        self._fingerprint_key = hmac.digest(secret, b"swarmdrill fingerprints", "sha256")

    def apply(self, store: StoreSize) -> StoreSize:
        fingerprints = tuple(map(self._seal_fingerprint, store.fingerprints))
        directories = {self._seal_name(name): amount for name, amount in store.directories.items()}
        store = replace(store, fingerprints=fingerprints, directories=dict(sorted(directories.items())))
        if store.parts is None:
            return store
        parts = {self._seal_name(name): self._seal_part(part) for name, part in store.parts.items()}
        return replace(store, parts=dict(sorted(parts.items())))

    def open_name(self, sealed_name: str) -> str:
        return self._names.decrypt(base64.b64decode(sealed_name), None).decode()

    def _seal_part(self, part: Part) -> Part:
        return replace(
            part,
            fingerprint=self._seal_fingerprint(part.fingerprint),
            family=part.family and self._seal_fingerprint(part.family),
            merged_name=part.merged_name and self._seal_name(part.merged_name),
        )

    def _seal_name(self, name: str) -> str:
        return base64.b64encode(self._names.encrypt(name.encode(errors="backslashreplace"), None)).decode()

    def _seal_fingerprint(self, fingerprint: str) -> str:
        text = fingerprint.encode(errors="backslashreplace")
        return hmac.new(self._fingerprint_key, text, "sha256").hexdigest()[:_FINGERPRINT_DIGITS]
