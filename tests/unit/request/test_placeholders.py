"""An unset Compose variable gets a placeholder value only if the stack needs one, and of the kind that it needs."""

import pytest

from swarmdrill._internal.base.documents.yaml_file import read_yaml
from swarmdrill._internal.request.variables import choose_placeholders

# A placeholder in the name of a volume or secret must complete one of these names, if possible.
OBJECTS = "volumes: {db: {}, prod_logs: {}}\nsecrets: {token_v2: {external: true}}\n"


def placeholders_for(tmp_path, setting, objects=OBJECTS):
    """Return the placeholders for a stack of one service with `setting`, if V, W and X are all unset."""
    (tmp_path / "web.env").touch()
    file = tmp_path / "stack.yml"
    file.write_text(f"services:\n  a:\n    {setting}\n{objects}")
    return choose_placeholders([read_yaml(file)], {})


@pytest.mark.parametrize(
    "setting",
    [
        "volumes: ['${V}db:/data']",
        "volumes: [{type: volume, source: 'db${V}', target: /data}]",
        "volumes: ['${V}/files:/data']",
        "image: ${V}shop:1${W}",
        "ports: ['80${V}:80', '${W}:81:81', '${X}:82']",
        "hostname: ${V}",
        "env_file: web${V}.env",
        "secrets: ['token_v2${V}']",
        "deploy: {replicas: '1${V}', placement: {constraints: ['node.labels.zone == a${W}']}}",
    ],
)
def test_an_optional_variable_stays_unset(tmp_path, setting):
    """Each setting is still valid when its variables expand to nothing."""
    assert placeholders_for(tmp_path, setting) == {}


@pytest.mark.parametrize(
    ("setting", "value"),
    [
        ("image: shop:${V}", "placeholder-v"),
        ("image: ${V}/shop", "placeholder-v"),
        ("volumes: ['${V}_logs:/data']", "prod"),
        ("volumes: ['${V?}db:/data']", ""),  # V must be set, but may be empty, which gives the volume `db`
        ("volumes: ['${V}:/data', 'db:/db']", "prod_logs"),  # the only volume that is not mounted yet
        ("volumes: ['${V}:/data', 'db:/db', 'prod_logs:/logs']", "/srv/placeholder-v"),  # none is left: a bind
        ("volumes: ['${V}/etc:/data']", "/srv/placeholder-v"),
        ("volumes: ['db:${V}']", "/srv/placeholder-v"),
        ("volumes: ['db:/data:${V}']", "rw"),
        ("volumes: [{type: volume, source: '${V}', target: /data}]", "db"),
        ("volumes: [{type: bind, source: '${V}', target: /data}]", "/srv/placeholder-v"),
        ("volumes: [{type: volume, source: db, target: /data, read_only: '${V}'}]", "false"),
        ("secrets: ['token_${V}']", "v2"),
        ("ports: ['80:${V}']", "18000"),
        ("ports: ['${V:?}:80:80']", "127.0.0.1"),
        ("stop_grace_period: ${V}s", "5"),
        ("deploy: {resources: {limits: {memory: '${V}M'}}}", "256"),
        ("extra_hosts: {db: '${V}'}", "192.0.2.1"),
        ("deploy: {placement: {constraints: ['node.role == ${V}']}}", "manager"),
        ("deploy: {placement: {constraints: ['node.labels.zone == ${V}']}}", "placeholder-v"),
        ("environment: ['A=${V:?}']", "placeholder-v"),
    ],
)
def test_a_placeholder_keeps_the_kind_of_value(tmp_path, setting, value):
    """Each setting is invalid if V is unset. "placeholder-v" is the fallback for places that accept any word."""
    assert placeholders_for(tmp_path, setting) == {"V": value}


@pytest.mark.parametrize(
    ("objects", "values"),
    [
        ("configs: {c: {name: '" + "c" * 50 + "${V}'}}", {}),
        ("configs: {c: {name: 'site_${V}'}}", {"V": "placeholder-v"}),
        ("configs: {c: {name: '" + "c" * 60 + "_${V}'}}", {"V": "1"}),
        ("networks: {n: {name: '${V}_" + "n" * 58 + "_${W}'}}", {"V": "1", "W": "1"}),
        ("volumes: {db: {driver_opts: {type: none, o: bind, device: '${V}'}}}", {"V": "/srv/placeholder-v"}),
        ("volumes: {db: {driver_opts: {type: nfs, o: 'addr=${V}', device: ':${W}'}}}", {}),
    ],
    ids=[
        "name is valid without the variable",
        "name needs the variable",
        "long config name",
        "long network name",
        "bind device",
        "NFS options",
    ],
)
def test_placeholders_fit_top_level_objects(tmp_path, objects, values):
    """A config's name may have 64 characters and a network's 63. If the usual placeholder is too long, it is "1"."""
    assert placeholders_for(tmp_path, "image: nginx", objects) == values
