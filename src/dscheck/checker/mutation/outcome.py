"""`Mutation` and `Mutant`: one change of a model, and the result of checking it."""

from dataclasses import asdict, dataclass, fields
from typing import Any, Final, Literal

from dscheck.checker.traces.trace import Trace

Status = Literal["caught", "raises", "loops", "unchanged", "survived", "undecided"]
"""What became of a mutant:

caught      a property fails
raises      the model raises an exception
loops       a step does not end
unchanged   it has the same runs as the original
survived    no property fails, although its runs differ; or it makes a variable volatile, and no crash can
            happen with the model's parameters
undecided   a limit ended the search, or its runs could not be compared
"""
PROGRESS: Final = "progress"
"""What catches a mutant in which a process is stuck."""
OPEN: Final = ("survived", "undecided")
"""The statuses that the user must resolve, by a better model or with a `# survives:` comment in it."""


@dataclass(frozen=True, kw_only=True)
class Mutation:
    """One change of a model's source."""

    file: str
    line: int
    scope: str
    """The function or class that contains it: `Lock.write`."""
    operator: str
    """The kind of change.

    `guard` drops a condition, `comparison` negates a comparison, and `bound` makes an off-by-one error.
    `assignment`, `send` and `call` drop such a statement, or one of its targets. `volatile` lets a crash
    reset a variable.
    """
    description: str
    """The change, unique within its scope: "without `s.done = True`"."""
    reason: str = ""
    """The reason that a `# survives:` comment gives for accepting it."""
    comment_line: int | None = None
    """The line of that comment."""

    @property
    def key(self) -> str:
        """A name that edits of other lines, comments and formatting do not change."""
        return f"{self.scope}: {self.description}"


@dataclass(frozen=True, kw_only=True)
class Mutant:
    """The result of checking a model with one mutation."""

    mutation: Mutation
    status: Status
    explanation: str
    """The status in words."""
    caught_by: str = ""
    """The property that fails first, "deadlock" or "progress"."""
    steps: int | None = None
    """The length of the run to the violation or the exception; None if there is no such run."""
    states: int | None = None
    """The states found; None if there was no search to the end or to a limit."""
    more: bool | None = None
    """Whether the mutant has a run that the original lacks; None if that is unknown."""
    fewer: bool | None = None
    """Whether the original has a run that the mutant lacks; None if that is unknown."""
    trace: Trace | None = None
    """A shortest run that only the mutant has, if no property fails."""
    contrast: str = ""
    """How the last step of `trace` differs from the original's."""
    lost_trace: Trace | None = None
    """A shortest run of the original to a state that the mutant never reaches.

    If there is no such state, it is a run of the original that the mutant lacks.
    """
    lost_state: tuple[str, ...] = ()
    """Statements about that state, such as "s1.term is 2", that no state of the mutant satisfies together."""

    @property
    def is_accepted(self) -> bool:
        """Whether it survived or is undecided, and a comment gives a reason."""
        return self.status in OPEN and bool(self.mutation.reason)

    def to_json(self) -> dict[str, Any]:
        """Return the mutant as JSON-compatible data."""
        own = {field.name: getattr(self, field.name) for field in fields(self) if field.name != "mutation"}
        return {
            **asdict(self.mutation),
            **own,
            "accepted": self.is_accepted,
            "trace": None if self.trace is None else self.trace.to_json(),
            "lost_trace": None if self.lost_trace is None else self.lost_trace.to_json(),
            "lost_state": list(self.lost_state),
        }
