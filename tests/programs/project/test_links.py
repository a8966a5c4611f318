"""Every relative link works on GitHub, without the built site, and so does every link that the product prints."""

import re
from collections import Counter
from functools import cache
from itertools import pairwise
from urllib.parse import unquote

import pytest
from markdown_it import MarkdownIt

from fakes import ROOT

PAGES = [
    *ROOT.glob("*.md"),
    ROOT / "reports/README.md",
    *(page for folder in ("container", "docs", "examples", "harness") for page in (ROOT / folder).rglob("*.md")),
]
PRINTED_LINK = re.compile(r"(?<![\w/.-])(?<!moby )docs/[\w/.-]+\.md(?:#[\w-]+)?", re.ASCII)
# These name pages that only the built site has.
SITE_GENERATORS = ROOT / "harness/swarmdrill/_internal/reports/claims"
SOURCE_SUFFIXES = (".py", ".po", ".sh", ".yaml", ".toml", ".html")


@cache
def tokens_of(page):
    return MarkdownIt("commonmark").enable("table").parse(page.read_text(encoding="utf-8"))


def anchors_of(page):
    """Return a page's anchors by GitHub's rules, under which a repeated heading gets a number."""
    tokens, seen = tokens_of(page), Counter()
    anchors = {each.lower() for each in re.findall(r'<a (?:id|name)="(.+?)"', page.read_text(encoding="utf-8"))}
    for opening, heading in pairwise(tokens):
        if opening.type == "heading_open":
            text = "".join(each.content for each in heading.children if each.type in ("text", "code_inline"))
            slug = re.sub(r"[^\w -]", "", text.lower()).replace(" ", "-")
            anchors.add(f"{slug}-{seen[slug]}" if seen[slug] else slug)
            seen[slug] += 1
    return anchors


def links_of(page):
    inline = (child for token in tokens_of(page) for child in token.children or ())
    targets = (each.attrGet("href") or each.attrGet("src") for each in inline)
    return [unquote(each) for each in targets if each and not re.match(r"\w+:", each)]


def works(link, page):
    path, _, anchor = link.partition("#")
    target = (page.parent / path).resolve() if path else page
    return target.exists() and (not anchor or (target.suffix == ".md" and anchor.lower() in anchors_of(target)))


def test_every_link_in_a_page_works():
    links = [(page, link) for page in PAGES for link in links_of(page)]
    assert links
    broken = [f"{page.relative_to(ROOT)}: {link}" for page, link in links if not works(link, page)]
    assert not broken, "\n".join(broken)


def test_every_link_in_a_message_or_script_works():
    sources = [
        path
        for folder in ("harness/swarmdrill", "examples")
        for path in (ROOT / folder).rglob("*")
        if path.suffix in SOURCE_SUFFIXES and not path.is_relative_to(SITE_GENERATORS)
    ]
    links = {(path, link) for path in sources for link in PRINTED_LINK.findall(path.read_text(encoding="utf-8"))}
    assert links
    broken = sorted(f"{path.name}: {link}" for path, link in links if not works(link, ROOT / "README.md"))
    # This comment means docs/labs.md. Any edit of its file rebuilds every user's node images, so it waits for the next.
    assert broken == ["rootfs.py: docs/machines.md"]


@pytest.mark.parametrize(
    ("anchor", "exists"),
    [
        ("use---force-again", True),
        ("use---force-again-1", True),
        ("Own", True),
        ("準備", True),
        ("use-force-again", False),  # MkDocs's spelling
        ("part-0", False),
        ("comment", False),
    ],
)
def test_anchors_follow_githubs_rules(tmp_path, anchor, exists):
    page = tmp_path / "page.md"
    headings = "# Use `--force`, again\n\n" * 2 + "## 準備\n\n## Start { #part-0 }\n\n"
    page.write_text(f'{headings}<a id="own"></a>\n\n```sh\n# comment\n```\n', encoding="utf-8")
    assert works(f"#{anchor}", page) is exists
