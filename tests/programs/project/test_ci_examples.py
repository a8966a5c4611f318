"""The CI examples pass `make lint`, contain valid shell, and use this project's settings and paths."""

import configparser
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from ruamel.yaml import YAML

from fakes import ROOT
from swarmdrill._internal.base import locations
from swarmdrill._internal.base.settings import OPTIONS
from swarmdrill._internal.lab.machines.build import releases

CI = ROOT / "examples" / "ci"
EXAMPLES = [str(path.relative_to(ROOT)) for path in sorted(CI.rglob("*.yml"))]
# These examples run a user's drill; test_certify_examples.py executes them. The others run scenarios.
CERTIFY_EXAMPLES = [
    "examples/ci/github/certify.yml",
    "examples/ci/github/upgrade.yml",
    "examples/ci/github/verify.yml",
    "examples/ci/gitlab/certify.yml",
    "examples/ci/gitlab/verify.yml",
]
DRILL_EXAMPLES = [each for each in EXAMPLES if each not in CERTIFY_EXAMPLES]
JUNIT = "reports/junit/scenarios.xml"
# The top-level keys of a GitLab pipeline that are not jobs.
GITLAB_KEYWORDS = {"default", "include", "variables"}
# External actions and images, whose tags can be moved.
EXTERNAL_REFERENCE = re.compile(r"^\s*(?:- )?(?:uses: |image: |image=)(?!OWNER/swarmdrill@COMMIT$)(\S+)", re.M)
DIGEST_SUFFIX = re.compile(r"@(?:sha256:[0-9a-f]{64}|[0-9a-f]{40})$")


def tox_commands(section: str) -> list[list[str]]:
    """Return the commands of a tox environment, without substitutions applied."""
    parser = configparser.ConfigParser(interpolation=None)
    parser.read(ROOT / "tox.ini", encoding="utf-8")
    lines = parser[f"testenv:{section}"]["commands"].replace("\\\n", " ").splitlines()
    return [shlex.split(line) for line in lines if line]


SCHEMA_CHECKS = [command for command in tox_commands("lint") if command[0] == "check-jsonschema"]


def lint_errors(directory: Path, example: str) -> str:
    """Run the lint command that validates `example` in `directory`; return its errors."""
    (command,) = (each for each in SCHEMA_CHECKS if example in each)
    done = subprocess.run(
        [sys.executable, "-m", "check_jsonschema", *command[1:]], cwd=directory, capture_output=True, text=True
    )
    return done.stdout + done.stderr if done.returncode else ""


def load_yaml(example: str) -> Any:
    return YAML(typ="safe", pure=True).load(ROOT / example)


def jobs_in(content: Any) -> dict[str, Any]:
    """Return the jobs of a GitHub workflow or GitLab pipeline, by name."""
    if content.get("jobs"):  # GitHub
        return dict(content["jobs"])
    return {name: value for name, value in content.items() if name not in GITLAB_KEYWORDS}


def shell_snippets(content: Any) -> Iterator[str]:
    """Yield every shell snippet in a workflow or pipeline."""
    if isinstance(content, dict):
        for key, value in content.items():
            if key in ("script", "before_script", "after_script"):
                yield from [value] if isinstance(value, str) else value
            elif key == "run" and isinstance(value, str):
                yield value
            else:
                yield from shell_snippets(value)
    elif isinstance(content, list):
        for value in content:
            yield from shell_snippets(value)


def shell_problem(snippet: str) -> str:
    """Return a snippet's syntax error or injection risk, or an empty string."""
    if "${{" in snippet:
        return "an expression in shell becomes code: hand it over in env"
    return subprocess.run(["bash", "-n"], input=snippet, capture_output=True, text=True).stderr


def engine_versions(content: Any) -> set[str]:
    """Return every engine version that an example names."""
    versions: set[str] = set()
    if isinstance(content, list):
        for item in content:
            versions |= engine_versions(item)
    elif isinstance(content, dict):
        for key, value in content.items():
            if key in ("SWARMDRILL_ENGINE", "engine"):
                values = value if isinstance(value, list) else [value]
                versions |= {each for each in values if "${{" not in each}  # skip references to a matrix
            versions |= engine_versions(value)
    return versions


def test_lint_validates_every_example() -> None:
    assert len(EXAMPLES) >= 4
    validated = {path for command in SCHEMA_CHECKS for path in command if path.endswith(".yml")}
    assert {path for path in validated if not path.startswith(".github/")} == {*EXAMPLES, "action.yml"}


@pytest.mark.parametrize("example", EXAMPLES)
def test_lint_rejects_an_unknown_key_in_a_job(example: str, tmp_path: Path) -> None:
    shutil.copytree(CI, tmp_path / "examples" / "ci")
    content = load_yaml(example)
    job = next(iter(jobs_in(content).values()))
    job["colour"] = "red"
    YAML().dump(content, tmp_path / example)
    assert "colour" in lint_errors(tmp_path, example)


@pytest.mark.parametrize("example", EXAMPLES)
def test_no_job_is_hidden_from_the_schema(example: str) -> None:
    """GitLab's schema accepts anything in a job whose name starts with a dot."""
    assert [name for name in jobs_in(load_yaml(example)) if name.startswith(".")] == []


@pytest.mark.parametrize("example", [*DRILL_EXAMPLES, "examples/ci/gitlab/certify.yml", "action.yml"])
def test_shell_snippets_are_valid(example: str) -> None:
    snippets = list(shell_snippets(load_yaml(example)))
    # One snippet must start swarmdrill, directly or through the action's script. Otherwise the search missed some.
    assert any(re.search(r'swarmdrill (scenarios|"\$_command")|/run-action"', each) for each in snippets)
    assert [shell_problem(each) for each in snippets] == [""] * len(snippets)


