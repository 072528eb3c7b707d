"""Check the bank workload: transfers move money between accounts, so every read must show the same total.

    ann: read() -> {a: 10, b: 0}
    bob: transfer(from a, to b, 3)
    cat: read() -> {a: 7, b: 0}      a total of 7 instead of 10

A read with a different total saw part of a transfer, or the result of a lost update. Parallel snapshot
isolation and all stronger levels forbid both, so they are violated.

Equal totals prove no isolation level. But a bank that is linearizable as a single object is strictly
serializable, which implies all others. Any other level is undecided. The invariants `constant-total` and
`non-negative-balances` can also be requested by themselves.

"Account" means a bank account here, except in the class `Account` and a result's field `account`.
"""

import time
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from decimal import Decimal
from fractions import Fraction
from typing import TYPE_CHECKING, Any, Final, cast

import numpy as np

from dscheck.common.account import Account, Omission
from dscheck.common.formatting import plural
from dscheck.common.lazy import LazyModule
from dscheck.common.limits import Budget, Limits
from dscheck.common.option_names import format_option
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.isolation_levels import BANK_LEVELS, LEVELS
from dscheck.consistency.isolation.bank_bounds import find_impossible_balance
from dscheck.consistency.level_result import (
    Anomaly,
    LevelResult,
    Witness,
    choose_verdict,
    mark_untested,
    undecided_if_violated,
    with_undecided_reasons,
)
from dscheck.consistency.operation_formatting import format_transaction, format_value
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.histories.history import FAIL, OK, History
from dscheck.histories.values import NIL, Codes
from dscheck.specifications.bank import Bank, account_name, list_nil_balances, parse_balances, parse_transfer

if TYPE_CHECKING:
    from dscheck.consistency.linearizability import check as linearizability
else:
    linearizability = LazyModule("dscheck.consistency.linearizability.check")

_BASES_WITH_CONSTANT_TOTAL: Final = (
    "serializable",
    "repeatable-read",
    "snapshot-isolation",
    "parallel-snapshot",
)
_ALGORITHM: Final = "totals of all reads (Jepsen's bank workload)"
_OMITTED_ACCOUNT: Final = Reason(
    "an account that a read omits may be empty, or may not exist", Remedy.ALL_BALANCES
)
_MIN_OPERATIONS_FOR_BOUNDS: Final = 200
"""A shorter history is left to the search, whose witness is minimal."""
_Balances = dict[int, Mapping[Any, Any]]
"""The balances of each read, by history row."""


def is_bank(history: History) -> bool:
    if history.micro is not None:
        return False
    functions = {history.functions[number] for number in np.unique(history.function)}
    if functions & {"transfer", "total"} or history.metadata.datatype == "bank":
        return True
    results = np.unique(history.result[_find_ok_reads(history)])
    return any(isinstance(history.values.value(int(code)), dict) for code in results)


def check_levels(history: History, levels: Sequence[str] | None, limits: Limits) -> list[LevelResult]:
    """Check the given levels, or by default the bank's invariants and all isolation levels."""
    start = time.process_time()
    balances = _collect_balances(history)
    unexpected = None
    if completed_reads := _fill_omitted_accounts(history, balances):
        unexpected = _find_unexpected_account(history, balances)
        balances, history = balances | completed_reads, _replace_results(history, completed_reads)
    nil_reads = _list_nil_reads(history, balances)
    why_incomparable = _explain_incomparable_totals(history, balances)
    nil_balance = _find_nil_balance(history, nil_reads)
    wrong_total = None if why_incomparable else _find_wrong_total(history, balances)
    violations = {
        "constant-total": (nil_balance, wrong_total, unexpected),
        "non-negative-balances": (_find_negative_balance(history, balances),),
    }
    results = []
    invariants = BANK_LEVELS if levels is None else [name for name in levels if name in BANK_LEVELS]
    for name in invariants:
        anomalies = tuple(filter(None, violations[name]))
        result = LevelResult(
            level=name,
            verdict=choose_verdict(anomalies, why_incomparable),
            covered=plural(len(balances), "read"),
            algorithm=_ALGORITHM,
            anomalies=anomalies,
            seconds=time.process_time() - start,
        )
        results.append(with_undecided_reasons(result, why_incomparable))
    isolation_levels = [name for name in LEVELS if levels is None or name in levels]
    reasons = why_incomparable if balances else ()  # without reads, there is no total to question
    if completed_reads:
        reasons += (_OMITTED_ACCOUNT,)
    if isolation_levels:
        results += _check_isolation_levels(
            history, isolation_levels, balances, nil_balance or wrong_total, reasons, limits
        )
    account = _report_unused_reads(history, [*balances, *nil_reads])
    return [
        mark_untested(
            replace(result, account=result.account + account),
            _explain_untested(history, result.level, len(balances)),
        )
        for result in results
    ]


