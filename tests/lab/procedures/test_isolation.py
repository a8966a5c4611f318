"""An isolated lab reaches only what it is allowed to. The targets are listeners that the test starts."""

import json
import select
import socket

import pytest

from product.checkout import PROVIDER
from swarmdrill._internal.host.host import this_host
from swarmdrill._internal.lab.machines import subnets

pytestmark = [pytest.mark.nightly, pytest.mark.skipif(PROVIDER != "docker", reason="needs the containers' firewall")]
IP_FREEBIND = 15  # Linux socket option: allow binding to an address that does not exist yet


def test_node_that_flushes_its_iptables_rules_reaches_only_the_allowed_port(product):
    *_, subnet = subnets.free_subnets(this_host())
    gateway = str(subnet[1])
    with socket.socket() as allowed, socket.socket() as forbidden:
        for listener in (allowed, forbidden):
            # The host gets this address when the lab boots.
            listener.setsockopt(socket.IPPROTO_IP, IP_FREEBIND, 1)
            listener.bind((gateway, 0))
            listener.listen()
        _, allowed_port = allowed.getsockname()
        _, forbidden_port = forbidden.getsockname()
        connect = [{"run": f"echo > /dev/tcp/{gateway}/{port}"} for port in (allowed_port, forbidden_port)]
        drill = {
            "version": 1,
            "stack": "stack.yml",
            "lab": {"managers": 1, "network": "isolated", "allow": [f"host:{allowed_port}"]},
            "prepare": [{"run": "iptables -F && iptables -t mangle -F"}, *connect],
            "backup": [{"run": "true"}],
            "restore": [{"run": "true"}],
        }
        (product.tmp_path / "stack.yml").write_text("services: {web: {image: nginx}}")
        file = product.tmp_path / "drill.yaml"
        file.write_text(json.dumps(drill))
        options = (f"--subnet={subnet}", f"--reports-dir={product.tmp_path / 'reports'}")
        process = product.swarmdrill("certify", str(file), *options, seconds=600)
        # Only the allowed listener has a connection waiting.
        readable, _, _ = select.select([allowed, forbidden], [], [], 0)
        assert readable == [allowed], process.stdout + process.stderr
    # The blocked connection fails its `prepare` step, which is a bad request.
    assert process.returncode == 2
    assert f"blocked: {gateway}:{forbidden_port} (tcp) from manager1" in process.stderr
