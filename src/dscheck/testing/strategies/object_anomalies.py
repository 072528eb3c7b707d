"""Injects an anomaly into a generated history by mishandling one request, so that it is not linearizable.

For a lost write, the simulated system acknowledges `write(1)` but does not apply it. That alone is no
violation, since no client has noticed. So probes are appended: final requests, such as a `read()` that
returns None, until a linearizability check fails. If none has that effect, another request is mishandled
instead.
"""

from collections.abc import Iterable, Iterator, Sequence
from copy import copy
from typing import Final, NamedTuple

from dscheck.consistency.interpretation.acknowledgements import list_result_kinds
from dscheck.histories.history import FAIL
from dscheck.specifications.meanings import declared_functions
from dscheck.specifications.specification import Specification
from dscheck.specifications.versioned_kv import VersionedKeyValue, fields
from dscheck.testing.strategies.configurations import ConfigurationSet
from dscheck.testing.strategies.requests import takes_no_argument
from dscheck.testing.strategies.simulation import NORMAL, Handling, Request, Simulation

_STALE: Final = Handling(effects=0, is_stale=True)
_UNCHANGED: Final = Handling(effects=0)


class _Mishandling(NamedTuple):
    """How to mishandle each kind of operation. None means that this kind is not used."""

    update: Handling | None
    query: Handling | None
    """For an operation that returns what it found, such as a read or a dequeue."""


ANOMALOUS_HANDLINGS: Final = {
    "stale-read": _Mishandling(update=_STALE, query=_STALE),
    "lost-write": _Mishandling(update=_UNCHANGED, query=None),
    "duplicate": _Mishandling(update=Handling(effects=2), query=_UNCHANGED),
    "aborted-read": _Mishandling(update=Handling(FAIL), query=None),
}
"""For example, a duplicate is an enqueue that takes effect twice, or a dequeue that leaves its element."""
UNOBSERVABLE: Final[dict[str, tuple[str, ...]]] = {
    "stale-read": ("rate-limiter", "unique-ids", "log", "total-queue"),
    "lost-write": ("unique-ids", "sequence", "total-queue", "reentrant-lock"),
    "aborted-read": ("unique-ids", "sequence"),
    "duplicate": (
        "register",
        "cas-register",
        "multi-register",
        "rw-register",
        "mutex",
        "set",
        "rate-limiter",
        "payments",
        "versioned-kv",
    ),
}
"""The data types in which an anomaly has no provable effect.

For example, a write that a register applies twice leaves the same state. And if a lock is reentrant, or an
indeterminate operation may have taken a missing element, a correct system could give the same results.
"""
_MAX_PROBE_ROUNDS: Final = 4
"""Each round goes one request further, because a duplicate may be deep in a queue."""


def inject_anomaly(
    specification: Specification, datatype: str, anomaly: str, requests: Sequence[Request], first: int
) -> Simulation | None:
    """Return a simulation with one observably mishandled request, or None. Tries `requests[first]` first."""
    # The updates are the functions whose result is no observation of the state. Finding them needs
    # declarations, from the specification or else from the data type of that name. Without any, and for
    # transactions, every function counts as an update.
    model = specification if declared_functions(specification) else datatype
    is_declared = declared_functions(model) and "txn" not in specification.functions
    updates = list_result_kinds(model) if is_declared else specification.functions
    for index in (number % len(requests) for number in range(first, first + len(requests))):
        mishandling = ANOMALOUS_HANDLINGS[anomaly]
        handling = mishandling.update if requests[index].function in updates else mishandling.query
        if handling is not None:
            mishandled = requests[index]._replace(handling=handling)
            simulation = Simulation(specification, [*requests[:index], mishandled, *requests[index + 1 :]])
            if (exposed := _expose_anomaly(simulation, mishandled, requests)) is not None:
                return exposed
    return None


def _expose_anomaly(
    simulation: Simulation, mishandled: Request, requests: Iterable[Request]
) -> Simulation | None:
    """Append probe requests until the simulation is not linearizable. Return None if that fails.

    Each round tries every probe as the next request. If none exposes the anomaly, the first probe is appended
    for good, to advance the state. For example, a queue holds [a, b, b] because b was enqueued twice. The
    first two rounds each append a dequeue, and in the third, a dequeue returns b again.
    """
    configurations = simulation.compute_configurations(mishandled.key)
    if not configurations:
        return simulation
    probes = list(dict.fromkeys(_generate_probes(simulation.specification, mishandled, requests)))
    for _ in range(_MAX_PROBE_ROUNDS):
        for probe in probes:
            probed = simulation.with_final_request(probe)
            # A request that is not possible in the current state adds no operation.
            was_executed = len(probed.operations) > len(simulation.operations)
            if was_executed and not _apply_last_operation(configurations, probed):
                return probed
        # Stale probes have no effect, so another round would find the same state.
        if mishandled.handling.is_stale:
            return None
        simulation = simulation.with_final_request(probes[0])
        configurations = _apply_last_operation(configurations, simulation)
    return None


def _apply_last_operation(configurations: ConfigurationSet, simulation: Simulation) -> ConfigurationSet:
    """Return the configurations after the last operation, which must not overlap any other."""
    after, last = copy(configurations), len(simulation.operations)
    after.invoke(last, simulation.operations[-1].to_call(simulation.specification))
    after.respond(last)
    return after


def _generate_probes(
    specification: Specification, mishandled: Request, requests: Iterable[Request]
) -> Iterator[Request]:
    """Yield requests that may expose an anomaly: those without an argument, and repeats of earlier ones.

    A stale read leaves the state intact, so its probes must be stale too.
    """
    handling = mishandled.handling if mishandled.handling.is_stale else NORMAL
    # For these two kinds of store, one request reads all that matters: every key, or those of the mishandled
    # transaction.
    if isinstance(specification, VersionedKeyValue):
        yield Request("range", fields(prefix=""), handling=handling)
        return
    if "txn" in specification.functions:
        keys = dict.fromkeys(key for _, key, _ in mishandled.argument)
        yield Request("txn", tuple(("r", key, None) for key in keys), handling=handling)
        return
    for name in specification.functions:
        if takes_no_argument(specification, name):
            yield Request(name, None, mishandled.key, handling=handling)
    yield from (
        Request(request.function, request.argument, mishandled.key, handling=handling)
        for request in (mishandled, *requests)
    )
