"""Convert a history into Jepsen's events, for the EDN and JSON writers.

Each operation becomes two events. The fields of `write(5)` by process 0 are, in EDN:

    :type :invoke, :f :write, :value 5, :process 0, :index 0
    :type :ok, :f :write, :value 5, :process 0, :index 1

There is only one `value`, for both the argument and the result, and an update repeats its argument. Some
histories would therefore be read back differently; `_check_representable` refuses those.
"""

from collections.abc import Callable, Iterator
from typing import Any

import numpy as np

from dscheck.histories.errors import HistoryError
from dscheck.histories.faults import get_stop_action
from dscheck.histories.formats.jepsen import final_marks
from dscheck.histories.formats.log_entries import BEGIN, END, INVOKE, iter_log_entries
from dscheck.histories.function_table import FUNCTION_TABLE
from dscheck.histories.history import ADD, INFO, MICRO_KINDS, OK, READ, SCAN, Event, History
from dscheck.histories.keyed_triples import has_keyed_triples
from dscheck.histories.not_found import ERROR, mark_not_found
from dscheck.histories.simultaneous_calls import pair_neighbours
from dscheck.histories.values import NIL

Fields = dict[str, str]
"""The name and the encoded value of each field of one event."""
Encode = Callable[[Any], str]


def iter_jepsen_operations(history: History, encode: Encode, keyword: Encode) -> Iterator[Fields]:
    """Yield the fields of each event: type, f, value, process, time and index.

    Args:
        encode: formats a value.
        keyword: formats a name, such as a type or a function: as `:ok` in EDN, and as `"ok"` in JSON.

    Raises:
        HistoryError: the history cannot be represented.
    """
    _check_representable(history)
    # A failed read whose error may mean "not found" keeps it, since it may be the evidence of a lost write.
    index, not_found = 0, mark_not_found(history)
    for phase, row, time in iter_log_entries(history):
        if phase in (BEGIN, END):
            entries = _encode_fault(history.events[row], phase, encode, keyword)
        else:
            entries = [_encode_operation(history, row, phase, encode, keyword)]
            if phase != INVOKE and not_found[row]:
                entries[0]["error"] = keyword(ERROR)
        for fields in entries:
            if time is not None:
                fields["time"] = str(time)
            is_marked = phase == INVOKE and history.final is not None and history.final[row]
            yield fields | {"index": str(index)} | (final_marks.FIELDS if is_marked else {})
            index += 1


def _encode_operation(history: History, row: int, phase: str, encode: Encode, keyword: Encode) -> Fields:
    value = history.values.value
    key = {} if history.key[row] == NIL else {"key": encode(value(int(history.key[row])))}
    extra = {} if history.extra is None else value(int(history.extra[row])) or {}
    return {
        "type": keyword(phase),
        "f": keyword(history.functions[history.function[row]]),
        **key,
        "value": _encode_value(history, row, phase, encode, keyword),
        "process": encode(value(int(history.process[row]))),
        **{name: encode(entry) for name, entry in extra.items()},
    }


def _encode_value(history: History, row: int, phase: str, encode: Encode, keyword: Encode) -> str:
    """Encode the argument or, for an ok, the result. An update without a result repeats its argument."""
    if history.micro is not None and history.micro.offsets[row] < history.micro.offsets[row + 1]:
        return _encode_micro(history, row, phase, encode, keyword)
    argument = history.values.value(int(history.argument[row]))
    if phase == "ok":
        result = history.values.value(int(history.result[row]))
        # A reader drops the result of a function such as `write` if it equals the argument. It never drops a
        # Boolean, so a repeated Boolean would be read back as a result.
        is_echoing = history.functions[history.function[row]] in FUNCTION_TABLE.echoing
        repeats = result is None and is_echoing and not isinstance(argument, bool)
        return encode(argument if repeats else result)
    return encode(argument)


