"""Fixtures for the tests of `dscheck.testing`."""

from pathlib import Path

import pytest
from hypothesis import settings

from dscheck.testing.scheduling import scheduling_points

HERE = Path(__file__).parent
OTHER_AREAS = tuple(f"{folder}/" for folder in HERE.parent.iterdir() if folder != HERE)


@pytest.fixture(autouse=True)
def other_areas_are_libraries(monkeypatch):
    """A concurrency test searches all the user's modules for locks. Leave out those of the other areas."""
    prefixes = (*scheduling_points._LIBRARY_PREFIXES, *OTHER_AREAS)
    monkeypatch.setattr(scheduling_points, "_LIBRARY_PREFIXES", prefixes)


@pytest.fixture(autouse=True)
def first_failure_ends_the_search(request):
    """That is faster. A module sets `GOES_ON` if it tests what happens after the first failure."""
    previous = settings.get_current_profile_name()
    settings.register_profile("races", settings(), report_multiple_bugs=hasattr(request.module, "GOES_ON"))
    settings.load_profile("races")
    yield
    settings.load_profile(previous)
