"""Benchmarks that depend on the product's internal names or output still run. No time is compared with a limit."""

from bench import long_log
from bench.parts import risks


def test_long_log_benchmark_sees_the_decryption():
    assert 0 < long_log.measure_long_log(entries=20)["long log, opening"] < 1


def test_risks_benchmark_recognizes_both_results():
    assert {name: len(values) for name, values in risks.measure(1).items()} == {"risks": 1, "risks, inspect": 1}
