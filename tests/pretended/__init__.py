"""Stand-ins for tests: pretended engines, programs, workers, checkouts, stored runs."""

from pathlib import Path

# The checkout that these tests are of.
ROOT = Path(__file__).resolve().parents[2]
# On PYTHONPATH, this makes a Python that a test starts cheaper.
STARTUP = Path(__file__).with_name("startup")
# Environment for a pytest that a test starts. At the end of a session the first plugin imports all of Hypothesis and
# the second runs a full garbage collection.
QUICK_SESSION = {
    "PYTEST_ADDOPTS": "-p no:hypothesispytest -p no:unraisableexception",
    "PYTHONPATH": f"{ROOT / 'harness'}:{STARTUP}",
}
