"""Install the cron job of docs/verify.md in a directory that stands for the host's root."""

import re
from pathlib import Path

from fakes import ROOT

GUIDE = (ROOT / "docs/verify.md").read_text(encoding="utf-8")
_DIRECTORIES = ("etc/cron.daily", "root", "server", "srv/drill", "usr/local/bin", "var/backups")


def install_cron_job(root: Path) -> Path:
    """Write the job, and return its path. It fetches from `root/server`, and needs `root/usr/local/bin/swarmdrill`."""
    for name in (*_DIRECTORIES, "var/lib/prometheus/node-exporter"):
        (root / name).mkdir(parents=True)
    (root / "root/restic.password").write_text("hunter2\n", encoding="utf-8")
    (root / "server/dump.sql").write_text("last night", encoding="utf-8")
    (text,) = re.findall(r"(?ms)^#!/bin/sh.*?(?=^```)", GUIDE)
    text = re.sub(r"(?<=[ =(])/(?=[a-z]+/)", f"{root}/", text)
    text, sources = re.subn(r"\S+\.example\.com:\S+", f"{root}/server/", text)
    assert sources == 1
    job = root / "etc/cron.daily/verify-backup"
    job.write_text(text, encoding="utf-8")
    job.chmod(0o755)
    return job
