"""The searches of a sweep, and the table of their results.

A mutant is caught if it is violated in at least one sweep cell. A sweep holds if every model holds in all its
cells, and every mutant is caught.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any

from dscheck.checker.notation.model import Model
from dscheck.common.account import Account, Doubt, Exercise
from dscheck.common.formatting import format_duration, join_with_and, plural
from dscheck.common.notices import Notice
from dscheck.common.report.text import VERDICT_ROLES
from dscheck.common.stored import SWEEP
from dscheck.common.text import Line
from dscheck.common.verdict import Verdict


@dataclass(frozen=True)
class SweepCell:
    reference: str
    """The model's name or path, as typed."""
    model: type[Model]
    variant: type[Model]
    params: dict[str, Any]
    """The parameter values that the user chose."""

    @property
    def is_mutant(self) -> bool:
        """Whether the search is expected to find a violation."""
        return self.variant is not self.model

    @property
    def name(self) -> str:
        """A name that is safe in a file name."""
        readable = "-".join(
            [self.variant.__name__, *(f"{name}-{value}" for name, value in self.params.items())]
        )
        return "".join(char if char.isalnum() else "-" for char in readable)[:80]

    @property
    def arguments(self) -> list[str]:
        """The arguments of `dscheck explore`. A mutant defaults to the parameters that expose its bug."""
        # `caught` is not a verdict: it has the arguments of the decorator @mutant, with those parameters.
        caught = self.variant.caught if self.is_mutant else None
        params = {**(caught.params if caught else {}), **self.params}
        mutant = [f"--mutant={self.variant.__name__}"] if self.is_mutant else []
        return [self.reference, *mutant, *(_format_flag(name, value) for name, value in params.items())]


def _format_flag(name: str, value: Any) -> str:
    flag = name.replace("_", "-")
    if isinstance(value, bool):
        return f"--{flag}" if value else f"--no-{flag}"
    return f"--{flag}={value}"


