"""A container list stays out of the transcript, because a container's command may hold a password."""

from types import SimpleNamespace

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import NO_MESSAGE
from swarmdrill._internal.data.containers import running_containers


def test_the_list_is_not_recorded(request):
    def listed(_endpoint, why):
        trace.emit_command_finished(
            "manager1", "ps", exit_status=0, stdout="--requirepass secret", stderr="", duration=0, why=why
        )
        return SimpleNamespace(documents=list)

    events = []
    request.addfinalizer(trace.TRACE.subscribe(events.append))
    listed(None, why=NO_MESSAGE)
    running_containers(SimpleNamespace(engine=SimpleNamespace(listed=listed)))
    assert ["secret" in each.stdout for each in events] == [True, False]
