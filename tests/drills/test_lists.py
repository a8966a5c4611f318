"""Listing objects through the Docker API gives the same results as the docker client.

`expect((), ...)` records a verdict that belongs to no claim of docs/claims.md.
"""

import json
from collections.abc import Sequence

from swarmdrill._internal.base.messages import NO_MESSAGE, Message, join_messages, message, quoted
from swarmdrill._internal.lab.swarm.api import lists
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.engine import Engine
from swarmdrill._internal.lab.workload import services
from swarmdrill._internal.lab.workload.objects import create_config, create_secret
from swarmdrill._internal.observe.assertions import expect
from swarmdrill._internal.pytestplugin.markers import scenario

# The client truncates these endpoints' ids without --no-trunc.
ENDPOINTS_WITH_SHORT_IDS = (lists.NETWORKS, lists.IMAGES, lists.CONTAINERS, lists.TASKS)
# The endpoints whose full documents are compared too.
ENDPOINTS_COMPARED_IN_FULL = (lists.NODES, lists.CONFIGS, lists.SECRETS)


@scenario(id="lists-without-a-client", title="Lists without a client")
def test_lists(cluster: Cluster) -> None:
    """Compare every kind of list on every manager, column by column, and the full documents of some kinds."""
    services.run_global_service(cluster, cluster.managers[0], "web")
    create_config(cluster.client, "page", "x")
    create_secret(cluster.client, "password", "x")
    # One cluster (CSI) volume, whose driver need not exist, and one local volume.
    for volume in ("--driver=absent --type=mount of-the-swarm", "of-the-machine"):
        cluster.managers[0].engine.docker("volume", "create", *volume.split()).or_raise()
    endpoints = [each for each in vars(lists).values() if isinstance(each, lists.ListEndpoint)]
    # The client ignores --format for cluster volumes, so `compare_volumes` handles those.
    endpoints_with_format = [each for each in endpoints if each is not lists.CLUSTER_VOLUMES]
    for engine in (machine.engine for machine in cluster.managers):
        differences = [compare_rows(engine, endpoint) for endpoint in endpoints_with_format]
        differences += [compare_documents(engine, endpoint) for endpoint in ENDPOINTS_COMPARED_IN_FULL]
        differences.append(compare_volumes(engine))
        expect(
            (),
            message("the API of {engine} lists what the client does", engine=engine),
            holds=not any(differences),
            observed=join_messages(
                filter(None, differences), if_empty=message("{number} lists are the same", number=len(differences))
            ),
        )


def compare_rows(engine: Engine, endpoint: lists.ListEndpoint) -> Message:
    """Describe both lists if their objects or shared columns differ; otherwise return an empty message.

    Values are compared by prefix, because the client truncates service ids, and appends the age to a task's state.
    """
    # `command` is the equivalent client command. For tasks, it ends in a `$(...)` that lists the services.
    # No shell runs here, so that part is replaced by the service ids.
    command, _, substitution = endpoint.command.partition(" $(")
    service_ids = engine.docker("service", "ls", "--quiet").or_raise().split() if substitution else []
    no_trunc = ["--no-trunc"] if endpoint in ENDPOINTS_WITH_SHORT_IDS else []
    client_rows = engine.docker(*command.split(), *service_ids, *no_trunc, "--format", "{{json .}}").rows()
    api_rows = engine.listed(endpoint).rows()
    rows_of_same_object = [
        (api_row, client_row)
        for api_row in api_rows
        for client_row in client_rows
        if api_row["ID"].startswith(client_row["ID"])
    ]
    columns_match = all(
        str(client_row[column]).startswith(api_row[column])
        for api_row, client_row in rows_of_same_object
        for column in api_row.keys() & client_row.keys()
        if column != "ID"
    )
    all_rows_paired = bool(rows_of_same_object) and len(rows_of_same_object) == len(api_rows) == len(client_rows)
    return NO_MESSAGE if columns_match and all_rows_paired else describe_both(api_rows, client_rows)


def compare_volumes(engine: Engine) -> Message:
    """Compare cluster volumes, for which the client prints a table regardless of --format."""
    table = engine.docker(*lists.CLUSTER_VOLUMES.command.split()).or_raise().splitlines()
    from_api = [*engine.listed(lists.CLUSTER_VOLUMES).rows()]
    from_client = [{"Name": line.split()[0]} for line in table[1:]]
    return NO_MESSAGE if from_api == from_client == [{"Name": "of-the-swarm"}] else describe_both(from_api, from_client)


def compare_documents(engine: Engine, endpoint: lists.ListEndpoint) -> Message:
    """Describe both lists of documents if they differ; otherwise return an empty message."""
    object_type = endpoint.command.split()[0]  # "node" in "node ls"
    ids = engine.docker(object_type, "ls", "--quiet").or_raise().split()
    from_client = json.loads(engine.docker(object_type, "inspect", *ids).or_raise())
    from_api = engine.listed(endpoint.full_documents).documents()
    # The order of the documents and of their fields differs.
    are_equal = all(each in from_client for each in from_api) and len(from_api) == len(from_client)
    # Two empty lists would prove nothing.
    return NO_MESSAGE if are_equal and from_client else describe_both(from_api, from_client)


def describe_both(from_api: Sequence[lists.Document], from_client: Sequence[lists.Document]) -> Message:
    """Return a message that shows the API's list (`from_api`) and the docker client's list."""
    return quoted(f"the API lists {json.dumps(from_api)}, the client {json.dumps(from_client)}")
