"""Instances: the steps and predicates of a model, each with concrete arguments.

With the servers s1 and s2:

    @action timeout(s: Server)            timeout(s1), timeout(s2)
    @always safe(s: Server)               safe(s1), safe(s2)
    budget("crash", 1)                    crash(s1), crash(s2)
    @receive on_vote(s: Server, m: Vote)  on_vote(s1) Vote(term=1) s2->s1, and so on for each message
    budget("lose", 1)                     lose Vote(term=1) s2->s1, likewise

The instances for a message are added when it is first sent. Those of actions, properties and the other faults
exist from the start. A batch handler, which takes a tuple of messages, has one instance for each node, and
chooses the batch as `choose` would.
"""

from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from dscheck.checker.notation.formula_building import build_formula, evaluate_condition
from dscheck.checker.notation.formulas import Condition, Formula
from dscheck.checker.notation.marks import get_processes
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.network import InFlight
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.properties import (
    COUNTED,
    LEMMAS,
    LIVENESS,
    MONITORED,
    TEMPORAL,
    evaluate_property,
)
from dscheck.checker.notation.run import Disabled, Place
from dscheck.checker.notation.values import format_value, key
from dscheck.checker.notation.views import VIEW, evaluate_view
from dscheck.checker.rules import faults
from dscheck.checker.rules.networks import Channel, Delivery
from dscheck.checker.rules.runs.step_run import StepObservations
from dscheck.checker.rules.runs.tracked_run import TrackedRun
from dscheck.common.errors import ModelError

if TYPE_CHECKING:
    from dscheck.checker.notation.marks import Declared
    from dscheck.checker.notation.model import Model
    from dscheck.checker.notation.operations import Event
    from dscheck.checker.notation.processes.instances import Process
    from dscheck.checker.rules.monitors.properties import MonitoredProperty
    from dscheck.checker.rules.slot import State


STEPS = ("action", "receive", "fault")
"""The kinds that change the state."""
CONDITION = "condition"
"""The kind of a state predicate within the formula of a @temporal property."""
PREDICATES = (
    "always",
    "every_step",
    "sometimes",
    COUNTED,
    "bound",
    "ends",
    *LEMMAS,
    *MONITORED,
    *LIVENESS,
    CONDITION,
)
"""The kinds that only read the state."""
CONTINUATION = "onward"
"""The kind of a tree that continues a step property in the other of its two states."""
CONJUNCT = "conjunct"
"""The kind of a part of an invariant; see conjunctions/."""
SYMMETRY_CHECK = "likeness"
"""The kind of a tree that the engine builds itself, to check that another instance is symmetric. This value
and that of CONTINUATION are the engine's names."""
LOCAL = "local"
"""The kind of a tree with the local steps of a process; see reduction/local_steps.py."""
ORDER_CHECK = "order check"
"""The kind of a tree with the states in which an instance was tested with the other orders of its sets."""
DERIVED = (SYMMETRY_CHECK, LOCAL, ORDER_CHECK)
"""The kinds whose trees are derived from other trees, and have no method to run."""


_MAX_BATCH_SIZE: Final = 16
"""The largest batch of messages; it has 65,535 non-empty subsets."""

GOAL, TRIGGER = 1, 2
"""The bits of a liveness property's result: its goal holds; the first condition of a @leads_to holds."""

UNFAIR, WEAK, STRONG = range(3)
"""The engine's codes for the fairness of a step."""


EngineFinding = tuple[str, int, list[int]]
"""A violation as the engine reports it: its kind, and the tree and picks of the method that has failed.

The kind is "always" for any property of one state; "every_step"; "deadlock"; "fault" for an exception; or
"initial" or "refines" for a state or step that the abstract model does not allow. The tree is -1 if no
instance has failed.
"""


class ConjunctOf(NamedTuple):
    tree: int
    """The tree of the whole invariant."""
    position: tuple[int, ...]
    elements: tuple[Hashable, ...]
    """These two are as in `Context`."""


