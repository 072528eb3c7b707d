"""The outcomes of the serial orders, with which each concurrent run is compared."""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from functools import cache
from typing import Final

from dscheck.common.account import Account, Doubt, Omission, name_doubt
from dscheck.common.formatting import plural
from dscheck.testing.handlers.comparison.calls import CallDifference, SerialCalls
from dscheck.testing.handlers.comparison.constraints import Constraint, find_conflict, omit_fields, solve
from dscheck.testing.handlers.comparison.differences import (
    Difference,
    Explainer,
    Part,
    explain_conflict,
    merge_fields,
    summarize,
)
from dscheck.testing.handlers.comparison.expiry import drop_expiring
from dscheck.testing.handlers.comparison.holes import (
    Expiry,
    Hole,
    PossibleId,
    Superset,
    Time,
    Variable,
    Wildcard,
)
from dscheck.testing.handlers.comparison.matching import Matcher
from dscheck.testing.handlers.comparison.outcomes import Outcome
from dscheck.testing.handlers.comparison.patterns import PatternBuilder
from dscheck.testing.handlers.comparison.tables import TableReader, name_tables
from dscheck.testing.handlers.comparison.values import EMPTY, Bag, Value, build_bag, iter_leaves, list_words

__all__ = ["Difference", "SerialOutcomes"]

_MAX_LISTED: Final = 8


