"""The bank: transfers between accounts conserve the total.

Once the balances are known, the state is a sorted tuple of (account, balance). If no initial balances are
given, the state is a `BalanceConstraints` until the first read of all accounts. For example, after a
successful transfer of 5 from a to b, it says that a started with at least 5. A read of {a: 0, b: 3} is then
refused, since b would have started with -2.

Amounts may be floats, so comparisons allow for rounding. A comparison that rounding decides never refutes a
history. A transfer that the bank refuses returns False, which is not the same as REFUSED.
"""

from collections.abc import Hashable, Mapping
from dataclasses import dataclass, replace
from operator import itemgetter
from typing import Any, Final

from dscheck.common.errors import DscheckError
from dscheck.specifications.equality import (
    TypedMap,
    is_hashable,
    same,
    sort_canonically,
    typed_key,
    typed_map,
)
from dscheck.specifications.functions import ArgumentKind, Effect, Function, ResultKind, reader, writer
from dscheck.specifications.numbers import (
    Number,
    exact,
    format_number,
    is_at_least,
    is_close,
    is_number,
    matches_number,
    to_number,
)
from dscheck.specifications.specification import (
    REFUSED,
    UNKNOWN,
    Call,
    OneOf,
    Specification,
    describe_bad_argument,
    format_literal,
)

_TRANSFER_FIELDS: Final = ("from", "to", "amount")
_get_transfer_fields: Final = itemgetter(*_TRANSFER_FIELDS)


class Bank(Specification):
    """Accounts with numeric balances.

    | function | argument | result |
    |---|---|---|
    | `read` | | all balances: a map by account, or a list for the accounts 0, 1, ... |
    | `total` | | the sum of the balances |
    | `transfer` | a map with `from`, `to` and `amount`, or a list of these | False if it was refused |

    A transfer is refused if the funds are insufficient, or if an account does not exist. An account exists if
    it is in a read, or in the initial balances. A `read` that returns None is ignored, but a balance of None
    is wrong.

    On the command line, it is `--model bank`.

    Args:
        initial: a map from account to balance. Without it, any initial accounts and balances that explain all
            results are allowed.
        overdraft: whether a balance may be negative, so that funds are always sufficient.
    """

    name = "bank"
    declarations = (
        reader("read", "r"),
        writer("transfer", argument=ArgumentKind.TRANSFER, result=ResultKind.SUCCESS),
        Function("total", argument=ArgumentKind.NONE, result=ResultKind.VALUE, effect=Effect.READ),
    )
    pure = ()  # even a read changes the state if the balances were unknown; `is_pure` is more precise
    keyed = False  # a transfer involves two accounts, so they cannot be checked one by one

    def __init__(self, initial: Any = None, overdraft: bool = False) -> None:
        if initial is not None and parse_balances(initial) is None:
            raise DscheckError(
                "the initial value of a bank must be a map from account to balance, not "
                f"{format_literal(initial)}"
            )
        self.beginning = initial
        """The initial balances as they were given; None if they are unknown."""
        self._overdraft = overdraft

    def initial(self) -> Hashable:
        start = parse_balances(self.beginning)
        return BalanceConstraints() if start is None else _to_state(_normalise_names(start))

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "read":
            return self.__read(state, call.result)
        if isinstance(state, BalanceConstraints):
            return self.__step_before_first_read(state, call)
        if call.function == "total":
            total = sum(balance for _, balance in state)
            return state if call.result is UNKNOWN or matches_number(call.result, total) else REFUSED
        return self._transfer(state, call)

    def _transfer(self, state: Any, call: Call) -> Any:
        """Apply a transfer. If rounding decides whether the funds suffice, both outcomes are allowed."""
        source, target, amount = parse_transfer(call.argument)
        payer, payee = _find_account(state, source), _find_account(state, target)
        if payer is None or payee is None:
            return state if call.returned(False) else REFUSED
        has_funds = self._overdraft or is_at_least(state[payer][1], amount)
        after = list(state)
        after[payer] = source, after[payer][1] - amount
        after[payee] = target, after[payee][1] + amount
        if has_funds is None and call.result is UNKNOWN:
            return OneOf((tuple(after), state))
        # The result False is valid only if the funds may be insufficient, and insufficient funds only if the
        # result may be False.
        if call.result is False or has_funds is False:
            return state if not has_funds and call.returned(False) else REFUSED
        return tuple(after)

    def __read(self, state: Any, result: Any) -> Any:
        balances = parse_balances(result)
        if balances is None:
            return REFUSED if list_nil_balances(result) else state
        balances = _normalise_names(balances)
        if isinstance(state, BalanceConstraints):
            return _to_state(balances) if state.allows(balances, self._overdraft) else REFUSED
        return state if _matches_balances(balances, state) else REFUSED

    def __step_before_first_read(self, state: BalanceConstraints, call: Call) -> Any:
        if call.function == "transfer":
            # If the transfer cannot have succeeded, it is still valid as one that timed out without effect.
            fallback = state if call.result is UNKNOWN else REFUSED
            return state.after_transfer(call, self._overdraft) or fallback
        if call.result is UNKNOWN:
            return state
        return state.after_total(call.result, self._overdraft) or REFUSED

    def validate_call(self, call: Call) -> str | None:
        if call.function == "read":
            result = call.result
            if result in (None, UNKNOWN) or parse_balances(result) is not None or list_nil_balances(result):
                return None
            return f"read must return balances by account, not {format_literal(call.result)}"
        if call.function == "total":
            return None
        argument = call.argument
        if isinstance(argument, Mapping):
            argument = tuple(argument[name] for name in _TRANSFER_FIELDS if name in argument)
        is_triple = isinstance(argument, tuple) and len(argument) == 3
        if is_triple and is_hashable(argument[:2]) and is_number(argument[2]):
            return None
        return describe_bad_argument(call, "a map with from, to and a numeric amount, or a list of these")

    def is_pure(self, call: Call) -> bool:
        """Return whether a call never changes the state. With unknown balances, any call may change it."""
        return self.beginning is not None and (call.function != "transfer" or call.result is False)

    def describe(self, state: Any) -> str:
        if isinstance(state, BalanceConstraints):
            return "balances not known yet"
        return ", ".join(f"{account}: {format_number(balance)}" for account, balance in state)


