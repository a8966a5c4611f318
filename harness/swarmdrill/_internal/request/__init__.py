"""Parse the user's request: `drill.yaml` and its Compose files."""
