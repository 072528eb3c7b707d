"""Translates a generator into a plain function, which runs it from a frame to its next `yield`.

    def resume(self, w, model, frame, sent, thrown):        for `add_one` of the package's example
        block = frame[0]
        while True:
            if block == 0:   seen = self.total; return None, (1, seen)
            elif block == 1: seen = frame[1]; self.total = seen + 1; return None, None

It returns what the generator yields and the next frame, or else its result and None. Its statements keep
their lines, so tracebacks and explanations show the user's code.

A process gets its arguments with each call, and starts with the frame `(0,)`. Any other generator gets None
for its first parameter, which `super()` needs to have, and starts with its arguments in the frame.
"""

import ast
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from enum import Enum
from types import CodeType
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from dscheck._engine import NeedsTracking
from dscheck.checker.notation.processes.blocks import HIDDEN, REGISTERS, Block, Goto, Suspend, walk_scope
from dscheck.checker.notation.processes.captures import find_stale_captures, mark_expiring
from dscheck.checker.notation.processes.control_flow import ControlFlowGraph
from dscheck.checker.notation.processes.liveness import Liveness, list_free_names
from dscheck.checker.notation.source import format_line
from dscheck.common.errors import ControlFlow, ModelError
from dscheck.common.generated_code import compile_function, map_children, redefine
from dscheck.common.lazy import LazyModule
from dscheck.common.syntax import find_definition, list_bound_names, list_parameters, register_definition

if TYPE_CHECKING:
    from dscheck.checker.notation.processes.coroutines import syntax
else:
    syntax = LazyModule("dscheck.checker.notation.processes.coroutines.syntax")

UNCATCHABLE: Final = (ControlFlow, ModelError, NeedsTracking, KeyboardInterrupt, MemoryError)
"""These end the run of a step. A handler of the user's that yields would postpone them."""
_INTROSPECTION: Final = frozenset(("locals", "vars", "eval", "exec"))


class Saved(Enum):
    """In a frame, in place of a value."""

    UNBOUND = "unbound"
    MODEL = "model"


_CONSTANTS: Final = {
    "UNBOUND": Saved.UNBOUND,
    "THE_MODEL": Saved.MODEL,
    "UNCATCHABLE": UNCATCHABLE,
    "NameError": NameError,
    "StopIteration": StopIteration,
    "RuntimeError": RuntimeError,
    "BaseException": BaseException,
}


class Site(NamedTuple):
    line: int
    """The line of the next statement."""
    names: tuple[str, ...]
    """The locals in its frames."""
    helper: str | None = None
    """Within `yield from`: the one of these that has the helper."""
    pause_line: int = 0
    """The line of the site's `yield`; 0 at the start."""
    has_handler: bool = False
    """Whether an exception that is thrown in there reaches a `try` or `with`."""


class Translation(NamedTuple):
    code: CodeType
    sites: Mapping[int, Site]
    generators: frozenset[str]
    """The hidden locals that hold a copyable generator."""
    first_yield: ast.expr | None
    """The value of a `yield` that nothing precedes, and that saves no local."""


def translate(code: CodeType, runtime: Mapping[str, object], *, is_process: bool) -> Translation:
    """`runtime` has the functions that the result calls. Raises ModelError."""
    function, class_name = find_definition(code) or (None, "")
    graph_class = ControlFlowGraph
    if isinstance(function, ast.AsyncFunctionDef):
        function, graph_class = syntax.rewrite_as_generator(function, runtime), syntax.CoroutineGraph
    if not isinstance(function, ast.FunctionDef):
        raise ModelError(
            f"{code.co_qualname}: a process and its helpers are translated from their source, which is not "
            "available; define them with `def` in a file or notebook, and import it again after an edit"
        )
    runtime = {**runtime, **_CONSTANTS}
    translator = _Translator(function, graph_class(function, code.co_filename, runtime), is_process)
    if errors := _check_captures(function, code.co_filename, translator.sites.values()):
        function = mark_expiring(function, errors)
        translator = _Translator(function, graph_class(function, code.co_filename, runtime), is_process)
    definition = translator.define()
    translated = compile_function(definition, code, class_name)
    register_definition(translated, definition, class_name, code)
    generators = frozenset(
        name for name, is_generator in translator.graph.temporaries.items() if is_generator
    )
    return Translation(translated, translator.sites, generators, translator.find_first_yield())


