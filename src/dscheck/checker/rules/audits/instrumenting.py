"""Recompiles the functions that a model runs, so that the audit decides the order of every set.

A built-in set, such as the result of `alive - {me}`, does not show that it is being iterated. So each place
that may iterate over one becomes a call of a `Site`:

    for p in peers: ...       for p in site.iterate(peers): ...
    first, *rest = peers      first, *rest = site.iterate(peers)
    max(peers, key=load)      site.bind(max)(peers, key=load)
    self.ring.owner           see(see(self.ring).owner)

`see` returns its argument, and instruments it if it is a function, or else its class. So the instrumentation
spreads from the model's methods to the helpers and installed packages that they use. A function keeps its
identity: only its `__code__` is replaced, until the audit ends. One without source stays as it is.
"""

import ast
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from contextvars import ContextVar
from copy import copy
from functools import cached_property, lru_cache, partial, partialmethod
from types import CodeType, FunctionType, MethodType
from typing import Any, Final, NamedTuple, TypeGuard

from dscheck.checker.notation.adapters import original_codes
from dscheck.checker.notation.code_index.libraries import find_module, is_standard
from dscheck.checker.notation.layout import Layout
from dscheck.checker.notation.marks import get_processes
from dscheck.checker.notation.model import Model
from dscheck.checker.rules.audits.allowance import Part
from dscheck.checker.rules.audits.operands import Operands, find_syntax
from dscheck.checker.rules.audits.reductions import COMPREHENSIONS, Names, Order, Reductions, find_names
from dscheck.checker.rules.audits.set_consumers import list_consumed, list_passed_consumers, names_consumer
from dscheck.checker.rules.audits.set_iteration import Site, Target
from dscheck.common.annotations import list_attributes
from dscheck.common.generated_code import compile_function
from dscheck.common.syntax import Function, find_definition, is_generated
from dscheck.common.user_frames import is_service_file

_FUNCTION_WORK: Final = 3e-3
_SITE_METHODS: Final = {Order.NEVER: "", Order.IN_EFFECTS: "iterate_in_step", Order.IN_RESULT: "iterate"}
_UNCHANGED: Final = (ast.Name, ast.Constant, ast.expr_context, ast.pattern)
_WRAPPERS: Final[dict[type, tuple[str, ...]]] = {
    MethodType: ("__func__", "__self__"),
    property: ("fget", "fset"),
    **dict.fromkeys((staticmethod, classmethod), ("__func__",)),
    **dict.fromkeys((partial, partialmethod, cached_property), ("func",)),
}
"""The attributes through which the objects of these classes call functions."""


class Instrumentation:
    """The functions that have been given other code."""

    def __init__(self, layout: Layout, work: Part | None = None) -> None:
        """`work` is for the code of dscheck's services, which may be far longer than the model's."""
        self._layout, self._work = layout, work or Part()
        self.is_complete = True
        """False if `work` has not sufficed for a function."""
        self._codes: dict[FunctionType, CodeType] = {}
        self._replaced: dict[FunctionType, CodeType] = {}
        """The code that each function had when `applied` began."""
        self.plain_classes: set[type] = set()
        """The classes whose instances need no further look."""
        self._seen: set[FunctionType | type] = set()

    @contextmanager
    def applied(self) -> Iterator[Instrumentation]:
        """Give the functions their instrumented code for a block, in which `add` may find more."""
        token = _current.set(self)
        try:
            for function, code in self._codes.items():
                self._replace(function, code)
            yield self
        finally:
            for function, code in self._replaced.items():
                function.__code__ = code
            self._replaced.clear()
            _current.reset(token)

    def _replace(self, function: FunctionType, code: CodeType) -> None:
        self._replaced[function] = function.__code__
        function.__code__ = code

    def add(self, value: Any) -> None:
        cls = type(value)
        if cls is FunctionType:
            self._add_function(value)
        elif cls in _WRAPPERS:
            for name in _WRAPPERS[cls]:
                self.add(getattr(value, name))
        elif issubclass(cls, type):
            self.add_class(value)
        elif cls not in self.plain_classes:
            self.plain_classes.add(cls)
            self.add_class(cls)
            if issubclass(cls, Model):
                self._add_callbacks(value)

    def _add_callbacks(self, model: Model) -> None:
        """Add the user's functions that a library may call, which `see` would not notice."""
        code = model.layout.code
        for function in code.list_functions(code.reached):
            if function in code.unnamed and not code.libraries.is_third_party(find_module(function)):
                self._add_function(function)

    def add_class(self, cls: type) -> None:
        """Add the properties and special methods, which run without being named in a call."""
        if cls in self._seen:
            return
        self._seen.add(cls)
        for base in cls.__mro__:
            if not is_standard(base.__module__):
                for name, member in list_attributes(base):
                    is_special = name.startswith("__") and type(member) is FunctionType
                    if is_special or type(member) in (property, cached_property):
                        self.add(member)

    def _add_function(self, function: FunctionType) -> None:
        # A function that instrumented code has defined is instrumented already.
        if function in self._seen or is_instrumented(function.__code__):
            return
        self._seen.add(function)
        self.add(vars(function).get("__wrapped__"))
        for process in get_processes(function):  # it is a step of these
            self.add(process.find_body())
        code = function.__code__
        is_own = not is_standard(function.__globals__.get("__name__")) or is_generated(code)
        if not is_own or (definition := find_syntax(code)) is None:
            return
        if is_service_file(code.co_filename):
            if self._work.is_used_up:
                self.is_complete = False
                return
            self._work.charge(_FUNCTION_WORK)
        names = find_names(Operands(function, definition, self._layout))
        if (instrumented := _instrument(code, code.co_filename, names)) is not None:
            original_codes[id(instrumented)] = instrumented, code  # a state may hold the function
            self._codes[function] = instrumented
            self._replace(function, instrumented)


