"""Export of a result as SARIF 2.1.0 (OASIS 2020), which code hosts show at the property's source line."""

from __future__ import annotations

import json
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import quote

from dscheck.common.verdict import Verdict

if TYPE_CHECKING:
    from dscheck.checker.search.diagnostics.properties import CheckedProperty
    from dscheck.checker.search.result import Result

_SCHEMA: Final = "https://json.schemastore.org/sarif-2.1.0.json"
_LEVELS: Final = {Verdict.VIOLATED: "error", Verdict.INVALID: "error", Verdict.UNDECIDED: "warning"}


def render_sarif(result: Result) -> str:
    """Return the file's text: a rule per property, and a result per violation or undecided property."""
    run = {
        "tool": {
            "driver": {
                "name": "dscheck",
                "version": result.to_json()["dscheck"],
                "rules": [{"id": checked.name, "name": checked.kind} for checked in result.properties],
            }
        },
        "results": _build_results(result),
        "invocations": [{"executionSuccessful": result.verdict is not Verdict.INVALID}],
        "properties": {"account": result.account.to_json()},
    }
    return json.dumps({"$schema": _SCHEMA, "version": "2.1.0", "runs": [run]}, indent=1) + "\n"


def _build_results(result: Result) -> list[dict[str, Any]]:
    """Return an entry for each undecided property, and one for any other verdict than "holds"."""
    undecided = [
        {
            "ruleId": checked.name,
            "level": "warning" if result.verdict is Verdict.UNDECIDED else "note",
            "message": {"text": f"{checked.name} is undecided: {result.undecided[checked.name]}"},
            "locations": [{"physicalLocation": _locate(result, checked)}],
        }
        for checked in result.properties
        if checked.name in result.undecided
    ]
    is_explained = bool(undecided) and result.finding is None
    return (
        [_build_verdict_entry(result), *undecided]
        if result.verdict in _LEVELS and not is_explained
        else undecided
    )


def _build_verdict_entry(result: Result) -> dict[str, Any]:
    finding = result.finding
    violated = [p for p in result.properties if finding is not None and p.name == finding.name]
    entry: dict[str, Any] = {
        "ruleId": finding.name if finding is not None else "undecided",
        "level": _LEVELS[result.verdict],
        "message": {"text": result.sentence()},
        "locations": [{"physicalLocation": _locate(result, violated[0] if violated else None)}],
    }
    if result.trace is not None:
        steps = [{"location": {"message": {"text": step.label}}} for step in result.trace.steps]
        entry["codeFlows"] = [{"threadFlows": [{"locations": steps}]}] if steps else []
    return entry


def _locate(result: Result, checked: CheckedProperty | None) -> dict[str, Any]:
    """Return the location of a property or, without one, the model's file."""
    file = checked.file if checked is not None else result.origin.file or result.origin.module
    location: dict[str, Any] = {"artifactLocation": {"uri": quote(make_relative(file))}}
    if checked is not None:
        location["region"] = {"startLine": checked.line}
    return location


def make_relative(file: str) -> str:
    """Return the path relative to the working directory if it is inside it, as code hosts expect."""
    path = Path(file)
    return path.relative_to(Path.cwd()).as_posix() if path.is_relative_to(Path.cwd()) else path.as_posix()
