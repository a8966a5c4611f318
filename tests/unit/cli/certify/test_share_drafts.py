"""What `init` drafts for shared storage, what `--check` refuses, and what a drill assumes without `lab.shares`."""

from pathlib import Path

import pytest
import yaml

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.cli.certify.selection import select_faults
from swarmdrill._internal.cli.main import main, parse_options
from swarmdrill._internal.commands.upgrade.preflight.sources.lab import with_shared_storage
from swarmdrill._internal.commands.upgrade.preflight.sources.stack import describe_stack
from swarmdrill._internal.preflight.share_checks import describe_local_binds
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.drill_file import read_drill
from swarmdrill._internal.request.stacks.loading import load_stack

BIND = "/mnt/nas/wiki:/data"
PINNED = {"placement": {"constraints": ["node.hostname == manager1"]}}
ANSWERS = ["--backup-on=manager1", "--restore-on=manager1", "--destination=/srv/backup", "--disaster=volumes-lost"]
INIT = ["init", "--backup=tar -c .", "--restore=tar -x", *ANSWERS]


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("pytest.toml").write_text("[pytest]\n")


def nfs(directory, server="nas.invalid"):
    return {"driver_opts": {"type": "nfs", "o": f"addr={server}", "device": f":{directory}"}}


def write_stack(mounts, deploy=None, **volumes):
    service = {"image": "nginx", "volumes": mounts, "deploy": deploy or {}}
    Path("compose.yaml").write_text(yaml.safe_dump({"services": {"web": service}, "volumes": volumes}))


def write_drill(**lab):
    steps = {"backup": [{"run": "true"}], "restore": [{"run": "true"}]}
    drill = {"version": 1, "stack": "compose.yaml", "lab": {"network": "isolated", **lab}, **steps}
    Path("drill.yaml").write_text(yaml.safe_dump(drill))
    return read_drill(Path("drill.yaml"))


def test_init_drafts_a_share_for_each_outermost_export(capsys):
    write_stack(["aa:/a", "bb:/b", "cc:/c:ro"], aa=nfs("/export"), bb=nfs("/export/b"), cc=nfs("/media"))
    assert main(INIT) == 0
    drill = yaml.safe_load(Path("drill.yaml").read_text())
    assert drill["lab"]["shares"] == [{"export": "nas.invalid:/export"}, {"export": "nas.invalid:/media"}]
    assert (drill["data"], drill["disasters"]) == ({"volumes": ["app_aa", "app_bb", "app_cc"]}, ["volumes-lost"])
    assert main(["certify", "--check"]) == 0
    assert "no problems found" in capsys.readouterr().out


def test_draft_holds_no_value_of_a_variable(monkeypatch, capsys):
    monkeypatch.setenv("NAS", "planted")
    write_stack(["aa:/a", "/mnt/${NAS}/b:/b"], aa=nfs("/export", "${NAS}"))
    assert main(["init"]) == 0
    assert "planted" not in Path("drill.yaml").read_text()
    assert "volume: app_aa" in Path("drill.yaml").read_text()
    assert "cold backup saves no shared storage" in capsys.readouterr().err
    main(["certify", "--check"])
    assert "cold backup saves no shared storage" in capsys.readouterr().err
    settings = Path("swarm-backup/backup.conf")
    settings.write_text(settings.read_text().replace("EXCLUDE=()", "EXCLUDE=(app_aa)"))
    main(["certify", "--check"])
    assert "cold backup saves no shared storage" not in capsys.readouterr().err


@pytest.mark.parametrize(("share", "warns"), [("/mnt/nas", False), ("/mnt/na", True), ({"export": "nas:/x"}, True)])
def test_check_warns_of_an_unused_share(capsys, share, warns):
    write_stack([BIND])
    write_drill(shares=[share])
    main(["certify", "--check"])
    assert ("Check its spelling" in capsys.readouterr().err) == warns


@pytest.mark.parametrize(("share", "hint"), [("nas:/x", "{export: "), ({"export": "${NAS}:/x"}, "variable NAS")])
def test_misspelled_export_gets_a_hint(share, hint):
    write_stack([BIND])
    with pytest.raises(UsageProblem, match=hint):
        write_drill(shares=[share])


def test_upgrade_takes_no_bind_on_a_share_for_local_data():
    write_stack([BIND, "/srv/own:/own", "/anonymous"])
    drill = write_drill(shares=["/mnt/nas"])
    stack = load_stack(drill, drill.spec.all_stacks[0], {})
    (service,) = with_shared_storage(describe_stack(stack), DeclaredData(drill, {"app": stack})).services
    mounts = service["Spec"]["TaskTemplate"]["ContainerSpec"]["Mounts"]
    assert [each["Source"] for each in mounts if each["Type"] == "bind"] == ["/srv/own"]


@pytest.mark.parametrize(
    ("mount", "deploy", "asks"),
    [
        (BIND, None, True),
        (BIND, {"placement": {"constraints": ["node.labels.nfs == yes"]}}, True),
        (BIND, PINNED, False),
        (f"{BIND}:ro", None, False),
        ("/var/run/docker.sock:/s", None, False),
    ],
)
def test_init_asks_about_a_writable_bind_of_an_unpinned_service(capsys, mount, deploy, asks):
    write_stack([mount], deploy)
    assert main(INIT) == 0
    output = capsys.readouterr().out
    assert ("shared storage" in output, "`shares: [/mnt/nas]`" in output) == (asks, asks)
    assert not read_drill(Path("drill.yaml")).spec.lab.shares


@pytest.mark.parametrize(
    ("shares", "error"),
    [
        *(([path], "cannot be a share") for path in ("/", "/mnt/../etc", "/var/lib/docker/volumes", "/opt", "/disk")),
        (["/mnt/a", "/mnt/a/b"], "overlap"),
        ([{"export": "nas.invalid:/export/below"}], "overlap"),
        ([{"volume": "typo"}], "No service mounts a volume typo"),
        ([{"path": "/mnt/a", "root_squash": True}], "Use VMs"),
        (["/mnt/a", "/mnt/ab", "/disk/data", "/var/lib/data", {"volume": "aa"}], ""),
    ],
)
def test_check_refuses_what_cannot_be_a_share(capsys, shares, error):
    write_stack(["aa:/a"], aa=nfs("/export"))
    write_drill(shares=shares)
    Path("daemon.json").write_text('{"data-root": "/disk/docker"}')
    assert main(["certify", "--check", "--daemon-json=daemon.json"]) == (2 if error else 0)
    assert error in capsys.readouterr().err


@pytest.mark.parametrize(
    ("lab", "nodes", "assumes"),
    [({}, 2, True), ({}, 1, False), ({"shares": []}, 2, False), ({"shares": ["/mnt/nas"]}, 2, False)],
)
def test_drill_on_several_nodes_says_that_it_took_a_bind_for_local(lab, nodes, assumes):
    write_stack([BIND])
    drill = write_drill(**lab)
    declared = DeclaredData(drill, {"app": load_stack(drill, drill.spec.all_stacks[0], {})})
    assert ("own /mnt/nas/wiki" in "".join(describe_local_binds(declared, nodes))) == assumes


@pytest.mark.parametrize("shares", [[], ["/mnt/nas"]])
def test_all_faults_include_the_unmounted_share_only_with_one(shares):
    write_stack([BIND])
    faults = select_faults(parse_options(["certify", "--fault=all"]), write_drill(shares=shares).spec)
    assert ("share-unmounted" in faults) == bool(shares)