def _explain_untested(history: History, level: str, balance_reads: int) -> str:
    reads = balance_reads + int((history.calls("total") & (history.outcome == OK)).sum())
    if level == "constant-total" and reads == 1 and _compute_initial_total(history) is None:
        return "only one total was read, and the initial one is not declared"
    is_refused = history.calls("transfer") & (history.result == history.values.code(False))
    return "" if reads or is_refused.any() else "no balance was read"


def check_as_object(history: History, check: Callable[[History], list[LevelResult]]) -> list[LevelResult]:
    """Run `check`, the checker of a level such as linearizability, with the whole bank as one object.

    Accounts that a read omits count as empty, as in `check_levels`. That is a guess, so a violation is
    undecided unless a total is wrong too, or a balance is nil.
    """
    balances = _collect_balances(history)
    if not (completed_reads := _fill_omitted_accounts(history, balances)):
        return check(history)
    history = _replace_results(history, completed_reads)
    results = check(history)
    if _list_nil_reads(history, balances) or _find_wrong_total(history, balances | completed_reads):
        return results
    return [undecided_if_violated(result, _OMITTED_ACCOUNT) for result in results]


def _report_unused_reads(history: History, used: Sequence[int]) -> Account:
    """Report the reads without balances. Those that returned nil are harmless."""
    rows = np.setdiff1d(_find_ok_reads(history), np.array(used, np.int64))
    remedy = "record a map from account to balance"
    may_hide_violation = bool((history.result[rows] != NIL).any())
    omission = Omission(
        plural(len(rows), "read"),
        len(rows),
        "without balances",
        remedy,
        may_hide_violation,
        name="reads-without-balances",
    )
    return Account(left_out=(omission,) if len(rows) else ())


def _check_isolation_levels(
    history: History,
    levels: list[str],
    balances: _Balances,
    wrong_total: Anomaly | None,
    reasons: Sequence[str],
    limits: Limits,
) -> list[LevelResult]:
    """Derive isolation levels from the totals, and from the linearizability of the whole bank.

        evidence                            strict serializability    other levels
        a wrong total or a nil balance      violated                  violated if forbidden, else undecided
        neither, and linearizable           holds                     hold
        neither, and not linearizable       violated                  undecided

    `reasons` say why the reads may have been misunderstood, as when omitted accounts were filled in. If there
    are any, a failure of linearizability may be due to that, so the last case is undecided for all levels.
    """
    if wrong_total is None:
        refutation = None if reasons else _refute_by_bounds(history, balances)
        strict = refutation or _check_linearizable(history, limits)
        if reasons and strict.verdict is Verdict.VIOLATED:
            strict = with_undecided_reasons(replace(strict, verdict=Verdict.UNDECIDED, anomalies=()), reasons)
    else:
        strict = LevelResult(
            level="constant-total",
            verdict=Verdict.VIOLATED,
            covered="all reads",
            algorithm=_ALGORITHM,
            anomalies=(wrong_total,),
        )
    results = []
    for name in levels:
        is_refuted_by_total = wrong_total is not None and LEVELS[name].base in _BASES_WITH_CONSTANT_TOTAL
        if name == "strict-serializable":
            result = replace(strict, implied_by=None)
        elif strict.verdict is Verdict.HOLDS or is_refuted_by_total:
            result = replace(strict, implied_by=strict.level)
        else:
            reason = "this level cannot be decided from the bank's totals or from its linearizability"
            undecided = replace(strict, verdict=Verdict.UNDECIDED, anomalies=(), implied_by=None)
            result = with_undecided_reasons(undecided, [reason])
        results.append(replace(result, level=name))
    return results


