"""A search leaves the settings of the garbage collector as it found them, and its states can be freed."""

from __future__ import annotations

import gc
import weakref
from contextlib import suppress

import pytest

from dscheck import explore
from dscheck._engine import Search
from dscheck.common import resources
from dscheck.common.resources import collect_garbage_rarely
from support.command import popen


def test_the_threshold_is_restored_after_an_interrupt():
    before = gc.get_threshold()
    with suppress(KeyboardInterrupt), collect_garbage_rarely():
        assert gc.get_threshold()[0] > before[0]
        raise KeyboardInterrupt
    assert gc.get_threshold() == before


def test_overlapping_searches_restore_the_threshold():
    before, first, second = gc.get_threshold(), collect_garbage_rarely(), collect_garbage_rarely()
    first.__enter__()
    with second:
        first.__exit__(None, None, None)
    assert gc.get_threshold() == before


@pytest.mark.slow
def test_an_earlier_search_is_freed_if_it_is_a_large_part_of_the_process(monkeypatch):
    monkeypatch.setattr(resources, "resident_bytes", lambda: 1)
    result = explore("two_phase_commit", nodes=2)
    assert any(isinstance(one, Search) for one in gc.get_referrers(result.graph.system))
    system = weakref.ref(result.graph.system)
    del result
    explore("two_phase_commit", nodes=2)
    assert system() is None


@pytest.mark.slow
def test_a_file_that_the_model_leaves_open_is_flushed(tmp_path):
    log, model = tmp_path / "log.txt", tmp_path / "logs.py"
    model.write_text(
        "from dscheck import Model, action, var\n"
        f"LOG = open({str(log)!r}, 'w')\n"
        "LOG.write('loaded')\n"
        "class Logs(Model):\n"
        "    x: int = var(0)\n"
        "    @action\n"
        "    def set(self):\n"
        "        self.x = 1\n"
    )
    popen("explore", model).communicate()
    assert log.read_text() == "loaded"