class SweepTable:
    def __init__(self, cells: Sequence[SweepCell]) -> None:
        self.cells = cells
        self.results: list[dict[str, Any]] = []
        """The result of each finished cell, in the format of `dscheck explore --json`."""
        self._reused: list[bool] = []
        """For each of these, whether it was stored by an earlier sweep."""
        names = dict.fromkeys(name for cell in cells for name in cell.params)
        values = {name: {str(cell.params.get(name, "")) for cell in cells} for name in names}
        self._widths = {
            name: 2 + max(map(len, (name, *texts))) for name, texts in values.items() if len(texts) > 1
        }
        """The column width of each parameter that has several values. It is needed before the first row."""

    def format_heading(self) -> Line:
        return self._format_row("heading", {name: name for name in self._widths}, "verdict")

    def _format_row(self, role: str, values: dict[str, Any], verdict_text: str) -> Line:
        columns = "".join(f"{values.get(name, '')!s:<{width}}" for name, width in self._widths.items())
        return Line(role, columns + verdict_text, hanging_indent=len(columns) or None)

    def add(self, result: dict[str, Any], *, is_reused: bool) -> Line:
        cell = self.cells[len(self.results)]
        self.results.append(result)
        self._reused.append(is_reused)
        verdict = Verdict(result["verdict"])
        role = VERDICT_ROLES[verdict]
        if cell.is_mutant:
            role = "good" if verdict is Verdict.VIOLATED else "plain"
        remark = "reused" if is_reused else format_duration(result.get("cost", {}).get("seconds", 0.0))
        if count := sum(notice.kind == "accepted" for notice in _list_notices(cell, result)):
            remark += f", {plural(count, 'accepted doubt')}"
        return self._format_row(role, cell.params, f"{result['sentence']}  ({remark})")

    @property
    def account(self) -> Account:
        holding = [_get_account(one) for one in self.results if Verdict(one["verdict"]) is Verdict.HOLDS]
        assumptions = [text for account in holding for text in account.assumptions]
        if reused := sum(self._reused):
            assumptions.append(f"{plural(reused, 'result')} reused, as the inputs are unchanged")
        # The doubts of a search have decided its own verdict, and are among the notices.
        left_out = (one for account in holding for one in account.left_out if not one.may_hide_violation)
        counts = Counter(result["verdict"] for result in self.results)
        return Account(
            exercised=(Exercise("result", len(self.results), dict(counts)),),
            left_out=tuple(dict.fromkeys(left_out)),
            assumptions=tuple(dict.fromkeys(assumptions)),
        )

    def _collect_verdicts(self, variant: type[Model]) -> set[Verdict]:
        done = zip(self.cells, self.results, strict=False)
        return {Verdict(result["verdict"]) for cell, result in done if cell.variant is variant}

    def _list_uncaught(self, *, is_decided: bool) -> list[str]:
        """Return the mutants that no search has caught.

        With `is_decided`, these are the ones that hold in all their cells. Otherwise they are the others,
        which have an undecided or invalid search.
        """
        mutants = {
            cell.variant: self._collect_verdicts(cell.variant) for cell in self.cells if cell.is_mutant
        }
        return [
            mutant.__name__
            for mutant, verdicts in mutants.items()
            if Verdict.VIOLATED not in verdicts and (verdicts == {Verdict.HOLDS}) is is_decided
        ]

    @property
    def verdict(self) -> Verdict:
        """The worst verdict; a mutant that holds everywhere counts as a violation."""
        # These are the verdicts of the models alone. The mutants count only through `_list_uncaught`.
        verdicts = {verdict for cell in self.cells for verdict in self._collect_verdicts(cell.model)}
        if Verdict.INVALID in verdicts:
            return Verdict.INVALID
        if Verdict.VIOLATED in verdicts or self._list_uncaught(is_decided=True):
            return Verdict.VIOLATED
        complete = verdicts == {Verdict.HOLDS} and not self._list_uncaught(is_decided=False)
        return self.account.verdict(complete=complete)

    def list_notices(self) -> list[Notice]:
        """Return the notices of all searches, each with the name of its model."""
        notices = []
        for cell, result in zip(self.cells, self.results, strict=True):
            for notice in _list_notices(cell, result):
                prefix = "" if notice.text == result["sentence"] else f"{cell.variant.__name__}: "
                notices.append(replace(notice, text=prefix + notice.text))
        return list(dict.fromkeys(notices))

    def format_footer(self) -> Iterator[Line]:
        notices = self.list_notices()
        # The row of a search already says whether it is undecided as a whole.
        yield from (Line("warning", str(notice)) for notice in notices if notice.part)
        yield from (Line("warning", f"{notice.kind}: {notice}") for notice in notices if notice.is_doubt)
        if self.verdict is Verdict.UNDECIDED:
            doubts = tuple(Doubt(one.text, name=one.name) for one in notices if one.kind == "doubt")
            if doubts:
                yield Line("note", Account(untested=doubts).advice)
        yield from (Line("note", f"left out: {omission}") for omission in self.account.left_out)
        yield from (Line("note", f"assumed: {text}") for text in self.account.assumptions)
        if missed := self._list_uncaught(is_decided=True):
            yield Line("bad", f"mutants not caught: {join_with_and(missed)}")
        if undecided := self._list_uncaught(is_decided=False):
            yield Line("warning", f"mutants not caught, but undecided: {join_with_and(undecided)}")
        if self.verdict is Verdict.HOLDS and any(cell.is_mutant for cell in self.cells):
            yield Line("good", "every model holds, and every mutant is caught")

    def to_json(self) -> dict[str, Any]:
        done = zip(self.cells, self.results, self._reused, strict=True)
        searches = [
            {"arguments": cell.arguments, "result": result, "reused": reused} for cell, result, reused in done
        ]
        header = SWEEP.header(self.verdict, self.list_notices())
        return {**header, "searches": searches, "account": self.account.to_json()}


def _list_notices(cell: SweepCell, result: dict[str, Any]) -> list[Notice]:
    """Return the notices of one search. A caught mutant has none, and no mutant's doubts matter."""
    if cell.is_mutant and result["verdict"] == Verdict.VIOLATED.value:
        return []
    notices = map(Notice.from_json, result.get("notices", ()))
    return [notice for notice in notices if not (cell.is_mutant and notice.is_doubt)]


def _get_account(result: dict[str, Any]) -> Account:
    return Account.from_json(result.get("account", {}))
