"""Tests for OpenTelemetry traces of scenarios, using the SDK's in-memory exporter."""

from collections.abc import Iterator

import pytest
from opentelemetry.sdk.trace import ReadableSpan
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from opentelemetry.trace import StatusCode

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.reports import telemetry
from swarmdrill._internal.reports.spans import SpanRecorder


@pytest.fixture
def exporter(monkeypatch: pytest.MonkeyPatch) -> Iterator[InMemorySpanExporter]:
    """Yield an exporter that receives the spans of the test's events."""
    monkeypatch.setattr(trace, "TRACE", trace.Trace())
    memory = InMemorySpanExporter()
    spans = SpanRecorder(SimpleSpanProcessor(memory))
    trace.TRACE.subscribe(spans)
    yield memory
    spans.close()


def emit_scenario(status: str = "passed") -> None:
    """Emit a scenario with a verdict, and a phase that contains a command and a step."""
    trace.emit_scenario_started("full-flow", 2, message("Full flow"))
    with trace.phase("back up"):
        trace.emit_command_finished(
            "manager1", "ls", exit_status=0, stdout="all", stderr="", duration=1.5, why=message("look")
        )
        with trace.step("look again"):
            pass
    trace.emit_verdict(("D1",), expected=message("it is back"), observed=message("unchanged"), outcome=Outcome.HELD)
    trace.emit_scenario_finished("full-flow", 2, message("Full flow"), status=status)


def spans_by_name(exporter: InMemorySpanExporter) -> dict[str, ReadableSpan]:
    return {span.name: span for span in exporter.get_finished_spans()}


def parent_span_id(span: ReadableSpan) -> int | None:
    return span.parent.span_id if span.parent else None


def test_steps_and_commands_are_spans_below_their_scenario(exporter: InMemorySpanExporter) -> None:
    emit_scenario()
    spans = spans_by_name(exporter)
    assert {name: parent_span_id(span) for name, span in spans.items()} == {
        "Full flow": None,
        "back up": spans["Full flow"].context.span_id,
        "look": spans["back up"].context.span_id,
        "look again": spans["back up"].context.span_id,
    }
    command = spans["look"]  # a command's span is named after its `why`, and its times are in nanoseconds
    assert command.end_time - command.start_time == pytest.approx(1.5e9, rel=1e-6)
    assert dict(command.attributes) == {
        "host.name": "manager1",
        "process.command_line": "ls",
        "process.exit.code": 0,
    }
    assert spans["Full flow"].resource.attributes["service.name"] == "swarmdrill"


def test_a_verdict_is_an_event_of_the_scenario(exporter: InMemorySpanExporter) -> None:
    emit_scenario()
    (event,) = spans_by_name(exporter)["Full flow"].events
    assert event.name == "verdict"
    assert event.attributes["swarmdrill.claims"] == ("D1",)
    assert event.attributes["swarmdrill.outcome"] == "held"


def test_each_scenario_is_a_trace(exporter: InMemorySpanExporter) -> None:
    emit_scenario()
    emit_scenario()
    assert len({span.context.trace_id for span in exporter.get_finished_spans()}) == 2


def test_failed_step_and_scenario_have_error_status(exporter: InMemorySpanExporter) -> None:
    trace.emit_scenario_started("full-flow", None, message("Full flow"))
    with pytest.raises(ConditionNotMet), trace.phase("back up"):
        raise ConditionNotMet(message("no leader"))
    trace.emit_scenario_finished("full-flow", None, message("Full flow"), status="failed")
    spans = spans_by_name(exporter)
    assert {span.status.status_code for span in spans.values()} == {StatusCode.ERROR}
    assert spans["back up"].status.description == "no leader"


def test_step_outside_a_scenario_is_its_own_trace(exporter: InMemorySpanExporter) -> None:
    with trace.phase("build the node image"):
        pass
    assert parent_span_id(spans_by_name(exporter)["build the node image"]) is None


def test_tracing_is_off_without_an_endpoint(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in telemetry.ENDPOINT_VARIABLES:
        monkeypatch.delenv(name, raising=False)
    assert telemetry.create_trace_exporter() is None


def test_endpoint_variable_enables_tracing(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "http://collector:4318")
    recorder = telemetry.create_trace_exporter()
    assert isinstance(recorder, SpanRecorder)
    recorder.close()
