"""Read the events of watches in a key-value store's table.

    client  op     key  value  type  mod_revision
    ann     watch  x    a      put   5

Each such row is one event. It becomes an operation whose result is a list of `events`, here with the put of x
at revision 5. `read_events` runs last, since it moves the row's other result fields into the event.
"""

from typing import Any

import numpy as np

from dscheck.common.account import Guess
from dscheck.common.lexicon.commands import WATCH_EVENTS
from dscheck.common.lexicon.words import normalise_cell
from dscheck.histories.formats.columns.key_value.log import Log
from dscheck.histories.formats.columns.key_value.replies import encode_flags, get_replies
from dscheck.histories.formats.columns.key_value.translation import UNSET, Maps
from dscheck.histories.history import OK
from dscheck.histories.sources.column import Mask
from dscheck.histories.tables.fields import Field
from dscheck.histories.values import NIL, Codes


def read_change(log: Log, column: Field, role: str) -> None:
    column = log.take_cells(column, role, "watch")
    rows, words = log.mark_ok("watch"), column.cells.recode(normalise_cell)
    log.reject(
        rows & ~words.map(WATCH_EVENTS.__contains__, np.bool_), f"{column.header} is neither put nor delete"
    )
    if rows.any():
        log.details.results.add("exists", rows, encode_flags(log, words.map(WATCH_EVENTS.get, np.bool_)))
        log.use(column, role)


def read_events(log: Log) -> None:
    """Turn the rows of watches, each of which is one event, into operations that return lists of events.

    Successive events of a watch with the same revision are changes of one transaction. They are collected in
    the row of the last one, and the other rows are dropped:

        row   event                   result
        0     put a, at revision 5    dropped
        1     put b, at revision 5    {"events": [put a, put b]}
        2     put a, at revision 6    {"events": [put a]}
    """
    history, arguments, results = log.history, log.details.arguments, log.details.results
    rows, values, replies = history.calls("watch"), history.values, get_replies(log)
    if not rows.any():
        return
    log.reject(rows & (history.outcome != OK), "the row of a watch is not an event")
    lacks_revision = (results.get("version", UNSET) == UNSET) | (not log.has_revisions)
    log.reject(rows & lacks_revision, "the event has no revision", "use {columns=mod_revision=...}")
    log.reject(rows & (not log.table.has("process")), "the event has no process", "use {columns=process=...}")
    # `read_change` has set `exists` if a column says whether the event is a put or a delete. Without that
    # column, the event's value shows it, provided that the log has values.
    is_untyped = rows & (results.get("exists", UNSET) == UNSET)
    if (replies[rows] == NIL).all():
        log.reject(is_untyped, "the event may be a put or a delete", "use {columns=change=...}")
    fields = Maps({**results, "key": history.key})
    is_put = results.get("exists", UNSET) == values.code(True)
    fields.add("value", is_untyped | (is_put & (replies != NIL)), replies)
    events = fields.encode(rows, values)

    has_prefix = log.mark_arguments("prefix")
    owner = "watch id" if "stream" in arguments else "process"
    log.guesses.append(
        Guess("watches", f"one for each {owner} and {'prefix' if has_prefix[rows].all() else 'key'}")
    )
    # The field `stream` is the id that distinguishes the watches of one process. It is 0 by default.
    arguments.add("stream", rows & ~log.mark_arguments("stream"), 0)
    _group_events(log, rows, events)


def _group_events(log: Log, rows: Mask, events: Codes) -> None:
    history, results, values = log.history, log.details.results, log.history.values
    # a watch is identified by its process, its argument, and its key unless it has a prefix
    selections = log.details.arguments.encode(rows, values)
    keys, revisions = np.where(log.mark_arguments("prefix"), NIL, history.key), results["version"]
    responses: dict[int, list[Any]] = {}  # by the row of the last event
    last_rows: dict[tuple[int, int, int], int] = {}
    for row in np.flatnonzero(rows).tolist():
        watch = (history.process[row], selections[row], keys[row])
        last, last_rows[watch] = last_rows.get(watch), row
        responses[row] = []
        if last is not None and revisions[last] == revisions[row]:
            responses[row] = responses.pop(last)
            log.details.dropped.append(last)
        responses[row].append(values.value(int(events[row])))
    events[list(responses)] = list(map(values.code, responses.values()))
    # The other result fields are inside the events, so they are removed from the operations.
    for name in results:
        results.add(name, rows, UNSET)
    results.add("events", rows, events)
