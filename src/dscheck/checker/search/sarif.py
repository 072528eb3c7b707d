"""Export of a result as SARIF 2.1.0 (OASIS 2020), which code hosts show at the property's source line.

SARIF's own "results" are called entries here. The steps of a counterexample become a code flow.
"""

import json
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import quote

from dscheck.checker.traces.finding import Location
from dscheck.checker.traces.terminal import list_facts, list_folds
from dscheck.common.files import make_relative
from dscheck.common.verdict import Verdict
from dscheck.common.version import version

if TYPE_CHECKING:
    from dscheck.checker.search.result import Result
    from dscheck.checker.traces.trace import Trace
    from dscheck.common.notices import Notice

_SCHEMA: Final = "https://json.schemastore.org/sarif-2.1.0.json"


def render_sarif(result: Result) -> str:
    """Return the file's text: a rule per property, and an entry per violation or notice."""
    is_valid = all(violation.verdict is not Verdict.INVALID for violation in result.violations)
    invocation: dict[str, Any] = {"executionSuccessful": is_valid}
    if result.invocation is not None:
        invocation["commandLine"] = str(result.invocation)
    run = {
        "tool": {
            "driver": {
                "name": "dscheck",
                "version": version(),
                "rules": [{"id": checked.name, "name": checked.kind} for checked in result.properties],
            }
        },
        "results": [
            *map(_build_violation_entry, result.violations),
            *(_build_notice_entry(result, notice) for notice in result.list_notices()),
        ],
        "invocations": [invocation],
        "properties": {"account": result.total_account.to_json()},
    }
    return json.dumps({"$schema": _SCHEMA, "version": "2.1.0", "runs": [run]}, indent=1) + "\n"


def _build_notice_entry(result: Result, notice: Notice) -> dict[str, Any]:
    """A notice is at the line of its property, if it has one."""
    places = {checked.name: Location(checked.file, checked.line) for checked in result.properties}
    return {
        "ruleId": notice.part or notice.kind,
        "level": "note" if notice.part and result.verdict is not Verdict.UNDECIDED else "warning",
        "message": {"text": str(notice)},
        "locations": [{"physicalLocation": _locate(result, places.get(notice.part))}],
    }


def _build_violation_entry(result: Result) -> dict[str, Any]:
    finding = result.finding
    assert finding is not None
    entry: dict[str, Any] = {
        "ruleId": finding.name,
        "level": "error",
        "message": {"text": result.sentence()},
        "locations": [{"physicalLocation": _locate(result, finding.location)}],
    }
    if result.trace is not None:
        flow: dict[str, Any] = {
            "threadFlows": [{"locations": _list_steps(result, result.trace, finding.location)}]
        }
        if finding.fairness is not None:
            flow["message"] = {
                "text": "\n".join(f"{fact.label}: {fact.text}" for fact in list_facts(finding))
            }
        entry["codeFlows"] = [flow] if result.trace.steps else []
    return entry


def _list_steps(result: Result, trace: Trace, fallback: Location | None) -> list[dict[str, Any]]:
    """Return all steps. The repeated rounds of a long trace are "unimportant", so a viewer may hide them.

    GitHub refuses the file if a step has no place. So one without code, such as a crash, is at `fallback`.
    """
    steps: list[dict[str, Any]] = []
    for step in trace.steps:
        place = (step.source[-1].location if step.source else None) or step.location or fallback
        steps.append(
            {"location": {"physicalLocation": _locate(result, place), "message": {"text": step.label}}}
        )
    for fold in list_folds(trace):
        for entry in steps[fold.first - 1 : fold.last]:
            entry["importance"] = "unimportant"
    return steps


def _locate(result: Result, place: tuple[str, int] | None) -> dict[str, Any]:
    file, line = place or (result.origin.file or result.origin.module, 1)
    return {"artifactLocation": {"uri": quote(make_relative(file))}, "region": {"startLine": line}}
