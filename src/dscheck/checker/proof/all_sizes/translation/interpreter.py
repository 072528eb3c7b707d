"""Runs lowered statements and expressions on symbolic values."""

import ast
import inspect
from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass
from enum import EnumType
from functools import cache
from types import CodeType, FunctionType
from typing import Any, Final, NewType

from dscheck.checker.notation.code_index.libraries import is_standard
from dscheck.checker.notation.counters import Counter
from dscheck.checker.proof.all_sizes.logic.terms import (
    BOOL,
    FALSE,
    TRUE,
    ZERO,
    Term,
    both,
    constant,
    either,
    given,
    implies,
    neg,
)
from dscheck.checker.proof.all_sizes.translation import (
    attributes,
    containers,
    library,
    loops,
    notation,
    operators,
    processes,
)
from dscheck.checker.proof.all_sizes.translation.attributes import Bound
from dscheck.checker.proof.all_sizes.translation.constants import lift, list_record_fields, lower
from dscheck.checker.proof.all_sizes.translation.counting import list_distinct
from dscheck.checker.proof.all_sizes.translation.evaluator import Evaluator, Program
from dscheck.checker.proof.all_sizes.translation.execution import Access, Mode, View
from dscheck.checker.proof.all_sizes.translation.frames import (
    Closure,
    Exit,
    Frame,
    Local,
    Slot,
    bind_arguments,
)
from dscheck.checker.proof.all_sizes.translation.refusal import Unsupported, find_place
from dscheck.checker.proof.all_sizes.translation.values import (
    NOTHING,
    SEQUENCES,
    UNBOUND,
    UNKNOWN,
    Collection,
    Marker,
    Record,
    Reference,
    Transient,
    Union,
    Value,
    cases,
    choice,
    find_whole_sort,
    list_keys,
    make_listed,
    make_tuple,
    merge,
    restrict,
    walk,
)
from dscheck.checker.proof.all_sizes.translation.world import StateVariable
from dscheck.checker.rules.compiler.code import ASSERTION_FAILS, RAISES, Function, Node, NodeOp
from dscheck.checker.rules.python_functions import find_behavior
from dscheck.common.syntax import find_definition

_MAX_CALL_DEPTH: Final = 24
_OPERATORS: Final = {
    NodeOp.DIV: "/",
    NodeOp.LSHIFT: "<<",
    NodeOp.RSHIFT: ">>",
    NodeOp.INVERT: "~",
    NodeOp.POSITIVE: "+",
}
_CONSTRUCTS: Final = {
    NodeOp.TRY: "a `try` that could catch a failed guard, or has `finally`",
    NodeOp.DELETE: "`del` of a local or an attribute",
    NodeOp.SLICE: "an assignment to a slice",
}
"""These two name the operations that are refused."""
_BUILTINS: Final[dict[Any, Callable[..., Value]]] = (
    library.FUNCTIONS | notation.FUNCTIONS | processes.FUNCTIONS
)


