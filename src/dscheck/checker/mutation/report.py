"""`MutationReport`: the result of `mutate`."""

from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass, field, replace
from math import inf
from pathlib import Path
from typing import Any, Final, get_args

from dscheck.checker.mutation import page
from dscheck.checker.mutation.outcome import PROGRESS, Mutant, Status
from dscheck.checker.mutation.source import MARKER
from dscheck.checker.mutation.terminal import format_mutant
from dscheck.checker.search.result import Result
from dscheck.common.account import Account, Doubt, Exercise, Omission
from dscheck.common.formatting import format_duration, plural
from dscheck.common.notices import Notice
from dscheck.common.outcome import Outcome, to_plain_json
from dscheck.common.report.html import render_page
from dscheck.common.report.text import render_lines
from dscheck.common.report.tree import Block, Fact, Facts, Figure, Preformatted, Report
from dscheck.common.stored import MUTATION
from dscheck.common.text import Line
from dscheck.common.verdict import Verdict

_WORDS: Final = {
    "caught": ("caught", "caught"),
    "raises": ("raises an error", "raise an error"),
    "loops": ("loops", "loop"),
    "unchanged": ("changes nothing", "change nothing"),
    "accepted": ("accepted", "accepted"),
    "undecided": ("undecided", "undecided"),
    "survived": ("survives", "survive"),
}
"""The singular and plural words for each status of a mutant."""


