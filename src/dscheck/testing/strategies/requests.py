"""Hypothesis strategies for the client requests that a simulated system turns into a history.

A request's argument follows from the kind of argument that the data type declares for the function.
"""

from collections import ChainMap
from collections.abc import Iterable, Mapping, Sequence
from itertools import count, product
from typing import Any, Final

from hypothesis import strategies as st

from dscheck.common.errors import DscheckError
from dscheck.histories.history import INFO
from dscheck.specifications.catalogue import DETECTION_ORDER
from dscheck.specifications.functions import ArgumentKind
from dscheck.specifications.meanings import declared_functions
from dscheck.specifications.specification import Specification
from dscheck.specifications.versioned_kv import VersionedKeyValue
from dscheck.testing.strategies import versioned_kv
from dscheck.testing.strategies.simulation import NORMAL, VALID_HANDLINGS, Handling, Request

Arguments = Mapping[str, st.SearchStrategy[Any]]

_VALUES: Final = st.integers(1, 5)
_AMOUNTS: Final = st.integers(1, 3)
_NAMES: Final = st.sampled_from(["a", "b", "c"])
_INDEX_RANGES: Final = st.tuples(st.integers(0, 1), st.integers(-2, 2))
_TIMESTAMPS_NS: Final = st.integers(0, 8).map(lambda quarter: quarter * 250_000_000)
_TRANSFERS: Final = st.sampled_from(
    [(*accounts, amount) for amount in (1, 2, 3) for accounts in ("ab", "ba")]
)

_NONE: Final = st.none()
_STRATEGIES: Final[Mapping[ArgumentKind, st.SearchStrategy[Any]]] = {
    **dict.fromkeys((ArgumentKind.NONE, ArgumentKind.TOKEN, ArgumentKind.IGNORED), _NONE),
    ArgumentKind.VALUE: _VALUES,
    ArgumentKind.TEXT: _NAMES,
    ArgumentKind.AMOUNT: _AMOUNTS,
    ArgumentKind.OLD_AND_NEW: st.tuples(_VALUES, _VALUES),
    ArgumentKind.MEMBER_AND_SCORE: st.tuples(_NAMES, _AMOUNTS),
    ArgumentKind.START_AND_STOP: _INDEX_RANGES,
    ArgumentKind.ID_AND_AMOUNT: st.sampled_from([("a", 2), ("b", 3), ("c", 5)]),
    ArgumentKind.TRANSFER: _TRANSFERS,
    ArgumentKind.TIME: _TIMESTAMPS_NS,
}
"""The domains are small so that operations often conflict."""
_TEXT_STRATEGIES: Final = {
    **_STRATEGIES,
    ArgumentKind.VALUE: _NAMES,
    ArgumentKind.OLD_AND_NEW: st.tuples(_NAMES, _NAMES),
}
"""For data types whose values are strings."""


_MAX_INDETERMINATE: Final = 3
_WRITE_KINDS: Final = {"list-append": "append"}
"""The kind of a transaction's updates, for data types in which it is not "w"."""


def requests(
    datatype: str, specification: Specification, user_arguments: Arguments, keys: Sequence[Any], clients: int
) -> st.SearchStrategy[Request]:
    """Return a strategy for one request."""
    if "txn" in specification.functions and not isinstance(specification, VersionedKeyValue):
        # `normalize_requests` fills in the values of the writes.
        steps = product(("r", _WRITE_KINDS.get(datatype, "w")), ("x", "y", "z"), (None,))
        transactions = st.lists(st.sampled_from(list(steps)), min_size=1, max_size=4).map(tuple)
        calls = [st.tuples(st.just("txn"), transactions)]
    else:
        arguments = _resolve_arguments(specification, user_arguments)
        calls = [st.tuples(st.just(name), argument) for name, argument in arguments.items()]
    handlings = [NORMAL] * 6 + list(VALID_HANDLINGS)
    choices = leads = lags = range(3)
    variants = list(product(handlings, choices, leads, lags, keys, range(clients)))
    return st.builds(
        _build_request, st.one_of(calls), st.integers(0, len(variants) - 1).map(variants.__getitem__)
    )


def _build_request(call: tuple[str, Any], variant: tuple[Handling, int, int, int, Any, int]) -> Request:
    """All choices come from one draw, because examples with fewer draws shrink faster."""
    handling, choice, lead, lag, key, client = variant
    return Request(*call, key, client, handling, choice, lead, lag)


def normalize_requests(requests: Iterable[Request]) -> list[Request]:
    """Limit the number of indeterminate requests, and make transactional writes and log records unique.

    Indeterminate operations are expensive to check, because each may take effect at any time. Unique values
    let a checker see which write a read has observed.
    """
    unique_values, indeterminate_count = count(1), count(1)
    normalized = []
    for request in requests:
        if request.handling.outcome == INFO and next(indeterminate_count) > _MAX_INDETERMINATE:
            request = request._replace(handling=NORMAL)
        if request.function == "txn" and isinstance(request.argument, tuple):
            steps = (
                (kind, key, None if kind == "r" else next(unique_values)) for kind, key, _ in request.argument
            )
            request = request._replace(argument=tuple(steps))
        if request.function == "send":
            request = request._replace(argument=next(unique_values))
        normalized.append(request)
    return normalized


def _list_strategies(model: str | Specification) -> Arguments:
    """Return a strategy for the argument of each declared function, other than a transaction."""
    kinds = {name: function.argument for name, function in declared_functions(model).items()}
    has_text = ArgumentKind.TEXT in kinds.values() or ArgumentKind.MEMBER_AND_SCORE in kinds.values()
    by_kind = _TEXT_STRATEGIES if has_text else _STRATEGIES
    return {name: by_kind[kind] for name, kind in kinds.items() if kind in by_kind}


_BY_NAME: Final = ChainMap(
    *(dict(_list_strategies(name)) for name in ("cas-register", "kv", *DETECTION_ORDER))
)
"""The built-in strategies by function name, for a user's specification that declares no kinds of argument.

If several data types have a function of one name, the first one counts.
"""


def takes_no_argument(specification: Specification, function: str) -> bool:
    return (_list_strategies(specification) or _BY_NAME).get(function) is _NONE


def _resolve_arguments(specification: Specification, user_arguments: Arguments) -> Arguments:
    if isinstance(specification, VersionedKeyValue):
        return {**versioned_kv.ARGUMENTS, **user_arguments}
    strategies = {**_BY_NAME, **_list_strategies(specification), **user_arguments}
    missing = [name for name in specification.functions if name not in strategies]
    if missing:
        raise DscheckError(
            f"there is no strategy for the argument of {missing[0]}: add "
            f"arguments={{{missing[0]!r}: st.integers()}}, or another strategy; st.none() if it takes none"
        )
    return {name: strategies[name] for name in specification.functions}
