"""The times of an engine's log lines, and how the engine ended."""

from swarmdrill._internal.judge.engine_log import ExitKind, classify_exit, log_timestamp


def test_line_without_a_time_does_not_end_the_drill():
    assert log_timestamp('time="1970-01-01T00:01:00Z" level=info') == 60
    assert not log_timestamp("panic: runtime error")


def test_plain_error_in_the_last_line_is_a_crash_and_no_kill():
    assert classify_exit("invalid storage option").kind is ExitKind.CRASHED
    assert classify_exit('time="1970-01-01T00:01:00Z" level=warning msg="invalid option"').kind is ExitKind.KILLED
