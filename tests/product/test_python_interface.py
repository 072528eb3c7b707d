"""The basic Python API, as used in a test or at a prompt."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

import pytest

import dscheck
from dscheck import DscheckError, Model, Verdict, always, explore, param, prove, var, verify
from dscheck.histories.encoding import format_json
from dscheck.models.consensus.raft import Raft

STALE = [("ann", "write", 1), ("ann", "write", 2), ("bob", "read", None, 1)]
FRESH = [*STALE[:2], ("bob", "read", None, 2)]


@pytest.mark.slow
def test_result_is_truthy_only_if_it_holds() -> None:
    undecided = explore("raft", nodes=3, states=10)
    wrong = [explore("lost_update:NoValidation"), verify(STALE), undecided]
    assert [result.verdict for result in wrong] == [Verdict.VIOLATED, Verdict.VIOLATED, Verdict.UNDECIDED]
    for result in wrong:
        assert not result
        with pytest.raises(AssertionError) as raised:
            result.check()
        assert str(raised.value) == str(result)
    for good in (explore("lost_update"), verify(FRESH), prove("two_phase_commit")):
        assert good
        assert good.check() is good


class Call(NamedTuple):
    process: str
    f: str
    argument: int | None = None
    result: int | None = None


@dataclass
class Operation:
    process: str
    function: str
    argument: Any = None
    result: Any = None
    called: int | None = None
    returned: int | None = None


@pytest.mark.slow
@pytest.mark.parametrize("history", [STALE, FRESH])
def test_a_history_may_be_plain_python(history: list[tuple[Any, ...]], tmp_path: Path) -> None:
    expected = verify(history).verdict
    times = [(2 * index, 2 * index + 1) for index in range(len(history))]
    names = ("process", "f", "argument", "result")
    dicts = [
        {**dict(zip(names, fields, strict=False)), "call": began, "return": ended}
        for fields, (began, ended) in zip(history, times, strict=True)
    ]
    objects = [Operation(*(*fields, None)[:4], *span) for fields, span in zip(history, times, strict=True)]
    path = tmp_path / "run.jsonl"
    path.write_text("\n".join(map(format_json, dicts)), "utf-8")
    tuples = [Call(*fields) for fields in history]
    for source in (dicts, objects, tuples, path, str(path), [path], dscheck.read(path)):
        assert verify(source).verdict is expected


@pytest.mark.slow
def test_times_decide_what_overlaps() -> None:
    late = [("ann", "write", 1, None, 0, 1), ("ann", "write", 2, None, 2, 9), ("bob", "read", None, 1, 3, 4)]
    assert verify(late)
    assert not verify([*late[:1], ("ann", "write", 2, None, 2, 3), ("bob", "read", None, 1, 4, 5)])


@pytest.mark.parametrize(
    ("source", "error", "message"),
    [
        (3, TypeError, "3 is not a history; pass a file, a list of operations"),
        ({"f": "read"}, TypeError, "is not a history"),
        ([3], TypeError, "operation 1 is 3: write a dict"),
        ([("ann", "write", object())], TypeError, "operation 1 has an unsupported value"),
        ([], DscheckError, "there are no operations"),
        ([{"process": 1, "f": "read", "reslut": 1}], DscheckError, "line 1: an unknown field: reslut"),
        ([("ann", "write", 1, None, 1, 2), ("bob", "read", None, 1)], DscheckError, "line 2: .* has no type"),
    ],
)
def test_invalid_history_is_rejected_with_a_message(
    source: Any, error: type[Exception], message: str
) -> None:
    with pytest.raises(error, match=message):
        verify(source)


class Clock(Model):
    time: int = param(3, "hours")
    now: int = var(0)

    @always
    def early(self) -> bool:
        return self.now <= self.time


@pytest.mark.parametrize(
    ("model", "params", "message"),
    [
        (
            3,
            {},
            r"explore\(3\): a model is an object of a subclass of Model, or a name, as in explore",
        ),
        (Raft(), {"nodes": 3}, r"explore\(\) has no argument nodes; .* explore\(Raft\(nodes=...\)\)"),
        (
            Clock,
            {"time": 2},
            r"time may be an argument of explore\(\) or of the model: write explore\(Clock",
        ),
    ],
)
def test_invalid_model_is_rejected_with_a_message(model: Any, params: dict[str, Any], message: str) -> None:
    with pytest.raises(TypeError, match=message):
        explore(model, **params)


def test_names_of_models_and_parameters_are_checked() -> None:
    with pytest.raises(DscheckError, match="no model is called 'rft'"):
        explore("rft")
    with pytest.raises(DscheckError, match="Raft has no parameter `servers`"):
        explore("raft", servers=3)


def test_completion_shows_every_public_name() -> None:
    assert set(dscheck.__all__) <= set(dir(dscheck))


@pytest.mark.slow
def test_both_outcomes_are_shown_in_notebooks() -> None:
    for outcome in (verify(STALE), explore("lost_update")):
        assert outcome.to_html().startswith("<!doctype html>")
        assert outcome._repr_html_().startswith("<iframe")
