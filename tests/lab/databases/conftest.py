"""Fixtures for the tests of the database agent, which need real servers but no lab."""

import fcntl
import os
import subprocess

import pytest

from product.checkout import ROOT
from product.databases import databases


@pytest.fixture(scope="session")
def build_images():
    if os.geteuid():
        pytest.skip("the agent enters the containers' namespaces, which requires root")

    def build(script, *arguments):
        path = ROOT / "tools" / "nightly" / "databases" / "images" / script
        with path.open() as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            subprocess.run([path, *arguments], check=True, timeout=1200)

    build("build")
    return build


@pytest.fixture
def start(build_images):
    with databases() as start:
        yield start
