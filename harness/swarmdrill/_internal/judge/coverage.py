"""Build the coverage table, which has one row for each image and store (volume or bind mount). A row says restored,
lost, excluded, not checked (no evidence either way) or not exercised (the drill did not test its restore).

A checkpoint pairs the observation after a backup or the restore with the baseline: the state at the last backup.
A copy is the live store on one node, not a backup of it. An original is a copy as it was in the baseline.
A query is a command that prints an application's data. A stand-in replaces an image that is missing.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from swarmdrill._internal.base.messages import join_messages, message
from swarmdrill._internal.judge.data import compare_store, copies_in_use, count_files, files_in_use, is_volatile
from swarmdrill._internal.judge.data_model import NodeCopy, Store
from swarmdrill._internal.judge.images import check_registry
from swarmdrill._internal.judge.queries import is_confirmed_by_query
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.recording import Checkpoint
from swarmdrill._internal.judge.results import Coverage, CoverageRow, NotChecked
from swarmdrill._internal.judge.task_errors import is_missing_image_error


def build_coverage_table(checkpoints: Sequence[Checkpoint]) -> Iterator[CoverageRow]:
    """Yield a row for each store and image. A store counts as lost if any checkpoint shows a loss."""
    if not checkpoints:
        return
    data = checkpoints[-1].baseline.data
    for store in data.stores:
        nodes = tuple(each.machine for each in data.original_copies(store))
        status, detail = _store_status(store, checkpoints)
        yield CoverageRow(store.kind, store.name, status, detail, nodes)
    for image in data.images:
        yield CoverageRow("image", image, *_image_status(image, checkpoints[-1]))


def worst_rows(rows: Iterable[CoverageRow]) -> tuple[CoverageRow, ...]:
    """Merge the tables of several drills, keeping the worst row for each store and image."""
    worst_first = (Coverage.LOST, Coverage.NOT_CHECKED, Coverage.RESTORED, Coverage.NOT_EXERCISED, Coverage.EXCLUDED)
    rows_by_item: dict[tuple[str, str], list[CoverageRow]] = {}
    for row in rows:
        rows_by_item.setdefault((row.kind, row.name), []).append(row)
    return tuple(min(group, key=lambda row: worst_first.index(row.status)) for group in rows_by_item.values())


def find_unlisted_losses(checkpoints: Sequence[Checkpoint]) -> Iterator[Reason]:
    """Warn of each lost store that `data:` does not list."""
    stores = checkpoints[-1].baseline.data.stores if checkpoints else ()
    for store in (each for each in stores if each.policy == "unlisted"):
        for loss in _find_losses(store, checkpoints):
            yield Reason(Cause.VOLUME_LOST, loss.text, loss.machine, evidence=loss.evidence, subject=loss.subject)


def find_unproven_data(checkpoints: Sequence[Checkpoint]) -> Iterator[Reason]:
    """Warn of each store under `data:` that the disaster destroyed and whose restore could not be confirmed."""
    if not checkpoints:
        return
    data = checkpoints[-1].baseline.data
    for store in [each for each in data.stores if each.is_listed and data.destroyed_copies(each)]:
        status, why = _store_status(store, checkpoints)
        if status is Coverage.NOT_CHECKED:
            text = message("{name}: {why}", name=str(store), why=why)
            yield Reason(Cause.DATA_NOT_PROVEN, text, evidence=(text,), subject=str(store))


def _find_losses(store: Store, checkpoints: Sequence[Checkpoint]) -> list[Reason]:
    findings = (finding for each in checkpoints for finding in compare_store(store, each.baseline, each.observation))
    return list(dict.fromkeys(each for each in findings if isinstance(each, Reason)))  # without duplicates


def _store_status(store: Store, checkpoints: Sequence[Checkpoint]) -> tuple[Coverage, str]:
    """Return a store's status and why. RESTORED requires that all its copies were destroyed and are proven back."""
    last = checkpoints[-1]
    if store.policy == "excluded":
        return Coverage.EXCLUDED, ""
    if losses := _find_losses(store, checkpoints):
        return Coverage.LOST, join_messages(dict.fromkeys(each.text for each in losses))
    if why := _unchecked_reason(store, last):
        return Coverage.NOT_CHECKED, why
    data = last.baseline.data
    if not any(each.written for each in data.original_copies(store)):  # `written` is False only in an anonymous volume
        return Coverage.NOT_EXERCISED, message("The application wrote nothing to it")
    if data.survived is None:  # it is recorded when the restore begins, so these checkpoints include no restore
        return Coverage.NOT_EXERCISED, message("Its tasks still have it, but no restore was tested")
    survivors = data.survived.get(store.name, ())  # the nodes whose copy the disaster spared
    survival_note = message("It was in place on {machines:,} before the restore began", machines=survivors)
    destroyed = data.destroyed_copies(store)
    if not destroyed:
        return Coverage.NOT_EXERCISED, survival_note
    find_status = _status_by_files if store.compares_files else _status_by_queries
    status, detail = find_status(store, _restrict_to_originals(last, destroyed))  # judge only the destroyed
    if status is Coverage.RESTORED and survivors:  # only a partial proof: the other copies were never destroyed
        restored = message("It was restored on {machines:,}", machines=[each.machine for each in destroyed])
        return Coverage.NOT_EXERCISED, join_messages([survival_note, restored])
    return status, detail


