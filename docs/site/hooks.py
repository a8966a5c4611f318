"""MkDocs hooks: add the generated pages, the stored runs, and a page for each linked file outside `docs/`."""

import os
import re
import runpy
from collections.abc import Iterator
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.exceptions import PluginError
from mkdocs.structure.files import File, Files, InclusionLevel
from mkdocs.structure.pages import Page

from claims_pages import changes, track_record
from claims_pages.markdown import as_markdown
from nightly import record as slow_tests
from nightly.upgrades import page as upgrades_page, record as upgrades_record
from swarmdrill._internal.reports.results import store
from swarmdrill._internal.reports.results.run_files import list_run_files, read_run_bytes

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
SITE = DOCS / "site"
INTERNAL = ROOT / "harness/swarmdrill/_internal"
# The site's directory for copies of repository files.
COPIES = "repository"
LANGUAGES = {".py": "python", ".sh": "bash", ".toml": "toml", ".yaml": "yaml", ".yml": "yaml"}
# Pages whose source is not in the usual place, by their address in the site.
OUTSIDE_SOURCES = {
    "api.md": SITE / "api.md",
    "changelog.md": ROOT / "CHANGELOG.md",
    "contributing.md": ROOT / "CONTRIBUTING.md",
    "security.md": ROOT / "SECURITY.md",
    "upgrading.md": ROOT / "UPGRADING.md",
    "launcher.md": ROOT / "container/README.md",
    "reports.md": ROOT / "reports/README.md",
    "examples/ci.md": ROOT / "examples/ci/README.md",
    "examples/scenarios.md": ROOT / "examples/scenarios/README.md",
    "examples/procedures.md": ROOT / "examples/procedures/README.md",
    "examples/procedures.ja.md": ROOT / "examples/procedures/README.ja.md",
    "examples/restic.md": ROOT / "examples/restic/README.md",
    "judge-rules.md": INTERNAL / "judge/README.md",
    "inspect-rules.md": INTERNAL / "backup/inspector/README.md",
    "risk-rules.md": INTERNAL / "commands/upgrade/risks/README.md",
    "examples/shop.md": ROOT / "examples/shop/README.md",
}
# The titles of the evidence pages that exist only in the site.
GENERATED_EVIDENCE = {
    "track-record.md": "Reported bugs that the scenarios reproduce",
    "recovery-trials.md": "All recovery trials",
    "run-times.md": "Run times of the scenarios",
    "nightly.md": "Results of the slow tests",
}
# These explain words that the program prints.
SEARCHABLE_EVIDENCE = ("evidence/method.md",)
DEVELOPER_PAGES = ("api.md", "architecture.md", "contributing.md", "judge-rules.md")
# Someone who searches for one of Docker's errors is probably in an outage.
SEARCH_BOOSTS = {"runbook.md": 20}
_RELATIVE_LINK = re.compile(r"(?<!\\)\]\((?P<path>[\w./-]+)(?P<anchor>(?:#[^)\s]*)?)\)")


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Add the generated pages. A generated page replaces its shorter, committed version."""

    def add(name: str, content: str) -> None:
        inclusion = InclusionLevel.NOT_IN_NAV
        if existing := files.get_file_from_path(name):
            files.remove(existing)
            inclusion = existing.inclusion
        files.append(File.generated(config, name, content=content, inclusion=inclusion))

    for name, content in _render_evidence().items():
        add(name, content)
    for name, source in OUTSIDE_SOURCES.items():
        add(name, source.read_text(encoding="utf-8"))
    for run in list_run_files(store.COMMITTED_RUNS):
        files.append(File.generated(config, _site_uri(run), content=read_run_bytes(run)))
    linked = {path for file in files.documentation_pages() for path in _linked_paths(file)}
    for path in sorted({each for target in linked for each in _with_example_files(target)}):
        add(_copy_uri(path), _render_copy(path))
    return files


def on_page_markdown(markdown: str, page: Page, **_: object) -> str:
    """Point each link at the site's page for its target, and rank the page in the search."""
    name = page.file.src_uri
    if name.startswith(f"{COPIES}/"):
        return markdown
    is_evidence = name in (*GENERATED_EVIDENCE, "claims.md") or name.startswith("evidence/")
    if name in DEVELOPER_PAGES or (is_evidence and name not in SEARCHABLE_EVIDENCE):
        page.meta["search"] = {"exclude": True}
    elif name in SEARCH_BOOSTS:
        page.meta["search"] = {"boost": SEARCH_BOOSTS[name]}

    def replace_link(match: re.Match[str]) -> str:
        target = _site_uri(_resolve(page.file, match["path"]))
        return f"]({os.path.relpath(target, Path(name).parent)}{match['anchor']})"

    return _RELATIVE_LINK.sub(replace_link, markdown)


def _render_evidence() -> dict[str, str]:
    """Return the pages that are based on the stored runs, and the page that links to them."""
    deleted_runs = runpy.run_path(str(SITE / "deleted_runs.py"))
    matrix = deleted_runs["without_partial_counts"](store.load_matrix([store.COMMITTED_RUNS]))
    complete_counts = deleted_runs["render_section"]()
    limits = (DOCS / "limits.md").read_text(encoding="utf-8")
    upgrades = (DOCS / "evidence" / "upgrade-matrix.md").read_text(encoding="utf-8")
    links = [f"- [{title}]({name})" for name, title in GENERATED_EVIDENCE.items()]
    return {
        "limits.md": "\n".join([limits, "## Stored runs", "", *links]),
        "evidence/upgrade-matrix.md": upgrades_page.update_page(upgrades, upgrades_record.read_records()),
        "claims.md": as_markdown(matrix, changes.read_claims_snapshot(store.DOCS)) + complete_counts,
        "track-record.md": track_record.as_markdown(matrix) + complete_counts,
        "nightly.md": slow_tests.render_page(slow_tests.read_results(), slow_tests.collect_slow_tests()),
        "recovery-trials.md": runpy.run_path(str(SITE / "recovery_times.py"))["page"](matrix.ledger),
        "run-times.md": runpy.run_path(str(SITE / "catalogue_runs.py"))["page"](),
    }


def _resolve(file: File, link: str) -> Path:
    """Return the target of a page's relative link. Raises PluginError if it leaves `docs/` and does not exist."""
    source = OUTSIDE_SOURCES.get(file.src_uri, DOCS / file.src_uri)
    target = (source.parent / link).resolve()
    if _needs_copy(target) and not target.exists():
        raise PluginError(f"{file.src_uri} links to {link}, which is not there")
    return target


def _needs_copy(path: Path) -> bool:
    is_published = path.is_relative_to(DOCS) and not path.is_relative_to(SITE)
    return not is_published and not _is_stored_run(path) and path not in OUTSIDE_SOURCES.values()


def _is_stored_run(path: Path) -> bool:
    return path.parent == store.COMMITTED_RUNS and path.suffix == ".gz"


def _site_uri(path: Path) -> str:
    """Return the address in the site of any file or directory of the repository."""
    for name, source in OUTSIDE_SOURCES.items():
        if source == path:
            return name
    if _is_stored_run(path):
        return f"results/{path.stem}"  # uncompressed, so that a browser shows it
    return _copy_uri(path) if _needs_copy(path) else path.relative_to(DOCS).as_posix()


def _linked_paths(file: File) -> Iterator[Path]:
    """Yield the files and directories that a page links to, and that are not part of the site."""
    targets = (_resolve(file, match["path"]) for match in _RELATIVE_LINK.finditer(file.content_string))
    return filter(_needs_copy, targets)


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
