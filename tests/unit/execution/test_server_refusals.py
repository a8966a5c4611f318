"""The servers' logs show what the lab refused, and nothing that production would refuse too."""

import json
from types import SimpleNamespace

import pytest

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import quoted
from swarmdrill._internal.execution import server_refusals
from swarmdrill._internal.request.servers import Servers

SERVERS = {
    "s3": {"endpoint": "https://s3.test", "buckets": ["listed"]},
    "sftp": {"host": "vault.test"},
    "registry": {"host": "registry.test"},
}
NODE = "10.213.0.11"


def s3_line(reason, **details):
    return json.dumps({"reason": reason, "client": NODE, **details})


def registry_line(request, status):
    return f'{NODE} - - [10/Jan/2027:08:00:00 +0000] "{request} HTTP/2.0" {status} 19 "" "curl/8.14.1"'


@pytest.fixture
def read(monkeypatch):
    """A function that returns the refusals of a lab in which one unit has logged these lines."""

    def run(unit, lines):
        def read_log(_machine, name, _since, _until):
            return enumerate(lines) if name == unit else ()

        monkeypatch.setattr(server_refusals.units, "read_log", read_log)
        monkeypatch.setattr(server_refusals.s3, "list_buckets", lambda _client: {"created"})
        monkeypatch.setattr(server_refusals, "list_shares", lambda _lab: ["/srv/share"])
        monkeypatch.setattr(server_refusals, "has_common_directory", lambda _lab: False)
        drill = SimpleNamespace(servers=Servers.model_validate(SERVERS))
        return server_refusals.read_server_refusals(drill, SimpleNamespace(client_machine="client", lab=None), 0, 9)

    return run


@pytest.mark.parametrize(
    ("unit", "line", "words"),
    [
        ("swarmdrill-s3", s3_line("no-bucket", bucket="other"), "add other to servers.s3.buckets"),
        ("swarmdrill-s3", s3_line("unsupported", request="PUT ?lifecycle"), "PUT ?lifecycle"),
        ("swarmdrill-s3", s3_line("certificate"), "SSL_CERT_FILE"),
        ("swarmdrill-sftp", f"Invalid user borg from {NODE} port 4711", "`user: borg`"),
        ("swarmdrill-sftp", f"User root from {NODE} not allowed because not listed in AllowUsers", "`user: root`"),
        ("swarmdrill-sftp", f"Connection closed by authenticating user backup {NODE} port 1 [preauth]", "lab's key"),
        ("swarmdrill-registry", registry_line("GET /api/v2.0/projects?page=1", 404), "GET /api/v2.0/projects."),
        (
            "swarmdrill-registry",
            f"http: TLS handshake error from {NODE}:1: remote error: tls: bad certificate",
            "trust",
        ),
        ("nfs-mountd", f"refused mount request from {NODE} for /srv/old (/): not exported", "export /srv/old."),
    ],
)
def test_a_refusal_is_listed_once_with_its_fix(read, unit, line, words):
    (refusal,) = read(unit, [line, line])
    assert (refusal.address, refusal.at) == (NODE, 0)
    assert words in f"{refusal.what} {refusal.fix}"


@pytest.mark.parametrize(
    ("unit", "line"),
    [
        ("swarmdrill-s3", s3_line("no-bucket", bucket="created")),
        ("swarmdrill-s3", s3_line("no-bucket", bucket="listed")),
        ("swarmdrill-s3", "Started swarmdrill-s3.service."),
        ("swarmdrill-sftp", f"Disconnected from user backup {NODE} port 4711"),
        ("swarmdrill-sftp", f"Connection closed by {NODE} port 4711 [preauth]"),  # ssh-keyscan
        ("swarmdrill-registry", registry_line("GET /v2/web/manifests/1", 404)),
    ],
)
def test_other_lines_are_no_refusals(read, unit, line):
    assert read(unit, [line]) == []


def test_a_log_that_cannot_be_read_has_none(read):
    def fail():
        yield "Server listening"
        raise LabBroken(quoted("the client is down"))

    assert read("swarmdrill-sftp", fail()) == []