def _restrict_to_originals(checkpoint: Checkpoint, originals: Sequence[NodeCopy]) -> Checkpoint:
    data = replace(checkpoint.baseline.data, originals=tuple(originals))
    return replace(checkpoint, baseline=replace(checkpoint.baseline, data=data))


def _unchecked_reason(store: Store, checkpoint: Checkpoint) -> str:
    """Return why a store could not be checked, or "" if it could."""
    data = checkpoint.baseline.data
    if store.unsupported:  # the reason why the drill does not read its files
        return store.unsupported
    if not data.original_copies(store):
        return message("No node has it")
    if store.policy == "query" and not data.has_query(store):  # only a query checks it, and none gave a result
        problems = (each.problem for each in data.queries.values() if each.covers(store))
        return next(problems, message("Its query did not run, because a stand-in or no task mounts it"))
    findings = compare_store(store, checkpoint.baseline, checkpoint.observation)
    return next((each.why for each in findings if isinstance(each, NotChecked) and each.required), "")


def _status_by_queries(store: Store, checkpoint: Checkpoint) -> tuple[Coverage, str]:
    """For a store without losses, return RESTORED if queries confirm its data, else NOT_CHECKED."""
    data = checkpoint.baseline.data
    queries = [each for each in data.queries.values() if each.covers(store)]
    # A copy that only other services mount, such as a backup agent on every node, is not the one that is queried.
    queried_services = {query.service for query in queries}
    queried_copies = [copy for copy in data.original_copies(store) if queried_services.intersection(copy.services)]
    for original in queried_copies or data.original_copies(store):
        if not is_confirmed_by_query(store, original, checkpoint.baseline, checkpoint.observation):
            problems = (each.problem for each in queries if each.problem and each.machine == original.machine)
            inconclusive = message("Its query gives the same output without the backup. Query what data.seed writes.")
            return Coverage.NOT_CHECKED, next(problems, inconclusive)
    return Coverage.RESTORED, message("Its queries match")


def _is_read_by_application(store: Store, original: NodeCopy, checkpoint: Checkpoint) -> bool:
    """Return whether a query or a content probe (a request for a known page) shows that this copy was read."""
    result_by_probe = checkpoint.observation.probes or {}
    service_by_probe = checkpoint.baseline.data.probes
    results = [result_by_probe.get(name) for name, service in service_by_probe.items() if service in original.services]
    is_served = any(result and result.good >= result.wanted for result in results)  # enough responses passed
    return is_served or is_confirmed_by_query(store, original, checkpoint.baseline, checkpoint.observation)


