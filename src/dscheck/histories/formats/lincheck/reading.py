"""Read the results in a report of Lincheck as a history."""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from itertools import islice
from pathlib import Path
from typing import Final

import numpy as np

from dscheck.common.account import Account, Guess
from dscheck.histories.accounting import count_omission, with_account
from dscheck.histories.alternatives import with_alternatives
from dscheck.histories.building import Builder
from dscheck.histories.formats.lincheck.conventions import (
    Layout,
    Operation,
    choose_layout,
    is_flag_of_write,
    translate_calls,
)
from dscheck.histories.formats.lincheck.orders import Event, Order, iter_orders, list_predecessors
from dscheck.histories.formats.lincheck.primitives import allow_for_primitives
from dscheck.histories.formats.lincheck.report import Call, parse_scenario
from dscheck.histories.history import FAIL, INFO, NEVER, Alternative, History
from dscheck.histories.sources.files import read_text
from dscheck.histories.vocabulary import current_vocabulary, has_own_functions
from dscheck.specifications.whole_map import WholeMap

NAME: Final = "lincheck"
SUMMARY: Final = "Lincheck's report: the table under `= Invalid execution results =`"

_MAX_ORDERS: Final = 300
_ASSUMPTION: Final = "the calls ran in some order that the table allows; one of those is shown"


def read(path: Path) -> History:
    parts = parse_scenario(read_text(path).splitlines())
    calls = [call for part in parts for call in part]
    renamed = current_vocabulary().functions
    current_vocabulary().applied.add("functions")
    calls = [call._replace(function=renamed.get(call.function.lower(), call.function)) for call in calls]
    layout = choose_layout(calls)
    operations = translate_calls(calls, layout)
    first, *others = islice(iter_orders(list_predecessors(parts)), _MAX_ORDERS + 1)
    history = _build(path, calls, operations, first)
    if not has_own_functions():
        history = allow_for_primitives(history, calls)
    if layout is Layout.WHOLE_MAP:
        history = replace(history, hints={**history.hints, "datatype": WholeMap.name})
    if others:
        history = _with_other_orders(history, first, others)
    unknown = sum(operation.outcome == INFO for operation in operations)
    remedy = "check them with a data type of your own"
    refused = sum(operation.outcome == FAIL for operation in operations)
    left_out = [
        count_omission(
            unknown,
            "result",
            "an exception, or no return",
            remedy=remedy,
            may_hide=True,
            name="unknown-results",
        ),
        count_omission(
            refused,
            "refused insertion",
            "the capacity is unknown",
            remedy=remedy,
            may_hide=True,
            name="unknown-capacity",
        ),
    ]
    flags = sum(map(is_flag_of_write, operations)) if not has_own_functions() else 0
    reason = "true from a write, which may mean that the key was new"
    left_out.append(
        count_omission(flags, "result", reason, remedy=remedy, may_hide=True, name="unchecked-flags")
    )
    guesses = [Guess("key", "the first argument")] if layout is Layout.BY_KEY else []
    return with_account(history, guesses=guesses, left_out=left_out)


def _build(path: Path, calls: Sequence[Call], operations: Sequence[Operation], order: Order) -> History:
    builder = Builder(name=path.name, format=NAME)
    handles: dict[int, int] = {}
    for number, is_return in order:
        call, operation = calls[number], operations[number]
        if is_return:
            builder.respond(handles[number], operation.result, outcome=operation.outcome)
        else:
            handles[number] = builder.invoke(
                f"thread {call.thread + 1}",
                operation.function,
                operation.argument,
                key=operation.key,
                line=call.line,
            )
    return builder.build()


def _with_other_orders(history: History, first: Order, others: Sequence[Order]) -> History:
    """Add the readings in which the calls had another real-time order, which may explain a violation."""
    cause = "the order of the calls of different threads, which the table gives only in part"
    history = replace(history, account=history.account + Account(assumptions=(_ASSUMPTION,)))
    if len(others) >= _MAX_ORDERS:
        return with_alternatives(
            history, Alternative(cause, "let Lincheck minimize the scenario", name="open-order")
        )
    rows = [event.call for event in first if not event.is_return]
    readings = (
        Alternative(cause, change=partial(_reorder, rows, order), is_open_order=True, name="open-order")
        for order in others
    )
    return with_alternatives(history, *readings)


def _reorder(rows: Sequence[int], order: Order, history: History) -> History:
    """`rows` has the number of the call in each row of the history."""
    invoked = np.array([order.index(Event(call, is_return=False)) for call in rows])
    returned = np.array([order.index(Event(call, is_return=True)) for call in rows])
    return replace(history, invoked=invoked, returned=np.where(history.outcome == INFO, NEVER, returned))
