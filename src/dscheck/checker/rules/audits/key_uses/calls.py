"""Evaluates calls. The user's functions are inlined, and the arguments of an unknown one escape."""

import ast
from collections.abc import Iterator
from contextlib import contextmanager
from functools import lru_cache, partial
from itertools import takewhile
from types import CodeType, FunctionType, MethodType
from typing import Any, Final

from dscheck.checker.rules.audits.key_uses.containers import call_method
from dscheck.checker.rules.audits.key_uses.equivalents import find_subscript
from dscheck.checker.rules.audits.key_uses.expressions import Call, Expressions, Scope
from dscheck.checker.rules.audits.key_uses.handlers import MANAGER_FUNCTION, call_manager_function
from dscheck.checker.rules.audits.key_uses.heap import Heap
from dscheck.checker.rules.audits.key_uses.library import call_library, call_partial
from dscheck.checker.rules.audits.key_uses.summaries import (
    DICTS,
    NONE,
    NOTHING,
    SETS,
    STR,
    Code,
    Frame,
    Part,
    Summary,
    UnboundedUseError,
    Unknown,
    UnknownUseError,
    Value,
    are_all,
    only,
    select_iterators,
    unite,
)
from dscheck.checker.rules.audits.key_uses.syntax import (
    count_yields,
    find_bound,
    find_locals,
    find_read_once,
    list_body,
)
from dscheck.checker.rules.python_functions import Effect, find_behavior
from dscheck.common.syntax import Function, find_definition, list_parameters

_MAX_DEPTH: Final = 16


