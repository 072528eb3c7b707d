"""Findings: a violated property or an exception of the model, with its explanation, as plain data."""

import inspect
from collections.abc import Callable, Mapping
from dataclasses import asdict, dataclass, field
from typing import TYPE_CHECKING, Any, Final, NamedTuple

if TYPE_CHECKING:
    from dscheck.checker.traces.trace import Step

Bindings = tuple[tuple[str, str], ...]
"""Names with their formatted values."""
STUCK: Final = "stuck"
"""The kind of the finding that a process can never go on."""


def name_progress(process: object) -> str:
    """Return the name of the finding that an instance of a process is stuck."""
    return f"progress of {process}"


@dataclass(frozen=True, slots=True)
class Reason:
    """A subexpression that decides a property, with the values in it."""

    condition: str
    """Its source: ``not (a.role == b.role == "leader" and a.term == b.term)``."""
    values: Bindings = ()
    """The values of its operands in this state, loop variables first."""
    is_caption: bool = field(default=False, compare=False, repr=False)
    """Whether it is a sentence that introduces the next reasons, as for an assert. JSON does not keep it."""


@dataclass(frozen=True, slots=True)
class DisabledStep:
    """A step that cannot be taken in the last state of a trace."""

    label: str
    """The step with its arguments and choices."""
    name: str
    reasons: tuple[Reason, ...]
    """What it requires: the false part of its guard, and then the conditions that make that part false."""
    location: Location | None = field(default=None, compare=False)
    """The line of that guard; None if it is built in, as for a crashed node. JSON does not keep it."""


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
    callers: tuple[tuple[str, str], ...] = field(default=(), compare=False)
    """If that line is in a helper: `where` and `line` of each call that led to it, innermost first."""

    def to_json(self) -> dict[str, str]:
        """Return the exception as JSON-compatible data, without `callers`."""
        return {"kind": self.kind, "error": self.error, "where": self.where, "line": self.line}


class Location(NamedTuple):
    file: str
    line: int


def locate(function: Callable[..., Any]) -> Location:
    """Return the first line of a method, including its decorators."""
    code = inspect.unwrap(function).__code__
    return Location(code.co_filename, code.co_firstlineno)


@dataclass(frozen=True, slots=True)
class NeglectedStep:
    """A step that is enabled in the cycle of a lasso, and never taken there."""

    label: str
    """The step with its arguments: ``commit(s1)``."""
    name: str
    strength: str
    """weak or strong: the least fairness of this step that would rule out the lasso."""
    decorator: str
    """The decorator that would declare that fairness: ``@action(fair="strong")``."""
    method: str = field(default="", compare=False, repr=False)
    """The action or handler. For a process, it may differ from `name`."""
    removes_violation: bool | None = field(default=None, compare=False)
    """Whether the property holds with that decorator; None if that was not checked."""


@dataclass(frozen=True, slots=True)
class Fairness:
    """The fairness that a liveness check assumed, and the steps that its lasso neglects.

    `weak` and `strong` have the names of the actions, handlers and faults (such as crashes) with that
    fairness.
    """

    weak: tuple[str, ...]
    strong: tuple[str, ...]
    unfair: tuple[str, ...]
    """The actions and handlers that need never happen. Faults are not listed."""
    neglected: tuple[NeglectedStep, ...] = ()

    def format_assumption(self) -> str:
        """Return, for example, `weak fairness of a, b and strong fairness of c`."""
        groups = {"weak": self.weak, "strong": self.strong}
        listed = (f"{word} fairness of {', '.join(names)}" for word, names in groups.items() if names)
        return " and ".join(listed) or "no fairness"


@dataclass(frozen=True, slots=True)
class Finding:
    """A violated property, or an exception of the model."""

    kind: str
    """The name of the violated property's decorator, such as "always", or one of these:

    * "deadlock".
    * "stuck": a process can never go on. It is the argument `process`.
    * "fault": an exception of the model. It has nothing to do with faults such as crashes.
    * "initial": the model should refine a more abstract one (@refines), which does not allow one of its
      initial states.
    """
    name: str
    """The property, the method that raised, "deadlock", or as from `name_progress`."""
    arguments: Bindings = ()
    """The arguments for which the property failed."""
    reasons: tuple[Reason, ...] = ()
    """The parts of the property that make it false, or the expression that has raised."""
    failure: Failure | None = None
    """Only for an exception."""
    location: Location | None = field(default=None, compare=False)
    """The source location of the property, of the line that raised, or for a deadlock of the false @ends."""
    fairness: Fairness | None = field(default=None, compare=False)
    """Only for a lasso."""
    disabled: tuple[DisabledStep, ...] = field(default=(), compare=False)
    """For a deadlock, or a lasso that ends in one: every action, and the handler of every waiting message.
    For a refinement: actions of the abstract model."""
    raising_step: Step | None = field(default=None, compare=False)
    """The step that raised, which is not in the trace; None if a property raised. JSON does not keep it."""
    raising_method: str = field(default="", compare=False, repr=False)
    """For an exception, `name` without the arguments. JSON does not keep it."""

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
            "reasons": _reasons_to_json(self.reasons),
            "failure": self.failure.to_json() if self.failure else None,
            "location": self.location._asdict() if self.location else None,
            "fairness": asdict(self.fairness) if self.fairness else None,
            "disabled": [
                {"label": step.label, "name": step.name, "reasons": _reasons_to_json(step.reasons)}
                for step in self.disabled
            ],
        }

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Finding:
        """Read the output of `to_json`, without `location`, `fairness` and `disabled`, which may be stale."""
        return cls(
            kind=data["kind"],
            name=data["name"],
            arguments=tuple(data["arguments"].items()),
            reasons=tuple(
                Reason(reason["condition"], tuple(reason["values"].items())) for reason in data["reasons"]
            ),
            failure=Failure(**data["failure"]) if data["failure"] else None,
        )


def _reasons_to_json(reasons: tuple[Reason, ...]) -> list[dict[str, Any]]:
    return [{"condition": reason.condition, "values": dict(reason.values)} for reason in reasons]
