"""What can happen next in a state: actions, deliveries and faults."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator
from dataclasses import dataclass, replace
from functools import partial, reduce
from itertools import combinations, product

from dscheck.checker.notation.marks import Declared
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.values import order
from oracle.execution import outcomes
from oracle.identity import identity
from oracle.state import Network, State


@dataclass(frozen=True)
class Step:
    """Something that happens: into a state, or, where the model raised, into an exception."""

    name: str
    after: State | None
    error: BaseException | None = None
    duties: frozenset[Hashable] = frozenset()
    """The fair events that it is: an action with its arguments, or the arrival of each of its messages."""
    is_strong: bool = False


def steps(state: State) -> Iterator[Step]:
    """Every enabled step, one for each way its choices can go; steps that change nothing included."""
    yield from actions(state)
    for message in state.network.heads():
        if can_arrive(state, message):
            yield from deliveries(state, message)
    yield from together(state)
    yield from crashes(state)
    yield from losses(state)
    yield from partitions(state)


def actions(state: State) -> Iterator[Step]:
    model = state.model
    for declared in model.declared("action"):
        for args in model.instances_of(declared):
            if all(is_up(state, x) for x in args if isinstance(x, Node)):
                for step in called(declared.name, state, state.network, declared.function, *args):
                    yield owed(step, declared, args)


def deliveries(state: State, message: Message) -> Iterator[Step]:
    """A message arrives and is gone, or, by a duplication, arrives and stays."""
    handler = state.model.handler(message)
    if handler.takes_several:
        return
    forgets = state.network.kind != "persistent"
    rest = state.network.without(message) if forgets else state.network
    way = (message.src, message.dst) if state.network.kind == "fifo" else (message,)
    for step in called(handler.name, state, rest, handler.function, message.dst, message):
        yield owed(step, handler, way)
    if (spent := spend(state, "duplicate")) is not None:
        yield from called("duplicate", spent, state.network, handler.function, message.dst, message)


def together(state: State) -> Iterator[Step]:
    """Some of the messages that one handler receives at one node arrive at once."""
    ready = [message for message in state.network.messages if can_arrive(state, message)]
    for declared, node in product(state.model.declared("receive"), state.model.layout.nodes):
        there = [m for m in ready if m.dst is node and state.model.handler(m) is declared]
        for size in range(1, len(there) + 1) if declared.takes_several else ():
            ways = combinations(sorted(there, key=order), size)
            for some in {identity(way): way for way in ways}.values():  # whichever of two copies is taken
                forgets = state.network.kind != "persistent"
                rest = reduce(Network.without, some, state.network) if forgets else state.network
                for step in called(declared.name, state, rest, declared.function, node, some):
                    yield owed(step, declared, *((message,) for message in some))


def owed(step: Step, declared: Declared, *events: tuple[object, ...]) -> Step:
    """The step, as fair as its decorator says."""
    fair = declared.options["fair"]
    duties = frozenset((declared.name, *map(identity, event)) for event in events if fair)
    return replace(step, duties=duties, is_strong=fair == "strong")


def called(
    name: str, state: State, network: Network, function: Callable[..., object], *args: object
) -> Iterator[Step]:
    for outcome in outcomes(state, network, partial(function, state.model, *args)):
        yield Step(name, outcome.state, outcome.error)


def can_arrive(state: State, message: Message) -> bool:
    """The receiver is up, and no partition lies between."""
    side = state[cut] if (cut := state.model.layout.partition) else None
    is_cut = None not in (side, message.src) and (message.src in side) != (message.dst in side)
    return is_up(state, message.dst) and not is_cut


def is_up(state: State, node: Node) -> bool:
    up = state.model.layout.up
    return node not in up or bool(state[up[node]])


def spend(state: State, fault: str) -> State | None:
    """The state with one fault of this kind less to come, or None where none is left."""
    budget = state.model.layout.budgets.get(fault)
    left = state[budget] if budget else 0
    return state.updated({budget: left - 1}) if budget and left > 0 else None


def crashes(state: State) -> Iterator[Step]:
    """A node loses its memory; where restarts are declared, it stays down until one."""
    up = state.model.layout.up
    for node in state.model.layout.nodes:
        if is_up(state, node):
            if (spent := spend(state, "crash")) is not None:
                lost = spent.forgetting(node)
                yield Step("crash", lost.updated({up[node]: False}) if up else lost)
        elif (spent := spend(state, "restart")) is not None:
            yield Step("restart", spent.updated({up[node]: True}), duties=frozenset({("restart", node)}))


def losses(state: State) -> Iterator[Step]:
    if (spent := spend(state, "lose")) is not None:
        for message in state.network.heads():
            yield Step("lose", spent.updated({}, state.network.without(message)))


def partitions(state: State) -> Iterator[Step]:
    """The nodes split in two sides, or are one again.  The side that holds the first node stands for both."""
    place = state.model.layout.partition
    if place is None:
        return
    if state[place] is not None:
        yield Step("heal", state.updated({place: None}), duties=frozenset({"heal"}))
    elif (spent := spend(state, "partition")) is not None:
        first, *others = state.model.layout.nodes
        for size in range(len(others)):
            for companions in combinations(others, size):
                yield Step("partition", spent.updated({place: frozenset({first, *companions})}))