class SerialOutcomes:
    """What the serial orders give.

    Args:
        ignore: Patterns of `fnmatch` for the tables, the "table.column", the keys and the mocks to leave out.
    """

    def __init__(self, ignore: Sequence[str] = ()) -> None:
        self._reader = TableReader(ignore)
        self._orders: list[_Order] = []
        self._calls: SerialCalls[_Order] = SerialCalls(self._reader.ignores)
        self._timed_fields: set[str] = set()
        """Their generated values are equal if they are from the same second, as signed timestamps are."""
        self.doubtful_fields: set[str] = set()
        """The loose fields in which a run has differed from all serial orders; see `_list_loose_fields`."""
        self._renamed_ids: set[str] = set()
        """The fields that are named like references, once a run has needed a renaming of ids."""
        self._undecided_runs = 0

    def add(self, base: Outcome, probe: Outcome) -> None:
        """Add two runs of one serial order."""
        self._calls.add(base, probe, self._add_order(base, probe))

    def _add_order(self, base: Outcome, probe: Outcome) -> _Order:
        """Return the patterns for the results and the data, which are new only if no others match."""
        base_tables, probe_tables = self._reader.read(base.tables), self._reader.read(probe.tables)
        loose = self._list_loose_fields()
        for old in self._orders:
            if old.accepts(base, base_tables, exact_fields=loose) and old.accepts(probe, probe_tables):
                return old
        order = _Order(base, probe, self._reader, self._timed_fields)
        if order.accepts(base, base_tables) is False:
            order = _Order(base, probe, self._reader, self._timed_fields, _find_unstable(order.builder.holes))
        self._orders.append(order)
        return order

    def add_paces(self, slow: Outcome, jumping: Outcome) -> None:
        """Add two runs of one serial order: in a single second, and with another second for each handler."""
        holes = _Order(slow, jumping, self._reader, self._timed_fields).builder.holes
        unstable = _find_unstable(holes)
        self._timed_fields |= {
            one.field for one in holes if isinstance(one, Variable) and one.name in unstable
        }

    def compare(self, outcome: Outcome) -> Difference | None:
        """Return how a run differs from the nearest serial order, or None if it matches one."""
        tables = self._reader.read(outcome.tables)
        is_undecided = False
        for guesses_ids in False, True:
            for number, order in enumerate(self._orders):
                if verdict := order.accepts(outcome, tables, guesses_ids=guesses_ids):
                    outcome.serial_match = number
                    if guesses_ids:
                        self._renamed_ids |= self._list_guessed_ids(is_named=True)
                    return None
                is_undecided |= verdict is None
            if not self._collect_fields(PossibleId):
                break
        if is_undecided:
            self._undecided_runs += 1
            return None
        generated = self._collect_fields(Variable, Wildcard)
        explanations = [order.explain(outcome, tables, generated) for order in self._orders]
        _, difference = min(explanations, key=lambda pair: (pair[0], pair[1].entry))
        return difference

    def find_doubtful_fields(self, outcome: Outcome) -> set[str]:
        """Return the loose fields, not yet `doubtful_fields`, without which a matching run would differ."""
        loose = self._list_loose_fields() - self.doubtful_fields
        if not loose or outcome.serial_match is None:
            return set()
        tables = self._reader.read(outcome.tables)

        def matches(exact: Set[str]) -> bool:
            orders = self._orders
            return any(one.accepts(outcome, tables, guesses_ids=True, exact_fields=exact) for one in orders)

        if matches(loose):
            return set()
        return {field for field in loose if not matches({field})} or loose

    def _list_loose_fields(self) -> set[str]:
        """Return the fields that match any value, or that are only guessed to have ids."""
        return self._collect_fields(Wildcard, Superset) | self._list_guessed_ids(is_named=False)

    def _list_guessed_ids(self, *, is_named: bool) -> set[str]:
        holes = (hole for order in self._orders for hole in order.builder.holes)
        return {hole.field for hole in holes if isinstance(hole, PossibleId) and hole.is_named == is_named}

    def compare_calls(self, outcome: Outcome) -> list[CallDifference]:
        """Return how the calls of mocks differ from those of the serial orders."""

        @cache
        def has_data_of(order: _Order) -> bool:
            tables = self._reader.read(outcome.tables)
            verdicts = (order.accepts(outcome, tables, guesses_ids=guesses) for guesses in (False, True))
            return any(verdict is not False for verdict in verdicts)

        return self._calls.compare(outcome, has_data_of)

    @property
    def has_unsure_time(self) -> bool:
        return any(order.builder.has_unsure_time for order in self._orders)

    def list_liberties(self) -> list[str]:
        """Return the fields that were compared, but not exactly, and those that the user has left out."""
        return _list_groups(
            {
                "up to renaming": (self._collect_fields(Variable) - self._timed_fields) | self._renamed_ids,
                "as random values": self._collect_fields(Wildcard, Superset) - self.doubtful_fields,
                "as times": self._collect_fields(Time, Expiry),
                "only in form, as they depend on the second": self._timed_fields,
                "calls, in any order": self._calls.names,
                "without": self._reader.used,
            }
        )

    def _list_assumptions(self) -> list[str]:
        assumptions = _list_groups({"extra calls of these mocks do no harm": self._calls.excused})
        # Correct code may commit ids and times in any order, so the comparison cannot check that.
        is_ordered = any(
            isinstance(hole, Time) or (isinstance(hole, Variable) and hole.is_integer)
            for order in self._orders
            for hole in order.builder.holes
        )
        if is_ordered:
            assumptions.append(
                "no race only replaces an id or time by an older one (that needs an assertion)"
            )
        return assumptions

    def build_account(self) -> Account:
        """Return the ways in which the comparisons so far may have missed a difference."""
        opaque = {field for order in self._orders for field in order.builder.opaque_fields}
        left_out = [
            Omission(
                f"the data of {field}",
                1,
                "only its class is compared",
                "return plain data",
                name=name_doubt("unreadable-value", field.replace("()", "")),
            )
            for field in merge_fields(opaque)
        ]
        left_out += [
            Omission(f"ignore={entry!r}", 1, "it matched nothing", "remove it", name="unused-ignore")
            for entry in self._reader.ignore
            if entry not in self._reader.used
        ]
        return Account(
            assumptions=tuple(self._list_assumptions()),
            left_out=tuple(left_out),
            untested=tuple(self._list_doubts()),
        )

    def _list_doubts(self) -> Iterator[Doubt]:
        varying = self.doubtful_fields & self._collect_fields(Wildcard, Superset)
        for field in merge_fields(varying):
            yield Doubt(
                f"{field} had a value that no serial order gave, but it varies between serial runs too",
                "make it repeatable, or assert what must hold",
                name=name_doubt("varying-value", field.replace("()", "")),
            )
        for field in merge_fields(self.doubtful_fields - varying):
            yield Doubt(
                f"{field} had a number that no serial order gave, which is right only if it is a row's id",
                "let SQLite generate that id with AUTOINCREMENT, which shows where it goes",
                name=name_doubt("guessed-id", field.replace("()", "")),
            )
        if self._undecided_runs:
            yield Doubt(
                f"in {plural(self._undecided_runs, 'run')}, too many rows were alike to check how their "
                "generated values are linked",
                "let the handlers write fewer rows, or give the rows distinct values",
                name="unchecked-links",
            )

    def _collect_fields(self, *kinds: type[Hole]) -> set[str]:
        holes = (hole for order in self._orders for hole in order.builder.holes)
        return {hole.field for hole in holes if isinstance(hole, kinds)}