_current: ContextVar[Instrumentation | None] = ContextVar("the instrumented functions", default=None)


def instrumenting(layout: Layout, work: Part | None = None) -> AbstractContextManager[Instrumentation]:
    return Instrumentation(layout, work).applied()


def _see(value: Any) -> Any:
    instrumentation = _current.get()
    if instrumentation is not None and type(value) not in instrumentation.plain_classes:
        instrumentation.add(value)
    return value


def is_instrumented(code: CodeType) -> bool:
    return any(constant is _see or type(constant) is Site for constant in code.co_consts)


@lru_cache(maxsize=1024)
def _instrument(code: CodeType, file: str, names: Names) -> CodeType | None:
    """Return a function's instrumented code; None without its source. Equal codes may differ in `file`."""
    if (found := find_definition(code)) is None:
        return None
    definition, class_name = found
    try:
        rewritten = _Rewriter(definition, file, names).rewrite_function()
        instrumented = compile_function(rewritten, code, class_name)
    except SyntaxError, RecursionError:
        return None
    return instrumented if instrumented.co_freevars == code.co_freevars else None  # it gets the closure


class Iterated(NamedTuple):
    """An expression that instrumented code would pass to a `Site`."""

    node: ast.expr
    method: str = "iterate"
    depth: int = 0
    """0 if the value itself may be arranged, 1 for its items, and so on."""


@lru_cache(maxsize=1024)
def list_iterated(function: Function, names: Names) -> list[Iterated]:
    rewriter = _Rewriter(function, "", names)
    with suppress(RecursionError):
        rewriter.rewrite_function()
    return rewriter.iterated