def _encode_micro(history: History, row: int, phase: str, encode: Encode, keyword: Encode) -> str:
    """The invocation of a successful transaction has nil for the values read."""
    micro, value = history.micro, history.values.value
    assert micro is not None
    separator = " " if keyword("r") == ":r" else ","
    parts = []
    for step in range(micro.offsets[row], micro.offsets[row + 1]):
        kind = int(micro.kind[step])
        is_known = phase != INVOKE or history.outcome[row] != OK or kind not in (READ, SCAN)
        step_value = value(int(micro.value[step])) if is_known else None
        items = (keyword(MICRO_KINDS[kind]), encode(value(int(micro.key[step]))), encode(step_value))
        parts.append(f"[{separator.join(items)}]")
    return f"[{separator.join(parts)}]"


def _encode_fault(event: Event, phase: str, encode: Encode, keyword: Encode) -> list[Fields]:
    """Encode the beginning or the end of a fault as events of the nemesis.

    The nemesis logs each action twice: when it starts, and when it ends. Some faults have a stop action, as
    `partition` has `heal`. Both actions are then instantaneous, so each end of the fault gets two events. Any
    other fault is a single action that lasts as long as the fault, so each end gets one.
    """
    stop = get_stop_action(event.name)
    name = event.name if phase == BEGIN or stop is None else stop
    fields = {"type": keyword("info"), "f": keyword(name), "value": encode(event.detail or None)}
    fields |= {"process": keyword("nemesis")}
    return [fields] if stop is None else [fields, dict(fields)]


def _check_representable(history: History) -> None:
    problem = ""
    if not history.ordered_in_time:
        problem = "the operations have no real-time order, which Jepsen's formats require"
    if history.begin_stamp is not None:
        problem = "the transactions have database timestamps, which Jepsen's formats lack"
    if _has_touching_calls(history):
        problem = "a process invokes an operation in the same nanosecond in which its previous one returned"
    has_read_arguments = (history.argument[history.calls(*FUNCTION_TABLE.jepsen_reads)] != NIL).any()
    if has_read_arguments and not has_keyed_triples(history):
        problem = f"Jepsen's formats allow no argument for {', '.join(FUNCTION_TABLE.jepsen_reads)}"
    if _has_results_like_echoes(history):
        problem = "a result equals its argument, which Jepsen's formats would read as no result"
    if _has_lists_like_sets(history):
        problem = "a key with an add is read as a list, which Jepsen's formats would read as a set"
    predicates = set() if (micro := history.micro) is None else set(micro.key[micro.kind == SCAN].tolist())
    if predicates and predicates & {history.values.find(True), history.values.find("true")}:
        problem = "a predicate is named true, which in Jepsen's formats matches every key"
    if problem:
        raise HistoryError(problem, file=history.name, fix="write it as jsonl")


def _has_touching_calls(history: History) -> bool:
    """Return whether a call is invoked at the very time at which its process's previous one returns.

    Invocations come first at equal times, so the written process would have two calls in progress.
    """
    before, after = pair_neighbours(history.process, np.arange(len(history)))
    is_determinate = history.outcome[before] != INFO
    return bool((is_determinate & (history.returned[before] > history.invoked[after])).any())


def _has_results_like_echoes(history: History) -> bool:
    """Return whether an update returns its argument, which a reader would drop unless it is a Boolean."""
    is_update = history.calls(*FUNCTION_TABLE.echoing) & (history.outcome == OK)
    repeats = is_update & (history.result == history.argument) & (history.result != NIL)
    codes = np.unique(history.result[repeats]).tolist()
    return any(not isinstance(history.values.value(code), bool) for code in codes)


def _has_lists_like_sets(history: History) -> bool:
    """Return whether a transaction reads a list that the engine's Jepsen reader would convert to a set.

    It does that to a list without duplicates, if some transaction has an `add` on the same key.
    """
    if (micro := history.micro) is None:
        return False
    reads = (micro.kind == READ) & np.isin(micro.key, micro.key[micro.kind == ADD])
    codes, values = np.unique(micro.value[reads]).tolist(), history.values
    lists = (values.item_codes(code) for code in codes if isinstance(values.value(code), tuple))
    return any(len(set(items)) == len(items) for items in lists)
