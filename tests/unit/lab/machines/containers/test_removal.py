"""Cleanup removes only the Docker objects labelled with a lab's id and directory, and only swarmdrill's own images.

A fake Docker client applies the label filters and logs each removal. `remove_built` removes swarmdrill's images, and
returns a note for each labelled image that it keeps. `remove_lab` removes a lab's containers, networks and volumes.

A label alone proves nothing, because an image or container that a user derives from swarmdrill's inherits it. So an
image also needs swarmdrill's name, or its history if it has no name, and a container needs a node's name.
"""

import json
from pathlib import Path

import pytest

from fakes.hosts import host
from fakes.programs import only_shims
from swarmdrill._internal.lab.machines.build.releases import builtin_releases
from swarmdrill._internal.lab.machines.containers import built_images, image
from swarmdrill._internal.lab.machines.containers.provider import Containers

NODE_IMAGE = "swarmdrill/node:26.1.5-3eabc6e2d967"
FRESH_IMAGE = "swarmdrill/fresh:bookworm-b4ffd5c46962"
# The history comments of an image that swarmdrill imported. An image derived from it has more entries.
IMPORT_HISTORY = [built_images.IMPORT_COMMENT]
NODE_NAME = "swarmdrill-run-1-manager1"  # the tests give it to a container, a network and a volume


