"""Tests for the Jinja environment: escaping, undefined names and safe links."""

import sys
from pathlib import Path

import pytest
from jinja2 import UndefinedError

from swarmdrill._internal.reports import templates


@pytest.fixture
def package(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Create a package with a template folder `page`, and return that folder."""
    (tmp_path / "shown" / "page").mkdir(parents=True)
    (tmp_path / "shown" / "__init__.py").touch()
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.delitem(sys.modules, "shown", raising=False)
    return tmp_path / "shown" / "page"


def render(package: Path, template: str, **context: object) -> str:
    (package / "it.html").write_text(template, encoding="utf-8")
    templates.create_environment.cache_clear()
    return templates.create_environment("shown", "page").get_template("it.html").render(**context)


def test_values_are_escaped(package: Path) -> None:
    html = render(package, "<p title=\"{{ text }}\" class='{{ text }}'>{{ text }}</p>", text="\"'<b>&")
    assert html == "<p title=\"&#34;&#39;&lt;b&gt;&amp;\" class='&#34;&#39;&lt;b&gt;&amp;'>&#34;&#39;&lt;b&gt;&amp;</p>"


def test_undefined_name_is_an_error(package: Path) -> None:
    with pytest.raises(UndefinedError, match="'tilte' is undefined"):
        render(package, "{{ tilte }}", title="x")


@pytest.mark.parametrize(
    ("address", "web"),
    [("https://a", True), ("http://a", True), ("javascript:a()", False), ("data:text/html,a", False), ("", False)],
)
def test_jinja_test_named_web_accepts_only_http_urls(package: Path, address: str, web: bool) -> None:
    assert render(package, "{{ 'yes' if address is web else 'no' }}", address=address) == ("yes" if web else "no")
