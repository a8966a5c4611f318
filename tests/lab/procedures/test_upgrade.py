"""Upgrades on real labs: a good one is a GO, and each planted fault is reported.

In an upgrade's report, `way_back` lists the tested rollbacks. A step's `exchanged` (why its nodes were replaced) and
`serving` (failed probes and missing tasks) are empty if there is nothing to report. Its `calls` are the Docker
operations that were tried during the step. `--moves` names the nodes that each step upgrades.
"""

import json
import re
import shutil
from pathlib import Path
from typing import Any

import pytest
import yaml

from nightly.upgrades.plans import PREPARE_COMMANDS, Variant
from product.checkout import PROVIDER, ROOT
from product.running import Product
from swarmdrill._internal.base.documents.yaml_file import read_yaml

pytestmark = [
    pytest.mark.nightly,
    pytest.mark.skipif(PROVIDER != "docker", reason="so many upgrades take days on virtual machines"),
]
UPGRADE_SECONDS = 3600
VERSION_OPTIONS = ("--from=26.1.5", "--to=28.5.2")
EXAMPLES = ROOT / "examples" / "procedures"
FAULTY_SERVER = Path(__file__).with_name("planted-pages")
# After a request for /begin, FAULTY_SERVER creates /run/begun, fails /one once, and fails /outage for this long.
OUTAGE_SECONDS = 3.0


def run_upgrade(product: Product, *options: str) -> dict[str, Any]:
    """Run an upgrade and return its outcome. Its exit code and JUnit file must agree with that."""
    reports = product.tmp_path / "reports"
    process = product.swarmdrill(
        "upgrade", *VERSION_OPTIONS, f"--reports-dir={reports}", *options, seconds=UPGRADE_SECONDS
    )
    assert (reports / "upgrade.json").exists(), process.stdout + process.stderr
    report: dict[str, Any] = json.loads((reports / "upgrade.json").read_bytes())
    assert process.returncode == {"go": 0, "no-go": 1, "unknown": 3}[report["verdict"]], process.stdout
    junit = (reports / "junit" / "scenarios.xml").read_text(encoding="utf-8")
    assert ("<failure" in junit or "<error" in junit) == (report["verdict"] != "go")
    return report


def write_drill_option(product: Product, **overrides: object) -> str:
    """Write the example drill with the top-level keys `overrides`, and return the `--drill` option for it."""
    drill = read_yaml(EXAMPLES / "document" / "drill.yaml").data
    drill |= {"stack": str(EXAMPLES / "stack" / "compose.yaml"), **overrides}
    shutil.copy(FAULTY_SERVER, product.tmp_path)
    (product.tmp_path / "drill.yaml").write_text(yaml.safe_dump(drill), encoding="utf-8")
    return f"--drill={product.tmp_path / 'drill.yaml'}"


def after_apt_install(line: str) -> dict[str, str]:
    """Return a step that makes apt run a shell line once on each manager, after its next installation."""
    hook = "/etc/apt/apt.conf.d/planted"
    return {"run": f"""echo 'DPkg::Post-Invoke {{"rm {hook}; {line}";}};' > {hook}""", "on": "managers"}


def test_successful_upgrade_is_a_go(product: Product) -> None:
    report = run_upgrade(product)
    assert report["verdict"] == "go", report["reasons"]
    assert [step["exchanged"] for step in report["steps"]] == ["", "", ""]
    assert [call for step in report["steps"] for call in step["calls"] if call["problem"]] == []
    first_step_calls = {call["name"] for call in report["steps"][0]["calls"]}
    assert {"join", "promote", "demote", "leave"} < first_step_calls
    assert report["elections"] >= 1
    assert report["assumptions"] == []
    assert [(rollback["way"], rollback["works"]) for rollback in report["way_back"]] == [
        ("engines", True),
        ("backup", True),
    ]
    assert product.swarmdrill("verify-certificate", f"{product.tmp_path}/reports/upgrade.dsse.json").returncode == 0


