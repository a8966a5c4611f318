"""Add the packages that a backup tool needs only for a certain kind of destination."""

from collections.abc import Collection


def with_backend_packages(
    node_packages: Collection[str], client_packages: Collection[str], servers: Collection[str]
) -> tuple[list[str], list[str]]:
    """Return the packages of the nodes and those of the client, for a drill with these kinds of `servers`."""
    on_nodes, on_client = set(node_packages), set(client_packages)
    for packages in (on_nodes, on_client):
        if "s3" in servers and packages & {"duplicity", "duply"}:
            packages.add("python3-boto3")
    if "sftp" in servers and (on_nodes | on_client) & {"borgbackup", "borgmatic"}:
        on_client.add("borgbackup")  # Borg also runs on its SSH server, which is the client
    return sorted(on_nodes), sorted(on_client)
