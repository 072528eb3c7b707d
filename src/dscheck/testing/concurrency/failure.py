"""The failure of a concurrency test: its first outcome in full, the others briefly, and how to go on.

Memo is not linearizable: no sequential order of the calls gives these results.
    ...

The search found 1 other outcome. `pytest -v` shows each in full.

2. square()[1] is 'miss' instead of 'hit' when square overlaps square
    client 1  square(0) returned (0, 'miss')
    client 2  square(0) returned (0, 'miss')
    @example([('square', 0)], [('square', 0)])
"""

from __future__ import annotations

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
from dscheck.testing.concurrency.search.findings import Findings

DETAILS_ATTRIBUTE: Final = "dscheck_details"
"""The attribute of a failure with the text that the pytest plugin adds under `-v`."""
_MAX_BRIEF: Final = 4
_MAX_ENTRIES: Final = 12


def build_failure(
    name: str,
    subject: Subject,
    criterion: Criterion,
    findings: Findings,
    rows: Sequence[str],
    attributes: Sequence[str],
) -> CheckFailed:
    """Return the exception for the test. This creates an instance, so the patches must be active.

    `rows` say what the search has covered and assumed. `attributes` are the members that clients read.
    """
    failures = findings.list_failures()
    first, *others = reports = [RunReport(name, criterion, finding.run) for finding in failures]
    titles = [f"{number}. {finding.outcome}" for number, finding in enumerate(failures, 1)]
    parts = [first.format_in_full()]
    if others:
        parts.append(
            f"The search found {plural(len(others), 'other outcome')}. `pytest -v` shows each in full."
        )
    brief = zip(titles[1 : _MAX_BRIEF + 1], others, strict=False)
    parts += [f"{title}\n{report.format_briefly()}" for title, report in brief]
    parts += [
        "\n".join(["The search for other outcomes:", *rows]),
        *_format_exclusion(findings, attributes),
        "\n".join(_format_acceptance(findings, _MAX_ENTRIES)),
    ]
    verification = failures[0].run.violation.verification or build_verification(
        subject, first.operations, criterion, first.explanation
    )
    failure = CheckFailed(add_detail(verification, first.interleaving), "\n\n".join(parts))
    details = [f"{title}\n\n{report.format_in_full()}" for title, report in zip(titles, reports, strict=True)]
    if len(failures) > _MAX_ENTRIES:
        details.append("\n".join(_format_acceptance(findings, len(failures))))
    setattr(failure, DETAILS_ATTRIBUTE, "\n\n".join(details[1:]))
    return failure


def _format_exclusion(findings: Findings, attributes: Sequence[str]) -> Iterator[str]:
    """Yield the advice on attributes that were read during a call, which the report shows as calls too."""
    racing = {name for finding in findings.list_failures() for pair in finding.outcome.pairs for name in pair}
    for name in attributes:
        if name in racing:
            yield (
                f"{name}() stands for a read of obj.{name}. If that is not meant to be read during a call, "
                f"name it in the decorator's exclude=, as in exclude=[{json.dumps(name)}]."
            )


def _format_acceptance(findings: Findings, limit: int) -> Iterator[str]:
    """Yield the argument `accept=`, with the test's present entries and up to `limit` new ones."""
    failures = findings.list_failures()
    if len(failures) == 1:
        yield "If this outcome does no harm, give the test's decorator this argument:"
    else:
        yield "If some outcomes do no harm, give the test's decorator this argument, with only their lines:"
    yield "    accept=["
    yield from (
        f"        {_quote(entry)},  # accepted" for entry in findings.accepted if entry in findings.matched
    )
    for number, finding in enumerate(failures[:limit], 1):
        remark = f"  # {number}" if len(failures) > 1 else ""
        yield f"        {_quote(finding.outcome)},{remark}"
    if len(failures) > limit:
        yield f"        # and {len(failures) - limit} more, which `pytest -v` lists"
    yield "    ]"


def _quote(outcome: RaceOutcome) -> str:
    return json.dumps(str(outcome), ensure_ascii=False)
