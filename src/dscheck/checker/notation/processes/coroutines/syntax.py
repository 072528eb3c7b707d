"""Splits an `async def` into blocks, by rewriting it as a generator.

await x       yield from open_awaitable(x)
yield x       yield Item(x), which distinguishes it from a pause
f(x)          adopt(f(x)), unless it is awaited at once: the result may be a coroutine
"""

import ast
from collections.abc import Mapping, Sequence
from copy import copy
from functools import partial
from typing import Any, Final

from dscheck.checker.notation.processes.blocks import SCOPES, Block, Goto, Handler, has_yield
from dscheck.checker.notation.processes.control_flow import ControlFlowGraph
from dscheck.common.generated_code import map_children
from dscheck.common.syntax import list_bound_names

_SUBSTITUTED: Final = ("gather", "Future")
"""These may be asyncio's, which bypass the event loop. Under another name, they are refused."""

_BODY: Final = """
try:
    BODY
except StopIteration as A:
    raise RuntimeError("coroutine raised StopIteration") from A
"""
_ASYNC_FOR: Final = """
ITERATOR = begin_async_loop(VALUE)
try:
    while FETCHED := (yield from fetch_item(ITERATOR)):
        TARGET = FETCHED[0]
        BODY
    else:
        OTHERWISE
finally:
    end_async_loop(ITERATOR)
"""
_COMPREHENSIONS: Final = {
    ast.ListComp: ("RESULT = []", "RESULT.append(VALUE)"),
    ast.SetComp: ("RESULT = {*()}", "RESULT.add(VALUE)"),
    ast.DictComp: ("RESULT = {}", "RESULT.update({KEY: VALUE})"),
}
"""How each kind begins, and adds an element."""


def rewrite_as_generator(function: ast.AsyncFunctionDef, runtime: Mapping[str, Any]) -> ast.FunctionDef:
    """`async with` and `async for` remain, for `CoroutineGraph`."""
    arguments = {one for node in ast.walk(function) if isinstance(node, ast.Call) for one in node.args}

    def call(name: str, argument: ast.expr) -> ast.expr:
        callee = ast.copy_location(ast.Constant(runtime[name]), argument)
        return ast.copy_location(ast.Call(callee, [argument], []), argument)

    def convert_parts(node: Any) -> Any:
        """Convert an expression whose value needs no `adopt`."""
        if not isinstance(node, ast.Call):
            return convert(node)
        name = getattr(node.func, "id", None) or getattr(node.func, "attr", None)
        new = map_children(node, convert_parts if name in ("zip", "enumerate") else convert)
        if name in _SUBSTITUTED and not has_yield(node):
            new.func = call("find_substitute", new.func)
        return new

    def convert(node: Any) -> Any:
        match node:
            case ast.Await():
                awaited = call("open_awaitable", convert_parts(node.value))
                return ast.copy_location(ast.YieldFrom(awaited), node)
            case ast.Yield():
                item = convert(node.value or ast.copy_location(ast.Constant(None), node))
                return ast.copy_location(ast.Yield(call("Item", item)), node)
            case ast.Call():
                return call("adopt", convert_parts(node))
            case ast.Attribute(attr="__traceback__", ctx=ast.Load()) if node not in arguments:
                return call("check_traceback", map_children(node, convert))
            case ast.Attribute(attr="__context__", ctx=ast.Load()):
                return call("check_chained", map_children(node, convert))
            case ast.For() | ast.AsyncFor() | ast.comprehension():
                return map_children(
                    node, lambda one: convert_parts(one) if one is node.iter else convert(one)
                )
        return node if isinstance(node, SCOPES) else map_children(node, convert)

    fields: dict[str, Any] = dict(ast.iter_fields(function), body=list(map(convert, function.body)))
    return ast.copy_location(ast.FunctionDef(**fields), function)


