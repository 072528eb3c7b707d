"""The verdict on one simulated run.

    what happened                             verdict     phrase
    a node exited                             violated    has a node that exited
    a read of `lin-kv` was stale              violated    is not linearizable
    no call was recorded                      undecided   is undecided

The run's history goes to `verify`. `final_reads` then corrects the result for runs that ended early or had a
crash.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Final

from dscheck.common.account import Account, Doubt
from dscheck.common.verdict import Verdict
from dscheck.consistency.assertions import check_assertions
from dscheck.consistency.doubts.vacuity import measure_activity
from dscheck.consistency.interpret import Decisions
from dscheck.consistency.levels import DURABLE, list_implied
from dscheck.consistency.request import Request
from dscheck.consistency.type_interface.data_type import MinimalTest
from dscheck.consistency.type_interface.registry import get_data_type
from dscheck.consistency.verification import Verification
from dscheck.histories.assertion_names import ASSERTIONS
from dscheck.histories.history import OK
from dscheck.simulation.execution.workloads import WorkloadFactory
from dscheck.simulation.trace import Run
from dscheck.simulation.verdict.final_reads import (
    add_lost_writes,
    declare_final_reads,
    discount_unsettled,
    must_be_durable,
)
from dscheck.simulation.verdict.levels import choose_levels, read_history, verify_at_levels

INCONCLUSIVE: Final = "inconclusive-check"
"""The name of the doubt for a check that did not end."""
_NO_CALL: Final = Doubt.of_vacuity(
    "no call was recorded",
    "let the workload make its requests within `client.call`, or with `client.run`",
    name="no-call",
)
_FAILURE_PHRASES: Final = {
    "exit": "has a node that exited",
    "broken line": "has a node that broke the protocol",
    "wrong result": "has a wrong result",
    "flood": "has a node that flooded the network",
    "hang": "has a node that hung",
}


@dataclass(frozen=True, slots=True)
class RunCheck:
    verdict: Verdict
    phrase: str
    """What follows "run 17" in a sentence, such as "is not linearizable"."""
    verification: Verification | None
    """None if the run has no call."""
    signature: frozenset[str] = frozenset()
    """What identifies the violation in other runs: the names of the anomalies, or the kind of the node's
    failure. It has no keys, values or times, since those change when steps are removed."""
    doubt: Doubt | None = None
    """Why it is undecided."""
    allowed: frozenset[str] = frozenset()
    """The anomalies of the signature that no requested level forbids."""

    @property
    def is_vacuous(self) -> bool:
        """Whether it is undecided only because its calls tested nothing. Other runs can make up for it."""
        return bool(self.doubt and self.doubt.is_vacuity)

    def is_same_violation(self, other: RunCheck) -> bool:
        """Whether both runs have a forbidden anomaly in common."""
        return not (self.signature - self.allowed).isdisjoint(other.signature - other.allowed)


def check_run(
    run: Run, workload_factory: WorkloadFactory, consistency: Sequence[str] = (), seconds: float | None = None
) -> RunCheck:
    """Check a run within a time limit. Raises DscheckError if a level does not apply to the workload."""
    verification = None
    if run.has_failed_assertion:  # the run ended there, perhaps before its first call
        verification = check_assertions(read_history(run.history), Request())
    elif run.outcomes:
        history, levels = read_history(run.history), choose_levels(workload_factory, consistency)
        history = replace(history, hints={**history.hints, "one_node": run.settings.nodes == 1})
        if DURABLE in levels:
            history = declare_final_reads(history, run, workload_factory)
        verification = verify_at_levels(history, workload_factory, levels, seconds)
        # The run was stopped at a limit, or its history marks no read as final.
        if run.limit or (workload_factory.needs_settling and history.final is None):
            verification = discount_unsettled(verification)
        elif verification.verdict is not Verdict.VIOLATED and must_be_durable(run, workload_factory, levels):
            verification = add_lost_writes(verification, history, levels)
    return conclude_check(run, verification)


def conclude_check(run: Run, verification: Verification | None) -> RunCheck:
    """Combine the check of a run's history with what happened to its nodes."""
    if run.failure:
        phrase = _FAILURE_PHRASES.get(run.failure.kind, "has a node that failed")
        return RunCheck(Verdict.VIOLATED, phrase, verification, frozenset({run.failure.kind}))
    if verification is None:
        return _build_undecided(run, None, _NO_CALL)
    if verification.verdict is Verdict.VIOLATED:
        return _build_violated(verification)
    if not verification.account.obstacle and (reason := _find_vacuity(verification)):
        doubt = Doubt.of_vacuity(reason, "simulate for longer, or at a higher rate", name="too-few-calls")
        verification = replace(verification, account=verification.account + Account(untested=(doubt,)))
    if verification.verdict is Verdict.HOLDS and not run.limit:  # no option accepts a run that was cut short
        return RunCheck(verification.verdict, verification._predicate, verification)
    return _build_undecided(run, verification, _explain_undecided(verification))


