"""Tables with an event a row: a call and its return, which one process or one number of a call joins."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

import numpy as np

from dscheck.histories.building import Builder
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.calls_and_returns import CALLS, RETURNS
from dscheck.histories.formats.columns.cells import UNSAID, status
from dscheck.histories.formats.columns.endings import Endings
from dscheck.histories.formats.columns.statuses import Status, word_of
from dscheck.histories.formats.columns.table import FINDING, READING, Table
from dscheck.histories.history import INFO, NEVER, OK, History


class _Event(NamedTuple):
    """A row: a call if there is no status."""

    row: int
    status: Status | None
    time: int | None


class _Pending(NamedTuple):
    """A call that has not returned yet."""

    operation: int
    function: str
    time: int | None


def has_numbered_calls(table: Table) -> bool:
    """Whether a column numbers the calls: none of its numbers has more than two rows, and some have two."""
    counts = Counter(str(number) for number in table.cells("call") or () if number not in (None, UNSAID))
    return set(counts.values()) == {1, 2} or set(counts.values()) == {2}


def events(table: Table, endings: Endings) -> History:
    """The history in a table with an event a row."""
    into = Builder(table.name, table.format)
    joined = table.values("call" if table.has("call") else "process")
    if not table.has("function") or not (table.has("call") or table.has("process")):
        what = "rows of events need a function, and a process or a number of the call"
        raise HistoryError(what, fix=f"the columns are {table.roles.listed()}: {{columns=process=...}}")
    processes = table.values("process") if table.has("process") else joined
    functions, keys, told = table.functions, table.values("key"), table.values("value")
    arguments, results = table.values("argument"), table.values("result")
    tells = table.tells()
    pending: dict[int, _Pending] = {}
    for row, known, moment in _events(table, joined):
        line, name, who = table.lines[row], functions[row], into.values.code(joined[row])
        if known is None:
            if who in pending:
                what = f"{_called(table, joined[row])} is still busy with the operation before"
                raise HistoryError(what, line=line)
            if not name:
                raise HistoryError("it does not say what was asked", line=line)
            table.check_asked((row,))
            argument = arguments[row] if table.has("argument") else None if name in READING else told[row]
            asked = into.invoke(processes[row], name, argument, key=keys[row], at=moment, line=line)
            pending[who] = _Pending(asked, name, moment)
            continue
        if who not in pending:
            raise HistoryError(f"{_called(table, joined[row])} returns, and has not been asked", line=line)
        asked, function, began = pending.pop(who)
        if name and not table.has("event"):
            fix = "say which column tells calls from returns: {columns=event=...}"
            raise HistoryError(
                f"two rows of {_called(table, joined[row])} say what was asked", line=line, fix=fix
            )
        if name not in ("", function):
            raise HistoryError(f"a return of {name}, and what was invoked is {function}", line=line)
        if moment is not None and began is not None and moment < began:
            raise HistoryError("it returns before it is invoked", line=line)
        result = results[row] if table.has("result") else told[row] if function in READING else None
        outcome, implied = endings.of(row, function, known)
        if implied is not None:
            (result,) = implied
        elif outcome == OK and function in FINDING and not tells[row] and endings.lacks_result(function):
            outcome = INFO
        into.respond(asked, result, outcome=OK if outcome is None else outcome, at=moment)
    return into.build()


def _called(table: Table, joined: Any) -> str:
    return f"{'call' if table.has('call') else 'process'} {joined}"


def _events(table: Table, joined: Sequence[Any]) -> Iterator[_Event]:
    """The events in their order: of the rows, or of time if calls have numbers."""
    times = table.times("time")
    if times is not None and (times == NEVER).any():
        raise HistoryError("it has no time", line=table.lines[int(np.argmax(times == NEVER))])
    rows = range(len(table.lines))
    if times is not None and table.has("call"):
        rows = np.argsort(times, kind="stable").tolist()
    words = table.cells("event")
    called: set[str] = set()
    for row in rows:
        word = "return" if str(joined[row]) in called else "call"
        called.add(str(joined[row]))
        if words is not None:
            word = word_of(words[row])
        moment = None if times is None else int(times[row])
        if word in CALLS:
            yield _Event(row, None, moment)
            continue
        try:
            known = None if word in RETURNS else status(word)
        except ValueError as error:
            what = f"{error}; of calls: {', '.join(sorted(CALLS))}"
            raise HistoryError(what, line=table.lines[row]) from None
        yield _Event(row, known or Status.OK, moment)
