"""Find the acknowledged updates of a sum, such as a counter, that a final read lacks.

The value must be the sum of the acknowledged updates and some of those that timed out:

    add(1), add(2), add(4) timed out, final read -> 5      only 3 and 7 are possible

The same choice of updates must explain the values that acknowledged updates returned, and all accounts of a
bank, since a transfer takes effect on both of its accounts or on neither.
"""

from bisect import bisect_left
from collections import Counter, defaultdict
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from functools import cached_property
from itertools import accumulate, islice
from typing import Final

from dscheck.common.formatting import plural
from dscheck.common.option_names import format_option
from dscheck.consistency.data_types.counter import may_be_revisions
from dscheck.consistency.durability.cells import Access, Cell
from dscheck.consistency.durability.lost_updates import Update, build_total_test
from dscheck.consistency.durability.promise import Promise
from dscheck.consistency.durability.timeline import Cause, Loss, Timeline, format_key
from dscheck.consistency.interpretation import counter_results
from dscheck.consistency.operation_formatting import format_transaction, format_value
from dscheck.consistency.subset_sums import Sums, SumSearch, TooManyChoicesError, add_up, iter_choices

_MAX_WITNESS_UPDATES: Final = 6
_MAX_UPDATES_REPLAYED: Final = 20_000
"""The work allowed for comparing the choices of updates with the values that updates returned."""
LOST_OR_EXTRA: Final = "an update was lost, unless one was applied twice or although it failed"
_NO_LOSS: Final = "no loss of updates gives that value either"
_CHECKED_ALONE: Final = (
    "the check for lost writes took each account alone, since too many transfers are indeterminate"
)


