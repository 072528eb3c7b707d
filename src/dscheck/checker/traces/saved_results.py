"""Read and validate the counterexample in a result that `explore --json` or `prove --json` has saved."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from dscheck.checker.traces.finding import Finding
from dscheck.checker.traces.trace import Trace
from dscheck.common.errors import DscheckError
from dscheck.common.migration import migrate_result
from dscheck.common.stored import PROOF, RESULT, Format, StoredFileError

_STEP_SHAPE: Final = {
    **dict.fromkeys(("label", "kind", "name", "actor"), str),
    **{name: [[str]] for name in ("changes", "sent", "gone", "operations")},
    "message": ([str], None),
    "picks": [int],
    "chosen": [str],
    "beside": ([str], None),
    "others?": [str],
    "printed?": [str],
    "process?": str,
    "listings?": [{"name": str, "lines": ([str], None), "notes": [str]}],
}
_TRACE_SHAPE: Final = {
    **{name: [str] for name in ("free", "nodes", "budgets")},
    "start": {"*": str},
    "steps": [_STEP_SHAPE],
    "in_flight?": [[str]],
    "loop?": (int, None),
    "listings?": {"*": [str]},
    "internal?": [str],
}
SAVED_SHAPE: Final = {
    "finding?": ({"kind": str, "name": str, "arguments": {"*": str}}, None),
    "trace?": (_TRACE_SHAPE, None),
    "model?": dict,
    "verdicts?": [{"name": str, "violation": (int, None)}],
    "violations?": [dict],
    "remainder?": (dict, None),
    "request?": {"properties?": ([str], None)},
}
"""The part of a saved result that a replay uses."""
_ORIGIN_SHAPE: Final = {"model": {"name": str, "module": str, "file": (str, None), "params": dict}}
"""The fields of a saved result that identify its model."""
RESULT_SHAPE: Final = {**SAVED_SHAPE, **_ORIGIN_SHAPE}
SAVE_AGAIN_HINT: Final = "save it again with `dscheck explore MODEL --json FILE`"


class _ResultOrProof(Format):
    """A proof has its model and its counterexample in the same fields as a result."""

    def check(self, schema: object, source: object) -> None:
        (PROOF if str(schema).startswith(f"dscheck.{PROOF.name}/") else RESULT).check(schema, source)


_SAVED: Final = _ResultOrProof(RESULT.name, RESULT.description)


def read_result(file: Path) -> dict[str, Any]:
    """Read a saved result that names its model. Raises DscheckError if it is damaged."""
    return dict(migrate_result(_SAVED.read(file, RESULT_SHAPE, SAVE_AGAIN_HINT)))


def parse_result(text: str, name: str) -> dict[str, Any]:
    """As `read_result`, for the text of a file."""
    return dict(migrate_result(_SAVED.parse(text, name, RESULT_SHAPE, SAVE_AGAIN_HINT)))


def migrate_saved(saved: Mapping[str, Any], source: object, model: type | None = None) -> Mapping[str, Any]:
    """Validate a saved result, and return it in today's form, for the class of a model."""
    _SAVED.validate(saved, source, SAVED_SHAPE, SAVE_AGAIN_HINT)
    return migrate_result(saved, model)


def read_saved_trace(saved: Mapping[str, Any], source: object) -> tuple[Trace, Finding | None]:
    """Return the trace of a saved result, and its finding. A run of `dscheck step` need not have a finding.

    Raises DscheckError if the result is damaged or has no trace.
    """
    _SAVED.validate(saved, source, SAVED_SHAPE, SAVE_AGAIN_HINT)
    if saved.get("trace") is None:
        raise DscheckError(f"there is nothing to replay: {source} has no counterexample")
    try:
        trace = Trace.from_json(saved["trace"])
        finding = Finding.from_json(saved["finding"]) if saved.get("finding") else None
        _check_consistent(trace)
    except (KeyError, TypeError, ValueError, AttributeError) as error:
        raise StoredFileError(f"{source} is damaged: {SAVE_AGAIN_HINT} ({error!r})") from error
    return trace, finding


def list_saved_violations(saved: Mapping[str, Any], source: object) -> dict[str, Any]:
    """Return the results in a saved result by the name of what has failed; several after `keep_going`."""
    _SAVED.validate(saved, source, SAVED_SHAPE, SAVE_AGAIN_HINT)
    if "verdicts" in saved:
        names = {entry["violation"]: entry["name"] for entry in saved["verdicts"]}
        numbered = enumerate(saved.get("violations", ()))
        return {names[index]: violation for index, violation in numbered if index in names}
    return {saved["finding"]["name"]: saved} if saved.get("finding") else {}


def _check_consistent(trace: Trace) -> None:
    """Raise ValueError or KeyError if the parts of a trace do not fit together."""
    if trace.loop is not None and not 0 <= trace.loop <= len(trace.steps):
        raise ValueError(f"the loop starts after step {trace.loop} of {len(trace.steps)}")
    if missing := set(trace.free) - trace.start.keys():
        raise ValueError(f"the free variable {min(missing)} has no initial value")
    for step in trace.steps:
        if any(pick < 0 for pick in step.picks):
            raise ValueError(f"{step.label} has a negative pick")
        for operation in step.operations:
            str(operation)  # fails for an unknown event
