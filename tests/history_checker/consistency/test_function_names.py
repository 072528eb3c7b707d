"""Synonyms of the functions of data types."""

from __future__ import annotations

from typing import Any

import pytest

from dscheck import Verdict, verify
from dscheck.common.errors import DscheckError
from dscheck.consistency.interpretation.function_names import canonicalise_functions
from dscheck.histories.building import Builder
from dscheck.histories.history import History
from dscheck.specifications.catalogue import SPECIFICATIONS


def build_sequential(*operations: tuple[str, Any, Any]) -> History:
    """Build a history of (function, argument, result) operations."""
    builder = Builder()
    for number, (function, argument, result) in enumerate(operations):
        process = 0 if function == "unlock" else number  # the first process holds the lock
        builder.respond(builder.invoke(process, function, argument), result)
    return builder.build()


SYNONYM_HISTORIES = {
    "mutex": [("tryLock", None, True), ("try_lock", None, False), ("unlock", None, None)],
    "lock": [("try_acquire", None, 5), ("release", 5, None), ("lock", None, 6)],
    "queue": [("Enqueue", 1, None), ("deq", None, 1)],
    "counter": [("incr", None, None), ("get", None, 1), ("incrementAndGet", None, 2)],
    "cas-register": [("set", 1, None), ("compareAndSet", (1, 2), True), ("get", None, 2)],
    "register": [("store", 1, None), ("load", None, 1)],
    "kv": [("set", 1, None), ("get", None, 1), ("del", None, None), ("get", None, None)],
    "set": [("insert", 1, True), ("has", 1, True), ("delete", 1, True), ("has", 1, False)],
    "deque": [("addFirst", 1, None), ("pollLast", None, 1)],
    "unique-ids": [("nextId", None, "a"), ("nextId", None, "b")],
}


@pytest.mark.sampled(10)
@pytest.mark.parametrize("datatype", SYNONYM_HISTORIES)
def test_detects_data_types_by_synonyms(datatype: str) -> None:
    result = verify(build_sequential(*SYNONYM_HISTORIES[datatype]))
    assert (result.datatype, result.verdict) == (datatype, Verdict.HOLDS)


def test_try_lock_is_a_violation_only_if_both_succeed() -> None:
    assert not verify(
        build_sequential(("tryLock", None, True), ("tryLock", None, True), ("unlock", None, None))
    )
    assert verify(build_sequential(("tryLock", None, True), ("tryLock", None, False), ("unlock", None, None)))


def test_ambiguous_synonyms_require_a_model() -> None:
    history = build_sequential(("offer", 2, None), ("offer", 1, None), ("poll", None, 1))
    with pytest.raises(DscheckError, match="those of a priority-queue or a queue: name it with model"):
        verify(history)
    assert not verify(history, model="queue")
    assert verify(history, model="priority-queue:largest_first=False")
    with pytest.raises(DscheckError, match="a lock or a rate-limiter"):
        verify(build_sequential(("tryAcquire", None, True)))


@pytest.mark.slow
def test_every_synonym_maps_to_its_function() -> None:
    for datatype, cls in SPECIFICATIONS.items():
        for function in cls.declarations:
            for name in function.by_name():
                history = canonicalise_functions(build_sequential((name, None, 1)), datatype)
                assert history.functions == (function.name,)


@pytest.mark.parametrize(
    ("operations", "name", "model"),
    [
        ([("try_lock", None, None), ("unlock", None, None)], "try_lock", None),
        ([("put", 1, None), ("take", 1, None)], "take", "queue"),
        ([("incr", 7, None), ("get", 0, 7)], "get", None),
    ],
)
def test_rejects_calls_that_lack_a_result_or_name_an_object(
    operations: list[Any], name: str, model: str | None
) -> None:
    with pytest.raises(DscheckError, match=f"{name} does not record what it returned"):
        verify(build_sequential(*operations), model=model)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("datatype", "operations"),
    [
        ("register", [("w", 1, None), ("r", None, 1)]),
        ("register", [("write", 1, None), ("get", None, 1)]),
        ("kv", [("set", 1, None), ("get", None, 1)]),
        ("kv", [("write", 1, None), ("read", None, 1), ("delete", None, None), ("read", None, None)]),
        ("set", [("write", 1, None), ("read", None, (1,)), ("delete", 1, None), ("read", None, ())]),
        ("set", [("w", 1, None), ("w", 2, None), ("r", None, (1, 2))]),
        ("append-list", [("append", 1, None), ("r", None, (1,))]),
    ],
)
def test_synonyms_of_read_and_write_need_no_model(datatype: str, operations: list[Any]) -> None:
    result = verify(build_sequential(*operations))
    assert (result.datatype, result.verdict) == (datatype, Verdict.HOLDS)
