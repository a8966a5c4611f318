"""Check the images in the lab's registry. A running task is no evidence of them: it may use its node's cache."""

from collections.abc import Iterator

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.judge.observation import Baseline, Observation
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.results import NotChecked
from swarmdrill._internal.judge.services import SETTLE_SECONDS


def check_registry(baseline: Baseline, now: Observation) -> Iterator[Reason | NotChecked]:
    """Check that the registry serves every image that it served before the disaster, with the same id."""
    old_ids, new_ids = baseline.seen.registry, now.registry  # image ids by name; None if the registry was not read
    if old_ids is None or (old_ids and new_ids is None):
        yield now.report_unread(message("Registry"), "registry")
        return
    for image, old_id in old_ids.items():
        new_id = new_ids.get(image, "") if new_ids else ""
        if old_id and new_id != old_id and image not in baseline.data.excluded_images:
            text = message("The registry cannot serve {image}", image=image)
            if new_id:
                text = message("The registry has a different image under {image}", image=image)
            evidence = (f"- {old_id}", f"+ {new_id}") if new_id else (f"- {old_id}",)
            yield Reason(Cause.IMAGE_LOST, text, evidence=evidence, subject=image, final_after=SETTLE_SECONDS)
