"""No command lets a lab write to a file server that the drill does not name, or advises opening the lab to it."""

from pathlib import Path

import pytest
import yaml

from swarmdrill._internal.base.errors import ExitStatus, LabBroken
from swarmdrill._internal.base.messages import quoted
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
    Path("pytest.toml").write_text("[pytest]\n")
    started = []

    def run_job(job, *_, **__):
        started.append(job)
        raise LabBroken(quoted("no lab"))

    monkeypatch.setattr(launcher, "run_job", run_job)
    return started


def write_drill(options, allow=(), mount="notes:/data", network="isolated"):
    service = {"image": "nginx", "volumes": [mount], "ports": [{"target": 80, "published": 80, "mode": "host"}]}
    stack = {"services": {"web": service}, "volumes": {"notes": {"driver_opts": options}, "other": {}}}
    Path("stack.yml").write_text(yaml.safe_dump(stack))
    lab = {"network": network, "allow": [*allow]}
    drill = {"version": 1, "stack": "stack.yml", "lab": lab, "backup": [{"run": "x"}], "restore": [{"run": "y"}]}
    Path("drill.yaml").write_text(yaml.safe_dump(drill))


@pytest.mark.parametrize(
    ("options", "network", "allow", "server"),
    [
        (NFS, "open", [], "nas.invalid"),
        (NFS, "open", ["nas.invalid"], None),
        (NFS, "open", ["other.invalid", "nas.invalid:9000"], "nas.invalid"),
        (NFS, "isolated", ["NAS.invalid:2049"], None),
        ({"type": "nfs4", "device": "[2001:db8::1]:/export"}, "open", [], "2001:db8::1"),
        ({"type": "cifs", "o": "password=planted", "device": "//u:planted@nas.invalid/a"}, "open", [], "nas.invalid"),
        (NFS | {"o": "addr=nas.invalid,ro,rw"}, "open", [], "nas.invalid"),
        (NFS | {"o": "addr=nas.invalid,port=12049"}, "open", ["nas.invalid:12049"], None),
        (BY_ADDRESS, "isolated", ["192.0.2.0/24"], "192.0.2.7"),
        (BY_ADDRESS, "isolated", ["nas.invalid"], "192.0.2.7"),
        (BY_ADDRESS, "isolated", ["192.0.2.7"], None),
        (BY_ADDRESS, "isolated", ["198.51.100.0/24"], None),
        (NFS, "isolated", ["nas.invalid:9000", "minio.invalid"], None),
        (NFS | {"o": "addr=nas.invalid,ro"}, "open", [], None),
        (NFS | {"o": "addr=127.0.0.1"}, "open", [], None),
        ({"type": "tmpfs", "device": "tmpfs"}, "open", [], None),
    ],
)
def test_check_refuses_a_writable_server_that_is_not_allowed_by_name(options, network, allow, server, capsys):
    write_drill(options, allow, network=network)
    assert main(["certify", "--check"]) == (ExitStatus.BAD_REQUEST if server else ExitStatus.GOOD)
    errors = capsys.readouterr().err
    assert f"notes on the file server {server}." in errors if server else "file server" not in errors
    assert "planted" not in errors


@pytest.mark.parametrize(
    ("mount", "flags", "is_refused"),
    [("notes:/data:ro", [], True), ("other:/data", [], False), ("notes:/data", ["--stand-in"], False)],
)
def test_only_a_volume_that_the_lab_mounts_counts(mount, flags, is_refused, capsys):
    write_drill(NFS, mount=mount, network="open")
    main(["certify", "--check", *flags])
    assert ("nas.invalid" in capsys.readouterr().err) is is_refused


@pytest.mark.parametrize("command", [["certify", "--check"], UPGRADE])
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


@pytest.mark.parametrize("command", [["certify"], UPGRADE])
def test_an_isolated_lab_puts_an_nfs_volume_on_a_share(command, jobs, capsys):
    write_drill(NFS, allow=[])
    main(command)
    (stack,) = jobs[0].request.stacks.values()
    assert stack.adaptation.model["volumes"]["notes"]["driver_opts"]["o"] == "bind"
    assert "file server" not in capsys.readouterr().err


@pytest.mark.parametrize("command", [["certify"], UPGRADE])
def test_an_option_that_opens_the_lab_does_not_allow_the_file_server(command, jobs, capsys):
    write_drill(NFS)
    assert main([*command, "--network=open"]) == ExitStatus.BAD_REQUEST
    assert "add nas.invalid to lab.allow" in capsys.readouterr().err
    assert not jobs


@pytest.mark.parametrize(
    ("target", "suggests"),
    [("nas.invalid", False), ("192.0.2.9:445", False), ("vault.invalid", True), ("192.0.2.9:22", True)],
)
def test_a_blocked_file_server_is_not_suggested_for_the_allow_list(target, suggests, jobs):
    write_drill(NFS, ["minio.invalid:9000"])
    main(["certify"])
    advice = advise_on_blocked([BlockedAttempt("manager1", "tcp", target)], jobs[0].request.stacks)
    assert ("lab.allow" in advice) is suggests