class Interpreter(Evaluator):
    """One symbolic run of a step or a property, from the state in `store`."""

    def __init__(self, program: Program, store: Mapping[Hashable, Value], *, is_step: bool) -> None:
        super().__init__(program, store, is_step=is_step)
        self._callers: list[Frame] = []
        self._convert_result: Callable[[Value], Value] | None = None

    # -- what other files implement

    def prepare_table(self, variable: StateVariable) -> None:
        notation.prepare_table(self, variable)

    def assign_variable(self, variable: StateVariable, selector: tuple[Value, ...], value: Value) -> None:
        attributes.assign_variable(self, variable, selector, value)

    def find_first(self, items: Collection) -> Value:
        return library.find_first(self, items)

    def choose(self, items: Collection) -> Value:
        return notation.choose_item(self, items)

    def iterate(self, value: Value, *, as_set: bool = False) -> Collection:
        if type(value) is Union or value is NOTHING:
            options = []
            for condition, one in cases(value):
                with self.under(condition):
                    if self.path is not FALSE:
                        options.append(restrict(self.iterate(one, as_set=as_set), condition))
            return containers.concatenate(options)
        if (keys := containers.find_table_keys(value)) is not None:
            return keys
        match value:
            case Record() if value.is_tuple:
                return make_listed(list, value.values)
            case Reference() | Collection() | View():
                items = list_keys(self.open(value))
                return items if as_set else list_distinct(items)
            case processes.Unstarted():
                return self.iterate(value.start(self), as_set=as_set)
            case str() | EnumType():
                return make_listed(list, map(lift, value))
            case None:
                self.fail()
                return make_listed(list, ())
        raise Unsupported("a loop over this value")

    # -- statements

    def execute(self, node: Node) -> None:
        if self.path is FALSE:
            return
        try:
            self._execute(node)
        except Unsupported as error:
            if error.place is None and node.location:
                error.place = self.program.find_user_line(node.location)
            raise

    def _execute(self, node: Node) -> None:
        children = node.children
        match node.op:
            case NodeOp.BLOCK:
                for child in children:
                    self.execute(child)
            case NodeOp.ASSIGN:
                value = self.evaluate(children[0])
                for target in children[1:]:
                    self.assign(target, value)
            case NodeOp.IF:
                self._branch(*children)
            case NodeOp.FOR:
                loops.run_for(self, node)
            case NodeOp.WHILE:
                loops.run_while(self, node)
            case NodeOp.RETURN:
                self._return(self.evaluate(children[0]))
            case NodeOp.BREAK | NodeOp.CONTINUE:
                self.jump(is_break=node.op == NodeOp.BREAK)
            case NodeOp.DELETE if children[0].op == NodeOp.ITEM:
                holder, key = map(self.evaluate, children[0].children)
                self.split(holder, lambda one: self._delete(one, key))
            case NodeOp.UNSUPPORTED if node.argument in (RAISES, ASSERTION_FAILS):
                self._raise()
            case _:
                raise Unsupported(_describe(node))

    def _branch(self, test: Node, then: Node, otherwise: Node) -> None:
        condition, start, ends = self.test(test), self.path, []
        has_left = False
        for branch, entry in ((then, both(start, condition)), (otherwise, both(start, neg(condition)))):
            self.path = entry
            self.execute(branch)
            ends.append(self.path)
            has_left |= self.path is not entry
        self.path = either(*ends) if has_left else start

    def _return(self, value: Value) -> None:
        if self._convert_result is not None:
            value = self._convert_result(value)
        self.frame.returns.append(Exit(self.path, value))
        self.path = FALSE

    def _raise(self) -> None:
        """If `setup` raises for some parameters, then no instance has them."""
        frames = (*self._callers, self.frame) if self.world.in_setup else ()
        is_caught = any(one.code and _may_catch(one.code) for one in frames)
        is_about_parameters = not (self.path.free or self.path.depth or self.unordered_loops)
        if self.world.in_setup and is_about_parameters and self.guard is TRUE and not is_caught:
            self.world.assumptions.append(implies(self.path, self.error))
        self.fail()
        self.path = FALSE

    def _delete(self, holder: Value, key: Value) -> None:
        if getattr(holder, "cls", None) is not dict:
            raise Unsupported("`del` of an item of this value")
        containers.call_method(self, holder, "pop", [key], {})

    def assign(self, target: Node, value: Value, *, is_temporary: bool = False) -> None:
        match target.op:
            case NodeOp.LOCAL | NodeOp.CAPTURED if is_temporary:
                self.frame.slots[target.argument] = Local(value, TRUE, value)
            case NodeOp.LOCAL | NodeOp.CAPTURED:
                self.assign_local(target.argument, value)
            case NodeOp.TUPLE:
                items = self.split(value, lambda one: self._unpack(one, target.children))
                for position, child in enumerate(target.children):
                    item = NOTHING if items is NOTHING else items.values[position]
                    self.assign(
                        child.children[0] if child.op == NodeOp.STAR else child,
                        item,
                        is_temporary=is_temporary,
                    )
            case NodeOp.ATTRIBUTE | NodeOp.ITEM:
                self._locate(target).write(value)
            case _:
                raise Unsupported(_describe(target))

    def _unpack(self, value: Value, targets: Sequence[Node]) -> Value:
        items = self.iterate(value)
        star = next((at for at, target in enumerate(targets) if target.op == NodeOp.STAR), None)
        if star is None:
            values = items.list_items()
            return make_tuple(*values) if len(values) == len(targets) else self.fail()
        if find_whole_sort(items) is None:
            items = make_listed(list, items.list_items())
        items = items.with_parts(items.parts, list)
        after = len(targets) - star - 1
        if len(targets) > 1:  # this fails if there are too few items
            attributes.get_item(self, items, constant(len(targets) - 2))
        rest = attributes.get_slice(self, items, constant(star), constant(-after) if after else None, None)
        singles = [attributes.get_item(self, items, constant(at)) for at in (*range(star), *range(-after, 0))]
        return make_tuple(*singles[:star], rest, *singles[star:])

    def _locate(self, node: Node) -> _Place:
        holder = self.evaluate(node.children[0])
        if node.op == NodeOp.ATTRIBUTE:
            return _Place(self, holder, node.argument, attributes.get_attribute, attributes.set_attribute)
        return _Place(self, holder, self.evaluate(node.children[1]), attributes.get_item, containers.set_item)

    # -- expressions

    def test(self, node: Node) -> Term:
        if node.op == NodeOp.NOT:
            return neg(self.test(node.children[0]))
        if node.op not in (NodeOp.AND, NodeOp.OR):
            return self.is_true(self.evaluate(node))
        goes_on = TRUE
        for child in node.children:
            with self.under(goes_on):
                if self.path is not FALSE:
                    goes_on = both(
                        goes_on, self.test(child) if node.op == NodeOp.AND else neg(self.test(child))
                    )
        return goes_on if node.op == NodeOp.AND else neg(goes_on)

    def evaluate(self, node: Node) -> Value:
        op, children = node.op, node.children
        if op in operators.COMPARISONS:
            return operators.compare(self, op, *map(self.evaluate, children))
        if op in operators.BINARY:
            return operators.operate(self, op, *map(self.evaluate, children))
        if (evaluate := _EXPRESSIONS.get(op)) is None:
            raise Unsupported(_describe(node))
        return evaluate(self, node)

    def _read_local(self, node: Node) -> Value:
        frame = self.frame
        for _ in range(node.children[0].argument if node.op == NodeOp.OUTER else 0):
            assert frame.parent is not None
            frame = frame.parent
        if (local := frame.slots.get(node.argument)) is None:
            return self.fail()
        if self.lazy_depth:
            self.log.append(Access(Mode.READ, Slot(frame, node.argument)))
        value = local.last_value if implies(self.path, local.last_path) is TRUE else local.value
        return self.split(value, self._check_bound) if type(value) in (Union, Marker) else value

    def _check_bound(self, value: Value) -> Value:
        if value is UNKNOWN:
            raise Unsupported("a local that a loop carries from one item to the next, or out of the loop")
        return self.fail() if value is UNBOUND else value

    def _bind(self, node: Node) -> Value:
        value = self.evaluate(node.children[0])
        self.assign(Node(NodeOp.LOCAL, (), node.argument), value, is_temporary=node.op == NodeOp.BIND)
        return value

    def _evaluate_conditional(self, node: Node) -> Value:
        test, then, otherwise = node.children
        condition = self.test(test)
        return self.split(Union([(condition, then), (neg(condition), otherwise)]), self.evaluate)

    def _evaluate_connective(self, node: Node) -> Value:
        first = self.evaluate(node.children[0])
        if len(node.children) == 1:
            return first
        goes_on = self.is_true(first) if node.op == NodeOp.AND else neg(self.is_true(first))
        with self.under(goes_on):
            rest = NOTHING if self.path is FALSE else self.evaluate(Node(node.op, node.children[1:]))
        if type(first) is Term and type(rest) is Term and first.sort is BOOL and rest.sort is BOOL:
            return both(first, rest) if node.op == NodeOp.AND else either(first, rest)
        return choice(goes_on, rest, first)

    def _operate_in_place(self, node: Node) -> Value:
        [operation] = node.children
        if operation.op not in operators.BINARY:
            raise Unsupported(_describe(operation))
        return operators.operate_in_place(self, operation.op, *map(self.evaluate, operation.children))

    def _list_items(self, node: Node) -> Collection:
        def convert(child: Node) -> Collection:
            if child.op == NodeOp.STAR:
                return self.iterate(self.evaluate(child.children[0]))
            return make_listed(list, [self.evaluate(child)])

        return containers.concatenate(list(map(convert, node.children)))

    def _make_dict(self, node: Node) -> Value:
        content = Collection(dict, ())
        for child in node.children:
            if child.op == NodeOp.STAR:
                added = library.open_dict(self, self.evaluate(child.children[0]))
            else:
                added = containers.build_dict(make_listed(list, [self.evaluate(child)]))
            content = containers.update_dict(content, added)
        return containers.copy_container(self, content)

    def _make_generator(self, node: Node) -> View:
        start = len(self.log)
        self.lazy_depth += 1
        items = loops.collect(self, node)
        self.lazy_depth -= 1
        return self.make_view(items, start, is_iterator=True)

    def _make_closure(self, node: Node) -> Closure:
        function, children = node.argument, node.children
        pairs = zip(children[::2], children[1::2], strict=True)
        defaults = {function.parameters[at.argument - 1]: self.evaluate(value) for at, value in pairs}
        return Closure(function, self.frame, defaults)

    def _get_slice(self, node: Node) -> Value:
        holder, *limits = map(self.evaluate, node.children)
        return self.split(holder, lambda one: attributes.get_slice(self, one, *limits))

    # -- calls

    def _evaluate_call(self, node: Node) -> Value:
        first, *others = node.children
        if node.op == NodeOp.CALL:
            function = self.evaluate(first)
        else:
            place = self._locate(first) if first.op in (NodeOp.ATTRIBUTE, NodeOp.ITEM) else None
            owner = place.read() if place else self.evaluate(first)
            if place and type(owner) is Record and owner.cls is Counter and place.is_in_variable:
                return notation.change_counter(self, place, node.argument, *self._list_arguments(others))
            function = self.split(owner, lambda one: attributes.get_attribute(self, one, node.argument))
        arguments, keywords = self._list_arguments(others)
        return self.split(function, lambda one: self.call(one, arguments, keywords))

    def _list_arguments(self, nodes: Sequence[Node]) -> tuple[list[Value], dict[str, Value]]:
        arguments: list[Value] = []
        keywords: dict[str, Value] = {}
        for node in nodes:
            value = self.evaluate(node.children[0] if node.op in (NodeOp.STAR, NodeOp.KEYWORD) else node)
            if node.op == NodeOp.STAR:
                arguments += self.iterate(value).list_items()
            elif node.op != NodeOp.KEYWORD:
                arguments.append(value)
            else:
                added = {node.argument: value} if node.argument else library.list_keywords(self, value)
                self.fail(constant(not keywords.keys().isdisjoint(added)))
                keywords |= added
        return arguments, keywords

    def call(self, function: Value, arguments: Sequence[Value], keywords: Mapping[str, Value]) -> Value:
        if any(one is NOTHING for one in (*arguments, *keywords.values())):
            return NOTHING
        match function:
            case Bound(function=str() as name):
                return library.call_method(self, function.owner, name, arguments, keywords)
            case Bound():
                return self.call(function.function, [function.owner, *arguments], keywords)
            case Closure():
                return self.call_lowered(function.function, arguments, keywords, closure=function)
            case processes.Resume():
                return self.apply(function.run, "a generator", arguments, keywords)
            case NewType() if len(arguments) == 1 and not keywords:
                return arguments[0]
            case Transient() | Term() | Record() | Collection() | Reference() | None:
                raise Unsupported("a call of this value")
        name = getattr(function, "__name__", "this value")
        if (builtin := _BUILTINS.get(function)) is not None:
            return self._call_builtin(function, builtin, arguments, keywords)
        if list_record_fields(function) is not None:
            return self.call_lowered(self.program.lower(function), arguments, keywords)
        if type(function) is FunctionType and _is_translated(function):
            if inspect.isgeneratorfunction(function):
                return processes.Unstarted(function, arguments, keywords, len(self.binders))
            return self.call_lowered(
                self.program.lower(function), arguments, keywords, code=function.__code__
            )
        behavior = find_behavior(function)
        is_pure = behavior is not None and behavior.is_pure and not behavior.may_be_endless
        if not (is_pure or isinstance(function, EnumType)):
            raise Unsupported(f"a call of {name}")
        return self.call_natively(function, arguments, keywords)

    def call_located(self, function: Any, arguments: Sequence[Value]) -> Value:
        """Call a marked method. A refusal without a line gets that of the method."""
        try:
            return self.call(lift(function), arguments, {})
        except Unsupported as error:
            error.place = error.place or find_place(function)
            raise

    def _call_builtin(
        self,
        function: Any,
        builtin: Callable[..., Value],
        arguments: Sequence[Value],
        keywords: Mapping[str, Value],
    ) -> Value:
        start, behavior = len(self.log), find_behavior(function)
        is_lazy = behavior is not None and behavior.is_lazy
        self.lazy_depth += is_lazy
        result = self.apply(builtin, function.__name__, arguments, keywords)
        self.lazy_depth -= is_lazy
        return self.make_view(result, start, is_iterator=True) if is_lazy else result

    def apply(
        self,
        builtin: Callable[..., Value],
        name: str,
        arguments: Sequence[Value],
        keywords: Mapping[str, Value],
    ) -> Value:
        leading = (builtin.__self__, self) if inspect.ismethod(builtin) else (self,)
        try:
            _read_signature(getattr(builtin, "__func__", builtin)).bind(*leading, *arguments, **keywords)
        except TypeError:
            raise Unsupported(f"a call of {name} with these arguments") from None
        return builtin(self, *arguments, **keywords)

    def call_natively(
        self, function: Any, arguments: Sequence[Value], keywords: Mapping[str, Value]
    ) -> Value:
        position = next((at for at, one in enumerate(arguments) if type(one) is Union), None)
        if position is not None:
            before, after = arguments[:position], arguments[position + 1 :]
            return self.split(
                arguments[position],
                lambda one: self.call_natively(function, [*before, one, *after], keywords),
            )
        if any(type(one) is View for one in arguments) and not _takes_iterable(function):
            raise Unsupported(f"a generator or a view as an argument of {function.__name__}")
        start = len(self.log)
        plain = [lower(self.resolve(self.open(one))) for one in arguments]
        named = {name: lower(self.resolve(one)) for name, one in keywords.items()}
        try:
            result = function(*plain, **named)
            if is_iterator := hasattr(result, "__next__"):
                result = library.list_few(result)
        except Unsupported:
            raise
        except Exception:
            return self.fail()
        value = lift(result)
        if is_iterator:
            return self.make_view(value, start, is_iterator=True)
        return self.create(value) if type(value) is Collection else value

    def call_lowered(
        self,
        function: Function,
        arguments: Sequence[Value],
        keywords: Mapping[str, Value],
        *,
        closure: Closure | None = None,
        code: CodeType | None = None,
        convert_result: Callable[[Value], Value] | None = None,
    ) -> Value:
        if len(self._callers) > _MAX_CALL_DEPTH:
            raise Unsupported("recursion")
        values = bind_arguments(function, arguments, keywords, closure.defaults if closure else {})
        if values is None:
            return self.fail()
        self.log.append(Access(Mode.READ, None))  # so that the frame is younger than all before it
        parent = closure.frame if closure else None
        frame = Frame(parent, parent.code if parent else code, self.path, len(self.log))
        frame.slots = {position: Local(value, TRUE, value) for position, value in enumerate(values, 1)}
        self._callers.append(self.frame)
        outer, self.frame, self._convert_result = self._convert_result, frame, convert_result
        self.execute(function.body)
        if self.path is not FALSE:
            self._return(None)
        self.frame, self.path, self._convert_result = self._callers.pop(), frame.path, outer
        result = merge((given(path, frame.path), value) for path, value in frame.returns)
        if frame.has_looped and any(isinstance(one, Closure | processes.Unstarted) for one in walk(result)):
            raise Unsupported("a closure or a generator that is returned after a `while` loop")
        return result


