"""The requirements of steps: services, kept volumes, helper images and a terminal."""

from types import SimpleNamespace

import pytest
import yaml

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import NO_MESSAGE
from swarmdrill._internal.data.kept_volumes import with_keep_paths
from swarmdrill._internal.execution.error_lines import find_error_lines
from swarmdrill._internal.execution.steps import CommandExit, StepRun
from swarmdrill._internal.pipeline.step_needs import UnmetStepNeed, require_step_needs_met
from swarmdrill._internal.preflight.service_step_checks import find_service_step_errors
from swarmdrill._internal.request.compose_file import read_compose
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.drill_file import Step, read_drill
from swarmdrill._internal.request.stacks.helper_images import add_named_images
from swarmdrill._internal.request.stacks.images import ImageSources

VOLUMES = {
    "backups": {},
    "bound": {"driver_opts": {"type": "none", "o": "bind", "device": "/srv/out"}},
    "remote": {"driver": "rexray"},
}
MOUNTS = [{"type": "volume", "source": name, "target": f"/{name}"} for name in VOLUMES]
SERVICES = {"saver": {"image": "nginx", "volumes": MOUNTS}, "dump": {"image": "nginx", "deploy": {"replicas": 0}}}
NO_LAB = SimpleNamespace()  # these cases are decided without reading it
NO_TERMINAL = "the input device is not a TTY\n"
NOT_LOCAL = "Unable to find image 'alpine:latest' locally\n"
NO_IMAGE = NOT_LOCAL + 'docker: Error response from daemon: Get "https://hub.example/v2/": dial tcp: no such host.\n'


@pytest.fixture
def declare(tmp_path):
    """A function that loads and checks a drill with these keys."""

    def load(**keys):
        drill = {"version": 1, "stack": "compose.yaml", "backup": [{"service": "dump"}], "restore": [{"run": "x"}]}
        (tmp_path / "drill.yaml").write_text(yaml.safe_dump(drill | keys))
        (tmp_path / "compose.yaml").write_text(yaml.safe_dump({"services": SERVICES, "volumes": VOLUMES}))
        declared = DeclaredData(
            read_drill(tmp_path / "drill.yaml"), {"app": read_compose(tmp_path / "compose.yaml", {})}
        )
        host = SimpleNamespace(environment=dict, docker=lambda *_: "alpine:latest")
        image_errors = add_named_images(declared.drill, declared.stacks, ImageSources((), host))
        if problems := [*declared.problems(), *find_service_step_errors(declared), *image_errors]:
            raise UsageProblem(problems[0])
        return declared

    return load


def ran(output, status=1, **keys):
    result = CommandExit(status, NO_MESSAGE, output, error_lines=find_error_lines(output))
    return StepRun("restore", "manager1", Step(run="./restore.sh", **keys), result, 0, 1)


@pytest.mark.parametrize(
    ("keys", "error"),
    [
        ({"backup": [{"service": "sever", "run": "x"}]}, "Valid here: app_dump, app_saver"),
        ({"backup": [{"service": "saver"}]}, "app_saver keeps running"),
        ({"backup": [{"service": "dump", "on": "leader"}]}, "service or on"),
        ({"backup": [{"service": "dump", "tty": True}]}, "need run"),
        ({"backup": [{"on": "leader"}]}, "run is missing"),
        ({"prepare": [{"service": "dump"}]}, "before any service exists"),
        ({"keep": ["backup"]}, "neither an absolute path nor a volume"),
        ({"keep": ["remote"]}, "only a local volume"),
        ({"keep": ["backups"], "data": {"volumes": ["app_backups"]}}, "also under data"),
        ({"images": ["busybox"]}, "docker pull busybox"),
        ({"images": ["alpine.tar"]}, "there is no"),
        ({"images": [f"alpine@sha256:{'0' * 64}"]}, "loses its digest"),
    ],
)
def test_mistake_is_found_without_a_lab(declare, keys, error):
    with pytest.raises(UsageProblem, match=error):
        declare(**keys)


def test_kept_volume_becomes_a_path_and_is_no_data(declare):
    declared = declare(keep=["backups", "app_bound", "/root/out"])
    drill = with_keep_paths(declared.drill, declared.stacks, SimpleNamespace(data_root=lambda: "/data"))
    assert drill.spec.keep == ["/data/volumes/app_backups/_data", "/srv/out", "/root/out"]
    assert DeclaredData(drill, declared.stacks).excluded_stores == {"app_backups", "app_bound"}


def test_file_takes_precedence_over_an_image_name(declare, tmp_path):
    (tmp_path / "saved").touch()
    declared = declare(images=["alpine", "saved"])
    assert declared.drill.image_archives == [tmp_path / "saved"]
    assert declared.stacks["app"].adaptation.host_images == {"alpine:latest"}


def test_seeded_service_is_no_backup_agent(declare):
    steps = [{"service": "saver", "run": "x"}]
    assert declare(restore=steps).backup_agents == {"app_dump", "app_saver"}
    assert declare(restore=steps, data={"seed": steps}).backup_agents == {"app_dump"}


@pytest.mark.parametrize(("output", "remedy"), [(NO_TERMINAL, "tty: true"), (NO_IMAGE, "alpine:latest.*`images`")])
def test_ignored_lack_counts_only_once_the_drill_has_failed(declare, output, remedy):
    with pytest.raises(UnmetStepNeed, match=remedy):
        require_step_needs_met([ran(f"WARNING: old\n{output}")], declare(), NO_LAB)
    require_step_needs_met([ran(output, 0)], declare(), NO_LAB)
    with pytest.raises(UnmetStepNeed, match=remedy):
        require_step_needs_met([ran(output, 0), ran("tar: cannot open")], declare(), NO_LAB, has_drill_failed=True)


@pytest.mark.parametrize(
    ("runs", "keys"),
    [
        ([ran(f"{NOT_LOCAL}Status: Downloaded newer image\ntar: cannot open")], {}),
        ([ran(f"tar: cannot open\n{NO_IMAGE}")], {}),
        ([ran("tar: cannot open"), ran(NO_TERMINAL)], {}),
        ([ran(NO_TERMINAL, tty=True)], {}),
        ([ran(NO_TERMINAL, allow_failure=True)], {}),
        ([ran(NO_IMAGE)], {"images": ["alpine"]}),
        ([ran(NO_IMAGE.replace("alpine", "r.example/tool"))], {"servers": {"registry": {"host": "r.example"}}}),
    ],
)
def test_procedures_own_failure_is_not_excused(declare, runs, keys):
    require_step_needs_met(runs, declare(**keys), NO_LAB, has_drill_failed=True)
