"""The built-in types whose parts are cells. Each class restates what `step` does to a few of the parts."""

from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import Any

from dscheck.consistency.linearizability.refutation.cells import Action, CellRelaxation, Step, find_cells
from dscheck.specifications.bank import account_name, parse_balances, parse_transfer
from dscheck.specifications.counter import CHANGES
from dscheck.specifications.equality import typed_key
from dscheck.specifications.numbers import is_number
from dscheck.specifications.specification import UNKNOWN, Call


class _Sums(CellRelaxation):
    def is_applicable(self) -> bool:
        """After any float, results need only be close to the sum. So none shows the sum exactly."""
        beginning = self.specification.beginning
        initial = (parse_balances(beginning) or {0: beginning}).values()
        return not any(isinstance(value, float) for value in (*initial, *self.history.values.atoms))


def _add(cell: int, amount: Any) -> Step:
    return Step(Action.ADD, cell, amount) if type(amount) is int else Step(Action.FORGET, cell)


def _observe(cell: int, value: Any) -> Iterator[Step]:
    if type(value) is int:
        yield Step(Action.IS, cell, value)


class CounterCells(_Sums):
    def list_names(self, call: Call) -> Sequence[Any]:
        return (None,)

    def list_steps(self, call: Call, names: Sequence[Any]) -> Iterator[Step]:
        if call.function in ("read", "get_and_add"):
            yield from _observe(0, 0 if call.result is None else call.result)
        if call.function != "read":
            amount = 1 if call.argument is None else call.argument
            yield _add(0, -amount if call.function == "dec" else amount)
        if call.function in ("add_and_get", *CHANGES):
            yield from _observe(0, call.result)


class AccountCells(_Sums):
    """The funds are not checked, which only allows more transfers."""

    noun = "account"

    def list_names(self, call: Call) -> Sequence[Any]:
        if call.function == "transfer":
            return parse_transfer(call.argument)[:2]
        return [account_name(name) for name in parse_balances(call.result) or ()]

    def list_steps(self, call: Call, names: Sequence[Any]) -> Iterator[Step]:
        if call.function == "read":
            balances = {
                account_name(name): value for name, value in (parse_balances(call.result) or {}).items()
            }
            for name, balance in balances.items():
                for cell in find_cells(names, name):
                    yield from _observe(cell, balance)
        elif call.function == "transfer" and call.result is not False:
            source, target, amount = parse_transfer(call.argument)
            yield from (_add(cell, -amount) for cell in find_cells(names, source))
            yield from (_add(cell, amount) for cell in find_cells(names, target))


class MembershipCells(CellRelaxation):
    """A cell says whether the set has one element."""

    noun = "element"

    def list_names(self, call: Call) -> Sequence[Any]:
        return () if call.function == "read" else (call.argument,)

    def list_steps(self, call: Call, names: Sequence[Any]) -> Iterator[Step]:
        if call.function == "read":
            if isinstance(call.result, tuple | frozenset | None):
                shown = set(map(typed_key, call.result or ()))
                yield from (
                    Step(Action.IS, cell, typed_key(name) in shown) for cell, name in enumerate(names)
                )
            return
        for cell in find_cells(names, call.argument):
            if isinstance(call.result, bool):
                yield Step(Action.IS, cell, not call.result if call.function == "add" else call.result)
            if call.function != "contains" and call.result is not False:
                yield Step(Action.SET, cell, call.function == "add")


class ScoreCells(CellRelaxation):
    """A cell has the score of one member of a sorted set, or None if it is absent."""

    noun = "member"

    def list_names(self, call: Call) -> Sequence[Any]:
        if call.function in ("zadd", "zincrby"):
            return (call.argument[0],)
        return () if call.function in ("zrange", "zrevrange", "zcard") else (call.argument,)

    def list_steps(self, call: Call, names: Sequence[Any]) -> Iterator[Step]:
        if call.function in ("zrange", "zrevrange"):
            yield from _list_range_steps(call, names)
        for member in self.list_names(call):
            for cell in find_cells(names, member):
                yield from _list_member_steps(call, cell)


def _list_member_steps(call: Call, cell: int) -> Iterator[Step]:
    absent, present = Step(Action.IS, cell, None), Step(Action.IS_NOT, cell, None)
    if call.function == "zrem":
        if call.result in (0, 1):
            yield present if call.result else absent
        yield Step(Action.SET, cell, None)
    elif call.function == "zadd" and len(call.argument) == 2 and is_number(call.argument[1]):
        if call.result in (0, 1):
            yield absent if call.result else present
        yield Step(Action.SET, cell, call.argument[1])
    elif call.function in ("zadd", "zincrby"):
        yield Step(Action.FORGET, cell)
    elif call.result is None:
        yield absent
    elif call.function == "zscore" and is_number(call.result):
        yield Step(Action.IS_CLOSE, cell, call.result)
    elif call.result is not UNKNOWN:
        yield present


def _list_range_steps(call: Call, names: Sequence[Any]) -> Iterator[Step]:
    """Only strings are followed here, since a range that shows 1 also matches the member True."""
    if not isinstance(call.result, tuple | None):
        return
    shown = [member for member in call.result or () if isinstance(member, str)]
    if call.function == "zrevrange":
        shown.reverse()
    for cell, name in enumerate(names):
        if name in shown:
            yield Step(Action.IS_NOT, cell, None)
        elif isinstance(name, str) and call.argument == (0, -1):
            yield Step(Action.IS, cell, None)
    for lower, higher in pairwise(cell for member in shown for cell in find_cells(names, member)):
        may_tie = names[lower].encode() < names[higher].encode()
        yield Step(Action.IS_AT_MOST if may_tie else Action.IS_BELOW, lower, higher)


class RegisterCells(CellRelaxation):
    """A cell is one key of a multi-register. Scans are not checked."""

    noun = "key"

    def list_names(self, call: Call) -> Sequence[Any]:
        steps = sorted(call.argument, key=lambda step: step[0] != "r")  # a wrong result is that of a read
        return [key for kind, key, _ in steps if kind != "scan"]

    def list_steps(self, call: Call, names: Sequence[Any]) -> Iterator[Step]:
        read_count = 0
        for kind, key, value in call.argument:
            for cell in find_cells(names, key):
                if kind == "w":
                    yield Step(Action.SET, cell, value)
                elif kind not in ("r", "scan"):
                    yield Step(Action.FORGET, cell)
                elif kind == "r" and call.result is not UNKNOWN:
                    yield Step(Action.IS, cell, call.result[read_count])
            read_count += kind in ("r", "scan")
