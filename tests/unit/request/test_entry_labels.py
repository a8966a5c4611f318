"""Reports call a step or probe by its name, or else by its position and the carried files that it runs."""

import json

import pytest

from swarmdrill._internal.base.redaction import mask_output
from swarmdrill._internal.execution.steps import title_of
from swarmdrill._internal.request.drill_file import read_drill

STEP = {"run": "mysqldump -pCANARY"}


@pytest.fixture
def read(tmp_path):
    (tmp_path / "bin").mkdir()
    for name, text in {"bin/dump": "#!/bin/sh\n", "job.sh": "", "play.yml": "", "restic.pass": "x", "in": ""}.items():
        (tmp_path / name).write_text(text)

    def read(**keys):
        carry = ["bin", "job.sh", "play.yml", "restic.pass", "in"]
        drill = {"version": 2, "stack": "c.yaml", "carry": carry, "backup": [STEP], "restore": [STEP], **keys}
        (tmp_path / "drill.yaml").write_text(json.dumps(drill))
        return read_drill(tmp_path / "drill.yaml", check_files=False).spec

    return read


def test_every_list_of_steps_has_positions(read):
    drill = read(
        backup=[STEP, STEP],
        data={"seed": [STEP]},
        upgrade={"rollback": [STEP]},
        disasters=["volumes-lost", {"name": "dropped", "steps": [STEP]}],
    )
    steps = [*drill.backup, *drill.data.seed, *drill.upgrade.rollback, *drill.custom_disasters["dropped"]]
    assert [*map(title_of, steps)] == [
        "backup.0",
        "backup.1",
        "data.seed.0",
        "upgrade.rollback.0",
        "disasters.1.steps.0",
    ]


@pytest.mark.parametrize(
    ("step", "title"),
    [
        ({**STEP, "name": "dump it"}, "dump it"),
        ({"run": "cd bin && A=CANARY ./dump -pCANARY | bash /opt/procedure/job.sh"}, "backup.0 (dump, job.sh)"),
        ({"run": "ansible-playbook play.yml"}, "backup.0 (play.yml)"),
        ({"run": "restic --password-file restic.pass backup  # like job.sh"}, "backup.0"),
        ({"run": "./CANARY.sh"}, "backup.0"),
        ({"run": "job.sh", "service": "db", "stdin_file": "in"}, "backup.0 (in)"),
        ({"service": "job"}, "start job"),
    ],
)
def test_title_has_only_the_name_or_the_carried_files(read, step, title):
    assert title_of(read(backup=[step]).backup[0]) == title


def test_probe_is_named_without_its_text(read):
    page = {"http": "https://{node}/ping/CANARY", "headers": {"Host": "CANARY"}}
    probes = read(
        probes=[page, {"service": "db", "exec": "redis-cli -a CANARY"}, {**page, "name": "shop"}, page]
    ).probes
    assert [probe.name for probe in probes] == ["probes.0 (port 443)", "probes.1 (db)", "shop", "probes.3 (port 443)"]
    assert probes[0] == probes[3]


@pytest.mark.parametrize(
    "output",
    [
        "/bin/bash: -c: line 1: `mysqldump -pCANARY ('",
        "./job.sh: line 3:  2456 Killed                  mysqldump -pCANARY",
        "bash: line 1: 24 Segmentation fault      (core dumped) mysqldump -pCANARY",
        "bash: line 1:    24 Done                    cat\n        25 Killed                  | gpg --passphrase CANARY",
    ],
)
def test_command_that_bash_repeats_is_masked(output):
    assert "CANARY" not in mask_output(output)


@pytest.mark.parametrize("output", ["bash: line 1: mysqldump: command not found", "     12 Alice   | paid"])
def test_other_output_is_kept(output):
    assert mask_output(output) == output
