"""Finding the environment variables and images that a CI job must supply for a swarmdrill command line."""

from pathlib import Path

import pytest

from fakes import hosts
from swarmdrill._internal.cli.ci_job import requirements
from swarmdrill._internal.cli.ci_job.requirements import JobRequirements
from swarmdrill._internal.request.stacks import images
from swarmdrill._internal.request.stacks.images import ImageSources, Source

DIGEST = "sha256:" + "ab" * 32
COMPOSE = f"""
services:
  app: {{image: "shop/app:${{TAG:-latest}}", environment: [INHERITED, "MODE=$MODE", "PRICE=$$5"]}}
  db: {{image: "postgres:16@{DIGEST}"}}
  web: {{image: nginx}}
"""
DRILL = """
version: 1
stack: compose.yaml
variables: {MODE: lab}
logins: [{registry: r.example, username: me, password_env: LOGIN}]
backup: [{run: "true"}]
restore: [{run: "true"}]
"""
JOB_IMAGES = {"nginx:latest", "shop/app:v7", f"postgres@{DIGEST}"}


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("TAG", "v7")
    monkeypatch.setattr(requirements, "this_host", hosts.host)
    monkeypatch.setattr(ImageSources, "_host_images", set())
    for name, text in (("pytest.toml", "[pytest]\n"), ("compose.yaml", COMPOSE), ("drill.yaml", DRILL)):
        Path(name).write_text(text)


@pytest.mark.parametrize(
    "argv",
    [
        ["certify"],
        ["upgrade", "--from=26.1.5", "--to=28.5.2", "--drill=drill.yaml"],
        ["verify", "--drill=drill.yaml", "b"],
    ],
    ids=["certify", "upgrade", "verify"],
)
def test_requirements_come_from_the_drill_and_its_stack(argv):
    job = JobRequirements(argv)
    assert job.stack_variables() == {"TAG", "INHERITED"}
    assert job.password_variables() == {"LOGIN"}
    assert job.images() == JOB_IMAGES
    assert job.needs_s3_server() is False


@pytest.mark.parametrize(
    ("lab", "options", "expected"),
    [
        ("registry: true", [], JOB_IMAGES),
        ("registry: false", ["--registry"], JOB_IMAGES),
        ("stand_in: true", [], set()),
        ("stand_in: false", ["--stand-in"], set()),
    ],
    ids=["registry in the drill", "registry option", "stand-ins in the drill", "stand-in option"],
)
def test_images_depend_on_the_labs_sources(lab, options, expected):
    Path("drill.yaml").write_text(f"{DRILL}lab: {{{lab}}}\n")
    assert JobRequirements(["certify", *options]).images() == expected


def test_offline_check_needs_variables_but_no_images():
    job = JobRequirements(["upgrade", "--to=29.0.0", "--stack=compose.yaml"])
    assert job.stack_variables() == {"TAG", "INHERITED", "MODE"}
    assert job.images() == set()


@pytest.mark.parametrize(
    "argv",
    [["certify", "none.yaml"], ["certify", "--trials=x"], ["verify", "backup"]],
    ids=["missing drill file", "bad option", "missing backup"],
)
def test_bad_input_is_left_to_the_command(argv, capsys):
    job = JobRequirements(argv)
    assert job.stack_variables() == set()
    assert job.images() == set()
    assert capsys.readouterr().err == ""


def test_a_job_image_is_not_pulled_again(monkeypatch):
    monkeypatch.setenv(images.JOB_IMAGES_VARIABLE, " ".join(JOB_IMAGES))
    sources = ImageSources((), hosts.host(), allows_pulls=True)
    assert sources.source_of("docker.io/shop/app:v7") is Source.HOST
    assert sources.source_of(f"postgres:16@{DIGEST}") is Source.HOST
    assert sources.source_of("shop/app:v8") is Source.REGISTRY
    # The host keeps a job image that is pinned by digest under a tag. Other images keep their names.
    assert images.name_on_host(f"postgres@{DIGEST}", sources.host) == images.pinned_tag(DIGEST)
    assert images.name_on_host(f"redis@{DIGEST}", sources.host) == f"redis@{DIGEST}"