@pytest.mark.parametrize(
    "bad_example",
    [{"run": "if true"}, {"script": ["echo 'open"]}, {"run": "swarmdrill scenarios -k ${{ inputs.which }}"}],
    ids=["unfinished if", "unclosed quote", "expression in shell"],
)
def test_invalid_or_injectable_shell_is_detected(bad_example: dict[str, Any]) -> None:
    (snippet,) = shell_snippets({"jobs": [bad_example]})
    assert shell_problem(snippet)


@pytest.mark.parametrize("file", ["examples/ci/in-debian", ".github/workflows/check.yml", "action.yml", *EXAMPLES])
def test_actions_and_images_are_pinned_by_digest(file: str) -> None:
    references = EXTERNAL_REFERENCE.findall((ROOT / file).read_text(encoding="utf-8"))
    assert references or file == "examples/ci/gitlab/verify.yml"  # which extends the job of certify.yml
    assert [each for each in references if not DIGEST_SUFFIX.search(each)] == []


@pytest.mark.parametrize(
    "bad_example",
    ["      - uses: actions/checkout@v4", "  image: debian:trixie", "image=debian@sha256:35b8", "uses: a/b@main"],
)
def test_unpinned_action_or_image_is_detected(bad_example: str) -> None:
    assert [each for each in EXTERNAL_REFERENCE.findall(bad_example) if not DIGEST_SUFFIX.search(each)]


@pytest.mark.parametrize("example", [*DRILL_EXAMPLES, "examples/ci/github/certify.yml"])
def test_examples_use_supported_engine_versions(example: str) -> None:
    named = engine_versions(load_yaml(example))
    assert named
    assert named <= set(releases.builtin_releases())


def test_examples_for_several_versions_use_a_version_matrix() -> None:
    content = [load_yaml(example) for example in EXAMPLES]
    version_counts = sorted(len(engine_versions(each)) for each in content)
    # Four examples name no engine version, four name one, and two have a matrix of three.
    assert version_counts == [0, 0, 0, 0, 1, 1, 1, 1, 3, 3]


@pytest.mark.parametrize("example", DRILL_EXAMPLES)
def test_examples_use_the_real_report_and_box_paths(example: str) -> None:
    text = (ROOT / example).read_text(encoding="utf-8")
    assert any(f"--junitxml={JUNIT}" in command for command in tox_commands("scenarios"))
    assert " reports/" in text
    # Only the examples for libvirt name a path in .swarmdrill: the directory of the Vagrant boxes.
    state_paths = {path.rstrip("/") for path in re.findall(r" (\.swarmdrill/\S+)", text)}
    boxes = str(locations.boxes_directory().relative_to(ROOT))
    assert state_paths == ({boxes} if "PROVIDER: libvirt" in text else set())


@pytest.mark.parametrize("example", DRILL_EXAMPLES)
def test_examples_use_known_settings_and_need_no_checkout(example: str) -> None:
    text = (ROOT / example).read_text(encoding="utf-8")
    assert set(re.findall(r"\bSWARMDRILL_[A-Z_]+", text)) <= {option.environment_variable for option in OPTIONS}
    assert "PACKAGE: swarmdrill @ git+https://github.com/OWNER/swarmdrill@COMMIT" in text
    assert "submodule" not in text.lower()
    assert "make " not in text


def test_projects_own_workflow_sets_the_package_and_installs_make() -> None:
    (check,) = [step for step in load_yaml(".github/workflows/check.yml")["jobs"]["check"]["steps"] if "run" in step]
    assert check["env"]["PACKAGE"] == ".", "prepare-debian refuses to go on without it"
    assert "install --quiet --yes --no-install-recommends make && .ci/run" in check["run"]


def test_projects_own_workflow_has_a_job_for_each_stage() -> None:
    stages = re.findall(r"^stage (\w+) ", (ROOT / ".ci/run").read_text(encoding="utf-8"), re.M)
    assert load_yaml(".github/workflows/check.yml")["jobs"]["check"]["strategy"]["matrix"]["stage"] == stages


@pytest.mark.parametrize("example", [each for each in DRILL_EXAMPLES if "github" in each])
def test_github_examples_always_upload_reports(example: str) -> None:
    for job in jobs_in(load_yaml(example)).values():
        drill, upload = job["steps"][-2:]
        assert upload["uses"].split("@")[0] == "actions/upload-artifact"
        assert upload["if"] == "always()"
        assert drill["timeout-minutes"] < job["timeout-minutes"]


def test_gitlab_example_always_uploads_reports() -> None:
    """GitLab does not merge a job's own artifacts with the default (gitlab-org/gitlab#440672)."""
    pipeline = load_yaml("examples/ci/gitlab/.gitlab-ci.yml")
    default_artifacts = pipeline["default"]["artifacts"]
    assert default_artifacts["reports"]["junit"] == JUNIT
    for name, job in jobs_in(pipeline).items():
        artifacts = job.get("artifacts", default_artifacts)
        assert artifacts.get("when") == "always", name
        assert artifacts.get("paths") == ["reports/"], name
        base_job = pipeline.get(job.get("extends"), job)  # the job that it extends, or else the job itself
        assert "timeout" in base_job, "GitLab ignores a timeout under `default` (gitlab#213634)"


@pytest.mark.nightly
@pytest.mark.skipif(not shutil.which("actionlint"), reason="needs actionlint")
def test_workflows_pass_actionlint() -> None:
    workflows = [*CI.glob("github/*.yml"), *ROOT.glob(".github/workflows/*.yml")]
    done = subprocess.run(["actionlint", *workflows], capture_output=True, text=True)
    assert (done.returncode, done.stdout) == (0, "")
