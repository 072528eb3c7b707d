"""Derives the conjuncts of a pure function from its source.

    a and b, not (a or b)              one for each operand
    guard or (a and b)                 `guard or a`, and `guard or b`
    all(...), not any(...), for        one for each element, if all states have the same ones;
                                       otherwise one that is narrowed (members/)
    if not a: return False             one for each such statement, after the assignments that it needs
    self.helper(x)                     one for each conjunct of the helper

These nest. What a loop runs over, and what a call refers to, is found by a *trial run*, which stops at that
point, and fails if it reads the state on the way.
"""

import ast
from collections.abc import Callable, Hashable, Iterator, Sequence
from copy import copy
from itertools import islice
from types import FunctionType, MethodType
from typing import Any, Final, NamedTuple

from dscheck.checker.notation.constants import VariableOwner
from dscheck.checker.notation.dicts import TrackedDict
from dscheck.checker.notation.sequences import TrackedList
from dscheck.checker.notation.values import is_value, key
from dscheck.checker.rules.members.narrowing import Narrower
from dscheck.checker.rules.variants import Definition
from dscheck.common.generated_code import fill, fill_expression, replace_fields
from dscheck.common.syntax import list_bound_names, list_parameters

MAX_CONJUNCTS: Final = 256
_MAX_CALL_DEPTH: Final = 4
_ENTRIES: Final = {"keys": "KEY", "values": "ITEMS[KEY]", "items": "(KEY, ITEMS[KEY])"}


class Found(BaseException):
    """Ends a trial run with its result."""


class Context(NamedTuple):
    """The code around an expression or a block."""

    complete: Callable[[Any], FunctionType]
    """Returns the invariant with this in its place."""
    position: tuple[int, ...] = ()
    """The operands and statements that were selected on the way. The elements of a loop share it."""
    elements: tuple[Hashable, ...] = ()

    def enter(
        self, wrap: Callable[[Any], Any], *position: int, elements: tuple[Hashable, ...] = ()
    ) -> Context:
        return Context(
            lambda inner: self.complete(wrap(inner)), self.position + position, self.elements + elements
        )


class Conjunct(NamedTuple):
    context: Context
    code: ast.expr | list[ast.stmt]
    narrowed: ast.expr | None = None
    """If `code` is the iterable of a loop: what takes its place in the runs that choose members."""