class CoroutineGraph(ControlFlowGraph):
    def wrap_body(self, body: list[ast.stmt]) -> list[ast.stmt]:
        return self.fill(_BODY, self._function, BODY=body)

    def _add_block(self) -> Block:
        block = super()._add_block()
        block.active = self._context.caught
        return block

    def _add(self, node: ast.stmt) -> None:
        self._block.active = self._context.caught  # the first block of a handler was added outside it
        if isinstance(node, ast.AsyncWith):
            self._add_async_with(node, node.items)
        elif isinstance(node, ast.AsyncFor):
            hidden = {"ITERATOR": self._add_temporary(), "FETCHED": self._add_temporary()}
            parts = {"VALUE": node.iter, "TARGET": node.target, "BODY": node.body, "OTHERWISE": node.orelse}
            self._add_template(_ASYNC_FOR, node, **hidden, **parts)
        else:
            super()._add(node)

    def _begin_iteration(self, iterable: ast.expr) -> tuple[str, str | None]:
        generator, keys = super()._begin_iteration(iterable)
        self._write("check_loop(G)", iterable, G=generator)
        return generator, keys

    def _mark_handling(self, handler: Handler) -> None:
        handler.block.active = handler.variable

    def _add_template(self, template: str, place: ast.stmt | ast.expr, /, **parts: object) -> None:
        self._add_all(self.fill(template, place, **parts))

    def _add_async_with(self, node: ast.AsyncWith, items: Sequence[ast.withitem]) -> None:
        if not items:
            self._add_all(node.body)
            return
        add = partial(self._add_template, MANAGER=self._add_temporary(), ENTERED=self._add_temporary())
        add("MANAGER = VALUE; ENTERED = yield from enter_async(MANAGER)", node, VALUE=items[0].context_expr)
        add_exit = partial(add, "yield from exit_async(MANAGER, None)", node)
        with self._catching(node, add_exit) as handler:
            if items[0].optional_vars is not None:
                add("TARGET = ENTERED", node, TARGET=items[0].optional_vars)
            self._add_async_with(node, items[1:])
        add_exit()
        self._block.statements.append(Goto(after := self._add_block(), node))
        self._block = handler.block
        with self._handling(handler):
            add(
                "if not (yield from exit_async(MANAGER, CAUGHT)): raise CAUGHT", node, CAUGHT=handler.variable
            )
        self._go_on_in(after, node)

    def _split(self, node: Any, *, is_kept: bool = False) -> Any:
        if isinstance(node, ast.GeneratorExp):
            first = copy(node.generators[0])
            first.iter = ast.Constant(None)  # it is evaluated at once, and so may pause
            if any(map(has_yield, (node.elt, first, *node.generators[1:]))):
                self.refuse(node, "a process cannot pause in a generator expression; write [...] instead")
        if type(node) in _COMPREHENSIONS and has_yield(node):
            return self._split_comprehension(node)
        return super()._split(node, is_kept=is_kept)

    def _split_comprehension(self, node: Any) -> ast.expr:
        """Write it as loops. Its variables become temporary ones, since they have a scope of their own."""
        targets = list_bound_names(clause.target for clause in node.generators)
        names, outer = {name: self._add_temporary() for name in targets}, node.generators[0].iter

        def rename(part: Any) -> Any:
            if part is outer:
                return part
            new = map_children(part, rename)
            if isinstance(new, ast.Name):
                new.id = names.get(new.id, new.id)
            elif isinstance(new, ast.arg):
                new.arg = names.get(new.arg, new.arg)
            return new

        node, result = rename(node), self._add_temporary()
        begin, add = _COMPREHENSIONS[type(node)]
        key, value = (node.key, node.value) if isinstance(node, ast.DictComp) else (None, node.elt)
        body = self.fill(add, node, RESULT=result, KEY=key, VALUE=value)
        for clause in reversed(node.generators):
            for test in reversed(clause.ifs):
                body = self.fill("if TEST: BODY", node, TEST=test, BODY=body)
            loop = ast.AsyncFor if clause.is_async else ast.For
            body = [ast.copy_location(loop(clause.target, clause.iter, body, []), node)]
        self._add_template(f"{begin}\nLOOP", node, RESULT=result, LOOP=body)
        return ast.copy_location(ast.Name(result, ast.Load()), node)
