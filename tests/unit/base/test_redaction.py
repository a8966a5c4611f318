"""A swarm's secrets are redacted in every encoding, and other text is left unchanged."""

import base64
import json
import textwrap
import urllib.parse
from pathlib import Path

import pytest
from hypothesis import given, settings, strategies as st

from swarmdrill._internal.base.redaction import redact, redact_files

TOKEN = f"SWMTKN-1-{'3f' * 25}-{'9k2' * 8}z"
FIPS_TOKEN = f"SWMTKN-2-1-{'3f' * 25}-{'9k2' * 8}z"
UNLOCK_KEY = f"SWMKEY-1-{'Zx9/+' * 8}Ab0"
BODY = "MHcCAQEEIBv5" * 5
PRIVATE_KEY_TYPES = ("EC PRIVATE KEY", "RSA PRIVATE KEY", "PRIVATE KEY", "ENCRYPTED PRIVATE KEY", "OPENSSH PRIVATE KEY")


def pem(kind: str = "EC PRIVATE KEY", body: str = BODY) -> str:
    lines = [body[i : i + 16] for i in range(0, len(body), 16)]
    return "\n".join([f"-----BEGIN {kind}-----", *lines, f"-----END {kind}-----"])


# The format of swarmkit's swarm-node.key, with headers inside the armour.
PEM_WITH_HEADERS = pem().replace("KEY-----\n", "KEY-----\nkek-version: 0\nraft-dek: CiBhYmM\n\n", 1)
# Fragments of the tokens, the unlock key, the private key's body and its raft-dek header.
SECRET_PARTS = ("9k2", "Zx9", "MHcC", "AQEE", "CiBhYmM")


def leaked_parts(text: str) -> list[str]:
    """Return the parts of the test's secrets that occur in the text."""
    return [part for part in SECRET_PARTS if part in text]


