"""A drill's results: a broken lab is reported and replaced, and no output contains a secret."""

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


def test_broken_lab_is_reported_and_replaced(product: Product) -> None:
    """A scenario that kills or partitions a machine is broken, not failed. The next one passes on a new lab."""
    run = product.scenarios(str(DRILLS / "test_broken_lab.py"))
    assert run.wait() == 1
    text = run.text()
    assert re.search(r"! Kill a machine +[\d.]+ s  broken", text), text
    assert re.search(r"✓ The next scenario", text), text
    assert re.search(r"! Cut a machine off +[\d.]+ s  broken", text), text
    assert re.search(r"manager1 cannot reach 10\.", text), text
    assert re.search(r"=+ 1 passed, 3 broken in", text), text
    statuses = {result["name"]: result["status"] for result in _allure_results(run.reports)}
    assert statuses == {"Kill a machine": "broken", "The next scenario": "passed", "Cut a machine off": "broken"}
    assert text.count("✓ boot three managers") == 2
    assert leftovers(run.lab) == {}
    assert leftovers(f"{run.lab}-2") == {}  # the replacement lab


@pytest.mark.nightly
@pytest.mark.skipif(PROVIDER != "docker", reason="virtual machines are not exchanged")
def test_lab_is_not_reused_after_a_machine_was_exchanged(product: Product) -> None:
    """A scenario swaps a node's container but keeps its state. The next scenario gets a new lab; both are removed."""
    run = product.scenarios(str(DRILLS / "test_exchange.py"))
    assert run.wait() == 0, run.text()
    assert run.text().count("✓ boot three managers") == 2
    assert leftovers(run.lab) == {}
    assert leftovers(f"{run.lab}-2") == {}


@pytest.mark.nightly
def test_scenario_fails_if_managers_do_not_have_their_backups_state(product: Product) -> None:
    """The scenario skips its restore. It runs to its end, where the comparison with the backups fails it."""
    run = product.scenarios(str(DRILLS / "test_not_restored.py"))
    assert run.wait() == 1
    text = run.text()
    assert re.search(r"=+ 1 failed in", text), text
    for difference in ("config/before is missing", "secret/since is not in any backup"):
        assert difference in text, text


@pytest.mark.nightly
def test_parallel_and_serial_runs_give_the_same_results(product: Product) -> None:
    """The report data must be equal except for times and worker names."""
    serial, parallel = (product.scenarios(str(DRILLS / "test_quick.py"), *options) for options in ([], ["-n", "2"]))
    assert serial.wait() == 0, f"{serial.text()}\n{parallel.text()}"
    assert parallel.wait() == 0, f"{serial.text()}\n{parallel.text()}"
    serial_results = sorted(map(_normalize, _allure_results(serial.reports)))
    parallel_results = sorted(map(_normalize, _allure_results(parallel.reports)))
    assert len(serial_results) == 2
    assert serial_results == parallel_results
    serial_files = {path.name for path in _run_level_files(serial.reports)}
    parallel_files = {path.name for path in _run_level_files(parallel.reports)}
    assert serial_files == parallel_files


def test_no_secret_is_written(product: Product, tmp_path: Path) -> None:
    """The scenario shows and asserts on join tokens, the unlock key and a private key. No artefact may have them."""
    secrets_file = tmp_path / "secrets.json"
    run = product.scenarios(str(DRILLS / "test_leaking.py"), SECRETS_FILE=str(secrets_file))
    assert run.wait() == 1
    secrets = json.loads(secrets_file.read_text())
    # The needles are the parts of the secrets to search for.
    needles = {name: _distinctive_part(value) for name, value in secrets.items()}
    assert len(needles) == 4  # two join tokens, the unlock key and a private key
    artefacts = {str(path): _searchable_text(path) for path in run.reports.rglob("*") if path.is_file()}
    artefacts["terminal"] = run.text()
    assert any("show every secret" in text.lower() for text in artefacts.values())
    leaks = [
        f"{name} in {path}" for path, text in artefacts.items() for name, needle in needles.items() if needle in text
    ]
    assert leaks == []


