"""The faults of `benchmarks.faults` are applied exactly, or not at all."""

import pytest

from support.source_tree import ROOT

with pytest.MonkeyPatch.context() as patch:
    patch.syspath_prepend(ROOT)
    from benchmarks.faults.faults import Edit, Fault, read_faults
    from benchmarks.process import BenchmarkError


def test_all_edits_of_a_fault_are_applied_to_a_copy(tmp_path):
    (tmp_path / "a.py").write_text("x < 1 and y")
    fault = Fault("slip", (Edit("a.py", "<", "<="), Edit("a.py", "and", "or")))
    assert fault.build_files(tmp_path) == {"a.py": "x <= 1 or y"}
    assert (tmp_path / "a.py").read_text() == "x < 1 and y"


@pytest.mark.parametrize(("text", "count"), [("x > 1", 0), ("0 < x < 1", 2)])
def test_an_outdated_fault_is_an_error(text, count, tmp_path):
    (tmp_path / "a.py").write_text(text)
    with pytest.raises(BenchmarkError, match=rf"slip replaces occurs {count} times in a\.py"):
        Fault("slip", (Edit("a.py", "<", "<="),)).build_files(tmp_path)


def test_each_fault_has_a_name_of_its_own():
    names = [fault.name for fault in read_faults()]
    assert len(set(names)) == len(names) > 0
