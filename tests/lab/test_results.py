"""What a drill says: a broken lab is called broken and replaced, and no secret is in anything that is written."""

import base64
import json
import re
import subprocess
import zipfile
from pathlib import Path
from typing import Any

import pytest

from product.checkout import DRILLS, PROVIDER, SECONDS
from product.leftovers import leftovers
from product.running import Product


def test_a_broken_lab_is_broken_and_replaced(product: Product) -> None:
    """Who breaks the lab is reported as broken, not as failed; the next one passes on a new lab.

    So is a verdict on a lab whose machines do not reach each other.
    """
    run = product.drill(str(DRILLS / "test_broken_lab.py"))
    assert run.wait() == 1
    text = run.text()
    assert re.search(r"! Kill a machine +[\d.]+ s  broken", text), text
    assert re.search(r"✓ The next scenario", text), text
    assert re.search(r"! Cut a machine off +[\d.]+ s  broken", text), text
    assert re.search(r"manager1 cannot reach 10\.", text), text
    assert re.search(r"=+ 1 passed, 3 broken in", text), text
    statuses = {result["name"]: result["status"] for result in _results(run.reports)}
    assert statuses == {"Kill a machine": "broken", "The next scenario": "passed", "Cut a machine off": "broken"}
    assert text.count("✓ boot three managers") == 2
    assert leftovers(run.lab) == {}
    assert leftovers(f"{run.lab}-2") == {}


@pytest.mark.nightly
@pytest.mark.skipif(PROVIDER != "docker", reason="virtual machines are not exchanged")
def test_a_lab_with_an_exchanged_machine_is_replaced(product: Product) -> None:
    """The machine keeps its state, and nothing is broken; the next scenario gets another lab, and nothing is left."""
    run = product.drill(str(DRILLS / "test_exchange.py"))
    assert run.wait() == 0, run.text()
    assert run.text().count("✓ boot three managers") == 2
    assert leftovers(run.lab) == {}
    assert leftovers(f"{run.lab}-2") == {}


@pytest.mark.nightly
def test_managers_that_hold_something_else_than_their_backups_fail(product: Product) -> None:
    """The scenario goes on, and is refuted in the end: no restore took place."""
    run = product.drill(str(DRILLS / "test_not_restored.py"))
    assert run.wait() == 1
    text = run.text()
    assert re.search(r"=+ 1 failed in", text), text
    for difference in ("config/before is missing", "secret/since is not in any backup"):
        assert difference in text, text


@pytest.mark.nightly
def test_a_parallel_run_says_what_a_serial_one_says(product: Product) -> None:
    """The same results in the report's data, but for times and for who ran what."""
    serial, parallel = (product.drill(str(DRILLS / "test_quick.py"), *how) for how in ([], ["-n", "2"]))
    assert (serial.wait(), parallel.wait()) == (0, 0), f"{serial.text()}\n{parallel.text()}"
    said = [sorted(map(_essence, _results(run.reports))) for run in (serial, parallel)]
    assert len(said[0]) == 2
    assert said[0] == said[1]
    assert {path.name for path in _described(serial.reports)} == {path.name for path in _described(parallel.reports)}


def test_no_secret_is_written(product: Product, tmp_path: Path) -> None:
    """Join tokens, unlock key and private key were shown, asserted on and printed; no artefact has them."""
    secrets_file = tmp_path / "secrets.json"
    run = product.drill(str(DRILLS / "test_leaking.py"), SECRETS_FILE=str(secrets_file))
    assert run.wait() == 1
    secrets = json.loads(secrets_file.read_text())
    needles = {name: _middle(value) for name, value in secrets.items()}
    assert len(needles) == 4
    artefacts = {str(path): _readable(path) for path in run.reports.rglob("*") if path.is_file()}
    artefacts["terminal"] = run.text()
    assert any("show every secret" in text.lower() for text in artefacts.values())
    leaks = [
        f"{name} in {path}" for path, text in artefacts.items() for name, needle in needles.items() if needle in text
    ]
    assert leaks == []


