"""Declarations of functions, in built-in data types and in a user's, and the queries on them."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from dscheck import Specification, Verdict, read, verify
from dscheck.common.errors import DscheckError
from dscheck.specifications.catalogue import SPECIFICATIONS
from dscheck.specifications.functions import ArgumentKind, Effect, Function, ResultKind, reader, writer
from dscheck.specifications.meanings import declared_functions, meanings
from dscheck.specifications.queue import FifoQueue
from dscheck.specifications.specification import REFUSED, Call


class Maximum(Specification):
    name = "maximum"
    declarations = (writer("raise_to", "bump"), reader("highest", "max"))

    def initial(self) -> int:
        return 0

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "raise_to":
            return max(state, call.argument) if call.returned(None) else REFUSED
        return state if call.returned(state) else REFUSED


def test_every_built_in_type_declares_its_functions() -> None:
    for name, cls in SPECIFICATIONS.items():
        assert cls.functions
        assert tuple(declared_functions(name)) == cls.functions


@pytest.mark.parametrize(
    ("names", "name", "own", "effect"),
    [
        ("get set", "get", "get", Effect.READ),
        ("get offer", "get", "dequeue", Effect.REMOVE),
        ("get incr", "get", "read", Effect.READ),
        ("send poll", "poll", "poll", Effect.UPDATE),
        ("pollFirst frobnicate", "pollFirst", "pop_front", Effect.REMOVE),
        ("get put generate", "generate", "generate", Effect.UPDATE),
    ],
)
def test_the_other_names_decide_a_meaning(names: str, name: str, own: str, effect: Effect) -> None:
    found = meanings(names.split())
    assert (found[name].name, found[name].effect) == (own, effect)
    assert "frobnicate" not in found


def test_a_named_type_decides_a_meaning() -> None:
    assert meanings(["get", "put"], "queue")["get"].takes_element


def test_a_synonym_may_imply_more_than_its_function() -> None:
    found = meanings(["lock", "tryLock", "add_and_get", "incrementAndGet"])
    assert [found[name].needs_result for name in ("lock", "tryLock")] == [False, True]
    assert [found[name].value_is_result for name in ("add_and_get", "incrementAndGet")] == [False, True]


def test_own_declarations_give_names_synonyms_and_acknowledgements() -> None:
    assert (Maximum.functions, Maximum.pure, Maximum.blind) == (("raise_to", "highest"), ("highest",), ())
    calls = [(0, "bump", 5, "OK"), (0, "raiseTo", 3, "OK")]
    assert verify([*calls, (0, "max", None, 5)], model=Maximum()).verdict is Verdict.HOLDS
    assert verify([*calls, (0, "max", None, 3)], model=Maximum()).verdict is Verdict.VIOLATED


def test_a_subclass_of_a_built_in_type_keeps_its_own_meaning() -> None:
    class Sized(FifoQueue):
        functions = (*FifoQueue.functions, "size")

    assert Sized.functions == ("enqueue", "dequeue", "peek", "size")
    assert not declared_functions(Sized())


@pytest.mark.sampled(3)
@pytest.mark.parametrize("member", [{"x": 1}, ("read", "write"), [], lambda self: 1])
def test_another_member_called_declarations_is_left_alone(member: Any) -> None:
    cls = type("Mine", (Maximum,), {"declarations": member})
    assert vars(cls)["declarations"] is member
    assert verify([(0, "bump", 5), (0, "max", None, 5)], model=cls()).verdict is Verdict.HOLDS


def test_invalid_declarations_are_explained() -> None:
    with pytest.raises(DscheckError, match="the name get for both read and take"):
        type("Mine", (Specification,), {"declarations": (reader("read", "get"), reader("take", "get"))})
    with pytest.raises(DscheckError, match="only Function objects, not 'write'"):
        type("Mine", (Specification,), {"declarations": (reader("read"), "write")})
    kinds: dict[str, Any] = {"argument": ArgumentKind.NONE, "result": ResultKind.VALUE}
    with pytest.raises(DscheckError, match=r"the effect of read must be one of Effect\.NONE"):
        Function("read", effect="read", **kinds)
    with pytest.raises(DscheckError, match="must be a tuple of names, not 'get'"):
        Function("read", "get", effect=Effect.READ, **kinds)


class Wallet(Specification):
    """It declares the result of `spend` as an acknowledgement, but checks it."""

    name = "wallet"
    declarations = (writer("spend"), reader("balance"))

    def initial(self) -> int:
        return 10

    def step(self, state: Any, call: Call) -> Any:
        after = state - call.argument if call.function == "spend" else state
        return after if call.returned(after) else REFUSED


@pytest.mark.slow
@pytest.mark.parametrize("is_out_of_core", [False, pytest.param(True, marks=pytest.mark.slow)])
@pytest.mark.parametrize(("last", "verdict"), [(5, Verdict.HOLDS), (6, Verdict.VIOLATED)])
def test_a_step_that_checks_the_result_of_a_writer_gets_it(
    last: int, verdict: Verdict, is_out_of_core: bool, tmp_path: Path
) -> None:
    calls = [("spend", 3, 7), ("balance", None, 7), ("spend", 2, last)]
    records = (
        {
            "process": n % 2,
            "f": name,
            "argument": argument,
            "result": result,
            "call": 2 * n,
            "return": 2 * n + 1,
        }
        for n, (name, argument, result) in enumerate(calls)
    )
    file = tmp_path / "calls.jsonl"
    file.write_text("".join(f"{json.dumps(record)}\n" for record in records))
    result = verify(file, model=Wallet(), disk=tmp_path / "disk" if is_out_of_core else None)
    assert result.verdict is verdict
    assert "not checked" not in str(result)
    assert ("`spend 2 -> 6` (line 3) is impossible" in str(result)) is (verdict is Verdict.VIOLATED)


class Swap(Specification):
    """`add` has the name of a built-in write. It returns the old value, which may equal its argument."""

    name = "swap"
    functions = ("add",)

    def initial(self):
        return None

    def step(self, state, call):
        return call.argument if call.returned(state) else REFUSED


class DeclaredSwap(Swap):
    declarations = (writer("add"),)


@pytest.mark.sampled(16)
@pytest.mark.parametrize("model", [Swap, DeclaredSwap])
@pytest.mark.parametrize("source", ["file", "history", "two files"])
@pytest.mark.parametrize(("last", "verdict"), [(1, Verdict.HOLDS), (2, Verdict.VIOLATED)])
def test_a_result_that_looks_like_an_echo_reaches_the_step(model, source, last, verdict, tmp_path) -> None:
    lines = [
        json.dumps(
            {"process": n, "f": "add", "argument": new, "result": old, "call": 2 * n, "return": 2 * n + 1}
        )
        for n, (new, old) in enumerate([(1, None), (1, 1), (2, last)])
    ]
    files = [tmp_path / "a.jsonl", tmp_path / "b.jsonl"][: 2 if source == "two files" else 1]
    for number, file in enumerate(files):
        file.write_text("".join(f"{line}\n" for line in lines[number :: len(files)]))
    history = read(files[0]) if source == "history" else files
    assert verify(history, model=model()).verdict is verdict


@pytest.mark.slow
def test_a_step_that_expects_no_result_still_gets_none() -> None:
    history = [(0, "bump", 5, "OK"), (0, "bump", 6, 17), (0, "max", None, 6)]
    assert verify(history, model=Maximum())
    assert "highest" in str(verify([*history, (0, "max", None, 5)], model=Maximum()))
