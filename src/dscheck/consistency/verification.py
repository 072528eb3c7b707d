"""`Verification`, the result of `verify`: the overall verdict, one result per level, and the witnesses.

If the account has a doubt, such as that no read succeeded, no level of a `Verification` holds. A requested
level that was not tested is a doubt too, but leaves the other levels as they are.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from dscheck.common.account import Account
from dscheck.common.formatting import join_with_and, plural
from dscheck.common.lazy import LazyModule
from dscheck.common.limits import Limits
from dscheck.common.new_builtins import DICT_TYPES
from dscheck.common.notices import Notice, describe_notices
from dscheck.common.outcome import Outcome
from dscheck.common.report.text import render_lines
from dscheck.common.report.tree import Block, Fact, Facts, Figure, Preformatted, Report
from dscheck.common.resources import default_memory_to_check
from dscheck.common.stored import VERIFICATION
from dscheck.common.text import Line
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.isolation_levels import BANK_LEVELS
from dscheck.consistency.doubts.vacuity import build_account, doubt_untested_levels
from dscheck.consistency.findings import report_run
from dscheck.consistency.interpret import Decisions
from dscheck.consistency.interpretation.excerpts import EXCERPT_CONDITION, assumes_no_hidden_calls
from dscheck.consistency.level_result import (
    NOTHING_TESTED,
    TRUNCATED_REASON,
    LevelResult,
    format_given_up,
    mark_unchecked,
    merge_accounts,
    undecided_if_holds,
)
from dscheck.consistency.levels import MEASURING_LEVELS, RULE_PREFIX, list_implied, resolve
from dscheck.consistency.reasons import Remedy, choose_remedy, reword
from dscheck.consistency.reports import level_table
from dscheck.consistency.reports.anomaly_groups import (
    AnomalyGroup,
    group_anomalies,
    select_evidence,
    select_further,
)
from dscheck.consistency.reports.evidence import (
    describe_nearby_events,
    format_all_anomalies,
    format_evidence,
    format_unexplained,
)
from dscheck.consistency.reports.next_steps import format_remedy, list_next_steps
from dscheck.consistency.sessions.registers.staleness import format_measures
from dscheck.consistency.workloads.result import WorkloadResult
from dscheck.histories.assertion_names import ASSERTIONS
from dscheck.histories.building import Builder
from dscheck.histories.errors import shorten_words
from dscheck.histories.history import History
from dscheck.histories.normalize.raw_input import describe_progress

if TYPE_CHECKING:
    from dscheck.consistency import orders
    from dscheck.consistency.reports import page
else:
    orders = LazyModule("dscheck.consistency.orders")
    page = LazyModule("dscheck.consistency.reports.page")


@dataclass(frozen=True, kw_only=True, repr=False)
class Verification(Outcome):
    """The outcome of `verify`."""

    history: History = field(compare=False)
    """The history whose rows the witnesses refer to. With `--disk`, it is only an excerpt."""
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
    """The elapsed time, including that of reading."""
    remarks: tuple[str, ...] = ()
    """Notes on requested database levels that are commonly misunderstood."""
    abort_reason: str = ""
    """Why the run stopped before any level was checked; empty if it did not."""
    abort_cause: str = ""
    """The beginning of `abort_reason`, which names the limit that was reached, or the interruption."""
    account: Account = field(default_factory=Account)
    """The guesses, omissions and counts of the run. By default it is derived from the history."""
    workload: WorkloadResult | None = None
    """For a known workload: its `name`, and the `levels`, `verdict` and `counts` of its rule."""

    def __post_init__(self) -> None:
        self._add_violations_of_run()
        # `replace` may have changed the levels, so their doubts are derived again.
        general = tuple(doubt for doubt in self.account.untested if not doubt.level)
        self._set("account", replace(self.account, untested=general))
        self._complete_account()
        if self.history.metadata.is_truncated:  # the part that was not recorded may have a violation
            self._withhold_passes(TRUNCATED_REASON)
        if self.account.verdict(complete=True) is not Verdict.HOLDS:  # the account has a doubt
            self._withhold_passes(self.account.obstacle)
        if self.verdict is not Verdict.VIOLATED and not self._has_general_vacuity:
            self._set("account", self.account + Account(untested=doubt_untested_levels(self._requested)))
        if self.workload is not None:
            self._set("workload", self.workload.decide(self.level_results))

    def _withhold_passes(self, reason: str) -> None:
        self._set("level_results", tuple(undecided_if_holds(result, reason) for result in self.level_results))
        self._set("strongest_satisfied", ())

    @property
    def _has_general_vacuity(self) -> bool:
        """Whether a doubt already stands for the untested levels. Accepting another must not hide them."""
        names = [doubt.name for doubt in self.account.untested if doubt.is_vacuity]
        return any(name == NOTHING_TESTED or name not in self.account.accepted for name in names)

    def _add_violations_of_run(self) -> None:
        """Add what was found during the recording, such as a node that crashed, as violated levels."""
        for seen in report_run(self.history, self.datatype, self.history.account + self.account):
            self._set("requested_levels", tuple(dict.fromkeys((*self.requested_levels, seen.level))))
            if seen.verdict is Verdict.VIOLATED:
                self._set("weakest_violated", tuple(dict.fromkeys((*self.weakest_violated, seen.level))))
            elif any(result.level == seen.level for result in self.filter_by_verdict(Verdict.VIOLATED)):
                continue  # the operations alone violate that level
            others = [result for result in self.level_results if result.level != seen.level]
            self._set("level_results", (*others, seen))

    def _complete_account(self) -> None:
        account = self.account
        if not account.exercised and not self.abort_reason:
            account = build_account(self.history, Decisions(datatype=self.datatype)) + account
        results = (
            result if result.level in self.requested_levels else _without_scope(result)
            for result in self.level_results
        )
        self._set("account", merge_accounts(account, results))
        # Doubts cannot change a violation, so `strict` adds none.
        if self.account.strict and self.verdict is Verdict.VIOLATED:
            self._set("account", replace(self.account, strict=False))

    def _set(self, name: str, value: object) -> None:
        object.__setattr__(self, name, value)

    @property
    def verdict(self) -> Verdict:
        """Violated if a requested level is violated; holds only if all requested levels hold."""
        verdicts = {result.verdict for result in self._requested}
        for worst in (Verdict.INVALID, Verdict.VIOLATED):
            if worst in verdicts:
                return worst
        return self.account.verdict(complete=verdicts == {Verdict.HOLDS})

    @property
    def given_up_levels(self) -> tuple[str, ...]:
        """The levels that a limit left undecided, and that a verdict other than "violated" does without."""
        if self.verdict is Verdict.VIOLATED:
            return ()
        given_up = (one.level for one in self.filter_by_verdict(Verdict.UNDECIDED) if one.is_given_up)
        return tuple(level for level in given_up if level not in self.requested_levels)

    @property
    def undecided_stronger(self) -> tuple[str, ...]:
        """The undecided levels that would change `strongest_satisfied` if they hold.

        A level that a satisfied one implies (`list_implied`) could not be among the strongest.
        """
        implied_levels = {weaker for name in self.strongest_satisfied for weaker in list_implied(name)}
        return tuple(name for name in self._list_undecided() if name not in implied_levels)

    @property
    def undecided_weaker(self) -> tuple[str, ...]:
        """The undecided levels that would change `weakest_violated` if they are violated.

        A level that implies a violated one could not be among the weakest.
        """
        violated = set(self.weakest_violated)
        return tuple(name for name in self._list_undecided() if not list_implied(name) & violated)

    @property
    def _requested(self) -> list[LevelResult]:
        return [result for result in self.level_results if result.level in self.requested_levels]

    @property
    def _explained_levels(self) -> tuple[str, ...]:
        """The levels whose violation the report explains: a workload's rule before a stronger level."""
        workload = self.workload
        if workload and workload.stronger_level and workload.verdict is Verdict.VIOLATED:
            return workload.levels
        return self.requested_levels

    @property
    def _undecided(self) -> list[LevelResult]:
        return [result for result in self._requested if result.verdict is Verdict.UNDECIDED]

    @property
    def _ambiguity(self) -> str:
        """What is unclear in the input, if a violation disappears under another reading of it."""
        return next((result.question for result in self._requested if result.question), "")

    def _list_undecided(self) -> list[str]:
        names = (result.level for result in self.filter_by_verdict(Verdict.UNDECIDED))
        return [name for name in names if name not in MEASURING_LEVELS]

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

    def find_order(self, *, time: float | None = 60) -> orders.Order | None:
        """Search for an order of the operations that explains all results, and check it by a replay.

        Args:
            time: the time limit in seconds, or None.

        Returns:
            An order for the strongest level that holds, if that is linearizability, sequential consistency or
            a kind of serializability. None otherwise, at a limit, or if the calls cannot be replayed.
        """
        limits = Limits(seconds=time, memory=default_memory_to_check())
        return orders.find_order(self.history, self.level_results, limits)

    def sentence(self) -> str:
        workload, subject = self.workload, self.history.name
        if workload and workload.verdict is Verdict.HOLDS and self.verdict is Verdict.VIOLATED:
            subject += f" satisfies the rule of the {workload.name} workload, but"
        elif workload and not set(self._explained_levels) & set(self.requested_levels):
            subject += f" violates the rule of the {workload.name} workload, and"
        return f"{subject} {self._predicate}"

    @property
    def _predicate(self) -> str:
        """The `sentence` without the history's name."""
        if self.abort_reason:
            return f"is undecided: {self.abort_reason}"
        given_up = format_given_up(self.given_up_levels)
        if self.verdict is Verdict.HOLDS and self.requested_levels == (ASSERTIONS,):
            return self.account.qualify("violates no assertion")
        if self.verdict is Verdict.HOLDS:
            verb = "satisfies" if self._has_noun_level else "is"
            return self.account.qualify(f"{verb} {join_with_and(self.requested_levels)}") + given_up
        if self.verdict is Verdict.VIOLATED:
            violated = [result.level for result in self._requested if result.verdict is Verdict.VIOLATED]
            violated = ["an assertion" if level == ASSERTIONS else level for level in violated]
            # A later entry of `requested_levels` may have come from `_add_violations_of_run`, and need not be
            # an adjective that fits "is not". And with several levels, "is not A and B" would be ambiguous.
            verb = (
                "is not"
                if violated == [self.requested_levels[0]] and not self._has_noun_level
                else "violates"
            )
            condition = EXCERPT_CONDITION if assumes_no_hidden_calls(self.history) else ""
            return f"{verb} {join_with_and(violated)}{condition}"
        if self._is_blocked_by_account:
            return f"is undecided{given_up}: {self._why_undecided}"
        levels = [result.level for result in self._undecided]
        is_at_default_limit = any(choose_remedy(one.remarks) is Remedy.SET_TIME for one in self._undecided)
        names_levels = is_at_default_limit or len(levels) < len(self._requested)
        scope = f" for {join_with_and(levels)}" if names_levels else ""
        return f"is undecided{scope}{given_up}: {shorten_words(self._why_undecided)}"

    @property
    def _has_noun_level(self) -> bool:
        """Whether the verdict is about a workload's rule whose name is no adjective."""
        first = self.requested_levels[0]
        return self.workload is not None and (first.startswith(RULE_PREFIX) or first in BANK_LEVELS)

    @property
    def _is_blocked_by_account(self) -> bool:
        """Whether `_why_undecided` is a doubt of the account, which concerns all levels."""
        return self.verdict is Verdict.UNDECIDED and bool(self.account.obstacle) and not self._ambiguity

    @property
    def _why_undecided(self) -> str:
        """The main reason: an ambiguity of the input, else a doubt of the account, else that of a level."""
        reasons = (result.undecided_reason for result in self._undecided)
        return self._ambiguity or self.account.obstacle or next(reasons, "no level was checked")

    def _list_undecided_parts(self) -> Iterator[Notice]:
        for result in (*self._list_open_levels(), *map(self.level_result, self.given_up_levels)):
            yield Notice.of_undecided(result.level, result.undecided_reason)

    def _list_open_levels(self) -> list[LevelResult]:
        """Return the undecided requested levels, except those for which the headline or a doubt speaks."""
        if self.abort_reason or (len(self._requested) == 1 and not self._is_blocked_by_account):
            return []
        return self._list_undecided_without_doubt()

    def _list_undecided_without_doubt(self) -> list[LevelResult]:
        doubts = {self.account.obstacle, *(doubt.reason for doubt in self.account.doubts)}
        return [result for result in self._undecided if result.undecided_reason not in doubts]

    def _list_doubt_notices(self) -> list[Notice]:
        if self.verdict is not Verdict.VIOLATED:
            return self.account.list_notices()
        # What was not tested cannot affect a violation. A reading that the user has ruled out does.
        violated = (result for result in self._requested if result.verdict is Verdict.VIOLATED)
        doubts = dict.fromkeys(doubt for result in violated for doubt in result.account.untested)
        ruled_out = tuple(doubt for doubt in doubts if doubt not in self.history.account.untested)
        notices = replace(self.account, left_out=(), untested=ruled_out).list_notices()
        return [notice for notice in notices if notice.kind == "accepted"]

    def report(self, *, verbose: bool = False) -> Report:
        """Return the verdict, the evidence, the levels and the account.

        Without `verbose`, it has one witness, and only what the headline does not say about the levels.
        """
        if self.abort_reason:
            remedy = choose_remedy([self.abort_cause])
            steps = [] if remedy is Remedy.OTHER_LEVEL else [Fact("next", format_remedy(remedy))]
            return Report(self.sentence(), self.verdict, [Facts([*self._describe_notices(), *steps])])
        # With a doubt, and without an anomaly or an ambiguity, all levels are undecided for the same
        # reason. Their table would then add nothing.
        is_of_levels = len(self.requested_levels) > 1 and any(one.level for one in self.account.untested)
        is_violated = self.verdict is Verdict.VIOLATED
        do_levels_matter = is_violated or self._ambiguity or is_of_levels or not self.account.obstacle
        groups = group_anomalies(self.level_results, self._explained_levels)
        levels = list(self._format_levels(verbose=verbose)) if verbose or do_levels_matter else []
        facts = [*self._list_events(groups), *self._list_facts(verbose=verbose)]
        if not levels:
            facts += (
                Notice.of_undecided(one.level, one.undecided_reason).to_fact()
                for one in self._list_open_levels()
            )
        blocks: list[Block] = [
            self._show_anomalies(groups, verbose=verbose),
            *self._show_unexplained(),
            Figure(lambda: "", [Preformatted(levels)]),  # a page draws the levels at its end
            Facts([*facts, *self._list_next_steps()]),
            Figure(lambda: page.render_levels(self.level_results, self.requested_levels)),
        ]
        if self.workload:
            blocks.insert(0, Facts(self.workload.list_facts(self.verdict)))
        return Report(self.sentence(), self.verdict, blocks, subtitle="; ".join(self.remarks))

    def _show_anomalies(self, groups: Sequence[AnomalyGroup], *, verbose: bool) -> Figure:
        evidence = select_evidence(groups, self._explained_levels)
        further = select_further(groups, self._explained_levels)

        def draw() -> str:
            others = [group for group in groups if group not in evidence and group not in further]
            return page.render_anomalies(self.history, self.level_results, evidence, further, others)

        if verbose:
            return Figure(draw, [Preformatted(format_all_anomalies(self.history, evidence, groups))])
        return Figure(draw, [Preformatted(format_evidence(self.history, evidence, further))])

    def _show_unexplained(self) -> list[Figure]:
        unexplained = next((one.unexplained for one in self._undecided if one.unexplained), None)
        if unexplained is None or self.verdict is not Verdict.UNDECIDED or self._is_blocked_by_account:
            return []
        lines = list(format_unexplained(self.history, unexplained))
        return [Figure(lambda: page.render_unexplained(self.history, unexplained), [Preformatted(lines)])]

    def _list_next_steps(self) -> list[Fact]:
        """Return the remedies for the undecided levels, except for doubts, which have their own."""
        if self.verdict is not Verdict.UNDECIDED:
            return []
        return list_next_steps(self._list_undecided_without_doubt())

    def _list_events(self, groups: Sequence[AnomalyGroup]) -> list[Fact]:
        evidence = select_evidence(groups, self._explained_levels)
        if not evidence or self.omitted_operations:
            return []
        text = describe_nearby_events(self.history, evidence[0].operations)
        return [Fact("events", shorten_words(text))] if text else []

    def _list_account(self, *, verbose: bool) -> list[Fact]:
        """Return the account's facts. Of an omission that the headline names, only the remedy is new."""
        account = self.account
        first = next((omission for omission in account.left_out if omission.may_hide_violation), None)
        stated = first if self._is_blocked_by_account else None
        others = tuple(omission for omission in account.left_out if omission is not stated)
        facts = [Fact(title, text, "note") for title, text in replace(account, left_out=others).rows()]
        if not (verbose or self._needs_level_rows or self._is_blocked_by_account):
            facts += self._list_coverage()
        return facts

    def _list_coverage(self) -> list[Fact]:
        """Return what the check of the only requested level covered, unless the report already says so."""
        (result,) = self._requested
        are_in_headline = self.verdict is Verdict.UNDECIDED
        parts = [] if are_in_headline else list(result.remarks)
        counts = [plural(one.count, one.unit) for one in self.account.exercised]
        if self.verdict is not Verdict.VIOLATED and result.size not in counts:
            parts.insert(0, result.size)
        return [Fact("covered", "; ".join(parts), "note")] if parts else []

    def _list_facts(self, *, verbose: bool) -> list[Fact]:
        notices = self.account.list_notices() if verbose else self.list_notices()
        facts = self._list_account(verbose=verbose)
        facts += describe_notices(notices, headline=self.sentence(), advice=self.account.advise(self.verdict))
        return [fact._replace(text=shorten_words(fact.text)) for fact in facts]

    @property
    def _needs_level_rows(self) -> bool:
        """Whether there are several levels, measurements, or a status that the headline does not give."""
        statuses = [level_table.get_status(result) for result in self._requested]
        return statuses != [str(self.verdict)] or any(format_measures(self._requested[0].measures))

    def _format_levels(self, *, verbose: bool) -> Iterator[Line]:
        shown = self.level_results if verbose else self._requested
        is_in_headline = self.verdict is Verdict.UNDECIDED and not self._is_blocked_by_account
        known_reason = self._why_undecided if is_in_headline and not verbose else ""
        if verbose or self._needs_level_rows:
            yield from level_table.format_levels(shown, self.requested_levels, known_reason)
        if not verbose and self.verdict is not Verdict.VIOLATED:
            stated = (*self.requested_levels, *(self.workload.levels if self.workload else ()))
            yield from level_table.summarise_others(
                [name for name in self.strongest_satisfied if name not in stated], self.weakest_violated
            )
        if verbose and len(shown) > 1:
            yield from level_table.format_extremes(
                "strongest satisfied", self.strongest_satisfied, self.undecided_stronger, shown
            )
            if self.undecided_weaker:  # otherwise the anomalies already show the weakest violated levels
                yield from level_table.format_extremes(
                    "weakest violated", self.weakest_violated, self.undecided_weaker, shown
                )
        if not self.remarks:
            yield from level_table.suggest_snapshot_isolation(self.level_results)

    def lines(self, *, verbose: bool = False) -> Iterator[Line]:
        """Yield the report for a terminal; with `verbose`, it has all levels and their witnesses."""
        return render_lines(self.report(verbose=verbose))

    def to_html(self, *, timeline: bool = True) -> str:
        """Return a self-contained page. With `timeline`, a history that holds is drawn with its order."""
        is_drawn = timeline and self.verdict is Verdict.HOLDS and not self.omitted_operations
        return page.render(self.report(), self.history, self.level_results if is_drawn else ())

    def to_json(self) -> dict[str, Any]:
        """Return the result as plain data for `json.dump`; see docs/reference/json.md#verify."""
        return {
            # Keys such as "asked" and "judgements" are those of the released format.
            **VERIFICATION.header(self.verdict, self.list_notices()),
            "history": {
                "name": self.history.name,
                "format": self.history.format,
                "operations": len(self.history) + self.omitted_operations,
                "datatype": self.datatype,
            },
            "asked": list(self.requested_levels),
            **({"workload": self.workload.to_json()} if self.workload else {}),
            "given_up": list(self.given_up_levels),
            "sentence": self.sentence(),
            "account": self.account.to_json(),
            "strongest_kept": list(self.strongest_satisfied),
            "weakest_broken": list(self.weakest_violated),
            "open_kept": list(self.undecided_stronger),
            "open_broken": list(self.undecided_weaker),
            "judgements": [result.to_json() for result in self.level_results],
            "operations": {
                str(row): _encode_json(self.history.operation(row)._asdict())
                | {"line": int(self.history.line[row])}
                | ({} if self.history.index is None else {"index": int(self.history.index[row])})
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
        for result in self.filter_by_verdict(Verdict.UNDECIDED):
            if result.unexplained is not None:
                rows.update((result.unexplained.operation, *result.unexplained.neighbours))
        return sorted(rows)


def _without_scope(result: LevelResult) -> LevelResult:
    """Drop the rows that only state a level's scope, for a level that does not decide the verdict."""
    left_out = tuple(omission for omission in result.account.left_out if not omission.ignored)
    if left_out == result.account.left_out:
        return result
    return replace(result, account=replace(result.account, left_out=left_out))


def build_aborted(history: History, cause: str, when: str, consistency: Sequence[str]) -> Verification:
    """Return the undecided verification of a history for which no level was checked.

    Args:
        cause: the beginning of a sentence, which names the limit that was reached, or the interruption.
        when: the rest of that sentence, such as "before anything was checked".
    """
    requested, reason = tuple(dict.fromkeys(resolve(level)[0] for level in consistency)), f"{cause} {when}"
    return Verification(
        history=history,
        datatype="unknown",
        requested_levels=requested,
        level_results=tuple(mark_unchecked(level, reword(reason, cause)) for level in requested),
        abort_reason=reason,
        abort_cause=cause,
    )


def build_unread(paths: Iterable[Path], cause: str, consistency: Sequence[str]) -> Verification:
    empty = Builder(", ".join(path.name for path in paths), format="nothing").build()
    return build_aborted(empty, cause, f"when {describe_progress()}", consistency)


def _encode_json(value: Any) -> Any:
    """Convert a value for JSON: maps with non-string keys become lists of pairs, and sets become lists."""
    if isinstance(value, DICT_TYPES):
        if all(isinstance(key, str) for key in value):
            return {key: _encode_json(entry) for key, entry in value.items()}
        return [[_encode_json(key), _encode_json(entry)] for key, entry in value.items()]
    if isinstance(value, frozenset):
        return sorted((_encode_json(item) for item in value), key=repr)
    if isinstance(value, tuple):
        return [_encode_json(item) for item in value]
    return value.hex() if isinstance(value, bytes) else value