@dataclass(frozen=True, slots=True)
class BalanceConstraints:
    """The constraints on a bank's unknown balances, before the first read of all of them.

    All bounds are on the initial balances. For example:

        transfer        result   deltas        minimums       failures
        5 from a to b   True     a: -5, b: 5   a: 5, b: 0
        8 from b to a   True     a: 3, b: -3   a: 5, b: 3
        9 from a to b   False    a: 3, b: -3   a: 5, b: 3     (a, b, 6)

    In the second row, b has gained 5, so it needs an initial 3 to pay 8. In the third, a has gained 3 and
    cannot pay 9, so it started with less than 6. Had a failed to pay 8, the bound would be 5, which
    contradicts its minimum.
    """

    deltas: tuple[tuple[Any, Number], ...] = ()
    """(account, net change) for each account that a transfer has shown to exist."""
    minimums: tuple[tuple[Any, Number], ...] = ()
    """(account, lower bound on its initial balance) for each of these accounts."""
    failures: tuple[tuple[Any, Any, Number], ...] = ()
    """(source, target, bound) for the refused transfers.

    Either one of the accounts does not exist, or the initial balance of the source was below the bound.
    """
    total: Number | None = None

    def after_transfer(self, call: Call, overdraft: bool) -> BalanceConstraints | None:
        """Add a transfer's constraints; None if they are unsatisfiable.

        A transfer that timed out is taken to have succeeded. The checker itself also tries the history
        without such a call.
        """
        source, target, amount = parse_transfer(call.argument)
        if overdraft:  # any balances are possible, so amounts would only multiply the states
            amount = 0
        # the least initial balance with which the source can pay this transfer
        needed = amount - _amount_of(typed_map(self.deltas), source)
        if call.result is False:
            return self._constrain(overdraft, failures=self._add_failure(source, target, needed))
        minimums = typed_map(self.minimums)
        for account, bound in ((source, needed), (target, 0)):
            minimums[typed_key(account)] = account, max(_amount_of(minimums, account), bound, key=exact)
        deltas = _apply_transfer(self.deltas, source, target, amount)
        return self._constrain(overdraft, deltas=deltas, minimums=sort_canonically(minimums.values()))

    def after_total(self, total: Any, overdraft: bool) -> BalanceConstraints | None:
        if not is_number(total) or (self.total is not None and not matches_number(total, self.total)):
            return None
        return self._constrain(overdraft, total=to_number(total))

    def allows(self, balances: Mapping[Any, Any], overdraft: bool) -> bool:
        if not all(map(is_number, balances.values())):
            return False
        current, deltas = typed_map(_to_state(balances)), typed_map(self.deltas)
        if not deltas.keys() <= current.keys():
            return False
        # The initial balances from which the transfers so far lead to the current ones.
        start = {
            key: (account, balance - _amount_of(deltas, account))
            for key, (account, balance) in current.items()
        }
        if self.total is not None and not is_close(
            sum(balance for _, balance in current.values()), self.total
        ):
            return False
        minimums = [*self.minimums, *((account, 0) for account, _ in start.values())]
        if not overdraft and any(
            is_at_least(_amount_of(start, account), bound) is False for account, bound in minimums
        ):
            return False
        # A refused transfer must not have been possible.
        return not any(
            typed_key(source) in start
            and typed_key(target) in start
            and (overdraft or is_at_least(_amount_of(start, source), amount) is True)
            for source, target, amount in self.failures
        )

    def _add_failure(self, source: Any, target: Any, bound: Number) -> tuple[tuple[Any, Any, Number], ...]:
        """Return `failures` with this one.

        For each pair of accounts, only the least bound is kept: a balance below that is below the others too.
        """
        others = []
        for failure in self.failures:
            other_source, other_target, other_bound = failure
            if same(other_source, source) and same(other_target, target):
                bound = min(other_bound, bound, key=exact)
            else:
                others.append(failure)
        return sort_canonically((*others, (source, target, bound)))

    def _constrain(self, overdraft: bool, **changes: Any) -> BalanceConstraints | None:
        """Return the constraints with these changes, or None if they are unsatisfiable.

        They are unsatisfiable in two cases. A transfer was refused, although both accounts are known to exist
        and the source certainly could pay. Or the minimums add up to more than the total. A smaller sum is no
        contradiction, since accounts that no operation has named may hold the rest.
        """
        after = replace(self, **changes)
        minimums = typed_map(after.minimums)
        for source, target, amount in after.failures:
            both_exist = typed_key(source) in minimums and typed_key(target) in minimums
            if both_exist and (overdraft or is_at_least(_amount_of(minimums, source), amount) is True):
                return None
        needed = sum(bound for _, bound in after.minimums)
        is_enough = overdraft or after.total is None or is_at_least(after.total, needed) is not False
        return after if is_enough else None


