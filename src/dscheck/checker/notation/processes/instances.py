"""A process in one model: the variable of each instance, and the functions that advance it.

The variable is where a model with a hand-written program counter would have it, so a crash and symmetry need
no case for it:

    the process        its variable
    run(self)          one of the model
    run(self, w)       a volatile one of the node `w`
    run(self, w, n)    an entry of a table of `w`, with the key `(n,)`

The compiler (rules/compiler/) translates the functions of this file like a model's.
"""

from collections.abc import Callable, Collection, Hashable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from inspect import iscoroutine, iscoroutinefunction, isgenerator, isgeneratorfunction
from itertools import product
from types import FunctionType
from typing import TYPE_CHECKING, Any, Final, NamedTuple, cast

from dscheck.checker.notation.actions import choose, require
from dscheck.checker.notation.codec import is_packed, pack, unpack
from dscheck.checker.notation.constants import VariableOwner
from dscheck.checker.notation.marks import Declared, check_returns_none
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.processes.calls import CallScope
from dscheck.checker.notation.processes.cancellation import abandon_cancelled
from dscheck.checker.notation.processes.generators import (
    find_reference,
    find_resume,
    find_translation,
    identify_site,
    set_coroutine_support,
)
from dscheck.checker.notation.processes.positions import DONE, UNNAMED, Paused, Position, parse_position
from dscheck.checker.notation.processes.references import insert_references, resolve_references
from dscheck.checker.notation.processes.yields import evaluate_position, find_yields
from dscheck.checker.notation.ranges import Ranges, list_arguments
from dscheck.checker.notation.run import Place, Run, current_run, require_run
from dscheck.checker.notation.source import format_line
from dscheck.checker.notation.values import format_value
from dscheck.checker.notation.variables import TableVariable, Variable
from dscheck.common.errors import ModelError
from dscheck.common.lazy import LazyModule

if TYPE_CHECKING:
    from dscheck.checker.notation.behaviour import Behaviour
    from dscheck.checker.notation.layout import Layout
    from dscheck.checker.notation.model import Model
    from dscheck.checker.notation.processes.coroutines import awaitables, event_loop
else:  # these import asyncio
    awaitables = LazyModule("dscheck.checker.notation.processes.coroutines.awaitables")
    event_loop = LazyModule("dscheck.checker.notation.processes.coroutines.event_loop")

set_coroutine_support(awaitables)

Arguments = tuple[Any, ...]

_START: Final = (0,)
_AWAITING: Final = 1
"""The site of a coroutine that has started."""


@dataclass(frozen=True, slots=True, eq=False)
class ProcessPlace(Place):
    """The variable of one instance."""

    label: str = ""
    """As that of its steps: `run(w1)`."""
    arguments: Arguments = ()

    def __str__(self) -> str:
        return self.label

    @property
    def variable(self) -> str:
        return self.label


class ProcessVariable(Variable):
    """Its errors name the local that no state can hold."""

    def set(self, owner: Any, value: Paused, key: Hashable = None) -> None:
        place = owner.layout.place(owner, self.name, key)
        run = require_run(place)
        copies = run.resolved_copies
        try:
            super().set(owner, value, key)
        except ModelError as error:
            error.args = (_explain_local(run, place, value) or value.explain_recursion(place) or str(error),)
            raise
        if run.resolved_copies > copies:  # the state would have the node itself
            raise ModelError(_explain_local(run, place, value))


def _explain_local(run: Run, place: Place, paused: Paused) -> str:
    file, line = next(iter(paused.list_lines()), ("", 0))
    for name, value, *_ in (one for stack in paused.list_stacks() for one in stack.list_locals().values()):
        copies, problem = run.resolved_copies, ""
        try:
            pack(value, name)
        except ModelError as error:
            problem = str(error)
        if isgenerator(value):
            problem = (
                f"{name} is a generator; call a helper right after `yield from`, or keep a list of its items"
            )
        elif run.resolved_copies > copies:
            problem = f"{name} has a copy of a node; keep the values of its variables instead"
        if problem:
            return f"{place} cannot keep a local until {format_line(file, line)}: {problem}"
    return ""


