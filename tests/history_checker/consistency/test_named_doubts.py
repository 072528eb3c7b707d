"""What `verify` has seen or could not check keeps a history from passing, until it is accepted by name."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from dscheck import Verdict, read, verify
from dscheck.common.account import Account, Doubt
from dscheck.consistency.verification import Verification
from dscheck.histories.formats import native

SECOND = 10**9
Call = dict[str, Any]


def call(function: str, argument: Any = None, result: Any = None, process: str = "a", **fields: Any) -> Call:
    return {"process": process, "f": function, "argument": argument, "result": result, **fields}


def save(folder: Path, calls: list[Call], **header: Any) -> Path:
    """The calls follow each other, a second apart, unless one has a `call` time."""
    lines, now = [{"dscheck": 1, **header}], 0
    for operation in calls:
        now = operation.get("call", now + SECOND)
        lines.append({**operation, "call": now, "return": now + 1000})
    path = folder / "history.jsonl"
    path.write_text("".join(json.dumps(line) + "\n" for line in lines))
    return path


def list_open(result: Verification) -> list[str]:
    return [doubt.name for doubt in result.account.open_doubts]


def assert_only_doubt(path: Path, name: str, **options: Any) -> None:
    """An empty name stands for a pass."""
    result = verify(path, **options)
    assert list_open(result) == ([name] if name else [])
    assert result.verdict is (Verdict.UNDECIDED if name else Verdict.HOLDS)
    if name:
        assert f'accept=["{name}"]' in str(result)
        assert verify(path, accept=name, **options)
        assert verify(path, accept="another", **options).verdict is Verdict.UNDECIDED


@pytest.mark.parametrize(
    ("name", "calls"),
    [
        ("echoed-amounts", [call("add", 1, 1), call("read", None, 1), call("add", 1, 1)]),
        ("echoed-amounts", [call("inc", None, 1), call("inc", None, 1), call("read", None, 2)]),
        ("echoed-amounts", [call("add", 2, 2), call("add", 2, 2), call("add", 2, 6)]),
        ("", [call("add", 1, 1), call("read", None, 1)]),
        ("", [call("add", 1, 1), call("add", 1, 2), call("read", None, 2)]),
        ("", [call("add", 5, 1), call("add", 3, 1), call("read", None, 8)]),
        ("", [*[call("add", 1, 1)] * 6, call("read", None, 6)]),
    ],
)
def test_results_that_equal_their_amounts_must_pass_as_values(name, calls, tmp_path):
    assert_only_doubt(save(tmp_path, calls, datatype="counter"), name)


@pytest.mark.parametrize(
    ("name", "results"),
    [
        ("", [1, 1, 2, 3]),  # lengths
        ("", [0, 1, 2, 3]),  # positions
        ("", [1, 2, 3, 4]),
        ("", [1, 1, 1, 1]),  # counts of rows
        ("", [17, 40, 41, 90]),
        ("unchecked-results:enqueue", [1, 1, 2, 7]),
        ("unchecked-results:enqueue", [0, 1, 2, 2]),
    ],
)
def test_results_that_mostly_look_like_a_length_or_position_must_all_be_one(name, results, tmp_path):
    first, *others = (call("enqueue", value, result) for value, result in zip("abcd", results, strict=True))
    assert_only_doubt(save(tmp_path, [first, call("dequeue", None, "a"), *others]), name)


def test_concurrent_puts_cannot_both_return_one_length(tmp_path):
    calls = [call("enqueue", "a", 1), call("enqueue", "b", 2, call=5 * SECOND)]
    calls += [call("enqueue", "c", 2, "b", call=5 * SECOND), call("dequeue", None, "a")]
    assert_only_doubt(save(tmp_path, calls), "unchecked-results:enqueue")


FOREIGN_RELEASE = [call("acquire"), call("release", process="b"), call("acquire", process="c")]
REPEATED_RELEASE = [
    call("acquire"),
    call("release", type="info"),
    call("acquire", process="b"),
    call("release"),
    call("acquire", process="c"),
]


@pytest.mark.parametrize("calls", [FOREIGN_RELEASE, REPEATED_RELEASE])
def test_a_guessed_lock_must_pass_with_owners(calls, tmp_path):
    assert_only_doubt(save(tmp_path, calls), "guessed-type:mutex")
    assert verify(save(tmp_path, calls), model="mutex")
    assert verify(save(tmp_path, calls, datatype="mutex"))
    assert verify(save(tmp_path, calls, hints={"from_jepsen": True}))


def test_a_timeout_alone_puts_no_lock_in_doubt(tmp_path):
    assert verify(save(tmp_path, REPEATED_RELEASE[:2] + REPEATED_RELEASE[3:]))


WHOLE = {"whole_final_reads": True}


@pytest.mark.parametrize(("name", "seconds"), [("", 3), ("lost-or-late-write", 600)])
def test_a_final_read_may_lack_only_a_recent_write(name, seconds, tmp_path):
    reads = [call("read", None, 1, final=True, call=seconds * SECOND), call("read", process="b", final=True)]
    path = save(tmp_path, [call("write", 1), *reads], hints=WHOLE)
    assert_only_doubt(path, name, consistency="sequentially-consistent")
    assert_only_doubt(path, name, consistency="durable")


@pytest.mark.parametrize("promised", ["eventual", "fast"])
def test_only_a_level_that_the_user_names_excuses_a_loss(promised, tmp_path):
    calls = [
        call("write", 1),
        call("write", 2, process="b"),
        call("read", None, 1, final=True, call=99 * SECOND),
    ]
    path = save(tmp_path, calls, hints={**WHOLE, "promised_level": promised})
    assert_only_doubt(path, "permitted-loss", consistency="durable")
    result = verify(path, consistency=["durable", "eventual"], strict=True)
    assert result
    assert "which eventual permits" in str(result)


@pytest.mark.parametrize("level", ["linearizable", "durable"])
def test_an_incomplete_recording_never_passes(level, tmp_path):
    path = save(tmp_path, [call("write", 1), call("read", None, 1, final=True)], hints=WHOLE, incomplete=True)
    result = verify(path, consistency=level, allow_vacuous=True)
    assert result.sentence().endswith("is undecided: the rest of the history is missing")


def test_assertions_of_an_incomplete_recording_do_not_pass(tmp_path):
    header = {"datatype": "assertions", "hints": {"reached_assertions": 1}}
    assert verify(save(tmp_path, [call("order")], **header))
    assert verify(save(tmp_path, [call("order")], **header, incomplete=True)).verdict is Verdict.UNDECIDED


STORE = [call("put", {"value": 1}, key="k"), call("get", None, {"value": 1}, key="k")]


@pytest.mark.parametrize(
    ("name", "calls"),
    [
        ("never-succeeded:delete", [call("delete", key="k", type="fail")] * 2),
        ("idle-watches", [call("watch", {}, {"events": []}, key="j")]),
        ("ttl-within-tolerance", [call("put", {"value": 1, "ttl": 0.01}, key="j")]),
    ],
)
def test_an_untested_part_of_a_store_is_a_doubt(name, calls, tmp_path):
    assert_only_doubt(save(tmp_path, [*STORE, *calls], datatype="versioned-kv"), name)


ABSENT_WORD = """client,op,key,value,start,end
b,get,x,empty,1,2
a,put,x,1,3,4
b,get,x,1,5,6
"""


def test_accepting_a_reading_by_name_lets_the_violation_stand(tmp_path):
    (path := tmp_path / "log.csv").write_text(ABSENT_WORD)
    with (copy := tmp_path / "copy.jsonl").open("w") as file:
        native.write(read(path), file)
    for source in (path, copy):
        assert 'to accept the violation anyway, use accept=["absent-words"]' in str(verify(source))
        assert verify(source, accept="another").verdict is Verdict.UNDECIDED
        result = verify(source, accept="absent-words")
        assert result.verdict is Verdict.VIOLATED
        assert [notice.name for notice in result.list_notices()] == ["absent-words"]


def test_an_accepted_function_explains_no_violation(tmp_path):
    path = save(tmp_path, [call("enqueue", 1), call("purge"), call("dequeue")])
    options: dict[str, Any] = {"model": "queue", "consistency": "at-least-once"}
    assert 'accept=["unknown-function:purge"]' in str(verify(path, **options))
    assert verify(path, accept="unknown-function:purge", **options).verdict is Verdict.VIOLATED


def test_an_accepted_doubt_of_the_recording_hides_no_untested_level(tmp_path):
    history = read(save(tmp_path, [call("write", 1), call("write", 2)]))
    history = replace(history, account=Account(untested=(Doubt.of_vacuity("no fault", name="no-fault"),)))
    assert list_open(verify(history, accept="no-fault")) == ["nothing-tested"]
