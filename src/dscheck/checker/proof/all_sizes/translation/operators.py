"""Comparisons and arithmetic."""

import operator
from enum import Enum
from itertools import product
from types import UnionType
from typing import Any, Final

from dscheck.checker.notation.counters import Counter
from dscheck.checker.notation.messages import Message
from dscheck.checker.proof.all_sizes.logic.terms import (
    BOOL,
    FALSE,
    INT,
    TRUE,
    ZERO,
    Op,
    SortKind,
    Term,
    as_int,
    both,
    compute,
    constant,
    either,
    eq,
    index,
    ite,
    le,
    lt,
    neg,
)
from dscheck.checker.proof.all_sizes.translation import containers
from dscheck.checker.proof.all_sizes.translation.constants import lift, lower
from dscheck.checker.proof.all_sizes.translation.counting import simplify_comparison
from dscheck.checker.proof.all_sizes.translation.evaluator import Evaluator
from dscheck.checker.proof.all_sizes.translation.execution import View
from dscheck.checker.proof.all_sizes.translation.refusal import Unsupported
from dscheck.checker.proof.all_sizes.translation.values import (
    MUTABLE,
    SETS,
    Collection,
    Marker,
    NodeName,
    Record,
    Reference,
    Site,
    Value,
    cases,
    contains,
    equal,
    is_constant,
    is_subset,
    list_part_values,
    make_tuple,
    require_hashable,
    require_one_type,
    strip_counter,
    truth,
)
from dscheck.checker.rules.compiler.code import NodeOp

COMPARISONS: Final = (
    NodeOp.EQ,
    NodeOp.NOT_EQ,
    NodeOp.LT,
    NodeOp.LT_E,
    NodeOp.GT,
    NodeOp.GT_E,
    NodeOp.IS,
    NodeOp.IS_NOT,
    NodeOp.IN,
    NodeOp.NOT_IN,
)
BINARY: Final[dict[str, Any]] = {
    NodeOp.ADD: operator.add,
    NodeOp.SUB: operator.sub,
    NodeOp.MULT: operator.mul,
    NodeOp.FLOOR_DIV: operator.floordiv,
    NodeOp.MOD: operator.mod,
    NodeOp.POW: operator.pow,
    NodeOp.BIT_OR: operator.or_,
    NodeOp.BIT_AND: operator.and_,
    NodeOp.BIT_XOR: operator.xor,
}
_ARITHMETIC: Final = {
    NodeOp.ADD: Op.ADD,
    NodeOp.SUB: Op.SUB,
    NodeOp.MULT: Op.MUL,
    NodeOp.FLOOR_DIV: Op.DIV,
    NodeOp.MOD: Op.MOD,
}
_NEGATIONS: Final = {NodeOp.NOT_EQ: NodeOp.EQ, NodeOp.IS_NOT: NodeOp.IS, NodeOp.NOT_IN: NodeOp.IN}
_IN_PLACE: Final = {
    (set, NodeOp.BIT_OR): "update",
    (set, NodeOp.BIT_AND): "intersection_update",
    (set, NodeOp.SUB): "difference_update",
    (dict, NodeOp.BIT_OR): "update",
    (list, NodeOp.ADD): "extend",
}


def is_number(value: Value) -> bool:
    return type(value) is Term and value.sort in (INT, BOOL)


def is_node(value: Value) -> bool:
    return type(value) is Term and value.sort.kind is SortKind.NODE


def compare(run: Evaluator, op: NodeOp, left: Value, right: Value) -> Term:
    if op in _NEGATIONS:
        return neg(compare(run, _NEGATIONS[op], left, right))
    if op == NodeOp.IS:
        return truth(run.split_pair(left, right, _is_identical))
    if op == NodeOp.IN:
        return truth(run.split(right, lambda holder: _is_in(run, left, holder)))
    left, right = strip_counter(run.resolve(left)), strip_counter(run.resolve(right))
    if op == NodeOp.EQ:
        are_numbers = is_number(left) and is_number(right)
        return _simplify(run, equal(left, right)) if are_numbers else equal(left, right)
    if op in (NodeOp.GT, NodeOp.GT_E):
        left, right = right, left
    return is_less(run, left, right, or_equal=op in (NodeOp.LT_E, NodeOp.GT_E))


