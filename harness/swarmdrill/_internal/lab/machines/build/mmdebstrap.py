"""Adapt a call of mmdebstrap to this host's network and login session. Neither affects what it builds."""

import grp
import os
import pwd
import shlex
import shutil
from collections.abc import Sequence

from swarmdrill._internal.host import tools

PROGRAM = "mmdebstrap"
OPTIONS_VARIABLE = "SWARMDRILL_APT_OPTIONS"
# mmdebstrap ignores the host's apt.conf. Its --aptopt would show a proxy's password in errors and store it in the
# image, whereas this file is deleted after the build.
_APPEND_OPTIONS = f'--setup-hook=printenv {OPTIONS_VARIABLE} >> "$MMDEBSTRAP_APT_CONFIG"'
# Proxies, certificates and timeouts (apt-transport-http(1)). Options that relax the checks of an archive stay behind.
_NETWORK_OPTIONS = ("Acquire::http", "Acquire::https", "Acquire::ForceIPv4", "Acquire::ForceIPv6", "Acquire::Retries")


def adapt_to_host(command: Sequence[str]) -> tuple[list[str], dict[str, str]]:
    """Return the command to run instead, and its additional variables. Other programs' commands stay as they are."""
    if PROGRAM not in command:
        return list(command), {}
    # The output is shown only after a failure, and --quiet would hide its cause, such as a proxy's refusal.
    adapted = [word for word in command if word != "--quiet"]
    variables = {}
    if options := tools.command_output(["apt-config", "dump", "--no-empty", *_NETWORK_OPTIONS]):
        lines = [line for line in options.splitlines() if line.lower().startswith("acquire::")]  # without warnings
        variables[OPTIONS_VARIABLE] = "\n".join(lines)
        adapted.insert(adapted.index(PROGRAM) + 1, _APPEND_OPTIONS)
    if (group := _replaced_login_group()) and shutil.which("sg"):
        # sg may fork, and the build must end when it is killed.
        adapted = ["sg", group, "-c", shlex.join(["exec", "setpriv", "--pdeathsig=KILL", *adapted])]
    return adapted, variables


def _replaced_login_group() -> str:
    """Return the user's login group if another is in effect, as after `newgrp docker`. newuidmap refuses that."""
    if os.geteuid() == 0:
        return ""
    try:
        login_gid = pwd.getpwuid(os.geteuid()).pw_gid
        return "" if login_gid == os.getegid() else grp.getgrgid(login_gid).gr_name
    except KeyError:
        return ""
