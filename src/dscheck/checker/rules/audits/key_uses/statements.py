"""Executes statements and comprehensions on summaries."""

import ast
import inspect
import sys
from collections import Counter
from collections.abc import Callable, Hashable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from types import FunctionType, MethodType
from typing import Final

from dscheck.checker.rules.audits.key_uses.calls import Inliner
from dscheck.checker.rules.audits.key_uses.escapes import apply_unknown_code
from dscheck.checker.rules.audits.key_uses.expressions import Call, Scope, select_part
from dscheck.checker.rules.audits.key_uses.handlers import execute_try, execute_with
from dscheck.checker.rules.audits.key_uses.heap import Heap
from dscheck.checker.rules.audits.key_uses.loops import (
    Access,
    Assigns,
    Basic,
    Calls,
    Exit,
    Loop,
    Mode,
    Returns,
)
from dscheck.checker.rules.audits.key_uses.patterns import execute_match
from dscheck.checker.rules.audits.key_uses.summaries import (
    BOOL,
    DICTS,
    INT,
    INTEGERS,
    LISTS,
    NONE,
    NOTHING,
    Distinct,
    Frame,
    Part,
    Summary,
    UnboundedUseError,
    Value,
    are_classes,
    has_unknown,
    only,
    select_iterators,
    unite,
)
from dscheck.checker.rules.audits.key_uses.syntax import (
    count_yields,
    find_bound,
    find_read_once,
    list_decisive,
    merge_assignments,
)
from dscheck.common.errors import ModelError
from dscheck.common.syntax import Comprehension

_MAX_PASSES: Final = 100
"""A method needs only a few, unless each pass makes a new summary of some constant."""
_RESULTS: Final[dict[type, type]] = {
    ast.ListComp: list,
    ast.SetComp: set,
    ast.DictComp: dict,
}
_IN_PLACE: Final[dict[type, str]] = {
    ast.Add: "extend",
    ast.BitOr: "update",
    ast.Sub: "difference_update",
    ast.BitAnd: "intersection_update",
}


class _Violation(BaseException):
    """Stands for the false result of an invariant, which a `finally` can see and replace."""


