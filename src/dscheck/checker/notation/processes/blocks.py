"""The blocks of a generator, and the splitting of an expression at its `yield`s.

A *block* is a list of statements without `yield`. It is left by `Goto`, `Suspend`, `return` or an exception.
What an expression has evaluated before a `yield` is kept in temporary variables:

    self.total + (yield Amount)       first block:   t1 = self.total; Suspend(Amount, second block)
                                      second block:  t2 = SENT; and the expression becomes t1 + t2
"""

import ast
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple, NoReturn

from dscheck.checker.notation.source import format_line
from dscheck.common.errors import ModelError
from dscheck.common.generated_code import fill, map_children

HIDDEN: Final = "_dscheck_"
"""The prefix of the variables that the translation adds."""
REGISTERS: Final = {
    name: HIDDEN + name.lower() for name in ("MODEL", "FRAME", "SENT", "THROWN", "BLOCK", "A", "B")
}
"""The added variables that no frame has. `A` and `B` hold a value from one statement to the next."""
SCOPES: Final = (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda, ast.ClassDef)
_PAUSES: Final = (ast.Yield, ast.YieldFrom, ast.Await, ast.AsyncFor, ast.AsyncWith)


class Handler(NamedTuple):
    block: Block
    variable: str
    """The variable that gets the exception."""


@dataclass(eq=False)
class Block:
    handler: Handler | None
    statements: list[ast.stmt] = field(default_factory=list)
    active: str | None = None
    """In a coroutine: the variable with the exception that it is handling, for `sys.exception`."""

    def skip_jumps(self) -> Block:
        """Return the first block from here on that does something."""
        block, seen = self, set()
        while block not in seen and block.statements and isinstance(jump := block.statements[0], Goto):
            seen.add(block)
            block = jump.target
        return block


class Goto(ast.stmt):
    def __init__(self, target: Block, place: ast.stmt | ast.expr) -> None:
        self.target = target
        ast.copy_location(self, place)


class Suspend(ast.stmt):
    def __init__(self, value: ast.expr, target: Block, place: ast.expr, helper: str | None = None) -> None:
        self.value, self.target = value, target
        self.helper = helper
        """For `yield from`: the variable with the helper."""
        ast.copy_location(self, place)


def walk_scope(node: ast.AST) -> Iterator[ast.AST]:
    """Yield a node and those in it, without the bodies of functions and classes."""
    yield node
    for name, value in ast.iter_fields(node):
        if name != "body" or not isinstance(node, SCOPES):
            for child in value if isinstance(value, list) else [value]:
                if isinstance(child, ast.AST):
                    yield from walk_scope(child)


def has_cleanup(generator: ast.FunctionDef | ast.AsyncFunctionDef) -> bool:
    """Return whether a generator has a `yield` inside `with`, or inside a `try` with `finally`."""
    nodes = (node for statement in generator.body for node in walk_scope(statement))
    return any(
        has_yield(node)
        for node in nodes
        if isinstance(node, ast.With) or (isinstance(node, ast.Try) and node.finalbody)
    )


def has_yield(node: ast.AST) -> bool:
    """Return whether some code may pause, also as that of a coroutine does."""
    return any(isinstance(part, _PAUSES) or getattr(part, "is_async", False) for part in walk_scope(node))


