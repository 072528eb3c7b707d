"""What an oracle returns for a concurrent run whose results it does not allow."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

from dscheck.common.verdict import Verdict
from dscheck.consistency.level_result import Anomaly, LevelResult, Witness
from dscheck.consistency.verification import Verification
from dscheck.histories.python_objects import to_history
from dscheck.testing.concurrency.checking.history_records import to_history_record
from dscheck.testing.concurrency.checking.linearization import Criterion
from dscheck.testing.concurrency.checking.symptoms import Symptom
from dscheck.testing.concurrency.execution.instances import create_instance
from dscheck.testing.concurrency.execution.subject import Subject
from dscheck.testing.concurrency.objects.operations import ENTER, EXIT, CallRecord, Program
from dscheck.testing.scheduling.executed_lines import ExecutedLine


@dataclass(frozen=True)
class Violation:
    symptoms: Sequence[Symptom]
    """All that is wrong in the run. There is at least one."""
    remarks: Sequence[str] = ()
    """Paragraphs that explain it."""
    dead_ends: Sequence[Sequence[CallRecord]] = ()
    confirm: Callable[[], None] = lambda: None
    """Raises VariationsFound or NondeterminismError if the results vary anyway. This takes further runs."""
    verification: Verification | None = None
    """The result of `verify`, if a specification has rejected the run."""
    headline: str = ""
    """What the object does wrong, if that is not a breach of the criterion."""


@dataclass(frozen=True)
class FailedRun:
    program: Program
    operations: Sequence[CallRecord]
    lines: Sequence[ExecutedLine]
    violation: Violation

    @property
    def has_impossible_switch(self) -> bool:
        return any(line.follows_impossible_switch for line in self.lines)


Oracle = Callable[[Sequence[CallRecord]], Violation | None]


def build_verification(
    subject: Subject, operations: Sequence[CallRecord], criterion: Criterion, explanation: str, headline: str
) -> Verification:
    name = criterion.value.replace(" ", "-")
    anomaly = Anomaly(
        name="internal error" if headline else f"not {criterion.value}",
        everyday=headline or "no sequential order matches the results",
        witness=Witness(
            operations=tuple(range(len(operations))),
            sentence=headline or "no sequential order of the calls gives these results",
            details=(explanation,),
        ),
    )
    level_result = LevelResult(
        level=name,
        verdict=Verdict.VIOLATED,
        covered=f"{len(operations)} operations",
        algorithm="all sequential orders, replayed on the object",
        anomalies=(anomaly,),
    )
    instance = create_instance(subject)
    records = [to_history_record(instance, operation, timed=True).fields for operation in operations]
    for operation, record in zip(operations, records, strict=True):
        if operation.error is not None:
            record |= {"return": operation.completed, "result": type(operation.error).__name__}
        elif isinstance(record.get("result"), str) and not isinstance(operation.result, str):
            record["result"] = operation.outcome_text.removeprefix("returned ")  # it has only the repr
        record["f"] = {ENTER: "with", EXIT: "end of with"}.get(record["f"], record["f"])
    class_name = type(instance).__name__
    history = replace(to_history(records), name=class_name)
    return Verification(
        history=history, datatype=class_name, requested_levels=(name,), level_results=(level_result,)
    )


def add_detail(verification: Verification, text: str) -> Verification:
    def extend(anomaly: Anomaly) -> Anomaly:
        return replace(anomaly, witness=replace(anomaly.witness, details=(*anomaly.witness.details, text)))

    results = (
        replace(result, anomalies=tuple(map(extend, result.anomalies)))
        for result in verification.level_results
    )
    return replace(verification, level_results=tuple(results))
