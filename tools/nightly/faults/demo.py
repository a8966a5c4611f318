"""Turn the run of the procedure that reports success on a full disk into a recording for `swarmdrill demo`."""

import re
from pathlib import Path

from nightly.demo_recording import Selection, write_recording
from swarmdrill._internal.base.messages import message

DEMO_CASE = "success-on-full-disk"
_SELECTION = Selection(
    DEMO_CASE,
    file_name="a-backup-reports-success-on-a-full-disk",
    title=message("A backup reports success on a full disk"),
    # The good night, the bad night, and the restore after it.
    phases=re.compile("deploy stack|backup without a fault|backup under the fault|restore the files that"),
    inner_phases=re.compile("remove the stack|restore$|check the restored swarm"),
    commands=re.compile(r"\./|docker stack (deploy|remove)"),
)


def write_demo(reports: Path) -> None:
    write_recording(reports, _SELECTION)