def _build_violated(verification: Verification) -> RunCheck:
    violated = list(verification.filter_by_verdict(Verdict.VIOLATED))
    names = {anomaly.name for result in violated for anomaly in result.anomalies}
    phrase = verification._predicate
    requested = verification.requested_levels
    failed = tuple(result.level for result in violated if result.level in requested)
    # A data type may have plainer words than "is not linearizable", as `unique-ids` has.
    violation = get_data_type(verification.datatype).violation
    if violation and failed == requested[:1] == ("linearizable",):
        phrase = f"has {violation}"
    required = {DURABLE, *requested}.union(*map(list_implied, requested))
    forbidden = {one.name for result in violated if result.level in required for one in result.anomalies}
    allowed = frozenset(names - forbidden if forbidden else ())
    if ASSERTIONS in names:  # shrinking must keep the same assertion
        [anomaly] = verification.level_result(ASSERTIONS).anomalies
        names = names - {ASSERTIONS} | {anomaly.witness.sentence}
    return RunCheck(Verdict.VIOLATED, phrase, verification, frozenset(names or {phrase}), allowed=allowed)


def _find_vacuity(verification: Verification) -> str:
    """Return why the calls were too few to test anything, or an empty string.

    `verify` reports a history in which too many calls failed. A run must also have its data type's
    `minimal_test`: two generated ids, since one cannot be a duplicate, or a successful read after a write.
    """
    history, datatype = verification.history, verification.datatype
    minimal_test = get_data_type(datatype).minimal_test
    if minimal_test is MinimalTest.TWO_IDS and (history.outcome == OK).sum() < 2:
        return "fewer than two ids were generated"
    if minimal_test is MinimalTest.READ_AFTER_WRITE:
        activity = measure_activity(history, Decisions(datatype=datatype), lambda _: ())
        return "" if activity.is_tested or activity.has_read_after_write else "no read followed a write"
    return ""


def _explain_undecided(verification: Verification) -> Doubt:
    account = verification.account
    if verification.abort_reason:
        return Doubt(verification.abort_reason, name=INCONCLUSIVE)
    result = next((one for one in verification.level_results if one.verdict is not Verdict.HOLDS), None)
    # Other runs can make up for a level that was not tested, but not for another that is undecided.
    doubts = account.open_doubts
    if result is None or (account.obstacle and not (doubts and doubts[0].level)):
        return doubts[0] if doubts else Doubt(account.obstacle, name=INCONCLUSIVE)
    return Doubt(f"the check of {result.level} was inconclusive ({result.covered})", name=INCONCLUSIVE)


def _build_undecided(run: Run, verification: Verification | None, doubt: Doubt) -> RunCheck:
    if run.limit:
        doubt = run.limit.doubt
    elif own := run.account.open_doubts:  # such as that it did not recover
        doubt = min(own, key=lambda one: one.is_vacuity)
    elif verification and verification.datatype != ASSERTIONS:
        doubt = replace(doubt, remedy="")  # it would name options of `verify`
    return RunCheck(Verdict.UNDECIDED, "is undecided", verification, doubt=doubt)
