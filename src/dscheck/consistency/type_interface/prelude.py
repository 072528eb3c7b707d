"""Check linearizability when the initial values are unknown, by adding operations that set them.

    time  process  operation
    1-2   ann      read() -> 7
    3-4   bob      write(1)

Nothing wrote 7, so it must be the initial value. The history is therefore checked with the prelude
`write(7)`.

If several initial values are possible, the prelude writes all candidates concurrently, so that any of them
can come last. The history is linearizable from some initial value if and only if it is with that prelude.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from typing import Final, NamedTuple

import numpy as np

from dscheck.common.verdict import Verdict
from dscheck.consistency.level_result import (
    Anomaly,
    LevelResult,
    Witness,
    format_extent,
    mark_unchecked,
    with_remark,
)
from dscheck.consistency.operation_formatting import cite
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.histories.history import FAIL, INFERRED_INITIAL, NEVER, History, list_columns
from dscheck.histories.values import NIL
from dscheck.specifications.numbers import Number
from dscheck.specifications.specification import Specification

UNSEEN: Final = "<initial value>"
"""Stands for an initial value that differs from all values in the history."""


class AddedCall(NamedTuple):
    function: str
    argument: int


class CallGroup(NamedTuple):
    """Concurrent calls on one key. Keys and arguments are value codes."""

    key: int
    calls: list[AddedCall]


@dataclass(slots=True)
class Prelude:
    groups: list[CallGroup] = field(default_factory=list)
    """The groups run one after another."""
    evidence: dict[int, int] = field(default_factory=dict)
    """For some keys, the row that determines the initial value."""
    starts: dict[int, frozenset[Number]] = field(default_factory=dict)
    """By key, the possible initial values of a counter.

    The prelude has one call for each counter: `start(0)` for the first key of this dict, `start(1)` for the
    second, and so on. That call chooses any of the key's values.
    """


class Preludes(NamedTuple):
    likely: Prelude
    """With only the values that the history forces, and UNSEEN where some value may be needed."""
    complete: Prelude
    """With all candidates."""
    specification: Specification
    """The history's specification, extended by any function that only the preludes call."""


FindPreludes = Callable[[History, Specification], Preludes]


class TooManyCandidatesError(Exception):
    """The first value of a counter leaves too many initial values open."""


def check(
    history: History,
    specification: Specification,
    find: FindPreludes,
    run: Callable[[History, Specification], LevelResult],
) -> LevelResult:
    """Check the history with a prelude, by calling `run`.

    The prelude with only the forced values is tried first. It keeps written values unique, which the
    near-linear algorithms need. If the history passes with it, suitable initial values exist. A violation is
    final only if it remains with all candidates.
    """
    try:
        likely, complete, specification = find(history, specification)
    except TooManyCandidatesError:
        return mark_unchecked(
            "linearizable",
            Reason("too many updates overlap the first read of a counter", Remedy.INITIAL_VALUE),
        )
    result = _run_after(likely, history, specification, run)
    if result.verdict is Verdict.VIOLATED and complete != likely:
        return _run_after(complete, history, specification, run)
    return result


def find_evidence(history: History, specification: Specification, find: FindPreludes) -> list[int]:
    """Return a row for each key that must have had a value before the history began."""
    try:
        prelude = find(history, specification).likely
    except TooManyCandidatesError:
        return []
    # A counter whose candidates include 0, a negative number or a fraction is left out. For example, `inc(1)`
    # followed by `read() -> 0` gives the initial value -1, but a lost update is the more likely cause.
    low = {
        key
        for key, starts in prelude.starts.items()
        if not all(type(start) is int and start > 0 for start in starts)
    }
    return [row for key, row in prelude.evidence.items() if key not in low]


def _run_after(
    prelude: Prelude,
    history: History,
    specification: Specification,
    run: Callable[[History, Specification], LevelResult],
) -> LevelResult:
    extended = _prepend(prelude, mark_inferred(history))
    result, added = run(extended, specification), len(extended) - len(history)
    anomalies = tuple(_remove_prelude(anomaly, added, history, prelude) for anomaly in result.anomalies)
    # The count of operations in the report must not include the prelude.
    key_count = max(result.measures["keys"], 1)  # it is 0 if the time ran out before the search
    size = format_extent(key_count, int((history.outcome != FAIL).sum()))
    unexplained = result.unexplained and result.unexplained.renumber(range(-added, len(history)))
    recorded = replace(result, anomalies=anomalies, unexplained=unexplained, covered=size, remarks=())
    return with_remark(recorded, *result.remarks)


def _prepend(prelude: Prelude, history: History) -> History:
    calls = [(key, *call) for key, group in prelude.groups for call in group]
    if not calls:
        return history
    keys, names, arguments = zip(*calls, strict=True)
    functions = tuple(dict.fromkeys([*history.functions, *names]))
    sizes = np.array([len(group) for _, group in prelude.groups])
    # A group of n calls takes 2n positions: first its invocations, then its completions. Groups of two calls
    # and of one give the intervals 0-2, 1-3 and 4-5. The recorded events become later by `shift`, the total
    # of these positions, which is 6 here.
    invoked = np.arange(len(calls)) + np.repeat(np.cumsum(sizes) - sizes, sizes)
    returned, shift = invoked + np.repeat(sizes, sizes), 2 * len(calls)
    start_time = 0 if history.invoke_time is None else int(history.invoke_time.min()) - shift
    added = {
        "process": history.values.code("the initial state"),
        "function": [functions.index(name) for name in names],
        "key": keys,
        "argument": arguments,
        "result": NIL,
        "invoked": invoked,
        "returned": returned,
        "invoke_time": start_time + invoked,
        "return_time": start_time + returned,
    }
    # NEVER must stay NEVER, and must not overflow.
    shifted_returned = np.where(history.returned == NEVER, NEVER - shift, history.returned) + shift
    columns = list_columns(
        replace(history, invoked=history.invoked + shift, returned=shifted_returned, watched=None)
    )
    # A column that is not in `added` gets 0. As an outcome that is OK, and as a line "the beginning".
    for name, column in columns.items():
        columns[name] = np.concatenate([np.full(len(calls), added.get(name, 0), column.dtype), column])
    return replace(history, **columns, functions=functions, watched=None)


def _remove_prelude(anomaly: Anomaly, added: int, history: History, prelude: Prelude) -> Anomaly:
    """Drop the `added` first rows from a witness, and add the row that shows the key's initial value."""

    def renumber(rows: Sequence[int]) -> tuple[int, ...]:
        return tuple(row - added for row in rows if row >= added)

    old = anomaly.witness
    witness = replace(
        old,
        operations=renumber(old.operations),
        order=renumber(old.order),
        stuck=renumber(old.stuck),
        impossible=renumber(old.impossible),
    )
    row = prelude.evidence.get(history.values.code(anomaly.key))
    if row is not None and row not in witness.operations:
        details = (*witness.details, f"the initial value follows from {cite(history, row)}")
        operations = tuple(sorted((row, *witness.operations)))
        witness = replace(witness, operations=operations, details=details, minimal=False)
    return replace(anomaly, witness=conclude(witness))


def mark_inferred(history: History) -> History:
    """Keep the checkers from advising to declare an initial value."""
    return replace(history, hints={**history.hints, INFERRED_INITIAL: True})


def conclude(witness: Witness) -> Witness:
    return replace(witness, details=(*witness.details, "no other initial values make the level hold"))