def _refute_by_bounds(history: History, balances: _Balances) -> LevelResult | None:
    if len(history) < _MIN_OPERATIONS_FOR_BOUNDS or history.metadata.is_partial:
        return None
    if (witness := find_impossible_balance(history, balances)) is None:
        return None
    return LevelResult(
        level="linearizable",
        verdict=Verdict.VIOLATED,
        covered=plural(int((history.outcome != FAIL).sum()), "operation"),
        algorithm="bounds on the balance of each account",
        anomalies=(Anomaly(name="not linearizable", everyday="no linearization exists", witness=witness),),
    )


def _check_linearizable(history: History, limits: Limits) -> LevelResult:
    """Check whether the bank is linearizable, either allowing overdrafts or refusing them.

    The history does not say which kind of bank it is. One that allows overdrafts is tried first, because it
    accepts successful transfers whatever the funds. But it cannot explain a transfer that was refused for
    lack of funds, with the result False. Only if there is a refusal can the other kind do better.
    """
    budget = Budget(limits)
    (strict,) = linearizability.check(
        history, Bank(history.metadata.initial, overdraft=True), limits=budget.remaining()
    )
    refused = history.result[history.calls("transfer")] == history.values.code(False)
    if strict.verdict is Verdict.VIOLATED and refused.any():
        (strict,) = linearizability.check(history, Bank(history.metadata.initial), limits=budget.remaining())
    return strict


def _find_ok_reads(history: History) -> Codes:
    return np.flatnonzero(history.calls("read") & (history.outcome == OK))


def _fill_omitted_accounts(history: History, balances: _Balances) -> _Balances:
    """Return the reads of a Jepsen history that omit accounts, with a balance of 0 in those.

    Jepsen's reads cover the whole bank, and some of its clients delete empty accounts. So beside a read of
    {a: 7, b: 3}, a read of {a: 10} means {a: 10, b: 0}. In other logs, or if a read has an argument, a read
    may cover only a part of the bank. Then nothing is filled in.
    """
    if not history.is_from_jepsen or (history.argument[list(balances)] != NIL).any():
        return {}
    empty = dict.fromkeys((account for value in balances.values() for account in value), 0)
    return {row: {**empty, **value} for row, value in balances.items() if len(value) < len(empty)}


def _find_unexpected_account(history: History, balances: _Balances) -> Anomaly | None:
    """Find an account that half of the reads or more lack, although no transfer can have opened it."""
    arguments = np.unique(history.argument[history.calls("transfer") & (history.outcome != FAIL)]).tolist()
    named = {account for code in arguments for account in parse_transfer(history.values.value(code))[:2]}
    counts = Counter(account for value in balances.values() for account in value)
    rare = [
        one for one, count in counts.items() if 2 * count <= len(balances) and account_name(one) not in named
    ]
    if not (named and rare):
        return None
    rows = [row for row, value in balances.items() if any(account in value for account in rare)]
    account = next(account for account in rare if account in balances[rows[0]])
    sentence = (
        f"{format_transaction(history, rows[0])} read an account {format_value(account)}, which other reads "
        "lack, and no transfer can have opened."
    )
    witness = Witness(operations=(rows[0],), sentence=sentence)
    return Anomaly(name="unexpected account", everyday="", witness=witness, key=account, count=len(rows))


def _replace_results(history: History, balances: _Balances) -> History:
    result = history.result.copy()
    result[list(balances)] = [history.values.code(value) for value in balances.values()]
    return replace(history, result=result)


def _list_nil_reads(history: History, balances: _Balances) -> dict[int, list[Any]]:
    """A nil balance is not valid, so such a read is not in `balances`."""
    rows = (row for row in _find_ok_reads(history).tolist() if row not in balances)
    results = ((row, history.values.value(int(history.result[row]))) for row in rows)
    return {row: accounts for row, result in results if (accounts := list_nil_balances(result))}


def _find_nil_balance(history: History, reads: Mapping[int, Sequence[Any]]) -> Anomaly | None:
    if not reads:
        return None
    row, (account, *_) = next(iter(reads.items()))
    sentence = (
        f"{format_transaction(history, row)} read nil as the balance of account {format_value(account)}."
    )
    witness = Witness(operations=(row,), sentence=sentence, minimal=True)
    return Anomaly(
        name="nil balance", everyday="lost balance", witness=witness, key=account, count=len(reads)
    )