class TestSecrets:
    @pytest.mark.parametrize(
        "text",
        [
            pytest.param(TOKEN, id="join token"),
            pytest.param(FIPS_TOKEN, id="join token of version 2, which has one field more"),
            pytest.param(TOKEN[:-10], id="join token cut off in its secret"),
            pytest.param(f"docker swarm join --token {TOKEN} 10.0.0.1:2377", id="in a command"),
            pytest.param(json.dumps({"Manager": TOKEN, "Worker": FIPS_TOKEN}), id="in JSON"),
            pytest.param(UNLOCK_KEY, id="unlock key"),
            pytest.param(f"{UNLOCK_KEY}==", id="unlock key with padding"),
            *(pytest.param(pem(kind), id=kind) for kind in PRIVATE_KEY_TYPES),
            pytest.param(PEM_WITH_HEADERS, id="headers of swarmkit"),
            pytest.param(pem().replace("\n", "\r\n"), id="lines of Windows"),
            pytest.param(pem()[:100], id="truncated in the body"),
            pytest.param(pem().removesuffix("-----"), id="truncated in the last line"),
            pytest.param(json.dumps({"key": pem()}), id="newlines escaped as in JSON"),
            pytest.param(json.dumps(json.dumps({"key": pem()})), id="newlines escaped twice"),
            pytest.param("\n".join(f"manager1 | {line}" for line in pem().splitlines()), id="each line prefixed"),
            pytest.param(pem().replace("\n", " "), id="on one line"),
            *(
                pytest.param(
                    f"{secret[:position]}{line_break}{secret[position:]}",
                    id=f"{secret[:6]} broken at {position} by {line_break!r}",
                )
                for secret in (TOKEN, FIPS_TOKEN, UNLOCK_KEY)
                # Near the start, in the middle and near the end.
                for position in (15, 40, len(secret) - 3)
                for line_break in ("\n", "\r\n    ", "\\n")
            ),
            pytest.param(UNLOCK_KEY.replace("/", "\\/"), id="key as PHP's JSON has it"),
            pytest.param(urllib.parse.quote(UNLOCK_KEY, safe=""), id="key in a URL"),
            pytest.param(urllib.parse.quote(pem(), safe=""), id="private key in a URL"),
            *(
                pytest.param(secret.replace("-", dash), id=f"{secret[:9]} with {dash}")
                for secret in (TOKEN, UNLOCK_KEY, pem())
                for dash in ("&#45;", "&#x2d;", "%2D", "\\u002d")
            ),
        ],
    )
    def test_secret_is_redacted(self, text: str) -> None:
        assert leaked_parts(text), "nothing was planted"
        cleaned = redact(f"before {text} ")
        assert leaked_parts(cleaned) == []
        assert cleaned.startswith("before ")
        assert "[redacted]" in cleaned

    @pytest.mark.parametrize("before", ["", "a", "ab", "key: "])
    @pytest.mark.parametrize("secret", [pem(), PEM_WITH_HEADERS, TOKEN, UNLOCK_KEY], ids=lambda secret: secret[:12])
    @pytest.mark.parametrize("wrap", ["", "\n", "\\n"])
    def test_base64_of_a_secret_is_redacted(self, secret: str, before: str, wrap: str) -> None:
        """`before` shifts the secret within base64's groups of three bytes. `wrap` separates the encoded lines."""
        encoded = base64.b64encode((before + secret).encode()).decode()
        if wrap:
            encoded = wrap.join(textwrap.wrap(encoded, 64))
        assert redact(f"Data: {encoded}, more") == "Data: [base64 of a secret, redacted], more"
        # A path consists of base64 characters too, so it may be redacted along with the secret.
        assert redact(f"/path/{encoded} more").endswith("[base64 of a secret, redacted] more")

    @pytest.mark.parametrize("line_break", [" ", "\n    ", "\\n"])
    def test_the_gossip_keys_in_an_engines_log_are_replaced(self, line_break: str) -> None:
        line = f"BindPort:0 Keys:[[61 74 197] [166 109{line_break}216] [88 238 6]] PacketBufferSize:1400"
        assert redact(line) == "BindPort:0 Keys:[redacted] PacketBufferSize:1400"
        truncated_in_first_key = line[:26]
        assert redact(truncated_in_first_key) == "BindPort:0 Keys:[redacted]"
        assert redact("BindPort:0 Keys:[] PacketBufferSize:1400") == "BindPort:0 Keys:[] PacketBufferSize:1400"

    def test_text_after_the_gossip_keys_is_kept(self) -> None:
        assert redact("Keys:[[61 74] [1 2]]\n2026-12-25 next") == "Keys:[redacted]\n2026-12-25 next"

    def test_the_key_of_an_encrypted_overlay_is_replaced(self) -> None:
        line = "Aead: {{Name: rfc4106(gcm(aes)), Key: {}, ICV length: 64}}"
        assert redact(line.format("0x00ab11cd")) == line.format("[redacted]")

    def test_harmless_base64_is_kept(self) -> None:
        text = base64.b64encode(b"-----BEGIN CERTIFICATE-----" + b"MIIB" * 40).decode()
        assert redact(f"a {text} b") == f"a {text} b"

    def test_surrounding_text_is_kept(self) -> None:
        text = f"a {TOKEN} b\n{pem()}\nc {UNLOCK_KEY} d"
        assert redact(text) == "a SWMTKN-[redacted] b\nEC PRIVATE KEY [redacted]\nc SWMKEY-[redacted] d"

    def test_all_secrets_in_one_text_are_redacted(self) -> None:
        text = "\n".join(
            [pem("EC PRIVATE KEY"), "first", pem("RSA PRIVATE KEY"), "second", TOKEN, TOKEN, pem(), "last"]
        )
        cleaned = redact(text)
        assert leaked_parts(cleaned) == []
        # Three private keys and two tokens.
        assert cleaned.count("[redacted]") == 5
        assert all(word in cleaned for word in ("first", "second", "last"))

    def test_redacted_json_stays_valid(self) -> None:
        text = json.dumps({"key": pem(), "token": TOKEN, "after": "kept"})
        assert json.loads(redact(text))["after"] == "kept"

    def test_marker_names_the_key_type(self) -> None:
        assert "EC PRIVATE KEY" in redact(pem())

    @pytest.mark.parametrize("secret", [TOKEN, UNLOCK_KEY, pem(), pem()[:100]])
    def test_redacting_again_changes_nothing(self, secret: str) -> None:
        """Events are redacted when they are created, and their files again by `redact_files`."""
        once = redact(f"before {secret}") + "\nafter"
        assert redact(once) == once

    def test_truncated_key_is_redacted_to_the_end_of_the_text(self) -> None:
        """Its end cannot be found, so nothing after it is safe to show."""
        assert redact(f"before\n{pem()[:100]}\nMHcCafter") == "before\nEC PRIVATE KEY [redacted]"


