"""Split the state of a history into cells, each of which is either a register or a sum.

The check for lost writes then needs only two rules, whatever the data type. A register must end with the
value of a write that no acknowledged write followed. A sum must end with the total of its acknowledged
writes and some of those that timed out. For example:

    calls                                     cell                    its writes     its reads
    write(1), read() -> 1                     register                1              1
    add(a), add(b), read() -> [a]             register "a is there"   True           True
                                              register "b is there"   True           False
    inc(2), dec(1), read() -> 1               sum                     +2, -1         1

The balance of an account, the total of its payments, and the number of copies of an element that is appended
twice are sums too, and a string is the sum of its texts. The writes of an indeterminate call are kept. An
acknowledged call with the result False, such as a refused transfer, wrote nothing.
"""

from bisect import bisect_left, insort
from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from operator import attrgetter
from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.common.formatting import join_with_and, with_article
from dscheck.consistency.definitions.register_functions import CAS, OVERWRITES, READS
from dscheck.consistency.operation_formatting import format_value
from dscheck.histories.history import ALL, FAIL, MICRO_KINDS, OK, READ, SCAN, WRITE, History
from dscheck.histories.values import NIL
from dscheck.specifications.bank import account_name, parse_balances, parse_transfer
from dscheck.specifications.counter import CHANGES
from dscheck.specifications.equality import typed_key
from dscheck.specifications.functions import Effect
from dscheck.specifications.key_value import ABSENT
from dscheck.specifications.meanings import declared_functions
from dscheck.specifications.versioned_kv.calls import expand_argument, expand_result, is_conditional

UNSEEN: Final = object()
"""The value of a read or write that shows a key to exist, but not what it holds."""
ABSENT_VERSION: Final = "0"
"""The version that a condition may use for an absent key."""


class Access(NamedTuple):
    row: int
    value: Any
    """What was read or written; for a write to a sum, the amount."""
    is_optional: bool = False
    """Whether it should have changed nothing: a removal that found nothing, or a repeated payment."""
    shows: tuple[Any, ...] = ()
    """The values that an acknowledged write shows the cell to have had: for a sum, by its result; for a
    register, the one that a `cas` replaced, or had to find if it is indeterminate."""
    attempts: tuple[int, ...] = ()
    """The rows of earlier calls that timed out, and may have made this write."""
    version: str | None = None
    """The version of the value, if the call returned it. It is text, since a log may have both 7 and "7"."""
    if_version: str | None = None
    if_present: bool = False


def identify(value: object) -> Hashable:
    """Return a key that is equal for the same values of accesses."""
    return value if value is UNSEEN else typed_key(value)


@dataclass(slots=True)
class Cell:
    """The accesses to one cell, in the order of their history rows."""

    key: Any
    initial: Any
    is_sum: bool = False
    element: tuple[Any, ...] = ()
    """`(x,)` if the cell stands for the element x of the collection `key`; otherwise empty."""
    writes: list[Access] = field(default_factory=list)
    """The writes that did not fail."""
    reads: list[Access] = field(default_factory=list)
    """The successful reads. Of a collection or an account, only the final ones."""
    name: str = ""
    """What messages call a sum, if its key does not say that."""


class _Step(NamedTuple):
    """A call that did not fail, or one micro-operation of such a transaction."""

    row: int
    function: str
    key: Any
    argument: Any
    result: Any
    is_ok: bool
    is_final: bool


class _NotUnderstoodError(Exception):
    """A call may change the state in a way that the cells do not describe."""


class Cells(NamedTuple):
    cells: list[Cell]
    obstacle: str = ""
    """Why some or all of the data has no cells; empty if all has."""


def has_cells(history: History, datatype: str) -> bool:
    """Return whether the data type has a read of all its data."""
    return history.micro is not None or datatype in _SPLITTERS


def list_cells(history: History, datatype: str) -> Cells:
    """Return the cells of a history whose final reads are marked.

    A key has none if one of its calls does not fit them. Such a call might explain a missing write, so no
    loss could be proved.
    """
    split = _SPLITTERS.get(datatype) if history.micro is None else _split_by_functions
    if split is None:
        return Cells([], f"{with_article(datatype)} has no read of all its data")
    skips_early_reads = datatype in ("append-list", "list-append", "set", "sorted-set", "bank")
    if history.micro is not None and WRITE in history.micro.kinds:  # some keys are registers
        skips_early_reads = False
    steps = _iter_steps(history, skips_early_reads=skips_early_reads)
    cells, obstacle = list[Cell](), ""
    for group in [list(steps)] if split in (_split_bank, _split_store) else _group_by_key(steps):
        try:
            cells += list(split(group, history.metadata.initial))
        except _NotUnderstoodError:
            calls = join_with_and(list(dict.fromkeys(step.function for step in group)))
            obstacle = obstacle or f"the final value does not follow from these calls of {calls}"
    return Cells(cells, obstacle)


