"""Run an image registry in a lab: Debian's docker-registry, with TLS and without authentication."""

import json
from collections.abc import Collection, Iterable
from dataclasses import dataclass
from functools import partial
from importlib.resources import files

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.waiting import Answer, Done, NotYet, wait_until
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.servers import names, units
from swarmdrill._internal.lab.swarm.machine import Machine

STORAGE = "/var/lib/registry"
_REMOVAL_SECONDS = 60


@dataclass(frozen=True)
class Registry:
    """A registry on the machine `host`. `name` is its host name and optional port, as they appear in image names."""

    host: Machine
    name: str

    def start(self, lab: Lab, address: str) -> None:
        """Install and start the registry. `host` must resolve `name` and have a certificate. Raises LabBroken."""
        _, _, port = self.name.partition(":")
        # Configure no cache, so that files which a restore puts back are served at once.
        config = {
            "version": "0.1",
            "log": {"level": "error"},  # besides the access log, which shows the requests that it does not support
            "storage": {"filesystem": {"rootdirectory": STORAGE}, "delete": {"enabled": True}},
            "http": {"addr": f"{address}:{port or 443}", "tls": {"certificate": names.CERTIFICATE, "key": names.KEY}},
        }
        units.install(lab, self.host, "docker-registry")
        units.write(self.host, "registry.yml", json.dumps(config))
        units.write(self.host, "read-registry", (files(__package__) / "read-registry").read_text("utf-8"), mode="755")
        self.host.run(f"mkdir -p {STORAGE}")
        probe = f"curl --fail --silent --show-error https://{self.name}/v2/"
        units.start(self.host, "registry", ["docker-registry", "serve", "registry.yml"], probe)

    def trust_on_node(self, node: Machine) -> None:
        """Make a node's Docker Engine trust the registry, without restarting the engine."""
        ca_certificate = self.host.shell.quietly(f"cat {names.CA_CERTIFICATE}")
        units.write(node, f"/etc/docker/certs.d/{self.name}/ca.crt", ca_certificate)

    def push(self, node: Machine) -> None:
        """Push each of the node's images whose name starts with this registry's. Raises DaemonError."""
        for image in self._local_images(node):
            node.engine.docker("push", "--quiet", image, timeout=units.TRANSFER_SECONDS).or_raise()

    def read_image_ids(self, images: Iterable[str]) -> dict[str, str]:
        """Return each image's id, or an empty string if its manifest or a layer is unavailable. Raises LabBroken."""
        output = self.host.shell.quietly(f"{units.DIRECTORY}/read-registry", stdin=json.dumps(list(images)))
        return dict(json.loads(output))

    def wipe(self) -> None:
        """Delete all the registry's data. It keeps running, like a freshly installed replacement."""
        self.host.run(f"mkdir -p {STORAGE}; find {STORAGE}/ -mindepth 1 -delete")

    def remove_images_from(self, node: Machine) -> None:
        """Remove the registry's images and their containers from a node. Raises ConditionNotMet if one remains."""
        condition = message("{machine} has no image from the registry", machine=node)
        attempt = partial(self._try_remove_images, node, set(self._local_images(node).values()))
        wait_until(condition, attempt, timeout=_REMOVAL_SECONDS, clock=node.shell.clock)

    def _try_remove_images(self, node: Machine, image_ids: Collection[str]) -> Answer[None]:
        """Try one removal. Swarm creates and removes containers concurrently, so only an empty listing means done."""
        output = node.engine.docker("ps", "--all", "--no-trunc", "--format={{.ID}} {{.Image}}").or_raise()
        rows = map(str.split, output.splitlines())
        containers = [id_ for id_, image in rows if image.startswith(f"{self.name}/") or image in image_ids]
        if containers:
            node.engine.docker("rm", "--force", *containers)
        if images := self._local_images(node):
            node.engine.docker("rmi", "--force", *images)
        return NotYet(message("{names:,}", names=[*images, *containers])) if images or containers else Done(None)

    def _local_images(self, node: Machine) -> dict[str, str]:
        """Return the ids of the registry's images on a node, by tag or else by digest."""
        columns = "--format={{.Repository}} {{.Tag}} {{.Digest}} {{.ID}}"
        output = node.engine.docker("images", "--all", "--digests", "--no-trunc", columns).or_raise()
        return {
            f"{repository}@{digest}" if tag == "<none>" else f"{repository}:{tag}": id_
            for repository, tag, digest, id_ in (line.split(" ") for line in output.splitlines())
            if repository.startswith(f"{self.name}/")
        }