class Splitter:
    """Splits one function. `run_trial` calls a variant of the invariant, and returns what it has `Found`."""

    def __init__(
        self, definition: Definition, run_trial: Callable[[FunctionType], Any], depth: int = 0
    ) -> None:
        self._definition, self._run_trial, self._depth = definition, run_trial, depth

    def split(self, context: Context) -> Iterator[Conjunct]:
        """The context takes a function."""
        node = self._definition.node
        return self._split_block(
            node.body, context.enter(self._definition.compile), {*list_parameters(node)}, is_last=True
        )

    def _find_value(self, node: ast.expr, context: Context, examine: Callable[[Any], Any]) -> Any:
        def report(value: Any) -> None:
            raise Found(examine(value))

        return self._run_trial(
            context.complete(fill_expression("REPORT(VALUE)", node, REPORT=report, VALUE=node))
        )

    # -- statements. `bound` has the locals that may have a value before them.

    def _split_block(
        self, block: list[ast.stmt], context: Context, bound: set[str], *, is_last: bool = False
    ) -> Iterator[Conjunct]:
        """`is_last` says that the block is a function's body, whose end would return None."""
        kept: list[ast.stmt] = []
        covered: set[ast.stmt] = set()
        for index, statement in enumerate(block):
            is_result = is_last and isinstance(statement, ast.Return)
            if not (is_result or (_is_check(statement) and bound.isdisjoint(list_bound_names([statement])))):
                kept, bound = [*kept, statement], bound.union(list_bound_names([statement]))
                continue
            ending = fill("return True", statement) if is_last else []

            def wrap(
                inner: list[ast.stmt], before: list[ast.stmt] = kept, ending: list[ast.stmt] = ending
            ) -> list[ast.stmt]:
                return [*_select_needed(before, inner), *inner, *ending]

            covered.update(_select_needed(kept, [statement]))
            yield from self._split_statement(statement, context.enter(wrap, index), bound)
            if is_result:
                kept, is_last = [*kept, *ending], False
                covered.update(ending)
                break
        if is_last or not covered.issuperset(kept):  # even an unused value may raise
            yield Conjunct(context.enter(list, len(block)), kept or fill("pass", block[0]))

    def _split_statement(self, node: ast.stmt, context: Context, bound: set[str]) -> Iterator[Conjunct]:
        def at(field: str) -> Context:
            return context.enter(lambda inner: [replace_fields(node, **{field: inner})])

        match node:
            case ast.Return(ast.expr() as value):
                yield from self._split_expression(value, at("value"), wanted=True)
            case ast.Assert(test):
                yield from self._split_expression(test, at("test"), wanted=True)
            case ast.If(test, [ast.Return()], []):
                yield from self._split_expression(test, at("test"), wanted=False)
            case ast.If(_, body, []):
                yield from self._split_block(body, at("body"), bound)
            case ast.For(target, iterable, body, []):
                selections, rest = self._select_elements(iterable, at("iter"))
                for element, selected in selections:

                    def wrap(inner: list[ast.stmt], selected: ast.expr = selected) -> list[ast.stmt]:
                        return [replace_fields(node, iter=selected, body=inner)]

                    yield from self._split_block(
                        body, context.enter(wrap, 0, elements=(element,)), bound | _list_names([target])
                    )
                yield from rest
            case _:
                yield Conjunct(context, [node])

    # -- expressions. One has the truth value `wanted` if all that replace it in its conjuncts have.

    def _split_expression(self, node: ast.expr, context: Context, *, wanted: bool) -> Iterator[Conjunct]:
        match node:
            case ast.UnaryOp(ast.Not(), operand):
                yield from self._split_expression(
                    operand,
                    context.enter(lambda inner: replace_fields(node, operand=inner)),
                    wanted=not wanted,
                )
            case ast.BoolOp(operator, [*first, last]) if isinstance(operator, ast.And) == wanted:
                for index, operand in enumerate(first, 1):
                    inner = context.enter(
                        lambda value: fill_expression("not not VALUE", node, VALUE=value), index
                    )
                    yield from self._split_expression(operand, inner, wanted=wanted)
                yield from self._split_expression(last, context.enter(copy, 0), wanted=wanted)
            case ast.BoolOp(_, [*guards, last]):
                inner = context.enter(lambda value: replace_fields(node, values=[*guards, value]))
                yield from self._split_expression(last, inner, wanted=wanted)
            case ast.Call(ast.Name(name), [ast.GeneratorExp() | ast.ListComp() as loop], []) if name == (
                "all" if wanted else "any"
            ) and self._definition.is_builtin(name):
                inner = context.enter(lambda value: replace_fields(node, args=[value]))
                yield from self._split_comprehension(loop, 0, inner, wanted=wanted)
            case ast.Call() if wanted and self._depth < _MAX_CALL_DEPTH:
                yield from self._split_call(node, context)
            case _:
                yield Conjunct(context, node)

    def _split_comprehension(
        self, node: ast.GeneratorExp | ast.ListComp, level: int, context: Context, *, wanted: bool
    ) -> Iterator[Conjunct]:
        if level == len(loops := node.generators):
            yield from self._split_expression(
                node.elt, context.enter(lambda value: replace_fields(node, elt=value)), wanted=wanted
            )
            return

        def over(iterable: ast.expr) -> ast.GeneratorExp | ast.ListComp:
            return replace_fields(
                node,
                generators=[*loops[:level], replace_fields(loops[level], iter=iterable), *loops[level + 1 :]],
            )

        selections, rest = self._select_elements(loops[level].iter, context.enter(over))
        for element, selected in selections:
            yield from self._split_comprehension(
                over(selected), level + 1, context.enter(copy, 0, elements=(element,)), wanted=wanted
            )
        yield from rest

    def _split_call(self, call: ast.Call, context: Context) -> Iterator[Conjunct]:
        callee = self._find_value(
            call.func, context.enter(lambda value: replace_fields(call, func=value)), lambda one: one
        )
        arguments = call.args
        if type(callee) is MethodType and isinstance(call.func, ast.Attribute):
            # The receiver may be written as `super()`.
            is_constant = isinstance(callee.__self__, VariableOwner | type)
            receiver = fill_expression(
                "(WRITTEN, SELF)[1]" if is_constant else "WRITTEN",
                call,
                WRITTEN=call.func.value,
                SELF=callee.__self__,
            )
            is_own = (
                is_constant or getattr(callee.__self__.__class__, call.func.attr, None) is callee.__func__
            )
            callee, arguments = callee.__func__ if is_own else None, [receiver, *arguments]
        if (definition := Definition.find(callee)) is None:
            yield Conjunct(context, call)
            return
        inner = context.enter(
            lambda part: replace_fields(call, func=fill_expression("PART", call, PART=part), args=arguments)
        )
        yield from Splitter(definition, self._run_trial, self._depth + 1).split(inner)

    def _select_elements(
        self, node: ast.expr, context: Context
    ) -> tuple[list[tuple[Hashable, ast.expr]], list[Conjunct]]:
        """Return an iterable for each element, with a name for that; and the conjunct for any others."""
        container, view = node, "keys"
        match node:
            case ast.Call(ast.Attribute(mapping, "keys" | "values" | "items" as view), [], []):
                container = mapping
        kind, elements = self._find_value(container, context, _list_elements) or ("", ())
        if not 0 < len(elements) <= MAX_CONJUNCTS or (container is not node and "dict" not in kind):
            return [], list(self._split_iterable(node, context))
        template = {
            "dict": f"({_ENTRIES[view]},)",
            "dict variable": f"({_ENTRIES[view]},) if KEY in ITEMS else ()",
            "values": "(KEY,)",
            "list": "(ITEMS[KEY],)",
            "other": "([*ITEMS][KEY],)",
        }[kind]
        selections = [
            (
                one,
                fill_expression(
                    template, node, ITEMS=container, KEY=ast.copy_location(ast.Constant(one), node)
                ),
            )
            for one in elements
        ]
        if kind != "dict variable":
            return selections, []
        rest = fill_expression(
            "() if {*ITEMS} <= KEYS else ALL", node, ITEMS=container, KEYS=frozenset(elements), ALL=node
        )
        return selections, [Conjunct(context, rest)]

    def _split_iterable(self, node: ast.expr, context: Context) -> Iterator[Conjunct]:
        """Yield the conjuncts of a loop whose elements depend on the state."""
        match node:
            case ast.List(items) | ast.Tuple(items) if any(isinstance(one, ast.Starred) for one in items):
                for index, item in enumerate(items, 1):
                    part = item.value if isinstance(item, ast.Starred) else replace_fields(node, elts=[item])
                    yield from self._split_iterable(part, context.enter(copy, index))
            case _:
                yield Conjunct(context, node, Narrower().narrow(node, self._definition))


