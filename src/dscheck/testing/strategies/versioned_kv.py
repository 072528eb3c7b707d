"""Generated requests and results for the data type `versioned-kv`, a store like etcd.

The requests have conditions, ranges and transactions, such as `cas(key="a", value=2, if_value=1)`. They never
mention a version, and the results leave versions out.
"""

from typing import Any, Final

from hypothesis import strategies as st

from dscheck.specifications.specification import Call
from dscheck.specifications.versioned_kv import VersionedKeyValue, fields
from dscheck.specifications.versioned_kv.calls import Map, ParsedCall
from dscheck.specifications.versioned_kv.choices import deduplicate
from dscheck.specifications.versioned_kv.execution import Execution

_KEYS: Final = st.sampled_from(["a", "b"])
_VALUES: Final = st.integers(1, 3)
_ENTRIES: Final = st.builds(fields, key=_KEYS, value=_VALUES)
_PUT_STEPS: Final = st.builds(fields, f=st.just("put"), key=_KEYS, value=_VALUES)
_OTHER_STEPS: Final = st.builds(fields, f=st.sampled_from(["get", "delete"]), key=_KEYS)

ARGUMENTS: Final = {
    "put": _ENTRIES | st.builds(fields, key=_KEYS, value=_VALUES, if_absent=st.just(True)),
    "get": st.builds(fields, key=_KEYS),
    "cas": st.builds(fields, key=_KEYS, value=_VALUES, if_value=_VALUES),
    "delete": st.builds(fields, key=_KEYS),
    "range": st.builds(fields, start=_KEYS, limit=st.integers(0, 1)),
    "txn": st.builds(
        fields, if_=st.tuples(_ENTRIES), then=st.tuples(_OTHER_STEPS), else_=st.tuples(_PUT_STEPS)
    ),
}
"""A strategy for the argument of each function. `fields` builds the hashable form of a dict."""
_LEFT_OUT: Final = ("version", "revision", "created", "writes", "exists", "previous")
"""The optional fields of a result that generated histories do not have."""


def list_results(specification: VersionedKeyValue, state: Any, request: Call) -> tuple[Map, ...]:
    """Return the distinct results that a request may have in a state."""
    outcomes = Execution(ParsedCall(request), specification.choices).iter_outcomes(state)
    return deduplicate(_abridge(result) for result, _ in outcomes)


def _abridge(result: Map) -> Map:
    return {
        name: tuple(map(_abridge, value)) if name in ("entries", "results") else value
        for name, value in result.items()
        if name not in _LEFT_OUT
    }
