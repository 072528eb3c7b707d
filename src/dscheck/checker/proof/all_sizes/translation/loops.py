"""Loops and comprehensions.

The body of a loop over a part with variables runs once, for all their values together. That is exact only if
the iterations commute, which the accesses in the log must show. The same goes for the members of a set,
whose order is unknown. Two accesses to one root commute if:

* both read, both add, or both remove;
* both assign one value that no iteration computes itself;
* their selectors have different constants, or both have the loop's variable at one position.

A local that the body assigns is unknown before that assignment, and after the loop.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from itertools import combinations, product
from typing import Final

from dscheck.checker.proof.all_sizes.logic.terms import (
    FALSE,
    INT,
    TRUE,
    Term,
    both,
    either,
    exists,
    given,
    index,
    lt,
    neg,
    substitute,
    variable,
)
from dscheck.checker.proof.all_sizes.translation.evaluator import Evaluator
from dscheck.checker.proof.all_sizes.translation.execution import (
    ANY_MEMBER,
    GUARD,
    IDENTITY,
    ORDER_MATTERS,
    Access,
    Cell,
    Mode,
    View,
)
from dscheck.checker.proof.all_sizes.translation.frames import Exit, Local, Slot, Slots
from dscheck.checker.proof.all_sizes.translation.refusal import Unsupported
from dscheck.checker.proof.all_sizes.translation.values import (
    UNBOUND,
    UNKNOWN,
    Collection,
    Part,
    Record,
    Reference,
    Transient,
    Value,
    equal,
    find_free,
    merge,
    pick,
    put,
    walk,
)
from dscheck.checker.rules.compiler.code import Node, NodeOp

_MAX_PATHS: Final = 120
"""The most iterations of a `while` loop, on all its paths together."""


def run_for(run: Evaluator, node: Node) -> None:
    target, iterable, body, otherwise = node.children
    source, frame = run.evaluate(iterable), run.frame
    start = len(run.log)
    items = run.iterate(source)
    source_reads, outer_jumps, breaks = run.log[start:], frame.jumps, []
    if items.is_ordered or len(items.parts) < 2:
        groups = [[part] for part in items.renamed()]
    else:
        groups = [list(items.renamed())]
    for group in groups:
        frame.jumps, path, returned, begin = [], run.path, len(frame.returns), len(run.log)
        if len(group) == 1 and not group[0].variables and not items.may_repeat:
            with run.under(group[0].condition):
                run.assign(target, group[0].value)
                run.execute(body)
        else:
            _run_in_parallel(run, node, items, group)
        _require_unchanged(source, source_reads, group, run.log[begin:])
        broken = [jump.path for jump in frame.jumps if jump.is_break]
        breaks += broken
        run.path = both(path, *map(neg, broken), *(neg(one.path) for one in frame.returns[returned:]))
    frame.jumps = outer_jumps
    run.execute(otherwise)
    run.path = either(run.path, *breaks)


def _require_unchanged(source: Value, reads: list[Access], parts: list[Part], accesses: list[Access]) -> None:
    """A loop over a dict may assign the entry of its current key, and change the containers in it."""
    key = None
    if len(parts) == 1 and type(source) is View and source.has_entries:
        key = parts[0].value.values[0]
    elif len(parts) == 1 and type(source) is Reference and source.cls is dict:
        key = parts[0].value
    for read, access in product(reads, accesses):
        is_nested = len(access.selector) > len(read.selector) + 1
        if access.mode is not Mode.READ and access.root == read.root and not is_nested:
            is_own = key is not None and access.selector[len(read.selector) :][:1] == (key,)
            if not is_own or access.mode is Mode.REMOVE:
                raise Unsupported("a loop that changes what it iterates over")


@contextmanager
def in_any_order(run: Evaluator, *, may_repeat: bool = False) -> Iterator[None]:
    outer = run.unordered_loops, run.is_repeating
    run.unordered_loops += 1
    run.is_repeating |= may_repeat
    yield
    run.unordered_loops, run.is_repeating = outer


def _run_in_parallel(run: Evaluator, node: Node, items: Collection, parts: list[Part]) -> None:
    target, _, body, _ = node.children
    frame, start, assigned = run.frame, len(run.log), sorted(set(_list_assigned(node)))
    iterations, exits, before = [], [], dict(frame.slots)
    with in_any_order(run, may_repeat=items.may_repeat):
        for part in parts:
            _forget_locals(run, assigned, before)
            begin, returned = len(run.log), len(frame.returns)
            with run.under(part.condition, part.variables):
                run.assign(target, part.value)
                run.execute(body)
            iterations.append([one for one in run.log[begin:] if _outlasts(one, start)])
            exits += [(part, one) for one in frame.returns[returned:]]
            del frame.returns[returned:]
    _forget_locals(run, assigned, before)
    has_writes = any(access.mode is not Mode.READ for accesses in iterations for access in accesses)
    if any(jump.is_break for jump in frame.jumps):
        raise Unsupported("`break` in a loop over items of unknown number or order")
    if exits and has_writes:
        raise Unsupported("`return` in a loop that also changes something, or has a guard")
    for part, accesses in zip(parts, iterations, strict=True):
        if part.variables or items.may_repeat:
            _require_commuting(accesses, accesses, () if items.may_repeat else part.variables, part.variables)
    for first, second in combinations(iterations, 2):
        _require_commuting(first, second, (), [one for part in parts for one in part.variables])
    frame.returns += _close_returns(run, exits, is_ordered=items.is_ordered)


def _list_assigned(node: Node, is_target: bool = False) -> Iterator[int]:
    if node.op == NodeOp.WALRUS or (is_target and node.op in (NodeOp.LOCAL, NodeOp.CAPTURED)):
        yield node.argument
    for position, child in enumerate(node.children):
        is_child_target = {NodeOp.ASSIGN: position > 0, NodeOp.FOR: position == 0, NodeOp.DELETE: True}.get(
            node.op, False
        )
        yield from _list_assigned(
            child, is_child_target or (is_target and node.op in (NodeOp.TUPLE, NodeOp.STAR))
        )


def _forget_locals(run: Evaluator, positions: Sequence[int], before: Slots) -> None:
    """The paths that skip the loop keep their values from before it, which mention no binder."""
    run.frame.slots = dict(before)
    for position in positions:
        run.assign_local(position, UNKNOWN)


def _outlasts(access: Access, start: int) -> bool:
    """Return whether other iterations can see the root. No local carries a value between them."""
    root = access.root
    return type(root) is not Slot and not (type(root) is Cell and root.time >= start)


def _require_commuting(
    first: list[Access], second: list[Access], own: Sequence[Term], variables: Sequence[Term]
) -> None:
    """`own` are the variables that have different values in the two iterations."""
    for one, other in product(first, second):
        if one.root != other.root or (one.mode is other.mode and one.mode is not Mode.ASSIGN):
            continue
        pairs = list(zip(one.selector, other.selector, strict=False))
        if own and all(any(_has_in_common(key, twin, each) for key, twin in pairs) for each in own):
            continue
        if any(_are_apart(*pair) for pair in pairs):
            continue
        is_same_write = one.mode is other.mode and len(one.selector) == len(other.selector)
        if not (is_same_write and one.value is other.value and _is_uniform(one.value, variables)):
            raise Unsupported(ORDER_MATTERS)


def _has_in_common(key: Value, other: Value, wanted: Term) -> bool:
    if type(key) is Record and type(other) is Record:
        return any(_has_in_common(*pair, wanted) for pair in zip(key.values, other.values, strict=False))
    return key is wanted and other is wanted


def _are_apart(key: Value, other: Value) -> bool:
    """Return whether two keys differ, and are so simple that they do so in any two iterations."""
    if key is IDENTITY or other is IDENTITY:
        return True
    if key is ANY_MEMBER or other is ANY_MEMBER or equal(key, other) is not FALSE:
        return False
    return not any(type(one) is Term and one.args for one in (*walk(key), *walk(other)))


def _is_uniform(value: Value, variables: Sequence[Term]) -> bool:
    has_identity = any(isinstance(one, Reference | Transient) for one in walk(value))
    return not has_identity and find_free(value).isdisjoint(variables)


def _close_returns(run: Evaluator, exits: list[tuple[Part, Exit]], *, is_ordered: bool) -> list[Exit]:
    """Return the `return` statements of all iterations, without the binders."""
    if not exits:
        return []
    part, (_, value) = exits[0]
    if all(one.value is value and _is_uniform(value, own.variables) for own, one in exits):
        return [Exit(either(*(exists(own.variables, one.path) for own, one in exits)), value)]
    if not is_ordered or not all(_is_uniform(one.value, ()) for _, one in exits):
        raise Unsupported(ORDER_MATTERS)
    is_exit = either(*(one.path for _, one in exits))
    first = {part.variables[0]: find_least(part.variables, is_exit)}
    has_exit = exists(part.variables, is_exit)
    return [Exit(both(has_exit, substitute(one.path, first)), put(one.value, first)) for _, one in exits]


def find_least(variables: Sequence[Term], condition: Term) -> Term:
    """Return the first value of the one variable of an ordered part that satisfies a condition."""
    if len(variables) != 1:
        raise Unsupported("the first item of nested loops")
    one, other = variables[0], variable(variables[0].sort)
    is_earlier = lt(other, one) if one.sort is INT else lt(index(other), index(one))
    has_earlier = exists([other], both(substitute(condition, {one: other}), is_earlier))
    least: Term = pick([one], both(condition, neg(has_earlier)), one, exists([one], condition))
    return least


def run_while(run: Evaluator, node: Node) -> None:
    """Each path through the body continues separately, so that the constants in its locals stay constants."""
    test, body, otherwise = node.children
    if otherwise.op != NodeOp.BLOCK or otherwise.children:
        raise Unsupported("`else` after `while`")
    frame = run.frame
    is_skipped, before = neg(given(run.path, frame.path)), dict(frame.slots)
    outer_jumps, pending, ends = frame.jumps, [(run.path, frame.slots)], []
    for _ in range(_MAX_PATHS):
        run.path, frame.slots = pending.pop()
        condition = run.test(test)
        ends.append((both(run.path, neg(condition)), dict(frame.slots)))
        run.path, frame.jumps = both(run.path, condition), []
        run.execute(body)
        run.jump(is_break=False)
        for jump in frame.jumps:
            if jump.path is not FALSE:
                (ends if jump.is_break else pending).append((jump.path, jump.slots))
        run.work.spend()
        if not pending:
            break
    else:
        raise Unsupported(
            "a `while` loop without a constant limit, or a loop that pauses for some items only"
        )
    frame.jumps, run.path = outer_jumps, either(*(path for path, _ in ends))
    frame.slots = _merge_locals([*ends, (is_skipped, before)])
    frame.has_looped = True


def _merge_locals(options: Sequence[tuple[Term, Slots]]) -> Slots:
    """Combine the locals of paths that exclude each other."""
    possible = [(path, slots) for path, slots in options if path is not FALSE]
    merged = {}
    for position in sorted({position for _, slots in possible for position in slots}):
        values = [(path, slots[position].value if position in slots else UNBOUND) for path, slots in possible]
        value = values[0][1]
        if any(other is not value for _, other in values):
            value = merge(values)
        merged[position] = Local(value, TRUE, value)
    return merged


def collect(run: Evaluator, node: Node) -> Collection:
    """Return the items of a comprehension, as a list."""
    start, depth = len(run.log), len(run.binders)
    result = Collection(list, (), is_ordered=True)
    with in_any_order(run):
        _collect_clause(run, node.children[0], Part((), TRUE, None), result, depth)
    for access in run.log[start:]:
        is_guard = access.root == GUARD and node.op != NodeOp.GENERATOR
        is_local = type(access.root) is Slot and access.root.frame.time > start
        is_new = type(access.root) is Cell and access.root.time >= start
        if access.mode is not Mode.READ and not (is_guard or is_local or is_new):
            raise Unsupported("a comprehension with a side effect")
    return result


def _collect_clause(run: Evaluator, clause: Node, outer: Part, result: Collection, depth: int) -> None:
    if run.path is FALSE:
        return
    if clause.op == NodeOp.YIELD:
        result.parts.append(outer._replace(value=run.take(run.evaluate(clause.children[0]), None, depth)))
        return
    if clause.op == NodeOp.IF:
        condition = run.test(clause.children[0])
        with run.under(condition):
            inner = outer._replace(condition=both(outer.condition, condition))
            _collect_clause(run, clause.children[1], inner, result, depth)
        return
    target, iterable, body = clause.children
    items = run.iterate(run.evaluate(iterable))
    result.is_ordered &= items.is_ordered or items.is_definite
    result.may_repeat |= items.may_repeat
    for part in items.renamed():
        count = len(result.parts)
        with run.under(part.condition, part.variables):
            run.assign(target, part.value, is_temporary=True)
            inner = Part(outer.variables + part.variables, both(outer.condition, part.condition), None)
            _collect_clause(run, body, inner, result, depth)
        if part.variables and len(result.parts) > count + 1:  # their items alternate
            result.is_ordered = False
