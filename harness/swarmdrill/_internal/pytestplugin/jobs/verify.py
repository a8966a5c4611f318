"""Run the restore of `swarmdrill verify` as a scenario."""

import pytest

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.verify.restore import RestoredBackup, VerifyJob
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.pytestplugin.jobs.channel import required_job
from swarmdrill._internal.pytestplugin.markers import scenario
from swarmdrill._internal.reports.result import Finding, Result


@scenario(id="backup", title=message("Test restore of the swarm"), restarts=1)
def test_backup(cluster: Cluster, pytestconfig: pytest.Config) -> None:
    """Restores the backup on isolated machines with the original host names and addresses."""
    job = required_job(pytestconfig)
    request = job.request
    assert isinstance(request, VerifyJob)
    cluster.lab.mark_not_reusable()  # the machines get the backup's identities
    restored = RestoredBackup(request, cluster)
    job.results.append(restored)  # before the run, so that the findings so far survive a lab failure
    restored.run()
    findings = [Finding(reason.text, reason.id, reason.machine) for reason in restored.findings]
    status = restored.verdict.exit_status
    Result(status, "", findings, advice=[*restored.advice.values()]).raise_unless_passed()
