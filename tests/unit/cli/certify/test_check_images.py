"""`certify --check` on images that this host cannot run as the user expects."""

import io
import json
import tarfile
from pathlib import Path

import pytest

from fakes import hosts
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.cli.certify.inputs import pull_images
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.preflight.checks import check_drill
from swarmdrill._internal.request.drill_file import read_drill
from swarmdrill._internal.request.stacks import images
from swarmdrill._internal.request.stacks.images import ImageSources, Source

DRILL = "version: 1\nstack: stack.yml\nimages: [app.tar]\nbackup: [{run: 'true'}]\nrestore: [{run: 'true'}]\n"


@pytest.fixture
def check(tmp_path, monkeypatch, capsys):
    """Return a function that checks a stack with one archived image, and returns the exit code and the output."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(ImageSources, "_host_images", set())
    Path("pytest.toml").write_text("[pytest]\n")
    Path("drill.yaml").write_text(DRILL)

    def run(image="app:1", architecture="amd64", layer="layer"):
        manifest = [{"Config": "config", "RepoTags": None if "@" in image else [image], "Layers": [layer]}]
        files = {"layer": "", "config": {"architecture": architecture}, "manifest.json": manifest}
        with tarfile.open("app.tar", "w") as tar:
            for name, document in files.items():
                entry, content = tarfile.TarInfo(f"./{name}"), json.dumps(document).encode()
                entry.size = len(content)
                tar.addfile(entry, io.BytesIO(content))
        Path("stack.yml").write_text(json.dumps({"services": {"web": {"image": image}}}))
        return main(["certify", "--check"]), "".join(capsys.readouterr())

    return run


@pytest.mark.parametrize(
    ("flaw", "status", "text"),
    [
        ({"architecture": "arm64"}, 0, "but the nodes are amd64"),
        ({"layer": "absent"}, 2, "left out 1 of its files"),
        ({"image": f"app@sha256:{'a' * 64}"}, 2, "drops digests"),
        ({"image": "eclipse-mosquitto:2"}, 0, "AppArmor profile for mosquitto"),
    ],
)
def test_problem_is_named(check, monkeypatch, flaw, status, text):
    monkeypatch.setenv("_APPARMOR_PROFILES", "docker-default /{,usr/}sbin/mosquitto")
    results = [check(), check(**flaw)]
    assert [(code, text in output) for code, output in results] == [(0, False), (status, True)]


@pytest.mark.parametrize(
    ("on_host", "is_own_stack", "source"),
    [
        ("nginx:latest", False, Source.HOST),
        ("nginx:latest", True, Source.BUILT_IN),
        ("nginx:1", False, Source.BUILT_IN),
    ],
)
def test_a_users_stack_gets_the_hosts_nginx(monkeypatch, on_host, is_own_stack, source):
    monkeypatch.setattr(ImageSources, "_host_images", {on_host})
    assert ImageSources((), hosts.host(), prefers_built_in=is_own_stack).source_of("nginx") is source


@pytest.fixture
def own_builds(tmp_path, monkeypatch):
    """A stack with two images that the host has built, and one that it lacks."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(ImageSources, "_host_images", {"app:latest", "worker:dev"})
    Path("pytest.toml").write_text("[pytest]\n")
    Path("drill.yaml").write_text("version: 2\nstack: stack.yml\nbackup: [{run: a}]\nrestore: [{run: b}]\n")
    Path("stack.yml").write_text("services: {app: {image: app}, worker: {image: 'worker:dev'}, db: {image: 'db:17'}}")


@pytest.mark.usefixtures("own_builds")
def test_only_missing_images_are_pulled(monkeypatch):
    pulled = []
    monkeypatch.setattr(images, "pull", lambda names, *_: pulled.extend(names) or {})
    drill, settings = read_drill(Path("drill.yaml")), Settings.read({"registry": True}, lambda _: None)
    pull_images(drill, check_drill(drill, settings, {}, host_mode_ports=False).stacks, settings)
    assert pulled == ["db:17"]


@pytest.mark.usefixtures("own_builds")
@pytest.mark.parametrize(
    ("variables", "named"),
    [
        ({}, "app:latest, worker:dev"),
        ({images.JOB_IMAGES_VARIABLE: "worker:dev"}, "app:latest"),
        ({images.JOB_IMAGES_VARIABLE: "worker:dev", "_LAUNCHED": "yes"}, "app:latest, worker:dev"),
    ],
)
def test_images_that_are_not_pulled_are_named(monkeypatch, capsys, variables, named):
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    assert main(["certify", "--check", "--registry"]) == 0
    assert f"the lab takes {named} from this host without a pull" in capsys.readouterr().out
