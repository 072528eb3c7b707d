"""The results for violations that were found while a history was being recorded.

`record` and `simulate` can see faults that no check of the operations would show, such as a node that exits
by itself. They note these in the history's header. Each becomes a violated level, so that a later `verify` of
the file has the same verdict.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from dscheck.common.account import Account, Doubt
from dscheck.common.formatting import plural
from dscheck.common.option_names import format_option
from dscheck.common.verdict import Verdict
from dscheck.consistency.level_result import Anomaly, LevelResult, Witness, undecided_if_violated
from dscheck.consistency.type_interface.registry import get_data_type
from dscheck.histories.assertion_names import ASSERTIONS
from dscheck.histories.history import OK, Finding, History, NodeFailure
from dscheck.histories.setup_doubts import find_setup_doubt
from dscheck.histories.values import NIL

CRASH_FREE: Final = "crash-free"
"""The level at which no node exits by itself.

It is listed only if violated, and then decides the verdict whichever levels were requested.
"""
VALID_RESULTS: Final = "valid-results"
"""The level at which each result is possible under some consistency level, however weak."""
_MAX_SHOWN_UPDATES: Final = 19


def report_run(history: History, datatype: str, account: Account) -> list[LevelResult]:
    """Return a result for each finding, and one for all failed nodes."""
    seen: list[tuple[LevelResult, Sequence[Finding | NodeFailure]]] = [
        (_report_finding(history, datatype, finding), [finding]) for finding in history.metadata.findings
    ]
    if failures := history.metadata.node_failures:
        seen.append((_report_node_failures(failures), failures))
    doubt = find_setup_doubt(account)
    return [_question(result, events, doubt) if doubt else result for result, events in seen]


def _question(result: LevelResult, events: Sequence[Finding | NodeFailure], doubt: Doubt) -> LevelResult:
    seen = "; ".join(event.sentence.partition("\n")[0] for event in events)
    question = f"{seen}, but {doubt.reason}"
    remedy = f"with {format_option('accept', doubt.name)}, the failure is reported in full, as a violation"
    undecided = undecided_if_violated(result, f"{question}; {remedy}")
    return replace(undecided, question=question, question_remedy=remedy)


def _report_finding(history: History, datatype: str, finding: Finding) -> LevelResult:
    if finding.level == VALID_RESULTS:
        witness = _build_witness(history, datatype, finding.sentence)
        anomaly = Anomaly(name=f"not {VALID_RESULTS}", everyday="wrong result", witness=witness)
    else:
        sentence, *details = finding.sentence.split("\n")
        witness = Witness(operations=(), sentence=sentence, details=tuple(details))
        everyday = "failed assertion" if finding.level == ASSERTIONS else "finding"
        anomaly = Anomaly(name=finding.level, everyday=everyday, witness=witness)
    return LevelResult(
        level=finding.level,
        verdict=Verdict.VIOLATED,
        covered="the run ended at the first finding",
        algorithm="checks by the clients during the run",
        anomalies=(anomaly,),
    )


def _build_witness(history: History, datatype: str, sentence: str) -> Witness:
    """Return the operation with the impossible result, and the updates that limit it.

    The run ends at such a result, so that operation is the last to complete. If a counter reads 5 after three
    increments, for example, the witness is the read and the increments.
    """
    completed = np.flatnonzero(history.outcome == OK)
    if not len(completed):
        return Witness(operations=(), sentence=sentence)
    last = int(completed[history.returned[completed].argmax()])
    # An operation without a key may depend on the updates of all keys.
    is_related = (history.key == history.key[last]) | (history.key[last] == NIL)
    updates = np.flatnonzero(history.calls(*get_data_type(datatype).limiting_updates) & is_related).tolist()
    if len(updates) > _MAX_SHOWN_UPDATES:
        details = (f"the {plural(len(updates), 'update')} are not shown",)
        return Witness(operations=(last,), sentence=sentence, details=details, impossible=(last,))
    return Witness(operations=tuple(sorted({*updates, last})), sentence=sentence, impossible=(last,))


def _report_node_failures(failures: Sequence[NodeFailure]) -> LevelResult:
    """Return the result for the nodes of a recorded run that exited by themselves, or did not come back."""
    first, *others = failures
    log = [f"log: {line}" for line in first.log.splitlines()] or ["its log is empty"]
    details = (*log, *(other.sentence for other in others))
    witness = Witness(operations=(), sentence=first.sentence, details=details)
    return LevelResult(
        level=CRASH_FREE,
        verdict=Verdict.VIOLATED,
        covered=f"{plural(len(failures), 'node')} failed",
        algorithm="supervision of the servers during the run",
        anomalies=(Anomaly(name="node failure", everyday="crash", witness=witness, count=len(failures)),),
    )
