"""The result for the nodes of a recorded run that exited by themselves, or did not come back."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from dscheck.common.formatting import plural
from dscheck.common.verdict import Verdict
from dscheck.consistency.level_result import Anomaly, LevelResult, Witness
from dscheck.histories.metadata import NodeFailure

CRASH_FREE: Final = "crash-free"
"""It is listed among the levels only if it is violated, and then always decides the verdict."""


def report_node_failures(failures: Sequence[NodeFailure]) -> LevelResult:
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
