"""Explanation of a false property, a failed guard or an exception: the deciding expression and its values.

    >>> def all_small(sizes):
    ...     return len(sizes) > 0 and all(size < 3 for size in sizes)
    >>> explain(all_small, [1, 5])
    (Reason(condition='size < 3', values=(('size', '5'),)),)

The property is run again under a profiler, to capture the `return` that it takes and its local variables. The
returned expression is decomposed while a single part decides it: a false conjunct, an element that fails
`all(...)`, the `return` of a helper, or the `if` around a `return False`. Every reason is a false condition.

The expressions read the model's variables, so the caller must first make the model read the state in
question. Without source code, the explanation is empty. A condition with side effects is shown without
values.
"""

import ast
import inspect
from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import takewhile
from pathlib import Path
from traceback import extract_tb
from types import FrameType, TracebackType
from typing import Any, Final

from dscheck.checker.notation.model import Model
from dscheck.checker.traces.finding import Bindings, Reason
from dscheck.checker.traces.operands import (
    MAX_LISTED_VALUES,
    UNEXPLAINED,
    find_returned,
    format_operand,
    has_clean_up,
    list_bindings,
    list_inputs,
    list_spanning,
    list_values,
)
from dscheck.checker.traces.scope import NotRepeatable, Scope, capture_return
from dscheck.common.syntax import has_rewritten_assertions

MAX_DEPTH: Final = 3
"""The number of nested helpers and local variables that an explanation looks into."""


def explain(function: Callable[..., Any], *args: Any, depth: int = MAX_DEPTH) -> tuple[Reason, ...]:
    """Return the reasons why ``function(*args)`` is false in the state that the model currently reads."""
    with suppress(*UNEXPLAINED):
        code = inspect.unwrap(function).__code__
        try:
            scope = capture_return(code, lambda: function(*args), is_read_only=True)
        except AssertionError as error:
            return _explain_assert(error)
        if scope:
            return tuple(Explainer(scope, depth=depth).explain_return(False))
    return ()


def _explain_assert(error: AssertionError) -> tuple[Reason, ...]:
    """Return the line and the message of a failed assert, and then its false condition."""
    entry = error.__traceback__
    assert entry is not None
    while entry.tb_next is not None:
        entry = entry.tb_next
    code = entry.tb_frame.f_code
    heading = f"the assert at {Path(code.co_filename).name}:{entry.tb_lineno} fails"
    message = str(error).partition("\n")[0]
    # pytest appends the condition to the message, and shows only that if there is none.
    if has_rewritten_assertions(code) and not _has_message(entry):
        message = ""
    return (Reason(f"{heading}: {message}".rstrip(), is_caption=True), *explain_exception(entry))


def _has_message(entry: TracebackType) -> bool:
    scope = Scope.of_frame(entry.tb_frame, entry.tb_lineno, is_read_only=True)
    statement = list_spanning(scope.tree, scope.line)[-1]
    return not isinstance(statement, ast.Assert) or statement.msg is not None


def explain_result(function: Callable[..., Any], *args: Any) -> tuple[Reason, ...]:
    """Return the expression that ``function(*args)`` returns, true or false, with its operands."""
    with suppress(*UNEXPLAINED):
        scope = capture_return(inspect.unwrap(function).__code__, lambda: function(*args), is_read_only=True)
        if scope and (returned := find_returned(scope)):
            if isinstance(returned, ast.Constant):  # the conditions that have led there, which are false
                reasons = Explainer(scope).explain_return(bool(returned.value))
                return tuple(Reason(f"{reason.condition} is false", reason.values) for reason in reasons)
            return (Reason(scope.format(returned), _limit(list_values(scope, returned, MAX_DEPTH))),)
    return ()