def _iter_steps(history: History, *, skips_early_reads: bool) -> Iterator[_Step]:
    """Yield the successful reads, and the other steps unless they failed.

    With `skips_early_reads`, the only reads are the final ones. That saves decoding the long results of reads
    of whole collections.
    """
    assert history.final is not None
    micro, decode = history.micro, history.values.value
    columns: tuple[npt.NDArray[Any], ...]
    if micro is None:
        rows, names = np.arange(len(history)), history.functions
        columns = (history.function, history.key, history.argument, history.result)
    else:
        # A micro-operation has one value: a write's argument, or a read's result.
        rows, names = micro.owners(), MICRO_KINDS
        results = np.where(np.isin(micro.kind, (READ, SCAN)), micro.value, NIL)
        columns = (micro.kind, micro.key, micro.value, results)
    arrays: tuple[Any, ...] = (rows, history.outcome[rows], history.final[rows], *columns)
    lists = [array.tolist() for array in arrays]
    for row, outcome, is_final, number, key, argument, result in zip(*lists, strict=True):
        function = names[number]
        is_read = function in _READS or function == _SCAN
        if outcome == FAIL or (is_read and (outcome != OK or (skips_early_reads and not is_final))):
            continue
        yield _Step(row, function, decode(key), decode(argument), decode(result), outcome == OK, is_final)


def _group_by_key(steps: Iterable[_Step]) -> Iterable[list[_Step]]:
    """A final scan reads the keys that it returned, or with ALL every key."""
    groups, scans = defaultdict(list), []
    for step in steps:
        if step.function != _SCAN:
            groups[typed_key(step.key)].append(step)
        elif step.is_final and isinstance(step.result, Mapping | None):
            scans.append(step)
    for scan in scans:
        found = {typed_key(key): value for key, value in (scan.result or {}).items()}
        for name, group in groups.items():
            if name in found or scan.key == ALL:
                read = scan._replace(function=MICRO_KINDS[READ], key=group[0].key, result=found.get(name))
                insort(group, read, key=attrgetter("row"))
    return groups.values()


def _split_by_functions(steps: Sequence[_Step], initial: Any) -> Iterator[Cell]:
    functions = {step.function for step in steps}
    if functions & {"append", "add"}:
        return _split_collection(steps, initial)
    return _split_counter(steps, initial) if "inc" in functions else _split_register(steps, initial)


def _split_register(steps: Sequence[_Step], initial: Any) -> Iterator[Cell]:
    cell = Cell(steps[0].key, initial)
    for step in steps:
        if step.function in READS:
            cell.reads.append(Access(step.row, step.result))
        elif step.function == CAS:
            if step.result is not False:
                cell.writes.append(Access(step.row, step.argument[1], shows=(step.argument[0],)))
        elif step.function in OVERWRITES:
            value = None if step.function == "delete" else step.argument
            cell.writes.append(Access(step.row, value, _removes_nothing(step)))
        else:
            raise _NotUnderstoodError
    yield cell


def _split_entry(steps: Sequence[_Step], initial: Any) -> Iterator[Cell]:
    """Split a key of a key-value store: a register, for which "" is nil, or a string that only grows."""
    if all(step.function != "append" for step in steps):
        [cell] = _split_register(steps, None if initial == "" else initial)
        for accesses in (cell.reads, cell.writes):
            accesses[:] = (one._replace(value=None) if one.value == "" else one for one in accesses)
        cell.writes[:] = (one._replace(shows=(None,)) if one.shows == ("",) else one for one in cell.writes)
        yield cell
        return
    reads = [
        Access(step.row, step.result or "") for step in steps if step.function in READS and step.is_final
    ]
    is_text = all(isinstance(text, str) for text in (initial or "", *(read.value for read in reads)))
    if not is_text or any(step.function not in (*READS, "append") for step in steps):
        raise _NotUnderstoodError
    appends = defaultdict(list)
    for step in steps:
        if step.function == "append" and step.argument:
            appends[step.argument].append(step)
    for text, group in appends.items():
        counts = [Access(read.row, read.value.count(text)) for read in reads]
        yield _build_element(group, text, (initial or "").count(text), counts)
    # A lost "1" still occurs in "12", so the whole string is a cell too.
    if writes := sorted(Access(step.row, text) for text, group in appends.items() for step in group):
        yield Cell(steps[0].key, initial or "", is_sum=True, writes=writes, reads=reads)