def test_full_depth_tests_every_rollback_and_repair(product: Product) -> None:
    report = run_upgrade(product, "--depth=full", "--moves=follower1,leader+follower2")
    assert report["verdict"] == "go", report["reasons"]
    # `after` is the number of the upgrade step that was rolled back, and `way` is the rollback method.
    working = [(rollback["after"], rollback["way"]) for rollback in report["way_back"] if rollback["works"]]
    assert sorted(working) == [(step, method) for step in (1, 2) for method in ("backup", "engines", "later-backup")]
    # `left` describes the state that an interrupted upgrade left on the node.
    after_bad_config, after_partial_install, _ = (each["left"] for each in report["interruptions"])
    assert "no-such-key" in after_bad_config
    assert "docker.io" in after_partial_install
    assert [(each["image"], each["lost"]) for each in report["missing_images"]] == [("nginx:latest", False)]


def test_planted_faults_are_reported(product: Product) -> None:
    """One run reports all of: a removed config, a rotated token, a refused command, a lost request and an outage."""
    prepare = [
        {"run": "echo planted | docker config create planted -", "on": "manager1"},
        # Takes the name of a config that the upgrade step creates, so that this call is refused.
        {"run": "echo in the way | docker config create swarmdrill-mixed-1 -", "on": "manager1"},
        {"run": "systemd-run python3 /opt/procedure/planted-pages", "on": "client"},
        after_apt_install("docker config rm planted; docker swarm join-token --rotate worker; curl client:9000/begin"),
    ]
    single_failure_url = "http://client:9000/one"
    outage_url = "http://client:9000/outage"
    probes = [{"http": single_failure_url}, {"http": outage_url}]
    # `carry` lists the files to copy to /opt/procedure on the machines.
    drill = write_drill_option(product, prepare=prepare, probes=probes, carry=[FAULTY_SERVER.name])
    report = run_upgrade(product, drill, "--moves=follower1:mixed")
    assert report["verdict"] == "no-go", report["reasons"]
    assert report["causes"] == ["changed"], report["reasons"]
    token_change, config_change = sorted(report["changes"])
    assert "worker" in token_change.lower()
    assert "SWMTKN-1-" not in token_change
    assert config_change == "config/planted is lost"
    (refused_call,) = (call for call in report["steps"][0]["calls"] if call["problem"])
    assert refused_call["name"] == "create a config"
    assert "AlreadyExists" in refused_call["problem"]
    assert report["requests"]["failures"][single_failure_url] == 1
    assert report["requests"]["outages"][outage_url] == pytest.approx(OUTAGE_SECONDS, abs=0.2)


def test_node_outside_the_ingress_network_is_reported(product: Product) -> None:
    """No HTTP probe can notice the missing network, because the stack's ports are in host mode."""
    drill = write_drill_option(product, prepare=[after_apt_install("echo y | docker network rm ingress")])
    report = run_upgrade(product, drill, "--moves=follower1")
    assert report["verdict"] == "no-go"
    assert report["steps"][0]["serving"] == ""
    assert "no-ingress" in report["causes"]


def test_cluster_volume_is_lost_on_an_engine_without_cluster_volume_support(product: Product) -> None:
    """Both the preflight check and the final comparison report the volume."""
    drill = write_drill_option(
        product, prepare=[{"run": PREPARE_COMMANDS[Variant.CLUSTER_VOLUME][0], "on": "manager1"}]
    )
    report = run_upgrade(product, drill, "--order=together", "--from=28.5.2", "--to=20.10.24")
    assert "known: Docker 20.10.24 does not support volume/data" in report["reasons"]
    assert "volume/data is lost" in report["changes"]