def _simplify(run: Evaluator, test: Term) -> Term:
    return simplify_comparison(test, run.world, run.work) if test.depth else test


def _is_identical(left: Value, right: Value) -> Term:
    def is_singleton(value: Value) -> bool:
        if type(value) is Term:
            return value.sort is not INT
        return type(value) is Marker or (is_constant(value) and type(value) not in (str, UnionType))

    if not (is_singleton(left) or is_singleton(right)):
        raise Unsupported("`is` between numbers, texts or containers; write `==`")
    if type(left) is Term and type(right) is Term and left.sort is right.sort:
        return eq(left, right)
    return constant(left is right)


def _is_in(run: Evaluator, item: Value, holder: Value) -> Value:
    if type(holder) is str:
        return run.split(item, lambda one: run.call_natively(operator.contains, [holder, one], {}))
    if isinstance(holder, Enum | type):
        raise Unsupported("`in` with an enum or one of its members")
    if type(holder) is View and holder.is_network:
        item = run.split(item, lambda one: _address_like_network(run, one))
        require_one_type([run.resolve(item), *list_part_values(holder.items)])
    elif type(holder) is View and holder.depth is None and holder.items.cls is set:
        require_hashable(strip_counter(item))
    elif type(holder) in (Reference, Collection) and holder.cls in (*SETS, dict):
        require_hashable(item := strip_counter(item))
        return contains(run.open(holder, item), item)
    return contains(run.resolve(run.iterate(holder)), run.resolve(item))


def _address_like_network(run: Evaluator, message: Value) -> Value:
    """Treat the source and destination as `InFlight.__contains__` does."""
    if type(message) is not Record or type(message.cls) is Site or not issubclass(message.cls, Message):
        return message
    source, destination, *fields = message.values
    is_anonymous = message.cls._is_anonymous
    run.fail(either(equal(destination, None), FALSE if is_anonymous else equal(source, None)))
    return Record(message.cls, (None if is_anonymous else source, destination, *fields))


def is_less(run: Evaluator, left: Value, right: Value, *, or_equal: bool = False) -> Term:
    """The operands are resolved.

    The result is false where Python raises, and off the path. So it has no cycle in any state, and a finite
    set always has an item that no other exceeds, as `pick` requires.
    """

    def compare_cases(one: Value, other: Value) -> Value:
        one, other = strip_counter(one), strip_counter(other)
        relation = le if or_equal else lt
        if is_number(one) and is_number(other):
            return _simplify(run, relation(as_int(one), as_int(other)))
        if is_node(one) and is_node(other):
            ranks = [run.world.groups.index(run.world.find_group(node.sort)) for node in (one, other)]
            return (
                relation(index(one), index(other)) if ranks[0] == ranks[1] else constant(ranks[0] < ranks[1])
            )
        if type(one) is Record and type(other) is Record and one.is_tuple and other.is_tuple:
            return _is_tuple_less(run, one.values, other.values, or_equal)
        if type(one) is Collection and type(other) is Collection and {one.cls, other.cls} <= {*SETS}:
            return both(is_subset(one, other), TRUE if or_equal else neg(is_subset(other, one)))
        if one is None or other is None:
            return run.fail()
        _refuse_views(one, other)
        return run.call_natively(operator.le if or_equal else operator.lt, [one, other], {})

    results = []
    for (is_one, one), (is_other, other) in product(cases(left), cases(right)):
        with run.under(condition := both(is_one, is_other)):
            if run.path is not FALSE:
                results.append(both(condition, truth(compare_cases(one, other))))
    return either(*results)


