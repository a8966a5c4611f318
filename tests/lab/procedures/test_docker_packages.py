"""Operators' procedures with Docker's own packages, against a look-alike of its repository (CONTRIBUTING.md)."""

import json
from collections.abc import Iterator

import pytest

from lookalike.contents import NEW, OLD
from lookalike.repository import serving
from product.checkout import PROVIDER, ROOT
from product.running import Product
from swarmdrill._internal.lab.machines.build import releases

pytestmark = [
    pytest.mark.nightly,
    pytest.mark.skipif(PROVIDER != "docker", reason="it would build two boxes"),
    pytest.mark.xdist_group("look-alike"),
]
CASES = ROOT / "tools/nightly/upgrades/docker_ce"
PORT = 8643  # the URL is part of the node image's digest, so a fixed port avoids rebuilds


@pytest.fixture(scope="module")
def repository() -> Iterator[dict[str, str]]:
    with serving(ROOT / ".swarmdrill/lookalike", PORT) as variables:
        yield variables
    for name in (OLD, NEW):  # else `swarmdrill engines` would list the look-alike's
        (releases.engines_directory() / "from-docker" / f"{name}+docker").unlink(missing_ok=True)


# Each drill's exit code, and the cause of its NO-GO or the words of its error.
EXPECTED = {
    "apt-upgrade-checklist/drill": (0, ""),
    "patch-all-reboot-one/drill": (1, "majority-stopped"),
    "pinned-role/drill": (0, ""),
    "reboot-guard/drill": (1, "container-down"),
    "reboot-guard/started-again": (0, ""),
    "one-manager/docker-upgrade-command": (0, ""),
    "one-manager/move-to-docker-ce": (0, ""),
    "one-manager/own-unit": (0, ""),
    "one-manager/repository-tasks": (0, ""),
    "one-manager/ubuntu-pin": (2, "Change the pin to 'docker-ce=5:28.5.2-*'"),
    "one-manager/unknown-suite": (2, "/linux/ubuntu/dists/wilma/"),
}


def check_checklists_ticket(ticket: str) -> None:
    assert "The procedure rebooted swarm-m1. The lab had created `/var/run/reboot-required` on swarm-m1." in ticket
    assert "open files: the host's maximum → 1024" in ticket
    assert ticket.count("✓ Worked") == 2
    assert "~debian" not in ticket


@pytest.mark.parametrize("case", EXPECTED)
def test_procedure_gets_its_result(product: Product, repository: dict[str, str], case: str) -> None:
    status, words = EXPECTED[case]
    reports = product.tmp_path / "reports"
    options = (f"--from={OLD}", f"--to={NEW}+docker", f"--drill={CASES / case}.yaml", f"--reports-dir={reports}")
    process = product.swarmdrill("upgrade", *options, seconds=1500, **repository)
    assert process.returncode == status, process.stdout + process.stderr
    if case.endswith("move-to-docker-ce"):  # the nodes run Debian 13
        assert " trixie, containerd 2" in (reports / "upgrade.md").read_text(encoding="utf-8")
    if case.startswith("apt-upgrade-checklist"):
        check_checklists_ticket((reports / "upgrade.md").read_text(encoding="utf-8"))
    if status == 1:
        assert words in json.loads((reports / "upgrade.json").read_bytes())["causes"]
    elif status == 2:
        assert words in " ".join(process.stderr.split())


@pytest.mark.parametrize(
    ("case", "causes", "rollback_words"),
    [
        ("held-packages/drill", [], ["dpkg --set-selections", "On swarm-m1"]),
        ("own-rollback/releases-holds", [], ["apt-mark unhold docker-ce docker-ce-cli", "Worked"]),
        ("own-rollback/forgets-holds", ["own-rollback-failed"], ["This failed in the lab"]),
    ],
    ids=["held-packages", "rollback-releases-holds", "rollback-forgets-holds"],
)
def test_ticket_records_the_rollback(
    product: Product, repository: dict[str, str], case: str, causes: list[str], rollback_words: list[str]
) -> None:
    reports = product.tmp_path / "reports"
    options = (f"--from={OLD}", f"--to={NEW}", f"--drill={CASES / case}.yaml", f"--reports-dir={reports}")
    process = product.swarmdrill("upgrade", *options, seconds=1500, **repository)
    assert process.returncode == (1 if causes else 0), process.stdout + process.stderr
    outcome = json.loads((reports / "upgrade.json").read_bytes())
    assert outcome["causes"] == causes
    downgrade = outcome["way_back"][0]
    assert (downgrade["works"], downgrade["replacement_reason"]) == (not causes, "")
    rollback = (reports / "upgrade.md").read_text(encoding="utf-8").partition("## Rollback")[2]
    assert [words for words in rollback_words if words not in rollback] == []