def _list_elements(container: Any) -> tuple[str, Sequence[Any]]:
    """Return the kind of a container, and its keys, elements or indexes."""
    if type(container) is TrackedDict:
        layout = container._collection.owner.layout
        start, places = layout.starts[0].values, layout.member_places(container._collection)
        return "dict variable", [place.key for place in places if start.get(place, layout.default(place))]
    if container.__class__ is dict:
        return "dict", tuple(container) if is_value(tuple(container)) else ()
    if isinstance(container, TrackedList):
        return "list", range(len(container))
    if is_value(elements := tuple(islice(container, MAX_CONJUNCTS + 1))):
        distinct = {key(one): one for one in elements}
        return "values", list(distinct.values()) if len(elements) <= MAX_CONJUNCTS else ()
    return "other", () if isinstance(container, set | frozenset) else range(len(elements))


def _is_check(statement: ast.stmt) -> bool:
    """Return whether a statement can only return False, raise, or go on to the next one."""
    if isinstance(statement, ast.FunctionDef):
        return False
    nodes = list(ast.walk(statement))
    results = [node.value for node in nodes if isinstance(node, ast.Return)]
    in_loops = {
        inner for node in nodes if isinstance(node, ast.For) for one in node.body for inner in ast.walk(one)
    }
    return (
        any(isinstance(node, ast.Return | ast.Assert) for node in nodes)
        and all(isinstance(result, ast.Constant) and result.value is False for result in results)
        and not any(isinstance(node, ast.Break) for node in nodes)
        and in_loops.issuperset(node for node in nodes if isinstance(node, ast.Continue))
    )


def _select_needed(before: list[ast.stmt], statements: list[ast.stmt]) -> list[ast.stmt]:
    """Leave out the assignments whose values these statements do not use."""
    needed, names = [], _list_names(statements)
    for statement in reversed(before):
        is_assignment = isinstance(statement, ast.Assign | ast.AnnAssign)
        if not is_assignment or not names.isdisjoint(list_bound_names([statement])):
            needed.append(statement)
            names |= _list_names([statement])
    return needed[::-1]


def _list_names(nodes: Sequence[ast.AST]) -> set[str]:
    return {inner.id for node in nodes for inner in ast.walk(node) if isinstance(inner, ast.Name)}
