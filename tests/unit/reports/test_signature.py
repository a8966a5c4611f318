"""Signing certificates, detecting changes, and compatibility with other tools for DSSE signature envelopes."""

import hashlib
import json
import random
from base64 import b64decode
from collections.abc import Callable
from pathlib import Path

import pytest
from securesystemslib.dsse import Envelope
from securesystemslib.signer import CryptoSigner, SSlibKey

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.reports import signature

CERTIFICATE = (
    json.dumps({"format": signature.CERTIFICATE_PREDICATE, "name": "é", "verdict": "restores"}, indent=2).encode()
    + b"\n"
)
MUTATION_COUNT = 10_000
URL_SAFE = bytes.maketrans(b"+/", b"-_")


@pytest.fixture(scope="module")
def key(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Generate a key pair, and return the path of its private key."""
    private = tmp_path_factory.mktemp("keys") / "key"
    signature.generate_key_pair(private)
    return private


@pytest.fixture(scope="module")
def envelope(key: Path) -> bytes:
    """Return `CERTIFICATE` in a signed envelope."""
    return signature.sign_envelope(
        json.loads(CERTIFICATE), {"certificate.json": CERTIFICATE}, signature.read_private_key(key)
    )


def public_key_for(key: Path) -> signature.Ed25519PublicKey:
    return signature.read_public_key(Path(f"{key}.pub"))


def test_envelope_returns_the_signed_statement(key: Path, envelope: bytes) -> None:
    statement = signature.verify_envelope(envelope, public_key_for(key))
    assert statement.certificate == json.loads(CERTIFICATE)
    assert statement.digests == {"certificate.json": hashlib.sha256(CERTIFICATE).hexdigest()}
    assert statement.key_id == signature.key_id(public_key_for(key))
    assert key.stat().st_mode & 0o777 == 0o600


def test_envelope_with_any_changed_byte_is_rejected(key: Path, envelope: bytes) -> None:
    """This includes base64's unused bits. Only the final newline and the choice of base64 alphabet may differ."""
    public_key, rng = public_key_for(key), random.Random(1)
    for _ in range(MUTATION_COUNT):
        changed = bytearray(envelope)
        position = rng.randrange(len(envelope) - 1)  # any byte but the final newline
        changed[position] ^= rng.randrange(1, 256)
        # Only the base64 alphabet changed, which is allowed.
        if changed.translate(URL_SAFE) == envelope.translate(URL_SAFE):
            continue
        with pytest.raises(signature.NotAuthentic):
            signature.verify_envelope(bytes(changed), public_key)


@pytest.mark.parametrize(
    "change",
    [
        pytest.param(lambda text: b'{"payload":"e30=",' + text[1:], id="duplicate key"),
        pytest.param(lambda text: text.replace(b'"signatures":', b'"signatures":[],"old":'), id="no signature"),
        pytest.param(lambda text: text.replace(b'"payload":"', b'"payload":"!'), id="invalid base64"),
        pytest.param(lambda text: text[: len(text) // 2], id="truncated"),
        pytest.param(lambda _: b"[]\n", id="not an object"),
        pytest.param(lambda _: b'{"payload":"","payloadType":"","signatures":[]}\n', id="empty fields"),
        pytest.param(lambda _: b"[" * 100_000, id="deeply nested"),
    ],
)
def test_a_malformed_envelope_is_refused(key: Path, envelope: bytes, change: Callable[[bytes], bytes]) -> None:
    with pytest.raises(signature.NotAuthentic):
        signature.verify_envelope(change(envelope), public_key_for(key))


def test_an_envelope_may_be_reformatted_with_url_safe_base64(key: Path) -> None:
    # These characters encode to `+` and `/`, which URL-safe base64 replaces.
    envelope = signature.sign_envelope({"name": "???~~~"}, {}, signature.read_private_key(key))
    document = json.loads(envelope)
    for holder, name in ((document, "payload"), (document["signatures"][0], "sig")):
        holder[name] = holder[name].encode().translate(URL_SAFE).decode().rstrip("=")
    assert {"-", "_"} <= set(document["payload"])
    reformatted = json.dumps(document, indent=2).encode()
    assert signature.verify_envelope(reformatted, public_key_for(key)).certificate == {"name": "???~~~"}


def test_co_signed_envelope_verifies_with_each_key_until_its_payload_changes(
    key: Path, envelope: bytes, tmp_path: Path
) -> None:
    auditor = tmp_path / "auditor"
    signature.generate_key_pair(auditor)
    auditor_key = public_key_for(auditor)
    dsse_envelope = Envelope.from_dict(json.loads(envelope))
    signer = CryptoSigner(
        signature.read_private_key(auditor), SSlibKey.from_crypto(auditor_key, signature.key_id(auditor_key))
    )
    dsse_envelope.sign(signer)
    for each in (public_key_for(key), auditor_key):
        statement = signature.verify_envelope(json.dumps(dsse_envelope.to_dict()).encode(), each)
        assert statement.key_id == signature.key_id(each)
    # The auditor signs a changed payload, for which the first key's signature is no longer valid.
    dsse_envelope.payload = dsse_envelope.payload.replace(b"restores", b"unknown")
    dsse_envelope.sign(signer)
    with pytest.raises(signature.NotAuthentic, match="does not match"):
        signature.verify_envelope(json.dumps(dsse_envelope.to_dict()).encode(), public_key_for(key))


def test_signature_of_another_key_is_rejected(tmp_path: Path, envelope: bytes) -> None:
    signature.generate_key_pair(tmp_path / "other")
    with pytest.raises(signature.NotAuthentic, match="signed with another key"):
        signature.verify_envelope(envelope, public_key_for(tmp_path / "other"))


def test_existing_key_is_not_overwritten(key: Path) -> None:
    with pytest.raises(UsageProblem, match="already exists"):
        signature.generate_key_pair(key)


def test_securesystemslib_verifies_the_envelope(key: Path, envelope: bytes) -> None:
    document = json.loads(envelope)
    dsse_envelope = Envelope.from_dict(document)
    their_key = SSlibKey.from_crypto(public_key_for(key), keyid=signature.key_id(public_key_for(key)))
    assert dsse_envelope.verify([their_key], threshold=1)
    assert json.loads(dsse_envelope.payload)["_type"] == signature.STATEMENT_TYPE
    assert b64decode(document["payload"]) == dsse_envelope.payload


def test_key_in_an_existing_directory_keeps_its_gitignore(tmp_path: Path) -> None:
    """Only a new directory gets a .gitignore."""
    directory = tmp_path / "keys"
    directory.mkdir()
    (directory / ".gitignore").write_text("*.log\n", encoding="utf-8")
    signature.generate_key_pair(directory / "ops.key")
    assert (directory / ".gitignore").read_text(encoding="utf-8") == "*.log\n"
    signature.generate_key_pair(tmp_path / "new" / "ops.key")
    assert (tmp_path / "new" / ".gitignore").read_text(encoding="utf-8") == "*\n"
