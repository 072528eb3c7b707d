"""Writes terms as SMT-LIB.

A sort with a known size is an enumeration, and its binders are expanded. Any other sort is uninterpreted.
Positions, majorities and sums then become symbols with axioms. Each axiom is true in every finite instance,
so a script that is unsatisfiable has no model of any size:

    index       injective, and below the number of nodes
    majority    all members of some quorum, and any two quorums intersect (Padon et al., 2017)
    pick        a witness
    sum         see sums.py
"""

from collections.abc import Hashable, Iterable, Mapping, Sequence
from typing import NamedTuple

from dscheck.checker.proof.all_sizes.logic.terms import (
    BINDERS,
    BOOL,
    INT,
    Op,
    Sort,
    SortKind,
    Term,
    in_order,
)

_MAX_INLINE_LENGTH = 90
"""A longer term gets a definition, so that sharing is kept."""


class Signature(NamedTuple):
    arguments: tuple[Sort, ...]
    result: Sort


def format_int(value: int) -> str:
    return str(value) if value >= 0 else f"(- {-value})"


def format_call(name: str, arguments: Iterable[str]) -> str:
    joined = " ".join(arguments)
    return f"({name} {joined})" if joined else name


class Script:
    """Collects the declarations, definitions and axioms that the written terms need."""

    def __init__(
        self, sizes: Mapping[Sort, int] | None = None, ints: range | None = None, *, is_dense: bool = False
    ) -> None:
        """With `ints`, binders range over these integers only, which is unsound but finds examples.

        `is_dense` adds the axiom that each position has a node, which can make a solver diverge.
        """
        self._sizes, self._ints, self._is_dense = sizes or {}, ints, is_dense
        self.lines: list[str] = []
        self.symbols: dict[str, Signature] = {}
        self.constants: set[Term] = set()
        """The variables that are declared as constants."""
        self.sums: list[Term] = []
        """The sums that are not expanded."""
        self._added: set[Hashable] = set()
        self._texts: dict[Term, str] = {}

    def take_lines(self) -> list[str]:
        lines, self.lines = self.lines, []
        return lines

    def _is_new(self, key: Hashable) -> bool:
        is_new = key not in self._added
        self._added.add(key)
        return is_new

    # -- sorts

    def _find_size(self, sort: Sort) -> int | None:
        return sort.size or self._sizes.get(sort)

    def write_sort(self, sort: Sort) -> str:
        if sort.members and (width := self._find_size(sort.members)):
            return f"(_ BitVec {width})"
        if sort not in (INT, BOOL) and self._is_new(sort):
            if elements := self.list_elements(sort):
                constructors = " ".join(f"({one})" for one in elements)
                self.lines.append(f"(declare-datatypes (({sort.name} 0)) (({constructors})))")
            else:
                self.lines.append(f"(declare-sort {sort.name} 0)")
        return sort.name

    def list_elements(self, sort: Sort) -> list[str]:
        """Return nothing for a sort that is not enumerated."""
        if sort is INT:
            return list(map(format_int, self._ints or ()))
        if sort is BOOL:
            return ["false", "true"]
        if sort.members:
            width = self._find_size(sort.members)
            return [f"(_ bv{bits} {width})" for bits in range(2**width)] if width else []
        return [f"{sort.name}.{position}" for position in range(self._find_size(sort) or 0)]

    # -- declarations

    def _declare(self, name: str, arguments: Sequence[Sort], result: Sort) -> str:
        if self._is_new(name):
            sorts = " ".join(map(self.write_sort, arguments))
            self.lines.append(f"(declare-fun {name} ({sorts}) {self.write_sort(result)})")
        return name

    def write_parameters(self, variables: Iterable[Term]) -> str:
        return " ".join(f"({self.write(one)} {self.write_sort(one.sort)})" for one in variables)

    def _define(self, name: str, term: Term, body: str) -> None:
        if self._is_new(name):
            parameters = self.write_parameters(in_order(term.free))
            self.lines.append(f"(define-fun {name} ({parameters}) {self.write_sort(term.sort)} {body})")

    def _add_axiom(self, term: Term, text: str) -> None:
        if term.free:
            text = f"(forall ({self.write_parameters(in_order(term.free))}) {text})"
        self.lines.append(f"(assert {text})")

    # -- terms

    def write_closed(self, term: Term) -> str:
        """Write a term, and declare its free variables as constants."""
        for one in in_order(term.free):
            self._declare(self.write(one), (), one.sort)
            self.constants.add(one)
        return self.write(term)

    def write(self, term: Term) -> str:
        if (text := self._texts.get(term)) is None:
            text = self._write_new(term)
            if len(text) > _MAX_INLINE_LENGTH:
                self._define(f"t{term.number}", term, text)
                text = format_call(f"t{term.number}", map(self.write, in_order(term.free)))
            self._texts[term] = text
        return text

    def write_instance(self, term: Term, values: Mapping[Term, str]) -> str:
        """Write a term with these texts for some of its free variables."""
        self._define(f"b{term.number}", term, self.write(term))
        arguments = (values.get(one) or self.write(one) for one in in_order(term.free))
        return format_call(f"b{term.number}", arguments)

    def _write_new(self, term: Term) -> str:
        op, sort = term.op, term.sort
        self.write_sort(sort)
        if op is Op.VARIABLE:
            return f"{term.data}_{sort.name}"
        if op is Op.CONSTANT:
            return format_int(term.data) if sort is INT else self.list_elements(sort)[term.data]
        if op in BINDERS:
            elements = self.list_elements(term.args[0].sort)
            return self._expand_binder(term, elements) if elements else self._write_binder(term)
        arguments = list(map(self.write, term.args))
        if op is Op.SYMBOL:
            signature = self.symbols[term.data] = Signature(tuple(one.sort for one in term.args), sort)
            return format_call(self._declare(term.data, *signature), arguments)
        if op in (Op.INDEX, Op.AT, Op.HAS):
            nodes = sort if op is Op.AT else term.args[-1].sort
            if elements := self.list_elements(nodes):
                return _expand_position(op, arguments, elements)
            return self._write_position(term, arguments, nodes)
        return format_call(op, arguments)

    def _write_position(self, term: Term, arguments: list[str], nodes: Sort) -> str:
        assert nodes.kind is SortKind.NODE
        assert nodes.count is not None
        name = nodes.name
        if term.op is Op.HAS:
            return format_call(self._declare(f"has.{name}", [term.args[0].sort, nodes], BOOL), arguments)
        index, at = self._declare(f"index.{name}", [nodes], INT), self._declare(f"at.{name}", [INT], nodes)
        count = self.write(nodes.count)

        def has_node(position: str) -> str:
            is_within = f"(and (<= 0 {position}) (< {position} {count}))"
            return f"(=> {is_within} (= ({index} ({at} {position})) {position}))"

        if self._is_new((Op.INDEX, nodes)):
            is_within = f"(and (<= 0 ({index} x)) (< ({index} x) {count}))"
            is_injective = f"(=> (= ({index} x) ({index} y)) (= x y))"
            self.lines.append(f"(assert (forall ((x {name})) {is_within}))")
            self.lines.append(f"(assert (forall ((x {name}) (y {name})) {is_injective}))")
            if self._is_dense:
                self.lines.append(f"(assert (forall ((i Int)) {has_node('i')}))")
        if term.op is Op.INDEX:
            return format_call(index, arguments)
        self._add_axiom(term, has_node(arguments[0]))
        return format_call(at, arguments)

    def _expand_binder(self, term: Term, elements: list[str]) -> str:
        bound, body = term.args
        self.write_sort(bound.sort)
        cases = [self.write_instance(body, {bound: one}) for one in elements]
        if term.op is Op.PICK:
            return _write_cases(cases, elements)
        if term.op is Op.EXISTS:
            return format_call("or", ["false", *cases])
        if term.op is Op.SUM:
            return format_call("+", ["0", *cases])
        total = format_call("+", ["0", *(f"(ite {case} 1 0)" for case in cases)])
        return f"(> (* 2 {total}) {len(elements)})"

    def _write_binder(self, term: Term) -> str:
        bound, body = term.args
        parameter, text = self.write_parameters([bound]), self.write(body)
        if term.op is Op.EXISTS:
            return f"(exists ({parameter}) {text})"
        if term.op is Op.MAJORITY:
            quorum = self._declare_quorums(bound.sort)
            is_member = f"(in.{quorum} q {self.write(bound)})"
            return f"(exists ((q {quorum})) (forall ({parameter}) (=> {is_member} {text})))"
        free = in_order(term.free)
        name = self._declare(f"{term.op}{term.number}", [one.sort for one in free], term.sort)
        result = format_call(name, map(self.write, free))
        if term.op is Op.PICK:
            self._add_axiom(term, self.write_instance(body, {bound: result}))
        else:
            self.sums.append(term)
        return result

    def _declare_quorums(self, nodes: Sort) -> str:
        name = f"Quorum.{nodes.name}"
        if self._is_new(name):
            intersect = f"(exists ((x {nodes.name})) (and (in.{name} p x) (in.{name} q x)))"
            self.lines += [
                f"(declare-sort {name} 0)",
                f"(declare-fun in.{name} ({name} {nodes.name}) Bool)",
                f"(assert (forall ((p {name}) (q {name})) {intersect}))",
            ]
        return name


def _write_cases(conditions: Sequence[str], results: Sequence[str]) -> str:
    """Write the result of the first condition that holds, or else the last result."""
    text = results[-1]
    for condition, result in reversed(list(zip(conditions[:-1], results, strict=False))):
        text = f"(ite {condition} {result} {text})"
    return text


def _expand_position(op: Op, arguments: list[str], nodes: list[str]) -> str:
    positions = list(map(str, range(len(nodes))))
    if op is Op.AT:
        return _write_cases([f"(= {arguments[0]} {one})" for one in positions], nodes)
    bits = [f"(= ((_ extract {one} {one}) {arguments[0]}) #b1)" for one in positions]
    return _write_cases([f"(= {arguments[-1]} {one})" for one in nodes], bits if op is Op.HAS else positions)
