"""The oracle for `spec=`, which passes each concurrent run to `verify` as a history."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.consistency.verification import Verification
from dscheck.consistency.verify import verify
from dscheck.histories.python_objects import to_history
from dscheck.histories.watched_calls import with_watched
from dscheck.specifications.specification import Specification
from dscheck.testing.concurrency.checking.history_records import to_history_record
from dscheck.testing.concurrency.checking.linearization import Criterion
from dscheck.testing.concurrency.checking.symptoms import describe_rejected
from dscheck.testing.concurrency.checking.violations import Oracle, Violation
from dscheck.testing.concurrency.objects.operations import CallRecord, Program


def create_specification_oracle(
    instance: Any, specification: Specification | str, criterion: Criterion, program: Program
) -> Oracle:
    """Return an oracle that checks against a specification, whose functions are the object's methods."""
    consistency = (
        "sequentially-consistent" if criterion is Criterion.SEQUENTIALLY_CONSISTENT else "linearizable"
    )
    cache: dict[str, Verification] = {}

    def run_verify(operations: Sequence[CallRecord]) -> Verification:
        converted = [
            to_history_record(instance, operation, timed=criterion is not Criterion.SERIALIZABLE)
            for operation in operations
        ]
        if (key := repr(converted)) not in cache:
            history = to_history([record.fields for record in converted])
            # The history may reorder the records. `history.line` has each row's position in `converted`, from
            # 1.
            details = {row: converted[line - 1].details for row, line in enumerate(history.line.tolist())}
            history = with_watched(history, {row: call for row, call in details.items() if call.arguments})
            result = verify(history, model=specification, consistency=[consistency], allow_vacuous=True)
            cache[key] = result
        return cache[key]

    def check(operations: Sequence[CallRecord]) -> Violation | None:
        result = run_verify(operations)
        if result.verdict is Verdict.UNDECIDED:
            raise DscheckError(str(result))
        if result:
            return None
        # The wrong calls are a minimal set that must be indeterminate for the run to pass. Calls that
        # returned None are cleared first, since they are mostly writes.
        wrong = sorted(operations, key=lambda call: call.result is not None or call.error is not None)
        for call in list(wrong):
            rest = [other for other in wrong if other is not call]
            excused = [replace(other, was_cancelled=True) if other in rest else other for other in operations]
            if rest and run_verify(excused):
                wrong = rest
        symptoms = [describe_rejected(call, program) for call in wrong]
        return Violation(symptoms, [str(result)], verification=result)

    return check
