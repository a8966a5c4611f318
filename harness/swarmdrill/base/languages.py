"""A Message in another language: its key has a translation, and its arguments are said in that language too.

Translations are gettext catalogues below `locale/`. What has none stays English, and so do the words of others.
"""

import gettext
import locale
import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import cache
from pathlib import Path

from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import ENGLISH, Lists, Message, Value, formatted, said
from swarmdrill.base.wording import current_wording

LOCALE = Path(__file__).parents[1] / "locale"
DOMAIN = "swarmdrill"
LANGUAGES = ("en", "ja")
# By this `--lang` reaches every process that a command starts, the workers of pytest-xdist among them.
VARIABLE = "SWARMDRILL_LANG"
# What stands between the members of a list, by the placeholder's word for it; "" is for a list in a sentence.
_LISTS: Mapping[str, Lists] = {
    "en": ENGLISH,
    "ja": Lists({"": "、", ",": "、", ";": "。", "or": "、または ", "lines": "\n"}, "、", "なし"),
}


def of_locale(environ: Mapping[str, str]) -> str:
    """The language of the locale that these variables choose; English where nothing is known of it."""
    name = next((environ[each] for each in ("LC_ALL", "LC_MESSAGES", "LANG") if environ.get(each)), "")
    return "ja" if locale.normalize(name).startswith("ja") else "en"


def spoken(environ: Mapping[str, str] = os.environ) -> str:
    """The language of whoever reads: the one that was asked for, else that of the locale."""
    return environ[VARIABLE] if environ.get(VARIABLE) in LANGUAGES else of_locale(environ)


def speak(language: str) -> None:
    """Have this process, and every one that it starts from now on, speak that language."""
    os.environ[VARIABLE] = language


@contextmanager
def speaking(language: str) -> Iterator[None]:
    """`speak` that language within."""
    before = os.environ.get(VARIABLE)
    speak(language)
    try:
        yield
    finally:
        if before is None:
            os.environ.pop(VARIABLE, None)
        else:
            speak(before)


def chosen(language: str | None) -> str:
    """That language, or the one that is `spoken`. Raises UsageProblem."""
    if language is None:
        if (named := os.environ.get(VARIABLE)) and named not in LANGUAGES:
            raise UsageProblem(
                said("{variable}={named}: choose {languages:,}", variable=VARIABLE, named=named, languages=LANGUAGES)
            )
        return spoken()
    if language not in LANGUAGES:
        raise UsageProblem(said("--lang {language}: choose {languages:,}", language=language, languages=LANGUAGES))
    return language


def translated(message: Message | str, language: str) -> str:
    """The sentence in that language and in its current wording; a plain text as it is.

    In Japanese, Docker's ellipsis becomes three dots: terminals there draw it one or two columns wide, as they like.
    """
    if message and isinstance(message, Message):
        args = {name: _value(value, language) for name, value in message.args.items()}
        message = formatted(_template(message.key, language), args, _LISTS[language])
    return str(message) if language == "en" else str(message).replace("…", "...")


def localized(message: Message | str) -> str:
    """The sentence in the language that is `spoken`: for what a person reads, never for what is stored."""
    return translated(message, spoken())


def _template(key: str, language: str) -> str:
    if language == "en":
        return current_wording(key)
    translate = _catalogue(language).gettext
    return found if (found := translate(key)) != key else translate(current_wording(key))


def _value(value: Value, language: str) -> Value:
    if isinstance(value, Message):
        return translated(value, language)
    return tuple(_value(each, language) for each in value) if isinstance(value, tuple) else value


@cache
def _catalogue(language: str) -> gettext.NullTranslations:
    # By its path: Debian's Python would look for others of that name among those of the system.
    with (LOCALE / language / "LC_MESSAGES" / f"{DOMAIN}.mo").open("rb") as file:
        return gettext.GNUTranslations(file)
