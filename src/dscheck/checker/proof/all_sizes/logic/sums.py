"""The axioms of sums over a sort of unknown size. Each is true of finite sums.

For S, the sum of a(x), and T, the sum of b(x), over the same sort:

    all a(x) are 0                        S = 0
    all a(x) are at least 0               S is at least 0, and at least each a(x)
    S counts nodes                        S is at most their number N, and equals it just if it counts all
    a(x) <= b(x) for all x                S <= T
    a(x) = b(x) for all x but w           S - a(w) = T - b(w), where w is a term that a or b compares x with
    S and T count nodes, and S + T > N    some node is counted by both
"""

from collections.abc import Iterator
from itertools import combinations_with_replacement
from typing import Final

from dscheck.checker.proof.all_sizes.logic.smtlib import Script
from dscheck.checker.proof.all_sizes.logic.terms import (
    Op,
    Term,
    find_counted,
    in_order,
    list_subterms,
)

_MAX_PAIRED: Final = 16
"""Only this many sums get the axioms about pairs."""


class _Sum:
    """A sum whose free variables, unless they are constants of the script, have names with a prefix."""

    def __init__(self, script: Script, term: Term, prefix: str) -> None:
        self._script, self.term = script, term
        quantified = in_order(term.free - script.constants)
        self._names = {one: f"{prefix}{number}" for number, one in enumerate(quantified)}
        self.parameters = [f"({name} {script.write_sort(one.sort)})" for one, name in self._names.items()]
        self.total = script.write_instance(term, self._names)
        self.sort = term.args[0].sort
        is_count = find_counted(term) is not None
        self.most = script.write(self.sort.count) if is_count and self.sort.count else None
        """For a count of nodes: the number of all."""

    def write_summand(self, element: str) -> str:
        bound, body = self.term.args
        return self._script.write_instance(body, {**self._names, bound: element})

    def list_compared(self) -> Iterator[str]:
        bound, body = self.term.args
        for part in list_subterms([body]):
            if part.op is Op.EQ and bound in part.args:
                other = part.args[1] if part.args[0] is bound else part.args[0]
                if other.free <= self.term.free:
                    yield self._script.write_instance(other, self._names)


def add_sum_axioms(script: Script) -> None:
    """Call this once, after all terms are written."""
    for term in list(script.sums):
        one = _Sum(script, term, "a")
        _assert_all(script, one.parameters, list(_list_bounds(one)))
    for first, second in combinations_with_replacement(script.sums[:_MAX_PAIRED], 2):
        if first.args[0].sort is second.args[0].sort:
            left, right = _Sum(script, first, "a"), _Sum(script, second, "b")
            if first is not second or left.parameters:
                _assert_all(script, left.parameters + right.parameters, list(_list_relations(left, right)))


def _assert_all(script: Script, parameters: list[str], axioms: list[str]) -> None:
    for axiom in axioms:
        closed = f"(forall ({' '.join(parameters)}) {axiom})" if parameters else axiom
        script.lines.append(f"(assert {closed})")


def _list_bounds(one: _Sum) -> Iterator[str]:
    each, summand, total = f"forall ((x {one.sort.name}))", one.write_summand("x"), one.total
    yield f"(=> ({each} (= {summand} 0)) (= {total} 0))"
    yield f"(=> ({each} (>= {summand} 0)) (and (>= {total} 0) ({each} (>= {total} {summand}))))"
    if one.most is not None:
        yield f"(and (<= {total} {one.most}) (= (= {total} {one.most}) ({each} (= {summand} 1))))"


def _list_relations(left: _Sum, right: _Sum) -> Iterator[str]:
    binding = f"((x {left.sort.name}))"
    a, b = left.write_summand("x"), right.write_summand("x")
    yield f"(=> (forall {binding} (<= {a} {b})) (<= {left.total} {right.total}))"
    yield f"(=> (forall {binding} (>= {a} {b})) (>= {left.total} {right.total}))"
    for changed in dict.fromkeys([*left.list_compared(), *right.list_compared()]):
        rests = [f"(- {one.total} {one.write_summand(changed)})" for one in (left, right)]
        yield f"(=> (forall {binding} (or (= x {changed}) (= {a} {b}))) (= {rests[0]} {rests[1]}))"
    if left.most is not None and right.most is not None:
        overlap = f"(exists {binding} (and (= {a} 1) (= {b} 1)))"
        yield f"(=> (> (+ {left.total} {right.total}) {left.most}) {overlap})"