@dataclass(frozen=True)
class Instance:
    kind: str
    """action, receive, fault, refines, VIEW, CONTINUATION, CONJUNCT, or one of PREDICATES or DERIVED."""
    name: str
    args: tuple[Any, ...]
    source: Callable[..., Any]
    perform: Callable[[TrackedRun], Any]
    """Executes the step, or evaluates the predicate, in the state of the given run."""
    delivery: Delivery | None = None
    """For a step that receives, loses or duplicates a message: which one."""
    fairness: int = UNFAIR
    step_observations: StepObservations | None = None
    """For a step property (@every_step): what it has read so far of the states before and after the step."""
    repeats_steps: bool = False
    formula: Formula | None = field(default=None, compare=False)
    """For a @temporal property, its formula; for a CONDITION, that part of it."""
    conjunct: ConjunctOf | None = None
    chooses_orders: bool = False
    """Whether `perform` makes the order of each set a choice, which `source` alone does not."""

    @property
    def method(self) -> Hashable:
        """Equal for the instances that run the same code. An action may be called "crash" too."""
        return self.kind == "fault", self.name, self.conjunct and self.conjunct.position

    @property
    def processes(self) -> Sequence[Process]:
        """The processes of which it is a step; none for a plain action or a predicate."""
        return get_processes(self.source)

    @property
    def takes_batch(self) -> bool:
        return self.kind == "receive" and self.delivery is None

    def label(self, delivered: Message | None = None) -> str:
        """Format it as in traces: `on_vote(s2) Vote(term=1, granted=True) s1->s2`.

        An instance that delivers the head of a channel shows only the channel, unless `delivered` is given.
        """
        from_network = [delivered or arg for arg in self.args if isinstance(arg, (Message, Channel))]
        others = [arg for arg in self.args if not isinstance(arg, (Message, Channel))]
        call = f"({', '.join(map(format_value, others))})" if others or not from_network else ""
        return " ".join([f"{self.name}{call}", *map(repr, from_network)])

    def lacks_message(self, state: State) -> bool:
        """Return whether it is a step for a message that is not in flight, and so is disabled."""
        return self.delivery is not None and not self.delivery.presence.evaluate(state)


class Occurrence(NamedTuple):
    """One step of a trace, or one evaluation of a predicate."""

    instance: Instance
    enabled: bool
    chosen: tuple[Any, ...]
    sent: tuple[Message, ...]
    recorded: tuple[Event, ...]
    removed: tuple[Message, ...]
    """The messages that left the network, by delivery or loss."""
    delivered: Message | None
    """The message that was delivered, duplicated or lost."""
    writes: tuple[tuple[Place, Any, Any], ...]
    """Variables whose value changed: place, before, after."""
    result: Any
    exception: BaseException | None
    printed: tuple[str, ...] = ()
    path: Sequence[tuple[int, int]] = ()
    """The path of the run's footprint."""

    @property
    def label(self) -> str:
        return self.instance.label(self.delivered)


# -- steps


def fixed_steps(model: Model) -> Iterator[Instance]:
    layout = model.layout
    for declared in model.declared("action"):
        for args in model.instances_of(declared):
            yield action_step(model, declared, args)
    yield from batch_steps(model)
    if layout.can_happen("crash"):
        for node in layout.nodes:
            yield _make_fault(faults.crash, (node,), layout=layout, node=node)
            if layout.can_happen("restart"):
                yield _make_fault(faults.restart, (node,), layout=layout, node=node)
    if layout.partition is not None and layout.can_happen("partition"):
        yield _make_fault(faults.partition, (), layout=layout, cut=layout.partition)
        yield _make_fault(faults.heal, (), cut=layout.partition)


def action_step(model: Model, declared: Declared, args: tuple[Any, ...]) -> Instance:
    act = partial(_act, model=model, declared=declared, args=args)
    fairness = declared_fairness(declared)
    return Instance("action", declared.name, args, declared.function, act, fairness=fairness)


def batch_steps(model: Model) -> Iterator[Instance]:
    for declared in model.declared("receive"):
        for node in model.layout.nodes:
            if declared.takes_several and isinstance(node, declared.options["nodes"]):
                receive_batch = partial(_receive_batch, model=model, declared=declared, node=node)
                yield Instance("receive", declared.name, (node,), declared.function, receive_batch)


