"""The common base of `Result` and `Proof`, which builds the parts of the report that both share."""

from __future__ import annotations

import inspect
from abc import abstractmethod
from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass, field, replace
from typing import TYPE_CHECKING, Any, Final

from dscheck.common.account import Account
from dscheck.common.outcome import Outcome
from dscheck.common.report.text import render_lines
from dscheck.common.report.tree import Block, Fact, Facts, Figure, Preformatted, Report
from dscheck.common.stored import Format
from dscheck.common.text import Line, escape_unprintable
from dscheck.common.verdict import Verdict

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.traces.finding import Finding
    from dscheck.checker.traces.trace import Trace

_HEADER_PIXELS: Final = 260
_STEP_PIXELS: Final = 42
"""Approximate heights on the HTML page."""


@dataclass(frozen=True, slots=True)
class Origin:
    """The location of a model class, so that a saved result can be replayed."""

    name: str
    module: str
    file: str | None


def find_origin(model: type[Model]) -> Origin:
    try:
        file = inspect.getsourcefile(model)
    except TypeError, OSError:  # defined at a prompt or in a notebook
        file = None
    return Origin(model.__qualname__, model.__module__, file)


@dataclass(frozen=True, kw_only=True, repr=False)
class ModelOutcome(Outcome):
    """A verdict on one model instance, with its counterexample if there is one."""

    verdict: Verdict
    origin: Origin
    params: Mapping[str, Any]
    request: Any
    """The arguments that determine the outcome."""
    stop: str
    """The reason why the check stopped."""
    finding: Finding | None
    """The violation, if there is one."""
    trace: Trace | None
    """A run that leads to the violation."""

    python_calls: int
    """The number of times that the model's methods ran to record what they read and wrote."""
    audited: int
    """The number of these runs that were repeated, to detect methods that depend on more than the state."""
    seconds: float
    account: Account = field(default_factory=Account)
    """The coverage, omissions and assumptions behind the verdict."""
    notes: tuple[str, ...] = ()
    """Remarks that help with a result that is no pass, such as a variable that kept growing."""
    shows_states: bool = False
    """Whether the report is verbose, and so has the full first and last state of the trace."""
    folds_rounds: bool = False
    """Whether the report folds the repeated rounds of a long trace."""

    def __post_init__(self) -> None:
        """Downgrade "holds" to "undecided" if the account does not support it."""
        if self.verdict is Verdict.HOLDS:
            object.__setattr__(self, "verdict", self.account.verdict(complete=True))

    @property
    def model(self) -> str:
        """The name of the model's class."""
        return self.origin.name

    @property
    def evidence(self) -> tuple[Finding | None, Trace | None]:
        """The finding and trace to render."""
        return self.finding, self.trace

    @abstractmethod
    def summary_rows(self, *, verbose: bool = False) -> Iterator[tuple[str, str]]:
        """Yield the statistics as (label, text) rows; `verbose` adds those of the checker's own work."""

    def account_rows(self) -> Iterator[tuple[str, str]]:
        """Yield the rows of the account, except "checked", which `summary_rows` covers.

        A violation gets none, since it stands whatever else was left out.
        """
        if self.finding is None:
            yield from ((title, text) for title, text in self.account.rows() if title != "checked")

    def summary_lines(self) -> Iterator[str]:
        """Yield the parameters, statistics and account as plain lines."""
        if self.params:
            yield self._format_parameters()
        yield from (f"{title} {text}" for title, text in (*self.summary_rows(), *self.account_rows()))

    def report(self, *, verbose: bool = False) -> Report:
        """Return the report. `verbose` adds whole states, all failing guards, and internal statistics."""
        if verbose and not self.shows_states:
            return replace(self, shows_states=True).report()
        facts = [Fact(title, text) for title, text in self.summary_rows(verbose=self.shows_states)]
        facts += [Fact(title, text, "note") for title, text in self.account_rows()]
        facts += self._describe_notices()
        facts += [Fact("note", text, "warning") for text in self.notes]
        rows, details = Facts([*facts, *self._describe_finding()]), list(self._build_details())
        finding, _ = self.evidence
        blocks = [rows, *details] if finding is None else [details[0], rows, *details[1:]]
        return Report(self.sentence(), self.verdict, blocks, subtitle=self._format_parameters())

    def lines(self, *, verbose: bool = False) -> Iterator[Line]:
        return render_lines(self.report(verbose=verbose))

    def _describe_finding(self) -> list[Fact]:
        """Return the rows that a bug report needs besides the trace."""
        if self.finding is None:
            return []
        from dscheck.checker.traces.terminal import list_facts

        return list_facts(self.finding)

    def _format_parameters(self) -> str:
        return ", ".join(f"{name} {escape_unprintable(str(value))}" for name, value in self.params.items())

    def _build_details(self) -> Iterator[Block]:
        """Yield the evidence, and then any further blocks of the report."""
        lines = []
        if self.trace is not None:
            from dscheck.checker.traces.terminal import format_counterexample

            lines = format_counterexample(
                self.trace, self.finding, shows_states=self.shows_states, folds_rounds=self.folds_rounds
            )
        yield Figure(self._draw_evidence, fallback=[Preformatted(lines)])

    def _draw_evidence(self) -> str:
        from dscheck.checker.traces.pictures.page import render_evidence  # slow to import, and seldom needed

        finding, trace = self.evidence
        return render_evidence(trace, finding, shows_states=self.shows_states, folds_rounds=self.folds_rounds)

    def to_html(self) -> str:
        from dscheck.checker.traces.pictures.page import render_trace_page

        _, trace = self.evidence
        return render_trace_page(self.report(), trace)

    def _height(self) -> int:
        _, trace = self.evidence
        return _HEADER_PIXELS + _STEP_PIXELS * (len(trace.steps) if trace is not None else 0)

    def _header_json(self, format: Format) -> dict[str, Any]:
        return {
            **format.header(self.verdict, self.list_notices()),
            "exit_code": self.exit_code,
            "model": {**asdict(self.origin), "params": dict(self.params)},
            "request": asdict(self.request),
            "sentence": self.sentence(),
            "account": self.account.to_json(),
            "notes": list(self.notes),
            "stop": self.stop,
        }

    def _evidence_json(self) -> dict[str, Any]:
        return {
            "finding": None if self.finding is None else self.finding.to_json(),
            "trace": None if self.trace is None else self.trace.to_json(),
        }
