"""The sentences of the product, as the extractor of translators finds them."""

from collections.abc import Iterable
from pathlib import Path

from babel.messages.extract import extract_from_file

# What makes a Message of its first argument, which is the key.
MAKERS = ("said", "phase", "step")
_READERS = {".py": "python", ".html": "jinja2.ext:babel_extract"}


def keys_of(paths: Iterable[Path]) -> set[str]:
    """All keys, as the extractor of translators finds them."""
    keywords = dict.fromkeys(MAKERS)
    return {
        text
        for path in paths
        for _, text, _, _ in extract_from_file(_READERS[path.suffix], str(path), keywords=keywords)  # type: ignore[arg-type]
        if isinstance(text, str)
    }
