"""A fire drill for Docker Swarm backups: break a real cluster, restore it, report what really happened."""

import sys
from functools import cache
from importlib import import_module
from typing import Any


class _ReleasedModules:
    """An import hook that keeps the module paths of released versions working. `compat.loader` does the work.

    It must come first on `sys.meta_path`. A wheel keeps the JSON schemas in their old folders, and Python would import
    those folders as empty namespace packages.
    """

    @staticmethod
    def find_spec(name: str, *_: object) -> Any:
        if not name.startswith("swarmdrill.") or name.split(".")[1] in _CURRENT_SUBMODULES:
            return None
        return import_module("swarmdrill.compat.loader").find_spec(name)


_CURRENT_SUBMODULES = ("__main__", "_internal", "api", "compat", "scenarios")
sys.meta_path.insert(0, _ReleasedModules)


def __getattr__(name: str) -> Any:
    """Compute `__version__` lazily, because in a checkout that runs git."""
    if name == "__version__":
        return _version()
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")


@cache
def _version() -> str:
    """Return the installed wheel's version or, in a checkout, the version that a wheel built now would have.

    A checkout's installed metadata is stale: it names the commit at which the package was installed.
    """
    import tomllib
    import warnings
    from importlib import metadata

    from swarmdrill._internal.base import locations

    if locations.CHECKOUT is not None:
        try:
            from setuptools_scm import get_version

            project = tomllib.loads((locations.CHECKOUT / "pyproject.toml").read_text(encoding="utf-8"))
            with warnings.catch_warnings(action="ignore"):  # e.g. no git, or a shallow clone
                return str(get_version(str(locations.CHECKOUT), **project["tool"]["setuptools_scm"]))
        except (ImportError, LookupError):
            pass
    try:
        return metadata.version(__name__)
    except metadata.PackageNotFoundError:
        return "0+unknown"
