"""Splits the statements of a generator into blocks.

Only a statement with a `yield` is taken apart. Any other stays as it is, except for the `break`, `continue`
and `return` that leave it. As in CPython, the code of a `finally` is repeated for each way of reaching it.
"""

import ast
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from copy import copy
from functools import partial
from typing import Any, NamedTuple

from dscheck.checker.notation.processes.blocks import Block, BlockWriter, Goto, Handler, has_yield, walk_scope
from dscheck.common.generated_code import map_children


class _Cleanup(NamedTuple):
    """A `finally`, or the exit of a `with`."""

    write: Callable[[], None]
    handler: Handler | None
    context: _Context
    """Like `handler`, that around the whole statement."""


class _Loop(NamedTuple):
    head: Block
    after: Block
    cleanup: _Cleanup | None


class _Context(NamedTuple):
    loop: _Loop | None = None
    cleanup: _Cleanup | None = None
    caught: str | None = None
    """The variable with the exception for a bare `raise`."""


def _is_new(node: ast.expr) -> bool:
    """Return whether no other code can have the value of an expression, and so change it."""
    match node:
        case ast.Call(ast.Name(name) | ast.Attribute(attr=name)):
            return name in ("range", "sorted", "list", "tuple", "set", "dict", "copy", "union", "difference")
    return isinstance(
        node, ast.BinOp | ast.Tuple | ast.List | ast.Set | ast.Dict | ast.SetComp | ast.DictComp
    )


def _is_busy_wait(loop: ast.While) -> bool:
    has_effect = any(isinstance(part, ast.Call | ast.NamedExpr) for part in ast.walk(loop.test))
    return not has_effect and all(isinstance(one, ast.Pass | ast.Continue) for one in loop.body)