@dataclass(frozen=True)
class _Place:
    """An attribute or an item, whose holder and key are evaluated."""

    run: Evaluator
    holder: Value
    key: Value
    get: Callable[[Evaluator, Value, Value], Value]
    set: Callable[[Evaluator, Value, Value, Value], None]

    @property
    def is_in_variable(self) -> bool:
        """Whether it is an attribute, or an entry of a table. Any other container has a copy of the value."""
        holders = (one for _, one in cases(self.holder))
        return self.get is attributes.get_attribute or all(map(containers.find_table_keys, holders))

    def read(self) -> Value:
        return self.run.split(self.holder, lambda one: self.get(self.run, one, self.key))

    def write(self, value: Value) -> None:
        self.run.split(self.holder, lambda one: self.set(self.run, one, self.key, value))


def _is_translated(function: FunctionType) -> bool:
    """A decorator may give a wrapper the `__module__` of what it wraps, so the globals decide."""
    return function in notation.TRANSLATED or not is_standard(function.__globals__.get("__name__"))


def _takes_iterable(function: Any) -> bool:
    behavior = find_behavior(function)
    return function.__name__ == "join" or (behavior is not None and behavior.consumes_first)


@cache
def _read_signature(function: Callable[..., Any]) -> inspect.Signature:
    return inspect.signature(function)


