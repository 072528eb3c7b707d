"""The constructors of terms keep their meaning, and the axioms are true in finite instances."""

from __future__ import annotations

import operator
from collections.abc import Callable, Mapping, Sequence
from itertools import product
from random import Random
from typing import Any, NamedTuple

import pytest

from dscheck.checker.proof.all_sizes.inference.certificate import write_obligation
from dscheck.checker.proof.all_sizes.logic import terms
from dscheck.checker.proof.all_sizes.logic.smtlib import Script
from dscheck.checker.proof.all_sizes.logic.solver import TextSolver
from dscheck.checker.proof.all_sizes.logic.terms import (
    BOOL,
    INT,
    Op,
    Sort,
    SortKind,
    Term,
    as_int,
    bind,
    both,
    constant,
    either,
    eq,
    exists,
    forall,
    lt,
    neg,
    substitute,
    symbol,
    term_table,
    variable,
)
from dscheck.checker.proof.all_sizes.logic.work import Work
from dscheck.checker.proof.all_sizes.translation.loops import find_least
from model_checker.proof.all_sizes.snippets import load_snippet, translate
from support.sampling import scale_count

Values = Mapping[Term, int]

OPERATIONS: dict[Op, Callable[..., Any]] = {
    Op.NOT: operator.not_,
    Op.AND: lambda *parts: all(parts),
    Op.ITE: lambda condition, then, otherwise: then if condition else otherwise,
    Op.EQ: operator.eq,
    Op.LT: operator.lt,
    Op.INDEX: int,
    Op.AT: int,
    **terms.ARITHMETIC,
}


class Sample(NamedTuple):
    """A term, and its meaning as a function that does not look at the term."""

    term: Term
    meaning: Callable[[Values], Any]


def lift(constructor: Callable[..., Term], operation: Callable[..., Any], *parts: Sample) -> Sample:
    term = constructor(*(part.term for part in parts))
    return Sample(term, lambda values: operation(*(part.meaning(values) for part in parts)))


