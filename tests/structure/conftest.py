"""Fixtures for the tests of the source's structure."""

import gc

import pytest


@pytest.fixture(autouse=True, scope="package")
def no_garbage_collection():
    """The syntax trees are cached, so the collector would scan millions of nodes in vain."""
    gc.disable()
    yield
    gc.freeze()
    gc.enable()
