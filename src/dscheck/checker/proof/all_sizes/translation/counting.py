"""Sizes and sums of collections.

Solvers handle quantifiers far better than sizes. So a comparison of one size becomes a formula without it,
if Z3 shows that the two agree for all numbers of nodes:

    len(votes) > self.nodes // 2        a majority is in `votes`
    len(acks) == self.nodes             every node is in `acks`
    sum(s.leads for s in servers) <= 1  no two servers lead
"""

from collections.abc import Callable, Hashable
from typing import Final, NamedTuple

from dscheck.checker.proof.all_sizes.logic.smtlib import Script
from dscheck.checker.proof.all_sizes.logic.solver import TextSolver
from dscheck.checker.proof.all_sizes.logic.terms import (
    BINDERS,
    BOOL,
    INT,
    ONE,
    ZERO,
    Op,
    Sort,
    SortKind,
    Term,
    add,
    as_int,
    bind,
    both,
    compute,
    conjuncts,
    constant,
    either,
    eq,
    exists,
    find_counted,
    forall,
    in_order,
    ite,
    le,
    lt,
    neg,
    replace,
    solve,
    substitute,
    symbol,
    variable,
)
from dscheck.checker.proof.all_sizes.logic.work import Work
from dscheck.checker.proof.all_sizes.translation.refusal import Unsupported
from dscheck.checker.proof.all_sizes.translation.values import (
    SETS,
    Collection,
    Part,
    Record,
    Value,
    cases,
    contains,
    is_constant,
    kind_of,
    list_key_variables,
    put,
    require_one_type,
)
from dscheck.checker.proof.all_sizes.translation.world import World

_SECONDS_PER_QUERY: Final = 0.05


def list_distinct(collection: Collection) -> Collection:
    """Return the members of a set as a list, in which each occurs once if that can be arranged."""
    if collection.cls not in SETS:
        return collection
    members = [value for part in collection.parts for _, value in cases(part.value)]
    require_one_type(members)
    is_distinct = [set(part.variables) <= set(list_key_variables(part.value)) for part in collection.parts]
    if len(is_distinct) == 1 and all(is_distinct):
        return Collection(list, collection.parts)
    if all(type(value) is Term or is_constant(value) for value in members) and not _are_few(collection):
        return _list_by_kind(collection, members)
    parts = list(collection.renamed())
    later = [
        part._replace(condition=both(part.condition, neg(contains(Collection(set, parts[:at]), part.value))))
        for at, part in enumerate(parts)
    ]
    return Collection(list, later, may_repeat=not all(is_distinct))


def _are_few(collection: Collection) -> bool:
    return not any(part.variables for part in collection.parts)


def _list_by_kind(collection: Collection, members: list[Value]) -> Collection:
    parts: dict[Hashable, Part] = {}
    for member in members:
        key = kind_of(member) if type(member) is Term else member
        if key not in parts:
            variables = (variable(member.sort),) if type(member) is Term else ()
            value = variables[0] if variables else member
            parts[key] = Part(variables, contains(collection, value), value)
    return Collection(list, parts.values())


def measure(collection: Collection) -> Term:
    items = list_distinct(collection)
    if items.may_repeat and collection.cls in SETS:
        items = _list_by_fields(collection)
    return add_up(items, lambda _: ONE)


def _list_by_fields(collection: Collection) -> Collection:
    """List a set of records that differ in at most one field, such as the votes for one node in one term."""
    records = [part.value for part in collection.parts]
    if len(set(map(kind_of, records))) > 1 or type(records[0]) is not Record:
        raise Unsupported("the size of a set of different records")
    patterns = []
    for fields in zip(*(record.values for record in records), strict=True):
        if len(set(map(kind_of, fields))) > 1 or not (type(fields[0]) is Term or is_constant(fields[0])):
            raise Unsupported("the size of a set of records with such fields")
        is_varying = type(fields[0]) is Term and fields[0].sort.size != 1
        patterns.append(variable(fields[0].sort) if is_varying else fields[0])
    record = Record(records[0].cls, tuple(patterns))
    part = Part(tuple(list_key_variables(record)), contains(collection, record), record)
    for position, one in enumerate(patterns):
        if one in part.variables and (fixed := _find_fixed(collection, position)) is not None:
            others = tuple(other for other in part.variables if other is not one)
            part = Part(others, substitute(part.condition, {one: fixed}), put(part.value, {one: fixed}))
    return Collection(list, [part])


def _find_fixed(collection: Collection, position: int) -> Term | None:
    """Return the value that a field has in all records of a set, if their conditions say so."""
    common: set[Term] | None = None
    for part in collection.parts:
        field = part.value.values[position]
        equations = [one.args for one in conjuncts(part.condition) if one.op is Op.EQ and field in one.args]
        equal_terms = [field, *(term for pair in equations for term in pair)]
        outer = {term for term in equal_terms if term.free.isdisjoint(part.variables)}
        common = outer if common is None else common & outer
    return next(iter(in_order(common or ())), None)