class Instance:
    """A random finite interpretation of some symbols, which generates terms over them."""

    def __init__(self, seed: int) -> None:
        self.random = random = Random(seed)
        self.size = random.randint(1, 4)
        self.count = symbol("count", (), INT)
        self.nodes = nodes = Sort("Node", SortKind.NODE, count=self.count)
        self.signatures = {"p": (1, BOOL), "g": (1, BOOL), "r": (2, BOOL), "f": (1, nodes), "w": (1, INT)}
        choices = {BOOL: (False, True), nodes: range(self.size), INT: range(-1, 3)}
        self.tables = {
            name: {key: random.choice(choices[sort]) for key in product(range(self.size), repeat=arity)}
            for name, (arity, sort) in self.signatures.items()
        }
        self.tables["count"] = {(): self.size}

    def evaluate(self, term: Term, values: Values) -> Any:
        if term.op is Op.CONSTANT:
            return term.data
        if term.op is Op.VARIABLE:
            return values[term]
        if term.op in terms.BINDERS:
            bound, body = term.args
            results = [self.evaluate(body, {**values, bound: one}) for one in range(self.size)]
            if term.op is Op.PICK:
                return results.index(True)
            return {Op.EXISTS: any, Op.SUM: sum, Op.MAJORITY: self.is_majority}[term.op](results)
        arguments = tuple(self.evaluate(one, values) for one in term.args)
        return self.tables[term.data][arguments] if term.op is Op.SYMBOL else OPERATIONS[term.op](*arguments)

    def is_majority(self, results: Sequence[bool]) -> bool:
        return 2 * sum(results) > self.size

    def _apply(self, name: str, scope: Sequence[Term], depth: int) -> Sample:
        arity, sort = self.signatures[name]
        arguments = [self.draw_node(scope, depth - 1) for _ in range(arity)]
        return lift(lambda *parts: symbol(name, parts, sort), lambda *key: self.tables[name][key], *arguments)

    def _bind(
        self,
        constructor: Callable[[Term, Term], Term],
        combine: Callable[[list[Any]], Any],
        draw: Callable[[Sequence[Term], int], Sample],
        scope: Sequence[Term],
        depth: int,
    ) -> Sample:
        """The variable may hide one of the scope, and may have a name that `bind` gives."""
        standard = terms.make(Op.VARIABLE, (), self.nodes, f"x{self.random.randrange(3)}")
        bound = self.random.choice([variable(self.nodes), standard, scope[0]])
        body = draw([*scope, bound, bound], depth - 1)
        return Sample(
            constructor(bound, body.term),
            lambda values: combine([body.meaning({**values, bound: one}) for one in range(self.size)]),
        )

    def draw_node(self, scope: Sequence[Term], depth: int) -> Sample:
        if depth > 0 and self.random.random() < 0.2:
            return self._apply("f", scope, depth)
        one = self.random.choice(scope)
        return Sample(one, operator.itemgetter(one))

    def draw_number(self, scope: Sequence[Term], depth: int) -> Sample:
        number, op = self.random.randint(0, 2), self.random.choice([Op.ADD, Op.SUB, Op.MUL, Op.DIV, Op.MOD])
        match self.random.randrange(9 if depth > 0 else 4):
            case 0:
                return Sample(constant(number), lambda _: number)
            case 1:
                return Sample(self.count, lambda _: self.size)
            case 2:
                return self._apply("w", scope, depth)
            case 3:
                return lift(terms.index, int, self.draw_node(scope, depth))
            case 4:
                is_plain = op in (Op.ADD, Op.SUB)
                right = self.draw_number(scope, depth - 1) if is_plain else Sample(constant(2), lambda _: 2)
                left = self.draw_number(scope, depth - 1)
                return lift(lambda *parts: terms.compute(op, *parts), OPERATIONS[op], left, right)
            case 5:
                branches = (self.draw_number(scope, depth - 1) for _ in range(2))
                return lift(terms.ite, OPERATIONS[Op.ITE], self.draw_formula(scope, depth - 1), *branches)
            case 6:
                return self._bind(lambda *parts: bind(Op.SUM, *parts), sum, self.draw_number, scope, depth)
        return self._bind(lambda x, body: bind(Op.SUM, x, as_int(body)), sum, self.draw_formula, scope, depth)

    def draw_formula(self, scope: Sequence[Term], depth: int) -> Sample:
        def draw(count: int, method: Callable[..., Sample] = self.draw_formula) -> list[Sample]:
            return [method(scope, depth - 1) for _ in range(count)]

        def quantify(constructor: Callable[[Term, Term], Term], combine: Callable[..., Any]) -> Sample:
            return self._bind(constructor, combine, self.draw_formula, scope, depth)

        leaves = [
            lambda: self._apply(self.random.choice("ppgr"), scope, depth),
            lambda: lift(eq, operator.eq, *draw(2, self.draw_node)),
        ]
        others = [
            lambda: lift(constant, bool, Sample(truth := self.random.random() < 0.5, lambda _: truth)),
            lambda: lift(neg, operator.not_, *draw(1)),
            lambda: lift(both, lambda *parts: all(parts), *draw(3)),
            lambda: lift(either, lambda *parts: any(parts), *draw(3)),
            lambda: lift(terms.implies, operator.le, *draw(2)),
            lambda: lift(terms.ite, OPERATIONS[Op.ITE], *draw(3)),
            lambda: lift(eq, operator.eq, *draw(2)),
            lambda: lift(eq, operator.eq, *draw(2, self.draw_number)),
            lambda: lift(terms.le, operator.le, *draw(2, self.draw_number)),
            lambda: quantify(lambda x, body: exists([x], body), any),
            lambda: quantify(lambda x, body: forall([x], body), all),
            lambda: quantify(lambda x, body: bind(Op.MAJORITY, x, body), self.is_majority),
        ]
        return self.random.choice(others if depth > 0 else leaves)()

    def describe(self, elements: Sequence[Term]) -> list[Term]:
        """Return formulas that have only this interpretation, with one variable for each node."""
        other = variable(self.nodes)
        facts = [
            eq(self.count, constant(self.size)),
            forall([other], either(*(eq(other, one) for one in elements))),
        ]
        facts += [eq(terms.index(one), constant(position)) for position, one in enumerate(elements)]
        for name, (_, sort) in self.signatures.items():
            for key, value in self.tables[name].items():
                result = elements[value] if sort is self.nodes else constant(value)
                facts.append(eq(symbol(name, [elements[at] for at in key], sort), result))
        return facts

    def draw_facts(self, elements: Sequence[Term]) -> list[Term]:
        """Return true formulas with each kind of term that has axioms."""
        values = {one: position for position, one in enumerate(elements)}
        x, node = variable(self.nodes), self.random.choice(elements)
        first, second = (self.draw_formula([node, x, x], 1).term for _ in range(2))
        counted = (first, second, either(first, eq(x, node)), both(second, neg(eq(x, node))))
        samples = [
            *(bind(Op.SUM, x, as_int(one)) for one in counted),
            *(bind(Op.MAJORITY, x, one) for one in (first, second, neg(first))),
            bind(Op.SUM, x, symbol("w", [x], INT)),
            terms.ite(exists([x], first), terms.index(find_least([x], first)), constant(-1)),
            terms.index(terms.make(Op.AT, (terms.index(node),), self.nodes)),
            self.draw_formula(elements, 2).term,
        ]
        return [eq(one, constant(self.evaluate(one, values))) for one in samples]


