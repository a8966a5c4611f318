"""A network mount that fails on container nodes is the lab's limit. Other failed mounts are the procedure's."""

from types import SimpleNamespace

import pytest

from swarmdrill._internal.execution.network_mounts import find_mount_failure


def advise(output, **machine_options):
    lab = SimpleNamespace(plan=lambda: SimpleNamespace(machine=machine_options))
    return "".join(find_mount_failure(SimpleNamespace(lab=lab), [output]))


@pytest.mark.parametrize(
    "output",
    [
        "mount: /m: unknown filesystem type 'nfs'.",
        "mount: /m: unknown filesystem type 'cifs'.",
        "mount: mounting 127.0.0.1:/x on /m failed: No such device",
        "mount.nfs: failed to prepare mount: No such device",
        "failed to mount local volume: mount :/x:/var/lib/docker/volumes/x/_data, data: addr=127.0.0.1: no such device",
    ],
)
def test_only_containers_get_the_advice_to_use_vms(output):
    assert "--provider=libvirt" in advise(output, common_volume="type=volume")
    assert not advise(output)


@pytest.mark.parametrize(
    "output",
    [
        "/mnt/nfs is not a mountpoint",
        "mount: /mnt/nfs: special device /dev/sdb1 does not exist.",
        "failed to mount local volume: mount /mnt/nfs/x:/var/lib/docker/volumes/x/_data, flags: 0x1000: no such file",
    ],
)
def test_other_failures_get_none(output):
    assert not advise(output, common_volume="type=volume")
