"""Drills with `deploy` steps, on the guide's example and its variants."""

import json
import shutil
import subprocess
import tarfile

import pytest
import yaml

from product.checkout import NEWER_ENGINE, PROVIDER, ROOT
from product.planted_secrets import PASSWORD, run_without_leak

pytestmark = pytest.mark.skipif(PROVIDER != "docker", reason="too slow on virtual machines")
REBUILD = "--disaster=everything-lost"


class Repository:
    """A git repository with the example, whose deploy script prints a password that only the script knows."""

    def __init__(self, product):
        self.product, self.reports = product, product.tmp_path / "reports"
        self.directory = shutil.copytree(ROOT / "examples" / "rebuild", product.tmp_path / "repository")
        self.drill = self.directory / "drill.yaml"
        self.edit("deploy.sh", "set -eu\n", f"set -eu\n[ -e /tmp/printed ] || echo {PASSWORD} | tee /tmp/printed\n")
        for arguments in (("init", "--quiet"), ("add", ".")):
            subprocess.run(["git", *arguments], cwd=self.directory, check=True)

    def edit(self, name, old, new):
        file = self.directory / name
        assert old in file.read_text()
        file.write_text(file.read_text().replace(old, new))

    def update_drill(self, **keys):
        drill = yaml.load(self.drill.read_text(), yaml.BaseLoader) | {"version": 2, "lab": {"managers": 1}} | keys
        self.drill.write_text(json.dumps({key: value for key, value in drill.items() if value}))

    def run(self, *arguments, status=0):
        process = run_without_leak(self.product, *arguments, reports=self.reports, status=status)
        return " ".join((process.stdout + process.stderr).split())

    def certify(self, *options, status=0):
        return self.run("certify", str(self.drill), *options, status=status)


@pytest.fixture
def repository(product):
    return Repository(product)


def test_rebuild_passes(repository):
    output = repository.certify(REBUILD)
    assert "Back volume site_uploads" in output
    assert "probes: port 8080" in output


@pytest.mark.nightly
def test_rebuild_with_a_random_secret_fails(repository):
    repository.edit("deploy.sh", 'printf %s "$SESSION_KEY"', "head -c 32 /dev/urandom")
    assert "The content of secret/session_key has changed" in repository.certify(REBUILD, status=1)


@pytest.mark.nightly
def test_rebuild_that_replaces_a_placeholder_is_not_proven(repository):
    repository.edit("stack.yml", "    name: banner_${BANNER_HASH:?}\n", "")
    repository.edit("stack.yml", '    ports: ["8080:80"]\n', "")
    repository.edit("deploy.sh", f"echo {PASSWORD}", "echo")
    stacks = [{"name": "site", "file": "stack.yml"}]
    external, data = (
        {"secrets": ["session_key"]},
        {"volumes": ["uploads"], "seed": [{"service": "web", "run": "date > /uploads/a"}]},
    )
    repository.update_drill(deploy=None, stacks=stacks, external=external, data=data, carry=["."])
    output = repository.certify(REBUILD, status=3)
    assert "The lab makes up session_key" in output
    assert "secret/session_key is not proven" in output


@pytest.mark.nightly
@pytest.mark.parametrize("start", ["bare-nodes", "deployed-stacks"])
def test_real_backup_is_restored(repository, start):
    repository.edit("deploy.sh", f"echo {PASSWORD}", "echo")
    upload = repository.product.tmp_path / "upload.txt"
    upload.write_text(PASSWORD)
    copy = repository.product.tmp_path / "copy"
    (copy / "client").mkdir(parents=True)
    with tarfile.open(copy / "client" / "uploads.tgz", "w:gz") as archive:
        archive.add(upload, upload.name)
    repository.update_drill(verify_starts_on=start, data={"backup_files": {"uploads": "uploads.tgz"}})
    repository.run("verify", f"--drill={repository.drill}", str(copy))


@pytest.mark.nightly
def test_upgrade_is_a_go(repository):
    repository.update_drill(disasters=["volumes-lost"])
    repository.run("upgrade", "--from=26.1.5", f"--to={NEWER_ENGINE}", f"--drill={repository.drill}")


@pytest.mark.nightly
def test_fault_drill_passes(repository):
    repository.update_drill(disasters=["volumes-lost"])
    repository.certify("--fault=destination-full")


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("file", "old", "new", "advice"),
    [
        ("deploy.sh", "docker stack deploy", "/usr/bin/docker stack deploy", "under `stacks`"),
        ("deploy.sh", "docker secret inspect", "true", "external: {secrets: [session_key]}"),
        ("Makefile", "?= manager1", "?= swarm-01", "lab: {nodes: {manager1: {hostname: NAME}}}"),
        ("stack.yml", "image: nginx", "image: example/absent:1", "example/absent:1 is not available"),
        (
            "stack.yml",
            "    image",
            "    deploy: {placement: {constraints: [node.labels.ssd == yes]}}\n    image",
            "ssd",
        ),
    ],
    ids=["bypass", "secret", "host", "image", "label"],
)
def test_what_the_lab_lacks_is_refused_with_advice(repository, file, old, new, advice):
    repository.edit(file, old, new)
    assert advice in repository.certify(status=2)
