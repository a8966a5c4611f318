"""`make nightly`: the checks that take too long for `.ci/run`."""
