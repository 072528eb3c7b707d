"""Derives the conjuncts of a pure function from its source.

    a and b, not (a or b)              one for each operand
    guard or (a and b)                 `guard or a`, and `guard or b`
    all(...), not any(...), for        one for each element, if all states have the same ones
    if not a: return False             one for each such statement, after the assignments that it needs
    self.helper(x)                     one for each conjunct of the helper

These nest. What a loop runs over, and what a call refers to, is found by a *trial run*, which stops at that
point, and fails if it reads the state on the way.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Hashable, Iterator, Sequence
from copy import copy
from itertools import islice
from types import FunctionType, MethodType
from typing import Any, Final, NamedTuple, TypeVar

from dscheck.checker.notation.code_index.libraries import is_standard
from dscheck.checker.notation.constants import VariableOwner
from dscheck.checker.notation.dicts import TrackedDict
from dscheck.checker.notation.sequences import TrackedList
from dscheck.checker.notation.values import is_value, key
from dscheck.common.generated_code import bind_code, compile_function, fill
from dscheck.common.syntax import find_definition, list_bound_names, list_parameters, register_definition

N = TypeVar("N", bound=ast.AST)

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


class Splitter:
    """Splits one function. `run_trial` calls a variant of the invariant, and returns what it has `Found`."""

    def __init__(
        self, function: FunctionType, run_trial: Callable[[FunctionType], Any], depth: int = 0
    ) -> None:
        definition, self._class_name = find_definition(function.__code__) or (None, "")
        assert isinstance(definition, ast.FunctionDef), "a pure function has source"
        self._definition = definition
        self._function, self._run_trial, self._depth = function, run_trial, depth
        self._locals = [*list_parameters(self._definition), *list_bound_names(self._definition.body)]

    def split(self, context: Context) -> Iterator[Conjunct]:
        """The context takes a function."""
        return self._split_block(
            self._definition.body,
            context.enter(self._define),
            {*list_parameters(self._definition)},
            is_last=True,
        )

    def _define(self, body: list[ast.stmt]) -> FunctionType:
        # A name stays local even without its assignments, so that reading it raises.
        declared = [one for name in self._locals for one in fill("NAME: None", self._definition, NAME=name)]
        definition, original = _replace(self._definition, body=[*declared, *body]), self._function
        code = compile_function(definition, original.__code__, self._class_name)
        register_definition(code, definition, self._class_name, original.__code__)
        function = bind_code(code, original)
        function.__defaults__, function.__kwdefaults__ = original.__defaults__, original.__kwdefaults__
        return function

    def _find_value(self, node: ast.expr, context: Context, examine: Callable[[Any], Any]) -> Any:
        def report(value: Any) -> None:
            raise Found(examine(value))

        return self._run_trial(context.complete(_fill("REPORT(VALUE)", node, REPORT=report, VALUE=node)))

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
            return context.enter(lambda inner: [_replace(node, **{field: inner})])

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
                        return [_replace(node, iter=selected, body=inner)]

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
                    operand, context.enter(lambda inner: _replace(node, operand=inner)), wanted=not wanted
                )
            case ast.BoolOp(operator, [*first, last]) if isinstance(operator, ast.And) == wanted:
                for index, operand in enumerate(first, 1):
                    inner = context.enter(lambda value: _fill("not not VALUE", node, VALUE=value), index)
                    yield from self._split_expression(operand, inner, wanted=wanted)
                yield from self._split_expression(last, context.enter(copy, 0), wanted=wanted)
            case ast.BoolOp(_, [*guards, last]):
                inner = context.enter(lambda value: _replace(node, values=[*guards, value]))
                yield from self._split_expression(last, inner, wanted=wanted)
            case ast.Call(ast.Name(name), [ast.GeneratorExp() | ast.ListComp() as loop], []) if (
                name == ("all" if wanted else "any") and name not in self._function.__globals__
            ):
                inner = context.enter(lambda value: _replace(node, args=[value]))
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
                node.elt, context.enter(lambda value: _replace(node, elt=value)), wanted=wanted
            )
            return

        def over(iterable: ast.expr) -> ast.GeneratorExp | ast.ListComp:
            return _replace(
                node, generators=[*loops[:level], _replace(loops[level], iter=iterable), *loops[level + 1 :]]
            )

        selections, rest = self._select_elements(loops[level].iter, context.enter(over))
        for element, selected in selections:
            yield from self._split_comprehension(
                over(selected), level + 1, context.enter(copy, 0, elements=(element,)), wanted=wanted
            )
        yield from rest

    def _split_call(self, call: ast.Call, context: Context) -> Iterator[Conjunct]:
        callee = self._find_value(
            call.func, context.enter(lambda value: _replace(call, func=value)), lambda one: one
        )
        arguments = call.args
        if type(callee) is MethodType and isinstance(call.func, ast.Attribute):
            # The receiver may be written as `super()`.
            is_constant = isinstance(callee.__self__, VariableOwner | type)
            receiver = _fill(
                "(WRITTEN, SELF)[1]" if is_constant else "WRITTEN",
                call,
                WRITTEN=call.func.value,
                SELF=callee.__self__,
            )
            is_own = (
                is_constant or getattr(callee.__self__.__class__, call.func.attr, None) is callee.__func__
            )
            callee, arguments = callee.__func__ if is_own else None, [receiver, *arguments]
        if not _can_split(callee):
            yield Conjunct(context, call)
            return
        inner = context.enter(
            lambda part: _replace(call, func=_fill("PART", call, PART=part), args=arguments)
        )
        yield from Splitter(callee, self._run_trial, self._depth + 1).split(inner)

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
            return [], [Conjunct(context, node)]
        template = {
            "dict": f"({_ENTRIES[view]},)",
            "dict variable": f"({_ENTRIES[view]},) if KEY in ITEMS else ()",
            "values": "(KEY,)",
            "list": "(ITEMS[KEY],)",
            "other": "([*ITEMS][KEY],)",
        }[kind]
        selections = [
            (one, _fill(template, node, ITEMS=container, KEY=ast.copy_location(ast.Constant(one), node)))
            for one in elements
        ]
        if kind != "dict variable":
            return selections, []
        rest = _fill(
            "() if {*ITEMS} <= KEYS else ALL", node, ITEMS=container, KEYS=frozenset(elements), ALL=node
        )
        return selections, [Conjunct(context, rest)]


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


def _can_split(callee: object) -> bool:
    if type(callee) is not FunctionType or is_standard(callee.__module__) or hasattr(callee, "__wrapped__"):
        return False
    found = find_definition(callee.__code__)
    return found is not None and isinstance(found[0], ast.FunctionDef)


def _is_check(statement: ast.stmt) -> bool:
    """Return whether a statement can only return False, raise, or go on to the next one."""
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


def _replace(node: N, **fields: object) -> N:
    vars(new := copy(node)).update(fields)
    return new


def _fill(template: str, place: ast.expr, **parts: object) -> ast.expr:
    [statement] = fill(f"_ = {template}", place, **parts)
    assert isinstance(statement, ast.Assign)
    return statement.value
