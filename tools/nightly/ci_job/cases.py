"""Certify the shop with the GitHub action.

The job builds one image, pushes another to a private registry and deletes its own copy, and exports their tag.
Cases share the action's cache, so only the first builds the node image.
"""

import json
import os
import secrets
import shutil
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from fresh.machine import REPOSITORY
from nightly.ci_job import runner
from nightly.ci_job.runner import run
from nightly.composite_action import ActionRun, run_action
from swarmdrill._internal.reports import signature

SHOP = REPOSITORY / "examples" / "shop"
_SHOP_IMAGES = ("proxy", "app", "db")
_REPOSITORY_NAME = "example/shop"


@dataclass(frozen=True)
class Case:
    """A run of the job, with the exit status and the verdicts that it may have."""

    status: int
    verdicts: tuple[str, ...]
    github: Mapping[str, Any]
    breaks_restore: bool = False


def _pull_request(source: str) -> Mapping[str, Any]:
    return {"event_name": "pull_request", "event": {"pull_request": {"head": {"repo": {"full_name": source}}}}}


CASES = {
    "scheduled": Case(0, ("restores",), {"event_name": "schedule"}),
    "broken-restore": Case(
        1, ("restores-with-losses", "does-not-restore"), _pull_request(_REPOSITORY_NAME), breaks_restore=True
    ),
    # Without the job's login, the private image is not available, so the stack never runs.
    "fork": Case(2, ("unknown",), _pull_request("stranger/shop")),
}


@dataclass(frozen=True)
class Job:
    """The state that earlier steps left: the `environment`, and the names of the built and the pushed image."""

    directory: Path
    environment: Mapping[str, str]
    debian_image: str
    built: str
    pushed: str


@contextmanager
def run_earlier_steps(directory: Path) -> Iterator[Job]:
    """Export HEAD as the action, build and push the images, log in and export the tag. Remove the images afterwards."""
    for name in ("action", "temp", "docker"):
        (directory / name).mkdir(exist_ok=True)
    run("git", "archive", f"--output={directory / 'action.tar'}", "HEAD", cwd=REPOSITORY)
    run("tar", "-xf", directory / "action.tar", "-C", directory / "action")
    if not (directory / "ops.key").exists():
        signature.generate_key_pair(directory / "ops.key")
    if not all(run("docker", "images", "--quiet", f"registry.shop.example/{each}:1") for each in _SHOP_IMAGES):
        run(SHOP / "images" / "build")
    debian, tag = runner.build_debian_image(directory), f"ci-{secrets.token_hex(4)}"
    runner.write_docker_wrapper(directory / "bin", debian)
    with runner.private_registry(debian) as registry:
        environment = {name: value for name, value in os.environ.items() if not name.startswith("SWARMDRILL_")} | {
            "PATH": f"{directory / 'bin'}{os.pathsep}{os.environ['PATH']}",
            "DOCKER_CONFIG": str(directory / "docker"),
            "RUNNER_TEMP": str(directory / "temp"),
            "PRIVATE_REGISTRY": registry,
            "TAG": tag,
        }
        job = Job(directory, environment, debian, f"registry.shop.example/app:{tag}", f"{registry}/shop/db:{tag}")
        try:
            for part, image in (("app", job.built), ("db", job.pushed)):
                dockerfile = f"FROM registry.shop.example/{part}:1\nLABEL tag={tag}\n"
                run("docker", "build", "--quiet", f"--tag={image}", "-", input=dockerfile, env=environment)
            login = ("login", f"--username={runner.REGISTRY_USER}", "--password-stdin", registry)
            run("docker", *login, input=runner.REGISTRY_PASSWORD, env=environment)
            run("docker", "push", "--quiet", job.pushed, env=environment)
            yield job
        finally:
            run("docker", "rmi", "--force", job.built, job.pushed)


def check_out_shop(workspace: Path, *, breaks_restore: bool) -> None:
    """Write the user's repository: the shop, with images that depend on the job's variables."""
    shutil.rmtree(workspace, ignore_errors=True)
    shutil.copytree(SHOP, workspace)
    edits = [
        ("compose.yaml", "registry.shop.example/app:1", "registry.shop.example/app:${TAG:-latest}"),
        ("compose.yaml", "registry.shop.example/db:1", "${PRIVATE_REGISTRY}/shop/db:${TAG:-latest}"),
        *([("restore.sh", "load /var/lib/docker/volumes/shop_uploads", "load /srv")] if breaks_restore else []),
    ]
    for name, old, new in edits:
        text = (workspace / name).read_text(encoding="utf-8")
        assert old in text, f"{name} no longer contains {old}"
        (workspace / name).write_text(text.replace(old, new), encoding="utf-8")


def run_case(name: str, job: Job) -> list[str]:
    """Run the action, and return what went wrong."""
    case, workspace = CASES[name], job.directory / name
    check_out_shop(workspace, breaks_restore=case.breaks_restore)
    run("docker", "rmi", "--force", job.pushed)
    had_cache = any((job.directory / "temp").glob("*/node-*.tar"))
    inputs = {"key": (job.directory / "ops.key").read_text(encoding="ascii"), "image": job.debian_image}
    github = {"repository": _REPOSITORY_NAME, "run_id": 1, "run_attempt": 1, **case.github}
    result = run_action(job.directory / "action", workspace, job.environment, inputs, github, Path(f"{workspace}.log"))
    expectations = {
        f"exit {case.status}, not {result.status}": result.status == case.status,
        f"one of the verdicts {case.verdicts}": result.outputs["verdict"] in case.verdicts,
        "no password or key in the log or the workspace": not _leaks(result, workspace),
        "the cached node image is used": not had_cache or "build the node image" not in result.log,
    }
    if result.status < 2:
        expectations |= _certificate_expectations(job, case, result, workspace / "reports")
    else:
        expectations["the summary names the missing image"] = job.pushed in result.summary
    return [f"expected: {text}" for text, holds in expectations.items() if not holds]


def _certificate_expectations(job: Job, case: Case, result: ActionRun, reports: Path) -> Mapping[str, bool]:
    certificate = (reports / "certificate.json").read_text(encoding="utf-8")
    key = signature.read_public_key(job.directory / "ops.key.pub")
    try:
        has_real_key = bool(signature.verify_envelope((reports / "certificate.dsse.json").read_bytes(), key))
    except signature.SignedWithOtherKey:
        has_real_key = False
    images = json.loads(certificate)["disasters"][0]["each_trial"][0]["images"]
    return {
        "the certificate names the job's images": {job.built, job.pushed} <= set(images),
        "only a branch signs with the real key": has_real_key == (case.github["event_name"] == "schedule"),
        "the summary opens with the verdict": result.summary.startswith("## ✗" if case.status else "## ✓"),
        "a JUnit report": bool(result.outputs["junit"]),
        "the node image is cached": any((job.directory / "temp").glob("*/node-*.tar")),
    }


def _leaks(result: ActionRun, workspace: Path) -> bool:
    texts = [result.log.encode(), *(each.read_bytes() for each in (workspace / "reports").rglob("*") if each.is_file())]
    return any(secret in text for text in texts for secret in (runner.REGISTRY_PASSWORD.encode(), b"BEGIN PRIVATE KEY"))
