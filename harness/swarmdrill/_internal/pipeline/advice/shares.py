"""Advise on the losses that only shared storage causes. No verdict depends on it."""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.judge.data import DATA_CAUSES
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.pipeline.context import DrillContext

_LOST_BACKUP = message(
    "The backup was on the same share as its data. Copy it to other storage, and restore from there."
)
_MISSED_SHARE = message(
    "On a share, check two things in both the backup and the restore: a volume's _data leads to the share"
    " only while a container on that node uses it, and options such as --one-file-system skip a share "
    "below the given path."
)
_SQUASHED = message(
    "This share squashes root, so root on a node can neither read private files nor set owners. Back it up and "
    "restore it on the file server (`on: client`) or as the files' owner, and let a read error fail the backup."
)


def advise_on_shares(
    findings: Sequence[Reason], context: DrillContext, lost_backups: Collection[str]
) -> Iterator[Reason]:
    """Yield the findings, with advice where a share explains them. `lost_backups` are `keep` paths."""
    data, drill, runs = context.data_tracker.baseline, context.spec, context.step_runner.runs
    stores = {str(each): each for each in data.stores if each.share}
    stores |= {
        str(each): store for each in data.databases.values() for store in stores.values() if store.name in each.stores
    }
    has_no_backup = (
        bool(lost_backups) and {*lost_backups} == {*drill.keep} and not (drill.servers.sftp or drill.servers.s3)
    )
    errors = "\n".join(each.result.output_tail for each in runs if each.phase == "restore" and not each.succeeded)
    explained = {*DATA_CAUSES, Cause.STEP_FAILED} if has_no_backup else set()
    if any(path in errors for path in lost_backups):
        explained.add(Cause.STEP_FAILED)
    squashed = {each.name for each in context.declared.share_plan.shares if each.root_squash}
    for finding in findings:
        if finding.cause in explained and finding.at_fault != "backup":  # that one came before the disaster
            yield replace(finding, at_fault="backup", specific_advice=_LOST_BACKUP)
        elif finding.subject in stores:
            advice = advise_on_store(finding, squashes_root=stores[finding.subject].share in squashed)
            yield replace(finding, specific_advice=advice)
        else:
            yield finding


def advise_on_store(finding: Reason, *, squashes_root: bool = False) -> Message | None:
    if squashes_root and finding.cause in (Cause.DATA_MISSING, Cause.DATA_WRONG_OWNER):
        return message("{first} {second}", first=_SQUASHED, second=finding.advice)
    if finding.cause is Cause.DATA_WRONG_NODE and not finding.specific_advice:
        return message(
            "That task uses its node's own disk. Mount the share before Docker starts, and create a volume with its "
            "driver options before `docker run` uses it."
        )
    if finding.cause in (Cause.DATA_EMPTY, Cause.DATA_MISSING):
        return message("{first} {second}", first=finding.advice, second=_MISSED_SHARE)
    return finding.specific_advice
