"""Registers: read/write, compare-and-set, and multi-register transactions.

For a register that holds 1, `step` returns:

    write(2)        2
    read() -> 1     1
    read() -> 2     REFUSED
"""

from collections.abc import Hashable
from typing import Any, ClassVar, Final

from dscheck.specifications.equality import TypedMap, same, sort_canonically, typed_key, typed_map
from dscheck.specifications.functions import (
    ArgumentKind,
    Effect,
    Function,
    ResultKind,
    Synonym,
    reader,
    writer,
)
from dscheck.specifications.numbers import is_number
from dscheck.specifications.specification import (
    REFUSED,
    UNKNOWN,
    Call,
    Specification,
    describe_bad_argument,
    format_literal,
)

CAS: Final = writer(
    "cas", "compare_and_set", "compare_and_swap", argument=ArgumentKind.OLD_AND_NEW, result=ResultKind.SUCCESS
)
SWAPS: Final = tuple(
    Synonym(name, result=ResultKind.VALUE_OR_NIL)
    for name in ("getset", "get_and_set", "get_and_put", "fetch_and_store", "swap", "exchange")
)
"""The names of a write that returns the previous value. `verify` checks it as a compare-and-set."""


class Register(Specification):
    """A read/write register. `read` returns the argument of the last `write`, or the initial value.

    On the command line, it is `--model register`.

    Args:
        initial: the value before the first write.
    """

    name = "register"
    declarations: ClassVar[tuple[Function, ...]] = (
        reader("read", "r", "get", "load", "fetch", "lookup", "find"),
        writer("write", "w", "set", "store", *SWAPS, blind=True),
    )
    none_is_a_state = True

    def __init__(self, initial: Hashable = None) -> None:
        self.beginning: Hashable = initial

    def initial(self) -> Hashable:
        return self.beginning

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "write":
            return call.argument
        return state if call.returned(state) else REFUSED


class CasRegister(Register):
    """A register with `read`, `write` and compare-and-set.

    `cas` takes (old, new). If the value is old, it becomes new and the result is True or None. Otherwise the
    result is False and nothing changes.

    On the command line, it is `--model cas-register`.

    Args:
        initial: the value before the first write.
    """

    name = "cas-register"
    declarations = (*Register.declarations, CAS)

    def step(self, state: Any, call: Call) -> Any:
        return compare_and_set(state, call) if call.function == "cas" else super().step(state, call)

    def validate_call(self, call: Call) -> str | None:
        return validate_cas(call)

    def is_pure(self, call: Call) -> bool:
        return call.function == "read" or (call.function == "cas" and call.result is False)


def compare_and_set(state: Any, call: Call) -> Any:
    """Return the value after a `cas`, or REFUSED. Any result but False counts as a success if it can be."""
    old, new = call.argument
    if not same(state, old):
        return state if call.returned(False) else REFUSED
    return REFUSED if call.result is False else new


def validate_cas(call: Call) -> str | None:
    is_pair = isinstance(call.argument, tuple) and len(call.argument) == 2
    return None if call.function != "cas" or is_pair else describe_bad_argument(call, "[old, new]")


class MultiRegister(Specification):
    """Several registers with atomic transactions.

    `txn` (or `read` or `write`) takes a list of (kind, key, value) steps, and returns the list of its reads'
    results. Each read sees the earlier steps, so `txn([("w", "x", 1), ("r", "x", None)])` returns [1].

    The kinds are "r", "w", "append" (to a list), "add" (to a set, read as a sorted list), "inc" (of a number)
    and "scan", which reads a map of all non-empty keys. A number that "inc" brings back to 0 reads as None,
    unless `initial` is 0.

    On the command line, it is `--model multi-register`.

    Args:
        initial: the value of a key that was never written.
    """

    name = "multi-register"
    declarations = tuple(
        Function(name, argument=ArgumentKind.STEPS, result=ResultKind.VALUE, effect=Effect.UPDATE)
        for name in ("txn", "read", "write")
    )
    keyed = False  # a transaction may span keys, so they cannot be checked separately

    def __init__(self, initial: Hashable = None) -> None:
        self.beginning = initial
        self.__empty = empty_value(initial)

    def initial(self) -> Hashable:
        return ()  # a sorted (key, value) for each key that was written

    def step(self, state: Any, call: Call) -> Any:
        registers = typed_map(state)
        read_count = 0
        for kind, key, value in call.argument:
            _, current = registers.get(typed_key(key), (key, self.beginning))
            if kind not in _READS:
                after = _apply_write(kind, current, value)
                if after is REFUSED:
                    return REFUSED
                # If "inc" gives 0, the key gets the form in which reads show an empty value.
                stored = after if kind == "w" or after else self.__empty
                registers[typed_key(key)] = key, stored
                continue
            expected = current if kind == "r" else _scan(registers)
            if call.result is not UNKNOWN and not same(call.result[read_count], expected):
                return REFUSED
            read_count += 1
        return sort_canonically(registers.values())

    def validate_call(self, call: Call) -> str | None:
        steps = call.argument if isinstance(call.argument, tuple) else None
        if steps is None or not all(map(_is_step, steps)):
            return describe_bad_argument(
                call, f"a list of [kind, key, value] with the kinds {', '.join(_KINDS)}"
            )
        for kind, _, value in steps:
            if kind == "inc" and type(value) is not int:
                return f"inc needs an integer, not {format_literal(value)}"
        reads = sum(kind in _READS for kind, _, _ in steps)
        result = call.result
        returned_steps = [step[:2] for step in result if _is_step(step)] if isinstance(result, tuple) else []
        if any(step[:2] in returned_steps for step in steps) and (reads or result != steps):
            return f"{call.function} returned steps: record only the values read, or the steps as `micro`"
        if result is UNKNOWN or not reads or (isinstance(result, tuple) and len(result) == reads):
            return None
        return f"{call.function} must return a list of its {reads} read values, not {format_literal(result)}"

    def is_pure(self, call: Call) -> bool:
        return all(kind in _READS for kind, _, _ in call.argument)

    def describe(self, state: Any) -> str:
        return ", ".join(f"{key} = {value!r}" for key, value in state) or "nothing written"


_READS: Final = ("r", "scan")
_KINDS: Final = (*_READS, "w", "append", "add", "inc")


def list_read_values(specification: MultiRegister, state: Any, call: Call) -> list[Any]:
    """Return what the reads of a transaction would return, if it wrote nothing."""
    registers = typed_map(state)
    return [
        registers.get(typed_key(key), (key, specification.beginning))[1] if kind == "r" else _scan(registers)
        for kind, key, _ in call.argument
        if kind in _READS
    ]


def _is_step(step: Any) -> bool:
    return isinstance(step, tuple) and len(step) == 3 and step[0] in _KINDS


def empty_value(initial: Any) -> Any:
    """Return how a read shows an empty list or set, or 0, for registers with this initial value.

    That is the initial value if it is itself empty or 0, and otherwise None.
    """
    return None if initial else initial


def _apply_write(kind: str, current: Any, value: Any) -> Any:
    """Return a register's value after an update; REFUSED if that does not apply to its type."""
    match kind:
        case "w":
            return value
        case "inc":
            return (current or 0) + value if not current or is_number(current) else REFUSED
    if current and not isinstance(current, tuple):
        return REFUSED
    elements = (*(current or ()), value)
    if kind == "append":
        return elements
    distinct = {typed_key(element): element for element in elements}
    return sort_canonically(distinct.values())


def _scan(registers: TypedMap) -> dict[Any, Any]:
    return {key: value for key, value in registers.values() if value not in (None, ())}
