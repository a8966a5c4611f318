"""Write the files of the example stack that the built-in backup tutorial (`cold_backup.STEPS`) deploys."""

from pathlib import Path

INDEX_HTML = "backup data\n"
# Verbatim from step 2.
COMPOSE_YAML = """\
version: "3.8"

services:
  backup:
    image: nginx
    deploy:
      mode: replicated
      replicas: 1
    configs:
      - source: index
        target: /usr/share/nginx/html/index.html

configs:
  index:
    file: ./index.html
"""


def write_index(directory: Path, text: str = INDEX_HTML) -> Path:
    """Write index.html (step 1: `echo backup data > index.html`) and return its path."""
    path = directory / "index.html"
    path.write_text(text, encoding="utf-8")
    return path


def write_compose_file(directory: Path) -> Path:
    """Write the compose file `backup.yaml` (step 2) and return its path."""
    path = directory / "backup.yaml"
    path.write_text(COMPOSE_YAML, encoding="utf-8")
    return path
