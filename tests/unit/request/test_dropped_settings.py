"""Settings that an older Docker client leaves out of `docker stack config` return to the model."""

from copy import deepcopy

import pytest

from swarmdrill._internal.request.stacks.dropped_settings import restore_dropped_settings

MOUNT = {"type": "volume", "source": "shared", "target": "/data"}
WITH_SUBPATH = MOUNT | {"volume": {"subpath": "web"}}


def restore(resolved, *written):
    """Return the service `web`, given Docker's version of it and that of each file."""
    model = {"services": {"web": deepcopy(resolved)}}
    restore_dropped_settings(model, [{"services": {"web": service}} for service in written])
    return model["services"]["web"]


@pytest.mark.parametrize(
    ("resolved", "written"),
    [
        ({"volumes": [MOUNT | {"volume": {}}]}, {"volumes": [WITH_SUBPATH]}),
        ({"volumes": [MOUNT]}, {"volumes": [MOUNT | {"tmpfs": {"mode": 0o700}}]}),
        ({"secrets": [{"source": "key"}]}, {"secrets": [{"source": "key", "later": "a"}]}),
        ({"deploy": {"resources": {}}}, {"deploy": {"resources": {"later": 1}}}),
    ],
)
def test_any_unknown_key_is_restored(resolved, written):
    assert restore(resolved, written) == written


def test_an_override_of_other_settings_keeps_the_key():
    assert restore({"volumes": [MOUNT], "user": "7"}, {"volumes": [WITH_SUBPATH]}, {"user": "7"})["volumes"] == [
        WITH_SUBPATH
    ]


@pytest.mark.parametrize(
    ("resolved", "files"),
    [
        pytest.param({"volumes": [MOUNT]}, [{"volumes": [WITH_SUBPATH]}, {"volumes": [MOUNT]}], id="mount replaced"),
        pytest.param({"volumes": [MOUNT]}, [{"volumes": [WITH_SUBPATH]}, {"volumes": ["shared:/data:rw"]}], id="short"),
        pytest.param(
            {"logging": {"driver": "local"}},
            [{"logging": {"driver": "loki", "options": {"url": "x"}}}, {"logging": {"driver": "local"}}],
            id="options of a replaced driver",
        ),
        pytest.param({}, [{"read_only": False, "deploy": {"replicas": None}, "x-note": "a"}], id="empty or extension"),
        pytest.param({"extra_hosts": ["db:10.0.0.1"]}, [{"extra_hosts": {"db": "10.0.0.1"}}], id="converted"),
    ],
)
def test_what_docker_has_left_out_on_purpose_stays_out(resolved, files):
    assert restore(resolved, *files) == resolved
