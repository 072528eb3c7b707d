"""The fixtures that all areas share."""

import sys
import time
from importlib import import_module

import pytest

from dscheck.common import limits
from product.ci.project import list_passed, run_pytest, write_files
from support.fast_clock import speed_up_clock

LEAKING = """
import sys

def test_leak(tmp_path):
    sys.path.insert(0, str(tmp_path / "leaked"))
"""
LATER = """
import sys, pytest

@pytest.fixture(scope="module")
def exported():
    return list(sys.path)

def test_later(exported):
    assert not any(folder.endswith("leaked") for folder in exported)
"""


@pytest.mark.slow
def test_a_folder_that_a_test_leaves_on_the_import_path_reaches_no_later_fixture(tmp_path, request):
    assert "short_import_path" in request.fixturenames
    write_files(tmp_path, {"tests/faults/test_leak.py": LEAKING, "tests/product/test_later.py": LATER})
    assert list_passed(run_pytest(tmp_path, "-psupport.import_path")) == ["later", "leak"]


def test_a_budget_is_spent_a_thousand_times_too_fast(fast_clock):
    budget = limits.Budget(limits.Limits(seconds=1))
    time.sleep(0.002)
    assert budget.is_expired


def test_a_module_that_is_imported_late_has_the_fast_clock_until_the_block_ends(monkeypatch):
    monkeypatch.delitem(sys.modules, limits.__name__)
    monkeypatch.delattr("dscheck.common.limits")
    with speed_up_clock():
        late = import_module(limits.__name__)
        assert late.monotonic is not time.monotonic
    assert late.monotonic is time.monotonic