def delivery_steps(model: Model, delivery: Delivery) -> Iterator[Instance]:
    layout, handler, subject = model.layout, delivery.handler, delivery.subject
    receive = partial(_receive, model=model, delivery=delivery)
    args, fairness = (delivery.dst, subject), declared_fairness(handler)
    if not handler.takes_several:
        yield Instance("receive", handler.name, args, handler.function, receive, delivery, fairness)
    if "is_late_request" in handler.options:  # it has had its fault
        return
    if layout.can_happen("lose"):
        lose = partial(_lose, model=model, delivery=delivery)
        yield Instance("fault", "lose", (subject,), _lose, lose, delivery)
    if layout.can_happen("duplicate"):
        duplicate = partial(_duplicate, model=model, delivery=delivery)
        yield Instance("fault", "duplicate", (subject,), handler.function, duplicate, delivery)


def fair_batches(model: Model, delivery: Delivery) -> Iterator[Instance]:
    """If the handler of a message takes batches and is fair, yield a step for the batches that contain it.

    Fairness is per instance, and the instance of a batch handler stands for all messages of a node. If that
    instance were the fair one, an execution could receive other messages forever, and ignore this message. So
    that instance is unfair, and each message gets a fair instance of its own.
    """
    handler, fairness = delivery.handler, declared_fairness(delivery.handler)
    if handler.takes_several and fairness != UNFAIR:
        receive = partial(_receive_batch_with, model=model, delivery=delivery)
        args = (delivery.dst,)
        yield Instance(
            "receive", handler.name, args, handler.function, receive, fairness=fairness, repeats_steps=True
        )


def declared_fairness(declared: Declared) -> int:
    return {False: UNFAIR, "strong": STRONG}.get(declared.options.get("fair", True), WEAK)


def _make_fault(function: Callable[..., None], args: tuple[Any, ...], **bound: Any) -> Instance:
    """Make the instance of a fault. Faults are unfair, but restart and heal are weakly fair."""
    fairness = WEAK if function in (faults.restart, faults.heal) else UNFAIR
    perform = partial(function, **bound)
    return Instance("fault", function.__name__, args, function, perform, fairness=fairness)


def begin_step(run: Any, model: Model, instance: Instance) -> tuple[tuple[Any, ...], Message | None]:
    """Test the built-in guards of an action or handler. Return its other arguments, and its message."""
    if instance.delivery is None:
        _require_all_up(run, model, instance.args)
        return instance.args, None
    message = _peek_deliverable(run, model, instance.delivery)
    return (message.dst,), message


def _require_all_up(run: TrackedRun, model: Model, args: tuple[Any, ...]) -> None:
    for arg in args:
        if isinstance(arg, Node):
            faults.require_up(run, model.layout, arg)


def _act(run: TrackedRun, model: Model, declared: Declared, args: tuple[Any, ...]) -> None:
    _require_all_up(run, model, args)
    declared.perform(model, *args)


def _receive(run: TrackedRun, model: Model, delivery: Delivery) -> None:
    message = _peek_deliverable(run, model, delivery)
    run.take(message)
    delivery.handler.perform(model, message.dst, message)


def _receive_batch_with(run: TrackedRun, model: Model, delivery: Delivery) -> None:
    message = delivery.peek(run)
    faults.require(message is not None)
    _receive_batch(run, model, delivery.handler, delivery.dst, message)


def _receive_batch(
    run: TrackedRun, model: Model, declared: Declared, node: Node, required: Message | None = None
) -> None:
    faults.require_up(run, model.layout, node)
    distinct = {
        key(message): message
        for message_class in declared.options["messages"]
        for message in InFlight(message_class, {"dst": node})
        if model.handler(message) is declared and not faults.is_cut_off(run, model.layout, message)
    }
    # A network may hold several copies of one message, and a batch may take any number of them.
    available = [copy for message in distinct.values() for copy in run.copies_in_flight(message)]
    if len(available) > _MAX_BATCH_SIZE:
        raise ModelError(
            f"{declared}: {len(available)} messages are in flight, which gives too many possible batches; "
            f"receive them one by one, or send {_MAX_BATCH_SIZE} or fewer"
        )
    batch = run.choose(faults.SubMultisets(available))
    faults.require(required is None or key(required) in map(key, batch))
    for message in batch:
        run.take(message)
    declared.perform(model, node, batch)