def solve(script: str) -> bool | None:
    solver = TextSolver(Work(float("inf")))
    solver.send([script])
    return solver.check(0.1)


@pytest.mark.parametrize("seed", range(scale_count(30)))
def test_constructors_keep_the_meaning(seed: int) -> None:
    with term_table():
        for instance in map(Instance, range(20 * seed, 20 * seed + 20)):
            scope = [variable(instance.nodes), variable(instance.nodes)]
            sample = instance.draw_formula(scope, 3)
            for chosen in product(range(instance.size), repeat=2):
                values = dict(zip(scope, chosen, strict=True))
                assert instance.evaluate(sample.term, values) == sample.meaning(values)


@pytest.mark.parametrize("seed", range(scale_count(30)))
def test_substitution_captures_no_variable(seed: int) -> None:
    with term_table():
        for instance in map(Instance, range(20 * seed, 20 * seed + 20)):
            scope = [variable(instance.nodes)]
            scope += [terms.make(Op.VARIABLE, (), instance.nodes, name) for name in ("x0", "x1")]
            sample = instance.draw_formula(scope, 3)
            replaced = {one: instance.draw_node(scope, 2) for one in scope[:2]}
            result = substitute(sample.term, {one: new.term for one, new in replaced.items()})
            for _ in range(4):
                values = {one: instance.random.randrange(instance.size) for one in scope}
                inner = values | {one: new.meaning(values) for one, new in replaced.items()}
                assert instance.evaluate(result, values) == sample.meaning(inner)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(scale_count(120)))
def test_axioms_are_true_in_finite_instances(seed: int) -> None:
    with term_table():
        instance = Instance(seed)
        elements = [variable(instance.nodes) for _ in range(instance.size)]
        facts = [*instance.describe(elements), *instance.draw_facts(elements)]
        assert solve(write_obligation(facts, is_dense=seed % 2 == 0)) is not False


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(scale_count(60)))
def test_expanded_binders_are_exact(seed: int) -> None:
    with term_table():
        instance = Instance(seed)
        elements = [variable(instance.nodes) for _ in range(instance.size)]
        script = Script({instance.nodes: instance.size})
        known = script.write_closed(both(*instance.describe(elements)))
        facts = script.write_closed(both(*instance.draw_facts(elements)))
        declared = "\n".join([*script.lines, f"(assert {known})"])
        assert solve(f"{declared} (assert {facts})") is True
        assert solve(f"{declared} (assert (not {facts}))") is False


def test_majorities_intersect() -> None:
    with term_table():
        x = variable(Instance(0).nodes)
        majorities = [
            bind(Op.MAJORITY, x, one) for one in (symbol("p", [x], BOOL), neg(symbol("p", [x], BOOL)))
        ]
        assert solve(write_obligation(majorities, is_dense=False)) is False


def test_counts_that_exceed_all_nodes_overlap() -> None:
    with term_table():
        instance = Instance(0)
        x = variable(instance.nodes)
        p, q = (symbol(name, [x], BOOL) for name in "pg")
        total = terms.add(*(bind(Op.SUM, x, as_int(one)) for one in (p, q)))
        facts = [lt(instance.count, total), neg(exists([x], both(p, q)))]
        assert solve(write_obligation(facts, is_dense=False)) is False


def test_witness_of_a_minimum_excludes_no_state_that_raises() -> None:
    """A boss that is None has a hidden node. If those were compared, three tuples could form a cycle."""
    with term_table():
        system = translate(load_snippet("m.out = min((n.boss, n.x) for n in nodes)")())
        [group], state = system.world.groups, {root.name: value for root, value in system.state.items()}
        [(is_none, _), (_, boss)] = state["boss"].cases
        nodes = [variable(group.sort) for _ in range(3)]
        facts = [forall([group.owner], either(*(eq(group.owner, one) for one in nodes)))]
        for position, node in enumerate(nodes):
            own = both(
                eq(is_none, constant(position != 1)),
                eq(terms.index(boss), constant(position)),
                eq(state["x"], constant(-position)),
            )
            facts.append(substitute(own, {group.owner: node}))
        picks = [symbol("uses", [one], BOOL) for one in system.terms if one.op is Op.PICK]
        assert picks
        assert solve(write_obligation([*facts, *picks], is_dense=False)) is not False
