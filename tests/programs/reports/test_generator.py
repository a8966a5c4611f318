"""Run Allure's real report generator with this host's Node.js."""

import base64
import json
import re
import shutil
from pathlib import Path

import pytest

from swarmdrill._internal.base import locations
from swarmdrill._internal.reports.allure import page as allure_page
from swarmdrill._internal.reports.allure.preloaded_generator import PreloadedGenerator
from swarmdrill._internal.reports.allure.session import write_session

# Installed by `swarmdrill setup`.
INSTALLED_GENERATOR = locations.state_directory() / allure_page.GENERATOR
pytestmark = pytest.mark.skipif(
    not INSTALLED_GENERATOR.exists() or shutil.which("node") is None, reason="Allure's generator is not installed"
)
RESULT = {
    "uuid": "1",
    "historyId": "1",
    "name": "One manager restored",
    "status": "failed",
    "statusDetails": {"message": "swarmdrill._internal.base.errors.ClaimRefuted: the old state won", "trace": ""},
    "labels": [
        {"name": "suite", "value": "Restore"},
        {"name": "feature", "value": "D1 A claim"},
        {"name": "host", "value": "name-of-this-machine"},
    ],
    "start": 1_700_000_000_000,
    "stop": 1_700_000_048_000,
}


@pytest.fixture
def results(tmp_path: Path) -> Path:
    """Return a results directory whose name the generator would mistake for a glob pattern."""
    results = tmp_path / "results [2]"
    write_session(results, {"engine": "26.1.5"}, {})
    (results / "1-result.json").write_text(json.dumps(RESULT), encoding="utf-8")
    return results


@pytest.mark.parametrize("start", ["preloaded", pytest.param("preloaded, but killed", marks=pytest.mark.nightly)])
def test_generator_writes_one_file_without_external_requests(results: Path, tmp_path: Path, start: str) -> None:
    # The preloaded generator is a process started in advance. `generator` is the fallback, to be used only if it died.
    preloaded = PreloadedGenerator(INSTALLED_GENERATOR)
    generator = Path("/bin/false")
    if start != "preloaded":
        preloaded._process.kill()
        generator = INSTALLED_GENERATOR
    history = tmp_path / "history.jsonl"
    page = allure_page.generate(results, tmp_path / "out", history, generator=generator, preloaded=preloaded)
    text = page.read_text(encoding="utf-8")
    assert [path.name for path in (tmp_path / "out").iterdir()] == ["index.html"]
    assert not re.findall(r"<(?:script|link|img)[^>]+(?:src|href)=\"https?:[^\"]*", text)
    body = text.split("<body>")[1]
    body_before_embedded_data, _, _ = body.partition("base64")
    assert "gtag" not in body_before_embedded_data  # Google Analytics
    # The page embeds each of its JSON files as d("NAME","BASE64").
    embedded_files = {
        name: base64.b64decode(content).decode("utf-8")
        for name, content in re.findall(r'd\("([^"]+\.json)","([^"]*)"\)', text)
    }
    category_nodes = json.loads(embedded_files["widgets/categories.json"])["nodes"].values()
    (category,) = [node for node in category_nodes if "cat:" in node["id"]]
    assert category["name"] == "Claim refuted"
    # The tree groups results by suite, not by feature.
    assert "Restore" in embedded_files["widgets/tree.json"]
    assert "D1 A claim" not in embedded_files["widgets/tree.json"]
    (result,) = [
        json.loads(content) for name, content in embedded_files.items() if name.startswith("data/test-results/")
    ]
    # The host's name is not published.
    assert "host" not in result["groupedLabels"]
    assert history.stat().st_size > 0