class FakeEngine:
    """A file-backed fake engine with labelled images, containers, networks and volumes."""

    def __init__(self, directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        self._images = directory / "images"
        self._resources = directory / "resources"
        self._removal_log = directory / "removed"
        for path in (self._images, self._resources):
            path.mkdir()
        self._removal_log.touch()
        # The client is a shell script, so the engine's state is kept in files. For each resource NAME:
        # - NAME has its labels, and .rows/NAME the line that a listing prints for it.
        # - For an image, .rows/NAME.kind and .rows/NAME.history have the output of `image inspect` and `history`.
        shim = only_shims(directory / "bin", monkeypatch)
        shim(
            "docker",
            f"""shift 2  # skip the client's global option and its value
verb=$1; shift
case $verb in network|volume|image) verb="$verb $1"; shift ;; esac

# has_label FILE FILTER: succeed if FILE has the label, given as KEY=VALUE or as KEY. The spaces delimit whole labels.
has_label() {{
    case $2 in *=*) wanted=" $2 " ;; *) wanted=" $2=" ;; esac
    case " $(cat "$1") " in *"$wanted"*) return 0 ;; esac
    return 1
}}

# list_matching DIRECTORY ARGUMENTS: print the row of each resource that has every label=... among the arguments.
list_matching() {{
    directory=$1; shift
    for file in "$directory"/*; do
        [ -f "$file" ] || continue
        matches=yes
        for argument in "$@"; do
            case $argument in label=*) has_label "$file" "${{argument#label=}}" || matches=no ;; esac
        done
        [ $matches = no ] || cat "$directory/.rows/${{file##*/}}"
    done
}}

for last_argument; do :; done  # for `image inspect` and `history`, this is the image's id
case $verb in
images) list_matching {self._images} "$@" ;;
ps) list_matching {self._resources}/container "$@" ;;
"network ls") list_matching {self._resources}/network "$@" ;;
"volume ls") list_matching {self._resources}/volume "$@" ;;
"image inspect") cat {self._images}/.rows/"$last_argument".kind ;;
history) cat {self._images}/.rows/"$last_argument".history ;;
rmi)
    case "$*" in *used*) echo "conflict: container 1 is using it" >&2; exit 1 ;; esac
    echo "rmi $*" >> {self._removal_log} ;;
rm|"network rm"|"volume rm") echo "$verb $*" >> {self._removal_log} ;;
*) echo "unexpected: $verb" >&2; exit 1 ;;
esac
""",
        )

    def add_image(self, name: str, identifier: str, label: str = "", comments: list[str] | None = None) -> None:
        """Add an image. `label` is the value of swarmdrill's image label, and `comments` are those of its history."""
        labels = f"{image.LABEL}={label}" if label else ""
        self._add(self._images, identifier, labels, row=f"{name} {identifier}")
        rows = self._images / ".rows"
        (rows / f"{identifier}.kind").write_text(f"{label}\n")
        history = comments or [""]  # by default, one entry without a comment
        (rows / f"{identifier}.history").write_text("".join(f"{json.dumps(comment)}\n" for comment in history))

    def add(self, kind: str, name: str, lab: str, directory: str) -> None:
        """Add a container, network or volume that is labelled with this lab id and lab directory."""
        self._add(self._resources / kind, name, f"swarmdrill.lab={lab} swarmdrill.directory={directory}", row=name)

    def _add(self, directory: Path, name: str, labels: str, row: str) -> None:
        (directory / ".rows").mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(labels)
        (directory / ".rows" / name).write_text(f"{row}\n")

    def removed(self) -> list[str]:
        """Return the removal commands that the client has received, in order."""
        return self._removal_log.read_text().splitlines()


@pytest.fixture
def engine(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> FakeEngine:
    return FakeEngine(tmp_path, monkeypatch)


class TestImages:
    def test_swarmdrill_images_are_removed_by_name(self, engine: FakeEngine) -> None:
        """Removal by name, without force, keeps any tag that the user added."""
        engine.add_image(NODE_IMAGE, "sha256:1", label="node", comments=IMPORT_HISTORY)
        engine.add_image(FRESH_IMAGE, "sha256:2", label="fresh", comments=IMPORT_HISTORY)
        assert Containers(host()).remove_built() == []
        assert engine.removed() == [f"rmi {NODE_IMAGE}", f"rmi {FRESH_IMAGE}"]

    def test_every_release_tag_matches_the_name_pattern(self) -> None:
        """Cleanup recognizes its images by this pattern, so it would leave behind any that does not match."""
        for release in builtin_releases().values():
            assert built_images.IMAGE_NAME_PATTERN.fullmatch(image.node_image_tag(release))

    @pytest.mark.parametrize(
        "name", ["mine:latest", "swarmdrill/node:mine", "registry/swarmdrill/node:26.1.5-3eabc6e2d967"]
    )
    def test_users_derived_image_is_kept_and_reported(self, engine: FakeEngine, name: str) -> None:
        """A derived image inherits the label."""
        engine.add_image(NODE_IMAGE, "sha256:1", label="node", comments=IMPORT_HISTORY)
        engine.add_image(name, "sha256:2", label="node", comments=["", *IMPORT_HISTORY])
        (line,) = Containers(host()).remove_built()
        assert line.startswith(f"not removed: image {name}: it has the label swarmdrill.image")
        assert engine.removed() == [f"rmi {NODE_IMAGE}"]

    def test_untagged_image_is_removed_only_if_it_was_imported(self, engine: FakeEngine) -> None:
        """Image 1 is swarmdrill's. Image 2 was built on top of such a one, and image 3 has an unknown label value."""
        engine.add_image("<none>:<none>", "sha256:1", label="node", comments=IMPORT_HISTORY)
        engine.add_image(
            "<none>:<none>", "sha256:2", label="node", comments=["buildkit.dockerfile.v0", *IMPORT_HISTORY]
        )
        engine.add_image("<none>:<none>", "sha256:3", label="mine", comments=IMPORT_HISTORY)
        notes = Containers(host()).remove_built()
        derived_note, foreign_label_note = notes
        assert derived_note.startswith("not removed: image sha256:2: ")
        assert foreign_label_note.startswith("not removed: image sha256:3: ")
        assert engine.removed() == ["rmi sha256:1"]

    def test_unlabelled_images_are_ignored(self, engine: FakeEngine) -> None:
        engine.add_image("debian:12", "sha256:1")
        engine.add_image(NODE_IMAGE.replace("26", "27"), "sha256:2")  # without the label
        engine.add_image("<none>:<none>", "sha256:3")
        assert Containers(host()).remove_built() == []
        assert engine.removed() == []

    def test_image_in_use_is_kept_and_the_others_are_removed(self, engine: FakeEngine) -> None:
        # The fake engine refuses to remove an image whose id contains "used".
        engine.add_image("<none>:<none>", "sha256:1-used", label="node", comments=IMPORT_HISTORY)
        engine.add_image(NODE_IMAGE, "sha256:2", label="node", comments=IMPORT_HISTORY)
        assert Containers(host()).remove_built() == [
            "not removed: image sha256:1-used: conflict: container 1 is using it"
        ]
        assert engine.removed() == [f"rmi {NODE_IMAGE}"]


class TestLab:
    @pytest.fixture
    def populated_engine(self, engine: FakeEngine) -> FakeEngine:
        """Resources of the lab, of the same id in another directory, and of another id in the same directory."""
        # A user's container that was made from a node's image. It inherits the lab's labels, but lacks a node's name.
        engine.add("container", "derived", lab="run-1", directory="/labs/run-1")
        for kind in ("container", "network", "volume"):
            engine.add(kind, NODE_NAME, lab="run-1", directory="/labs/run-1")
            engine.add(kind, "other-directory", lab="run-1", directory="/home/me")
            engine.add(kind, "other-id", lab="run-2", directory="/labs/run-1")
        return engine

    def test_other_directories_and_derived_containers_are_kept(self, populated_engine: FakeEngine) -> None:
        Containers(host()).remove_lab("run-1", "/labs/run-1")
        assert populated_engine.removed() == [
            f"rm --force --volumes {NODE_NAME}",
            f"network rm {NODE_NAME}",
            f"volume rm --force {NODE_NAME}",
        ]

    def test_without_a_directory_everything_with_the_lab_id_is_removed(self, populated_engine: FakeEngine) -> None:
        """Only the id is compared here, so even the container `derived` is removed."""
        Containers(host()).remove_lab("run-1", None)
        assert populated_engine.removed() == [
            f"rm --force --volumes derived other-directory {NODE_NAME}",
            f"network rm other-directory {NODE_NAME}",
            f"volume rm --force other-directory {NODE_NAME}",
        ]
