"""HTML from templates in package data: whatever a run recorded stays text."""

import re
from functools import partial
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from swarmdrill.base.languages import translated
from swarmdrill.base.messages import Message, recalled, said

if TYPE_CHECKING:
    from jinja2 import Environment


def environment(package: str, folder: str, language: str = "en") -> "Environment":
    """Templates that lie in `folder` of `package`, also in a wheel, and the style that pages have in common.

    Every value is escaped where a template puts it, and a name that nobody gave is an error. `is web` says whether an
    address may become a link: a browser would run one that begins with `javascript:`. A template writes its
    own words with `said`; every Message is shown in `language`, and `|prose` makes code of what it has in backticks.
    """
    from jinja2 import ChoiceLoader, Environment, PackageLoader, StrictUndefined  # noqa: PLC0415  (pages need it alone)

    made = Environment(
        loader=ChoiceLoader([PackageLoader(package, folder), PackageLoader("swarmdrill.report", "page")]),
        finalize=lambda value: translated(value, language) if isinstance(value, Message) else value,
        autoescape=True,
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
        keep_trailing_newline=True,
    )
    made.tests["web"] = lambda address: urlsplit(address).scheme in ("http", "https")
    made.globals |= {"said": said, "recalled": recalled, "language": language}
    made.filters["prose"] = partial(_prose, language=language)
    return made


def _prose(text: str, language: str) -> str:
    from markupsafe import Markup, escape  # noqa: PLC0415  (pages need it alone)

    return Markup(re.sub("`([^`]+)`", r"<code>\1</code>", str(escape(translated(text, language)))))
