"""Create the Jinja environment for HTML and SVG reports. It escapes everything that a run recorded."""

import re
from datetime import UTC, datetime
from functools import cache, partial
from urllib.parse import urlsplit

# Only pages need these.
lazy from jinja2 import ChoiceLoader, Environment, PackageLoader, StrictUndefined
lazy from markupsafe import Markup, escape

from swarmdrill._internal.base.languages import translated
from swarmdrill._internal.base.messages import Message, from_stored_text, message

_BACKTICK_MASK = "\ufdd0"  # a noncharacter, which Unicode reserves for internal use


@cache
def create_environment(package: str, folder: str, language: str = "en") -> Environment:
    """Return an environment for the templates in `folder` of `package`, plus the shared templates and style.

    All values are escaped, and undefined names are errors. The test `is web` checks that a URL is safe to link: a
    browser would run a `javascript:` one. Templates write their own text with `message`, and every Message is
    translated into `language`. The filter `prose` turns backtick spans into code. Equal calls share one environment.
    """
    env = Environment(
        loader=ChoiceLoader([PackageLoader(package, folder), PackageLoader("swarmdrill._internal.reports", "page")]),
        finalize=lambda value: translated(value, language) if isinstance(value, Message) else value,
        autoescape=True,
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
        keep_trailing_newline=True,
    )
    env.tests["web"] = lambda address: urlsplit(address).scheme in ("http", "https")
    env.globals |= {"message": message, "recalled": from_stored_text, "language": language}
    env.filters["prose"] = partial(_prose, language=language)
    return env


def format_time(time: datetime) -> str:
    return f"{time.astimezone(UTC):%Y-%m-%d %H:%M} UTC"


def _prose(text: str, language: str) -> str:
    if isinstance(text, Message):  # a backtick in a value such as `{step}` belongs to that value
        code_values = {name: text.args[name] for name in re.findall(r"`\{(\w+)\}`", text.key)}
        masked = {name: each.replace("`", _BACKTICK_MASK) for name, each in code_values.items() if type(each) is str}
        text = Message(text.key, {**text.args, **masked})
    html = re.sub("`([^`]+)`", r"<code>\1</code>", str(escape(translated(text, language))))
    return Markup(html.replace(_BACKTICK_MASK, "`"))