def explain_guard(frame: FrameType, line: int, depth: int = 0) -> tuple[Reason, ...]:
    """Return the reasons why the `require` at this line of a frame has failed.

    With `depth` 0, they are the alternatives of an `or`; otherwise they include conditions within helpers.
    """
    with suppress(*UNEXPLAINED):
        scope = Scope.of_frame(frame, line, is_read_only=False)
        spanning = list_spanning(scope.tree, line)
        for call in _find_calls(spanning, "require"):
            if has_clean_up(spanning):
                return (Reason(scope.format(call.args[0])),)
            if reasons := tuple(Explainer(scope, depth=depth).explain(call.args[0], False)):
                return reasons
    return ()


def explain_empty_choice(frame: FrameType, line: int) -> tuple[Reason, ...]:
    """Return the `choose` at this line of a frame that has no option."""
    with suppress(*UNEXPLAINED):
        scope = Scope.of_frame(frame, line, is_read_only=False)
        spanning = list_spanning(scope.tree, line)
        [call] = _find_calls(spanning, "choose")
        values = {} if has_clean_up(spanning) else list_values(scope, call.args[0], 0)
        return (Reason(f"an option in {scope.format(call)}", _limit(values)),)
    return ()


def _find_calls(spanning: list[ast.stmt], name: str) -> Iterator[ast.Call]:
    """Yield the calls of a function in the innermost statements. A line may have several statements."""
    for statement in spanning:
        parts = (part for part in ast.iter_child_nodes(statement) if isinstance(part, ast.expr))
        for node in (node for part in parts for node in ast.walk(part)):
            match node:
                case ast.Call(func=ast.Name(id=called) | ast.Attribute(attr=called), args=[_]):
                    if called == name:
                        yield node


def explain_exception(entry: TracebackType) -> tuple[Reason, ...]:
    """Return the false condition of an `assert`, or the operands of the expression that has raised."""
    with suppress(*UNEXPLAINED):
        scope = Scope.of_frame(entry.tb_frame, entry.tb_lineno, is_read_only=False)
        spanning = list_spanning(scope.tree, scope.line)
        if has_clean_up(spanning):
            return ()
        statement, explainer = spanning[-1], Explainer(scope).in_loops(spanning)
        if isinstance(statement, ast.Raise):
            return tuple(explainer.explain_branch(spanning))
        if isinstance(statement, ast.Assert):
            with suppress(*UNEXPLAINED):  # the condition itself may have raised
                return tuple(explainer.explain(statement.test, False))
        node = _find_raising(scope, entry, statement)
        if node is not None and (values := list_inputs(scope, node)):
            return (Reason(scope.format(node), _limit(values)),)
    return ()


def _find_raising(scope: Scope, entry: TracebackType, statement: ast.stmt) -> ast.expr | None:
    """Return the expression of the instruction that has raised, if it cannot have changed its operands."""
    code = entry.tb_frame.f_code
    raised = extract_tb(entry, limit=1)[0]
    position = raised.lineno, raised.end_lineno, raised.colno, raised.end_colno
    for node in ast.walk(statement):
        # Since Python 3.12 these have no frame of their own, and an exception discards their variables.
        if isinstance(node, ast.ListComp | ast.SetComp | ast.DictComp) and not code.co_name.endswith("comp>"):
            return None
        if isinstance(node, ast.expr) and position == _locate(node):
            calls = (part for part in ast.walk(node) if isinstance(part, ast.Call | ast.NamedExpr))
            return None if any(scope.has_effects(call) for call in calls if call is not node) else node
    return None


def _locate(node: ast.expr) -> tuple[int | None, ...]:
    return node.lineno, node.end_lineno, node.col_offset, node.end_col_offset


