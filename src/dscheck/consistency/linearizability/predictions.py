"""Find the result that a specification expects of a call, for the engine's repair search.

A `step` shows it by calling `call.returned(expected)`. So it is run with a `Probe`, a call that timed out and
records that argument. The built-in types below accept several forms of a result, and compare them themselves.
For their reads, a `ResultForm` gives the expected and the recorded result in one form.

Predictions only guide the search. A wrong or missing one makes it slower, and changes no verdict.
"""

from collections.abc import Callable
from typing import Any, Final, NamedTuple

from dscheck.specifications.append_list import AppendList
from dscheck.specifications.bank import Bank, list_balances
from dscheck.specifications.counter import Counter
from dscheck.specifications.equality import sort_canonically
from dscheck.specifications.numbers import exact
from dscheck.specifications.payments import Payments, sum_payments
from dscheck.specifications.register import MultiRegister, list_read_values
from dscheck.specifications.sets import Set
from dscheck.specifications.sorted_set import Score, SortedSet, evaluate_read
from dscheck.specifications.specification import Call, Specification


class ResultForm(NamedTuple):
    functions: tuple[str, ...]
    expect: Callable[[Any, Any, Call], Any]
    """Return the expected result, for the specification, a state and a call."""
    normalise: Callable[[Any], Any] = lambda result: result
    """Return a recorded result in the same form."""


def _expect_sorted_set(_: SortedSet, state: Any, call: Call) -> Any:
    result = evaluate_read(state, call)
    return result.value if isinstance(result, Score) else result


def _expect_counter(_: Counter, state: Any, call: Call) -> Any:
    return exact(state or 0)


def _expect_bank(_: Bank, state: Any, call: Call) -> Any:
    return [balance for _, balance in state] if isinstance(state, tuple) else None


_FORMS: Final[dict[type[Specification], ResultForm]] = {
    AppendList: ResultForm(("read",), lambda _, state, call: state),
    Bank: ResultForm(("read",), _expect_bank, list_balances),
    Counter: ResultForm(("read", "get_and_add"), _expect_counter, lambda result: result or 0),
    MultiRegister: ResultForm(MultiRegister.functions, list_read_values),
    Payments: ResultForm(
        ("read",), lambda _, state, call: exact(sum_payments(state)), lambda result: result or 0
    ),
    Set: ResultForm(("read",), lambda _, state, call: state, lambda result: sort_canonically(result or ())),
    SortedSet: ResultForm(SortedSet.pure, _expect_sorted_set),
}


def find_result_forms(specification: Specification) -> dict[str, ResultForm]:
    """Return the form of each function that needs one."""
    for built_in, form in _FORMS.items():
        if type(specification).step is built_in.step:
            return dict.fromkeys(form.functions, form)
    return {}
