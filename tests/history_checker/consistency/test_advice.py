"""Explanations name the writes involved, and suggest an initial value that works."""

from __future__ import annotations

import re

import pytest

from dscheck import Builder, verify
from history_checker.consistency.test_vacuity import op, save_history


def explain(level, *operations):
    builder = Builder()
    for process, function, value in operations:
        is_read = function == "read"
        builder.respond(
            builder.invoke(process, function, None if is_read else value), value if is_read else None
        )
    return verify(builder.build(), consistency=[level]).level_result(level).anomalies[0].witness.sentence


def test_names_both_writes_when_a_read_goes_back():
    operations = [(1, "write", 1), (0, "read", 1), (2, "write", 2), (0, "read", 2), (0, "read", 1)]
    assert explain("monotonic-reads", *operations).endswith(
        "it went back from the write of 2 (line 3) to the write of 1 (line 1)"
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    "operations",
    [
        [op("read", None, 0), op("write", 0, outcome="fail"), op("write", 3)],
        [op("write", 0, outcome="fail"), op("read", None, 0), op("write", 3)],
        [op("read", None, 0), op("write", 0)],
        [op("read", None, 0), op("cas", [0, 1], True)],
        [op("get", None, 0), op("put", 3)],
        [op([["r", "x", 0]]), op([["w", "x", 3]])],
        [op([["w", "x", 0]], outcome="fail"), op([["r", "x", 0]]), op([["w", "x", 3]])],
    ],
)
def test_suggests_a_value_read_before_any_write_as_the_initial_value(operations, tmp_path):
    file = save_history(tmp_path, operations)
    [value] = set(re.findall(r"is the initial value, .* initial=(\S+)", str(verify(file))))
    assert verify(file, initial=int(value))
