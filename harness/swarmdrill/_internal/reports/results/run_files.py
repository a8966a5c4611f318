"""Find and open the files of stored runs, which are `ID.json`, or `ID.json.gz` if they are compressed."""

import gzip
import zlib
from pathlib import Path


def list_run_files(directory: Path, id_pattern: str = "*") -> list[Path]:
    """Return one file for each run whose id matches the glob, oldest first."""
    files = {path.stem: path for path in directory.glob(f"{id_pattern}.json.gz")}
    files |= {path.name: path for path in directory.glob(f"{id_pattern}.json")}
    return [files[name] for name in sorted(files)]


def read_run_bytes(path: Path) -> bytes:
    """Return a run's JSON. Raises OSError, also if the compression is damaged."""
    content = path.read_bytes()
    if path.suffix != ".gz":
        return content
    try:
        return gzip.decompress(content)
    except (EOFError, zlib.error) as error:
        raise gzip.BadGzipFile(str(error)) from None