@dataclass(frozen=True, kw_only=True, repr=False)
class MutationReport(Outcome):
    """The result of `mutate`.

    It is true only if the original holds, and a comment accepts each mutant that survives or is undecided.
    """

    original: Result
    """The check of the unchanged model. Unless it holds, there are no mutants."""
    mutants: tuple[Mutant, ...] = ()
    """The checked mutants, in source order."""
    unchecked: int = 0
    """The number of mutants that Ctrl-C left unchecked."""
    idle_properties: tuple[str, ...] | None = None
    """The properties that catch no mutant, even if they are checked alone.

    It is None if the user selected only some mutants, or pressed Ctrl-C.
    """
    left_out: tuple[Omission, ...] = ()
    """The functions and variables that were not mutated, and the mutants that were not selected."""
    stale_comments: tuple[tuple[str, int], ...] = ()
    """The file and line of each `# survives:` comment that accepts no mutant, or gives no reason."""
    max_states: int = 0
    """The state limit of each mutant's search."""
    seconds: float = 0.0
    sources: Mapping[str, str] = field(default_factory=dict)
    """The text of each mutated file."""

    @property
    def survivors(self) -> tuple[Mutant, ...]:
        """The mutants that change the runs without a failing property, and that no comment accepts."""
        return tuple(
            mutant for mutant in self.mutants if mutant.status == "survived" and not mutant.is_accepted
        )

    @property
    def undecided(self) -> tuple[Mutant, ...]:
        """The mutants whose search gave no answer, and that no comment accepts."""
        return tuple(
            mutant for mutant in self.mutants if mutant.status == "undecided" and not mutant.is_accepted
        )

    @property
    def ranking(self) -> tuple[Mutant, ...]:
        """The survivors, the most important first, and then the undecided mutants.

        A new run may be a bug that no property notices, and the shortest are the easiest to read. Next come
        the survivors that only lose runs, those with the fewest states first.
        """

        def rank(mutant: Mutant) -> tuple[int, float]:
            if mutant.more:
                return 0, inf if mutant.trace is None else len(mutant.trace.steps)
            return (1, mutant.states or 0) if mutant.fewer else (2, 0)

        return (*sorted(self.survivors, key=rank), *self.undecided)

    @property
    def counts(self) -> dict[str, int]:
        """The number of mutants of each status; the accepted ones count only as "accepted"."""
        counts = dict.fromkeys((*get_args(Status), "accepted"), 0)
        for mutant in self.mutants:
            counts["accepted" if mutant.is_accepted else mutant.status] += 1
        return counts

    @property
    def catches(self) -> dict[str, int]:
        """For each checked property, the number of mutants in which it is the first to fail."""
        # A @counted method only counts states, so it cannot fail.
        names = [checked.name for checked in self.original.properties if checked.kind != "counted"]
        if self.original.request.deadlock:
            names.append("deadlock")
        if any(mutant.caught_by == PROGRESS for mutant in self.mutants):
            names.append(PROGRESS)
        return {name: sum(mutant.caught_by == name for mutant in self.mutants) for name in names}

    @property
    def account(self) -> Account:
        """What was mutated, left out and assumed."""
        counts, original = self.counts, self.original.account
        parts = {status: count for status, count in counts.items() if count}
        are_all_unchanged = self.mutants and counts["unchanged"] == len(self.mutants)
        unchanged = Doubt("no mutant changes a run", "raise the parameters", name="no-mutant-differs")
        return replace(original, exercised=()) + Account(
            exercised=(Exercise("mutant", len(self.mutants), parts),) if self.mutants else (),
            left_out=(*self.left_out, *self._list_unused_comments()),
            untested=(unchanged,) if are_all_unchanged else (),
        )

    @property
    def verdict(self) -> Verdict:
        """The original's verdict unless that holds; then VIOLATED if a mutant survives."""
        if not self.original:
            return self.original.verdict
        if self.survivors:
            return Verdict.VIOLATED
        return self.account.verdict(complete=not (self.undecided or self.unchecked))

    def sentence(self) -> str:
        if not self.original:
            return f"{self.original.sentence()}; mutate needs a model that holds"
        if not self.mutants and not self.unchecked:
            return f"{self.original.model} is undecided: there is no mutant to check"
        counts = self.counts
        parts = []
        for status, (for_one, for_many) in _WORDS.items():
            if count := counts[status]:
                parts.append(f"{count:,} {for_one if count == 1 else for_many}")
        if self.unchecked:
            parts.append(f"{self.unchecked:,} not checked")
        tally = f"{plural(len(self.mutants) + self.unchecked, 'mutant')}: {', '.join(parts)}"
        obstacle = "" if self.survivors or not self.account.open_doubts else self.account.obstacle
        return f"{tally}; undecided, because {obstacle}" if obstacle else tally

    def _list_undecided_parts(self) -> Iterator[Notice]:
        yield from (notice for notice in self.original.list_notices() if notice.part)
        for mutant in self.undecided:
            place = f"{Path(mutant.mutation.file).name}:{mutant.mutation.line}"
            text = f"the mutant at {place} ({mutant.mutation.description}) is undecided: {mutant.explanation}"
            yield Notice("undecided", text, part=place)

    def _list_doubt_notices(self) -> Iterator[Notice]:
        if not self.original:
            yield from (notice for notice in self.original.list_notices() if notice.kind != "undecided")
            return
        yield from self.account.list_notices()

    def report(self, *, verbose: bool = False) -> Report:
        """Return the report; with `verbose`, its text has every mutant and the changes of each step."""
        if not self.original:
            return self.original.report()._replace(headline=self.sentence())
        ranking = self.ranking
        others = [mutant for mutant in self.mutants if mutant not in ranking] if verbose else []
        listing = [Preformatted(list(format_mutant(mutant, verbose))) for mutant in (*ranking, *others)]
        blocks: list[Block] = [
            Figure(lambda: page.render_index(ranking, list(self.sources)), fallback=listing),
            Facts([*self._list_facts(verbose), *self._list_advice()]),
            Figure(lambda: page.render_sources(self.sources, self.mutants)),
        ]
        return Report(self.sentence(), self.verdict, blocks)

    def _list_unused_comments(self) -> Iterator[Omission]:
        if places := [f"{Path(file).name}:{line}" for file, line in self.stale_comments]:
            what, reason = f"`{MARKER} REASON` at {', '.join(places)}", "accepts no mutant at this size"
            yield Omission(what, len(places), reason, "remove it, or give a reason", name="unused-comments")

    def _list_facts(self, verbose: bool) -> Iterator[Fact]:
        params = ", ".join(f"{name} {value}" for name, value in self.original.params.items())
        yield Fact("original", self.original.sentence() + (f" ({params})" if params else ""), "note")
        if catches := [f"{name} {count}" for name, count in self.catches.items() if count]:
            yield Fact("caught by", ", ".join(catches), "note")
        if self.idle_properties and self.mutants:
            yield Fact("idle", f"no mutant is caught by {', '.join(self.idle_properties)}", "note")
        yield from self.account.describe(without="checked")
        yield from self._describe_notices()
        if verbose or self.undecided:
            limit = f"at most {self.max_states:,} states for each mutant"
            yield Fact("cost", f"{format_duration(self.seconds)}, {limit}", "note")

    def _list_advice(self) -> Iterator[Fact]:
        advice = []
        if any(mutant.more for mutant in self.survivors):
            advice.append("If a mutant has extra runs, add an invariant.")
        if any(mutant.fewer for mutant in self.survivors):
            advice.append("If a mutant has lost runs, add a goal or a liveness property.")
        if self.survivors or self.undecided:
            advice.append(f"Try a larger size, or accept a mutant with `{MARKER} REASON`.")
        for number, text in enumerate(advice):
            yield Fact("next" if number == 0 else "", text)

    def lines(self, *, verbose: bool = False) -> Iterator[Line]:
        return render_lines(self.report(verbose=verbose))

    def to_html(self) -> str:
        if not self.original:
            from dscheck.checker.traces.pictures.page import render_trace_page  # slow to import

            return render_trace_page(self.report(), self.original.trace)
        headline = f"{self.original.model}: {self.sentence()}"
        return render_page(self.report()._replace(headline=headline), __package__)

    def to_json(self) -> dict[str, Any]:
        """Return the report as JSON-compatible data, as described in docs/reference/json.md#mutate."""
        data = {
            **MUTATION.header(self.verdict, self.list_notices()),
            "model": {**asdict(self.original.origin), "params": dict(self.original.params)},
            "sentence": self.sentence(),
            "account": self.account.to_json(),
            "original": self.original.to_json(),
            "max_states": self.max_states,
            "counts": self.counts,
            "unchecked": self.unchecked,
            "catches": self.catches,
            "idle_properties": None if self.idle_properties is None else list(self.idle_properties),
            "stale_comments": [{"file": file, "line": line} for file, line in self.stale_comments],
            "mutants": [mutant.to_json() for mutant in self.mutants],
            "ranking": [self.mutants.index(mutant) for mutant in self.ranking],
            "seconds": round(self.seconds, 3),
        }
        return to_plain_json(data)