def test_failing_random_upgrade_order_is_shrunk_to_one_move(product: Product) -> None:
    """Whichever manager is upgraded first removes a config: one move is enough."""
    prepare = [
        {"run": "echo planted | docker config create planted -", "on": "manager1"},
        after_apt_install("docker config rm planted || true"),
    ]
    options = (
        *VERSION_OPTIONS,
        write_drill_option(product, prepare=prepare),
        "--order=random",
        "--seed=3",
        "--trials=1",
    )
    process = product.swarmdrill(
        "upgrade", f"--reports-dir={product.tmp_path / 'reports'}", *options, seconds=UPGRADE_SECONDS
    )
    assert process.returncode == 1, process.stdout + process.stderr
    assert re.search(r"--moves=(leader|follower[12])\s*$", process.stdout, re.MULTILINE), process.stdout


def test_manager_that_does_not_restart_is_reported(product: Product) -> None:
    """Docker 28 rejects `api-cors-header`. Both the preflight check and the upgrade step report that."""
    (product.tmp_path / "daemon.json").write_text('{"api-cors-header": "*"}', encoding="utf-8")
    report = run_upgrade(product, write_drill_option(product), f"--daemon-json={product.tmp_path / 'daemon.json'}")
    assert report["verdict"] == "no-go"
    # "check" is the preflight check, and "not-back" is a node that did not come back.
    assert {"check", "not-back"} <= set(report["causes"])
    (step,) = report["steps"]
    assert "api-cors-header" in step["problem"]
    assert all(rollback["works"] for rollback in report["way_back"])


def test_stopped_load_generator_is_reported(product: Product) -> None:
    stop_generator = "until [ -e /run/begun ]; do sleep 0.2; done; systemctl stop swarmdrill-watch@ask-pages"
    prepare = [
        {
            "run": f"systemd-run python3 /opt/procedure/planted-pages; systemd-run sh -c '{stop_generator}'",
            "on": "client",
        },
        after_apt_install("curl client:9000/begin"),
    ]
    drill = write_drill_option(product, prepare=prepare, carry=[FAULTY_SERVER.name])
    report = run_upgrade(product, drill, "--order=together", "--max-failed=0")
    assert report["verdict"] == "unknown"
    assert report["causes"] == []
    assert report["reasons"] == ["the lab broke: client has stopped sending HTTP probes"]


def test_restore_without_effect_is_a_failed_rollback(product: Product) -> None:
    drill = write_drill_option(product, restore=[{"run": "systemctl restart docker"}])
    report = run_upgrade(product, drill, "--order=together")
    assert report["verdict"] == "no-go"
    assert report["causes"] == ["no-way-back"]
    assert "the restore had no effect" in report["reasons"][0]


def test_two_shards_merge_into_two_signed_decisions(product: Product) -> None:
    """An upgrade and its downgrade share their engines, which keeps the test short."""
    directory = product.tmp_path
    names = ("26.1.5-to-28.5.2", "28.5.2-to-26.1.5")
    options = ("--pair=26.1.5,28.5.2", "--pair=28.5.2,26.1.5", write_drill_option(product), "--order=together")
    for number in (1, 2):
        shard_options = (f"--shard={number}/2", f"--reports-dir={directory}/{number}")
        process = product.swarmdrill("upgrade", *options, *shard_options, seconds=UPGRADE_SECONDS)
        assert process.returncode == 0, process.stdout + process.stderr
    (second_shards_job,) = directory.glob("2/jobs/*")
    incomplete_merge = product.swarmdrill("merge", f"{directory}/1", f"--reports-dir={directory}/all")
    assert incomplete_merge.returncode == 3, incomplete_merge.stderr
    assert f"missing: {second_shards_job.name}, from shard 2/2" in incomplete_merge.stderr
    complete_merge = product.swarmdrill("merge", f"{directory}/1", f"{directory}/2", f"--reports-dir={directory}/all")
    assert complete_merge.returncode == 0, complete_merge.stdout + complete_merge.stderr
    assert len(list(directory.glob("all/results/*.json"))) == 2
    for name in names:
        verified = product.swarmdrill("verify-certificate", f"{directory}/all/jobs/{name}/upgrade.dsse.json")
        assert verified.returncode == 0, verified.stdout + verified.stderr