@pytest.mark.nightly
def test_a_failed_scenario_is_paused_and_exported(product: Product, tmp_path: Path) -> None:
    """Each printed line enters its machine, Enter removes the lab, and the archive has none of the lab's secrets."""
    secrets_file = tmp_path / "secrets.json"
    options = "--pause=failed", "--export=failed", "--managers=3", "--workers=0"
    run = product.drill_at_a_terminal(str(DRILLS / "test_leaking.py"), *options, SECRETS_FILE=str(secrets_file))
    run.wait_until(lambda: "press Enter to continue" in run.text(), "the pause")
    secrets = json.loads(secrets_file.read_text())
    lab = f"run-{run.children()[0]}"
    assert len(leftovers(lab)["machines"]) == 3
    names = ["manager1", "manager2", "manager3"]
    typed = "hostname; sudo docker swarm join-token --quiet manager"
    for name, line in zip(names, re.findall(r"^  (ssh -F .*)$", run.text(), re.MULTILINE), strict=True):
        answer = subprocess.check_output(["sh", "-c", line], input=typed, cwd=tmp_path, text=True, timeout=SECONDS)
        assert answer.split()[-2:] == [name, secrets["manager token"]], "a swarm that was reset has another token"

    run.process.communicate("\n", timeout=SECONDS)

    assert run.wait() == 1, run.text()
    assert leftovers(lab) == {}
    (file,) = run.reports.glob("export/*/*")
    assert str(file) in run.text()
    with zipfile.ZipFile(file) as archive:
        texts = {Path(each).name: _readable(Path(archive.extract(each, tmp_path))) for each in archive.namelist()}
    assert texts.keys() == {"index.html", "transcript.txt", "events.jsonl", "results.json"}
    assert all(name in texts["index.html"] for name in names)
    assert all("SWMTKN-[redacted]" in text for text in texts.values()), "the scenario showed its tokens to each"
    # The middle of a token is the digest of the swarm's certificate; its end is what lets a machine join.
    needles = [*map(_middle, secrets.values()), secrets["manager token"][-16:], secrets["worker token"][-16:]]
    assert [(name, needle) for name, text in texts.items() for needle in needles if needle in text] == []


def test_the_search_for_secrets_finds_one(tmp_path: Path) -> None:
    """Also inside the report, which holds its data in base64."""
    page = tmp_path / "index.html"
    page.write_text(f"<script>d('x','{base64.b64encode(b'before SWMTKN-1-middle-of-it after' * 9).decode()}')</script>")
    assert "middle-of-it" in _readable(page)


def _middle(secret: str) -> str:
    """A part of the secret that stands on one line and in no format's fixed words."""
    line = max(secret.splitlines(), key=len)
    return line[len(line) // 2 :][:16]


def _readable(path: Path) -> str:
    """The file as text, with every long base64 string in it decoded behind it."""
    text = path.read_text(errors="replace")
    decoded = [
        base64.b64decode(match + "=" * (-len(match) % 4)).decode(errors="replace")
        for match in re.findall(r"[A-Za-z0-9+/]{200,}={0,2}", text)
        if path.suffix == ".html"
    ]
    return "\n".join([text, *decoded])


def _essence(result: dict[str, Any]) -> str:
    """What a result says, as text that can be compared; machines act at the same time, in no order."""
    labels = sorted((label["name"], label["value"]) for label in result["labels"] if label["name"] != "thread")
    steps = sorted((step["name"], step["status"]) for step in result.get("steps", []))
    kept = {key: result.get(key) for key in ("name", "fullName", "historyId", "status", "parameters", "description")}
    return json.dumps([kept, labels, steps], sort_keys=True)


def _described(reports: Path) -> list[Path]:
    """The files that describe the run as a whole."""
    return [
        path
        for path in (reports / "allure-results").iterdir()
        if path.suffix in (".json", ".properties") and not path.stem.endswith(("-result", "-container"))
    ]


def _results(reports: Path) -> list[dict[str, Any]]:
    return [json.loads(path.read_text()) for path in (reports / "allure-results").glob("*-result.json")]
