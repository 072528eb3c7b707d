"""The frames of processes.

A generator is run through the plain function that notation/processes/ has made of it. Its frame becomes a
record whose class is a `Site`. The progress of a `for` loop that pauses is the set of its remaining items, so
these must be nodes or integers in ascending order.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from inspect import isgeneratorfunction
from itertools import pairwise
from types import FunctionType, UnionType
from typing import Any, Final

from dscheck.checker.notation.processes import generators
from dscheck.checker.notation.processes.instances import Process
from dscheck.checker.notation.processes.positions import DONE, Paused, Position, parse_position
from dscheck.checker.proof.all_sizes.logic.terms import (
    BOOL,
    ZERO,
    Op,
    Term,
    constant,
    either,
    eq,
    neg,
    variable,
)
from dscheck.checker.proof.all_sizes.translation.attributes import Bound, find_class
from dscheck.checker.proof.all_sizes.translation.constants import lift
from dscheck.checker.proof.all_sizes.translation.evaluator import Evaluator
from dscheck.checker.proof.all_sizes.translation.execution import Access, Mode
from dscheck.checker.proof.all_sizes.translation.frames import bind_arguments
from dscheck.checker.proof.all_sizes.translation.loops import find_least
from dscheck.checker.proof.all_sizes.translation.operators import is_node
from dscheck.checker.proof.all_sizes.translation.refusal import Unsupported
from dscheck.checker.proof.all_sizes.translation.values import (
    MODEL,
    Collection,
    Record,
    Reference,
    Site,
    Transient,
    Value,
    cases,
    choice,
    contains,
    make_tuple,
    map_cases,
    merge,
    select,
    some,
)
from dscheck.checker.proof.all_sizes.translation.world import Nodes, StateVariable, is_any_node
from dscheck.checker.rules.compiler.functions import is_at

LOOP: Final = Site(generators.begin_loop, 0, 0, ("remaining",))
"""The class of the frame of a loop."""


@dataclass(eq=False)
class Unstarted(Transient):
    """The result of calling a generator function."""

    function: FunctionType
    arguments: Sequence[Value]
    keywords: Mapping[str, Value]
    depth: int
    is_used: bool = False

    def use(self, run: Evaluator) -> None:
        if self.is_used or self.depth != len(run.binders):
            raise Unsupported("a generator that is used more than once")
        self.is_used = True

    def start(self, run: Evaluator) -> Value:
        """Return its items, for a caller that does not pause."""
        self.use(run)
        lowered = run.program.lower(self.function)
        return run.call_lowered(lowered, self.arguments, self.keywords, code=self.function.__code__)


@dataclass(eq=False)
class Resume(Transient):
    """The function that continues a helper or a loop. It returns what that yields, and the next frame."""

    function: FunctionType

    def run(self, run: Evaluator, _: Value, model: Value, frame: Value, sent: Value, thrown: Value) -> Value:
        if self.function is LOOP.function:
            return run.split(frame, lambda one: _continue_loop(one) if one is not None else run.fail())

        def convert(result: Record) -> Record:
            yielded, after = run.prune(result).values
            return make_tuple(yielded, None if after is None else _make_frame(self.function, after, None))

        return _resume(run, self.function, [None, model, frame, sent, thrown], convert, is_process=False)


def make_site(function: FunctionType, number: int | None, position: Position | None) -> Site:
    """`position` is None for a helper."""
    if number is None or not isgeneratorfunction(function):
        return Site(function, number, position=position)
    site = generators.find_translation(function, position is not None).sites[number]
    return Site(function, number, site.line, site.names, position)


def _make_frame(function: FunctionType, frame: Record, position: Position | None) -> Record:
    number, *values = frame.values
    site = make_site(function, number.data, position)
    helpers = generators.find_translation(function, position is not None).generators
    named = zip(site.names, values, strict=True)
    return Record(site, tuple(map_cases(one, _drop_ended) if name in helpers else one for name, one in named))


def _drop_ended(helper: Record) -> Record:
    """A generator never keeps a helper or a loop that has ended."""
    function, frame = helper.values
    return make_tuple(function, merge(case for case in cases(frame) if case[1] is not None))


def _resume(
    run: Evaluator,
    function: FunctionType,
    arguments: Sequence[Value],
    convert: Callable[[Record], Value],
    *,
    is_process: bool,
) -> Value:
    *first, frame, sent, thrown = arguments
    plain = generators.find_resume(function, is_process)

    def resume_at(one: Value) -> Value:
        if one is None:
            return run.fail()
        numbered = make_tuple(lift(one.cls.number), *one.values) if type(one.cls) is Site else one
        lowered = run.program.lower(plain, key=(function, is_process))
        return run.call_lowered(lowered, [*first, numbered, sent, thrown], {}, convert_result=convert)

    return run.split(frame, resume_at)


def _make_copyable(run: Evaluator, generator: Value) -> Value:
    if type(generator) is not Unstarted:
        raise Unsupported("`yield from` of something other than a method or a global function")
    generator.use(run)
    lowered = run.program.lower(generator.function, as_call=True)
    values = bind_arguments(lowered, generator.arguments, generator.keywords, {})
    return run.fail() if values is None else make_tuple(generator.function, make_tuple(ZERO, *values))


def _begin_loop(run: Evaluator, iterable: Value) -> Value:
    is_live = type(iterable) is Reference and not getattr(iterable.root, "is_constant", False)
    if isinstance(iterable, Transient) or (is_live and iterable.cls is not list):
        raise Unsupported("a loop over an iterator that pauses")
    if is_live:
        run.take(iterable, None)  # so that no other local can change it
    items = run.iterate(iterable)
    values = [part.value for part in items.parts]
    is_one_part = len(values) == 1 and items.parts[0].variables == (values[0],)
    are_constants = all(
        type(one) is Term and one.op is Op.CONSTANT and one.sort is not BOOL for one in values
    )
    is_ascending = are_constants and all(a.sort is b.sort and a.data < b.data for a, b in pairwise(values))
    if not items.is_ordered or not (is_one_part or is_ascending):
        raise Unsupported("a loop that pauses, over something other than nodes or ints in ascending order")
    return make_tuple(LOOP.function, Record(LOOP, (Collection(frozenset, items.parts),)))


def _continue_loop(frame: Record) -> Value:
    [remaining] = frame.values
    if not remaining.parts:
        return make_tuple(None, None)
    item = variable(remaining.parts[0].value.sort)
    if any(type(part.value) is not Term or part.value.sort is not item.sort for part in remaining.parts):
        raise Unsupported("a loop that pauses, over items of several types")
    first = find_least([item], contains(remaining, item))
    rest = Record(LOOP, (select(remaining, lambda one: neg(eq(one, first))),))
    return choice(some(remaining), make_tuple(first, rest), make_tuple(None, None))


# -- processes


def declare_process(run: Evaluator, process: Process) -> None:
    """Add the variable of a process to the model, or to each group of nodes that runs it."""
    if process.is_table or process.is_coroutine or process.makes_calls:
        raise Unsupported(
            "a process that is `async`, makes remote calls, or has a parameter other than its node",
            process.function,
        )
    groups: list[Nodes | None] = [None]
    if process.ranges:
        classes = process.declared.node_classes
        values = run.world.list_values(process.ranges[0].annotation).parts
        if not all(map(is_any_node, values)):
            raise Unsupported("a process for some nodes of a class only", process.function)
        found = [run.world.find_group(part.value.sort) for part in values]
        groups = [group for group in found if not classes or group.cls in classes]
    for group in groups:
        declared = run.world.variables[group, process.variable.name] = StateVariable(
            group, process.variable.name
        )
        declared.process = process
        run.store[declared] = find_start(process)


def find_start(process: Process) -> Record:
    initial: Paused = process.initial
    assert initial.frame is not None
    return Record(make_site(process.function, initial.frame[0], initial.position), ())


def advance(
    run: Evaluator, declared: StateVariable, node: Sequence[Term], paused: Record, sent: Value
) -> None:
    """Take one step of a process, from one site. `node` is empty for a process of the model."""
    process = declared.process
    assert process is not None
    function, parameters = process.function, node if process.is_of_node else [MODEL, *node]

    def convert(result: Record) -> Value:
        yielded, frame = run.prune(result).values
        if frame is None:
            return run.split(yielded, lambda one: done if one is None else run.fail())
        return run.split(
            yielded, lambda one: _make_frame(function, frame, _find_position(run, declared, one))
        )

    done = Record(make_site(function, None, DONE), ())
    if process.is_generator:
        after = _resume(run, function, [*parameters, MODEL, paused, sent, None], convert, is_process=True)
    else:
        after = convert(make_tuple(run.call(function, parameters, {}), None))
    held = run.take(after, declared)
    run.write(
        Access(Mode.ASSIGN, declared, tuple(node)), len(node), lambda old, scope: scope.assign(held, old)
    )


def _find_position(run: Evaluator, declared: StateVariable, yielded: Value) -> Position:
    process, group = declared.process, declared.nodes
    parts = yielded.values if type(yielded) is Record and yielded.cls is tuple else (yielded,)
    position = None
    if all(one is None or isinstance(one, str | type | UnionType) for one in parts):
        position = parse_position(parts if type(yielded) is Record else yielded)
    assert process is not None
    if position is None or position.name not in (None, *process.yields.names) or position.name == DONE.name:
        raise Unsupported("a `yield` of this value")
    for cls in position.awaited:
        handler = group and run.world.model._behaviour.find_handler(cls, group.cls)
        if not handler or process not in handler.processes:
            raise Unsupported("a process that waits for a message that it cannot get")
    return position


def read_frame(method: Any, *arguments: Any) -> Any:
    """In the text of a lemma: the paused frame of a process, whose attributes are its locals and `line`."""
    raise NotImplementedError


def _read_frame(run: Evaluator, method: Value, *arguments: Value) -> Value:
    if type(method) is not Bound:
        raise Unsupported("`at` with this process")
    nodes = [one for one in (method.owner, *arguments) if one is not MODEL]
    if len(nodes) > 1:
        raise Unsupported("`at` with these arguments")

    def read(owner: Value) -> Value:
        group = run.world.find_group(owner.sort) if is_node(owner) else None
        for declared in run.world.variables.values():
            is_own = declared.process and declared.process.function is method.function
            if is_own and declared.nodes is group and (group or owner is MODEL):
                return run.read(declared, (owner,) if group else ())
        return run.fail()

    return run.split(nodes[0] if nodes else MODEL, read)


def _is_at(run: Evaluator, position: Value, owner: Value, method: Value, *arguments: Value) -> Value:
    parts = [position] if type(position) is str else [one.value for one in run.iterate(position).parts]
    is_fixed = type(position) is str or all(
        one.condition is constant(True) for one in run.iterate(position).parts
    )
    if run.world.in_setup or not is_fixed or not all(type(name) is str for name in parts):
        raise Unsupported("`at` with these positions")

    def test(one: Value) -> Term:
        function = lift(getattr(find_class(run, one), method, None))
        process = next((each for each in run.world.model.layout.processes if each.function is function), None)
        if process is None or not {*parts} <= {*process.yields.names, DONE.name}:
            raise Unsupported("`at` with this process or position")
        frames = cases(_read_frame(run, Bound(function, one), *arguments))
        return either(*(condition for condition, frame in frames if frame.cls.position.name in parts))

    return run.split(owner, test)


FUNCTIONS: Final[dict[Any, Callable[..., Value]]] = {
    generators.make_copyable: _make_copyable,
    generators.begin_loop: _begin_loop,
    generators.find_resume: lambda run, function: run.split(function, Resume),
    generators.find_iterator: lambda run, function: function,
    is_at: _is_at,
    read_frame: _read_frame,
}
