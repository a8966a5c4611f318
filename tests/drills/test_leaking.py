"""A scenario that leaks every swarm secret in its commands and its failure, to test that reports redact them.

It writes the secrets to the file $SECRETS_FILE, so that the calling test knows what to search for.
"""

import json
import os
from pathlib import Path

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.trace import observe
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.pytestplugin.markers import scenario


@scenario(id="show-every-secret", title="Show every secret")
def test_show_every_secret(cluster: Cluster) -> None:
    """Fail with all secrets in the message, so that the traceback contains them too."""
    machine = cluster.managers[0]
    manager_token = machine.engine.typed("swarm join-token --quiet manager").or_raise().strip()
    # Without --quiet, `join-token` prints a whole command: `docker swarm join --token TOKEN ADDRESS`.
    join_command = machine.engine.typed("swarm join-token worker").or_raise()
    worker_token = join_command.split("--token ")[1].split()[0]
    leaked = {
        "manager token": manager_token,
        "worker token": worker_token,
        "private key": machine.run("cat /var/lib/docker/swarm/certificates/swarm-node.key").stdout,
    }
    machine.engine.typed("swarm update --autolock=true").or_raise()
    leaked["unlock key"] = machine.engine.typed("swarm unlock-key --quiet").or_raise().strip()
    Path(os.environ["SECRETS_FILE"]).write_text(json.dumps(leaked))
    observe(message("all of them"), json.dumps(leaked))
    print(leaked)
    raise AssertionError(f"here they are: {leaked}")
