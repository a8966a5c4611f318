"""`status` and `clean` do not trust misleading labels.

Each test plants Docker objects on this host's engine, labelled with a lab's id and directory. Neither the objects nor
the directory may be removed unless that lab is dead: not kept, and not in use by any process.
"""

import json
import os
import subprocess
import tarfile
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from product.checkout import LABS, PROVIDER
from product.running import Product
from product.second_engine import second_engine
from swarmdrill._internal.host.host import this_host
from swarmdrill._internal.lab.machines.containers.image import LABEL
from swarmdrill._internal.lab.machines.containers.provider import Containers
from swarmdrill._internal.lab.machines.lab import Lab

pytestmark = [
    pytest.mark.usefixtures("whole_checkout"),
    pytest.mark.skipif(PROVIDER != "docker", reason="what is planted are labels of Docker"),
]
KINDS = ("volume", "network", "container")
NOBODY_ID = 65534  # the user and group `nobody`


@dataclass
class PlantedObjects:
    """Docker objects called `name` and labelled as belonging to `lab_id`. `created` has each one's kind and name."""

    name: str
    lab_id: str
    created: list[tuple[str, str]] = field(default_factory=list)

    def plant(self, kind: str, directory: str) -> None:
        """Create a Docker object of this kind, whose label names `directory` as its lab's directory."""
        labels = [f"--label=swarmdrill.lab={self.lab_id}", f"--label=swarmdrill.directory={directory}"]
        if kind == "container":
            docker("create", "--name", self.name, *labels, any_node_image(), "true")
        else:
            docker(kind, "create", *labels, self.name)
        self.created.append((kind, self.name))

    def existing_kinds(self) -> list[str]:
        """Return the kinds of planted objects that still exist."""
        return [kind for kind, name in self.created if name in docker(*LIST_COMMANDS[kind]).split()]


LIST_COMMANDS = {
    "volume": ("volume", "ls", "--format", "{{.Name}}"),
    "network": ("network", "ls", "--format", "{{.Name}}"),
    "container": ("ps", "--all", "--format", "{{.Names}}"),
}


def docker(*arguments: str) -> str:
    return subprocess.check_output(["docker", *arguments], text=True)


def any_node_image() -> str:
    """Return any node image. The container that uses it is never started."""
    return docker("images", "--quiet", "--filter", "label=swarmdrill.image=node").split()[0]


@pytest.fixture
def new_planted() -> Iterator[Callable[[str], PlantedObjects]]:
    """Return a factory of `PlantedObjects` with unique names. Their Docker objects are removed after the test."""
    all_planted: list[PlantedObjects] = []

    def make(suffix: str) -> PlantedObjects:
        all_planted.append(PlantedObjects(f"planted-{os.getpid()}-{suffix}", f"xyz-{os.getpid()}-{suffix}"))
        return all_planted[-1]

    yield make
    for planted in all_planted:
        for kind, name in planted.created:
            remove = ["rm"] if kind == "container" else [kind, "rm"]
            subprocess.run(["docker", *remove, name], check=False)


@pytest.fixture
def planted(new_planted: Callable[[str], PlantedObjects]) -> PlantedObjects:
    return new_planted("alone")


@pytest.fixture
def user_directory(tmp_path: Path) -> Path:
    """A user's directory with a file that must never be deleted."""
    (tmp_path / "data").mkdir()
    (tmp_path / "data" / "thesis.txt").touch()
    return tmp_path / "data"


@pytest.fixture
def kept_lab(tmp_path: Path) -> Lab:
    """A kept lab of another checkout that consists only of its directory."""
    lab = Lab(tmp_path / "checkout" / ".swarmdrill" / "labs" / "default")
    with lab.lock():
        lab.keep()
        lab.plan_file.write_text(json.dumps({"id": lab.id}))
    return lab


def private_state_environment(product: Product) -> dict[str, str]:
    """Return the environment for a state directory without labs."""
    return {"SWARMDRILL_STATE_DIR": str(product.tmp_path / "state")}