class Interpreter(Inliner):
    def __init__(self, heap: Heap, function: FunctionType, *, is_invariant: bool) -> None:
        super().__init__(heap, function)
        self._is_invariant = is_invariant
        self._required: dict[tuple[int, Hashable], bool] = {}
        """The truth value that an expression must have, or else the search ends. The key has its depth."""

    def run(self, arguments: list[Value], use_result: Callable[[Value], None]) -> None:
        call = Call(ast.Pass(), arguments)
        self.delegations.add(call.site)
        if self._is_invariant:
            self._required[0, call.site] = True
        for _ in range(_MAX_PASSES):
            growth = self.heap.growth
            use_result(self.call(self.heap.stored.summarize([self.scope.function]), call))
            apply_unknown_code(self)
            if self.heap.growth == growth:
                return
        raise UnboundedUseError

    def evaluate_control(self, node: ast.expr) -> Value:
        heap = self.heap
        match node:
            case ast.Call(function, [items], []) if self.is_one(function, all, any) and not isinstance(
                items, ast.Starred
            ):
                return self._test_items(node, items, is_all=self.is_one(function, all))
            case ast.Call():
                return self.evaluate_call(node)
            case ast.ListComp() | ast.SetComp() | ast.DictComp():
                return self._comprehend(node, heap.create(node, _RESULTS[type(node)]))
            case ast.GeneratorExp():
                with heap.creating_iterator(node) as iterator:
                    return self._comprehend(node, iterator)
            case ast.Lambda():
                return self.define(node)
            case ast.NamedExpr(target, assigned):
                value = self.assigned[self.scope.frame, node] = self.evaluate(assigned)
                self.assign(target, value)
                return value
            case ast.Yield() | ast.YieldFrom():
                return self._yield(node, self.scope.iterator) if self.scope.iterator else self._pause(node)
        return self._skip(node)

    def _test_items(self, call: ast.Call, items: ast.expr, *, is_all: bool) -> Value:
        """Evaluate `all` or `any`. To stop early may mean that the invariant is violated."""
        heap = self.heap
        is_required = self._required.get((len(self.entered), call)) is is_all
        element = items.elt if is_required and isinstance(items, ast.GeneratorExp) else None
        with heap.running(Loop()) as loop, self._requiring(element, is_all):
            heap.read_size(self._start_loop(loop, items))
            loop.exits.add(Exit.FAILURE if is_required else Exit.BREAK)
            if is_required:
                heap.fail(_Violation)
        return BOOL

    @contextmanager
    def _requiring(self, test: ast.expr | None, wanted: bool) -> Iterator[None]:
        """Enclose the evaluation of a test whose other outcome ends the search; None stands for no test."""
        outer = self._required
        if test is not None:
            depth = len(self.entered)
            self._required = outer | {(depth, part): value for part, value in list_decisive(test, wanted)}
        yield
        self._required = outer

    @property
    def _must_return_true(self) -> bool:
        is_required = self._required.get((len(self.entered) - 1, self.scope.site), False)
        return is_required and not self.scope.iterator

    def _skip(self, node: ast.AST) -> Value:
        """Treat a construct without a rule as unknown code, which gets all that it names."""
        parts = list(ast.walk(node))
        if any(isinstance(part, ast.Yield | ast.YieldFrom | ast.Await) for part in parts):
            raise UnboundedUseError
        names = find_bound(node).union(part.id for part in parts if isinstance(part, ast.Name))
        unknown = self.heap.escape(unite(map(self.load_whenever, sorted(names))))
        if any(isinstance(part, ast.Return) for part in parts):
            self.heap.add(self.scope.frame, Part.SOURCE, unknown)
        return unknown

    def _pause(self, node: ast.Yield | ast.YieldFrom) -> Value:
        heap = self.heap
        if isinstance(node, ast.Yield):
            heap.observe_whole(self.evaluate(node.value) if node.value else NOTHING)
            heap.keep(heap.get(self.scope.frame))  # the state has the locals
            result = heap.stored.messages | NONE
        elif isinstance(node.value, ast.Call):
            self.delegations.add(node.value)
            heap.observe(result := self.evaluate(node.value))
            if select_iterators(result) or has_unknown(result):  # a helper may have returned a generator
                raise UnboundedUseError
        else:
            raise UnboundedUseError
        heap.leave_loops(Exit.ORDERED)
        return result | heap.fail(BaseException)

    def _yield(self, node: ast.Yield | ast.YieldFrom, iterator: Summary) -> Value:
        heap = self.heap
        items = self.evaluate(node.value) if node.value else NONE
        sent = heap.escape(NOTHING) if iterator in heap.escaped else NONE
        heap.note_distinct(iterator, self._find_yielded_distinct(node, items))
        if isinstance(node, ast.YieldFrom):
            heap.note_insertion(iterator, orders=heap.find_orders(items))
            items, sent = heap.iterate(items), only(heap.unknown)  # what a generator returns has escaped
        heap.write(iterator, Part.ANY, items, Calls("append"))
        heap.note_insertion(iterator)
        # The consumer runs here, and may use any item so far. Its loop misses the uses of new objects.
        own = [
            one for one in heap.list_reachable([iterator]) - {iterator} if one.is_mutable and not one.samples
        ]
        for loop in heap.loops:
            if loop.frame is self.scope.frame and any(map(loop.is_shared, own)):
                loop.exits.add(Exit.ORDERED)
        return sent

    def _find_yielded_distinct(self, node: ast.Yield | ast.YieldFrom, value: Value) -> Distinct:
        assert self.scope.definition is not None
        loops = [loop for loop in self.heap.loops if loop.frame is self.scope.frame]
        expected = 1 if isinstance(node, ast.Yield) else 0
        if count_yields(self.scope.definition) > 1 or len(loops) != expected:
            return Distinct.NOTHING
        return loops[0].find_distinct(node.value) if loops else self.heap.find_distinct(value)

    # -- statements

    def execute_all(self, statements: Sequence[ast.stmt]) -> None:
        listed = self.heap.listed
        for statement in merge_assignments(*statements):
            self.heap.listed = set()
            self._execute(statement)
        self.heap.listed = listed

    def _execute(self, node: ast.stmt) -> None:
        match node:
            case ast.Expr(expression):
                self.evaluate(expression)
            case ast.Assign(targets, assigned):
                value = self.evaluate(assigned)
                for target in targets:
                    self.assign(target, value, Assigns(assigned))
            case ast.AnnAssign(target, _, ast.expr() as assigned):
                self.assign(target, self.evaluate(assigned), Assigns(assigned))
            case ast.AugAssign():
                self._update(node)
            case ast.Delete(targets):
                for target in targets:
                    self._delete(target)
            case ast.FunctionDef(name, decorator_list=decorators):
                function = self.define(node)
                for decorator in reversed(decorators):
                    function = self.call(self.evaluate(decorator), Call(decorator, [function]))
                self.assign(ast.Name(name), function)
            case ast.Import(aliases) | ast.ImportFrom(str(), aliases, 0):
                for alias in aliases:
                    self._import(getattr(node, "module", None), alias)
            case ast.Pass() | ast.Continue() | ast.AnnAssign() | ast.Global() | ast.Nonlocal():
                pass
            case _:
                self._execute_control(node)

    def _import(self, source: str | None, alias: ast.alias) -> None:
        [name] = find_bound(alias)
        module = sys.modules.get(source or (alias.name if alias.asname else name))
        value = self.heap.escape(NOTHING) if module is None else self.heap.stored.summarize([module])
        if source:
            value = unite(self.read_attribute(one, alias.name, alias) for one in value)
        self.assign(ast.Name(name), value)

    def _execute_control(self, node: ast.stmt) -> None:
        match node:
            case ast.If(condition, body, other):
                is_check = self._must_return_true and _returns_false(body[0])
                with self._requiring(condition if is_check else None, False):
                    self.test(condition)
                blocks = {True: body, False: other}
                self.branch([partial(self._execute_if, condition, *case) for case in blocks.items()])
            case ast.Match():
                execute_match(self, node)
            case ast.Try():
                execute_try(self, node)
            case ast.With(items, body):
                execute_with(self, items, body)
            case ast.For() | ast.While():
                self._execute_loop(node)
            case ast.Break():
                [loop for loop in self.heap.loops if loop.frame][-1].exits.add(Exit.BREAK)
            case ast.Return(result):
                self._return(result or ast.Constant(None))
            case ast.Assert(condition, message):
                may_be_caught = self.heap.attempts or self.heap.open_iterators
                with self._requiring(None if may_be_caught else condition, True):
                    self.test(condition)
                self._raise(AssertionError, [message] if message else [])
            case ast.Raise(exception, cause):
                self._execute_raise(exception, [cause] if cause else [])
            case _:
                self._skip(node)

    def _execute_if(self, condition: ast.expr, outcome: bool, block: list[ast.stmt]) -> None:
        self.assume(condition, outcome)
        self.execute_all(block)

    def _execute_raise(self, exception: ast.expr | None, causes: list[ast.expr]) -> None:
        named, parts = exception, []
        if isinstance(exception, ast.Call):
            named, parts = exception.func, [*exception.args, *(one.value for one in exception.keywords)]
        classes = self.load(named.id) if isinstance(named, ast.Name) else NOTHING
        if (
            len(classes) == 1
            and are_classes(classes)
            and self._is_plain_error(cls := next(iter(classes)).constant)
        ):
            self._raise(cls, [*parts, *causes])
        else:
            self._raise(BaseException, [exception, *causes] if exception else [])

    def _is_plain_error(self, cls: type) -> bool:
        """Return whether its constructor runs none of the user's code."""
        members = self.heap.stored.list_members(cls)
        return not any(type(members.get(name)) is FunctionType for name in ("__init__", "__new__"))

    def _raise(self, cls: type, parts: list[ast.expr]) -> None:
        """Outside of any attempt, an exception ends the search, so its parts do not matter."""
        heap = self.heap
        if heap.attempts or heap.open_iterators:
            self.forget(find_bound(*parts))
            held = unite(
                self.evaluate(part.value if isinstance(part, ast.Starred) else part) for part in parts
            )
            self.forget(find_bound(*parts))
            for summary in held:
                heap.read(summary)  # the attempts hold what their bodies use
        heap.fail(cls)

    def _return(self, result: ast.expr) -> None:
        heap = self.heap
        way = Returns(repr(result.value)) if isinstance(result, ast.Constant) else Exit.ORDERED
        if way == Returns("False") and self._must_return_true:
            way = Exit.FAILURE
            heap.fail(_Violation)
        with self._requiring(result if self._must_return_true else None, True):
            heap.add(self.scope.frame, Part.SOURCE, value := self.evaluate(result))
        if self.scope.iterator and value != NONE:
            heap.escape(value)
        for loop in heap.loops:
            if loop.frame is self.scope.frame:
                loop.exits.add(way)

    # -- assignments

    def assign(self, target: ast.expr, value: Value, mode: Mode = Basic.ORDERED) -> None:
        match target:
            case ast.Name(name):
                self._assign_local(name, value, mode)
                if not (self.scope.definition and target in find_read_once(self.scope.definition)):
                    self.heap.observe(select_iterators(value))  # it may be used in parts
            case ast.Tuple(targets) | ast.List(targets) if any(
                isinstance(one, ast.Starred) for one in targets
            ):
                self.heap.observe(value)
                items = self.heap.iterate(value) | self.heap.fail(ValueError)
                for one in targets:
                    if isinstance(one, ast.Starred):
                        self.assign(one.value, self.heap.collect(one, list, items))
                    else:
                        self.assign(one, items)
            case ast.Tuple(targets) | ast.List(targets):
                for one, item in zip(targets, self.unpack(value, len(targets)), strict=True):
                    self.assign(one, item)
            case ast.Attribute():
                self._assign_attribute(target, value, mode)
            case ast.Subscript():
                self._assign_item(target, value, mode)

    def _assign_local(self, name: str, value: Value, mode: Mode) -> None:
        heap = self.heap
        owner: Scope | None = self.scope
        while owner is not None and name not in owner.names:
            owner.current.pop(name, None)
            owner = owner.parent
        if owner is None:
            heap.escape(value)
        else:
            heap.write(owner.frame, name, value, mode)
        if owner is not self.scope:
            heap.include(heap.unstable, [(owner and owner.frame, name)])
        if owner is self.scope or self.scope.definition is None:  # a comprehension knows its own `:=`
            self.scope.current[name] = value

    def _assign_attribute(self, target: ast.Attribute, value: Value, mode: Mode) -> None:
        heap = self.heap
        for owner in self.evaluate(target.value) - NONE:
            member = heap.stored.list_members(owner.cls).get(target.attr)
            if hasattr(member, "__set__") and not inspect.ismemberdescriptor(member):
                heap.escape(only(owner) | value | heap.summarize(id(member), [member]))
            else:
                heap.write(owner, target.attr, value, mode)
        heap.fail(AttributeError, TypeError, ModelError)

    def _assign_item(self, target: ast.Subscript, value: Value, mode: Mode) -> None:
        heap = self.heap
        containers, keys = self.evaluate(target.value), self.evaluate(target.slice)
        for container in containers:
            if container.cls in DICTS:
                heap.note_insertion(container, keys)
            elif has_unknown(keys | only(container)):
                heap.escape(only(container) | keys | value)
            else:
                heap.observe(only(container))
            if isinstance(target.slice, ast.Slice) and container.is_sequence:
                heap.observe(value)
                heap.write(container, Part.ANY, heap.iterate(value), Basic.ORDERED)
            elif container.is_container:
                heap.write(container, select_part(container, target.slice), value, mode, target.slice)
        heap.fail(TypeError, ValueError, LookupError, ModelError)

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
                method = self.heap.wrap(node, MethodType, container, _IN_PLACE.get(type(node.op), ""))
                self.call(method, Call(node, [operand]))
        if old != mutable:
            self.assign(target, mutable | self.operate(node, node.op, old - mutable, operand))

    def _add_up(self, target: ast.expr) -> bool:
        """Add an integer to a target without reading it. Return False if it may have something else."""
        if isinstance(target, ast.Name) and target.id in self.scope.current:
            return False
        heap = self.heap
        loops, attempts, heap.loops, heap.attempts = heap.loops, heap.attempts, [], []
        old = self.evaluate(target)
        heap.loops, heap.attempts = loops, attempts
        if not old <= INTEGERS:
            return False
        self.assign(target, INT, Basic.SUM)
        self.forget(find_bound(target))
        return True

    def _delete(self, target: ast.expr) -> None:
        if isinstance(target, ast.Name):
            self.assign(target, NOTHING)
            return
        if not isinstance(target, ast.Subscript):
            self._skip(target)
            return
        self.heap.compare(keys := self.evaluate(target.slice))
        self.heap.fail(TypeError, ValueError, LookupError, ModelError)
        for container in self.evaluate(target.value):
            if has_unknown(only(container)):
                self.heap.escape(keys)
            if container.cls not in DICTS:
                self.heap.observe(only(container))
            mode = Calls("del") if container.cls in DICTS else Basic.ORDERED
            self.heap.write(container, Part.ANY, NOTHING, mode, target.slice)
            self.heap.note_removal(container)

    # -- loops

    def _execute_loop(self, node: ast.For | ast.While) -> None:
        self.forget(bound := find_bound(node))
        with self.heap.running(Loop(self.scope.frame, bound)) as loop:
            if isinstance(node, ast.For):
                self.assign(node.target, self._start_loop(loop, node.iter, node.target))
                loop.forget(find_bound(*node.body))
            else:
                self.test(node.test)
                self.heap.leave_loops(Exit.FAILURE)  # it may not end
            self.execute_all(node.body)
        self.forget(bound)
        self.execute_all(node.orelse)
        self.forget(bound)

    def _start_loop(self, loop: Loop, iterable: ast.expr, target: ast.expr | None = None) -> Value:
        """Evaluate the iterable of the innermost running loop, and return its items."""
        heap, source = self.heap, iterable
        match iterable:
            case ast.Call(function, [argument], []) if self.is_one(function, list, tuple):
                source = iterable if isinstance(argument, ast.Starred) else argument
        items = heap.iterate(value := self.evaluate(source))
        # Only the code of an iterator runs between the iterations.
        if source is not iterable or not select_iterators(value):
            loop.accesses.clear()
            loop.exits.clear()
            loop.raised.clear()
            for container in heap.resolve_views(value) if source is iterable else NOTHING:
                loop.accesses[container].add(Access(Part.ANY, Basic.OWN_KEY, False))
        heap.start_iterations(loop, value, items.union(*self.scope.current.values()))
        match target, heap.find_distinct(value):
            case ast.Name(name), Distinct.ITEM:
                loop.key = name
            case ast.Name(name), Distinct.FIRST:
                loop.pair = name
            case ast.Tuple([ast.Name(name), other]), Distinct.FIRST:
                loop.key = None if name in find_bound(other) else name
        if loop.is_invariant(self.scope.frame, source):
            loop.source = ast.dump(source)
        return items

    def _comprehend(self, node: Comprehension, result: Summary) -> Value:
        # No code can reach a dict while it is built, although `result` also stands for earlier ones.
        unfinished = self.heap.create((node, Part.KEYS), dict)
        # The names are added after the first iterable, which belongs to the enclosing scope.
        scope = Scope(self.heap.create(node, Frame), frozenset(), self.scope.function, self.scope)
        with self.inside(scope):
            self._generate(node, node.generators, result, unfinished)
        return only(result)

    def _generate(
        self, node: Comprehension, generators: list[ast.comprehension], result: Summary, unfinished: Summary
    ) -> None:
        names = find_bound(*(generator.target for generator in node.generators))
        heap, (generator, *inner) = self.heap, generators
        with heap.running(Loop(self.scope.frame, names | find_bound(node))) as loop:
            items = self._start_loop(loop, generator.iter, generator.target)
            loop.forget(find_bound(*(one.target for one in inner)))
            self.scope.names = names
            self.assign(generator.target, items)
            for condition in generator.ifs:
                self.test(condition)
                self.assume(condition, True)
            if inner:
                self._generate(node, inner, result, unfinished)
            elif isinstance(node, ast.DictComp):
                heap.note_insertion(result, self.evaluate(node.key))
                heap.add(result, Part.ANY, self.evaluate(node.value))
                heap.write(unfinished, Part.ANY, NOTHING, Assigns(node.value), node.key)
            else:
                heap.add(result, Part.ANY, item := self.evaluate(node.elt))
                heap.note_insertion(result)
                is_single = len(node.generators) == 1
                heap.note_distinct(result, loop.find_distinct(node.elt) if is_single else Distinct.NOTHING)
                if result.cls is set:
                    heap.hash(item)


def _returns_false(statement: ast.stmt) -> bool:
    match statement:
        case ast.Return(ast.Constant(False)):
            return True
    return False