class _Order:
    """The patterns of one serial order. A row that it leaves unchanged gets one only if a run lacks it."""

    def __init__(
        self,
        base: Outcome,
        probe: Outcome,
        reader: TableReader,
        timed_fields: Set[str],
        unstable: Set[Value] = frozenset(),
    ) -> None:
        """`timed_fields` may still grow. Their values need no consistent renaming."""
        self._timed_fields, self._base, self._probe = timed_fields, base, probe
        self.builder = PatternBuilder(base, probe, unstable)
        self._results = {
            label: self.builder.build(result, probe.results.get(label, result), _name_result(label))
            for label, result in base.results.items()
        }
        self._constants = _collect_words(self._results.values())
        self._keyed = {name for name, table in name_tables(base.tables).items() if table.name_column}
        self._unchanged: dict[str, Bag] = {}
        self._changed: dict[str, Value] = {}
        initial, probed = reader.read(base.initial), reader.read(probe.tables)
        for name, rows in reader.read(base.tables).items():
            self._add_table(name, initial.get(name, EMPTY), rows, probed.get(name, EMPTY))

    def _add_table(self, name: str, initial: Bag, base: Bag, probe: Bag) -> None:
        unchanged = base if base == initial == probe else Bag(initial.counts & base.counts & probe.counts)
        first, second = build_bag(base.subtract(unchanged)), build_bag(probe.subtract(unchanged))
        if name in self._keyed and len(first.counts) != len(second.counts):
            first, second = drop_expiring(first, second, self._base, Matcher(self._probe, set()))
        self._unchanged[name] = unchanged
        self._changed[name] = self.builder.build(first, second, self._name_table(name))
        self._constants |= _collect_words([self._changed[name], *initial.subtract(base)])

    def accepts(
        self,
        run: Outcome,
        tables: Mapping[str, Bag],
        *,
        guesses_ids: bool = False,
        exact_fields: Set[str] = frozenset(),
    ) -> bool | None:
        """Return whether the run matches, or None if the search for a renaming reaches its limit."""
        matcher = Matcher(run, self._constants, guesses_ids, exact_fields)
        constraints = self._match(self._iter_parts(run, tables), matcher)
        return False if constraints is None else solve(constraints)

    def explain(self, run: Outcome, tables: Mapping[str, Bag], generated: Set[str]) -> tuple[int, Difference]:
        """Return the number of mismatches of a run that is not accepted, and their description."""
        parts, matcher = list(self._iter_parts(run, tables)), Matcher(run, self._constants)
        if (constraints := self._match(parts, matcher)) is not None:
            return 0, explain_conflict(parts, find_conflict(constraints))
        mismatches = [
            item for part in parts for item in Explainer(part, matcher, generated).list_mismatches()
        ]
        return len(mismatches), summarize(mismatches)

    def _match(self, parts: Iterable[Part], matcher: Matcher) -> list[Constraint] | None:
        constraints = matcher.match_all((part.pattern, part.value) for part in parts)
        return constraints and omit_fields(constraints, self._timed_fields)

    def _iter_parts(self, run: Outcome, tables: Mapping[str, Bag]) -> Iterable[Part]:
        for label, pattern in self._results.items():
            if label in run.results:
                yield Part(label, _name_result(label), pattern, run.results[label])
        for name in sorted({*self._changed, *tables}):
            rows, unchanged = tables.get(name, EMPTY), self._unchanged.get(name, EMPTY)
            pattern, field = self._changed.get(name, EMPTY), self._name_table(name)
            if rows is unchanged and pattern == EMPTY:
                continue
            # The body of the test may have stored a rounded time, which the base and the probe share.
            if missing := [self.builder.build(row, row, field) for row in unchanged.subtract(rows)]:
                pattern = _extend(pattern, missing)
            changed = build_bag(rows.subtract(unchanged))
            if name in self._keyed and isinstance(pattern, Bag):
                pattern, changed = drop_expiring(pattern, changed, self._base, Matcher(run, self._constants))
            yield Part(name, field, pattern, changed)

    def _name_table(self, name: str) -> str:
        """Return the field of a table. That of a row with a name begins with this name alone."""
        return "" if name in self._keyed else name


def _name_result(label: str) -> str:
    return re.sub(r" \d+$", "", label) + "()"


def _extend(pattern: Value, rows: list[Value]) -> Value:
    if isinstance(pattern, Superset):
        return Superset(pattern.field, pattern.example, build_bag([*pattern.members.list_members(), *rows]))
    assert isinstance(pattern, Bag)
    return build_bag([*pattern.list_members(), *rows])


def _collect_words(values: Iterable[Value]) -> set[Value]:
    return {word for value in values for _, leaf in iter_leaves(value) for word in list_words(leaf)}


def _find_unstable(holes: Iterable[Hole]) -> set[Value]:
    """Return the names of variables that repeat in only one of the base and the probe, and so by chance."""
    variables = {(hole.domain, hole.name, str(hole.example)) for hole in holes if isinstance(hole, Variable)}
    names = Counter((domain, name) for domain, name, _ in variables)
    examples = Counter((domain, example) for domain, _, example in variables)
    return {
        name
        for domain, name, example in variables
        if names[domain, name] > 1 or examples[domain, example] > 1
    }


def _list_groups(groups: Mapping[str, Set[str]]) -> list[str]:
    return [f"{title}: {_join(fields)}" for title, fields in groups.items() if fields]


def _join(fields: Set[str]) -> str:
    names = merge_fields(fields)
    listed = ", ".join(names[:_MAX_LISTED])
    return listed if len(names) <= _MAX_LISTED else f"{listed} and {len(names) - _MAX_LISTED} more"