class BlockWriter:
    """Appends statements to the current block, and begins a new one at each `yield`."""

    def __init__(self, function: ast.FunctionDef, file: str, runtime: Mapping[str, object]) -> None:
        """`runtime` has the objects that templates may name."""
        self._function, self._file, self._runtime = function, file, runtime
        self.blocks: list[Block] = []
        self.suspensions: list[Suspend] = []
        self.temporaries: dict[str, bool] = {}
        """Each with whether it holds a copyable generator."""
        self._handler: Handler | None = None
        self._block = self._add_block()
        self._walrus_targets = {one.target.id for one in ast.walk(function) if isinstance(one, ast.NamedExpr)}

    def _add_block(self) -> Block:
        self.blocks.append(Block(self._handler))
        return self.blocks[-1]

    def _add_temporary(self, *, is_generator: bool = False) -> str:
        self.temporaries[name := f"{HIDDEN}{len(self.temporaries)}"] = is_generator
        return name

    def fill(self, template: str, place: ast.stmt | ast.expr, /, **parts: object) -> list[ast.stmt]:
        return fill(template, place, **{**self._runtime, **REGISTERS, **parts})

    def _write(self, template: str, place: ast.stmt | ast.expr, /, **parts: object) -> None:
        self._block.statements += self.fill(template, place, **parts)

    def _go_on_in(self, block: Block, place: ast.stmt | ast.expr) -> None:
        self._block.statements.append(Goto(block, place))
        self._block = block

    def refuse(self, node: ast.stmt | ast.expr, problem: str) -> NoReturn:
        raise ModelError(f"{self._function.name} ({format_line(self._file, node.lineno)}): {problem}")

    def _refuse_yield(self, *nodes: ast.AST | None) -> None:
        for part in (part for node in nodes if node for part in walk_scope(node)):
            if isinstance(part, ast.Yield | ast.YieldFrom):
                self.refuse(part, "a process cannot pause here; assign the result on a line before")

    # -- expressions

    def _split(self, node: Any, *, is_kept: bool = False) -> Any:
        """Return an expression without `yield`. With `is_kept`, it has its value also after a later one."""
        if not (is_kept or has_yield(node)):
            return node
        match node:
            case ast.Constant():
                return node
            case ast.Name() if node.id not in self._walrus_targets:  # nothing else can assign it meanwhile
                self._write("A = NAME", node, NAME=node)  # if it is unbound, that shows now
                return node
            case ast.Yield():
                self._suspend(node)
                return self._keep(ast.copy_location(ast.Name(REGISTERS["SENT"], ast.Load()), node))
            case ast.YieldFrom():
                return self._keep(self._delegate(node))
            case ast.BoolOp() | ast.IfExp() if has_yield(node):
                return self._split_condition(node)
            case ast.Starred() if is_kept:
                items = ast.copy_location(ast.Tuple([self._split(node)], ast.Load()), node)
                return map_children(node, lambda child: self._keep(items) if child is node.value else child)
            case ast.FormattedValue() if is_kept:
                text = self._keep(ast.copy_location(ast.JoinedStr([self._split(node)]), node))
                return ast.copy_location(ast.FormattedValue(text, -1, None), node)
            case ast.keyword() | ast.Slice():
                return self._split_operands(node, is_kept=is_kept)
            case ast.comprehension():
                return self._split_operands(node)
            case ast.Compare():
                self._refuse_yield(*node.comparators[1:])
            case ast.Lambda():
                self._refuse_yield(node)
        split = self._split_operands(node) if has_yield(node) else node
        return self._keep(split) if is_kept else split

    def _split_operands(self, node: Any, *, is_kept: bool = False) -> Any:
        if hasattr(node, "generators"):  # only the first iterable can have a `yield`
            operands: list[Any] = node.generators[:1]
        elif isinstance(node, ast.comprehension):
            operands = [node.iter]
        elif isinstance(node, ast.NamedExpr):
            operands = [node.value]
        else:
            operands = [one for one in ast.iter_child_nodes(node) if isinstance(one, ast.expr | ast.keyword)]
            if isinstance(node, ast.Dict):
                operands.sort(key=lambda operand: (operand.lineno, operand.col_offset))
        results = {}
        for index, operand in enumerate(operands):
            keeps = is_kept or any(map(has_yield, operands[index + 1 :]))
            # Of a method, only its object is kept.
            is_method = isinstance(node, ast.Call) and index == 0 and isinstance(operand, ast.Attribute)
            results[operand] = (self._split_operands if is_method else self._split)(operand, is_kept=keeps)
        return map_children(node, lambda child: results.get(child, child))

    def _keep(self, value: ast.expr) -> ast.expr:
        self._write("KEPT = VALUE", value, KEPT=(name := self._add_temporary()), VALUE=value)
        return ast.copy_location(ast.Name(name, ast.Load()), value)

    def _split_condition(self, node: ast.BoolOp | ast.IfExp) -> ast.expr:
        result, after = self._add_temporary(), self._add_block()
        leave = Goto(after, node)
        if isinstance(node, ast.IfExp):
            otherwise, last = self._add_block(), node.orelse
            self._write("if not TEST: SKIP", node, TEST=self._split(node.test), SKIP=Goto(otherwise, node))
            self._write(
                "RESULT = VALUE; LEAVE", node, RESULT=result, VALUE=self._split(node.body), LEAVE=leave
            )
            self._block = otherwise
        else:
            *operands, last = node.values
            test = "RESULT" if isinstance(node.op, ast.Or) else "not RESULT"
            for operand in operands:
                value = self._split(operand)
                self._write(
                    f"RESULT = VALUE\nif {test}: LEAVE", node, RESULT=result, VALUE=value, LEAVE=leave
                )
        self._write("RESULT = VALUE", node, RESULT=result, VALUE=self._split(last))
        self._go_on_in(after, node)
        return ast.copy_location(ast.Name(result, ast.Load()), node)

    def _suspend(self, node: ast.Yield) -> None:
        value = self._split(node.value or ast.copy_location(ast.Constant(None), node))
        self.suspensions.append(suspend := Suspend(value, self._add_block(), node))
        self._block.statements.append(suspend)
        self._block = suspend.target

    def _delegate(self, node: ast.YieldFrom) -> ast.expr:
        """Return the helper's result, which the next statement must use."""
        value, helper = self._split(node.value), self._add_temporary(is_generator=True)
        self._write("HELPER = make_copyable(VALUE); SENT = THROWN = None", node, HELPER=helper, VALUE=value)
        self._go_on_in(self._add_block(), node)
        result = ast.copy_location(ast.Name(REGISTERS["A"], ast.Load()), node)
        self.suspensions.append(suspend := Suspend(result, self._block, node, helper))
        self._resume(helper, "SENT, THROWN", node)
        self._write("if B is not None: SUSPEND", node, SUSPEND=suspend)
        return result

    def _resume(self, generator: str, inputs: str, place: ast.stmt | ast.expr) -> None:
        """Leave the value that a copyable generator yields or returns in `A`, and its new frame in `B`."""
        template = f"A = find_resume(G[0]); A, B = A(None, MODEL, G[1], {inputs}); G = G[0], B"
        self._write(template, place, G=generator)