class _Rewriter:
    """Builds the instrumented syntax of one function. The original is shared, and stays as it is."""

    def __init__(self, function: Function, file: str, names: Names) -> None:
        self._function, self._file, self._names = function, file, names
        self.iterated: list[Iterated] = []

    @cached_property
    def _reductions(self) -> Reductions:
        return Reductions(self._function, self._names)

    def rewrite_function(self) -> Function:
        new = copy(self._function)
        new.body = self._rewrite(self._function.body)
        return new

    def _rewrite(self, node: Any) -> Any:
        if type(node) is list:
            return list(map(self._rewrite, node))
        if not isinstance(node, ast.AST) or isinstance(node, _UNCHANGED):
            return node
        if isinstance(node, ast.Call):
            return self._rewrite_call(node)
        if isinstance(node, COMPREHENSIONS):
            return self._rewrite_comprehension(node)
        return self._rewrite_other(node)

    def _rewrite_other(self, node: Any) -> Any:
        new = self._rewrite_children(node)
        match new:
            case ast.Attribute(ctx=ast.Load()) | ast.Subscript(ctx=ast.Load()):
                new.value = self._see_name(new.value)
                return self._see(new)
            case ast.For():
                self._rewrite_loop(new, node.iter, "iterate")
            case ast.Assign([ast.Tuple() | ast.List() as one]) if (target := _describe_target(one)).inner:
                self.iterated += _list_unpacked(node.value, target, 0)
                new.value = self._call_site("unpack", new.value, target=target)
            case ast.Assign([_, _, *_] as targets) if unpacking := list(filter(_is_unpacking, targets)):
                for one in unpacking:  # another target may need the set itself
                    self.iterated += _list_unpacked(node.value, _describe_target(one), 0)
                new.value = self._call_site("give_up", new.value)
            case (
                ast.Starred(ctx=ast.Load())
                | ast.YieldFrom()
                | ast.AugAssign(op=ast.Add())
                | ast.Assign(targets=[ast.Tuple() | ast.List() | ast.Subscript(slice=ast.Slice())])
            ) if not isinstance(new.value, ast.Constant | ast.Tuple | ast.List):
                if method := _SITE_METHODS[self._reductions.get_order(node)]:
                    self.iterated.append(Iterated(node.value, method))
                    new.value = self._call_site(method, new.value)
            case ast.Assign() if names_consumer(node.value):  # it may be called by another name
                self.iterated.append(Iterated(node.value))
        return new

    def _rewrite_children(self, node: Any) -> Any:
        new = node.__new__(node.__class__)  # `copy` is slow
        for name, child in vars(node).items():
            setattr(new, name, child if name in ("annotation", "returns") else self._rewrite(child))
        return new

    def _rewrite_call(self, call: ast.Call) -> ast.expr:
        new = copy(call)
        if self._reductions.is_reduction(call) and isinstance(call.args[0], ast.GeneratorExp | ast.ListComp):
            new.args = self._rewrite(call.args)
            return new
        new.args = [self._see_name(self._rewrite(argument)) for argument in call.args]
        self.iterated += map(Iterated, list_consumed(call))
        self.iterated += map(Iterated, list_passed_consumers(call, self._names.own))
        new.keywords = self._rewrite(call.keywords)
        for keyword in new.keywords:
            keyword.value = self._see_name(keyword.value)
        callee = self._rewrite(call.func)
        if not isinstance(call.func, ast.Attribute | ast.Subscript):  # these are seen already
            callee = self._see(callee)
        new.func = self._call_site("bind", callee, line=call.lineno)
        return new

    def _rewrite_comprehension(self, node: Any) -> Any:
        new, method = self._rewrite_children(node), _SITE_METHODS[self._reductions.get_order(node)]
        for generator, original in zip(new.generators, node.generators, strict=True):
            self._rewrite_loop(generator, original.iter, method)
        return new

    def _rewrite_loop(self, loop: ast.For | ast.comprehension, original: ast.expr, method: str) -> None:
        if method:
            self.iterated.append(Iterated(original, method))
            loop.iter = self._call_site(method, loop.iter)
        if _is_unpacking(loop.target):  # the items in `for a, b in links` may be sets too
            target = _describe_target(loop.target)
            self.iterated += _list_unpacked(original, target, 1)
            loop.iter = self._call_site("unpack_items", loop.iter, target=target)

    def _see_name(self, node: ast.expr) -> ast.expr:
        return self._see(node) if isinstance(node, ast.Name) else node

    def _see(self, node: ast.expr) -> ast.expr:
        return _call(_make_constant(_see, node), node)

    def _call_site(
        self, method: str, node: ast.expr, line: int = 0, target: Target | None = None
    ) -> ast.expr:
        site = _make_constant(Site(self._file, line or node.lineno), node)
        function = _locate(ast.Attribute(site, method, ast.Load()), node)
        first = [] if target is None else [_make_constant(target, node)]
        return _call(function, *first, self._see_name(node))


def _is_unpacking(target: ast.expr) -> TypeGuard[ast.Tuple | ast.List]:
    return isinstance(target, ast.Tuple | ast.List)


def _describe_target(target: ast.Tuple | ast.List) -> Target:
    size, has_star, inner = len(target.elts), False, []
    for position, part in enumerate(target.elts):
        has_star |= isinstance(part, ast.Starred)
        if _is_unpacking(part):
            inner.append((position - size if has_star else position, _describe_target(part)))
    return Target(None if has_star else size, tuple(inner))


def _list_unpacked(value: ast.expr, target: Target, depth: int) -> list[Iterated]:
    """`depth` is that of the parts of `value` that are assigned to the target."""
    return [Iterated(value, "unpack", depth + further) for further in range(target.depth + 1)]


def _make_constant(value: Any, place: ast.expr) -> ast.expr:
    return _locate(ast.Constant(value), place)


def _call(function: ast.expr, *arguments: ast.expr) -> ast.expr:
    return _locate(ast.Call(function, list(arguments), []), arguments[-1])


def _locate(new: ast.expr, old: ast.expr) -> ast.expr:
    new.lineno, new.col_offset = old.lineno, old.col_offset
    new.end_lineno, new.end_col_offset = old.end_lineno, old.end_col_offset
    return new