class Explainer:
    """Decomposes Boolean expressions.

    `bound` has the variables of the enclosing loops, and the parameters of a helper.
    """

    def __init__(self, scope: Scope, bound: Bindings = (), depth: int = MAX_DEPTH) -> None:
        self._scope, self._bound, self._depth = scope, bound, depth

    def explain(self, node: ast.expr, value: bool) -> Iterator[Reason]:
        """Yield the reasons why an expression has this truth value; nothing if it has the other."""
        try:
            if bool(self._scope.evaluate(node)) != value:
                return
        except NotRepeatable:
            yield Reason(self._scope.format(_negate(node) if value else node), self._bound)
            return
        yield from self._explain_true(node, _negate(node)) if value else self._explain_false(node)

    def explain_return(self, value: bool) -> Iterator[Reason]:
        """Yield the reasons why the scope's function has returned this truth value."""
        returned, function = find_returned(self._scope), self._scope.function
        if returned is None or function is None:
            return
        spanning = list_spanning(function, self._scope.line)
        explainer = self.in_loops(spanning)
        match returned:
            # A @leads_to property returns (cause, effect), and is violated where the effect stays false.
            case ast.Tuple(elts=[_, effect]):
                yield from explainer.explain(effect, value)
            case ast.Constant():
                if reasons := list(explainer.explain_branch(spanning)):
                    yield from reasons
                elif not value and _count_returns(function) > 1:
                    yield Reason(f"the result in line {returned.lineno}", explainer._list_locals(function))
            case _:
                yield from explainer.explain(returned, value)

    def in_loops(self, spanning: list[ast.stmt]) -> Explainer:
        """Return an explainer that also shows the variables of the `for` statements around a line."""
        loops = (node for node in spanning if isinstance(node, ast.For))
        names = [part.id for loop in loops for part in ast.walk(loop.target) if isinstance(part, ast.Name)]
        return self._bind({name: self._scope.names[name] for name in names if name in self._scope.names})

    def explain_branch(self, spanning: list[ast.stmt]) -> Iterator[Reason]:
        """Yield the conditions that have led to the last of these statements, a `return` or a `raise`.

        These are the `if` that it is the first statement of, or else the early exits right before it.
        """
        if len(spanning) < 2:
            return
        *_, parent, statement = spanning
        if isinstance(parent, ast.If) and statement in (parent.body[0], *parent.orelse[:1]):
            yield from self.explain(parent.test, statement is parent.body[0])
            return
        block = getattr(parent, "body", [])
        earlier = block[: block.index(statement)] if statement in block else []
        for early_exit in reversed(list(takewhile(_is_early_exit, reversed(earlier)))):
            assert isinstance(early_exit, ast.If)
            yield from self.explain(early_exit.test, False)

    def _explain_false(self, node: ast.expr) -> Iterator[Reason]:
        evaluate = self._scope.evaluate
        match node:
            case ast.BoolOp(op=ast.And()):
                yield from self._explain_false(next(part for part in node.values if not evaluate(part)))
            case ast.BoolOp(op=ast.Or()):
                for part in node.values:
                    if not _is_identity_test(part):
                        yield from self._explain_false(part)
            case ast.UnaryOp(op=ast.Not()):
                yield from self._explain_true(node.operand, node)
            case ast.IfExp():
                yield from self._explain_false(node.body if evaluate(node.test) else node.orelse)
            case ast.Call(func=ast.Name(id="all"), args=[(ast.GeneratorExp() | ast.ListComp()) as loop]):
                inner = self._bind_first_match(loop, _negate(loop.elt))
                yield from inner._explain_false(loop.elt) if inner else self._explain_leaf(node, node, False)
            case _:
                yield from self._explain_leaf(node, node, False)

    def _explain_true(self, node: ast.expr, negation: ast.expr) -> Iterator[Reason]:
        """For `not any(s.down for s in servers)`, yield `not s.down` with the first `s` that is down."""
        match node:
            case ast.UnaryOp(op=ast.Not()):
                yield from self._explain_false(node.operand)
            case ast.BoolOp(op=ast.Or()):
                part = next(part for part in node.values if self._scope.evaluate(part))
                yield from self._explain_true(part, _negate(part))
            case ast.Call(func=ast.Name(id="any"), args=[(ast.GeneratorExp() | ast.ListComp()) as loop]) if (
                inner := self._bind_first_match(loop, loop.elt)
            ):
                yield from inner._explain_true(loop.elt, _negate(loop.elt))
            case _:
                yield from self._explain_leaf(node, negation, True)

    def _explain_leaf(self, node: ast.expr, shown: ast.expr, value: bool) -> Iterator[Reason]:
        """Yield `shown`, which is `node` or its negation, and the reasons within a helper or variable."""
        inner: list[Reason] = []
        with suppress(*UNEXPLAINED):
            inner = list(self._look_into(node, value))
            if value and isinstance(node, ast.BoolOp):  # a true conjunction, whose parts may call helpers
                shallow = Explainer(self._scope, depth=min(self._depth, 1))
                inner = [reason for part in node.values for reason in shallow._look_into(part, True)]
        values = list_values(self._scope, shown, 0 if inner else self._depth)
        if inner and values.get(self._scope.format(node)) == str(value):
            del values[self._scope.format(node)]
        yield Reason(self._scope.format(shown), _limit(dict(self._bound) | values))
        yield from inner

    def _look_into(self, node: ast.expr, value: bool) -> Iterator[Reason]:
        scope = self._scope
        if not self._depth or type(scope.evaluate(node)) is not bool:
            return
        if isinstance(node, ast.Name):
            if definition := scope.find_definition(node.id):
                yield from Explainer(scope, depth=self._depth - 1).explain(definition, value)
        elif (inner := scope.enter(node)) and inner.code:
            # A parameter is shown if its name means something else to the caller.
            names = inner.code.co_varnames[: inner.code.co_argcount + inner.code.co_kwonlyargcount]
            renamed = {
                name: inner.names[name]
                for name in names
                if inner.names[name] is not scope.names.get(name) and not isinstance(inner.names[name], Model)
            }
            yield from Explainer(inner, depth=self._depth - 1)._bind(renamed).explain_return(value)

    def _bind_first_match(
        self, loop: ast.GeneratorExp | ast.ListComp, condition: ast.expr
    ) -> Explainer | None:
        """Return an explainer with the loop variables bound to the first element that meets `condition`."""
        *outer, last = loop.generators
        last = ast.comprehension(last.target, last.iter, [*last.ifs, condition], last.is_async)
        matches = list_bindings(self._scope, [*outer, last], 1)
        return self._bind(matches[0]) if matches else None

    def _bind(self, names: dict[str, Any]) -> Explainer:
        shown = ((name, format_operand(value)) for name, value in names.items())
        return Explainer(self._scope.with_names(names), (*self._bound, *shown), self._depth)

    def _list_locals(self, function: ast.AST) -> Bindings:
        stored = (part for part in ast.walk(function) if isinstance(part, ast.Name))
        local = self._scope.code.co_varnames + self._scope.code.co_cellvars if self._scope.code else ()
        values = dict(self._bound)
        for name in stored:
            if isinstance(name.ctx, ast.Store) and name.id in local:
                values |= list_values(self._scope, name, 0)
        return _limit(values)


def _limit(values: dict[str, str]) -> Bindings:
    return tuple(values.items())[:MAX_LISTED_VALUES]


def _negate(node: ast.expr) -> ast.expr:
    return ast.UnaryOp(op=ast.Not(), operand=node)


def _count_returns(function: ast.AST) -> int:
    return sum(isinstance(node, ast.Return) for node in ast.walk(function))


def _is_early_exit(node: ast.stmt) -> bool:
    return (
        isinstance(node, ast.If) and not node.orelse and isinstance(node.body[-1], ast.Return | ast.Continue)
    )


def _is_identity_test(node: ast.expr) -> bool:
    """Match `a is b` or `a is not b` for two plain names.

    In `a is b or a.term != b.term`, the first part only excludes equal arguments. The report lists the
    property's arguments, so that part needs no explanation.
    """
    match node:
        case ast.Compare(left=ast.Name(), ops=[ast.Is() | ast.IsNot()], comparators=[ast.Name()]):
            return True
    return False
