"""Executes statements, comprehensions and the calls of the user's functions on summaries."""

from __future__ import annotations

import ast
import inspect
from collections import Counter
from collections.abc import Callable, Hashable, ItemsView, Iterable, Iterator, KeysView, Sequence
from contextlib import contextmanager, nullcontext
from dataclasses import replace
from functools import lru_cache, partial
from itertools import takewhile
from types import CodeType, FunctionType, MethodType
from typing import Final

from dscheck.checker.rules.audits.key_uses.containers import call_method
from dscheck.checker.rules.audits.key_uses.expressions import Call, Expressions, Scope, select_part
from dscheck.checker.rules.audits.key_uses.heap import Heap
from dscheck.checker.rules.audits.key_uses.library import call_library
from dscheck.checker.rules.audits.key_uses.loops import Access, Exit, Loop, Mode
from dscheck.checker.rules.audits.key_uses.summaries import (
    BOOL,
    DICTS,
    INT,
    INTEGERS,
    LISTS,
    NONE,
    NOTHING,
    SETS,
    Code,
    Frame,
    Part,
    Summary,
    UnknownUseError,
    Value,
    are_all,
    only,
    select_iterators,
    unite,
)
from dscheck.checker.rules.filters.operands import UNKNOWN
from dscheck.checker.rules.loop_helpers import as_comprehension
from dscheck.common.syntax import Function, find_definition, list_bound_names, list_parameters

Comprehension = ast.ListComp | ast.SetComp | ast.DictComp | ast.GeneratorExp

_RESULTS: Final[dict[type, type]] = {
    ast.ListComp: list,
    ast.SetComp: set,
    ast.DictComp: dict,
    ast.GeneratorExp: Iterator,
}
_IN_PLACE: Final[dict[type, str]] = {
    ast.Add: "extend",
    ast.BitOr: "update",
    ast.Sub: "difference_update",
    ast.BitAnd: "intersection_update",
}
_MAX_DEPTH: Final = 16


