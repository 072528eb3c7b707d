"""The account of a concurrency test: what it checked, assumed and left out.

Cache: no violation found
  left out  method clear (excluded)
  assumed   clients are threads
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from dscheck.common.account import Account, Doubt, Omission, name_doubt
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import plural
from dscheck.testing.concurrency.acceptance import take_until_open
from dscheck.testing.concurrency.checking.own_errors import is_injected
from dscheck.testing.concurrency.execution.subject import Subject
from dscheck.testing.concurrency.objects.members import (
    Member,
    has_assertions,
    list_unused_members,
    only_raises,
)
from dscheck.testing.concurrency.objects.object_graph import Composition
from dscheck.testing.concurrency.objects.operations import (
    ITERATE,
)
from dscheck.testing.concurrency.objects.variations import Variation
from dscheck.testing.concurrency.options import Options
from dscheck.testing.concurrency.search.program_check import ProgramChecker
from dscheck.testing.concurrency.search.programs import CallStrategies
from dscheck.testing.concurrency.search.statistics import Coverage, advise_to_exclude
from dscheck.testing.summaries import require_nonvacuous

ARGUMENTS_REMEDY: Final = (
    "annotate its parameters, or give strategies, as in "
    "arguments={'size': hypothesis.strategies.integers(1, 3)}"
)
_TIMED_OUT: Final = "a clock ended the slow search, which may end elsewhere next time (seconds=)"
_UNUSED_REASON: Final = "it is inherited, or may not be meant to be atomic; name it in methods= to use it"
_RENAMED: Final = "any value of {} is right if the same calls share it"
_ID_MASK: Final = f"{_RENAMED} (it is named like an id)"
_MASKS: Final = {
    Variation.ARBITRARY: "any value of {} is right (it differs between equal runs)",
    Variation.COUNTER: f"{_RENAMED} (it is new in each run)",
    Variation.FRESH: f"{_RENAMED} (it is new in each run)",
    Variation.IN_FIELDS: "only the public attributes of {} matter (by its ==, it differs between equal runs)",
}


@dataclass(frozen=True, kw_only=True)
class FinishedTest:
    name: str
    instance: Any
    composition: Composition
    members: Mapping[str, Member]
    options: Options
    accepted_doubts: tuple[str, ...]
    subject: Subject
    calls: CallStrategies
    checker: ProgramChecker
    phases_use_tasks: Sequence[bool]
    coverage: Sequence[Coverage]
    seconds: float
    """The budget."""
    was_cut: bool
    """Whether the budget or the time limit ended the search early."""

    def summarize(self) -> str:
        """Return the account as text. Raises DscheckError if the test could not have found a race."""
        self._require_usable_arguments()
        account, findings = self._build_account(), self.checker.findings
        require_nonvacuous(self.name, account)
        accepted = [("accepted", str(entry)) for entry in findings.accepted if entry in findings.matched]
        gaps = [("missed", text) for text in self.checker.lines.describe_gaps(type(self.instance))]
        rows = [*accepted, *account.rows(), *self._list_covered(), *gaps]
        exception = f", other than {plural(len(accepted), 'accepted outcome')}" if accepted else ""
        headline = account.qualify(f"{self.name}: no violation found{exception}")
        return "\n".join([headline, *_format_rows([*rows, *account.doubt_rows()])])

    def describe_search(self, stop_reason: str) -> list[str]:
        if not stop_reason and self.subject.work.was_timed_out:
            stop_reason = _TIMED_OUT
        stopped = [("stopped", stop_reason)] if stop_reason else []
        return _format_rows([*stopped, *self._build_account().rows(), *self._list_covered()])

    def _list_covered(self) -> list[tuple[str, str]]:
        covered, has_phases = [], len(self.phases_use_tasks) > 1
        for are_tasks, coverage in zip(self.phases_use_tasks, self.coverage, strict=False):
            clients = "tasks" if are_tasks else "threads"
            covered.append(("covered", f"{clients}: {coverage}" if has_phases else str(coverage)))
        return covered

    def _require_usable_arguments(self) -> None:
        """Raise DscheckError if a member that the user named always failed as it would on wrong arguments."""
        for name, error in self.checker.statistics.always_raised.items():
            if self.options["methods"] and isinstance(error, TypeError | AttributeError | NameError):
                raise DscheckError(f"every call of {name} raised {error!r}: {ARGUMENTS_REMEDY}") from error

    def _build_account(self) -> Account:
        account = self.checker.statistics.build_account(
            self.calls.by_member,
            optional={
                name for name, member in self.members.items() if member.is_implicit or only_raises(member)
            },
            has_races=self.checker.findings.has_races,
        )
        return account + Account(
            left_out=tuple(self._list_omissions()),
            assumptions=tuple(self._list_assumptions()),
            untested=tuple(self._list_doubts()),
            accepted=self.accepted_doubts,
            allow_vacuous=self.options["allow_vacuous"],
            strict=self.options["strict"],
        )

    def _list_omissions(self) -> Iterator[Omission]:
        excluded, findings = self.options["exclude"], self.checker.findings
        yield from self._list_unused({*self.calls.skipped, *excluded})
        for name, reason in self.calls.skipped.items():
            member = self.members[name]
            is_method = member.function is not None and not member.is_implicit and not only_raises(member)
            remedy = advise_to_exclude(name)
            yield Omission(
                f"method {name}",
                1,
                reason,
                f"{ARGUMENTS_REMEDY}, or {remedy}" if member.function else remedy,
                may_hide_violation=is_method,
                name=name_doubt("never-called", name),
            )
        for name in excluded:
            yield Omission(f"method {name}", 1, "excluded", ignored=True)
        for entry in findings.accepted:
            if entry not in findings.matched:
                reason = "no run had this outcome"
                yield Omission(f"accept={str(entry)!r}", 1, reason, "remove it", name="unused-accept")
        if self.subject.work.was_timed_out:
            yield Omission("a part of the budget", 1, _TIMED_OUT, "raise seconds=", name="slow-search")

    def _list_unused(self, skipped: set[str]) -> tuple[Omission, ...]:
        """Return the members that the default selection passes over, unless the user chose the members."""
        is_default = not self.options["methods"] and "spec" not in self.options
        known = skipped.union(self.members)
        unused = [name for name in list_unused_members(self.instance) if is_default and name not in known]
        return tuple(Omission(f"method {name}", 1, _UNUSED_REASON, ignored=True) for name in unused)

    def _list_doubts(self) -> Iterator[Doubt]:
        vacuity = self.checker.statistics.list_vacuity(
            are_tasks=self.phases_use_tasks[-1],
            has_background_work=self.subject.background_work.total() > 0,
            checks_itself=self.composition.has_thread_lock
            or self.composition.has_asyncio_parts
            or any(map(has_assertions, self.members.values())),
        )
        yield from take_until_open(vacuity, self.accepted_doubts)
        is_short = self.checker.statistics.is_short
        was_cut = any(coverage.was_cut for coverage in self.coverage)
        has_pairs = any(coverage.pairs for coverage in self.coverage)
        hot_spots = self.subject.work.describe_hot_spots()
        when = "after a few schedules" if is_short else "before one pair of methods was covered"
        if not has_pairs or (was_cut and is_short):
            yield Doubt.of_vacuity(
                f"the time ran out {when} ({hot_spots})", "raise seconds=", name="short-search"
            )
        elif uncovered := sum(coverage.uncovered for coverage in self.coverage):
            yield Doubt(
                f"the time ran out before {plural(uncovered, 'pair')} of methods had raced ({hot_spots})",
                "raise seconds=, or test a few methods= at a time",
                name="uncovered-pairs",
            )
        for name, error in self.subject.background_errors.items():
            if name not in self.checker.checked_errors and not is_injected(error):
                yield Doubt(
                    f"a thread or task of the object ended with {error!r}, in a run that only served as a "
                    "reference",
                    "catch that exception there",
                    name=name_doubt("thread-error", name),
                )

    def _describe_masks(self) -> Iterator[str]:
        names: defaultdict[str, set[str]] = defaultdict(set)
        for place, variation in self.subject.variations.items():
            names[_MASKS[variation]].add(str(place))
        if ids := self.subject.ids - names.get(_MASKS[Variation.ARBITRARY], set()):
            names[_ID_MASK] = ids
        for text in sorted(names):
            yield text.format(", ".join(sorted(names[text])))

    def _describe_unknown_bytecode(self) -> Iterator[str]:
        if self.subject.scope.has_unknown_bytecode:
            yield (
                "fewer races fit in the budget, as every instruction is a scheduling point "
                "(dscheck does not know this Python's bytecode; upgrade it, or raise seconds=)"
            )
        if self.subject.scope.has_unknown_accesses and self.subject.ignored_attributes is not None:
            yield "code without a source file loses no update of an attribute (name it in methods= to check)"

    def _list_assumptions(self) -> Iterator[str]:
        kinds = ("tasks of one event loop" if tasks else "threads" for tasks in self.phases_use_tasks)
        yield f"clients are {' or '.join(kinds)}"
        yield from self._describe_unknown_bytecode()
        if self.checker.statistics.has_only_none:
            yield "a race shows as an exception, a deadlock or a lost update (no call returned a value)"
        yield from self.subject.scope.module_state.list_assumptions()
        yield from self._describe_masks()
        if self.checker.statistics.has_raised and "spec" not in self.options:
            yield "any message of an exception is right (only its class is compared)"
        if uncompared := self.subject.uncompared:
            yield f"in results, the data of {', '.join(sorted(uncompared))} is right (it cannot be compared)"
        yield from sorted(self.subject.assumptions)
        if ITERATE in self.calls.by_member:
            yield "an iteration may yield any items, but must not raise"
        if self.was_cut and not self.subject.work.was_timed_out:
            yield f"the search ended at its budget of {self.seconds:g} s (seconds=)"
        if self.subject.work.has_long_calls:
            yield "in a long call, threads switch only in the first passes of each line"
        if self.subject.work.is_slow:
            yield f"the runs are slow (time: {self.subject.work.describe_hot_spots()})"
        if any(coverage.was_cut for coverage in self.coverage):
            yield "the budget cut the enumeration, so a race of two calls may remain (seconds=, schedules=)"
        if any(map(is_injected, self.subject.background_errors.values())):
            yield "a thread or task of the object may end with the exception of a function that it was given"


def _format_rows(rows: Sequence[tuple[str, str]]) -> list[str]:
    return [f"  {title:<9} {text}" for title, text in rows]