def assert_left_alone(
    product: Product, planted_with_reasons: Iterable[tuple[PlantedObjects, str]], *paths: Path
) -> None:
    """Assert that `status` and `clean` keep every planted object and print one line with the reason for each.

    `paths` must survive too.

    No test here uses `--everybody`, which would remove the developer's own labs. The state directory is private,
    because other tests' labs would affect the exit status.
    """
    planted_with_reasons = list(planted_with_reasons)
    for arguments in (("status",), ("clean", "--labs")):
        result = product.swarmdrill(*arguments, **private_state_environment(product))
        assert result.returncode == 0, result.stderr
        for objects, reason in planted_with_reasons:
            (line,) = [line for line in result.stderr.splitlines() if objects.name in line]
            assert line.startswith("not removed: ")
            assert reason in line
            assert f"without deleting any directory, run swarmdrill clean --lab={objects.lab_id}." in line
            assert objects.existing_kinds() == [kind for kind, _ in objects.created]
        assert [path for path in paths if not path.exists()] == []


def test_label_naming_a_users_directory_removes_nothing(
    product: Product, new_planted: Callable[[str], PlantedObjects], user_directory: Path
) -> None:
    one_of_each_kind = [new_planted(kind) for kind in KINDS]
    for kind, planted in zip(KINDS, one_of_each_kind, strict=True):
        planted.plant(kind, str(user_directory))
    reason = f"{user_directory.parent} is not a directory where swarmdrill stores labs"
    assert_left_alone(product, [(planted, reason) for planted in one_of_each_kind], user_directory / "thesis.txt")
    assert not user_directory.with_name("data.lock").exists()
    for planted in one_of_each_kind:
        cleaned = product.swarmdrill("clean", f"--lab={planted.lab_id}", **private_state_environment(product))
        assert cleaned.returncode == 0
        assert planted.existing_kinds() == []
    assert (user_directory / "thesis.txt").exists(), "even an explicit clean deletes no directory"


def path_with_dots(user_directory: Path, kept_lab: Lab) -> tuple[str, str]:
    """Return a label path that reaches the user's data through `..`, and the expected reason for keeping it."""
    return f"{kept_lab.directory.parent}/../../../data", "not a normalised absolute path"


def path_below_a_link(user_directory: Path, kept_lab: Lab) -> tuple[str, str]:
    """Return a label path whose parent is a symbolic link, and the expected reason for keeping the object."""
    link = user_directory.parent / "link"
    link.symlink_to(kept_lab.directory.parent)
    return str(link / "default"), f"{link}: is a link"


def link_to_a_lab(user_directory: Path, kept_lab: Lab) -> tuple[str, str]:
    """Return a label path that is a symbolic link to another lab, and the expected reason for keeping the object."""
    link = kept_lab.directory.with_name("linked")
    link.symlink_to(kept_lab.directory)
    return str(link), "that directory belongs to lab"


def path_of_another_lab(user_directory: Path, kept_lab: Lab) -> tuple[str, str]:
    """Return the directory of a different lab as the label path, and the expected reason for keeping it."""
    return str(kept_lab.directory), f"that directory belongs to lab '{kept_lab.id}'"


def missing_path(user_directory: Path, kept_lab: Lab) -> tuple[str, str]:
    """Return a label path that does not exist, and the expected reason for keeping the object."""
    return str(user_directory / "gone" / "labs" / "default"), f"{user_directory / 'gone'} does not exist on this host"


def test_label_with_a_misleading_path_removes_nothing(
    product: Product, new_planted: Callable[[str], PlantedObjects], user_directory: Path, kept_lab: Lab
) -> None:
    """All combinations of path and object kind are planted at once, because each command takes seconds."""
    planted_with_reasons = []
    for make_path in (path_with_dots, path_below_a_link, link_to_a_lab, path_of_another_lab, missing_path):
        directory, reason = make_path(user_directory, kept_lab)
        for kind in KINDS:
            objects = new_planted(f"{make_path.__name__}-{kind}")
            objects.plant(kind, directory)
            planted_with_reasons.append((objects, reason))
    assert_left_alone(product, planted_with_reasons, user_directory / "thesis.txt", kept_lab.plan_file)


def test_lab_of_another_user_is_kept(product: Product, planted: PlantedObjects, kept_lab: Lab) -> None:
    os.chown(kept_lab.directory, NOBODY_ID, NOBODY_ID)
    planted.lab_id = kept_lab.id
    planted.plant("volume", str(kept_lab.directory))
    assert_left_alone(product, [(planted, f"{kept_lab.directory} belongs to nobody")], kept_lab.plan_file)


