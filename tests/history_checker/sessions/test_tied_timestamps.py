"""Strict staleness bounds when events share a timestamp."""

from __future__ import annotations

import json
from pathlib import Path

from dscheck import Verdict
from dscheck.consistency.sessions.registers.check import check
from dscheck.histories.history import INFO, History
from dscheck.histories.reading import read
from history_checker.sessions.timed_operations import Op, build_history, check_verdicts

STRICT = ("bounded-staleness:k=1", "bounded-staleness:t=0ns", "cosmos-strong")


def test_back_to_back_operations_keep_process_order() -> None:
    write, read = Op(0, "write", 1, None, 0, 5), Op(0, "read", None, None, 5, 6)
    assert set(check_verdicts(build_history(write, read), *STRICT).values()) == {Verdict.VIOLATED}
    other = build_history(write, Op(1, "read", None, None, 5, 6))
    assert set(check_verdicts(other, *STRICT).values()) == {Verdict.HOLDS}
    second, late = Op(0, "write", 2, None, 5, 6), Op(1, "read", None, 1, 10, 11)
    measures = check(build_history(write, second, late), ["bounded-staleness"])[0].measures
    assert (measures["least_t"], measures["enough_t"], measures["least_k"], measures["enough_k"]) == (
        4,
        4,
        2,
        2,
    )


def test_simultaneous_back_to_back_operations_are_tried_in_every_order() -> None:
    def pairs(*values: object) -> History:
        steps = []
        for process, value in enumerate(values):
            steps += [
                Op(process, "write", process + 1, None, 0, 5),
                Op(process, "read", None, value, 5, 6),
            ]
        return build_history(*steps)

    assert set(check_verdicts(pairs(1, 2), *STRICT).values()) == {Verdict.HOLDS}
    assert set(check_verdicts(pairs(2, 2), *STRICT).values()) == {Verdict.HOLDS}
    assert set(check_verdicts(pairs(2, 1), *STRICT).values()) == {Verdict.VIOLATED}


def test_file_order_breaks_ties_between_timestamps(tmp_path: Path) -> None:
    lines = (
        {"dscheck": 1, "datatype": "register", "initial": None},
        {"type": "invoke", "process": 0, "f": "write", "argument": 1, "time": 0},
        {"type": "ok", "process": 0, "time": 5},
        {"type": "invoke", "process": 1, "f": "read", "time": 5},
        {"type": "ok", "process": 1, "time": 6},
    )
    file = tmp_path / "events.jsonl"
    file.write_text("\n".join(map(json.dumps, lines)), encoding="utf-8")
    assert set(check_verdicts(read(file), *STRICT).values()) == {Verdict.VIOLATED}


def test_k_1_and_t_0_agree() -> None:
    history = build_history(
        Op(2, "write", 1, None, 1, 2),
        Op(0, "write", 2, None, 2, 4),
        Op(0, "write", 3, None, 6, None, outcome=INFO),
        Op(1, "read", None, 1, 7, 8),
        Op(0, "read", None, 3, 9, 12),
    )
    assert set(check_verdicts(history, *STRICT).values()) == {Verdict.HOLDS}