class Process:
    def __init__(self, declared: Declared, layout: Layout) -> None:
        self.declared, self.name, model = declared, declared.name, type(layout.model)
        self.function = function = cast(FunctionType, declared.method)
        self.is_of_node = bool(declared.node_classes)
        """Whether it is a method of its node, and so does not take the model."""
        self.makes_calls = bool(layout.remote_nodes)
        ranges = Ranges(model, layout)
        self.ranges = ranges.list_ranges(declared, ranges.resolve_annotations(declared))
        self.instances: list[Arguments] = list(product(*list_arguments(declared, self.ranges)))
        if any(is_packed(unpack(argument)) for arguments in self.instances for argument in arguments):
            raise ModelError(
                f"{declared}: the arguments of a process must be immutable, such as nodes or tuples"
            )
        of_nodes = (all(isinstance(one, Node) for one in members or ()) for _, _, members in self.ranges)
        self.node_index = next((index for index, is_node in enumerate(of_nodes) if is_node), None)
        """The index of the parameter on whose node the process runs."""
        self.is_table = len(self.ranges) > (self.node_index is not None)
        self.variable = _declare_variable(self.name, is_table=self.is_table)
        self.has_references = bool(layout.precision.referenced)
        self.is_generator = isgeneratorfunction(function)
        self.is_coroutine = iscoroutinefunction(function)
        if function.__code__.co_argcount != len(self.ranges) + (0 if self.is_of_node else 1):
            raise ModelError(f"{declared}: a decorator has wrapped this process; put it on a helper instead")
        self.reference = find_reference(function, declared.owner if self.is_of_node else model)
        self.yields = find_yields(function, layout.code)
        self.tested_names: set[str] = set()
        """The names of `yield`s that `at` has been given."""
        self.initial = self._find_initial(layout.model)
        self.read, self.write = _make_accessors(self.variable.name, self.node_index, self.is_table)

    def _find_initial(self, model: Model) -> Paused:
        """A `yield` that nothing precedes is the start, and takes no step."""
        first = find_translation(self.function, True).first_yield if self.is_generator else None
        position = None if first is None else evaluate_position(first, self.function)
        if position is None or position.name == DONE.name:  # its first step reports an invalid one
            return Paused(UNNAMED, self.reference, _START)
        unused = [model] * self.function.__code__.co_argcount
        _, frame = find_resume(self.reference, True)(*unused, model, _START, None, None)
        return Paused(position, self.reference, frame)

    def find_node(self, arguments: Arguments) -> Node | None:
        return None if self.node_index is None else arguments[self.node_index]

    def find_body(self) -> Callable[..., Any]:
        """Return the function that its steps call."""
        if self.is_coroutine:
            return find_resume(cast(FunctionType, event_loop.run_tasks))
        return find_resume(self.reference, True) if self.is_generator else self.function

    def list_places(self, model: Model) -> Iterator[ProcessPlace]:
        for arguments in self.instances:
            owner, key = _locate(model, arguments, self.node_index)
            key_in_table, label = key if self.is_table else None, self.format_label(arguments)
            yield ProcessPlace(owner, self.variable.name, key_in_table, None, label, arguments)

    def format_label(self, arguments: Arguments) -> str:
        return f"{self.name}({', '.join(map(format_value, arguments))})"

    def advance(self, model: Model, arguments: Arguments, paused: Paused, message: Message | None) -> None:
        """Take one step of an instance."""
        if self.makes_calls:
            self._advance_with_calls(model, arguments, paused, message)
        else:
            self._advance(model, arguments, paused, message)

    def _advance_with_calls(
        self, model: Model, arguments: Arguments, paused: Paused, message: Message | None
    ) -> None:
        with CallScope(self.find_node(arguments)) as scope:
            self._advance(model, arguments, paused, message)
            for node, request in scope.cancelled:
                abandon_cancelled(scope.node, node, request)

    def _advance(self, model: Model, arguments: Arguments, paused: Paused, message: Message | None) -> None:
        parameters = arguments if self.is_of_node else (model, *arguments)
        frame = resolve_references(model, paused.frame) if self.has_references else paused.frame
        if self.is_generator:
            resume = find_resume(self.reference, True)
            value, frame = resume(*parameters, model, frame, message, None)
            assert paused.frame is not None
            note_left(model, identify_site(self.reference, paused.frame, True))
        elif self.is_coroutine:
            value, frame = self._take_turn(model, parameters, frame, message)
        else:
            value, frame = self.function(*parameters), None
        if frame is not None:
            position = UNNAMED if value is None else find_position(self, self.find_node(arguments), value)
        else:
            position = DONE
            if value is not None:
                check_returns_none(self.declared, value)
        if self.has_references:
            frame = insert_references(model, frame)
        self.write(model, arguments, Paused(position, self.reference, frame))

    def _take_turn(
        self, model: Model, parameters: Arguments, frame: Any, message: Message | None
    ) -> tuple[Any, Any]:
        """After its start, the frame of a coroutine has one local: the helper that runs its tasks."""
        if frame == _START:
            helper, before = awaitables.start_awaitable(self.function(*parameters), is_whole_process=True)
        else:
            _, (helper, before) = frame
        value, after = find_resume(helper)(None, model, before, message, None)
        return value, None if after is None else (_AWAITING, (helper, after))

    def observe(
        self, model: Model, arguments: Arguments, name: str, function: Callable[[Paused], Any]
    ) -> Any:
        """Read only a function of an instance, so that a footprint serves all other positions and locals."""
        run, layout = current_run(), model.layout
        if run is None or run.layout is not layout or layout.links is not None:
            return function(self.read(model, arguments))
        owner, key = _locate(model, arguments, self.node_index)
        place = layout.place(owner, self.variable.name, key if self.is_table else None)
        return run.view(place, name, lambda stored: function(unpack(stored)))

    def is_at(self, model: Model, arguments: Arguments, names: frozenset[str]) -> bool:
        return bool(self.observe(model, arguments, f"is at {sorted(names)}", partial(_has_name, names)))

    def read_whether_at(self, model: Model, arguments: Arguments, names: frozenset[str]) -> bool:
        return self.read(model, arguments).position.name in names


