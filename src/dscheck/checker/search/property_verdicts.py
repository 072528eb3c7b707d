"""The verdict on a single property, as a search with `keep_going` reports it."""

from dataclasses import dataclass
from typing import Any, Final

from dscheck.common.verdict import Verdict

DEADLOCK: Final = "deadlock"
"""The name and the kind of the check for deadlocks."""
METHOD: Final = "method"
"""The kind of a step, a @bound or the like that has raised an exception."""


@dataclass(frozen=True, slots=True)
class PropertyVerdict:
    """The verdict on a property, on the absence of deadlocks, or on a method that has raised an exception."""

    name: str
    kind: str
    """The property's decorator, such as "always"; otherwise "deadlock", "stuck" or "method"."""
    verdict: Verdict
    detail: str
    """The scope of "holds", the length of a counterexample, or the reason for "undecided"."""
    violation: int | None = None
    """Its index in `Result.violations`, if it is violated or has raised an exception."""

    def to_json(self) -> dict[str, Any]:
        """Return the verdict as JSON-compatible data."""
        return {
            "name": self.name,
            "kind": self.kind,
            "verdict": self.verdict.value,
            "detail": self.detail,
            "violation": self.violation,
        }
