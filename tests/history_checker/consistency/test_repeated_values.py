"""Arguments that only repeat the caller, and results that may only repeat the argument."""

import pytest

from dscheck import Verdict, verify


def save(tmp_path, *rows):
    """Each row is `process,function,argument,result`. The calls run one after another."""
    lines = (f"{row},{2 * at},{2 * at + 1}" for at, row in enumerate(rows))
    (path := tmp_path / "calls.csv").write_text("\n".join(["process,op,arg,result,start,end", *lines]))
    return path


@pytest.mark.parametrize(
    ("rows", "verdict"),
    [
        (["ann,lock,ann,", "bob,lock,bob,"], Verdict.VIOLATED),
        (["1,lock,1,", "1,unlock,1,", "2,lock,2,"], Verdict.HOLDS),
        (["1,lock,a,", "1,unlock,a,", "2,lock,b,"], Verdict.HOLDS),
        (["1,lock,a,", "2,lock,b,"], Verdict.UNDECIDED),
        (["1,lock,a,", "2,lock,b,", "1,unlock,a,", "2,lock,a,"], Verdict.HOLDS),
    ],
)
def test_the_argument_of_a_lock_may_be_its_owner(tmp_path, rows, verdict):
    assert verify(save(tmp_path, *rows)).verdict is verdict


@pytest.mark.parametrize("update", ["add,1,1", "add,5,5", "inc,,1", "inc,,0"])
def test_unchecked_results_of_a_counter_qualify_a_pass(tmp_path, update):
    total = 2 * int(update.split(",")[1] or 1)
    path = save(tmp_path, f"1,{update}", f"2,{update}", f"1,read,,{total}")
    assert verify(path).verdict is (Verdict.HOLDS if update == "inc,,0" else Verdict.UNDECIDED)
    assert verify(path, accept="echoed-amounts")
    assert verify(path, strict=True).verdict is Verdict.UNDECIDED
