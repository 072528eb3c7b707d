"""The `histories` strategy: valid histories, or ones with one anomaly, for testing readers and checkers.

Hypothesis draws requests, and a `Simulation` executes them one at a time on the data type's specification, so
the result is linearizable. There are two ways to add an anomaly:

* A fixed group of transactions with dictated results, such as a write skew, is inserted among the requests,
  with keys and clients of its own.
* The simulation executes one request wrongly, for example by acknowledging a write without applying it.
"""

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from typing import Final, cast

from hypothesis import note
from hypothesis import strategies as st

from dscheck.common.account import Account
from dscheck.common.errors import DscheckError
from dscheck.consistency.interpretation.datatypes import TRANSACTIONS
from dscheck.consistency.levels import list_implied, resolve
from dscheck.consistency.operation_formatting import format_call
from dscheck.histories.history import History
from dscheck.specifications.catalogue import by_name, canonical
from dscheck.specifications.specification import Specification
from dscheck.testing.strategies.object_anomalies import ANOMALOUS_HANDLINGS, UNOBSERVABLE, inject_anomaly
from dscheck.testing.strategies.requests import Arguments, normalize_requests, requests
from dscheck.testing.strategies.simulation import Simulation
from dscheck.testing.strategies.transaction_anomalies import (
    ALIASES,
    EXAMPLES,
    MAX_EXAMPLE_TRANSACTIONS,
    UNOBSERVABLE_EXAMPLES,
    insert_example,
    list_allowed_examples,
)

_INITIAL_VALUES: Final = {"bank": {"a": 100, "b": 100}, "sequence": 0}
"""For data types that need an initial value.

The balances are large enough that no account is overdrawn, because not every bank rejects an overdraft.
"""
_LEVELS_WITHOUT_REAL_TIME: Final = list_implied("sequentially-consistent") | {"sequentially-consistent"}
"""The levels that require at most each client's own order."""


def anomalies(datatype: str) -> tuple[str, ...]:
    """Return the anomalies that `histories` can inject for a data type.

    Args:
        datatype: The name of a data type, as for `verify`.

    Returns:
        The valid values of the `anomaly` argument.
    """
    name = canonical(datatype)
    transactions = [
        anomaly
        for anomaly in EXAMPLES
        if name in TRANSACTIONS and name not in UNOBSERVABLE_EXAMPLES.get(anomaly, ())
    ]
    objects = [anomaly for anomaly in ANOMALOUS_HANDLINGS if name not in UNOBSERVABLE.get(anomaly, ())]
    return tuple(dict.fromkeys([*transactions, *objects]))