def _collect_balances(history: History) -> _Balances:
    rows = _find_ok_reads(history)
    results = {int(row): history.values.value(int(history.result[row])) for row in rows}
    balances = {row: parse_balances(value) for row, value in results.items()}
    return {row: value for row, value in balances.items() if value is not None}


def _explain_incomparable_totals(history: History, balances: _Balances) -> tuple[str, ...]:
    """Sums of floats may differ by rounding. And the total of a part of the bank changes with every transfer
    into or out of that part."""
    if not balances:
        return ("no balances were read, so there is nothing to check",)
    if any(type(amount) not in (int, Decimal) for value in balances.values() for amount in value.values()):
        return ("some balances are not integers or decimals, so totals were not computed",)
    if len({frozenset(value) for value in balances.values()}) > 1:
        return ("the reads cover different accounts, so their totals cannot be compared",)
    if len(np.unique(history.key)) > 1:
        return ("the keys name several banks, so their totals cannot be compared",)
    seen = {account_name(account) for value in balances.values() for account in value}
    transfers = history.calls("transfer") & (history.outcome != FAIL)
    arguments = [history.values.value(int(code)) for code in np.unique(history.argument[transfers])]
    if any(account not in seen for argument in arguments for account in parse_transfer(argument)[:2]):
        return ("some transfers involve accounts that no read shows, so totals cannot be compared",)
    return ()


def _sum_balances(balances: Mapping[Any, Any]) -> int:
    return sum(balances.values())


def _compute_initial_total(history: History) -> int | Decimal | None:
    """Return the declared total, if any. Floats count as they are written, so 0.1 and 0.2 add up to 0.3."""
    initial = parse_balances(history.metadata.initial)
    if initial is None and history.metadata.total is None:
        return None
    amounts: list[Any] = [history.metadata.total] if initial is None else list(initial.values())
    if all(isinstance(amount, int | Decimal) for amount in amounts):
        return cast("int | Decimal", sum(amounts))
    total = sum(Fraction(str(amount)) for amount in amounts)
    return Decimal(total.numerator) / total.denominator


def _find_wrong_total(history: History, balances: _Balances) -> Anomaly | None:
    sums = {row: _sum_balances(value) for row, value in balances.items()}
    for row in np.flatnonzero(history.calls("total") & (history.outcome == OK)).tolist():
        if type(total := history.values.value(int(history.result[row]))) in (int, Decimal):
            sums[row] = total
    counts = Counter(sums.values())
    initial_total = _compute_initial_total(history)
    if not counts or (len(counts) == 1 and initial_total in (None, *counts)):
        return None
    # Without a declared total, the most common one is taken as right. That choice only affects the report.
    [(most_common_total, _)] = counts.most_common(1)
    expected = most_common_total if initial_total is None else initial_total
    wrong_rows = [row for row, total in sums.items() if total != expected]
    row = wrong_rows[0]
    other = next((row for row, total in sums.items() if total == expected), row)
    sentence = f"{format_transaction(history, row)} read a total of {sums[row]:,}"
    if other != row:
        sentence += (
            f", but {format_transaction(history, other)} read {expected:,}. Transfers preserve the total."
        )
    else:
        sentence += f", but the total should be {expected:,}."
    witness = Witness(operations=tuple(sorted({row, other})), sentence=sentence, minimal=True)
    return Anomaly(
        name="wrong total", everyday="read skew or lost update", witness=witness, count=len(wrong_rows)
    )


def _find_negative_balance(history: History, balances: _Balances) -> Anomaly | None:
    if history.metadata.allows_negative_balances:
        return None
    negative = [
        (row, account, amount)
        for row, value in balances.items()
        for account, amount in value.items()
        if isinstance(amount, int | Decimal) and amount < 0
    ]
    if not negative:
        return None
    row, account, amount = negative[0]
    reader = format_transaction(history, row)
    sentence = f"{reader} read a balance of {amount:,} in account {format_value(account)}."
    witness = Witness(operations=(row,), sentence=sentence, minimal=True)
    if history.is_from_jepsen:
        option = format_option("consistency", "constant-total")
        witness = replace(witness, details=(f"if the test has :negative-balances?, use only {option}",))
    return Anomaly(
        name="negative balance", everyday="overdrawn", witness=witness, key=account, count=len(negative)
    )