def parse_balances(value: Any) -> Mapping[Any, Any] | None:
    """Parse balances given as a map, as its pairs, or as a list indexed by account; None otherwise."""
    accounts = _parse_accounts(value)
    return accounts if accounts is not None and all(map(is_number, accounts.values())) else None


def list_balances(value: Any) -> list[Number]:
    """Return the balances of a read in the order of a state; none if they cannot be parsed."""
    return [balance for _, balance in _to_state(_normalise_names(parse_balances(value) or {}))]


def list_nil_balances(value: Any) -> list[Any]:
    accounts = _parse_accounts(value) or {}
    is_valid = all(balance is None or is_number(balance) for balance in accounts.values())
    return [account for account, balance in accounts.items() if balance is None and is_valid]


def _parse_accounts(value: Any) -> Mapping[Any, Any] | None:
    if not isinstance(value, tuple):
        return value if isinstance(value, Mapping) else None
    are_pairs = all(isinstance(item, tuple) and len(item) == 2 and is_hashable(item[0]) for item in value)
    return dict(value) if are_pairs else dict(enumerate(value))


def parse_transfer(argument: Any) -> tuple[Any, Any, Number]:
    """Return a transfer's source, target and amount. A negative amount reverses the direction."""
    source, target, amount = _get_transfer_fields(argument) if isinstance(argument, Mapping) else argument
    source, target = account_name(source), account_name(target)
    quantity = to_number(amount)
    return (target, source, -quantity) if amount < 0 else (source, target, quantity)


def account_name(name: Any) -> Any:
    """Normalise an account name: JSON object keys are strings, so account 1 is "1" in a read."""
    return str(name) if type(name) is int else name


def _normalise_names(balances: Mapping[Any, Any]) -> dict[Any, Any]:
    return {account_name(account): balance for account, balance in balances.items()}


def _to_state(balances: Mapping[Any, Any]) -> tuple[tuple[Any, Number], ...]:
    return sort_canonically((account, to_number(balance)) for account, balance in balances.items())


def _matches_balances(reported: Mapping[Any, Any], state: tuple[tuple[Any, Number], ...]) -> bool:
    if len(reported) != len(state):
        return False
    # Most reads that the search tries differ at once, so the types of the names are compared last.
    for account, balance in state:
        if account not in reported or not matches_number(reported[account], balance):
            return False
    return {typed_key(account) for account in reported} == {typed_key(account) for account, _ in state}


def _find_account(state: tuple[tuple[Any, Number], ...], account: Any) -> int | None:
    for index, (name, _) in enumerate(state):
        if name == account and same(name, account):  # `==` is faster, and rules out most
            return index
    return None


def _amount_of(amounts: TypedMap, account: Any) -> Number:
    amount: Number = amounts.get(typed_key(account), (account, 0))[1]
    return amount


def _apply_transfer(
    balances: Any, source: Any, target: Any, amount: Number
) -> tuple[tuple[Any, Number], ...]:
    after = typed_map(balances)
    after[typed_key(source)] = source, _amount_of(after, source) - amount
    after[typed_key(target)] = target, _amount_of(after, target) + amount
    return sort_canonically(after.values())
