"""Work out which requests would have failed behind a load balancer that checks its nodes, and retries nothing."""

from collections.abc import Iterator, Mapping, Sequence

from swarmdrill._internal.pipeline.monitoring.monitor import Sample

CHECK_SECONDS = 2.0  # HAProxy's default interval


def find_failures(samples_by_node: Mapping[str, Sequence[Sample]]) -> Iterator[tuple[str, float]]:
    """Replay one probe's requests, and yield the node and scheduled time of each that would have failed.

    A node's check is its first request in each interval. While that has failed, its requests go to the other nodes
    in turn, and end as the latest request to that node did. If all have failed their checks, none is avoided.
    """
    requests = [(node, sample) for node, series in samples_by_node.items() for sample in series]
    checked_in: dict[str, float] = {}  # the interval of each node's latest check
    passed_check: dict[str, bool] = {}
    answers: dict[str, bool] = {}
    redirected_count = 0
    for node, sample in sorted(requests, key=lambda request: request[1].at):
        answers[node] = sample.passed
        healthy = [name for name, passed in passed_check.items() if passed]
        receiver = node
        if healthy and not passed_check.get(node, True):
            receiver = healthy[redirected_count % len(healthy)]
            redirected_count += 1
        if not answers[receiver]:
            yield node, sample.at
        if checked_in.get(node) != sample.at // CHECK_SECONDS:
            checked_in[node], passed_check[node] = sample.at // CHECK_SECONDS, sample.passed