def _may_catch(code: CodeType) -> bool:
    """The lowered code leaves out the handlers of exceptions."""
    definition, _ = find_definition(code) or (ast.Try([], [], [], []), "")
    return any(isinstance(part, ast.Try | ast.With) for part in ast.walk(definition))


def _describe(node: Node) -> str:
    if node.op == NodeOp.UNSUPPORTED:
        return str(node.argument).replace("is not compiled", "is not translated")
    if node.op in _OPERATORS:
        return f"the operator `{_OPERATORS[node.op]}`"
    return _CONSTRUCTS.get(node.op, f"the operation {node.op}")


def _is_sequence(run: Interpreter, node: Node) -> Value:
    def convert(value: Value) -> Term:
        return constant(issubclass(attributes.find_class(run, value), SEQUENCES))

    return run.split(run.evaluate(node.children[0]), convert)


def _make_record(run: Interpreter, node: Node) -> Record:
    return Record(node.argument, tuple(run.prune(run.evaluate(child)) for child in node.children))


_EXPRESSIONS: Final[dict[str, Callable[[Interpreter, Node], Value]]] = {
    NodeOp.CONSTANT: lambda _, node: lift(node.argument),
    NodeOp.LOCAL: Interpreter._read_local,
    NodeOp.CAPTURED: Interpreter._read_local,
    NodeOp.OUTER: Interpreter._read_local,
    NodeOp.BIND: Interpreter._bind,
    NodeOp.WALRUS: Interpreter._bind,
    NodeOp.ATTRIBUTE: lambda run, node: run._locate(node).read(),
    NodeOp.ITEM: lambda run, node: run._locate(node).read(),
    NodeOp.SLICE: Interpreter._get_slice,
    NodeOp.NOT: Interpreter.test,
    NodeOp.NEGATIVE: lambda run, node: operators.operate(
        run, NodeOp.SUB, ZERO, run.evaluate(node.children[0])
    ),
    NodeOp.AND: Interpreter._evaluate_connective,
    NodeOp.OR: Interpreter._evaluate_connective,
    NodeOp.IF: Interpreter._evaluate_conditional,
    NodeOp.IN_PLACE: Interpreter._operate_in_place,
    NodeOp.TUPLE: lambda run, node: containers.make_sequence(run, tuple, run._list_items(node)),
    NodeOp.LIST: lambda run, node: containers.make_sequence(run, list, run._list_items(node)),
    NodeOp.SET: lambda run, node: containers.make_set(run, set, run._list_items(node)),
    NodeOp.DICT: Interpreter._make_dict,
    NodeOp.LIST_OF: lambda run, node: run.create(loops.collect(run, node)),
    NodeOp.SET_OF: lambda run, node: containers.make_set(run, set, loops.collect(run, node)),
    NodeOp.DICT_OF: lambda run, node: run.create(containers.build_dict(loops.collect(run, node))),
    NodeOp.GENERATOR: Interpreter._make_generator,
    NodeOp.LAMBDA: Interpreter._make_closure,
    NodeOp.RECORD: _make_record,
    NodeOp.IS_INSTANCE: lambda run, node: library.is_instance(run, *map(run.evaluate, node.children)),
    NodeOp.IS_SEQUENCE: _is_sequence,
    NodeOp.CALL: Interpreter._evaluate_call,
    NodeOp.CALL_METHOD: Interpreter._evaluate_call,
}