class ControlFlowGraph(BlockWriter):
    def __init__(self, function: ast.FunctionDef, file: str, runtime: Mapping[str, object]) -> None:
        self._context = _Context()
        super().__init__(function, file, runtime)
        self._add_all(function.body)
        end = ast.Pass(lineno=function.end_lineno or function.lineno, col_offset=0)
        self._write("return None, None", end)

    def wrap_body(self, body: list[ast.stmt]) -> list[ast.stmt]:
        """Return the body of the translated function, given the code that runs its blocks."""
        return body

    def _add_all(self, statements: Sequence[ast.stmt]) -> None:
        for statement in statements:
            self._add(statement)

    def _add(self, node: ast.stmt) -> None:
        if not self._needs_blocks(node):
            self._block.statements += self._adapt(node)
            return
        match node:
            case ast.Expr(value=ast.Yield() as value):
                self._suspend(value)
            case ast.Expr(value=ast.YieldFrom() as value):
                self._delegate(value)
                self._go_on_in(self._add_block(), node)
            case ast.Assign() | ast.AnnAssign() | ast.Assert():
                first = node.test if isinstance(node, ast.Assert) else node.value
                self._refuse_yield(*(child for child in ast.iter_child_nodes(node) if child is not first))
                self._add(map_children(node, self._split))
            case ast.Expr() | ast.Return() | ast.Raise():
                self._add(self._split_operands(node))
            case ast.AugAssign():
                self._add_augmented(node)
            case ast.If():
                self._add_if(node)
            case ast.While() | ast.For():
                self._add_loop(node)
            case ast.Match():
                self._add_match(node)
            case ast.Try():
                self._add_try(node)
            case ast.With():
                self._add_with(node, node.items)
            case _:
                self.refuse(node, "a process cannot pause in this statement; move the pause out of it")

    def _needs_blocks(self, node: ast.stmt) -> bool:
        """A `Goto` cannot leave a loop that is not taken apart, as a `return` to a cleanup would have to."""
        loops = (part for part in walk_scope(node) if isinstance(part, ast.For | ast.While))
        returns = (part for loop in loops for part in walk_scope(loop) if isinstance(part, ast.Return))
        return has_yield(node) or (self._context.cleanup is not None and any(returns))

    # -- statements without `yield`

    def _adapt(self, node: Any, is_in_loop: bool = False, is_in_handler: bool = False) -> list[Any]:
        context = self._context
        match node:
            case ast.Pass() | ast.Global() | ast.Nonlocal() | ast.Expr(value=ast.Constant()):
                return []
            case ast.FunctionDef() | ast.AsyncFunctionDef() | ast.ClassDef():
                return [node]
            case ast.Return() if context.cleanup is None:
                return self.fill("return VALUE, None", node, VALUE=node.value)
            case ast.Return():
                result = self._add_temporary()
                rest = self._unwind(None, self.fill("return RESULT, None", node, RESULT=result))
                return self.fill("RESULT = VALUE; REST", node, RESULT=result, VALUE=node.value, REST=rest)
            case ast.Break() | ast.Continue() if context.loop and not is_in_loop:
                target = context.loop.after if isinstance(node, ast.Break) else context.loop.head
                return self._unwind(context.loop.cleanup, [Goto(target, node)])
            case ast.Raise(exc=None) if context.caught and not is_in_handler:
                return self.fill("raise CAUGHT", node, CAUGHT=context.caught)
            case ast.While() if _is_busy_wait(node):
                node = copy(node)
                node.body = self.fill("refuse_busy_wait()", node)
        new = copy(node)
        for name in ("body", "handlers", "orelse", "finalbody", "cases"):
            if parts := getattr(node, name, None):
                in_loop = is_in_loop or (name == "body" and isinstance(node, ast.For | ast.While))
                in_handler = is_in_handler or name == "handlers"
                adapted = [one for part in parts for one in self._adapt(part, in_loop, in_handler)]
                setattr(new, name, adapted or self.fill("pass", parts[0]))
        return [new]

    def _unwind(self, until: _Cleanup | None, last: list[ast.stmt]) -> list[ast.stmt]:
        """Return statements that run the cleanups inside `until`, and then `last`."""
        if (cleanup := self._context.cleanup) is until or cleanup is None:
            return last
        saved = self._block, self._handler, self._context
        self._handler, self._context = cleanup.handler, cleanup.context
        first = self._block = self._add_block()
        cleanup.write()
        self._block.statements += self._unwind(until, last)
        self._block, self._handler, self._context = saved
        return [Goto(first, last[0])]

    # -- statements with `yield`

    def _add_augmented(self, node: ast.AugAssign) -> None:
        new = copy(node)
        if isinstance(node.target, ast.Name):
            self._write("A = NAME", node, NAME=node.target.id)  # if it is unbound, that shows now
            new.value = self._split(node.value)
            self._add(new)
            return
        target = self._split_operands(node.target, is_kept=True)
        vars(read := copy(target)).update(ctx=ast.Load())
        old: Any = self._keep(read)
        new.target, new.value = (
            ast.copy_location(ast.Name(old.id, ast.Store()), node),
            self._split(node.value),
        )
        self._write("UPDATE; TARGET = OLD", node, UPDATE=new, TARGET=target, OLD=old)

    def _add_branch(self, block: Block, statements: Sequence[ast.stmt], after: Block) -> None:
        self._block = block
        self._add_all(statements)
        self._go_on_in(after, statements[-1] if statements else self._function)

    def _add_if(self, node: ast.If) -> None:
        otherwise, after = self._add_block(), self._add_block()
        self._write("if not TEST: SKIP", node, TEST=self._split(node.test), SKIP=Goto(otherwise, node))
        self._go_on_in(self._add_block(), node)
        self._add_branch(self._block, node.body, after)
        self._add_branch(otherwise, node.orelse, after)

    def _add_match(self, node: ast.Match) -> None:
        self._refuse_yield(*(case.guard for case in node.cases))
        new, after = copy(node), self._add_block()
        blocks = [self._add_block() for _ in node.cases]
        new.subject = self._split(node.subject)
        new.cases = [
            ast.match_case(case.pattern, case.guard, [Goto(block, node)])
            for case, block in zip(node.cases, blocks, strict=True)
        ]
        self._block.statements += [new, Goto(after, node)]
        for case, block in zip(node.cases, blocks, strict=True):
            self._add_branch(block, case.body, after)

    def _add_loop(self, node: ast.For | ast.While) -> None:
        head, body, otherwise, after = (self._add_block() for _ in range(4))
        leave = Goto(otherwise, node)
        if isinstance(node, ast.For):
            self._refuse_yield(node.target)
            generator, keys = self._begin_iteration(node.iter)
            self._go_on_in(head, node)
            if keys is not None:
                self._write("if KEYS is not None: check_keys(KEYS, MODEL)", node, KEYS=keys)
            self._resume(generator, "None, None", node)
            self._write("if B is None: LEAVE\nTARGET = A", node, LEAVE=leave, TARGET=node.target)
        else:
            self._go_on_in(head, node)
            if not (isinstance(node.test, ast.Constant) and node.test.value):
                self._write("if not TEST: LEAVE", node, TEST=self._split(node.test), LEAVE=leave)
        self._go_on_in(body, node)
        outer = self._context
        self._context = outer._replace(loop=_Loop(head, after, outer.cleanup))
        self._add_branch(body, node.body, head)
        self._context = outer
        self._add_branch(otherwise, node.orelse, after)

    def _begin_iteration(self, iterable: ast.expr) -> tuple[str, str | None]:
        """Return a variable with a copyable generator of the items, and one for `check_keys` if needed."""
        generator = self._add_temporary(is_generator=True)
        keys = None if _is_new(iterable) else self._add_temporary()
        write, origin = partial(self._write, G=generator, KEYS=keys), "None, '', ()"
        match iterable := self._split(iterable):
            case ast.Call(ast.Attribute(ast.Attribute(owner, name), "keys"), [], []) if name[:2] != "__":
                write(f"B = OWNER; A = view_dict(B.{name}, 'keys')", iterable, OWNER=owner)
                origin = f"B, {name!r}, ()"
            case ast.Attribute(owner, name) if name[:2] != "__":
                write(f"B = OWNER; A = B.{name}", iterable, OWNER=owner)
                origin = f"B, {name!r}, ()"
            case ast.Subscript(ast.Attribute(owner, name), ast.Name() | ast.Constant()) if name[:2] != "__":
                write(f"B = OWNER, KEY; A = B[0].{name}[B[1]]", iterable, OWNER=owner, KEY=iterable.slice)
                origin = f"B[0], {name!r}, B[1:]"
            case _:
                write("A = VALUE", iterable, VALUE=self._replace_iterators(iterable))
        if keys is not None:
            write(f"KEYS = watch_keys(A, MODEL, {origin}) if isinstance(A, RESIZABLE) else None", iterable)
        # A set is copied here, and not in `begin_loop`, so that the audit of its order names this line.
        write("if isinstance(A, UNORDERED): A = (*A,)\nG = begin_loop(A)", iterable)
        return generator, keys

    def _replace_iterators(self, node: ast.expr) -> ast.expr:
        """Make a call such as `enumerate(zip(a, b.values()))` give a generator."""
        match node:
            case ast.Call(ast.Attribute(mapping, "keys" | "items" | "values" as name), [], []):
                return self._fill_expression(f"view_dict(VALUE, {name!r})", mapping)
            case ast.Call(ast.Name(name) | ast.Attribute(ast.Name("itertools"), name)):
                call = copy(node)
                call.func = self._fill_expression("find_iterator(VALUE)", node.func)
                if name in ("zip", "enumerate"):
                    call.args = list(map(self._replace_iterators, node.args))
                return call
        return node

    def _fill_expression(self, template: str, value: ast.expr) -> ast.expr:
        [statement] = self.fill(template, value, VALUE=value)
        assert isinstance(statement, ast.Expr)
        return statement.value

    @contextmanager
    def _catching(self, place: ast.stmt, cleanup: Callable[[], None] | None = None) -> Iterator[Handler]:
        """Send the exceptions of the code that is added in the block to a new handler."""
        handler, context = self._handler, self._context
        self._handler = Handler(self._add_block(), self._add_temporary())
        if cleanup is not None:
            self._context = context._replace(cleanup=_Cleanup(cleanup, handler, context))
        self._go_on_in(self._add_block(), place)
        yield self._handler
        self._handler, self._context = handler, context
        self._go_on_in(self._add_block(), place)

    @contextmanager
    def _handling(self, handler: Handler) -> Iterator[None]:
        outer, self._context = self._context, self._context._replace(caught=handler.variable)
        yield
        self._context = outer

    def _mark_handling(self, handler: Handler) -> None:
        """Called for a handler that is one block. Only a coroutine keeps track of the active exception."""

    def _add_try(self, node: ast.Try) -> None:
        if not node.finalbody:
            self._add_handlers(node)
            return
        with self._catching(node, partial(self._add_all, node.finalbody)) as handler:
            self._add_handlers(node) if node.handlers else self._add_all(node.body)
        after = self._add_block()
        self._add_branch(self._block, node.finalbody, after)
        self._block = handler.block
        with self._handling(handler):
            self._add_all(node.finalbody)
        self._write("raise CAUGHT", node, CAUGHT=handler.variable)
        self._block = after

    def _add_handlers(self, node: ast.Try) -> None:
        self._refuse_yield(*(clause.type for clause in node.handlers))
        with self._catching(node) as handler:
            self._add_all(node.body)
        after, clauses = self._add_block(), []
        self._add_branch(self._block, node.orelse, after)
        for clause in node.handlers:
            if not any(map(self._needs_blocks, clause.body)):
                [new] = self._adapt(clause, is_in_handler=True)
                new.body.append(Goto(after, node))
            else:
                new, block = copy(clause), self._add_block()
                new.name, new.body = None, [Goto(block, node)]
                if clause.name:  # Python would delete it at the jump
                    block.statements += self.fill("E = CAUGHT", node, E=clause.name, CAUGHT=handler.variable)
                with self._handling(handler):
                    self._add_branch(block, clause.body, after)
            clauses.append(new)
        raising = self.fill("raise CAUGHT", node, CAUGHT=handler.variable)
        handler.block.statements.append(ast.copy_location(ast.Try(raising, clauses, [], []), node))
        self._block = after

    def _add_with(self, node: ast.With, items: Sequence[ast.withitem]) -> None:
        if not items:
            self._add_all(node.body)
            return
        self._refuse_yield(target := items[0].optional_vars)
        manager, context = self._split(items[0].context_expr), self._add_temporary(is_generator=True)
        self._write("A, C = enter_context(MANAGER, MODEL)", node, C=context, MANAGER=manager)
        write_exit = partial(self._write, "exit_context(C, MODEL, None)", node, C=context)
        with self._catching(node, write_exit) as handler:
            if target is not None:
                self._write("TARGET = A", node, TARGET=target)
            self._add_with(node, items[1:])
        write_exit()
        self._go_on_in(after := self._add_block(), node)
        self._mark_handling(handler)
        template = "if not exit_context(C, MODEL, CAUGHT): raise CAUGHT\nLEAVE"
        leave = Goto(after, node)
        handler.block.statements += self.fill(template, node, C=context, CAUGHT=handler.variable, LEAVE=leave)