def _check_captures(function: ast.FunctionDef, file: str, sites: Iterable[Site]) -> dict[ast.AST, str]:
    """Return the error for each lambda that must not outlive its step. Raise that of any other function."""
    errors: dict[ast.AST, str] = {}
    for inner, name in find_stale_captures(function, {name for site in sites for name in site.names}):
        errors[inner] = (
            f"{function.name} ({format_line(file, inner.lineno)}): this function uses `{name}`, which may be "
            "assigned after a pause, and would keep its old value; pass it as an argument, or keep it in an "
            "object"
        )
        if not isinstance(inner, ast.Lambda):
            raise ModelError(errors[inner])
    return errors


class _Translator:
    def __init__(self, function: ast.FunctionDef, graph: ControlFlowGraph, is_process: bool) -> None:
        self._function, self.graph, self._is_process = function, graph, is_process
        self._parameters = list_parameters(function)
        self._declarations = [
            node
            for statement in function.body
            for node in walk_scope(statement)
            if isinstance(node, ast.Global | ast.Nonlocal)
        ]
        shared = {name for node in self._declarations for name in node.names}
        assigned = [name for name in list_bound_names(function.body) if name not in shared]
        kept = [name for name in self._parameters if name in assigned or not is_process]
        self._locals = list(dict.fromkeys([*kept, *assigned]))
        """The user's locals that a frame may have."""
        self._liveness = Liveness(graph.blocks, may_be_thrown_into=not is_process)
        self.sites: dict[int, Site] = {}
        self._numbers: dict[Suspend, int] = {}
        self._entries: dict[int, Block] = {}
        """For each site, a block that restores the locals."""
        self._add_sites()

    def _list_saved(self, suspend: Suspend) -> tuple[str, ...]:
        live = self._liveness.at_resumption(suspend)
        if "super" in live:
            live |= {*self._parameters[:1]}
        if not live.isdisjoint(_INTROSPECTION.difference(self._locals)):
            live |= {*self._locals}
        return tuple(name for name in (*self._locals, *self.graph.temporaries) if name in live)

    def _add_sites(self) -> None:
        """A site has the number of its first `yield` in the source, so that mutants agree on it."""
        start, given = self.graph.blocks[0].skip_jumps(), () if self._is_process else tuple(self._parameters)
        self._add_site(0, Site(start.statements[0].lineno, given), start, None)
        known: dict[tuple[Any, ...], int] = {(start, None, ()): 0} if self._is_process else {}
        places = sorted({(suspend.lineno, suspend.col_offset) for suspend in self.graph.suspensions})
        copies: Counter[int] = Counter()  # a `finally` is repeated
        for suspend in self.graph.suspensions:
            index = places.index((suspend.lineno, suspend.col_offset))
            number = 1 + index + copies[index] * len(places)
            copies[index] += 1
            target, names = suspend.target.skip_jumps(), self._list_saved(suspend)
            thrown_into = None if self._is_process or suspend.helper else suspend.target
            handler = thrown_into and thrown_into.handler
            self._numbers[suspend] = known.setdefault((target, handler, names), number)
            if self._numbers[suspend] == number:
                line = target.statements[0].lineno
                site = Site(line, names, suspend.helper, suspend.lineno, handler is not None)
                self._add_site(number, site, target, thrown_into)

    def _add_site(self, number: int, site: Site, target: Block, thrown_into: Block | None) -> None:
        fill, place = self.graph.fill, target.statements[0]
        entry = Block(None if thrown_into is None else thrown_into.handler)
        for index, name in enumerate(site.names, 1):
            if name.startswith(HIDDEN) or number == 0:
                template = f"NAME = FRAME[{index}]"
            else:
                template = f"A = FRAME[{index}]\nif A is not UNBOUND: NAME = {self._restore(name)}"
            entry.statements += fill(template, self._function, NAME=name)
        if thrown_into is not None:
            entry.statements += fill("if THROWN is not None: raise THROWN", place)
        entry.statements.append(Goto(target, self._function))
        self.sites[number], self._entries[number] = site, entry

    def _restore(self, name: str) -> str:
        return "MODEL if A is THE_MODEL else A" if name in self._parameters else "A"

    def find_first_yield(self) -> ast.expr | None:
        first = self.graph.blocks[0].skip_jumps().statements[0]
        if not isinstance(first, Suspend) or self._list_saved(first):
            return None
        is_constant = list_free_names(first.value).isdisjoint([*self._parameters, *self._locals])
        has_call = any(isinstance(part, ast.Call) for part in ast.walk(first.value))
        return first.value if is_constant and not has_call else None

    # -- the code

    def define(self) -> ast.FunctionDef:
        function, fill = self._function, self.graph.fill
        self._order = {block: number for number, block in self._entries.items()}
        self._pending = list(self._order)
        cases = {}
        for block in self._pending:  # it grows
            cases[self._order[block]] = self._convert_block(block)
        # The annotations keep these names local, even if no block that can be reached assigns them.
        declared = [one for name in self._locals for one in fill("NAME: None", function, NAME=name)]
        loop = fill(
            "BLOCK = FRAME[0]\nwhile True: CASES", function, CASES=self._dispatch(sorted(cases.items()))
        )
        loop = self.graph.wrap_body(loop)
        given = self._parameters if self._is_process else [*self._parameters, HIDDEN][:1]
        names = [*given, *(REGISTERS[name] for name in ("MODEL", "FRAME", "SENT", "THROWN"))]
        parameters = [ast.copy_location(ast.arg(name), function) for name in names]
        signature = ast.arguments([], parameters, None, [], [], None, [])
        return redefine(function, signature, [*self._declarations, *declared, *loop])

    def _dispatch(self, cases: Sequence[tuple[int, list[ast.stmt]]]) -> list[ast.stmt]:
        if len(cases) == 1:
            return cases[0][1]
        half = len(cases) // 2
        low, high = self._dispatch(cases[:half]), self._dispatch(cases[half:])
        template = f"if BLOCK < {cases[half][0]}: LOW\nelse: HIGH"
        return self.graph.fill(template, self._function, LOW=low, HIGH=high)

    def _convert_block(self, block: Block) -> list[ast.stmt]:
        statements = self._convert_all(block.statements)
        place = block.statements[0]
        if block.active is not None:
            template = "try: raise ACTIVE\nexcept BaseException: BODY"
            statements = self.graph.fill(template, place, ACTIVE=block.active, BODY=statements)
        if block.handler is None:
            return statements
        return self.graph.fill(
            "try: BODY\nexcept UNCATCHABLE: raise\nexcept BaseException as A: CAUGHT = A; HANDLE",
            place,
            BODY=statements,
            CAUGHT=block.handler.variable,
            HANDLE=self._convert(Goto(block.handler.block, place)),
        )

    def _convert_all(self, statements: list[ast.stmt]) -> list[ast.stmt]:
        return map_children(ast.Module(statements, []), self._convert).body

    def _convert(self, node: Any) -> Any:
        fill = self.graph.fill
        if isinstance(node, Goto):
            if (target := node.target.skip_jumps()) not in self._order:
                self._order[target] = max(self._order.values()) + 1
                self._pending.append(target)
            return fill(f"BLOCK = {self._order[target]}; continue", node)
        if not isinstance(node, Suspend):
            return node if isinstance(node, ast.expr) else map_children(node, self._convert)
        number = self._numbers[node]
        statements, values = fill("A = VALUE", node, VALUE=node.value), []
        for index, name in enumerate(self.sites[number].names):
            values.append(name if name.startswith(HIDDEN) else f"{HIDDEN}saved{index}")
            if not name.startswith(HIDDEN):
                value = "THE_MODEL if NAME is MODEL else NAME" if name in self._parameters else "NAME"
                template = f"try: SAVED = {value}\nexcept NameError: SAVED = UNBOUND"
                statements += fill(template, node, SAVED=values[-1], NAME=name)
        return statements + fill(f"return A, ({number}, {', '.join(values)})", node)
