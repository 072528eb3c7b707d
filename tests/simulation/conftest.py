"""Fixtures for the tests of `simulate`."""

import os

import pytest

from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.supervised import SupervisedHost, UnsupportedError


@pytest.fixture(scope="session")
def needs_supervisor():
    """Skip where programs cannot be supervised, unless all systems are required."""
    try:
        SupervisedHost(Program.resolve(["sh"])).close()
    except UnsupportedError as error:
        if os.environ.get("DSCHECK_REQUIRE_SYSTEMS"):
            raise
        pytest.skip(str(error))
