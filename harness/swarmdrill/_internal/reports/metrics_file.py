"""Write a file of metrics for the textfile collector of Prometheus's node exporter."""

import os
from pathlib import Path

from prometheus_client import CollectorRegistry, Gauge, write_to_textfile


class MetricsFile:
    """Gauges whose series all have the file's name as the label `file`.

    The collector joins all files of a directory, and rejects a series that two of them have.
    """

    def __init__(self, path: Path, prefix: str) -> None:
        self._path = path
        self._prefix = prefix
        self._registry = CollectorRegistry()
        self._gauges: dict[str, Gauge] = {}

    def set(self, name: str, description: str, value: float, /, **labels: str) -> None:
        labels["file"] = os.fsencode(self._path.name).decode(errors="backslashreplace")
        if name not in self._gauges:
            self._gauges[name] = Gauge(f"{self._prefix}_{name}", description, labels, registry=self._registry)
        self._gauges[name].labels(**labels).set(value)

    def write(self) -> None:
        """Replace the file in one step. If that fails, its earlier verdict does not stay."""
        try:
            write_to_textfile(str(self._path), self._registry)
        except OSError:
            if not self._path.is_file():
                raise
            os.truncate(self._path, 0)  # this works in a read-only directory, and makes room on a full disk
            write_to_textfile(str(self._path), self._registry)
