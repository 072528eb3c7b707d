"""The failure of a concurrency test. Its message fits a screen, and `pytest -v` adds each outcome in full.

Memo is not linearizable: no sequential order of the calls gives these results.
    ...

The search found 1 other outcome. `pytest -v` shows each in full, and what was searched.
If some outcomes do no harm, give the test's decorator this argument, with only their lines:
    accept=[
        "square() raises KeyError at `del self.items[old]` when square overlaps square",  # 1
        "square()[1] is 'miss' instead of 'hit' when square overlaps square",  # 2
    ]
"""

import json
from collections.abc import Iterator, Sequence
from typing import Final

from dscheck.common.formatting import plural
from dscheck.common.outcome import CheckFailed
from dscheck.testing.concurrency.checking.linearization import Criterion
from dscheck.testing.concurrency.checking.outcomes import RaceOutcome
from dscheck.testing.concurrency.checking.reporting import RunReport
from dscheck.testing.concurrency.checking.violations import add_detail, build_verification
from dscheck.testing.concurrency.execution.subject import Subject
from dscheck.testing.concurrency.search.findings import Finding, Findings

DETAILS_ATTRIBUTE: Final = "dscheck_details"
"""The attribute of a failure with the text that the pytest plugin adds under `-v`."""
_SCREEN_LINES: Final = 40
_MAX_ENTRIES: Final = 4


def build_failure(
    name: str,
    subject: Subject,
    criterion: Criterion,
    findings: Findings,
    rows: Sequence[str],
    attributes: Sequence[str],
    doubts: Sequence[str],
) -> CheckFailed:
    """Return the exception for the test. This creates an instance, so the patches must be active.

    `rows` say what the search has covered and assumed. `attributes` are the members that clients read.
    `doubts` are the names that the test accepts.
    """
    failures = findings.list_failures()
    first, *others = reports = [RunReport(name, criterion, finding.run) for finding in failures]
    hint = "`pytest -v` shows this outcome in full, and what was searched."
    if others:
        hint = f"The search found {plural(len(others), 'other outcome')}. "
        hint += "`pytest -v` shows each in full, and what was searched."
    advice = [
        hint,
        *_format_exclusion(failures[:_MAX_ENTRIES], attributes),
        *_format_acceptance(findings, doubts, _MAX_ENTRIES),
    ]
    message = "\n".join([first.format_briefly(_SCREEN_LINES - len(advice) - 1), "", *advice])
    verification = failures[0].run.violation.verification or build_verification(
        subject, first.operations, criterion, first.explanation, failures[0].run.violation.headline
    )
    failure = CheckFailed(add_detail(verification, first.interleaving), message)
    details = [
        f"{number}. {finding.outcome}\n\n{report.format_in_full()}"
        for number, (finding, report) in enumerate(zip(failures, reports, strict=True), 1)
    ]
    details.append("\n".join(["The search for other outcomes:", *rows]))
    if len(failures) > _MAX_ENTRIES:
        details += _format_exclusion(failures, attributes)
        details.append("\n".join(_format_acceptance(findings, doubts, len(failures))))
    setattr(failure, DETAILS_ATTRIBUTE, "\n\n".join(details))
    return failure


def _format_exclusion(failures: Sequence[Finding], attributes: Sequence[str]) -> Iterator[str]:
    """Yield the advice on attributes that were read during a call, which the report shows as calls too."""
    racing = {name for finding in failures for pair in finding.outcome.pairs for name in pair}
    for name in attributes:
        if name in racing:
            yield (
                f"{name}() stands for a read of obj.{name}. If that is not meant to be read during a call, "
                f"name it in the decorator's exclude=, as in exclude=[{json.dumps(name)}]."
            )


def _format_acceptance(findings: Findings, doubts: Sequence[str], limit: int) -> Iterator[str]:
    """Yield the argument `accept=`, with the test's present entries and up to `limit` new ones."""
    failures = findings.list_failures()
    if len(failures) == 1:
        yield "If this outcome does no harm, give the test's decorator this argument:"
    else:
        yield "If some outcomes do no harm, give the test's decorator this argument, with only their lines:"
    yield "    accept=["
    kept = [*doubts, *(str(entry) for entry in findings.accepted if entry in findings.matched)]
    yield from (f"        {_quote(entry)},  # accepted" for entry in kept)
    for number, finding in enumerate(failures[:limit], 1):
        remark = f"  # {number}" if len(failures) > 1 else ""
        yield f"        {_quote(finding.outcome)},{remark}"
    if len(failures) > limit:
        yield f"        # and {len(failures) - limit} more, which `pytest -v` lists"
    yield "    ]"


def _quote(entry: RaceOutcome | str) -> str:
    return json.dumps(str(entry), ensure_ascii=False)