@pytest.mark.nightly
def test_a_failed_scenario_is_paused_and_exported(product: Product, tmp_path: Path) -> None:
    """Each printed ssh command works, Enter removes the lab, and the exported archive has no secrets."""
    secrets_file = tmp_path / "secrets.json"
    options = "--pause=failed", "--export=failed", "--managers=3", "--workers=0"
    run = product.drill_at_a_terminal(str(DRILLS / "test_leaking.py"), *options, SECRETS_FILE=str(secrets_file))
    run.wait_until(lambda: "press Enter to continue" in run.text(), "the pause")
    secrets = json.loads(secrets_file.read_text())
    lab = f"run-{run.children()[0]}"
    assert len(leftovers(lab)["machines"]) == 3
    machine_names = ["manager1", "manager2", "manager3"]
    remote_script = "hostname; sudo docker swarm join-token --quiet manager"
    printed_ssh_commands = re.findall(r"^  (ssh -F .*)$", run.text(), re.MULTILINE)
    for name, line in zip(machine_names, printed_ssh_commands, strict=True):
        output = subprocess.check_output(
            ["sh", "-c", line], input=remote_script, cwd=tmp_path, text=True, timeout=SECONDS
        )
        assert output.split()[-2:] == [name, secrets["manager token"]], "a swarm that was reset has another token"

    run.process.communicate("\n", timeout=SECONDS)

    assert run.wait() == 1, run.text()
    assert leftovers(lab) == {}
    (file,) = run.reports.glob("export/*/*")
    assert str(file) in run.text()
    with zipfile.ZipFile(file) as archive:
        texts = {
            Path(each).name: _searchable_text(Path(archive.extract(each, tmp_path))) for each in archive.namelist()
        }
    assert texts.keys() == {"index.html", "transcript.txt", "events.jsonl", "results.json"}
    assert all(name in texts["index.html"] for name in machine_names)
    assert all("SWMTKN-[redacted]" in text for text in texts.values()), "the scenario showed its tokens to each"
    # The middle of a token is the digest of the swarm's certificate; its end is what lets a machine join.
    needles = [*map(_distinctive_part, secrets.values()), secrets["manager token"][-16:], secrets["worker token"][-16:]]
    assert [(name, needle) for name, text in texts.items() for needle in needles if needle in text] == []


def test_secret_search_finds_a_base64_encoded_secret(tmp_path: Path) -> None:
    """The HTML report stores its data in base64."""
    page = tmp_path / "index.html"
    encoded = base64.b64encode(b"before SWMTKN-1-middle-of-it after" * 9).decode()  # only long strings are decoded
    page.write_text(f"<script>d('x','{encoded}')</script>")
    assert "middle-of-it" in _searchable_text(page)


def _distinctive_part(secret: str) -> str:
    """Return a distinctive part of the secret: from within one line, and not from a fixed prefix."""
    line = max(secret.splitlines(), key=len)
    return line[len(line) // 2 :][:16]


def _searchable_text(path: Path) -> str:
    """Return the file's text, followed by the decoded form of each long base64 string if it is HTML."""
    text = path.read_text(errors="replace")
    decoded = [
        base64.b64decode(match + "=" * (-len(match) % 4)).decode(errors="replace")
        for match in re.findall(r"[A-Za-z0-9+/]{200,}={0,2}", text)
        if path.suffix == ".html"
    ]
    return "\n".join([text, *decoded])


def _normalize(result: dict[str, Any]) -> str:
    """Return an Allure result as comparable text. Steps are sorted, because machines act in parallel."""
    labels = sorted((label["name"], label["value"]) for label in result["labels"] if label["name"] != "thread")
    steps = sorted((step["name"], step["status"]) for step in result.get("steps", []))
    fields = {key: result.get(key) for key in ("name", "fullName", "historyId", "status", "parameters", "description")}
    return json.dumps([fields, labels, steps], sort_keys=True)


def _run_level_files(reports: Path) -> list[Path]:
    """Return the Allure files that describe the whole run."""
    return [
        path
        for path in (reports / "allure-results").iterdir()
        if path.suffix in (".json", ".properties") and not path.stem.endswith(("-result", "-container"))
    ]


def _allure_results(reports: Path) -> list[dict[str, Any]]:
    return [json.loads(path.read_text()) for path in (reports / "allure-results").glob("*-result.json")]
