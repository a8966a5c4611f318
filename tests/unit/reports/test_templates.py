"""Tests for the Jinja environment: escaping, undefined names and safe links."""

import sys
from pathlib import Path

import pytest
from jinja2 import UndefinedError

from swarmdrill._internal.reports import templates


@pytest.fixture
def template_dir(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Create a package with a template folder `page`, and return that folder."""
    (tmp_path / "fake_package" / "page").mkdir(parents=True)
    (tmp_path / "fake_package" / "__init__.py").touch()
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.delitem(sys.modules, "fake_package", raising=False)
    return tmp_path / "fake_package" / "page"


def render(template_dir: Path, template: str, **context: object) -> str:
    (template_dir / "it.html").write_text(template, encoding="utf-8")
    templates.create_environment.cache_clear()
    return templates.create_environment("fake_package", "page").get_template("it.html").render(**context)


def test_values_are_escaped(template_dir: Path) -> None:
    html = render(template_dir, "<p title=\"{{ text }}\" class='{{ text }}'>{{ text }}</p>", text="\"'<b>&")
    assert html == "<p title=\"&#34;&#39;&lt;b&gt;&amp;\" class='&#34;&#39;&lt;b&gt;&amp;'>&#34;&#39;&lt;b&gt;&amp;</p>"


def test_undefined_name_is_an_error(template_dir: Path) -> None:
    with pytest.raises(UndefinedError, match="'tilte' is undefined"):
        render(template_dir, "{{ tilte }}", title="x")


@pytest.mark.parametrize(
    ("address", "is_web"),
    [("https://a", True), ("http://a", True), ("javascript:a()", False), ("data:text/html,a", False), ("", False)],
)
def test_jinja_test_named_web_accepts_only_http_urls(template_dir: Path, address: str, is_web: bool) -> None:
    assert render(template_dir, "{{ 'yes' if address is web else 'no' }}", address=address) == (
        "yes" if is_web else "no"
    )