class Interpreter(Expressions):
    def __init__(self, heap: Heap, function: FunctionType, *, is_invariant: bool) -> None:
        self.heap, self.scope = heap, Scope(heap.frame, frozenset(), function)
        self._is_invariant = is_invariant
        self._depth = 0
        self._closures: dict[Summary, Scope] = {}
        self._required: set[ast.AST] = set()
        """The expressions that violate the invariant if they are false."""
        self._delegations: set[ast.AST] = set()
        """The calls after `yield from`."""

    def run(self, arguments: list[Value]) -> Value:
        """Return what the method may return."""
        call = Call(ast.Pass(), arguments)
        self._delegations.add(call.node)
        while True:
            growth = self.heap.growth
            result = self._call_function(self.scope.function, call)
            if self.heap.growth == growth:
                return result

    def evaluate_control(self, node: ast.expr) -> Value:
        match node:
            case ast.Call():
                return self._evaluate_call(node)
            case ast.ListComp() | ast.SetComp() | ast.DictComp() | ast.GeneratorExp():
                return self._comprehend(node)
            case ast.Lambda():
                return self._define(node)
            case ast.NamedExpr(ast.Name(name), assigned) if name in self.scope.names:
                self._assign(node.target, value := self.evaluate(assigned))
                self._forget([name])  # the operand that has it may be skipped
                return value
            case ast.Yield(position) if self.scope.parent is None:
                self.heap.observe_whole(self.evaluate(position) if position else NOTHING)
                self.heap.compare(self.heap.get(self.scope.frame))  # the state has the locals
                self.heap.leave_loops(Exit.ORDERED)
                return self.heap.stored.messages | NONE
            case ast.YieldFrom(ast.Call() as helper) if self.scope.parent is None:
                self._delegations.add(helper)
                self.heap.observe(result := self.evaluate(helper))
                self.heap.leave_loops(Exit.ORDERED)
                return result
        raise UnknownUseError

    # -- calls

    def _evaluate_call(self, node: ast.Call) -> Value:
        heap = self.heap
        match node.func:
            case ast.Attribute(ast.Call(ast.Name("super") as name, []), method) if self._is_one(name, super):
                function = self._find_inherited(method, node)
            case _:
                function = self.evaluate(node.func)
        if len(node.args) == 1 and self._is_one(node.func, all, any):
            with heap.running(Loop()) as loop:
                heap.read_size(self._start_loop(loop, node.args[0]))
                is_required = self._depth == 1 and node in self._required and self._is_one(node.func, all)
                loop.exits.add(Exit.FAILURE if is_required else Exit.BREAK)
            return BOOL
        single = takewhile(lambda argument: not isinstance(argument, ast.Starred), node.args)
        call = Call(node, constants=list(map(self.constants.evaluate, single)))
        for argument in node.args:
            if not isinstance(argument, ast.Starred):
                call.arguments.append(self.evaluate(argument))
            elif self._is_union(function):
                call.arguments.append(heap.iterate(self.evaluate(argument.value)))
            elif argument is node.args[-1]:
                heap.observe(spread := self.evaluate(argument.value))
                call.further = heap.iterate(spread) | heap.fail()
            else:
                raise UnknownUseError
        for keyword in node.keywords:
            if keyword.arg is None:
                raise UnknownUseError
            call.keywords[keyword.arg] = self.evaluate(keyword.value)
        return self.call(function, call)

    def _is_one(self, node: ast.expr, *functions: object) -> bool:
        found = self.load(node.id) if isinstance(node, ast.Name) else NOTHING
        return bool(found) and all(one.cls is Code and one.constant in functions for one in found)

    def _is_union(self, function: Value) -> bool:
        return all(one.constant == "union" and are_all(self.heap.get(one), *SETS) for one in function)

    def _find_inherited(self, name: str, site: ast.AST) -> Value:
        [defining], methods = self.load("__class__"), NOTHING
        for owner in self.load(self.scope.function.__code__.co_varnames[0]):
            bases = owner.cls.__mro__
            later = bases[bases.index(defining.constant) + 1 :] if defining.constant in bases else ()
            if not (members := [vars(base)[name] for base in later if name in vars(base)]):
                raise UnknownUseError
            methods |= self.bind(owner, members[0], site)
        return methods

    def call(self, function: Value, call: Call) -> Value:
        return unite(self._call_one(one, call) for one in function)

    def _call_one(self, function: Summary, call: Call) -> Value:
        code = function.constant
        if function.cls is FunctionType:
            outer = self._closures[function]
            return self._enter(code, outer.function, outer, call)
        if function.cls is MethodType:
            receivers = self.heap.get(function, Part.SOURCE)
            if isinstance(code, str):
                call.reject_further()
                return unite(call_method(self, one, code, call) for one in receivers)
            call = replace(call, arguments=[receivers, *call.arguments], constants=[UNKNOWN, *call.constants])
        elif function.cls is not Code:
            return self.heap.fail()
        if type(code) is FunctionType and not self.heap.stored.is_library(
            code.__globals__.get("__name__", "")
        ):
            return self._call_function(code, call)
        call.reject_further()
        return call_library(self, code, call)

    def _call_function(self, function: FunctionType, call: Call) -> Value:
        definition = _find_syntax(function.__code__, function.__code__.co_filename)
        if definition is None or isinstance(definition, ast.AsyncFunctionDef):
            raise UnknownUseError
        if inspect.isgeneratorfunction(function) and call.node not in self._delegations:
            if isinstance(definition, ast.Lambda) or as_comprehension(definition) is definition:
                raise UnknownUseError
            definition = as_comprehension(definition)
        positional = function.__code__.co_varnames[: function.__code__.co_argcount]
        defaults = dict(zip(positional[::-1], (function.__defaults__ or ())[::-1], strict=False))
        keywords = {
            name: self.heap.summarize(id(default), [default])
            for name, default in (defaults | (function.__kwdefaults__ or {})).items()
            if name not in positional[: len(call.arguments)]
        }
        return self._enter(definition, function, None, replace(call, keywords=keywords | call.keywords))

    def _enter(self, definition: Function, function: FunctionType, outer: Scope | None, call: Call) -> Value:
        parameters = list_parameters(definition)
        positional = parameters[: len(definition.args.posonlyargs) + len(definition.args.args)]
        given = dict(zip(positional, call.arguments, strict=False)) | call.keywords
        constants = dict(zip(positional, call.constants, strict=False))
        rest, surplus = definition.args.vararg, call.arguments[len(positional) :]
        if call.further is not None:
            given |= {
                name: given.get(name, NOTHING) | call.further for name in positional[len(call.arguments) :]
            }
            if rest:
                given[rest.arg] = self.heap.collect((call.node, rest), tuple, unite(surplus) | call.further)
        elif rest:
            given[rest.arg] = self.heap.create_tuple((call.node, rest), surplus)
            if len(call.constants) == len(call.arguments):
                constants[rest.arg] = tuple(call.constants[len(positional) :])
        if definition.args.kwarg or given.keys() != set(parameters) or self._depth == _MAX_DEPTH:
            raise UnknownUseError
        body = definition.body if isinstance(definition.body, list) else [definition.body]
        frame = self.heap.create((call.node, definition, function, outer and outer.frame), Frame)
        self._depth += 1
        with self._inside(Scope(frame, _find_bound(*body).union(parameters), function, outer)):
            for name, value in given.items():
                self.heap.pass_argument(frame, name, value)
            self.scope.current = given
            self.scope.constants = {name: constants[name] for name in constants.keys() - _find_bound(*body)}
            if isinstance(definition, ast.Lambda):
                result = self.evaluate(definition.body)
            else:
                self._execute_all(definition.body)
                has_result = isinstance(body[-1], ast.Return)
                result = self.heap.get(frame, Part.SOURCE) | (NOTHING if has_result else NONE)
        self._depth -= 1
        return result

    def _define(self, definition: Function) -> Value:
        if definition.args.defaults or any(definition.args.kw_defaults):
            raise UnknownUseError
        self._closures[function := self.heap.create(definition, FunctionType, definition)] = self.scope
        return only(function)

    @contextmanager
    def _inside(self, scope: Scope) -> Iterator[None]:
        outer, self.scope, self.heap.frame = self.scope, scope, scope.frame
        yield
        scope.current = {}  # a closure may still read it
        self.scope, self.heap.frame = outer, outer.frame

    # -- statements

    def _execute_all(self, statements: Iterable[ast.stmt]) -> None:
        for statement in statements:
            self._execute(statement)

    def _execute(self, node: ast.stmt) -> None:
        match node:
            case ast.Expr(expression):
                self.evaluate(expression)
            case ast.Assign(targets, assigned):
                value = self.evaluate(assigned)
                for target in targets:
                    self._assign(target, value, assigned)
            case ast.AnnAssign(target, _, ast.expr() as assigned):
                self._assign(target, self.evaluate(assigned), assigned)
            case ast.AugAssign():
                self._update(node)
            case ast.Delete(targets):
                for target in targets:
                    self._delete(target)
            case ast.FunctionDef(name, decorator_list=[]):
                self._assign(ast.Name(name), self._define(node))
            case ast.Pass() | ast.Continue() | ast.AnnAssign():
                pass
            case _:
                self._execute_control(node)

    def _execute_control(self, node: ast.stmt) -> None:
        match node:
            case ast.If(condition, body, other):
                self.test(condition)
                blocks = {True: body, False: other}
                self._branch([partial(self._execute_if, condition, *case) for case in blocks.items()])
            case ast.Match(subject, cases):
                value = self.evaluate(subject)
                self._branch(
                    [*(partial(self._execute_case, node, case, value) for case in cases), lambda: None]
                )
            case ast.For() | ast.While():
                self._execute_loop(node)
            case ast.Break():
                self.heap.loops[-1].exits.add(Exit.BREAK)
            case ast.Return(result):
                self._return(result or ast.Constant(None))
            case ast.Assert(condition):
                self.test(condition)
                self.heap.fail()
            case ast.Raise():
                self.heap.fail()
            case _:
                raise UnknownUseError

    def _execute_if(self, condition: ast.expr, outcome: bool, block: list[ast.stmt]) -> None:
        self.assume(condition, outcome)
        self._execute_all(block)

    def _branch(self, branches: Sequence[Callable[[], None]]) -> None:
        before, ends = self.scope.current, []
        for execute in branches:
            self.scope.current = dict(before)
            execute()
            ends.append(self.scope.current)
        known = set(ends[0]).intersection(*ends)
        self.scope.current = {name: unite(end[name] for end in ends) for name in known}

    def _return(self, result: ast.expr) -> None:
        way: Hashable = repr(result.value) if isinstance(result, ast.Constant) else Exit.ORDERED
        if self._is_invariant and self._depth == 1:
            is_conjunction = isinstance(result, ast.BoolOp) and isinstance(result.op, ast.And)
            self._required.update(ast.iter_child_nodes(result) if is_conjunction else [result])
            way = Exit.FAILURE if way == "False" else way
        self.heap.add(self.scope.frame, Part.SOURCE, self.evaluate(result))
        for loop in self.heap.loops:
            if loop.frame is self.scope.frame:
                loop.exits.add(way)

    def _execute_case(self, node: ast.Match, case: ast.match_case, subject: Value) -> None:
        if self.scope.current.keys() & _find_bound(*(one.pattern for one in node.cases)):
            raise UnknownUseError  # a case that fails may have assigned that local
        if self._match(case.pattern, subject):
            if case.guard:
                self.test(case.guard)
            self._execute_all(case.body)

    def _match(self, pattern: ast.pattern, value: Value) -> bool:
        """Return whether it may match."""
        match pattern:
            case ast.MatchValue(expected):
                self.heap.compare(value | self.evaluate(expected))
            case ast.MatchAs(None, str(name)):
                self._assign(ast.Name(name), value)
            case ast.MatchOr(options) if not _find_bound(pattern):
                for option in options:
                    self._match(option, value)
            case ast.MatchClass(named, positional, keywords, others):
                classes = [one.constant for one in self.evaluate(named)]
                if len(classes) != 1 or not hasattr(classes[0], "__match_args__"):
                    raise UnknownUseError
                value = frozenset(one for one in value if issubclass(one.cls, classes[0]))
                names = [*classes[0].__match_args__[: len(positional)], *keywords]
                for name, part in zip(names, [*positional, *others], strict=False):
                    self._match(part, unite(self.read_attribute(one, name, part) for one in value))
            case ast.MatchSingleton() | ast.MatchAs(None, None):
                pass
            case _:
                raise UnknownUseError
        return bool(value)

    # -- assignments

    def _forget(self, names: Iterable[str]) -> None:
        for name in names:
            self.scope.current.pop(name, None)

    def _assign(self, target: ast.expr, value: Value, mode: Hashable = Mode.ORDERED) -> None:
        match target:
            case ast.Tuple([*targets, ast.Starred(rest)]) | ast.List([*targets, ast.Starred(rest)]):
                self.heap.observe(value)
                items = self.heap.iterate(value) | self.heap.fail()
                for one in targets:
                    self._assign(one, items)
                self._assign(rest, self.heap.collect(rest, list, items))
            case ast.Tuple(targets) | ast.List(targets):
                for one, item in zip(targets, self.unpack(value, len(targets)), strict=True):
                    self._assign(one, item)
            case _:
                key = target.slice if isinstance(target, ast.Subscript) else None
                for holder, part in self._locate(target):
                    self.heap.write(holder, part, value, mode, key)
        if isinstance(target, ast.Name):
            self.scope.current[target.id] = value

    def _locate(self, target: ast.expr) -> list[tuple[Summary, Hashable]]:
        """Return the parts that an assignment may write."""
        heap = self.heap
        match target:
            case ast.Name(name):
                return [(self.scope.frame, name)]
            case ast.Attribute(owner, name):
                owners = self.evaluate(owner)
                members = (heap.stored.list_members(one.cls).get(name) for one in owners)
                if any(hasattr(one, "__set__") and not inspect.ismemberdescriptor(one) for one in members):
                    raise UnknownUseError
                heap.fail()
                return [(one, name) for one in owners - NONE]
            case ast.Subscript(container, index) if not isinstance(index, ast.Slice):
                containers, keys = self.evaluate(container), self.evaluate(index)
                heap.fail()
                for one in containers:
                    if one.cls in DICTS:
                        heap.note_insertion(one, keys)
                    else:
                        heap.observe(only(one))
                return [(one, select_part(one, index)) for one in containers if one.is_container]
        raise UnknownUseError

    def _update(self, node: ast.AugAssign) -> None:
        target, operand = node.target, self.evaluate(node.value)
        if (
            isinstance(node.op, ast.Add | ast.Sub)
            and operand
            and operand <= INTEGERS
            and self._add_up(target)
        ):
            return
        old = self.evaluate(target)
        mutable = frozenset(one for one in old if one.cls in (set, *LISTS, *DICTS))
        for container in mutable:
            if container.cls is Counter and isinstance(node.op, ast.Add | ast.Sub):
                self.combine_counts(container, operand)
            else:
                call_method(self, container, _IN_PLACE.get(type(node.op), ""), Call(node, [operand]))
        if old != mutable:
            self._assign(target, mutable | self.operate(node, node.op, old - mutable, operand))

    def _add_up(self, target: ast.expr) -> bool:
        """Add an integer to a target without reading it. Return False if it may have something else."""
        if isinstance(target, ast.Name) and target.id in self.scope.current:
            return False
        loops, self.heap.loops = self.heap.loops, []
        old = self.evaluate(target)
        self.heap.loops = loops
        if not old <= INTEGERS:
            return False
        self._assign(target, INT, Mode.SUM)
        self._forget(_find_bound(target))
        return True

    def _delete(self, target: ast.expr) -> None:
        if not isinstance(target, ast.Subscript):
            raise UnknownUseError
        self.heap.compare(self.evaluate(target.slice))
        self.heap.fail()
        for container in self.evaluate(target.value):
            if container.cls not in DICTS:
                self.heap.observe(only(container))
            mode = "del" if container.cls in DICTS else Mode.ORDERED
            self.heap.write(container, Part.ANY, NOTHING, mode, target.slice)
            self.heap.note_removal(container)

    # -- loops

    def _execute_loop(self, node: ast.For | ast.While) -> None:
        self._forget(bound := _find_bound(node))
        with self.heap.running(Loop(self.scope.frame, bound)) as loop:
            if isinstance(node, ast.For):
                self._assign(node.target, self._start_loop(loop, node.iter, node.target))
                if loop.key in _find_bound(*node.body):
                    loop.key = None
            else:
                self.test(node.test)
                self.heap.fail()  # it may not end
            self._execute_all(node.body)
        self._forget(bound)
        self._execute_all(node.orelse)
        self._forget(bound)

    def _start_loop(self, loop: Loop, iterable: ast.expr, target: ast.expr | None = None) -> Value:
        """Evaluate the iterable of the innermost running loop, and return its items."""
        heap, source = self.heap, iterable
        match iterable:
            case ast.Call(function, [argument], []) if self._is_one(function, list, tuple):
                source = argument
        items = heap.iterate(value := self.evaluate(source))
        # Only the code of an iterator runs between the iterations.
        if source is not iterable or not select_iterators(value):
            loop.accesses.clear()
            loop.exits.clear()
            for container in heap.resolve_views(value) if source is iterable else NOTHING:
                loop.accesses[container].add(Access(Part.ANY, Mode.OWN_KEY, False))
        loop.created.clear()
        loop.orders = heap.find_orders(value)
        loop.outer.update(items, *self.scope.current.values())
        match target:
            case ast.Name(name) if are_all(value, dict, KeysView):
                loop.key = name
            case ast.Tuple([ast.Name(name), other]) if are_all(value, ItemsView):
                loop.key = None if name in _find_bound(other) else name
        if loop.is_invariant(self.scope.frame, source):
            loop.source = ast.dump(source)
        return items

    def _comprehend(self, node: Comprehension) -> Value:
        result = self.heap.create(node, _RESULTS[type(node)])
        names = _find_bound(*(generator.target for generator in node.generators))
        # The names are added after the first iterable, which belongs to the enclosing scope.
        scope = Scope(self.heap.create(node, Frame), frozenset(), self.scope.function, self.scope)
        with self._inside(scope), self.heap.inside_iterator() if result.is_iterator else nullcontext():
            self._generate(node, node.generators, names, result)
        return only(result)

    def _generate(
        self, node: Comprehension, generators: list[ast.comprehension], names: frozenset[str], result: Summary
    ) -> None:
        heap, (generator, *inner) = self.heap, generators
        with heap.running(Loop(self.scope.frame, names)) as loop:
            items = self._start_loop(loop, generator.iter, generator.target)
            if loop.key in _find_bound(*(one.target for one in inner)):
                loop.key = None
            self.scope.names = names
            self._assign(generator.target, items)
            for condition in generator.ifs:
                self.test(condition)
                self.assume(condition, True)
            if inner:
                self._generate(node, inner, names, result)
            elif isinstance(node, ast.DictComp):
                heap.note_insertion(result, self.evaluate(node.key))
                heap.write(result, Part.ANY, self.evaluate(node.value), node.value, node.key)
            else:
                heap.add(result, Part.ANY, item := self.evaluate(node.elt))
                heap.note_insertion(result)
                if result.cls is set:
                    heap.hash(item)


@lru_cache(maxsize=1024)
def _find_syntax(code: CodeType, _file: str) -> Function | None:
    found = find_definition(code)
    return found[0] if found else None


@lru_cache(maxsize=1024)
def _find_bound(*nodes: ast.AST) -> frozenset[str]:
    return frozenset(list_bound_names(nodes))
