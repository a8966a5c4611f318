"""MkDocs hooks: add the pages that are not committed, and a page for each linked file outside `docs/`."""

import os
import re
import runpy
from collections.abc import Iterator
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.exceptions import PluginError
from mkdocs.structure.files import File, Files, InclusionLevel
from mkdocs.structure.pages import Page

from nightly import page as nightly_page
from nightly.record import read_all
from swarmdrill._internal.reports.claims import changes, track_record
from swarmdrill._internal.reports.claims.markdown import as_markdown
from swarmdrill._internal.reports.results import store

ROOT = Path(__file__).resolve().parents[2]
SITE = ROOT / "docs" / "site"
# The site's directory for copies of repository files.
COPIES = "repository"
LANGUAGES = {".py": "python", ".sh": "bash", ".toml": "toml", ".yaml": "yaml", ".yml": "yaml"}
_LINK = re.compile(r"\[(?P<text>[^\]]+)\]\((?P<path>(?:\.\./)+[^)\s#]+)(?P<anchor>#[^)\s]*)?\)")


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Add the generated pages. The full claims page replaces the committed summary."""
    matrix = store.load_matrix([store.COMMITTED_RUNS])
    pages = {
        "claims.md": as_markdown(matrix, changes.read_claims_snapshot(store.DOCS)),
        "track-record.md": track_record.as_markdown(matrix),
        "nightly.md": nightly_page.render(read_all()),
        "recovery-trials.md": runpy.run_path(str(SITE / "recovery_times.py"))["page"](matrix.ledger),
        "run-times.md": runpy.run_path(str(SITE / "catalogue_runs.py"))["page"](),
        "api.md": (SITE / "api.md").read_text(encoding="utf-8"),
    }
    for name, content in pages.items():
        if existing := files.get_file_from_path(name):
            files.remove(existing)
        files.append(File.generated(config, name, content=content))
    linked = {path for file in files.documentation_pages() for path in _linked_paths(file)}
    for path in sorted({each for target in linked for each in _with_example_files(target)}):
        content = _render_copy(path)
        files.append(File.generated(config, _copy_uri(path), content=content, inclusion=InclusionLevel.NOT_IN_NAV))
    return files


def on_page_markdown(markdown: str, page: Page, **_: object) -> str:
    """Point each link that leaves `docs/` at the site's copy of its target."""
    if page.file.src_uri.startswith(f"{COPIES}/"):
        return markdown

    def replace_link(match: re.Match[str]) -> str:
        target = _resolve(page.file, match["path"])
        if target.is_relative_to(ROOT / "docs"):
            return match.group()
        return f"[{match['text']}]({os.path.relpath(_copy_uri(target), Path(page.file.src_uri).parent)})"

    return _LINK.sub(replace_link, markdown)


def _resolve(file: File, link: str) -> Path:
    """Return the target of a page's relative link. Raises PluginError if it does not exist."""
    target = ((ROOT / "docs" / file.src_uri).parent / link).resolve()
    if not target.exists():
        raise PluginError(f"{file.src_uri} links to {link}, which is not there")
    return target


def _linked_paths(file: File) -> Iterator[Path]:
    """Yield the files and directories outside `docs/` that a page links to."""
    targets = (_resolve(file, match["path"]) for match in _LINK.finditer(file.content_string))
    return (each for each in targets if not each.is_relative_to(ROOT / "docs"))


def _entries(directory: Path) -> list[Path]:
    return sorted(each for each in directory.iterdir() if each.name != "__pycache__")


def _is_example(path: Path) -> bool:
    return path.is_relative_to(ROOT / "examples")


def _with_example_files(path: Path) -> Iterator[Path]:
    """Yield the path and, for an example's directory or drill file, all files of that example."""
    yield path
    if _is_example(path) and (path.is_dir() or path.name == "drill.yaml"):
        for each in _entries(path if path.is_dir() else path.parent):
            yield from _with_example_files(each) if each.is_dir() else [each]


def _copy_uri(path: Path) -> str:
    """Return the site's page for a path. Dots are replaced, because web servers hide names that start with one."""
    return f"{COPIES}/{path.relative_to(ROOT).as_posix().replace('.', '_')}.md"


def _render_copy(path: Path) -> str:
    """Return a page with a file's text or a directory's entries. A drill file also links to the files beside it."""

    def list_entries(directory: Path) -> Iterator[str]:
        for each in _entries(directory):
            link = os.path.relpath(_copy_uri(each), Path(_copy_uri(path)).parent)
            yield f"- [`{each.name}`]({link})" if _is_example(each) else f"- `{each.name}`"

    lines = ["---", "search: {exclude: true}", "---", f"# `{path.relative_to(ROOT)}`", ""]
    if path.is_dir():
        return "\n".join([*lines, *list_entries(path)])
    if b"\0" in path.read_bytes():
        return "\n".join([*lines, "This is a binary file. Take it from a clone."])
    fence = "`" * 8
    lines += [fence + LANGUAGES.get(path.suffix, "text"), path.read_text(encoding="utf-8", errors="replace"), fence, ""]
    return "\n".join([*lines, *(list_entries(path.parent) if _is_example(path) and path.name == "drill.yaml" else [])])
