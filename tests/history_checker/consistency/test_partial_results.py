"""Results that a level uses only in part give no false alarm, and are listed."""

from __future__ import annotations

from pathlib import Path

import pytest

from dscheck import Verdict, verify


@pytest.mark.parametrize(
    ("balances", "verdict"),
    [("{0 7, 1 3}", Verdict.HOLDS), ("{0 6, 1 4}", Verdict.UNDECIDED), ("{0 7, 1 1}", Verdict.VIOLATED)],
)
def test_reads_may_omit_empty_accounts_if_the_bank_is_named(
    tmp_path: Path, balances: str, verdict: Verdict
) -> None:
    transfer = "{:from 0, :to 1, :amount 3}"
    calls = [("read", "nil", "{0 10}"), ("transfer", transfer, transfer), ("read", "nil", balances)]
    lines = [
        f"{{:type :{kind}, :f :{name}, :value {value}, :process 0}}"
        for name, argument, result in calls
        for kind, value in (("invoke", argument), ("ok", result))
    ]
    (tmp_path / "run.edn").write_text("\n".join(lines))
    assert verify(tmp_path / "run.edn", model="bank").verdict is verdict


def test_session_levels_list_the_results_of_deletes(tmp_path: Path) -> None:
    rows = "client,op,key,argument,result,start,end a,put,x,1,,1,2 a,get,x,,1,3,4 a,delete,x,,false,5,6"
    (tmp_path / "run.csv").write_text(rows.replace(" ", "\n"))
    assert "results of delete" in str(verify(tmp_path / "run.csv", consistency=["read-your-writes"]))