class SumCheck:
    """Compares the final reads of one sum with its updates, of which the `required` ones must be included."""

    def __init__(
        self,
        timeline: Timeline,
        promise: Promise,
        cell: Cell,
        required: Sequence[Access],
        reads: Sequence[Access],
    ) -> None:
        self._timeline, self._promise = timeline, promise
        self.cell, self.reads = cell, reads
        self.required = {write.row for write in required}
        self.expected: int = cell.initial + sum(write.value for write in required)
        end = max(timeline.returned[read.row] for read in reads)
        self.optional = [
            write
            for write in cell.writes
            if write.row not in self.required
            and timeline.invoked[write.row] < end
            and (promise.permits_repeats or not write.is_optional)
        ]
        """The other updates that a final read may include."""

    def find_loss(self) -> Loss | None:
        """Return the most serious finding about a final read, if there is any."""
        found = {value: self._explain(value) for value in dict.fromkeys(read.value for read in self.reads)}
        findings = [(*finding, read) for read in self.reads if (finding := found[read.value])]
        if not findings:
            return None
        cause, reason, read = min(findings, key=lambda finding: finding[0])
        reader = format_transaction(self._timeline.history, read.row)
        sentence = f"the final read of {reader} returned {read.value:,} for {self._subject}, but {reason}"
        is_everywhere = sum(finding[0] is cause for finding in findings) == len(self.reads)
        return Loss(self.cell.key, (*list_shown(self.cell.writes), read.row), sentence, is_everywhere, cause)

    @property
    def _subject(self) -> str:
        if not self.cell.element:
            return self.cell.name or format_key(self.cell.key, "the total")
        element, collection = format_value(self.cell.element[0]), format_key(self.cell.key, "the list")
        return f"the number of copies of {element} in {collection}"

    def _explain(self, value: int) -> tuple[Cause, str] | None:
        """Return why a final read of `value` is wrong; None if it is not."""
        try:
            is_explained = self._optional_sums.has(value - self.expected)
        except TooManyChoicesError:
            return Cause.UNDECIDED, "too many updates are indeterminate to decide whether it lacks one"
        if is_explained:
            return None if self._promise.permits_lost_updates else self._compare_results(value)
        reason = self._describe_expected()
        promise = self._promise
        if not self.cell.element and (promise.permits_lost_updates or self._may_advise):
            if self._is_left_by_lost_updates(value - self.cell.initial):
                cause = Cause.PERMITTED if promise.permits_lost_updates else Cause.MISSING
                race = promise.qualify("concurrent updates may have overwritten each other")
                return cause, f"{reason}; {race}"
            if promise.permits_lost_updates:
                reason += f"; the lost updates that {promise.name} permits cannot explain that"
        amounts = [write.value for write in self.cell.writes]
        history = self._timeline.history
        is_beyond_start = all(amount * (value - self.cell.initial) <= 0 for amount in amounts)
        may_start_elsewhere = history.metadata.initial is None and not self.cell.element
        if may_start_elsewhere and is_beyond_start and value != self.cell.initial:
            return Cause.UNKNOWN, f"{reason}; {_NO_LOSS}{_describe_start()}"
        # A value that lies against the direction of all updates is too short, whatever made it so.
        if all(amount * (value - self.expected) <= 0 for amount in amounts):
            return Cause.MISSING, reason
        if add_up(amounts).has(value - self.cell.initial):
            return Cause.MISSING, f"{reason}; {LOST_OR_EXTRA}"
        if self.cell.element:  # further copies are no loss, and a string may contain a text by chance
            return None
        return Cause.UNKNOWN, f"{reason}; {_NO_LOSS}" + (_describe_start() if may_start_elsewhere else "")

    @property
    def _may_advise(self) -> bool:
        """Whether to find out if a weak level, had the run named one, would explain a loss."""
        return not self._promise.name and len(self.cell.writes) <= _MAX_UPDATES_REPLAYED

    def _describe_expected(self) -> str:
        text = f"it should be {self.expected:,} after {plural(len(self.required), 'acknowledged update')}"
        if self.optional:
            text += (
                f", and no choice among {plural(len(self.optional), 'other update')} makes up the difference"
            )
        return text

    @cached_property
    def _optional_sums(self) -> SumSearch:
        return SumSearch(write.value for write in self.optional)

    @cached_property
    def _is_left_by_lost_updates(self) -> Callable[[int], bool]:
        begins, ends = self._timeline.invoked, self._timeline.returned
        return build_total_test(
            [
                Update(
                    begins[min((write.row, *write.attempts))],
                    ends[write.row],
                    write.value,
                    write.row in self.required,
                )
                for write in self.cell.writes
            ]
        )

    def _compare_results(self, value: int) -> tuple[Cause, str] | None:
        """An indeterminate update must be among the chosen ones if an acknowledged result includes it.

        For example, add(1) times out, and then add_and_get(1) returns 2. A final read of 1 lacks one of them.
        """
        if not self.optional or not any(write.shows for write in self.cell.writes):
            return None
        changes = [((0, write.value),) for write in self.optional]
        most, wrong = max(1, _MAX_UPDATES_REPLAYED // len(self.cell.writes)), []
        is_complete = False
        with suppress(TooManyChoicesError):
            choices = iter_choices(changes, {0: value - self.expected})
            for choice in islice(choices, most):
                counts = {change[0][1]: count for change, count in choice.items()}
                if (write := self._find_unexplained_result(counts)) is None:
                    return None
                wrong.append(write)
            is_complete = next(choices, None) is None
        # Results that no choice at all explains are wrong, or no values of the sum. They show no loss.
        if self._find_unexplained_result(Counter(write.value for write in self.optional)):
            return None
        if not is_complete:
            return (
                Cause.UNDECIDED,
                "too many updates are indeterminate to compare it with the results of updates",
            )
        history, write = self._timeline.history, max(wrong)
        reason = (
            f"{format_transaction(history, write.row)} had already got {write.shows[0]:,} from an update; "
            "no choice among the indeterminate updates explains both the results of updates and this read"
        )
        is_ambiguous = counter_results.mark_updates_with_results(history)[write.row]
        if is_ambiguous and may_be_revisions(history):
            advice = "record null if they are revisions of the store, and else call the function add_and_get"
            return Cause.UNKNOWN, f"{reason} ({advice})"
        return Cause.MISSING, reason

    def _find_unexplained_result(self, counts: Mapping[int, int]) -> Access | None:
        """Return a required update whose result is no total of updates that had begun when it returned.

        Besides the required updates, `counts` has how many of each amount there are. The earliest are taken,
        since they can explain the most.
        """
        left, kept = Counter(counts), []
        for write in self.cell.writes:
            if write.row in self.required:
                kept.append(write)
            elif left[write.value]:
                left[write.value] -= 1
                kept.append(write)
        starts = [self._timeline.invoked[write.row] for write in kept]
        sums = list(accumulate((write.value for write in kept), Sums.add, initial=Sums()))
        for write in kept:
            if write.shows and write.row in self.required:
                possible = sums[bisect_left(starts, self._timeline.returned[write.row])]
                if not all(possible.has(value - self.cell.initial) for value in write.shows):
                    return write
        return None


def _describe_start() -> str:
    return f" (if it did not start at 0, use {format_option('initial', 'VALUE')})"


def find_joint_loss(timeline: Timeline, accounts: Sequence[SumCheck]) -> Loss | None:
    """Return a loss if no one choice of transfers explains all balances of a final read."""
    if not any(account.required for account in accounts):
        return None
    reads: dict[int, dict[int, int]] = defaultdict(dict)
    for index, account in enumerate(accounts):
        for read in account.reads:
            reads[read.row][index] = read.value
    distinct = dict.fromkeys(tuple(balances.items()) for balances in reads.values())
    try:
        right = {balances for balances in distinct if _is_reachable(accounts, dict(balances), may_lose=False)}
    except TooManyChoicesError:
        return Loss(None, (), _CHECKED_ALONE, is_everywhere=False, cause=Cause.UNDECIDED)
    if not (wrong := [row for row, balances in reads.items() if tuple(balances.items()) not in right]):
        return None
    cause, finding = Cause.MISSING, LOST_OR_EXTRA
    with suppress(TooManyChoicesError):
        if not _is_reachable(accounts, reads[wrong[0]], may_lose=True):
            cause, finding = Cause.UNKNOWN, "no loss explains that either"
    sentence = (
        f"the final read of {format_transaction(timeline.history, wrong[0])} returned balances that the "
        f"acknowledged transfers do not leave, whichever of the others took effect; {finding}"
    )
    shown = list_shown([write for account in accounts for write in account.cell.writes])
    return Loss(None, (*shown, wrong[0]), sentence, len(wrong) == len(reads), cause)


def _is_reachable(accounts: Sequence[SumCheck], balances: Mapping[int, int], *, may_lose: bool) -> bool:
    """Whether some transfers leave these balances. Unless `may_lose`, they include the required ones."""
    changes: dict[int, Counter[int]] = defaultdict(Counter)
    totals = {}
    for index, balance in balances.items():
        account = accounts[index]
        totals[index] = balance - (account.cell.initial if may_lose else account.expected)
        for write in account.cell.writes if may_lose else account.optional:
            changes[write.row][index] += write.value
    choices = iter_choices((tuple(change.items()) for change in changes.values()), totals)
    return next(choices, None) is not None


def list_shown(writes: Sequence[Access]) -> set[int]:
    """Return the rows of the updates for a witness. A sum does not show which of many are lost."""
    rows = {write.row for write in writes}
    return rows if len(rows) <= _MAX_WITNESS_UPDATES else set()


def has_lagging_sum(timeline: Timeline, cells: Sequence[Cell]) -> bool:
    """Whether a read before the first fault missed an acknowledged update of a sum that only grows."""
    first_fault = min(event.begin for event in timeline.history.events)
    for cell in cells:
        if any(write.value < 0 for write in cell.writes):
            continue
        writes = sorted((timeline.returned[one.row], one.value) for one in cell.writes if not one.is_optional)
        totals = list(accumulate((amount for _, amount in writes), initial=cell.initial))
        for read in cell.reads:
            expected = totals[bisect_left(writes, (timeline.invoked[read.row],))]
            if timeline.returned[read.row] < first_fault and read.value < expected:
                return True
    return False
