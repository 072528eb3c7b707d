"""Settle the initial value: what every key holds before its first write.

It can come from three places: the history's header, the option `--initial 0`, or the data type, as in
`--model register:initial=0`. The checkers look only at `history.metadata.initial`, so `apply_initial_value`
puts it there. With `--initial unknown`, each key may have had any value.
"""

from dataclasses import replace
from typing import Any, Final

import numpy as np

from dscheck.common.account import Account, Guess
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import with_article
from dscheck.common.option_names import format_option
from dscheck.consistency.type_interface.registry import get_data_type, list_data_types
from dscheck.histories.accounting import with_account
from dscheck.histories.history import APPEND, DELETE, OK, READ, WRITE, History
from dscheck.histories.values import Codes, Values
from dscheck.specifications.catalogue import SPECIFICATIONS, is_own
from dscheck.specifications.equality import same
from dscheck.specifications.sized import Sized
from dscheck.specifications.specification import Call, Specification, format_literal

UNKNOWN_INITIAL: Final = "unknown"


def supports_unknown_initial(history: History, specification: Specification | None, datatype: str) -> bool:
    """Whether some level of the history can be checked without knowing its initial values."""
    if is_own(specification) or isinstance(specification, Sized):
        return False
    if history.micro is None:
        return get_data_type(datatype).supports_unknown_initial
    kinds = history.micro.kinds
    return datatype != "set" and (kinds <= {READ, WRITE, DELETE} or kinds <= {READ, APPEND})


def check_initial_option(
    history: History, specification: Specification | None, datatype: str, initial: Any
) -> None:
    """Raise DscheckError if the option `initial` would have no effect on the data type."""
    is_unknown, option = same(initial, UNKNOWN_INITIAL), format_option("initial")
    if is_unknown and isinstance(specification, Sized):
        raise DscheckError(f"a size cannot be checked from an unknown state: list the elements with {option}")
    if is_unknown and not supports_unknown_initial(history, specification, datatype):
        supported = list_data_types(lambda data_type: data_type.supports_unknown_initial)
        raise DscheckError(
            f"{history.name} has operations on {with_article(datatype)}, but initial values can be unknown "
            f"only for the built-in {', '.join(supported)}, "
            "and for transactions on either registers or lists: "
            f"leave {option} out, and check a log that begins with a known state"
        )
    if is_own(specification):
        raise DscheckError(f"the initial state of {datatype} is in its method initial(): leave {option} out")
    # The option has been applied by this point. So if the value in use differs, the data type has ignored it.
    # An unknown initial value is stored as None.
    used = history.metadata.initial if specification is None else specification.beginning
    if not same(used, None if is_unknown else initial):
        problem = "has no initial value" if used is None else f"has the initial value {format_literal(used)}"
        raise DscheckError(f"this {datatype} {problem}, so {option} has no effect: leave it out")


def apply_initial_value(history: History, specification: Specification) -> History:
    """Give the history the specification's initial value.

    Raises DscheckError if the value looks like a map with one value per key.
    """
    declared = history.metadata.initial
    initial = _find_initial_value(specification, declared)
    _reject_per_key_values(history, specification, initial)
    # A bank without initial balances is checked with any that fit.
    if isinstance(specification, SPECIFICATIONS["bank"]) and initial is None:
        inferred = Account(guesses=(Guess("initial", "any balances that fit the reads"),))
        history = replace(history, account=history.account + inferred)
    if same(initial, declared):
        return history
    if declared is None:
        return history.with_initial(initial)
    assumption = (
        f"the history declares the initial value {format_literal(declared)}; it is checked with "
        f"{format_literal(initial)}, as requested"
    )
    return with_account(history.with_initial(initial), assumptions=[assumption])


def _find_initial_value(specification: Specification, declared: Any) -> Any:
    """Return a specification's initial value in the form that histories use: as a read would return it.

    The state of a user's type may have any form. It is used only if the specification allows a `read` or
    `get` in the initial state to return that very state. Otherwise the result is `declared`, the history's
    own initial value.
    """
    if not is_own(specification):
        return specification.beginning
    for function in ("read", "get"):
        if function in specification.functions:
            try:
                state = specification.initial()
                if specification.step(state, Call(function, None, state)) == state:
                    return state
            except Exception:  # the checker reports this error later
                return declared
    return declared


def _reject_per_key_values(history: History, specification: Specification, initial: Any) -> None:
    """Raise DscheckError if the initial value is a map whose keys are keys of the history."""
    # The value of a single sorted set is itself a map, from members to scores.
    if specification.name == "sorted-set" or not (isinstance(initial, dict) and initial and history.has_keys):
        return
    keys = {str(history.values.value(int(code))) for code in np.unique(history.key)}
    if keys.issuperset(map(str, initial)):
        raise DscheckError(
            f"{format_literal(initial)} looks like a value for each key, but `initial` applies to every key: "
            "if they differ, record a write of each as the first operations"
        )


def strip_initial_elements(history: History) -> History:
    """Remove the initial elements from every read of a list, as if the lists had started empty.

    With the initial list [1], a read of [1, 2] becomes one of [2]. A read that lacks the prefix is wrong. It
    becomes a list with one element that was never appended, so that the checker still reports it.
    """
    prefix = history.metadata.initial
    if not isinstance(prefix, tuple) or not prefix:
        return history
    values = history.values

    def strip(codes: Codes) -> Codes:
        distinct, inverse = np.unique(codes, return_inverse=True)
        stripped = [_strip_prefix(values, code, prefix) for code in distinct.tolist()]
        return np.array(stripped, np.int64)[inverse]

    reads = history.calls("read") & (history.outcome == OK)
    result, micro = history.result.copy(), history.micro
    result[reads] = strip(result[reads])
    if micro is not None:
        is_read = (micro.kind == READ) & np.repeat(history.outcome == OK, np.diff(micro.offsets))
        value = micro.value.copy()
        value[is_read] = strip(value[is_read])
        micro = replace(micro, value=value)
    return replace(history.with_initial(None), result=result, micro=micro)


def _strip_prefix(values: Values, code: int, prefix: tuple[Any, ...]) -> int:
    elements = values.value(code)
    has_prefix = isinstance(elements, tuple) and same(elements[: len(prefix)], prefix)
    return values.code(elements[len(prefix) :] if has_prefix else (("not from the beginning", elements),))