def _split_collection(steps: Sequence[_Step], initial: Any) -> Iterator[Cell]:
    """The order of the elements is ignored here, since the checks of the consistency levels cover it."""
    if not isinstance(initial or (), tuple | frozenset | Mapping):
        raise _NotUnderstoodError
    changes, probes, elements = defaultdict(list), defaultdict(list), {}
    for step in steps:
        if step.function in ("contains", "zscore") and step.is_final:
            is_present = bool(step.result) if step.function == "contains" else step.result is not None
            probes[typed_key(step.argument)].append(Access(step.row, int(is_present)))
        if step.function in _READS:
            continue
        if step.function not in (*_ADDS, *_REMOVALS):
            raise _NotUnderstoodError
        element = step.argument
        if step.function in ("zadd", "zincrby"):  # each adds the member if it is missing, unless it has XX
            if not isinstance(step.argument, tuple) or not step.argument:
                raise _NotUnderstoodError
            element = step.argument[0]
            if any(str(option).upper() == "XX" for option in step.argument[2:]):
                continue
        changes[name := typed_key(element)].append(step)
        elements[name] = element
    reads = [
        (read.row, Counter(map(typed_key, read.result or ()))) for read in filter(_reads_all_elements, steps)
    ]
    initial_counts = Counter(map(typed_key, initial or ()))
    for name, group in changes.items():
        counts = [*(Access(row, present[name]) for row, present in reads), *probes[name]]
        yield _build_element(group, elements[name], initial_counts[name], counts)


def _build_element(changes: Sequence[_Step], element: Any, initial: int, counts: list[Access]) -> Cell:
    """Return the register of whether an element is there, or for a list the sum of its several copies."""
    key = changes[0].key
    if changes[0].function == "append" and len(changes) + initial > 1:
        copies = [Access(row, count) for row, count in Counter(step.row for step in changes).items()]
        return Cell(key, initial, True, (element,), copies, counts)
    writes = [Access(step.row, step.function in _ADDS, _removes_nothing(step)) for step in changes]
    reads = [Access(read.row, read.value > 0) for read in counts]
    return Cell(key, initial > 0, False, (element,), writes, reads)


def _removes_nothing(step: _Step) -> bool:
    return step.function in (*_REMOVALS, "delete") and step.result in (False, ABSENT)  # 0 equals False


def _reads_all_elements(step: _Step) -> bool:
    is_whole = step.function in READS or (step.function == "zrange" and step.argument == (0, -1))
    return step.is_final and is_whole and isinstance(step.result, tuple | frozenset | None)


def _split_counter(steps: Sequence[_Step], initial: Any) -> Iterator[Cell]:
    cell = _start_sum(steps, initial)
    for step in steps:
        if step.function in _UPDATES:
            amount = _require_integer(1 if step.argument is None else step.argument)
            amount = -amount if step.function == "dec" else amount
            shows = _list_shown_values(step, amount) if type(step.result) is int else ()
            cell.writes.append(Access(step.row, amount, False, shows))
        elif step.function not in READS:
            raise _NotUnderstoodError
    yield cell


def _list_shown_values(step: _Step, amount: int) -> tuple[int, ...]:
    """The result of `add`, `inc` or `dec` may be the value before or after it, so it shows only itself."""
    if step.function in CHANGES:
        return (step.result,)
    return step.result, step.result + (amount if step.function == "get_and_add" else -amount)


def _split_payments(steps: Sequence[_Step], initial: Any) -> Iterator[Cell]:
    """Make a sum of the payments of a key.

    A call is `pay(id, amount)`, and a client may repeat it with the same id. Each id counts once. Suppose
    that a call timed out, and that its repetition was acknowledged. The one write then has the row of the
    repetition, so that the sum must include it. The other calls are optional writes, since weak isolation may
    let them pay again. An id with two different amounts does not fit a sum.
    """
    payments = defaultdict(list)
    for step in steps:
        if step.function == "pay" and step.result is not False:
            payments[typed_key(step.argument[0])].append(step)
    cell = _start_sum(steps, initial)
    for calls in payments.values():
        amount = _require_integer(calls[0].argument[1])
        if any(call.argument[1] != amount for call in calls):
            raise _NotUnderstoodError
        paying = next((call for call in calls if call.is_ok), calls[0])
        attempts = tuple(call.row for call in calls if call.row < paying.row)
        cell.writes.append(Access(paying.row, amount, attempts=attempts))
        cell.writes += [Access(call.row, amount, is_optional=True) for call in calls if call is not paying]
    cell.writes.sort()
    yield cell