def test_lab_with_another_labs_plan_is_kept(product: Product, planted: PlantedObjects, kept_lab: Lab) -> None:
    kept_lab.plan_file.write_text('{"id": "run-1-c0ffee42"}')
    planted.lab_id = kept_lab.id
    planted.plant("network", str(kept_lab.directory))
    assert_left_alone(
        product, [(planted, f"the plan in {kept_lab.plan_file} belongs to lab 'run-1-c0ffee42'")], kept_lab.plan_file
    )


def test_object_with_a_dead_labs_id_but_another_directory_is_kept(
    product: Product, planted: PlantedObjects, user_directory: Path
) -> None:
    """The dead lab and its own objects are removed. The other object and its directory remain."""
    dead = Lab(LABS / f"dead-{os.getpid()}")
    with dead.lock():
        dead.directory.mkdir()
    dead.lock_file.touch()  # as left by a process that was killed before it stored a plan
    own = PlantedObjects(f"own-{os.getpid()}", dead.id)
    own.plant("volume", str(dead.directory))
    planted.lab_id = dead.id
    planted.plant("volume", str(user_directory))
    result = product.swarmdrill("status")
    assert own.existing_kinds() == [], result.stderr
    assert not dead.directory.exists()
    assert planted.existing_kinds() == ["volume"]
    assert (user_directory / "thesis.txt").exists()


def test_a_lab_that_another_checkout_keeps_or_uses_stays(
    product: Product, planted: PlantedObjects, kept_lab: Lab
) -> None:
    planted.lab_id = kept_lab.id
    planted.plant("volume", str(kept_lab.directory))
    result = product.swarmdrill("clean", "--labs")
    assert (
        f"not removed: {kept_lab.directory} is a kept lab; remove it with `swarmdrill clean --everybody`"
        in result.stderr
    )
    with kept_lab.lock():
        result = product.swarmdrill("clean", "--labs")
        assert f"not removed: {kept_lab.directory} is in use" in result.stderr
    assert planted.existing_kinds() == ["volume"]
    assert kept_lab.plan_file.exists()


def test_dead_lab_of_another_checkout_is_removed(product: Product, planted: PlantedObjects, kept_lab: Lab) -> None:
    (kept_lab.directory / "keep").unlink()  # without this marker, an unlocked lab is dead
    planted.lab_id = kept_lab.id
    planted.plant("volume", str(kept_lab.directory))
    product.swarmdrill("status")
    assert planted.existing_kinds() == []
    assert not kept_lab.directory.exists()


@pytest.mark.skipif(os.geteuid() != 0, reason="an engine of its own needs root")
def test_derived_images_and_images_in_use_are_kept(tmp_path: Path) -> None:
    """Uses a separate engine, because `clean` acts on all node images of an engine."""
    unused, used = (f"swarmdrill/node:26.1.5-{12 * digit}" for digit in "ab")
    tarfile.open(tmp_path / "empty.tar", "w").close()
    with second_engine(tmp_path / "engine") as engine:
        host = this_host(engine.address)
        for name in (unused, used):
            host.docker("import", f"--change=LABEL {LABEL}=node", str(tmp_path / "empty.tar"), name)
        # The user has made two images from the unused node image, one of them without a name.
        host.docker("create", "--name", "made-from-it", unused, "true")
        host.docker("commit", "made-from-it", "mine:1")
        nameless = host.docker("commit", "made-from-it")
        host.docker("rm", "made-from-it")
        host.docker("create", "--name", "uses-it", used, "true")
        kept_lines = {}
        for line in Containers(host).remove_built():  # "not removed: image NAME: REASON"
            image, _, _ = line.removeprefix("not removed: image ").partition(": ")
            kept_lines[image] = line
        rows = host.docker("images", "--no-trunc", "--format", "{{.Repository}}:{{.Tag}} {{.ID}}").splitlines()
    assert kept_lines.keys() == {"mine:1", nameless, used}
    assert "is using" in kept_lines[used]
    names_by_id = {image_id: name for name, image_id in map(str.split, rows)}
    assert sorted(names_by_id.values()) == ["<none>:<none>", "mine:1", used]
    assert names_by_id[nameless] == "<none>:<none>"
