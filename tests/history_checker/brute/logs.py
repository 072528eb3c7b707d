"""Oracle for logs: a search for an execution of a broker that keeps a level, and that explains the history.

The broker may break the other levels. Each partition is searched alone. Polls must have offsets, and there
are no transactions.

    log        A send takes effect at one moment, at a higher offset than all before it. There may be gaps.
    poll       It returns any number of the next records from the consumer's position, or none.
    position   It is arbitrary at first, and after an assign, a seek, a crash or a poll without a result.
    member     A process that subscribes. In a subscribe or a poll it may take its position from its group.
    group      It starts anywhere. Members that name no group may be grouped in any way.
    timeout    The call takes effect once, at any time after its invocation, or never. Its client may also
               reconnect at once, which resets its position.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Iterator
from functools import cache
from itertools import pairwise, permutations, product
from math import inf
from typing import Any, NamedTuple

from dscheck.histories.history import History

HOLDS, VIOLATED = "holds", "violated"
OPEN = "open"
"""A correct broker explains the history, but has not shown that it keeps the level."""
BROKEN = "broken"
"""No correct broker explains the history, but one that breaks only other levels does."""


class Call(NamedTuple):
    """An operation, as far as it concerns one partition."""

    process: str
    function: str
    outcome: str
    argument: Any
    result: Any
    invoked: int
    returned: float
    is_final: bool


def check(history: History, level: str) -> str:
    operations = [history.operation(row) for row in range(len(history))]
    keys = {operation.key for operation in operations if operation.function == "send"}
    partitions = [Partition(history, key) for key in keys]
    if level == "at-most-once":
        return HOLDS if all(one.has_a_send_for_each_record() for one in partitions) else VIOLATED
    if level == "in-order":
        return HOLDS if all(one.is_in_order() for one in partitions) else VIOLATED
    groupings = list(_list_groupings(history))
    if level == "durable-acks":
        kept = (all(one.keeps_commits(groups) for one in partitions) for groups in groupings)
        # The first grouping has all unnamed members in one group.
        return HOLDS if next(kept) else OPEN if any(kept) else VIOLATED
    order = [HOLDS, OPEN, BROKEN, VIOLATED]
    worst = (max((one.check_losses(groups) for one in partitions), key=order.index) for groups in groupings)
    return min(worst, key=order.index)


def _list_groupings(history: History) -> Iterator[dict[str, Hashable]]:
    """Yield each map from the members to their groups, with at most three unnamed groups, or one each."""
    calls = (history.operation(row) for row in range(len(history)))
    joins = {call.process: call.argument for call in calls if call.function == "subscribe"}
    if all(hasattr(argument, "keys") for argument in joins.values()):
        yield {process: argument["group"] for process, argument in joins.items()}
        return
    yield dict.fromkeys(joins, 0)
    yield {process: process for process in joins}
    if len(joins) <= 6:
        for numbers in product(range(3), repeat=len(joins)):
            if all(number <= max(numbers[:at], default=-1) + 1 for at, number in enumerate(numbers)):
                yield dict(zip(joins, numbers, strict=True))


def _can_execute(calls: list[Call], initial: Hashable, step: Callable[[Any, Call], Iterable[Any]]) -> bool:
    """Whether some order of the calls respects real time, and `step` has a next state for each."""

    @cache
    def search(left: frozenset[int], state: Hashable) -> bool:
        deadline = min((calls[number].returned for number in left), default=inf)
        return deadline == inf or any(
            search(left - {number}, after)
            for number in sorted(left, key=lambda number: calls[number].returned)
            if calls[number].invoked <= deadline
            for after in step(state, calls[number])
        )

    return search(frozenset(range(len(calls))), initial)


class Partition:
    def __init__(self, history: History, key: Any) -> None:
        self.calls = []
        for row in range(len(history)):
            one = history.operation(row)
            if one.outcome == "info" and one.key not in (key, None):
                one = one._replace(function="other", key=None)
            if one.key in (key, None) and (one.outcome != "fail" or one.function == "poll"):
                result = one.result.get(key) if hasattr(one.result, "keys") else one.result
                argument = one.argument
                if one.function == "commit" and argument is not None:
                    if key not in argument:
                        continue
                    argument = argument[key]
                is_final = history.final is not None and bool(history.final[row])
                times = one.invoked, inf if one.returned is None else one.returned
                self.calls.append(
                    Call(one.process, one.function, one.outcome, argument, result, *times, is_final)
                )
        self.sends = [call for call in self.calls if call.function == "send"]
        self.polls = [call for call in self.calls if call.function == "poll" and call.result]
        self.polled = {record for poll in self.polls for record in poll.result}
        self.records = self.polled | {
            (send.result, send.argument) for send in self.sends if send.result is not None
        }
        self.members = {call.process for call in self.calls if call.function == "subscribe"}
        self.end = max((offset for offset, _ in self.records), default=0) + 1

    def _select(self, processes: Iterable[str], *functions: str) -> list[Call]:
        return [call for call in self.calls if call.process in processes and call.function in functions]

    def _list_logs(self) -> Iterator[dict[Call, int]]:
        """Yield each way to give as many polled records as possible to sends that returned no offset."""
        claimed = {send: send.result for send in self.sends if send.result is not None}
        unclaimed = self.records - {(offset, send.argument) for send, offset in claimed.items()}
        choices = []
        for value in {value for _, value in unclaimed}:
            offsets = [offset for offset, other in unclaimed if other == value]
            sends = [send for send in self.sends if send.argument == value and send.result is None]
            size = min(len(offsets), len(sends))
            pairs = product(permutations(sends, size), permutations(offsets, size))
            choices.append([dict(zip(*pair, strict=True)) for pair in pairs])
        for choice in product(*choices):
            yield claimed | {send: offset for part in choice for send, offset in part.items()}

    # -- at-most-once

    def has_a_send_for_each_record(self) -> bool:
        return any(
            all(
                any(
                    (at, send.argument) == record and send.invoked < poll.returned for send, at in log.items()
                )
                for poll in self.polls
                for record in poll.result
            )
            for log in self._list_logs()
        )

    # -- in-order

    def is_in_order(self) -> bool:
        claimed = [send.result for send in self.sends if send.result is not None]
        if len({offset for offset, _ in self.records}) < len(self.records) or len(set(claimed)) < len(
            claimed
        ):
            return False
        shown = {offset for offset, _ in self.polled}
        consumers = {poll.process for poll in self.polls}
        return any(map(self._are_sends_in_order, self._list_logs())) and all(
            self._reads_each(consumer, shown, may_go_back=False) for consumer in consumers
        )

    def _are_sends_in_order(self, log: dict[Call, int]) -> bool:
        """A broker may recognise a retry, and return the offset of an attempt that timed out."""

        def find_start(send: Call) -> int:
            attempts = [one for one in self.sends if one.argument == send.argument and one.outcome == "info"]
            return min(one.invoked for one in [send, *attempts] if one is send or one not in log)

        return not any(
            log[first] > log[second] and first.returned < find_start(second)
            for first, second in permutations(log, 2)
        )

    def _reads_each(self, consumer: str, offsets: set[int], *, may_go_back: bool) -> bool:
        """Whether a consumer skips none of these offsets. A member may move between its polls."""

        def step(last: int | None, call: Call) -> Iterator[int | None]:
            if call.function != "poll" or call.outcome != "ok" or consumer in self.members:
                last = None
            read = [*([] if last is None else [last]), *(offset for offset, _ in call.result or ())]
            if all(
                offsets.isdisjoint(range(before + 1, after)) and (may_go_back or before < after)
                for before, after in pairwise(read)
            ):
                yield read[-1] if read else None

        timed_out = (call for call in self.calls if call.process == consumer and call.outcome == "info")
        reconnects = [call._replace(function="reconnect", returned=call.invoked) for call in timed_out]
        return _can_execute(
            self._select({consumer}, "poll", "assign", "seek", "crash") + reconnects, None, step
        )

    # -- at-least-once

    def check_losses(self, groups: dict[str, Hashable]) -> str:
        acknowledged = [send for send in self.sends if send.outcome == "ok"]
        final = [poll for poll in self.calls if poll.is_final]
        if final and self._list_missing(acknowledged, {one for poll in final for one in poll.result or ()}):
            return VIOLATED
        if not (missing := self._list_missing(acknowledged, self.polled)):
            return HOLDS
        # A missing record has the offset that its send returned, or any free one. Several may share it.
        free = [at for at in range(self.end + 1) if all(at != other for other, _ in self.records)]
        places = [
            [
                at
                for at in (free if send.result is None else [send.result])
                if self._can_stay_unread({send: at}, groups)
            ]
            for send in missing
        ]
        result = VIOLATED
        for offsets in product(*map(reversed, places)):
            holes = dict(zip(missing, offsets, strict=True))
            is_in_order = any(self._are_sends_in_order(log | holes) for log in self._list_logs())
            if (is_in_order or result == VIOLATED) and self._can_stay_unread(holes, groups):
                if is_in_order:
                    return OPEN
                result = BROKEN
        return result

    def _list_missing(self, sends: list[Call], records: set[tuple[int, Any]]) -> list[Call]:
        """A value that was sent once counts as received at any offset."""

        def is_received(send: Call) -> bool:
            is_unique = sum(other.argument == send.argument for other in self.sends) == 1
            offsets = {offset for offset, value in records if value == send.argument}
            return bool(offsets) if is_unique or send.result is None else send.result in offsets

        return [send for send in sends if not is_received(send)]

    def _can_stay_unread(self, holes: dict[Call, int], groups: dict[str, Hashable]) -> bool:
        offsets = set(holes.values())
        return (
            offsets.isdisjoint(offset for offset, _ in self.polled)
            and all(
                self._reads_each(one, offsets, may_go_back=True)
                for one in {poll.process for poll in self.polls}
            )
            and all(self._group_can_miss(members, holes) for members in _list_members(groups))
        )

    def _group_can_miss(self, members: set[str], holes: dict[Call, int]) -> bool:
        """The state is the set of positions that members have had. Each may be committed, even unrecorded."""
        anywhere = frozenset(range(self.end + 2))

        def step(had: frozenset[int], call: Call) -> Iterator[frozenset[int]]:
            if call.function == "seek":
                yield anywhere
            elif call.outcome != "ok":  # it may have consumed any record that was sent by then
                unsent = {at for send, at in holes.items() if send.invoked > call.returned}
                yield had | {
                    end for end in anywhere for at in had if at <= end and unsent.isdisjoint(range(at, end))
                }
            elif not call.result:
                yield had
            else:
                first, last = call.result[0][0], call.result[-1][0]
                if any(at <= first and set(holes.values()).isdisjoint(range(at, first)) for at in had):
                    yield had | set(range(first, last + 2))

        calls = self._select(members, "poll", "seek")
        return any(_can_execute(calls, frozenset([start]), step) for start in anywhere)

    # -- durable-acks

    def keeps_commits(self, groups: dict[str, Hashable]) -> bool:
        alone = {call.process for call in self.calls if call.function == "commit"} - groups.keys()
        alone -= {call.process for call in self.calls if call.function == "assign"}
        return all(
            map(self._group_keeps_commits, [*map(sorted, _list_members(groups)), *([one] for one in alone)])
        )

    def _group_keeps_commits(self, members: list[str]) -> bool:
        """The group is at or beyond its last acknowledged commit, or exactly at a later one that timed out.

        A commit of n lets it resume at n or after n. One without an argument stores the member's position,
        and `committed` may then return one less.
        """
        known = {offset for offset, _ in self.polled}
        polls = self._select(members, "poll")

        def allows(stored: Stored, offset: int, *, is_read: bool = False) -> bool:
            if offset >= stored.acknowledged - (is_read and stored.is_bare):
                return True
            return stored.late is not None and (
                stored.late <= offset + (is_read and stored.is_late_bare)
                and known.isdisjoint(range(stored.late + 1, offset))
            )

        def list_offers(stored: Stored) -> frozenset[int]:
            return frozenset(offset for offset in range(self.end + 1) if allows(stored, offset))

        def list_committed(call: Call, starts: frozenset[int]) -> list[int | None]:
            """Return the offsets that a commit may store; None if it may leave this partition alone."""
            if call.argument is not None:
                return [call.argument]
            own = [one for one in self.calls if one.process == call.process and one.invoked < call.invoked]
            previous = [one for one in own if one.function not in ("commit", "committed")][-1]
            if previous in polls and previous.result:
                return [previous.result[-1][0] + 1]
            return [None, *sorted(starts)[:1]]

        def step(state: tuple[Stored, tuple[frozenset[int], ...]], call: Call) -> Iterator[Any]:
            # `starts` has the offsets at which the member's next records may begin.
            (stored, all_starts), number = state, members.index(call.process)
            starts = all_starts[number]
            if call.function == "committed":
                if call.outcome != "ok" or allows(stored, max(0, call.result or 0), is_read=True):
                    yield state
                return
            if call.function == "commit":
                for offset in list_committed(call, starts):
                    is_bare = call.argument is None
                    if offset is None:
                        yield state
                    elif call.outcome == "ok":
                        yield Stored(offset, is_bare), all_starts
                    else:
                        yield stored._replace(late=offset, is_late_bare=is_bare), all_starts
                return
            if call.function == "seek":
                starts = frozenset(range(self.end + 1))
            else:
                starts |= list_offers(stored)
                if call.outcome != "ok":
                    starts = frozenset(range(min(starts, default=self.end), self.end + 1))
                elif call.result:
                    if call.result[0][0] not in starts:
                        return
                    position = call.result[-1][0] + 1
                    may_skip = call.process not in self.members  # another level forbids that
                    ahead = range(position, self.end + 1)
                    starts = frozenset(
                        at for at in ahead if may_skip or known.isdisjoint(range(position, at))
                    )
            yield stored, (*all_starts[:number], starts, *all_starts[number + 1 :])

        calls = self._select(members, "subscribe", "poll", "seek", "commit", "committed")
        return _can_execute(calls, (Stored(0), (frozenset(),) * len(members)), step)


class Stored(NamedTuple):
    """A group's offset."""

    acknowledged: int
    """That of the last acknowledged commit."""
    is_bare: bool = False
    late: int | None = None
    """That of a commit which timed out, and took effect after it."""
    is_late_bare: bool = False


def _list_members(groups: dict[str, Hashable]) -> list[set[str]]:
    return [{member for member in groups if groups[member] == group} for group in set(groups.values())]
