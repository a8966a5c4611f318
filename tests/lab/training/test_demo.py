"""A live demo on real machines: it is told to its end, and however it is ended, its lab goes."""

import os
import signal

import pytest

from product.checkout import PROVIDER
from product.leftovers import leftovers
from product.running import Product, Run, wait_until
from swarmdrill.base.errors import ExitStatus

pytestmark = pytest.mark.nightly


def begun(product: Product, text: str, auto: int = 1) -> tuple[Run, int]:
    """A demo that has said this, and the process that drills for it."""
    words = (f"--auto={auto}", "--lang=en", f"--provider={PROVIDER}", f"--reports-dir={product.tmp_path / 'reports'}")
    run = product.start("demo", "restore-the-leader-while-the-others-run", *words)
    run.wait_until(lambda: text in run.text(), text)
    (drills,) = run.children()
    return run, drills


def test_it_is_told_and_can_be_told_again(product: Product) -> None:
    run, _ = begun(product, "Why:", auto=0)
    assert run.wait() == ExitStatus.GOOD, run.text()
    assert "state C: config/newest" in run.text()
    again = product.swarmdrill("demo", "--lang=en", f"--replay={product.tmp_path / 'reports' / 'demo'}")
    assert "The drill passed." in again.stdout
    assert again.stdout in run.text()


@pytest.mark.parametrize(("number", "text"), [(signal.SIGINT, "Why:"), (signal.SIGKILL, "stop the docker service")])
def test_the_lab_goes_with_whoever_tells(product: Product, number: signal.Signals, text: str) -> None:
    run, drills = begun(product, text)
    run.wait_until(lambda: "machines" in leftovers(f"run-{drills}"), "a machine")
    run.signal(number)
    assert run.wait() in (ExitStatus.INTERRUPTED, -signal.SIGKILL)
    wait_until(lambda: not leftovers(f"run-{drills}"), "end of its lab", run.text)


def test_a_drill_that_dies_is_no_verdict(product: Product) -> None:
    run, drills = begun(product, "stop the docker service")
    os.kill(drills, signal.SIGKILL)
    assert run.wait() == ExitStatus.LAB_BROKE
    assert "The run was interrupted" in run.text()
    product.swarmdrill("status")
    assert leftovers(f"run-{drills}") == {}
