"""A long reading says what it is doing, and a short one says nothing."""

from queue import Queue

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.trace import TRACE
from swarmdrill._internal.data.long_work import COPIED, READ, reporting_progress


def test_only_long_work_is_reported(request):
    events, detail = Queue(), message("listing the files")
    request.addfinalizer(TRACE.subscribe(events.put))
    with reporting_progress(COPIED, detail):
        pass
    with reporting_progress(READ, detail, every_seconds=0.01):
        assert "the data is read: listing the files" in events.get(timeout=30).message