class TestHarmless:
    @pytest.mark.parametrize(
        "text",
        [
            "",
            "docker swarm init --advertise-addr 10.0.0.1",
            "the token begins with SWMTKN-1- and the key with SWMKEY",
            "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----",
            "-----BEGIN PUBLIC KEY-----\nMFkw\n-----END PUBLIC KEY-----",
            "the PRIVATE KEY is in swarm-node.key",
            "sha256:0e0e1f\tSWM\n\x00ÿ€",
        ],
    )
    def test_harmless_text_is_unchanged(self, text: str) -> None:
        assert redact(text) == text

    @settings(max_examples=100)
    @given(before=st.text("ab c\n{}", max_size=20), after=st.text("ab c\n{}", max_size=20))
    def test_only_the_secret_changes(self, before: str, after: str) -> None:
        assert redact(f"{before} {TOKEN} {after}") == f"{before} SWMTKN-[redacted] {after}"
        assert redact(f"{before}{pem()}{after}") == f"{before}EC PRIVATE KEY [redacted]{after}"


class TestRedactFiles:
    def test_only_text_files_with_secrets_are_rewritten(self, tmp_path: Path) -> None:
        with_secrets = {
            "events.jsonl": json.dumps({"text": TOKEN}) + "\n" + json.dumps({"text": pem()}) + "\n",
            "deep/er/a-attachment.txt": f"x\n{pem()}\ny\n",
            "html/index.html": f"<p>{UNLOCK_KEY}</p>",
            "transcript.log": TOKEN,
        }
        without_secrets = {"a.json": '{"fine": true}', "empty.txt": "", "crlf.txt": "a\r\nb"}
        for name, text in {**with_secrets, **without_secrets}.items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_bytes(text.encode())
        picture = tmp_path / "picture.png"
        picture.write_bytes(b"\x89PNG" + TOKEN.encode())

        assert redact_files(sorted(tmp_path.rglob("*"))) == sorted(tmp_path / name for name in with_secrets)
        for name in with_secrets:
            assert leaked_parts((tmp_path / name).read_text()) == [], name
        for name, text in without_secrets.items():
            assert (tmp_path / name).read_bytes() == text.encode()
        assert TOKEN.encode() in picture.read_bytes(), "binary files are not changed"
        assert [json.loads(line) for line in (tmp_path / "events.jsonl").read_text().splitlines()] == [
            {"text": "SWMTKN-[redacted]"},
            {"text": "EC PRIVATE KEY [redacted]"},
        ]
        assert redact_files(sorted(tmp_path.rglob("*"))) == [], "a second pass changes nothing"

    def test_invalid_utf8_is_preserved(self, tmp_path: Path) -> None:
        file = tmp_path / "engine.log"
        file.write_bytes(b"\xff\xfe " + TOKEN.encode() + b" \x80")
        assert redact_files(sorted(tmp_path.rglob("*"))) == [file]
        assert file.read_bytes() == b"\xff\xfe SWMTKN-[redacted] \x80"

    @pytest.mark.parametrize("suffix", [".json", ".jsonl"])
    def test_a_truncated_key_does_not_break_a_json_file(self, tmp_path: Path, suffix: str) -> None:
        """Otherwise the scenario would be missing from the report."""
        file = tmp_path / f"a{suffix}"
        file.write_text(json.dumps({"message": f"AssertionError: {pem()[:90]}...", "status": "failed"}) + "\n")
        assert redact_files(sorted(tmp_path.rglob("*"))) == [file]
        result = json.loads(file.read_text())
        assert result["status"] == "failed"
        assert leaked_parts(result["message"]) == []
