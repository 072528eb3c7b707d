"""`Proof`: the verdict and statistics of `prove`, with a counterexample to induction if there is one."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import asdict, astuple, dataclass
from typing import Annotated, Any, Final

from dscheck._compat import aliases
from dscheck.checker.search.outcome import ModelOutcome
from dscheck.checker.search.proof import terminal
from dscheck.checker.search.proof.bounded_search import BaseCaseStats
from dscheck.checker.search.request import PROPERTIES
from dscheck.checker.traces.finding import Finding
from dscheck.checker.traces.trace import Trace, TraceMessage
from dscheck.common.options import (
    MEMORY,
    STRICT,
    TIME,
    Option,
    require_positive,
)
from dscheck.common.stored import PROOF
from dscheck.common.text import Line

SCHEMA: Final = PROOF.schema
"""The version of the `Proof.to_json` format. A change that would mislead old readers needs a new one."""


DEFAULT_SEARCH_STATES: Final = 20_000
"""The size of the base-case search. This takes a second or two."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ProofRequest:
    """The arguments of `prove` that determine the result. None means no limit."""

    k: Annotated[int, Option("Proof", "integer", "Depth of k-induction.")] = 1
    houdini: Annotated[
        bool,
        Option("Proof", "flag", "Drop lemmas that are not inductive, and try again with the rest (Houdini)."),
    ] = False
    properties: Annotated[
        tuple[str, ...] | None, PROPERTIES._replace(help="Prove only this @always property; repeatable.")
    ] = None
    time: Annotated[float | None, TIME] = None
    memory: Annotated[int | None, MEMORY] = None
    search: Annotated[
        int,
        Option(
            "Proof", "integer", "Before the inductive step, check the invariants in up to N reachable states."
        ),
    ] = DEFAULT_SEARCH_STATES
    strict: Annotated[bool, STRICT] = False

    def __post_init__(self) -> None:
        require_positive(self, "k", "search", "time", "memory")


@dataclass(frozen=True, slots=True)
class Cti:
    """A counterexample to induction: states that satisfy all invariants, and a step that violates one."""

    finding: Finding
    """The violation after the last step, or its exception."""
    trace: Trace
    """It starts in a state that need not be reachable."""
    in_flight: tuple[TraceMessage, ...]
    """The messages in flight before the first step."""
    label: str
    """The last step."""

    def to_json(self) -> dict[str, Any]:
        """Return the counterexample as JSON-compatible data."""
        return {
            "finding": self.finding.to_json(),
            "trace": self.trace.to_json(),
            "in_flight": [list(astuple(message)) for message in self.in_flight],
            "step": self.label,
        }


@dataclass(frozen=True, slots=True)
class ProofStats:
    """The size and progress of a proof."""

    footprints: int
    """Runs of the model's methods. Each covers all states that agree on what it read."""
    rules: int
    """The steps among them that may violate an invariant."""
    checked: int
    """The rules that were shown to preserve all invariants; all of them if the proof succeeded."""
    slots: int
    """Slots with more than one possible value."""
    values: int
    """The total number of possible values of these slots."""


@aliases.fields(
    {"unseen": "unchecked_properties", "gap": "cti", "reach": "base_case", "questions": "solver_queries"}
)
@dataclass(frozen=True, kw_only=True, repr=False)
class Proof(ModelOutcome):
    """The outcome of `prove`.

    `stop` is proved, gap (there is a `cti`), violation, domains, time, memory, interrupted, or Z3's reason
    for giving up.
    """

    request: ProofRequest

    properties: tuple[str, ...]
    """The @always properties to prove."""
    lemmas: tuple[str, ...]
    """The @lemma methods that were assumed and proved together with them."""
    dropped: tuple[str, ...]
    """Lemmas that Houdini removed because they are not inductive."""
    unchecked_properties: tuple[tuple[str, str], ...]
    """(name, kind) of the model's other properties, which the proof does not cover."""
    is_bounded: bool
    """Whether a @bound limits what is proved."""
    is_closed: bool
    """Whether no step leaves the domains. If not, the proof covers only the values of the base case."""

    cti: Cti | None
    """The counterexample to induction, if there is one."""
    base_case: BaseCaseStats | None
    """The extent of the base-case search; None if it was aborted."""

    covered: ProofStats
    solver_queries: int
    """The number of calls to Z3."""

    @property
    def warnings(self) -> tuple[str, ...]:
        return tuple(terminal.format_warnings(self))

    @property
    def evidence(self) -> tuple[Finding | None, Trace | None]:
        return super().evidence if self.cti is None else (self.cti.finding, self.cti.trace)

    def sentence(self) -> str:
        return terminal.format_headline(self)

    def summary_rows(self) -> Iterator[tuple[str, str]]:
        return terminal.format_summary(self)

    def account_rows(self) -> Iterator[tuple[str, str]]:
        """Yield the assumptions only: `summary_rows` has the rest."""
        return (row for row in super().account_rows() if row[0] == "assumed")

    def summary_lines(self) -> Iterator[str]:
        yield from super().summary_lines()
        if self.cti is not None and self.cti.in_flight:
            yield f"in flight before the first step: {', '.join(map(str, self.cti.in_flight))}"

    def _format_evidence(self) -> Iterator[Line]:
        return super()._format_evidence() if self.cti is None else terminal.format_cti(self.cti)

    def to_json(self) -> dict[str, Any]:
        """Return the proof as JSON-compatible data, as described in docs/reference/proof-json.md."""
        return {
            **self._header_json(SCHEMA),
            "properties": list(self.properties),
            "lemmas": list(self.lemmas),
            "dropped": list(self.dropped),
            "unseen": dict(self.unchecked_properties),
            "is_bounded": self.is_bounded,
            "is_closed": self.is_closed,
            "gap": None if self.cti is None else self.cti.to_json(),
            **self._evidence_json(),
            "reach": None if self.base_case is None else asdict(self.base_case),
            "covered": asdict(self.covered),
            "cost": {
                "seconds": round(self.seconds, 3),
                "python_calls": self.python_calls,
                "questions": self.solver_queries,
                "audited": self.audited,
            },
        }
