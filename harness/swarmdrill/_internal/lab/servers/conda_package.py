"""Install one conda-forge package with py-rattler, the `s3` extra: `python -m MODULE PACKAGE PREFIX CACHE`."""

import asyncio
import sys
from pathlib import Path

# This is optional.
lazy import rattler  # type: ignore[import-not-found, unused-ignore]

from swarmdrill._internal.host.conda_mirror import locate_channel


async def install(package: str, prefix: Path, cache: Path) -> None:
    gateway = rattler.Gateway(cache_dir=cache)
    system = rattler.VirtualPackage.detect()
    records = await rattler.solve([locate_channel("conda-forge")], [package], gateway=gateway, virtual_packages=system)
    await rattler.install(records, prefix, cache_dir=cache, show_progress=False)


if __name__ == "__main__":
    asyncio.run(install(sys.argv[1], Path(sys.argv[2]), Path(sys.argv[3])))
