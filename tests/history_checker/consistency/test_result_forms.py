"""In every format, a result is used, unwrapped with a stated guess, or a doubt."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from dscheck import Verdict, verify
from dscheck.histories.python_objects import to_history
from dscheck.histories.writing import write
from support.doubts import name_doubts

Wrap = Callable[[Any], Any]


def verify_sends(wrap: Callable[[int, str], Any], polled: str) -> Any:
    """Send a and b at the same time, and poll both in this order."""
    sends = [(value, "send", value, wrap(offset, value), 0, 1) for offset, value in enumerate("ab")]
    return verify([*sends, ("c", "poll", None, list(enumerate(polled)), 2, 3)])


@pytest.mark.parametrize(
    "wrap",
    [
        lambda offset, _: str(offset),
        lambda offset, _: float(offset),
        lambda offset, _: {"Offset": offset, "partition": 3},
        lambda offset, _: {"offset": str(offset)},
        lambda offset, value: [offset, value],
    ],
)
def test_an_offset_is_unwrapped(wrap: Callable[[int, str], Any]) -> None:
    result = verify_sends(wrap, "ab")
    assert result.verdict is Verdict.HOLDS
    assert "of send=the offset 0" in str(result)
    assert verify_sends(wrap, "ba").verdict is Verdict.VIOLATED


@pytest.mark.parametrize(
    "wrap",
    [
        lambda offset, _: f"17-{offset}",
        lambda offset, _: {"position": offset},
        lambda offset, _: {"offset": 0, "partition": offset},
        lambda offset, _: bool(offset),
    ],
)
def test_any_other_result_of_a_send_is_a_doubt(wrap: Callable[[int, str], Any]) -> None:
    result = verify_sends(wrap, "ba")
    assert result.verdict is Verdict.UNDECIDED
    assert "unchecked-results:send" in name_doubts(result)


@pytest.mark.parametrize("wrap", [lambda *_: "OK", lambda *_: True, lambda _, value: value])
def test_an_acknowledgement_of_a_send_is_no_doubt(wrap: Callable[[int, str], Any]) -> None:
    assert verify_sends(wrap, "ba").verdict is Verdict.HOLDS


def test_offsets_in_place_of_the_steps_of_a_batch_are_a_doubt() -> None:
    sends = ("a", "send", [["send", "k", "a"], ["send", "k", "b"]], [0, 1])
    result = verify([sends, ("c", "poll", None, {"k": [[0, "b"], [1, "a"]]})])
    assert "unchecked-results:send" in name_doubts(result)


def test_a_committed_offset_in_a_map_is_not_taken_for_a_partition() -> None:
    def check(committed: Any) -> Verdict:
        calls = [
            ("send", "a", 0),
            ("send", "b", 1),
            ("poll", None, [[0, "a"], [1, "b"]]),
            ("commit", 2, None),
        ]
        calls += [("committed", None, 2), ("committed", None, committed)]
        fields = ({"process": 0, "key": "k", "f": f, "argument": a, "result": r} for f, a, r in calls)
        return verify(fields, consistency=["durable-acks"]).verdict

    assert [check(2), check(0), check({"offset": 0})] == [Verdict.HOLDS, Verdict.VIOLATED, Verdict.UNDECIDED]


@pytest.mark.parametrize(("model", "right", "wrong"), [("counter", 3, 1), ("set", [1, 2], [1])])
def test_the_value_of_any_type_is_unwrapped(model: str, right: Any, wrong: Any) -> None:
    def check(value: Any) -> Verdict:
        return verify(
            [(0, "add", 1), (0, "add", 2), (0, "read", None, {"value": value})], model=model
        ).verdict

    assert (check(right), check(wrong)) == (Verdict.HOLDS, Verdict.VIOLATED)


def list_calls(wrap: Wrap, reads: tuple[int, int], *, is_transactional: bool = False) -> list[Any]:
    calls = [("w", 5), ("r", wrap(reads[0])), ("w", 6), ("r", wrap(reads[1]))]
    if is_transactional:
        return [{"process": 0, "txn": [[kind, "x", value]]} for kind, value in calls]
    return [(0, "write", value) if kind == "w" else (0, "read", None, value) for kind, value in calls]


@pytest.mark.parametrize("is_transactional", [False, True])
@pytest.mark.parametrize(("reads", "verdict"), [((5, 6), Verdict.HOLDS), ((5, 5), Verdict.VIOLATED)])
@pytest.mark.parametrize("suffix", ["jsonl", "edn"])
def test_the_value_in_a_map_is_unwrapped(
    tmp_path: Path, suffix: str, reads: tuple[int, int], verdict: Verdict, is_transactional: bool
) -> None:
    calls = list_calls(lambda value: {"value": value, "epoch": 1}, reads, is_transactional=is_transactional)
    write(to_history(calls), path := tmp_path / f"run.{suffix}", lossy=True)
    result = verify(path)
    assert result.verdict is verdict
    assert "result of a read=its field value" in str(result)
    assert "field epoch" in str(result)


@pytest.mark.parametrize(
    "wrap",
    [
        lambda value: f"Some({value})",
        lambda value: {"v": value},
        lambda value: {"value": value, "ok": True},
    ],
)
def test_another_wrapper_leaves_the_violation_undecided(wrap: Wrap) -> None:
    result = verify(list_calls(wrap, (5, 6)))
    assert result.verdict is Verdict.UNDECIDED
    assert "written values in another form" in result.sentence()
    assert verify(list_calls(wrap, (5, 6)), accept="unwritten-values").verdict is Verdict.VIOLATED


@pytest.mark.parametrize("result", [[5, 6], {"value": 6}])
def test_a_wrapper_among_plain_reads_is_a_violation(result: Any) -> None:
    assert (
        verify(list_calls(lambda value: value if value == 5 else result, (5, 6))).verdict is Verdict.VIOLATED
    )


def test_maps_that_were_written_stay_maps() -> None:
    calls = [(0, "write", {"value": 1, "tag": "a"}), (0, "read", None, {"value": 1, "tag": "a"})]
    assert "its field value" not in str(result := verify(calls))
    assert result.verdict is Verdict.HOLDS


def test_generated_ids_keep_all_their_fields() -> None:
    assert verify([(node, "generate", None, {"value": 1, "node": node}) for node in "ab"], model="unique-ids")
