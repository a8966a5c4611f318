"""Messages stay translatable across storage and processes, and carry no secrets."""

import json

from pydantic import TypeAdapter

from swarmdrill._internal.base.languages import translated
from swarmdrill._internal.base.messages import from_stored_text, message, quoted
from swarmdrill._internal.base.serialization import RedactedText, extract_messages, restore_messages, sanitize_json

TEXT_LIST_ADAPTER = TypeAdapter(list[RedactedText])
TOKEN_SECRET = "b" * 25
TOKEN = f"SWMTKN-1-{'a' * 50}-{TOKEN_SECRET}"


def test_ellipsis_becomes_three_dots_only_in_japanese() -> None:
    for text in ("nginx -g…", quoted("nginx -g…")):
        assert translated(text, "en") == "nginx -g…"
        assert translated(text, "ja") == "nginx -g..."


def test_stored_text_is_translated_unless_it_has_braces() -> None:
    assert translated(from_stored_text("leader"), "ja") == "リーダー"
    assert translated(from_stored_text("{{.ID}}"), "ja") == "{{.ID}}"


def test_another_process_can_translate_what_is_stored_in_english() -> None:
    texts = TEXT_LIST_ADAPTER.validate_python([message("{program} is missing", program="tar"), "plain"])
    sent = json.dumps([sanitize_json(texts), extract_messages(texts)])
    english_texts, message_records = json.loads(sent)
    arrived = TEXT_LIST_ADAPTER.validate_python(restore_messages(english_texts, message_records))
    assert [translated(each, "ja") for each in arrived] == ["tarがありません", "plain"]
    assert TEXT_LIST_ADAPTER.dump_json(arrived) == b'["tar is missing","plain"]'


def test_message_arguments_do_not_leak_secrets() -> None:
    """The token is one argument of the first message, and is split across two arguments of the second."""
    texts = [message("{program} is missing", program=TOKEN), message("{one}{two}", one=TOKEN[:4], two=TOKEN[4:])]
    assert TOKEN_SECRET not in json.dumps(extract_messages(texts))
    assert TOKEN_SECRET not in "".join(translated(each, "ja") for each in TEXT_LIST_ADAPTER.validate_python(texts))
