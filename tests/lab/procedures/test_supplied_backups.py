"""The cold backup and examples/restic lose no data in silence, and restore what their earlier versions saved.

The cases are in supplied-backups/cases.sh. They share one node, on which they run with the real restic.
"""

import shutil
import subprocess
from pathlib import Path

import pytest

from product.booted import booted_cluster
from product.checkout import PROVIDER, ROOT
from product.database_images import require
from swarmdrill._internal.execution.prerequisites import install_packages
from swarmdrill._internal.lab.servers.units import upload

pytestmark = [
    pytest.mark.nightly,
    pytest.mark.skipif(PROVIDER != "docker", reason="too slow on virtual machines"),
    pytest.mark.xdist_group("supplied backups"),
]
ON_NODE = "/opt/supplied-backups"
COLD = "harness/swarmdrill/_internal/commands/init/swarm-backup"
EXAMPLE = "examples/restic"
COLD_CASE = "cold_backup_of_an_earlier_version"
# The first version of each, the last one that wrote no inventory, and the first that did. Each has its case.
EARLIER_VERSIONS = [
    ("b2cb0e78", "harness/swarmdrill/_internal/commands/certify/scaffold/swarm-backup", COLD_CASE),
    ("0cbef010", COLD, COLD_CASE),
    ("0ec8969a", COLD, COLD_CASE),
    ("3b3696e8", EXAMPLE, "example_snapshot_of_an_earlier_version"),
    ("0cbef010", EXAMPLE, "example_snapshot_of_an_earlier_version"),
    ("0ec8969a", EXAMPLE, "example_snapshot_with_an_inventory"),
]
COMMITS = [commit for commit, *_ in EARLIER_VERSIONS]
HAS_HISTORY = subprocess.run(["git", "-C", ROOT, "show", "-s", *COMMITS, "--"], capture_output=True).returncode == 0


def pack_scripts(directory):
    files = shutil.copytree(Path(__file__).with_name("supplied-backups"), directory / "files")
    for path in (COLD, EXAMPLE):
        shutil.copytree(ROOT / path, files / "current" / Path(path).name)
    for commit, path, _ in EARLIER_VERSIONS if HAS_HISTORY else ():
        prefix = f"--prefix={commit}/{Path(path).name}/"
        scripts = subprocess.check_output(["git", "-C", ROOT, "archive", prefix, f"{commit}:{path}"])
        subprocess.run(["tar", "-xC", files], input=scripts, check=True)
    return Path(shutil.make_archive(str(files), "tar", files))


def load_image(node, image, directory):
    subprocess.run(["docker", "save", f"--output={directory}/image.tar", image], check=True)
    upload(node, directory / "image.tar", f"{ON_NODE}/image.tar")
    node.run(f"docker load --input {ON_NODE}/image.tar", timeout=300)


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    directory = tmp_path_factory.mktemp("supplied")
    subprocess.run([ROOT / "examples/tutorial/build-image"], check=True)
    with booted_cluster(PROVIDER) as cluster:
        machine = cluster.managers[0]
        install_packages(["restic"], cluster, [machine])
        upload(machine, pack_scripts(directory), f"{ON_NODE}/files.tar")
        machine.run(f"cd {ON_NODE} && tar -xf files.tar")
        load_image(machine, "cases/pg:1", directory)
        yield machine


def assert_passes(node, case, argument=""):
    result = node.run(f"{ON_NODE}/cases.sh {case} {argument}", check=False, timeout=1200)
    assert f"{case} passed" in result.stdout, result.stdout


@pytest.mark.parametrize(
    "case",
    [
        "cold_backup_saves_or_names_every_directory",
        "cold_backup_notices_a_removed_volume",
        "cold_backup_covers_stopped_services_and_other_containers",
        "cold_backup_notices_a_server_that_never_gets_the_signal",
        "cold_backup_notices_a_writer_outside_docker",
        "cold_restore_refuses_a_link_that_leads_elsewhere",
        "cold_restore_leaves_an_excluded_directory_alone",
        "example_follows_links",
        "example_keeps_the_settings",
        "example_notices_removed_volumes",
        "example_names_what_it_cannot_save",
        "example_takes_a_corrected_dump",
        "example_never_fills_the_disk",
        "example_keeps_hosts_apart",
    ],
)
def test_no_data_is_lost(node, case):
    assert_passes(node, case)


def test_the_example_keeps_the_settings_of_postgresql_18(node, tmp_path):
    """Its image keeps the data two directories below the volume's root."""
    require("build-newer")
    load_image(node, "cases/pg18:1", tmp_path)
    assert_passes(node, "example_keeps_the_settings", "pg18")


@pytest.mark.skipif(not HAS_HISTORY, reason="this checkout lacks the earlier commits")
@pytest.mark.parametrize(
    ("commit", "case"),
    [pytest.param(commit, case, id=f"{commit}-{Path(path).name}") for commit, path, case in EARLIER_VERSIONS],
)
def test_a_backup_of_an_earlier_version_restores(node, commit, case):
    assert_passes(node, case, commit)
