"""A brute-force induction oracle, which shares only the notation with the prover.

States are those of `oracle`. As in the prover, the domain of each state component grows from its initial
values until no step from a state that satisfies the invariants leaves it. Then all combinations are
enumerated.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import chain, product
from math import prod
from typing import Any

from dscheck import Model
from dscheck.checker.notation.run import Place
from dscheck.checker.notation.values import key
from dscheck.common.errors import ModelError
from model_checker.oracle.properties import holds
from model_checker.oracle.state import Network, State, default_state, initial_states
from model_checker.oracle.steps import Step, steps

MAX_ROUNDS = 12
"""The domain of an unbounded counter never closes."""


class TooManyStates(Exception):  # noqa: N818
    """The domains are too large to enumerate."""


@dataclass(frozen=True)
class Counterexample:
    """A state that satisfies all invariants, and a step from it that violates one or raises."""

    before: State
    step: Step
    violated: tuple[str, ...]


Domains = dict[Any, dict[Any, Any]]
"""For each state component (a place, message or channel), its values by key."""


def satisfies(state: State, kinds: tuple[str, ...] = ("always", "lemma")) -> bool:
    """Return whether all properties of these kinds hold. An exception counts as false."""
    return not list_violated(state, kinds)


def list_violated(state: State, kinds: tuple[str, ...] = ("always", "lemma")) -> tuple[str, ...]:
    model = state.model
    return tuple(
        declared.name
        for kind in kinds
        for declared in model.declared(kind)
        if not all(is_true(state, declared, args) for args in model.instances_of(declared))
    )


def is_true(state: State, declared: Any, args: tuple[Any, ...]) -> bool:
    try:
        return holds(state, declared, args)
    except KeyboardInterrupt:
        raise
    except BaseException:
        return False


def split_state(state: State) -> dict[Any, Any]:
    """Return the components of a state: its variables, and the copies of each message or each channel."""
    places = dict.fromkeys([*state.model.layout.places, *state.changed])
    components: dict[Any, Any] = {place: state[place] for place in places}
    network = state.network
    if network.kind == "fifo":
        components |= {("channel", ends): tuple(queue) for ends, queue in network.channels().items()}
    for message in network.distinct() if network.kind != "fifo" else ():
        copies = [other for other in network.messages if key(other) == key(message)]
        components["message", key(message)] = tuple(copies)
    return components


def default_of(component: Any, model: Model) -> Any:
    return model.layout.default(component) if isinstance(component, Place) else ()


def extend_domains(domains: Domains, state: State) -> None:
    """Add the values of a state to the domains."""
    components = split_state(state)
    # a new component had its default value in all earlier states
    for component in components.keys() - domains.keys():
        default = default_of(component, state.model)
        domains[component] = {key(default): default} if domains or not isinstance(component, Place) else {}
    for component, values in domains.items():
        value = components.get(component, default_of(component, state.model))
        values[key(value)] = value


def enumerate_states(model: Model, domains: Domains, max_states: int) -> Iterator[State]:
    if prod(map(len, domains.values())) > max_states:
        raise TooManyStates
    start = default_state(model)
    for chosen in product(*(values.values() for values in domains.values())):
        values = dict(zip(domains, chosen, strict=True))
        places = {place: value for place, value in values.items() if isinstance(place, Place)}
        messages = [value for component, value in values.items() if not isinstance(component, Place)]
        yield start.updated(places, Network.of(model.network, chain.from_iterable(messages)))


def iter_steps(state: State) -> Iterator[Step]:
    """Yield the steps from a state. Misuse of the notation counts as an exception."""
    try:
        yield from steps(state)
    except ModelError as error:
        yield Step("misuse", None, error)


def close_domains(model: Model, max_states: int) -> list[State] | Counterexample:
    """Return all states within the closed domains that satisfy the invariants, or a step that raises."""
    domains: Domains = {}
    for state in initial_states(model):
        extend_domains(domains, state)
    for _ in range(MAX_ROUNDS):
        before = {component: len(values) for component, values in domains.items()}
        states = [state for state in enumerate_states(model, dict(domains), max_states) if satisfies(state)]
        for state in filter(is_within_bounds, states):
            for step in iter_steps(state):
                if step.after is None:
                    return Counterexample(state, step, ())
                extend_domains(domains, step.after)
        if before == {component: len(values) for component, values in domains.items()}:
            return states
    raise TooManyStates


def find_cti(model: Model, max_states: int, k: int = 1) -> Counterexample | None:
    """Return a counterexample to the step of k-induction, if there is one."""
    states = close_domains(model, max_states)
    if isinstance(states, Counterexample):
        return states
    inside = {state.identity() for state in states}
    possible = {state.identity(): state for state in states if is_within_bounds(state)}
    for _ in range(k - 1):
        after = [step.after for state in possible.values() for step in steps(state)]
        targets = {state.identity(): state for state in after if state is not None}
        possible = {
            name: state for name, state in targets.items() if name in inside and is_within_bounds(state)
        }
    for state in possible.values():
        for step in steps(state):
            if step.after is not None and step.after.identity() not in inside:
                return Counterexample(state, step, list_violated(step.after))
    return None


class BoundRaises(Exception):  # noqa: N818
    """A @bound raised, which fails the proof like a step that raises."""


def is_within_bounds(state: State) -> bool:
    declared = state.model.declared("bound")
    try:
        return all(
            holds(state, method, args) for method in declared for args in state.model.instances_of(method)
        )
    except KeyboardInterrupt:
        raise
    except BaseException as error:
        raise BoundRaises from error


def is_inductive(model: Model, max_states: int, k: int = 1) -> bool:
    """Return whether the invariants are k-inductive, including the base case."""
    try:
        return satisfies_base_case(model, k) and find_cti(model, max_states, k) is None
    except BoundRaises:
        return False


def satisfies_base_case(model: Model, k: int) -> bool:
    first = initial_states(model)
    for _ in range(k):
        if not all(satisfies(state) for state in first):
            return False
        after = [step.after for state in filter(is_within_bounds, first) for step in iter_steps(state)]
        first = list({state.identity(): state for state in after if state is not None}.values())
    return True
