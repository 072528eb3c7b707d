"""The enabled steps of a state: actions, deliveries and faults."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator
from dataclasses import dataclass, replace
from functools import reduce
from itertools import combinations, product

from dscheck.checker.notation.marks import Declared
from dscheck.checker.notation.messages import Message, unseal
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.processes.calls import LateRequest
from dscheck.checker.notation.values import order
from model_checker.oracle.execution import outcomes
from model_checker.oracle.identity import identity
from model_checker.oracle.state import Network, State


@dataclass(frozen=True)
class Step:
    """A transition to a state, or to an exception of the model."""

    name: str
    after: State | None
    error: BaseException | None = None
    fair_events: frozenset[Hashable] = frozenset()
    """The fairness obligations that it meets: its action and arguments, or the delivery of each message."""
    is_strong: bool = False
    args: tuple[object, ...] = ()
    """The arguments of its method, or the node that crashes or restarts."""


def steps(state: State) -> Iterator[Step]:
    """Yield every enabled step, including stuttering ones, once for each combination of choices."""
    yield from actions(state)
    for message in state.network.heads():
        if can_arrive(state, message):
            yield from deliveries(state, message)
    yield from batch_deliveries(state)
    yield from crashes(state)
    yield from losses(state)
    yield from partitions(state)


def actions(state: State) -> Iterator[Step]:
    model = state.model
    for declared in model.declared("action"):
        for args in model.instances_of(declared):
            if all(is_up(state, x) for x in args if isinstance(x, Node)):
                for step in run_method(declared.name, state, state.network, declared.function, *args):
                    yield with_fairness(step, declared, args)


def deliveries(state: State, message: Message) -> Iterator[Step]:
    """Yield the delivery of a message, and its duplication, which leaves it in the network."""
    handler = state.model.handler(message)
    if handler.takes_several:
        return
    is_late = isinstance(message, LateRequest)
    removes = state.network.kind != "persistent" or is_late
    rest = state.network.without(message) if removes else state.network
    event = (message.src, message.dst) if state.network.kind == "fifo" and not is_late else (message,)
    for step in run_method(handler.name, state, rest, handler.function, message.dst, message):
        yield with_fairness(step, handler, event)
    if not is_late and (spent := spend(state, "duplicate")) is not None:
        yield from run_method("duplicate", spent, state.network, handler.function, message.dst, message)


def batch_deliveries(state: State) -> Iterator[Step]:
    """Yield the delivery of every batch of the messages for one handler and node."""
    ready = [message for message in state.network.messages if can_arrive(state, message)]
    for declared, node in product(state.model.declared("receive"), state.model.layout.nodes):
        available = [m for m in ready if m.dst is node and state.model.handler(m) is declared]
        for size in range(1, len(available) + 1) if declared.takes_several else ():
            for batch in distinct_batches(sorted(available, key=order), size):
                removes = state.network.kind != "persistent"
                rest = reduce(Network.without, batch, state.network) if removes else state.network
                for step in run_method(declared.name, state, rest, declared.function, node, batch):
                    yield with_fairness(step, declared, *((message,) for message in batch))


def distinct_batches(messages: list[Message], size: int) -> Iterator[tuple[Message, ...]]:
    """Yield each combination of `size` messages once. Copies are interchangeable: a, a, b gives aa and ab."""
    if size == 0:
        yield ()
        return
    tried = set()
    for index, first in enumerate(messages[: len(messages) - size + 1]):
        if identity(first) not in tried:
            tried.add(identity(first))
            yield from ((first, *rest) for rest in distinct_batches(messages[index + 1 :], size - 1))


def with_fairness(step: Step, declared: Declared, *events: tuple[object, ...]) -> Step:
    """Return the step with the fairness that its decorator declares."""
    fair = declared.options["fair"]
    fair_events = frozenset((declared.name, *map(identity, event)) for event in events if fair)
    return replace(step, fair_events=fair_events, is_strong=fair == "strong")


def run_method(
    name: str, state: State, network: Network, function: Callable[..., object], *args: object
) -> Iterator[Step]:
    # Each run gets its own copy of a message with containers.
    for outcome in outcomes(state, network, lambda: function(state.model, *map(unseal, args))):
        yield Step(name, outcome.state, outcome.error, args=args)


def can_arrive(state: State, message: Message) -> bool:
    """Return whether the destination is up, and not cut off by a partition."""
    side = state[cut] if (cut := state.model.layout.partition) else None
    is_cut = None not in (side, message.src) and (message.src in side) != (message.dst in side)
    return is_up(state, message.dst) and not is_cut


def is_up(state: State, node: Node) -> bool:
    up = state.model.layout.up
    return node not in up or bool(state[up[node]])


def spend(state: State, fault: str) -> State | None:
    """Return the state with the fault's budget decremented, or None if it is used up."""
    budget = state.model.layout.budgets.get(fault)
    remaining = state[budget] if budget else 0
    return state.updated({budget: remaining - 1}) if budget and remaining > 0 else None


def crashes(state: State) -> Iterator[Step]:
    """Yield crashes and restarts. With a restart budget, a crashed node is down until it restarts."""
    up = state.model.layout.up
    for node in state.model.layout.nodes:
        if is_up(state, node):
            if (spent := spend(state, "crash")) is not None:
                lost = spent.without_volatile(node)
                yield Step("crash", lost.updated({up[node]: False}) if up else lost, args=(node,))
        elif (spent := spend(state, "restart")) is not None:
            duties = frozenset({("restart", node)})
            yield Step("restart", spent.updated({up[node]: True}), fair_events=duties, args=(node,))


def losses(state: State) -> Iterator[Step]:
    if (spent := spend(state, "lose")) is not None:
        for message in state.network.heads():
            if not isinstance(message, LateRequest):  # a call has its fault when it is made
                yield Step("lose", spent.updated({}, state.network.without(message)))


def partitions(state: State) -> Iterator[Step]:
    """Yield partitions and their healing. The side of the first node is stored."""
    place = state.model.layout.partition
    if place is None:
        return
    if state[place] is not None:
        yield Step("heal", state.updated({place: None}), fair_events=frozenset({"heal"}))
    elif (spent := spend(state, "partition")) is not None:
        first, *others = state.model.layout.nodes
        for size in range(len(others)):
            for companions in combinations(others, size):
                yield Step("partition", spent.updated({place: frozenset({first, *companions})}))