def histories(
    datatype: str | Specification = "register",
    *,
    anomaly: str | None = None,
    consistency: str | None = None,
    clients: int = 3,
    operations: int = 12,
    keys: int = 1,
    arguments: Arguments | None = None,
) -> st.SearchStrategy[History]:
    """Return a Hypothesis strategy for histories that are valid, or that contain one anomaly.

    Operations overlap, and some fail or are indeterminate. A failing example shrinks to a few operations.

    Args:
        datatype: A specification, or a data type of `verify`, such as "register", "queue" or "list-append".
        anomaly: The anomaly to inject: "stale-read", "lost-write", "duplicate" or "aborted-read", and for
            transactions also "lost-update", "write-skew", "G1a" and others. See `anomalies`.
        consistency: The level that the histories satisfy, if there is no anomaly. Some of them satisfy no
            stronger level. The default is linearizable, or strict-serializable for transactions.
        clients: The maximum number of clients. After an indeterminate operation, a client continues under a
            new process name.
        operations: The maximum number of operations. An anomaly may add a few operations and clients.
        keys: The number of independent objects.
        arguments: A strategy for the argument of each function, by name. Required for functions that no
            built-in data type has.

    Raises:
        DscheckError: If the data type or level is unknown, if the data type cannot have the anomaly, or if
            both `anomaly` and `consistency` are given.
    """
    name, specification = _resolve_datatype(datatype)
    objects = [None] if keys == 1 or not specification.keyed else [f"k{number + 1}" for number in range(keys)]
    request = requests(name, specification, arguments or {}, objects, clients)
    request_lists = st.lists(request, min_size=1, max_size=operations).map(normalize_requests)
    simulate = partial(Simulation, specification)

    def with_inserted_example(example: str) -> st.SearchStrategy[Simulation]:
        positions = st.lists(
            st.integers(0, operations), min_size=MAX_EXAMPLE_TRANSACTIONS, max_size=MAX_EXAMPLE_TRANSACTIONS
        )
        mixed = st.builds(partial(insert_example, name, example), st.just([]) | request_lists, positions)
        return mixed.map(simulate)

    if anomaly is None:
        simulations = request_lists.map(simulate)
        if consistency is not None:
            # A plain simulation satisfies the strongest level. For a weaker level, some histories also get an
            # anomaly that the level allows. If the level ignores real time, each client's times are shifted
            # by a delay of its own, which preserves the order within that client.
            level, _ = resolve(consistency)
            allowed_examples = list_allowed_examples(level, name) if name in TRANSACTIONS else ()
            simulations = st.one_of(simulations, *map(with_inserted_example, allowed_examples))
            client_count = clients + (MAX_EXAMPLE_TRANSACTIONS if allowed_examples else 0)
            if level in _LEVELS_WITHOUT_REAL_TIME:
                delays = st.lists(st.integers(0, operations), min_size=client_count, max_size=client_count)
                simulations = st.builds(Simulation.with_delays, simulations, delays)
    elif consistency is not None:
        raise DscheckError(
            "a history with an anomaly is not guaranteed to satisfy any level: remove consistency="
        )
    elif (anomaly_name := _resolve_anomaly(anomaly, name)) in EXAMPLES and name in TRANSACTIONS:
        simulations = with_inserted_example(anomaly_name)
    else:
        injected = st.builds(  # this gives None if no request can show the anomaly
            partial(inject_anomaly, specification, name, anomaly_name),
            request_lists,
            st.integers(0, operations),
        )
        simulations = cast("st.SearchStrategy[Simulation]", injected.filter(bool))
    return _draw_history(simulations, name)


def _resolve_datatype(datatype: str | Specification) -> tuple[str, Specification]:
    if isinstance(datatype, Specification):
        name, specification = datatype.name, datatype
    else:
        name = canonical(datatype)
        options = {"initial": _INITIAL_VALUES[name]} if name in _INITIAL_VALUES else {}
        specification = by_name("multi-register" if name in TRANSACTIONS else name, **options)
    return name, specification


@st.composite
def _draw_history(draw: st.DrawFn, simulations: st.SearchStrategy[Simulation], datatype: str) -> History:
    """Draw a history, and note it so that Hypothesis prints it if the test fails."""
    simulation = draw(simulations)
    if datatype == "total-queue":  # its check needs every element to be dequeued in the end
        simulation = simulation.with_drained_queues()
    history = simulation.build_history(datatype)
    note("\n".join(_format_operations(history)))
    return replace(history, account=Account(allow_vacuous=True))  # valid even if every operation failed


def _format_operations(history: History) -> Iterator[str]:
    for operation in map(history.operation, range(len(history))):
        end = "" if operation.returned is None else operation.returned
        yield f"  {operation.process}  {operation.invoked}-{end}  {format_call(operation)}"


def _resolve_anomaly(anomaly: str, datatype: str) -> str:
    name = ALIASES.get(anomaly, anomaly.lower().replace(" ", "-").replace("_", "-"))
    if name not in (possible := anomalies(datatype)):
        raise DscheckError(f"{anomaly!r} is not an anomaly of {datatype}; choose from {', '.join(possible)}")
    return name
