"""Refuse hosts that cannot run labs, before anything is installed or built. docs/install.md lists supported hosts."""

import sys
import sysconfig

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message

SYSTEM: str = sys.platform
ARCHITECTURE = str(sysconfig.get_config_var("HOST_GNU_TYPE")).partition("-")[0]  # such as "x86_64"
_AMD64_ONLY = ("libvirt", "virtualbox")  # these providers boot a Vagrant box with an amd64 kernel


def require_supported_host(provider: str) -> None:
    """Raise UsageProblem if no setup can make this host run the provider's labs."""
    if SYSTEM != "linux":
        problem = message(
            "Labs need Linux, but this host runs {system}. Use a Debian VM; `inspect` and `diff` work without one.",
            system={"darwin": "macOS", "win32": "Windows"}.get(SYSTEM, SYSTEM),
        )
        raise UsageProblem(problem)
    if provider in _AMD64_ONLY and ARCHITECTURE != "x86_64":
        problem = message(
            "The {name} provider needs an x86-64 host, but this one is {architecture}. Use --provider=docker.",
            name=provider,
            architecture=ARCHITECTURE,
        )
        raise UsageProblem(problem)
