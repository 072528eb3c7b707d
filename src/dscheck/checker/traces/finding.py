"""Findings: a violated property or an exception of the model, with its explanation."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import asdict, dataclass
from typing import Any

from dscheck._compat import aliases

Bindings = tuple[tuple[str, str], ...]
"""Names with their formatted values."""


@dataclass(frozen=True, slots=True)
class Reason:
    """A subexpression that decides a property, with the values in it."""

    condition: str
    """Its source: ``not (a.role == b.role == "leader" and a.term == b.term)``."""
    values: Bindings = ()
    """The values of its operands in this state, loop variables first."""


@dataclass(frozen=True, slots=True)
class Failure:
    """An exception that the model raised."""

    kind: str
    """``ZeroDivisionError``."""
    error: str
    """``ZeroDivisionError: division by zero``."""
    where: str = ""
    """File, line and function in the model."""
    line: str = ""
    """The source text of that line."""


@aliases.attributes({"whom": "arguments_text"})
@dataclass(frozen=True, slots=True)
class Finding:
    """A violated property, or an exception of the model."""

    kind: str
    """The property's decorator (always, lemma, ...), initial, deadlock, or fault for an exception."""
    name: str
    """The property, the method that raised, or "deadlock"."""
    arguments: Bindings = ()
    """The arguments for which the property failed."""
    reasons: tuple[Reason, ...] = ()
    failure: Failure | None = None

    @property
    def arguments_text(self) -> str:
        """The arguments as `a = s1, b = s2`; empty if there are none."""
        return ", ".join(f"{name} = {value}" for name, value in self.arguments)

    def to_json(self) -> dict[str, Any]:
        """Return the finding as JSON-compatible data."""
        return {
            "kind": self.kind,
            "name": str(self.name),
            "arguments": dict(self.arguments),
            "reasons": [{"condition": r.condition, "values": dict(r.values)} for r in self.reasons],
            "failure": asdict(self.failure) if self.failure else None,
        }

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Finding:
        """Read the output of `to_json`."""
        return cls(
            kind=data["kind"],
            name=data["name"],
            arguments=tuple(data["arguments"].items()),
            reasons=tuple(Reason(r["condition"], tuple(r["values"].items())) for r in data["reasons"]),
            failure=Failure(**data["failure"]) if data["failure"] else None,
        )
