"""Gives the guest the launcher's image and volume, as a first run on a host with a network would leave them."""

from pathlib import Path

from nightly.ci_job.runner import build_debian_image, run
from stock_host.data_root import DATA_ROOT, add_image, export_image
from swarmdrill._internal.host.host import this_host
from swarmdrill._internal.lab.machines.build import sandbox

CLONE = "/home/user/swarmdrill"
_TUTORIAL_IMAGE = "cases/pg:1"


def name_for(clone: str | Path) -> str:
    """Return the name that the launcher of a clone gives its image, volume and container."""
    return f"swarmdrill-{run('cksum', input=str(clone)).split()[0]}"


def install(root: Path, scratch: Path) -> Path:
    """Prepare the launcher of the clone in the system `root`, and return its engine's data root. Raises LabBroken."""
    host, clone, volume = this_host(), scratch.resolve() / "clone", scratch / "volume"
    name, guest_name = name_for(clone), name_for(CLONE)
    in_clone = ("env", f"--chdir={clone}", f"DOCKER_HOST={host.engine}")
    sandbox.run(["cp", "--recursive", f"{root}{CLONE}", str(clone)])
    if not host.docker("images", "--quiet", _TUTORIAL_IMAGE):
        sandbox.run([*in_clone, "examples/tutorial/build-image"])
    config = export_image(_TUTORIAL_IMAGE, scratch / "tutorial")
    image_id = add_image(root / DATA_ROOT, _TUTORIAL_IMAGE, scratch / "tutorial", config)
    # The drill saves the launcher's copy of that image, so a real engine has to load it.
    host.docker("save", f"--output={clone}/image.tar", _TUTORIAL_IMAGE)
    load = f"docker load --input=image.tar; docker tag {_TUTORIAL_IMAGE} from-host:{image_id}"
    base = f"SWARMDRILL_BASE_IMAGE={build_debian_image(scratch)}"
    volume.mkdir()
    host.docker("volume", "create", "--opt=type=none", "--opt=o=bind", f"--opt=device={volume}", name)
    try:
        sandbox.run([*in_clone, base, "container/swarmdrill", "--exec", "sh", "-ec", load])
        config = export_image(name, scratch / "launcher")
    finally:
        for kind in ("container", "volume", "image"):
            host.run(host.docker_command(kind, "rm", "--force", name), timeout=sandbox.BUILD_SECONDS)
    add_image(root / DATA_ROOT, f"{guest_name}:latest", scratch / "launcher", config)
    data = root / DATA_ROOT / f"volumes/{guest_name}/_data/docker"
    data.mkdir(parents=True)
    for part in ("image", "overlay2"):
        (volume / "docker" / part).rename(data / part)
    return data
