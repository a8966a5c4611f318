"""Hide table names and fingerprints from those who read a result, but keep them comparable between nights.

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
        store = replace(store, fingerprints=tuple(map(self._seal_fingerprint, store.fingerprints)))
        if store.parts is None:
            return store
        parts = {}
        for name, part in store.parts.items():
            sealed_name = self._names.encrypt(name.encode(errors="backslashreplace"), None)
            parts[base64.b64encode(sealed_name).decode()] = Part(part.rows, self._seal_fingerprint(part.fingerprint))
        return replace(store, parts=dict(sorted(parts.items())))

    def open_name(self, sealed_name: str) -> str:
        return self._names.decrypt(base64.b64decode(sealed_name), None).decode()

    def _seal_fingerprint(self, fingerprint: str) -> str:
        return hmac.new(self._fingerprint_key, fingerprint.encode(), "sha256").hexdigest()[:_FINGERPRINT_DIGITS]