def _start_sum(steps: Sequence[_Step], initial: Any) -> Cell:
    reads = [Access(step.row, _require_integer(step.result or 0)) for step in steps if step.function in READS]
    return Cell(steps[0].key, _require_integer(initial or 0), is_sum=True, reads=reads)


def _split_bank(steps: Iterable[_Step], initial: Any) -> Iterator[Cell]:
    cells = {
        account_name(account): Cell(
            account, _require_integer(balance), is_sum=True, name=f"account {format_value(account)}"
        )
        for account, balance in (parse_balances(initial) or {}).items()
    }
    if not cells:
        raise _NotUnderstoodError
    for step in steps:
        if step.function == "transfer" and step.result is not False:
            source, target, amount = parse_transfer(step.argument)
            if step.key is not None or source not in cells or target not in cells:
                raise _NotUnderstoodError
            cells[source].writes.append(Access(step.row, -_require_integer(amount)))
            cells[target].writes.append(Access(step.row, amount))
        elif step.is_final:
            for account, balance in (parse_balances(step.result) or {}).items():
                if cell := cells.get(account_name(account)):
                    cell.reads.append(Access(step.row, _require_integer(balance)))
    yield from cells.values()


def _require_integer(value: Any) -> int:
    if type(value) is not int:
        raise _NotUnderstoodError
    return value


def _split_store(steps: Iterable[_Step], initial: Any) -> Iterator[Cell]:
    """Split a key-value store with versions into one register for each key, which is None if it is absent.

    That requires string keys, no initial content, and that a key changes only by its own puts and deletes.
    The calls are treated as follows:

        get                              a read
        put, cas, delete                 a write, unless the result says that the store refused it
        range (a listing)                if it is final, a read of the keys that it covers; else skipped
        watch, or a call with `at`       skipped: it changes no key, and need not show the current values
        a `ttl` or `lease`               does not fit: the key may expire, and so be absent without a loss
        "succeeded": "unknown"           does not fit: the call was acknowledged, but may not have written
        any other function               does not fit
    """
    cells: dict[str, Cell] = {}
    listings, final_rows = [], set()
    for step in steps:
        if step.is_final:
            final_rows.add(step.row)
        argument = expand_argument(step.function, step.argument, step.key)
        if step.function == "watch" or "at" in argument:
            continue
        result = expand_result(step.function, step.result)
        if step.function == "range":
            if step.is_final:
                listings.append((step._replace(result=result), argument))
            continue
        key = argument.get("key")
        is_plain = step.function in ("get", "put", "cas", "delete") and argument.keys().isdisjoint(
            ("ttl", "lease")
        )
        if not (is_plain and isinstance(key, str) and isinstance(result, Mapping)) or initial is not None:
            raise _NotUnderstoodError
        cell = cells.setdefault(key, Cell(key, None))
        if step.function == "get":
            cell.reads.append(_read_entry(step.row, result))
        elif step.function == "delete" and (result.get("count") == 0 or step.result is False):
            if not is_conditional(argument):  # otherwise it was refused
                cell.writes.append(Access(step.row, None, is_optional=True))
        elif result.get("succeeded", True) is True and "error" not in result:
            cell.writes.append(_write_entry(step, argument, result))
        elif result.get("succeeded") == "unknown":
            raise _NotUnderstoodError
    keys = sorted(cells)
    # A final listing reads each key in its range, including those that it lacks.
    for step, selection in listings:
        for key in _list_absent_keys(step.result, selection, keys):
            cells[key].reads.append(Access(step.row, None))
        for entry in step.result["entries"]:
            if "value" in entry and entry["key"] in cells:
                cells[entry["key"]].reads.append(_read_entry(step.row, entry))
    for cell in cells.values():
        _show_replaced_values(cell)
        final_values = [read.value for read in cell.reads if read.row in final_rows]
        is_unseen = bool(final_values) and all(value is UNSEEN for value in final_values)
        if is_unseen or any(write.value is UNSEEN for write in cell.writes):  # only existence can be compared
            for accesses in (cell.reads, cell.writes):
                accesses[:] = (
                    one._replace(value=None if one.value is None else UNSEEN, shows=()) for one in accesses
                )
        yield cell