class Inliner(Expressions):
    def __init__(self, heap: Heap, function: FunctionType) -> None:
        super().__init__(heap, function)
        self.entered: list[Function] = []
        """The running functions."""
        self.delegations: set[object] = set()
        """The calls of a process and its helpers, whose `yield`s pause."""

    def is_one(self, node: ast.expr, *functions: object) -> bool:
        found = self.load(node.id) if isinstance(node, ast.Name) else NOTHING
        return bool(found) and all(any(one.constant is other for other in functions) for one in found)

    def evaluate_call(self, node: ast.Call) -> Value:
        if (plain := find_subscript(node, self._find_constant)) is not None:
            return self.evaluate(plain)
        match node.func:
            case ast.Attribute(ast.Call(ast.Name("super") as name, []), method) if self.is_one(name, super):
                function = self._find_inherited(method, node)
            case _:
                function = self.evaluate(node.func)
        if not node.args and self.is_one(node.func, vars, dir):
            raise UnboundedUseError  # they read the locals
        evaluate = self._evaluate_logged if function and all(map(_is_output, function)) else self.evaluate
        nodes = list(takewhile(lambda argument: not isinstance(argument, ast.Starred), node.args))
        call = Call(node, constants=list(map(self.constants.evaluate, nodes)), nodes=nodes)
        for argument in node.args:
            if isinstance(argument, ast.Starred) and self._is_union(function):
                call.arguments.append(self.heap.iterate(self.evaluate(argument.value)))
            elif isinstance(argument, ast.Starred):
                self.spread(call, self.evaluate(argument.value))
            elif call.further is None:
                call.arguments.append(evaluate(argument))
            else:
                call.further |= evaluate(argument)
        for keyword in node.keywords:
            if keyword.arg is None:
                self._spread_keywords(call, self.evaluate(keyword.value))
            else:
                call.keywords[keyword.arg] = evaluate(keyword.value)
        return self.call(function, call)

    def _evaluate_logged(self, node: ast.expr) -> Value:
        """An f-string that only goes to a log observes no order."""
        if not isinstance(node, ast.JoinedStr):
            return self.evaluate(node)
        shown = NOTHING
        for piece in node.values:
            if isinstance(piece, ast.FormattedValue):
                shown |= self.evaluate(piece.value)
                if piece.format_spec:
                    shown |= self.evaluate(piece.format_spec) | self.heap.fail()
        return shown | STR

    def _spread_keywords(self, call: Call, value: Value) -> None:
        heap = self.heap
        heap.observe(value)
        if heap.iterate(value) or not are_all(value, *DICTS):
            entries = unite(map(heap.get, value)) if are_all(value, *DICTS) else heap.escape(value)
            call.further_keywords = (call.further_keywords or NOTHING) | entries | heap.fail()

    def _is_union(self, function: Value) -> bool:
        are_unions = all(one.cls is MethodType and one.constant == "union" for one in function)
        return are_unions and are_all(unite(map(self.heap.get, function)), *SETS)

    def _find_inherited(self, name: str, site: ast.AST) -> Value:
        parameters = self.scope.function.__code__.co_varnames[:1]
        owners, methods = unite(map(self.load, parameters)), NOTHING
        for defining in self.load("__class__"):
            for owner in owners:
                bases = owner.cls.__mro__
                later = bases[bases.index(defining.constant) + 1 :] if defining.constant in bases else ()
                members = [vars(base)[name] for base in later if name in vars(base)]
                methods |= self.bind(owner, members[0], site) if members else self.heap.escape(only(owner))
        return methods

    def call(self, function: Value, call: Call) -> Value:
        results = NOTHING
        for one in function:
            try:
                results |= self._call_one(one, call)
            except UnknownUseError:
                results |= self.heap.escape(self._list_used(one) | call.given)
        return results

    def _list_used(self, function: Summary) -> Value:
        """Return what a function that cannot be analysed gets, besides its arguments."""
        if function.cls is FunctionType:
            names = {node.id for node in ast.walk(function.constant) if isinstance(node, ast.Name)}
            outer, self.scope = self.scope, self.closures[function]
            used = unite(map(self.load_whenever, sorted(names - find_locals(function.constant))))
            self.scope = outer
            return used | self.heap.get(function)
        if function.cls is MethodType:
            return self.heap.get(function) | self.heap.stored.summarize([function.constant])
        return only(function)

    def load_whenever(self, name: str) -> Value:
        """Return all values that a name may have, for code that may read or assign it at any time."""
        scope: Scope | None = self.scope
        while scope is not None and name not in scope.names:
            scope = scope.parent
        if scope is not None:
            self.heap.include(self.heap.unstable, [(scope.frame, name)])
            self.heap.add(scope.frame, name, only(self.heap.unknown))
        return self.load(name)

    def _call_one(self, function: Summary, call: Call) -> Value:
        code = function.constant
        if function.cls is FunctionType:
            outer = self.closures[function]
            defaults = {name: self.heap.get(function, name) for name in list_parameters(code)}
            return self._enter(code, outer.function, outer, call, {k: v for k, v in defaults.items() if v})
        if function.cls is partial:
            return call_partial(self, function, call)
        if function.cls is MethodType:
            receivers = self.heap.get(function, Part.SOURCE)
            if isinstance(code, str):
                return unite(call_method(self, one, code, call) for one in receivers)
            call = call.prepend(receivers)
        elif function.cls is Unknown:
            raise UnknownUseError
        elif function.cls is not Code:
            return self.heap.fail(TypeError)
        if type(code) is FunctionType and code.__code__ is MANAGER_FUNCTION:
            return call_manager_function(self, code, call)
        if type(code) is FunctionType and not self.heap.stored.is_library(code.__globals__.get("__name__")):
            return self._call_function(code, call)
        return call_library(self, code, call)

    def _call_function(self, function: FunctionType, call: Call) -> Value:
        if (definition := _find_syntax(function.__code__, function.__code__.co_filename)) is None:
            raise UnknownUseError
        positional = function.__code__.co_varnames[: function.__code__.co_argcount]
        defaults = dict(zip(positional[::-1], (function.__defaults__ or ())[::-1], strict=False))
        defaults |= function.__kwdefaults__ or {}
        summaries = {name: self.heap.summarize(id(default), [default]) for name, default in defaults.items()}
        return self._enter(definition, function, None, call, summaries)

    def _enter(
        self,
        definition: Function,
        function: FunctionType,
        outer: Scope | None,
        call: Call,
        defaults: dict[str, Value],
    ) -> Value:
        is_deep = len(self.entered) == _MAX_DEPTH or self.entered.count(definition) > 1
        if is_deep or isinstance(definition, ast.AsyncFunctionDef):
            raise UnknownUseError
        given, constants = self._match_arguments(definition, call, defaults)
        site = (call.site, definition, function, outer and outer.frame)
        scope = Scope(self.heap.create(site, Frame), find_locals(definition), function, outer, given)
        scope.definition, scope.site = definition, call.site
        scope.constants = {
            name: constants[name] for name in constants.keys() - find_bound(*list_body(definition))
        }
        if not count_yields(definition) or call.site in self.delegations:
            return self._execute_body(definition, scope)
        with self.heap.creating_iterator(site) as scope.iterator:
            self._execute_body(definition, scope)
        return only(scope.iterator)

    def _match_arguments(
        self, definition: Function, call: Call, defaults: dict[str, Value]
    ) -> tuple[dict[str, Value], dict[str, Any]]:
        """Return the value of each parameter, and the constants among them."""
        heap, own = self.heap, definition.args
        positional = [one.arg for one in (*own.posonlyargs, *own.args)]
        named = [one.arg for one in (*own.args, *own.kwonlyargs)]
        surplus = call.arguments[len(positional) :]
        others = {name: value for name, value in call.keywords.items() if name not in named}
        given = dict(zip(positional, call.arguments, strict=False))
        given |= {name: value for name, value in call.keywords.items() if name in named}
        for name in {*positional, *named} - given.keys():
            sources = [
                defaults.get(name),
                call.further_keywords,
                call.further if name in positional else None,
            ]
            if all(source is None for source in sources):
                raise UnknownUseError
            given[name] = unite(filter(None, sources))
        if (surplus and not own.vararg) or (others and not own.kwarg):
            raise UnknownUseError
        constants = dict(zip(positional, call.constants, strict=False))
        if own.vararg and call.further is not None:
            given[own.vararg.arg] = heap.collect(
                (call.site, own.vararg), tuple, unite(surplus) | call.further
            )
        elif own.vararg:
            given[own.vararg.arg] = heap.create_tuple((call.site, own.vararg), surplus)
            if len(call.constants) == len(call.arguments):
                constants[own.vararg.arg] = tuple(call.constants[len(positional) :])
        if own.kwarg:
            self.merge(entries := heap.create((call.site, own.kwarg), dict), NOTHING, others)
            if call.further_keywords is not None:
                heap.note_insertion(entries, STR)
                heap.add(entries, Part.ANY, call.further_keywords)
            given[own.kwarg.arg] = only(entries)
        return given, constants

    def _execute_body(self, definition: Function, scope: Scope) -> Value:
        heap = self.heap
        for name, value in scope.current.items():
            heap.add(scope.frame, name, value)
            if name not in find_read_once(definition):
                heap.observe(select_iterators(value))  # the function may use it in parts
        self.entered.append(definition)
        with self.inside(scope):
            if isinstance(definition, ast.Lambda):
                result = self.evaluate(definition.body)
            else:
                self.execute_all(definition.body)
                has_result = isinstance(definition.body[-1], ast.Return)
                result = heap.get(scope.frame, Part.SOURCE) | (NOTHING if has_result else NONE)
        self.entered.pop()
        return result

    @contextmanager
    def inside(self, scope: Scope) -> Iterator[None]:
        outer, self.scope, self.heap.frame = self.scope, scope, scope.frame
        scope.depth = len(self.heap.open_iterators)
        yield
        scope.current = {}  # a closure may still read it
        self.scope, self.heap.frame = outer, outer.frame


def _is_output(function: Summary) -> bool:
    behavior = find_behavior(function.constant)
    return behavior is not None and behavior.effect is Effect.OUTPUT


@lru_cache(maxsize=1024)
def _find_syntax(code: CodeType, _file: str) -> Function | None:
    found = find_definition(code)
    return found[0] if found else None