def add_up(items: Collection, to_number: Callable[[Value], Term]) -> Term:
    if items.may_repeat:
        raise Unsupported("a count or sum over messages or records")
    totals = []
    for part in items.renamed():
        number = to_number(part.value)
        if number.sort is BOOL or number is ONE:
            total = as_int(both(part.condition, number if number.sort is BOOL else constant(True)))
        else:
            total = ite(part.condition, number, ZERO)
        for bound in reversed(part.variables):
            total = _make_sum(bound, total)
        totals.append(total)
    return add(*totals)


def _make_sum(bound: Term, summand: Term) -> Term:
    sort = bound.sort
    if sort.kind not in (SortKind.NODE, SortKind.INT, SortKind.BOOL):
        raise Unsupported("a count or sum over messages, records or subsets")
    if summand is ZERO:
        return ZERO
    if sort.count is not None and summand is ONE:
        return sort.count
    total = bind(Op.SUM, bound, summand)
    if (counted := find_counted(total)) is None:
        return total
    if (solution := solve(total.args[0], counted)) is not None:
        return as_int(substitute(counted, {total.args[0]: solution}))
    is_all_but_one = neg(counted).op is Op.EQ and solve(total.args[0], neg(counted)) is not None
    return compute(Op.SUB, sort.count, ONE) if is_all_but_one and sort.count is not None else total


class _Meaning(NamedTuple):
    test: Callable[[Term, Term], Term]
    """Takes the size, and the number of all nodes."""
    formula: Callable[[Term, Term], Term]
    """Takes a variable, and the condition under which it is counted."""
    needs_nodes: bool = True


def _has_two(one: Term, counted: Term) -> Term:
    other = variable(one.sort)
    return exists([one, other], both(counted, substitute(counted, {one: other}), neg(eq(one, other))))


def _has_one(one: Term, counted: Term) -> Term:
    return both(exists([one], counted), neg(_has_two(one, counted)))


def _is_majority_with_one_more(one: Term, counted: Term) -> Term:
    added = variable(one.sort)
    return exists([added], bind(Op.MAJORITY, one, either(counted, eq(one, added))))


def _exceeds_half(size: Term, count: Term) -> Term:
    return lt(count, add(size, size))


_MEANINGS: Final = (
    _Meaning(lambda size, _: lt(ZERO, size), lambda one, counted: exists([one], counted), needs_nodes=False),
    _Meaning(lambda size, _: lt(ONE, size), _has_two, needs_nodes=False),
    _Meaning(lambda size, _: eq(size, ONE), _has_one, needs_nodes=False),
    _Meaning(eq, lambda one, counted: forall([one], counted)),
    _Meaning(_exceeds_half, lambda one, counted: bind(Op.MAJORITY, one, counted)),
    _Meaning(
        lambda size, count: lt(add(size, size), count),
        lambda one, counted: bind(Op.MAJORITY, one, neg(counted)),
    ),
    _Meaning(lambda size, count: _exceeds_half(add(size, ONE), count), _is_majority_with_one_more),
    _Meaning(lambda size, count: eq(add(size, ONE), count), lambda one, counted: _has_one(one, neg(counted))),
    _Meaning(lambda size, count: lt(add(size, ONE), count), lambda one, counted: _has_two(one, neg(counted))),
)


def simplify_comparison(test: Term, world: World, work: Work) -> Term:
    """Return a comparison of integers, or an equivalent formula without its count."""
    binders = _list_outer_binders(test)
    if len(binders) != 1 or binders[0].op is not Op.SUM or (counted := find_counted(binders[0])) is None:
        return test
    [total] = binders
    bound, size = total.args[0], symbol("size", (), INT)
    abstract = replace(test, {total: size})
    key = abstract, bound.sort, len(world.assumptions)
    if key not in world.meanings:
        world.meanings[key] = _find_meaning(abstract, size, bound.sort, world.assumptions, work)
    if world.meanings[key] is None:
        return test
    meaning, is_negated = world.meanings[key]
    one = variable(bound.sort)
    formula: Term = meaning.formula(one, substitute(counted, {bound: one}))
    return neg(formula) if is_negated else formula


def _list_outer_binders(term: Term) -> list[Term]:
    if term.op in BINDERS:
        return [term]
    return [*dict.fromkeys(one for part in term.args if part.depth for one in _list_outer_binders(part))]


def _find_meaning(
    test: Term, size: Term, sort: Sort, assumptions: list[Term], work: Work
) -> tuple[_Meaning, bool] | None:
    script, solver = Script(), TextSolver(work)
    limits = both(le(ZERO, size), *assumptions, *([le(size, sort.count)] if sort.count else []))
    for meaning in _MEANINGS:
        if meaning.needs_nodes and sort.count is None:
            continue
        expected = meaning.test(size, sort.count or ZERO)
        for is_negated in (False, True):
            differs = script.write_closed(both(limits, eq(test, expected if is_negated else neg(expected))))
            solver.send([*script.take_lines(), "(push)", f"(assert {differs})"])
            if solver.check(_SECONDS_PER_QUERY) is False:
                return meaning, is_negated
            solver.send(["(pop)"])
    return None
