"""`benchmarks.verify.scaling` covers every data type, and its histories have the verdicts it expects."""

import pytest

from dscheck import Verdict, verify
from dscheck.consistency.levels import Family, resolve
from dscheck.consistency.type_interface.registry import DATA_TYPES
from dscheck.specifications.catalogue import SPECIFICATIONS
from support.source_tree import ROOT

with pytest.MonkeyPatch.context() as patch:
    patch.syspath_prepend(ROOT)
    from benchmarks.verify.general.tools import Ending, Outcome
    from benchmarks.verify.scaling import runs
    from benchmarks.verify.scaling.__main__ import WRONG_VERDICT, list_misses, main
    from benchmarks.verify.scaling.suite import DEFAULT, ROWS, Cell


def test_every_data_type_and_family_has_a_row():
    assert {*SPECIFICATIONS, *DATA_TYPES} <= {row.label for row in ROWS}
    assert {resolve(row.level)[1] for row in ROWS if row.level != DEFAULT} == set(Family)


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("row", ROWS, ids=lambda row: row.name)
def test_a_run_passes_until_the_result_of_its_probe_is_changed(row, tmp_path, monkeypatch):
    monkeypatch.setattr(runs, "CLIENTS", 3)
    files = tmp_path / "correct.jsonl", tmp_path / "wrong.jsonl"
    runs.write_runs(*files, row.setup, "spread", length=60, seed=1)
    levels = [] if row.level == DEFAULT else [row.level]
    correct, wrong = (verify(file, model=row.model, consistency=levels) for file in files)
    assert correct.verdict is Verdict.HOLDS, str(correct)
    assert wrong.verdict is Verdict.VIOLATED, str(wrong)


def test_misses_are_named():
    cell = Cell(ROWS[0], "bursts", is_wrong=False, length=100)
    others = {
        cell._replace(timeouts="none"): Outcome(Ending.HOLDS, cpu=1, peak=100),
        cell._replace(length=10): Outcome(Ending.HOLDS, cpu=1, peak=10),
    }

    def judge(*figures):
        return list_misses(cell, others | {cell: Outcome(*figures)})

    assert judge(Ending.HOLDS, 3, 120) == []
    assert judge(Ending.HOLDS, 4, 130) == ["timeouts: 4.0 x CPU", "length: 13.0 x memory"]
    assert judge(Ending.VIOLATED, 1, 10) == [WRONG_VERDICT]
    assert judge(Ending.OVER_LIMIT, 1, 10) == ["no verdict"]


@pytest.mark.exhaustive
def test_the_command_measures_the_selected_cells(monkeypatch, capsys):
    monkeypatch.syspath_prepend(ROOT)  # for the child process that writes the histories
    monkeypatch.setattr(
        "sys.argv", ["scaling", "--only", "^sequence.*bursts.*500$", "--calls=50", "--limit=60"]
    )
    main()
    _, correct, wrong, summary = capsys.readouterr().out.splitlines()
    assert (correct.split()[-1], wrong.split()[-1]) == ("holds", "violated")
    assert summary == "2 of 2 cells meet their targets"
