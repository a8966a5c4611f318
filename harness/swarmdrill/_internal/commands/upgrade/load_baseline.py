"""Find a rate of requests that the application serves before the upgrade, so that later failures are the upgrade's."""

import time
from contextlib import suppress

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.waiting import Answer, done_if
from swarmdrill._internal.commands.upgrade import load
from swarmdrill._internal.commands.upgrade.outcome import LoadBaseline
from swarmdrill._internal.pipeline.context import Deployment

_RATES = (load.REQUESTS_PER_SECOND, 10.0, 3.0, 1.0)  # in requests a second
_MIN_SECONDS, _MIN_REQUESTS = 5, 10  # of the measurement at one rate
# The longest pause between two requests to one target. A longer one would look like an end of the monitoring.
_MAX_INTERVAL_SECONDS = load.SILENCE_SECONDS / 2


def calibrate_load(deployment: Deployment) -> LoadBaseline:
    """Leave the monitor at the highest rate that the application keeps up with.

    Raises ConditionNotMet if requests fail even at the lowest rate.
    """
    monitor = deployment.context.monitor
    with trace.phase("find the load that the application can serve"):
        for rate in _RATES:
            baseline = _measure(deployment, rate)
            requests = baseline.requests
            has_served_all = requests.sent and not requests.failed
            # Responses that come close to the timeout show a growing queue, which would soon make requests fail.
            has_headroom = requests.slow - requests.late < monitor.timeout_seconds / 2
            if has_served_all and (has_headroom or rate == _RATES[-1]):
                return baseline
    text = message(
        "{failed} of {sent} requests failed at only {rate:g} a second, so the upgrade's impact cannot be measured. "
        "Probe a page that always answers within {seconds:g} s.",
        failed=requests.failed,
        sent=requests.sent,
        rate=baseline.rate,
        seconds=monitor.timeout_seconds,
    )
    raise ConditionNotMet(text)


def _measure(deployment: Deployment, rate: float) -> LoadBaseline:
    monitor, cluster = deployment.context.monitor, deployment.context.cluster
    monitor.requests_per_second, monitor.max_interval_seconds = rate, _MAX_INTERVAL_SECONDS
    monitor.start_network_probes()
    if rate != _RATES[0]:
        with suppress(ConditionNotMet):  # a backlog must drain first; else the measurement shows the failures
            deployment.wait_for_probes()
    actual_rate = len(monitor.network_probe_names) / monitor.request_interval_seconds
    seconds = max(_MIN_SECONDS, _MIN_REQUESTS / actual_rate)
    began = time.time()
    ended = began + seconds
    last_answer_at = ended + monitor.timeout_seconds  # a request is logged only once it is answered or has timed out

    def poll() -> Answer[Message]:
        return done_if(message("requests are being sent"), holds=time.time() > last_answer_at)

    cluster.wait(message("the load is measured"), poll, seconds=10 * (last_answer_at - began))
    requests = load.summarize_requests(monitor, deployment.required_responses, began, ended)
    return LoadBaseline(round(actual_rate, 1), round(seconds, 1), requests)
