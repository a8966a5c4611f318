"""Install one conda-forge package with py-rattler, the `s3` extra: `python -m MODULE PACKAGE PREFIX CACHE`."""

import asyncio
import os
import posixpath
import sys
from pathlib import Path

# This is optional.
lazy import rattler  # type: ignore[import-not-found, unused-ignore]


async def install(package: str, prefix: Path, cache: Path) -> None:
    gateway = rattler.Gateway(cache_dir=cache)
    system = rattler.VirtualPackage.detect()
    channel = posixpath.join(os.environ.get("CONDA_CHANNEL_ALIAS", ""), "conda-forge")  # conda's setting for a mirror
    records = await rattler.solve([channel], [package], gateway=gateway, virtual_packages=system)
    await rattler.install(records, prefix, cache_dir=cache, show_progress=False)


if __name__ == "__main__":
    asyncio.run(install(sys.argv[1], Path(sys.argv[2]), Path(sys.argv[3])))