def _status_by_files(store: Store, checkpoint: Checkpoint) -> tuple[Coverage, str]:
    """For a store without losses, return RESTORED if its files prove a restore, else NOT_CHECKED."""
    baseline, now = checkpoint.baseline, checkpoint.observation
    file_groups = files_in_use(store, baseline, now)  # the marker and files, grouped by their comparison result
    stable_groups = [each for each in file_groups if not is_volatile(each)]  # the application changes the others
    if not file_groups:
        return Coverage.NOT_CHECKED, message("It had no files in the baseline")
    # A new task could recreate its own files. So only two kinds prove a restore: the marker (a file with random content
    # that the drill put in the store), and files that are older than the task (`inherited`).
    if not any(each.kind == "marker" or each.inherited for each in stable_groups):
        why = message("Its image or application may have recreated the files. List it under data.")
        return Coverage.NOT_CHECKED, why
    in_use = list(copies_in_use(store, baseline, now))  # each original, with its service and the copy that it uses now
    originals = [original for original, _service, _copy in in_use]
    # The wrong store may be listed: `elsewhere` says where a service wrote while the store held only the marker.
    places = sorted({place for original in originals for place in original.elsewhere})
    if places:
        why = message("It held only the drill's marker, while its service keeps data in {places:,}", places=places)
        return Coverage.NOT_CHECKED, why
    if not any(each.kind == "file" for each in file_groups):  # nothing but the marker
        return Coverage.RESTORED, message("It held only the drill's marker")
    # A task that started before its files were in place (a `late` copy) may never have loaded them.
    late_copies = [(original, copy.machine) for original, _service, copy in in_use if copy.late]
    unread_on = {node for original, node in late_copies if not _is_read_by_application(store, original, checkpoint)}
    if unread_on:
        return Coverage.NOT_CHECKED, message(
            "Its files match, but they arrived on {machines:,} after the task had started. No query or content probe "
            "shows that the application has read them.",
            machines=sorted(unread_on),
        )
    matching_count = count_files(each for each in stable_groups if each.kind == "file")
    if not matching_count and not all(is_confirmed_by_query(store, original, baseline, now) for original in originals):
        return Coverage.NOT_CHECKED, message("The application keeps changing all its files. Check them with a query.")
    parts = [message("matching files: {number}", number=matching_count)]
    if volatile_count := count_files(filter(is_volatile, file_groups)):
        parts.append(message("changing files, present but not compared: {number}", number=volatile_count))
    return Coverage.RESTORED, join_messages(parts)


def _image_status(image: str, checkpoint: Checkpoint) -> tuple[Coverage, str]:
    """Return an image's status and the explanation. A destroyed image is restored once a task runs it again."""
    data = checkpoint.baseline.data
    if image in data.excluded_images:
        return Coverage.EXCLUDED, ""
    service_names = data.images[image]  # the services that ran it before the disaster
    if not service_names:
        return Coverage.NOT_CHECKED, message("A stand-in ran in its place")
    for finding in check_registry(checkpoint.baseline, checkpoint.observation):  # a registry's own answer comes first
        if isinstance(finding, NotChecked) and image in data.lost_images:
            return Coverage.NOT_CHECKED, finding.why
        if isinstance(finding, Reason) and finding.subject == image:
            return Coverage.LOST, finding.text
    if image not in data.lost_images:  # `lost_images` are those that the disaster destroyed, restored or not
        return Coverage.NOT_EXERCISED, message("The nodes kept it, or the lab supplied it again")
    services = checkpoint.observation.services or {}
    image_services = [services[name] for name in service_names if name in services]
    if any(each.running or each.rerun for each in image_services):  # `rerun` tasks have completed since the restore
        return Coverage.RESTORED, message("A task runs it again")
    if any(is_missing_image_error(each.error) for each in image_services):
        return Coverage.LOST, message("The nodes cannot pull it")
    return Coverage.NOT_CHECKED, message("No task has run it since the disaster")