def _is_tuple_less(run: Evaluator, left: tuple[Value, ...], right: tuple[Value, ...], or_equal: bool) -> Term:
    if not left or not right:
        return constant(bool(right) or (or_equal and not left))
    differs, first, rest = neg(equal(left[0], right[0])), FALSE, FALSE
    with run.under(differs):
        if run.path is not FALSE:
            first = is_less(run, left[0], right[0])
    with run.under(neg(differs)):
        if run.path is not FALSE:
            rest = _is_tuple_less(run, left[1:], right[1:], or_equal)
    return ite(differs, first, rest)


def operate(run: Evaluator, op: NodeOp, left: Value, right: Value) -> Value:
    return run.split_pair(left, right, lambda one, other: _operate_on_cases(run, op, one, other))


def operate_in_place(run: Evaluator, op: NodeOp, left: Value, right: Value) -> Value:
    def operate_on_cases(one: Value, other: Value) -> Value:
        if type(one) not in (Reference, Collection) or one.cls not in MUTABLE:
            return _operate_on_cases(run, op, one, other)
        is_set_with_other = one.cls is set and getattr(other, "cls", None) not in SETS
        if (one.cls, op) not in _IN_PLACE or is_set_with_other:
            raise Unsupported("this operation on a container")
        containers.call_method(run, one, _IN_PLACE[one.cls, op], [other], {})
        return one

    return run.split_pair(left, right, operate_on_cases)


def _operate_on_cases(run: Evaluator, op: NodeOp, left: Value, right: Value) -> Value:
    if left is None or right is None:
        return _join_types(op, left, right) or run.fail()
    one, other = strip_counter(left), strip_counter(right)
    if is_number(one) and is_number(other) and (result := _compute(run, op, one, other)) is not None:
        # A counter stays one if a plain int is added or subtracted.
        keeps_left = (
            one is not left and other is right and op in (NodeOp.ADD, NodeOp.SUB) and other.sort is INT
        )
        keeps_right = one is left and other is not right and op == NodeOp.ADD and one.sort is INT
        return Record(Counter, (result,)) if keeps_left or keeps_right else result
    if (
        type(left) is Record
        and type(right) is Record
        and left.is_tuple
        and right.is_tuple
        and op == NodeOp.ADD
    ):
        return make_tuple(*left.values, *right.values)
    if {type(left), type(right)} <= {Reference, Collection, View}:
        return containers.combine(run, op, left, right)
    if any(type(value) is Record and value.cls is NodeName for value in (left, right)):
        raise Unsupported("an operation on the name of a node")
    _refuse_views(left, right)
    return _join_types(op, left, right) or run.call_natively(BINARY[op], [one, other], {})


def _refuse_views(*operands: Value) -> None:
    if View in map(type, operands):
        raise Unsupported("this operation on a generator or a view")


def _compute(run: Evaluator, op: NodeOp, left: Term, right: Term) -> Term | None:
    if op in _ARITHMETIC:
        if op in (NodeOp.FLOOR_DIV, NodeOp.MOD):
            run.fail(le(as_int(right), ZERO))
        return compute(_ARITHMETIC[op], as_int(left), as_int(right))
    if left.sort is BOOL and right.sort is BOOL and op != NodeOp.POW:
        return {NodeOp.BIT_OR: either(left, right), NodeOp.BIT_AND: both(left, right)}.get(op) or neg(
            eq(left, right)
        )
    if op == NodeOp.POW and not 0 <= lower(right) < 64:
        raise Unsupported("this power")
    return None


def _join_types(op: NodeOp, left: Value, right: Value) -> Value:
    """Return the union of two classes; None for other operands."""
    are_types = all(one is None or type(one) in (type, UnionType) for one in (left, right))
    return lift(left | right) if op == NodeOp.BIT_OR and are_types and (left or right) else None