def _has_name(names: frozenset[str], paused: Paused) -> bool:
    return paused.position.name in names


def note_left(model: Model, site: tuple[str, ...]) -> None:
    """Compiled code calls this in CPython, once for each site."""
    model.layout.processes.left_sites.add(site)


def _declare_variable(process: str, *, is_table: bool) -> Variable:
    """All models and nodes have the attribute, since a class of nodes may serve several models.

    Only a layout with the process has places for it. No attribute of the user's can have such a name.
    """
    name = f"{process}(...)" if is_table else f"{process}()"
    if name not in vars(VariableOwner):
        variable: Variable = ProcessVariable(None, durable=False)
        variable = TableVariable(variable) if is_table else variable
        variable.is_hidden = True
        variable.__set_name__(VariableOwner, name)
        setattr(VariableOwner, name, variable)
    return cast(Variable, vars(VariableOwner)[name])


def _locate(model: Model, arguments: Arguments, index: int | None) -> tuple[Any, Arguments]:
    """Return the owner of an instance's variable, and its key."""
    if index is None:
        return model, arguments
    return arguments[index], arguments[:index] + arguments[index + 1 :]


def _make_accessors(
    name: str, index: int | None, is_table: bool
) -> tuple[Callable[[Model, Arguments], Paused], Callable[[Model, Arguments, Paused], None]]:
    def read(model: Model, arguments: Arguments) -> Any:
        return getattr(model if index is None else arguments[index], name)

    def write(model: Model, arguments: Arguments, paused: Paused) -> None:
        setattr(model if index is None else arguments[index], name, paused)

    def read_entry(model: Model, arguments: Arguments) -> Any:
        owner, key = _locate(model, arguments, index)
        return getattr(owner, name)[key]

    def write_entry(model: Model, arguments: Arguments, paused: Paused) -> None:
        owner, key = _locate(model, arguments, index)
        getattr(owner, name)[key] = paused

    return (read_entry, write_entry) if is_table else (read, write)


