"""Malformed arguments and invalid specifications are reported as errors."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.consistency.linearizability import check as linearizability
from dscheck.specifications.specification import REFUSED, Call, Specification
from history_checker.consistency.builders import build_sequential
from support.command import dscheck


@pytest.mark.parametrize(
    ("model", "function", "argument", "message"),
    [
        ("cas-register", "cas", 3, "cas needs [old, new], not 3"),
        ("bank", "transfer", 3, "transfer needs a map with from, to and a numeric amount"),
        ("rate-limiter", "allow", [1, 2, 3], "allow needs [time, tokens], not [1, 2, 3]"),
        ("sorted-set", "zadd", 3, "zadd needs [member, number], not 3"),
        ("sorted-set", "zrange", "x", 'zrange needs [start, stop], not "x"'),
        ("lock", "release", "x", 'a fencing token must be an integer, not "x"'),
        ("counter", "add", "x", 'add needs a number, not "x"'),
        ("kv", "append", 3, "append needs a string, not 3"),
    ],
)
def test_malformed_arguments_are_invalid_input(
    tmp_path: Path, model: str, function: str, argument: Any, message: str
) -> None:
    file = tmp_path / "bad.jsonl"
    invocation = {"type": "invoke", "process": 1, "f": function, "argument": argument}
    file.write_text(f"{json.dumps(invocation)}\n" + '{"type": "ok", "process": 1}\n', "utf-8")
    result = dscheck("verify", file, "--model", model)
    assert result.exit_code == 4
    assert f"bad.jsonl, line 1: {message}" in result.output


class Forgetful(Specification):
    """Its `step` lacks a `return` for writes."""

    name = "forgetful"
    functions = ("read", "write")

    def initial(self) -> Any:
        return 0

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "read":
            return state if call.returned(state) else REFUSED
        return None


class NoneAsState(Forgetful):
    none_is_a_state = True


def test_rejects_a_step_that_returns_none() -> None:
    history = build_sequential(("a", "write", 1, None), ("a", "write", 2, None))
    with pytest.raises(
        DscheckError, match=r"returned None for write\(1\) in the state 0: is a `return` missing"
    ):
        linearizability.check(history, Forgetful())
    assert linearizability.check(history, NoneAsState())[0].verdict is Verdict.HOLDS