def _show_replaced_values(cell: Cell) -> None:
    """If every put returned its version, `if_version` shows a value just as `if_value` does."""
    puts = [write for write in cell.writes if write.value is not None]
    if any(write.version is None for write in puts):
        return
    values = defaultdict(list)
    for write in puts:
        values[write.version].append(write.value)
    for index, write in enumerate(cell.writes):
        if not write.shows and write.if_version != ABSENT_VERSION and len(values[write.if_version]) == 1:
            cell.writes[index] = write._replace(shows=(values[write.if_version][0],))


def _write_entry(step: _Step, argument: Mapping[str, Any], result: Mapping[str, Any]) -> Access:
    return Access(
        step.row,
        None if step.function == "delete" else argument.get("value", UNSEEN),
        shows=_list_expected(argument),
        version=_format_version(result.get("version")),
        if_version=_format_version(argument.get("if_version")),
        if_present=bool(argument.get("if_present")),
    )


def _list_expected(argument: Mapping[str, Any]) -> tuple[Any, ...]:
    """Return the value that a conditional write replaces, if its condition names that."""
    if argument.get("if_absent"):
        return (None,)
    return (argument["if_value"],) if "if_value" in argument else ()


def _read_entry(row: int, entry: Mapping[str, Any]) -> Access:
    value = entry.get("value", None if entry.get("exists") is False else UNSEEN)
    return Access(row, value, version=_format_version(entry.get("version")))


def _format_version(version: object) -> str | None:
    return None if version is None else str(version)


def _list_absent_keys(page: Any, selection: Mapping[str, Any], keys: list[str]) -> Iterator[str]:
    """Yield those of the sorted keys that one page of a listing would have if they existed.

    The listing's argument, `selection`, may have a `prefix`, a `start`, an exclusive `end` and a `limit`.
    Suppose that the keys are a, b, c and d, and that a listing with the limit 2 returned a and c. Then b is
    absent. But d may be on the next page, unless the result says that there is no `more`.
    """
    entries = page.get("entries") if isinstance(page, Mapping) else None
    if entries is None or not all(isinstance(entry, Mapping) for entry in entries):
        raise _NotUnderstoodError
    if not selection.keys().isdisjoint(("key", "keys")):
        raise _NotUnderstoodError
    listed, prefix = {entry["key"] for entry in entries}, selection.get("prefix") or ""
    end, is_full = selection.get("end"), 0 < (selection.get("limit") or 0) <= len(entries)
    if page.get("more", is_full):
        end = max(listed, default="")
    for index in range(bisect_left(keys, max(prefix, selection.get("start") or "")), len(keys)):
        if not keys[index].startswith(prefix) or (end is not None and keys[index] >= end):
            return
        if keys[index] not in listed:
            yield keys[index]


def _list_functions(effect: Effect, *datatypes: str) -> frozenset[str]:
    declared = (function for datatype in datatypes for function in declared_functions(datatype).values())
    return frozenset(function.name for function in declared if function.effect is effect)


_ADDS: Final = _list_functions(Effect.WRITE, "append-list", "set", "sorted-set")
_UPDATES: Final = _list_functions(Effect.WRITE, "counter")
_SCAN: Final = MICRO_KINDS[SCAN]
_REMOVALS: Final = _list_functions(Effect.REMOVE, "set", "sorted-set")
_READS: Final = READS | _list_functions(Effect.READ, "set", "sorted-set", "versioned-kv")
"""The reads of all types that have cells. `READS` has only those that return a whole value."""
_SPLITTERS: Final[Mapping[str, Callable[[Sequence[_Step], Any], Iterable[Cell]]]] = {
    **dict.fromkeys(("register", "cas-register"), _split_register),
    **dict.fromkeys(("append-list", "set", "sorted-set"), _split_collection),
    **dict.fromkeys(("rw-register", "list-append"), _split_by_functions),
    "kv": _split_entry,
    "counter": _split_counter,
    "payments": _split_payments,
    "bank": _split_bank,
    "versioned-kv": _split_store,
}
"""Each gets the steps of one key, except that those of a bank and of a versioned store get all."""