def find_position(process: Process, node: Node | None, yielded: Any) -> Position:
    """Return the position for the value of a `yield`. Raises ModelError."""
    if isgenerator(yielded) or iscoroutine(yielded):
        yielded.close()
        raise ModelError(
            f"{process.declared} yields a call of {yielded.__name__}; run a helper with `yield from`"
        )
    if (position := parse_position(yielded)) is None:
        raise ModelError(
            f"{process.declared} yields {format_value(yielded)}{_locate_computed(process)}; write `yield`, "
            '`yield "name"`, or `m = yield Vote` to wait for a message. To wait for a condition, use '
            "`yield; require(...)`"
        )
    if position.name == DONE.name:
        raise ModelError(
            f'{process.declared} yields "done", which means that it has returned; choose another name'
        )
    if position.name is not None and position.name not in process.yields.names:
        raise ModelError(
            f"{process.declared} yields the computed name {position.name!r}{_locate_computed(process)}; "
            "write it as a literal"
        )
    if position.awaited:
        check_awaited(process, node, position, None if node is None else node.layout.model._behaviour)
    return position


def _locate_computed(process: Process) -> str:
    return f" at {' or '.join(process.yields.computed)}" if process.yields.computed else ""


def check_awaited(
    process: Process, node: Node | None, position: Position, behaviour: Behaviour | None
) -> None:
    """Raise ModelError if a message that it waits for could never reach it."""
    for cls in position.awaited:
        if node is None or behaviour is None:
            raise ModelError(
                f"{process.declared} waits for {cls.__name__}, but only nodes receive messages; give it a "
                "parameter such as `c: Client`"
            )
        handler = behaviour.find_handler(cls, type(node))
        if handler is None or process not in handler.processes:
            advice = f"{handler} receives it; remove one of the two" if handler else "its code never names it"
            raise ModelError(f"{process.declared} waits for {cls.__name__} at {node}, but {advice}")


def make_step(process: Process, names: Collection[str], *, is_listed: bool) -> Callable[..., None]:
    """Return the action for the positions with these names, or else for all others."""
    read, advance, names = process.read, process.advance, frozenset(names)

    def step(model: Model, *arguments: Any) -> None:
        paused = read(model, arguments)
        require(paused.position.may_step and (paused.position.name in names) == is_listed)
        advance(model, arguments, paused, None)

    return step


class _Receiver(NamedTuple):
    process: Process
    arguments: Arguments
    label: str
    nodes: tuple[Node, ...]
    """The nodes among the arguments. As for an action, all must be up."""


def make_handler(processes: Sequence[Process]) -> Callable[..., None]:
    """Return the handler that gives a message to one of the instances that wait for it at its destination."""
    by_node: dict[Node | None, tuple[_Receiver, ...]] = {}
    for process in processes:
        for arguments in process.instances:
            nodes = tuple(argument for argument in arguments if isinstance(argument, Node))
            node, label = process.find_node(arguments), process.format_label(arguments)
            others = by_node.get(node, ())
            while any(one.label == label for one in others):  # different arguments may print alike
                label += "'"
            by_node[node] = (*others, _Receiver(process, arguments, label, nodes))

    def receive(model: Model, node: Node, message: Message) -> None:
        waiting = {
            one.label: one
            for one in by_node.get(node, ())
            if isinstance(message, one.process.read(model, one.arguments).position.awaited)
            if all(argument.up for argument in one.nodes)
        }
        require(len(waiting) > 0)
        labels = tuple(waiting)
        process, arguments, _, _ = waiting[choose(labels) if len(labels) > 1 else labels[0]]
        process.advance(model, arguments, process.read(model, arguments), message)

    return receive