def _duplicate(run: TrackedRun, model: Model, delivery: Delivery) -> None:
    """Deliver a message, and leave it in the network."""
    message = _peek_deliverable(run, model, delivery)
    faults.spend(run, model.layout, "duplicate")
    delivery.handler.perform(model, message.dst, message)


def _lose(run: TrackedRun, model: Model, delivery: Delivery) -> None:
    message = _peek(run, delivery)
    faults.spend(run, model.layout, "lose")
    run.take(message)


def _peek_deliverable(run: TrackedRun, model: Model, delivery: Delivery) -> Message:
    message = _peek(run, delivery)
    faults.require_up(run, model.layout, message.dst)
    faults.require(not faults.is_cut_off(run, model.layout, message))
    return message


def _peek(run: TrackedRun, delivery: Delivery) -> Message:
    run.delivered = delivery.peek(run)
    if run.delivered is None:
        raise Disabled
    return run.delivered


# -- predicates


def predicate_instances(model: Model, selected: Collection[str]) -> Iterator[Instance]:
    for kind in PREDICATES:
        for declared in model.declared(kind):
            if kind in MONITORED or declared.name not in selected:
                continue
            for args in model.instances_of(declared):
                if kind == TEMPORAL:
                    yield from _formula_instances(model, declared, args)
                    continue
                evaluate = partial(_evaluate, model=model, declared=declared, args=args)
                observations = StepObservations() if kind == "every_step" else None
                yield Instance(
                    kind, declared.name, args, declared.function, evaluate, step_observations=observations
                )


def find_declared(model: Model, predicate: Instance) -> Declared:
    return next(one for one in model.declared(predicate.kind) if one.name == predicate.name)


def _formula_instances(model: Model, declared: Declared, args: tuple[Any, ...]) -> Iterator[Instance]:
    """`always(implies(p, eventually(q)))` gives three instances: the formula, p and q. A formula has no value
    in a single state, so the first only carries it, and returns True as a placeholder."""
    formula = build_formula(declared, model, args)
    yield Instance(TEMPORAL, declared.name, args, declared.function, lambda _: True, formula=formula)
    for atom in dict.fromkeys(formula.atoms()):
        if isinstance(atom, Condition):
            evaluate = partial(_evaluate_condition, declared=declared, condition=atom)
            yield Instance(CONDITION, declared.name, args, declared.function, evaluate, formula=atom)


def monitor_instances(monitored: Iterable[MonitoredProperty]) -> Iterator[Instance]:
    for monitored_property in monitored:
        declared = monitored_property.declared
        yield Instance(
            declared.kind,
            declared.name,
            monitored_property.args,
            declared.function,
            monitored_property.evaluate,
        )


def mapping_instances(model: Model, declared: Declared, spec: Model) -> Iterator[Instance]:
    for args in model.instances_of(declared):
        assign = partial(_assign, model=model, declared=declared, spec=spec, args=args)
        yield Instance("refines", declared.name, args, declared.function, assign)


def view_instances(model: Model) -> Iterator[Instance]:
    """Yield the instances of the @view methods that read variables.

    The engine needs integers, so each instance returns a number for its value, and 0 for None.
    """
    numbers: dict[Hashable, int] = {None: 0}

    def number_value(run: TrackedRun, declared: Declared, args: tuple[Any, ...]) -> int:
        return numbers.setdefault(evaluate_view(declared, model, args), len(numbers))

    for declared in model.declared(VIEW):
        if "messages" not in declared.options:  # otherwise it is a view of messages, which has no tree
            for args in model.instances_of(declared):
                evaluate = partial(number_value, declared=declared, args=args)
                yield Instance(VIEW, declared.name, args, declared.function, evaluate)


def _evaluate(run: TrackedRun, model: Model, declared: Declared, args: tuple[Any, ...]) -> int:
    return evaluate_property(declared, model, args)


def _evaluate_condition(run: TrackedRun, declared: Declared, condition: Condition) -> bool:
    return evaluate_condition(declared, condition)


def _assign(run: TrackedRun, model: Model, declared: Declared, spec: Model, args: tuple[Any, ...]) -> None:
    try:
        declared.perform(model, spec, *args)
    except Disabled:
        raise ModelError(
            f"{declared}: require(...) is only for actions; a refinement mapping must be defined in every "
            "state"
        ) from None
