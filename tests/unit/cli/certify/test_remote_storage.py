"""No command lets a lab write to a stack's file server unannounced, or advises opening the lab to it."""

import os
import sys
import termios
from pathlib import Path

import pytest
import yaml

from swarmdrill._internal.base.errors import ExitStatus, LabBroken
from swarmdrill._internal.cli import launcher
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.execution.network import advise_on_blocked
from swarmdrill._internal.lab.machines.isolation import BlockedAttempt

NFS = {"type": "nfs", "o": "addr=nas.invalid,rw", "device": ":/export"}
BY_ADDRESS = NFS | {"o": "addr=192.0.2.7"}
CEPH = {"type": "ceph", "device": "192.0.2.7:/data"}
UPGRADE = ["upgrade", "--from=26.1.5", "--to=28.5.2", "--stack=stack.yml"]


@pytest.fixture(autouse=True)
def jobs(tmp_path, monkeypatch):
    """The jobs for which a lab would have booted."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("CI", raising=False)
    Path("pytest.toml").write_text("[pytest]\n")
    started = []

    def run_job(job, *_, **__):
        started.append(job)
        raise LabBroken("no lab")

    monkeypatch.setattr(launcher, "run_job", run_job)
    return started


def write_drill(options, allow=None, mount="notes:/data"):
    service = {"image": "nginx", "volumes": [mount], "ports": [{"target": 80, "published": 80, "mode": "host"}]}
    stack = {"services": {"web": service}, "volumes": {"notes": {"driver_opts": options}, "other": {}}}
    Path("stack.yml").write_text(yaml.safe_dump(stack))
    lab = {"network": "open"} if allow is None else {"network": "isolated", "allow": allow}
    drill = {"version": 1, "stack": "stack.yml", "lab": lab, "backup": [{"run": "x"}], "restore": [{"run": "y"}]}
    Path("drill.yaml").write_text(yaml.safe_dump(drill))


@pytest.mark.parametrize(
    ("options", "allow", "server"),
    [
        (NFS, None, "nas.invalid"),
        (NFS, ["NAS.invalid:2049"], "nas.invalid"),
        ({"type": "nfs4", "device": "[2001:db8::1]:/export"}, None, "2001:db8::1"),
        ({"type": "cifs", "o": "password=planted", "device": "//u:planted@nas.invalid/a"}, None, "nas.invalid"),
        (NFS | {"o": "addr=nas.invalid,ro,rw,port=12049"}, ["nas.invalid:12049"], "nas.invalid"),
        (BY_ADDRESS, ["192.0.2.0/24"], "192.0.2.7"),
        (BY_ADDRESS, ["nas.invalid"], "192.0.2.7"),
        (BY_ADDRESS, ["198.51.100.0/24"], None),
        (NFS, ["nas.invalid:9000", "minio.invalid"], None),
        (NFS | {"o": "addr=nas.invalid,ro"}, None, None),
        (NFS | {"o": "addr=127.0.0.1"}, None, None),
        ({"type": "tmpfs", "device": "tmpfs"}, None, None),
    ],
)
def test_check_names_a_server_to_which_the_lab_can_write(options, allow, server, capsys):
    write_drill(options, allow)
    assert main(["certify", "--check"]) == ExitStatus.GOOD
    warnings = capsys.readouterr().err
    assert f"notes on the file server {server}." in warnings if server else "file server" not in warnings
    assert "planted" not in warnings


@pytest.mark.parametrize(
    ("mount", "flags", "warns"),
    [("notes:/data:ro", [], True), ("other:/data", [], False), ("notes:/data", ["--stand-in"], False)],
)
def test_only_a_volume_that_the_lab_mounts_counts(mount, flags, warns, capsys):
    write_drill(NFS, mount=mount)
    assert main(["certify", "--check", *flags]) == ExitStatus.GOOD
    assert ("nas.invalid" in capsys.readouterr().err) is warns


@pytest.mark.parametrize("command", [["certify", "--check"], [*UPGRADE, "--isolate"]])
def test_an_isolated_lab_refuses_other_storage_without_suggesting_a_way_to_it(command, capsys):
    write_drill(CEPH, allow=[])
    assert main(command) == ExitStatus.BAD_REQUEST
    error = capsys.readouterr().err
    assert "`volume: notes` to lab.shares" in error
    assert "allow" not in error


@pytest.mark.parametrize(("entry", "warns"), [("192.0.2.1", True), ("192.0.2.7", False)])
def test_an_unrelated_allow_entry_does_not_hide_unreachable_storage(entry, warns, capsys):
    write_drill(CEPH, [entry])
    assert main(["certify", "--check"]) == ExitStatus.GOOD
    assert ("cannot reach the storage of notes" in capsys.readouterr().err) is warns


@pytest.mark.parametrize("command", [["certify"], [*UPGRADE, "--isolate"]])
def test_an_isolated_lab_puts_an_nfs_volume_on_a_share(command, jobs, capsys):
    write_drill(NFS, allow=[])
    main(command)
    (stack,) = jobs[0].request.stacks.values()
    assert stack.adaptation.model["volumes"]["notes"]["driver_opts"]["o"] == "bind"
    assert "file server" not in capsys.readouterr().err


@pytest.mark.parametrize("flags", [[], ["--isolate"]])
def test_upgrade_isolates_its_lab_on_request(flags, jobs):
    write_drill({})
    main([*UPGRADE, *flags])
    assert jobs[0].request.drill.spec.lab.is_isolated is bool(flags)


@pytest.mark.parametrize("command", [["certify"], ["certify", "--quiet"], UPGRADE])
@pytest.mark.parametrize(("answer", "boots"), [("y", True), ("", False), ("no", False)])
def test_a_terminal_is_asked_before_the_boot(command, answer, boots, jobs, monkeypatch, capsys):
    write_drill(NFS)
    keyboard, terminal = os.openpty()
    with os.fdopen(keyboard, "w") as typing, os.fdopen(terminal) as stdin:
        monkeypatch.setattr(sys, "stdin", stdin)
        monkeypatch.setattr(sys.stderr, "isatty", lambda: True)
        monkeypatch.setattr(termios, "tcflush", lambda *_: print(answer, file=typing, flush=True))
        assert main(command) == (ExitStatus.LAB_BROKE if boots else ExitStatus.BAD_REQUEST)
    assert "on nas.invalid? [y/N]" in capsys.readouterr().err
    assert bool(jobs) is boots


@pytest.mark.parametrize("command", [["certify"], UPGRADE])
def test_an_unattended_run_warns_and_continues(command, jobs, capsys):
    write_drill(NFS)
    main(command)
    assert "file server nas.invalid" in capsys.readouterr().err
    assert jobs


@pytest.mark.parametrize(
    ("target", "suggests"),
    [("nas.invalid", False), ("192.0.2.9:445", False), ("vault.invalid", True), ("192.0.2.9:22", True)],
)
def test_a_blocked_file_server_is_not_suggested_for_the_allow_list(target, suggests, jobs):
    write_drill(NFS, ["minio.invalid:9000"])
    main(["certify"])
    advice = advise_on_blocked([BlockedAttempt("manager1", "tcp", target)], jobs[0].request.stacks)
    assert ("lab.allow" in advice) is suggests
