"""The result of `verify`: the overall verdict, one result per level, and the witnesses."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Final

from dscheck._compat import aliases
from dscheck.common.account import Account
from dscheck.common.formatting import plural
from dscheck.common.outcome import Outcome
from dscheck.common.stored import VERIFICATION
from dscheck.common.text import Line
from dscheck.common.verdict import Verdict
from dscheck.common.version import version
from dscheck.consistency.caveats.vacuity import build_account
from dscheck.consistency.interpretation.passes import Decisions
from dscheck.consistency.level_result import (
    Anomaly,
    LevelResult,
    Witness,
    mark_unchecked,
    merge_accounts,
    undecided_if_holds,
)
from dscheck.consistency.levels import list_implied, resolve
from dscheck.consistency.reports import terminal
from dscheck.histories.accounting import list_other_warnings
from dscheck.histories.building import Builder
from dscheck.histories.history import History, NodeFailure
from dscheck.histories.sources.files import describe_progress

SCHEMA: Final = VERIFICATION.schema
"""The version of the `to_json` format. A change that would mislead old readers gets a new number."""


_FORMER_FIELDS: Final = {
    "left_out": "omitted_operations",
    "asked": "requested_levels",
    "judgements": "level_results",
    "strongest_kept": "strongest_satisfied",
    "weakest_broken": "weakest_violated",
    "cut": "abort_reason",
}
_FORMER_MEMBERS: Final = {
    "open_kept": "undecided_stronger",
    "open_broken": "undecided_weaker",
    "judgement": "level_result",
    "of": "filter_by_verdict",
}


@aliases.attributes(_FORMER_MEMBERS)
@aliases.fields(_FORMER_FIELDS)
@dataclass(frozen=True, kw_only=True, repr=False)
class Verification(Outcome):
    """The outcome of `verify`."""

    history: History = field(compare=False)
    """The history whose rows the witnesses refer to. After an out-of-core check it is only an excerpt."""
    omitted_operations: int = 0
    """The number of operations that are not in that excerpt."""
    datatype: str
    """The data type that the history was checked as: cas-register, queue, list-append, ..."""
    requested_levels: tuple[str, ...]
    """The levels that determine the verdict."""
    level_results: tuple[LevelResult, ...]
    """One per checked level, requested or not. Isolation levels are ordered strongest first."""
    strongest_satisfied: tuple[str, ...] = ()
    """The levels that hold and are not implied by another level that holds."""
    weakest_violated: tuple[str, ...] = ()
    """The violated levels that imply no other violated level."""
    seconds: float = 0.0
    remarks: tuple[str, ...] = ()
    """Notes on requested database levels that are commonly misunderstood."""
    abort_reason: str = ""
    """Why the run stopped before any level was checked; empty if it did not."""
    account: Account = field(default_factory=Account)
    """The guesses, omissions and counts of the run. By default it is derived from the history."""

    def __post_init__(self) -> None:
        """Let the account decide each level at which the checkers found no violation."""
        if failures := self.history.metadata.node_failures:
            results = [result for result in self.level_results if result.level != CRASH_FREE]
            object.__setattr__(self, "level_results", (*results, report_node_failures(failures)))
            for name in ("requested_levels", "weakest_violated"):
                object.__setattr__(self, name, tuple(dict.fromkeys((*getattr(self, name), CRASH_FREE))))
        if not self.account.exercised and not self.abort_reason:
            derived = build_account(self.history, Decisions(datatype=self.datatype)) + self.account
            object.__setattr__(self, "account", derived)
        warnings = Account(warnings=(*list_other_warnings(self.history), *self.warnings))
        object.__setattr__(self, "account", merge_accounts(self.account, self.level_results) + warnings)
        if self.account.strict and self.verdict is Verdict.VIOLATED:  # its doubts would only distract
            object.__setattr__(self, "account", replace(self.account, strict=False))
        if self.account.verdict(complete=True) is not Verdict.HOLDS:
            downgraded = tuple(
                undecided_if_holds(result, self.account.obstacle) for result in self.level_results
            )
            object.__setattr__(self, "level_results", downgraded)
            object.__setattr__(self, "strongest_satisfied", ())

    @property
    def verdict(self) -> Verdict:
        """Violated if a requested level is violated; holds only if all requested levels hold."""
        verdicts = {result.verdict for result in self.level_results if result.level in self.requested_levels}
        for worst in (Verdict.INVALID, Verdict.VIOLATED):
            if worst in verdicts:
                return worst
        return self.account.verdict(complete=verdicts == {Verdict.HOLDS})

    @property
    def warnings(self) -> tuple[str, ...]:
        """The distinct warnings of all levels."""
        return tuple(dict.fromkeys(text for result in self.level_results for text in result.warnings))

    @property
    def undecided_stronger(self) -> tuple[str, ...]:
        """The undecided levels that would change `strongest_satisfied` if they hold."""
        implied_levels = {weaker for name in self.strongest_satisfied for weaker in list_implied(name)}
        return tuple(name for name in self._list_undecided() if name not in implied_levels)

    @property
    def undecided_weaker(self) -> tuple[str, ...]:
        """The undecided levels that would change `weakest_violated` if they are violated."""
        violated = set(self.weakest_violated)
        return tuple(name for name in self._list_undecided() if not list_implied(name) & violated)

    def _list_undecided(self) -> list[str]:
        names = (result.level for result in self.filter_by_verdict(Verdict.UNDECIDED))
        return [name for name in names if name not in terminal.MEASURING_LEVELS]

    @aliases.keywords({"promise": "level"})
    def level_result(self, level: str) -> LevelResult:
        """Return the result for one level.

        Args:
            level: the level's canonical name, such as `serializable`.

        Raises:
            KeyError: the level was not checked.
        """
        for result in self.level_results:
            if result.level == level:
                return result
        raise KeyError(level)

    def filter_by_verdict(self, verdict: Verdict) -> Iterator[LevelResult]:
        """Yield the level results that have this verdict."""
        return (result for result in self.level_results if result.verdict is verdict)

    def sentence(self) -> str:
        return terminal.format_headline(self)

    def lines(self, *, verbose: bool = False) -> Iterator[Line]:
        """Yield the report for a terminal; with `verbose`, it has a table of all levels."""
        return terminal.format_report(self)

    def to_html(self) -> str:
        # imported lazily: most results are never rendered
        from dscheck.consistency.reports.page import render_page

        return render_page(self)

    def to_json(self) -> dict[str, Any]:
        """Return the result as plain data for `json.dump`; see docs/reference/verification-json.md."""
        return {
            "schema": SCHEMA,
            "dscheck": version(),
            "history": {
                "name": self.history.name,
                "format": self.history.format,
                "operations": len(self.history) + self.omitted_operations,
                "datatype": self.datatype,
            },
            "asked": list(self.requested_levels),
            "verdict": str(self.verdict),
            "exit_code": self.exit_code,
            "sentence": self.sentence(),
            "warnings": list(self.warnings),
            "account": self.account.to_json(),
            "strongest_kept": list(self.strongest_satisfied),
            "weakest_broken": list(self.weakest_violated),
            "open_kept": list(self.undecided_stronger),
            "open_broken": list(self.undecided_weaker),
            "judgements": [result.to_json() for result in self.level_results],
            "operations": {
                str(row): _encode_json(self.history.operation(row)._asdict())
                | {"line": int(self.history.line[row])}
                | ({"file": self.history.locate(row)[0]} if self.history.files else {})
                for row in self._collect_witness_rows()
            },
            "seconds": round(self.seconds, 3),
        }

    def _collect_witness_rows(self) -> list[int]:
        witnesses = (anomaly.witness for result in self.level_results for anomaly in result.anomalies)
        rows: set[int] = set()
        for witness in witnesses:
            rows.update(witness.operations, witness.order, witness.stuck)
        return sorted(rows)


def build_aborted(history: History, reason: str, consistency: Sequence[str]) -> Verification:
    """Return the undecided verification of a history for which no level was checked."""
    requested = tuple(dict.fromkeys(resolve(level)[0] for level in consistency))
    return Verification(
        history=history,
        datatype="unknown",
        requested_levels=requested,
        level_results=tuple(mark_unchecked(level, reason) for level in requested),
        abort_reason=reason,
    )


def build_unread(paths: Iterable[Path], reason: str, consistency: Sequence[str]) -> Verification:
    """Return the undecided verification of files that were not read to the end."""
    empty = Builder(", ".join(path.name for path in paths), format="nothing").build()
    return build_aborted(empty, f"{reason} when {describe_progress()}", consistency)


def _encode_json(value: Any) -> Any:
    """Convert a value for JSON: maps with non-string keys become lists of pairs, and sets become lists."""
    if isinstance(value, dict):
        if all(isinstance(key, str) for key in value):
            return {key: _encode_json(entry) for key, entry in value.items()}
        return [[_encode_json(key), _encode_json(entry)] for key, entry in value.items()]
    if isinstance(value, frozenset):
        return sorted((_encode_json(item) for item in value), key=repr)
    if isinstance(value, tuple):
        return [_encode_json(item) for item in value]
    return value.hex() if isinstance(value, bytes) else value


CRASH_FREE: Final = "crash-free"
"""It is listed among the levels only if it is violated, and then always decides the verdict."""


def report_node_failures(failures: Sequence[NodeFailure]) -> LevelResult:
    first, *others = failures
    log = [f"log: {line}" for line in first.log.splitlines()] or ["its log is empty"]
    details = (*log, *(other.sentence for other in others))
    witness = Witness(operations=(), sentence=first.sentence, details=details)
    return LevelResult(
        level=CRASH_FREE,
        verdict=Verdict.VIOLATED,
        covered=f"{plural(len(failures), 'node')} failed",
        algorithm="supervision of the servers during the run",
        anomalies=(Anomaly(name="node failure", everyday="crash", witness=witness, count=len(failures)),),
    )
