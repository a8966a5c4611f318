"""Send traces through OpenTelemetry's real exporter to a collector on loopback."""

from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer
from threading import Thread

import pytest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.reports import telemetry


@pytest.fixture
def collector(monkeypatch: pytest.MonkeyPatch) -> Iterator[list[tuple[str, bytes]]]:
    """Start a collector, set its address in the environment, and yield the posted (path, body) pairs."""
    posted: list[tuple[str, bytes]] = []

    class Collector(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            posted.append((self.path, self.rfile.read(int(self.headers["Content-Length"]))))
            self.send_response(200)
            self.end_headers()

        def log_message(self, *_: object) -> None:
            """Suppress the request log."""

    with HTTPServer(("127.0.0.1", 0), Collector) as server:
        Thread(target=server.serve_forever, daemon=True).start()
        monkeypatch.setenv("OTEL_EXPORTER_OTLP_ENDPOINT", f"http://127.0.0.1:{server.server_port}")
        monkeypatch.setattr(trace, "TRACE", trace.Trace())
        yield posted
        server.shutdown()


def test_collector_receives_scenario_and_step_spans(collector: list[tuple[str, bytes]]) -> None:
    exporter = telemetry.create_trace_exporter()
    assert exporter is not None
    trace.TRACE.subscribe(exporter)
    trace.emit_scenario_started("full-flow", trial=None, title=message("Full flow"))
    with trace.phase("back up"):
        pass
    trace.emit_scenario_finished("full-flow", trial=None, title=message("Full flow"), status="passed")
    exporter.close()

    assert [path for path, _ in collector] == ["/v1/traces"]
    _path, body = collector[0]
    request = ExportTraceServiceRequest.FromString(body)
    spans = [span for resource in request.resource_spans for scope in resource.scope_spans for span in scope.spans]
    assert {span.name for span in spans} == {"Full flow", "back up"}