def test_only_manager_keeps_its_names_over_a_reboot_and_a_paused_worker_is_a_no_go(product: Product) -> None:
    names = "cat /etc/hosts /etc/resolv.conf"
    activate = "until docker node update --availability active $UPGRADE_NODE; do sleep 1; done"
    steps = {
        "before": [
            {"run": f"{names} > /root/names; touch /run/old"},
            {"run": "docker node update --availability pause $UPGRADE_NODE", "on": "other-manager"},
        ],
        "reboot": True,
        "after": [
            {"run": "[ $ROLE = worker ] || echo $UNLOCK_KEY | docker swarm unlock"},
            {"run": f"{names} | diff - /root/names && test ! -e /run/old"},
            {"run": "ssh $UPGRADE_NODE hostname", "on": "client"},
            {"run": f"[ $UPGRADE_ROLE = worker ] || {activate}", "on": "other-manager"},
        ],
    }
    web = read_yaml(ROOT / "examples" / "upgrade" / "compose.yaml").data["services"]["web"]
    lab = {"managers": 1, "workers": 1, "network": "isolated", "autolock": True}
    drill = {"version": 2, "stack": "compose.yaml", "lab": lab, "probes": [{"http": "http://{node}:8080/"}]}
    (product.tmp_path / "compose.yaml").write_text(yaml.safe_dump({"version": "3.8", "services": {"web": web}}))
    (product.tmp_path / "drill.yaml").write_text(yaml.safe_dump(drill | {"upgrade": steps}))
    report = run_upgrade(product, f"--drill={product.tmp_path / 'drill.yaml'}")
    assert report["causes"] == ["node-left-changed"], report["reasons"]
    assert [(step["machines"], step["rebooted"]) for step in report["steps"]] == [(["manager1"], True)]


def test_playbook_upgrades_and_reboots_the_nodes_by_itself(product: Product) -> None:
    example = ROOT / "examples" / "upgrade"
    web = read_yaml(example / "compose.yaml").data["services"]["web"]
    drill = {key: value for key, value in read_yaml(example / "drill.yaml").data.items() if key != "data"}
    only_own_services = "[ $(docker service ls --format '{{.Name}}') = app_web ] && docker system prune --force"
    drill["upgrade"]["steps"].append({"run": only_own_services, "on": "manager1"})
    (product.tmp_path / "compose.yaml").write_text(yaml.safe_dump({"version": "3.8", "services": {"web": web}}))
    (product.tmp_path / "drill.yaml").write_text(yaml.safe_dump(drill))
    (product.tmp_path / "upgrade.yml").write_bytes((example / "upgrade.yml").read_bytes())
    report = run_upgrade(product, f"--drill={product.tmp_path / 'drill.yaml'}")
    assert report["verdict"] == "go", report["reasons"]
    assert [step["rebooted"] for step in report["steps"]] == [True]
    assert [command["machines"] for command in report["commands"]] == [["client"], ["manager1"]]


def test_built_in_procedure_rolls_back_with_the_tickets_commands(product: Product) -> None:
    web = read_yaml(ROOT / "examples" / "upgrade" / "compose.yaml").data["services"]["web"]
    (product.tmp_path / "compose.yaml").write_text(yaml.safe_dump({"version": "3.8", "services": {"web": web}}))
    report = run_upgrade(product, f"--stack={product.tmp_path / 'compose.yaml'}", "--managers=1", "--workers=0")
    assert report["verdict"] == "go", report["reasons"]
    ticket = (product.tmp_path / "reports" / "upgrade.md").read_text(encoding="utf-8")
    assert ticket.count("✓ Worked") == 2
    assert report["way_back"][0]["replacement_reason"] == ""
    assert ticket.index("kill -STOP") < ticket.index("echo Saved.") < ticket.index("## Rollback")
