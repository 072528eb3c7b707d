"""A partitioned log with consumer groups, such as a topic of Kafka.

The log also keeps what a real consumer keeps for itself, such as its positions. A real `poll` repeats its
requests until they succeed, so here it is no remote call, and never times out.

Kafka refuses a commit of an old generation. A counter of generations would grow forever, so here each commit
in flight has a *ticket*, which is revoked when its generation ends.

What changes at different times is in different dicts, each keyed by the consumer. So a consumer's step reads
only its own entries, and a step of the log only the kinds that it needs.

A consumer with a rebalance listener goes through *stages*, and its group waits until it is "joining":

    "joining"  --rebalance-->  "assigned"  --on_assign-->  "reading"  --on_revoke or on_lost-->  "joining"
"""

from asyncio import CancelledError
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from itertools import permutations, product
from typing import Any, ClassVar, Final, Literal, NamedTuple

from dscheck import (
    Caller,
    ModelError,
    Node,
    Steps,
    Usage,
    action,
    caller,
    choose,
    must_await,
    remote,
    require,
    simplification,
    var,
)
from dscheck.checker.notation.processes.cancellation import is_in_cancelled_request
from dscheck.checker.notation.variables import unordered

Offsets = tuple[tuple[int, int], ...]
"""Pairs of a partition and an offset."""
Callback = Callable[["Consumer", list[int]], Any]
Stage = Literal["joining", "assigned", "reading", "in callback"]

_FETCH: Final = "to fetch"
_ASSIGN: Final = "to call on_assign"
_REVOKE: Final = "to call on_revoke"
_LOSE: Final = "to call on_lost"


class CommitFailed(Exception):  # noqa: N818 - the name in Kafka
    """The group has expelled the consumer. Its next `poll` joins again."""


@dataclass(frozen=True)
class Record:
    """An entry of a partition."""

    value: Any
    key: Any
    partition: int
    offset: int

    def __repr__(self) -> str:
        return f"Record({self.value!r}, partition={self.partition}, offset={self.offset})"


@dataclass(frozen=True)
class MemberId:
    """Identifies a consumer in the log's variables."""

    group: str
    caller: Caller
    number: int

    def __repr__(self) -> str:
        name = str(self.caller.node or "consumer")
        return f"{name}#{self.number + 1}" if self.number else name


@dataclass(frozen=True)
class Listener:
    on_assign: Callback | None
    on_revoke: Callback | None
    on_lost: Callback | None


@dataclass(frozen=True)
class Consumer:
    """A consumer of a group, from `Log.subscribe`."""

    _log: Log
    group: str
    _caller: Caller
    _number: int
    _listener: Listener | None = None

    @property
    def assignment(self) -> list[int]:
        """The partitions that it believes to own. They change only during `poll`."""
        return [partition for partition, _ in self._log._get_positions(self._id)]

    @must_await
    def poll(self, max_records: int | None = None, *, wait: bool = True) -> Steps[list[Record]]:
        """Wait for a batch of records, and move the positions past it.

        With `wait=False`, the batch may be empty even if there are records, and so it may be forever.
        """
        if max_records is not None and max_records < 1:
            raise ModelError(f"poll: max_records is {max_records}; pass at least 1, or None for no limit")
        log = self._log
        self._refuse_in_callback("poll")
        while True:
            log._set_polling(self._id, True)
            try:
                yield
            except CancelledError:
                log._set_polling(self._id, False)
                raise
            require(self._id in log._members)
            event = _FETCH if self._listener is None else _pick(log._list_events(self._id))
            if event == _FETCH:
                break
            yield from self._handle(event)
        # An earlier fetch could return the same batch, so the fetch needs no step of its own.
        records = log._fetch(self._id, max_records, wait)
        if log._members[self._id].auto_commit == "background":
            yield  # the positions may be committed before the batch is processed
        return list(records)

    def seek(self, partition: int, offset: int) -> None:
        """Set the position in an assigned partition, until the next rebalance. It needs no `await`."""
        if partition not in self.assignment:
            raise ModelError(
                f"seek: {self} does not own partition {partition!r}; test its `assignment` first"
            )
        self._log._check_offset(self._id, partition, offset)
        self._log._move(self._id, {partition: offset})

    @must_await
    def commit(self, offsets: Mapping[int, int] | None = None) -> Steps[None]:
        """Store for each partition the offset of the next record to read, by default its position.

        Raises:
            CommitFailed: The consumer is not in the group.
        """
        log = self._log
        if offsets is None:
            pairs = log._get_known_positions(self._id)
        else:
            pairs = tuple((partition, offsets[partition]) for partition in sorted(offsets))
        for partition, offset in pairs:
            log._check_offset(self._id, partition, offset)
        if not pairs and log._get_status(self._id) == "new":
            return
        ticket = log._issue_ticket(self._id)
        try:
            yield from log._commit(ticket, pairs)
        except CommitFailed:
            log._free_ticket(ticket)
            log._fence(self._id)
            raise
        except CancelledError:
            log._free_ticket(ticket)
            raise
        log._free_ticket(ticket)  # after a timeout, a late request may still need it

    @must_await
    def close(self) -> Steps[None]:
        """Leave the group. With `auto_commit`, commit the positions first. Then call `on_revoke`."""
        self._refuse_in_callback("close")
        yield
        require(self._log.up)
        try:
            if self._listener is not None and self._log._get_stage(self._id) == "reading":
                yield from self._handle(_pick(self._log._list_departures(self._id)))
        finally:
            self._log._leave(self._id)
            print(f"{self} leaves the group")
        yield

    def _handle(self, event: str) -> Steps[None]:
        """Run a callback. The consumer reaches its next stage even if that raises."""
        assert self._listener is not None
        if event == _ASSIGN:
            callback = self._listener.on_assign
        elif event == _REVOKE:
            callback = self._listener.on_revoke
        else:
            callback = self._listener.on_lost or self._listener.on_revoke
        self._log._begin_callback(self._id, event)
        try:
            if callback is not None and (self.assignment or event == _ASSIGN):
                steps = callback(self, self.assignment)
                if steps is not None:
                    yield from steps
        finally:
            self._log._end_callback(self._id, event)

    def _refuse_in_callback(self, method: str) -> None:
        if self._listener is not None and self._log._get_stage(self._id) == "in callback":
            raise ModelError(f"{method}: {self} is in a callback of its listener; call it after that returns")

    @property
    def _id(self) -> MemberId:
        return MemberId(self.group, self._caller, self._number)

    def __repr__(self) -> str:
        return repr(self._id)


@dataclass(frozen=True)
class Ticket:
    consumer: MemberId
    number: int

    def __repr__(self) -> str:
        return repr(self.consumer.group)


class Settings(NamedTuple):
    auto_commit: bool | Literal["background"]
    auto_offset_reset: Literal["earliest", "latest"]


class Log(Node):
    """A partitioned log with consumer groups, and the base of `Kafka`, which has that system's defaults.

        def setup(self):
            [self.log] = self.make(Log, 1, "log")
            self.log.append("created", key="order 1")

        @process
        async def consume(self, w: Worker):
            consumer = self.log.subscribe("billing")
            while True:
                for record in await consumer.poll():
                    self.billed.add(record.value)
                with suppress(CommitFailed):
                    await consumer.commit()

    Records are ordered only within a partition. Equal keys go to the same partition, which may be any. An
    `append` that is repeated after a TimeoutError may add the record twice, also after later records.

    Each group reads all records, and gives each partition to one of its consumers. A consumer joins during
    its first `poll`. When one joins, closes, crashes or is expelled, the group *rebalances* as soon as all
    others are in `poll`. Until then they may go on, and commit. Any assignment may result, and every
    consumer starts again from the committed offsets. So a record after those is processed again.

    The group may expel a consumer at any time, as it does after a pause or a slow batch. This *zombie* goes
    on with its batch, and may poll more, while another consumer owns its partitions. Its `commit` raises
    `CommitFailed`, and a later `poll` joins again. A commit of a member may set any offset, also a lower one.

    The group never has to expel a consumer, so one that stops polling must call `close`.

    **Rebalance listeners.** The callbacks of `subscribe` run inside `poll` and `close`, and the group waits
    for `on_revoke`. So a commit there succeeds, unless the consumer is expelled first.

    Attributes:
        partitions: Their number, by default 1. Set it before the first `append`.
        timeouts: How often a consumer that has not crashed may be expelled in one run; by default once.
    """

    _dscheck_presentation = "dscheck.services.display.log:LogPresentation"
    _dscheck_inspections: ClassVar = {
        "records": "await a consumer's poll()",
        "committed": "await a @remote method of a subclass",
        "lag": "await a @remote method of a subclass",
    }

    partitions: int = 1
    timeouts: int = 1

    _records: dict[int, tuple[Record, ...]] = unordered(var({}))
    """By partition."""
    _committed: dict[tuple[str, int], int] = unordered(var({}))
    """The offsets, by group and partition."""
    _members: dict[MemberId, Settings] = unordered(var({}))
    """The consumers that have subscribed. The next seven dicts have the same keys."""
    _is_active: dict[MemberId, bool] = unordered(var({}))
    """Whether the consumer is in its group."""
    _expulsions: dict[MemberId, Literal["expelled", "fenced"] | None] = unordered(var({}))
    """An expelled consumer is fenced once a commit has failed."""
    _must_rejoin: dict[MemberId, bool] = unordered(var({}))
    """Whether another member has left, or was expelled."""
    _is_polling: dict[MemberId, bool] = unordered(var({}))
    _stages: dict[MemberId, Stage | None] = unordered(var({}))
    """None for a consumer without a listener."""
    _valid_tickets: dict[MemberId, tuple[Ticket, ...]] = unordered(var({}))
    _positions: dict[MemberId, tuple[tuple[int, int | None], ...]] = unordered(var({}))
    """For each assigned partition, the next offset, or None until the consumer has looked it up."""
    _tickets: dict[MemberId, tuple[Ticket, ...]] = unordered(var({}))
    """All that are in use, also those of consumers that have left."""
    _timeouts_so_far: int = var(0)

    def records(self, partition: int = 0) -> list[Record]:
        """Return the records of a partition, in the order of their offsets."""
        self._check_partition(partition)
        return list(self._records.get(partition, ()))

    def committed(self, group: str, partition: int = 0) -> int | None:
        """Return the offset at which the group would go on, or None if it has committed none."""
        self._check_partition(partition)
        return self._committed.get((group, partition))

    def lag(self, group: str) -> int:
        """Return the number of records, in all partitions, that the group has not committed."""
        return sum(len(self.records(p)) - (self.committed(group, p) or 0) for p in range(self.partitions))

    @remote
    def append(self, value: Any, key: Any = None, partition: int | None = None) -> Record:
        """Add a record to the given partition, or that of its key, or any. In `setup`, omit the `await`."""
        return self._store(value, key, self._choose_partition(f"append({value!r})", key, partition))

    def _choose_partition(self, call: str, key: Any, partition: int | None) -> int:
        if key is not None and partition is not None:
            raise ModelError(f"{self}.{call}: pass a key or a partition, but not both")
        if partition is not None:
            self._check_partition(partition)
            return partition
        partitions = list(range(self.partitions))
        same_key = [p for p in partitions if key is not None and key in self._list_keys(p)]
        return _pick(same_key or partitions)

    def _list_keys(self, partition: int) -> list[Any]:
        return [record.key for record in self.records(partition)]

    def _store(self, value: Any, key: Any, partition: int) -> Record:
        records = self.records(partition)
        record = Record(value, key, partition, len(records))
        self._records[partition] = (*records, record)
        return record

    def subscribe(
        self,
        group: str,
        *,
        auto_commit: bool | Literal["background"] = False,
        auto_offset_reset: Literal["earliest", "latest"] = "earliest",
        on_assign: Callback | None = None,
        on_revoke: Callback | None = None,
        on_lost: Callback | None = None,
    ) -> Consumer:
        """Return a new consumer for the calling process. It needs no `await`.

        Args:
            group: The name of its group.
            auto_commit: With True, it may commit its positions during `poll`, as the Java client does by
                default. With "background", it may do so at any time, as librdkafka does by default.
            auto_offset_reset: Where it starts without a committed offset. Kafka's default is "latest".
            on_assign: Called after each rebalance, with the consumer and the list of its partitions. It may
                `seek`. A callback is an `async def`, a generator, or a function that returns None.
            on_revoke: Called before the consumer gives up its partitions, if it has any. It may `commit`.
            on_lost: Called instead of `on_revoke`, which is its default, if the consumer has noticed that
                it is expelled. Other consumers may already own the partitions.
        """
        if auto_commit not in (False, True, "background"):
            raise ModelError(f'subscribe: auto_commit is {auto_commit!r}; write False, True or "background"')
        if auto_offset_reset not in ("earliest", "latest"):
            raise ModelError(
                f'subscribe: auto_offset_reset is {auto_offset_reset!r}; write "earliest" or "latest"'
            )
        callbacks = [one for one in (on_assign, on_revoke, on_lost) if one is not None]
        for callback in callbacks:
            if not callable(callback):
                raise ModelError(
                    f"subscribe: the callback {callback!r} is no function; pass one of (consumer, partitions)"
                )
        listener = Listener(on_assign, on_revoke, on_lost) if callbacks else None
        consumer = Consumer(self, group, caller(), 0, listener)
        while consumer._id in self._members:
            consumer = replace(consumer, _number=consumer._number + 1)
        self._add(consumer._id, Settings(auto_commit, auto_offset_reset), "joining" if callbacks else None)
        return consumer

    # -- the steps of the log

    @action
    def rebalance(self) -> None:
        """Start a group's next generation, with some of the consumers that want to join."""
        groups = sorted({consumer.group for consumer in self._list_consumers()})
        group, joining = _pick([(one, subset) for one in groups for subset in self._list_admissions(one)])
        members = []
        for consumer in self._list_consumers(group):
            self._commit_automatically(consumer)
            if consumer.caller.has_crashed:
                self._remove(consumer)
            elif consumer in joining or self._is_active[consumer]:
                members.append(consumer)
        owners = _pick(list(product(members, repeat=self.partitions)))
        for consumer in members:
            self._set_status(consumer, "active")
            self._assign(consumer, [partition for partition, owner in enumerate(owners) if owner == consumer])

    @action(fair=False)
    def expel(self) -> None:
        """Remove a consumer from its group, although it still runs."""
        require(self._timeouts_so_far < self.timeouts)
        consumer = _pick([one for one in self._list_running() if self._is_active[one]])
        self._timeouts_so_far += 1
        self._set_status(consumer, "expelled")
        self._note_loss(consumer.group)
        print(f"{consumer} seems dead or too slow, and is expelled from {consumer.group!r}")

    @action
    def auto_commit(self) -> None:
        """Commit the positions of a consumer with `auto_commit`."""
        consumer = _pick([one for one in self._list_running() if self._is_commit_due(one)])
        self._commit_automatically(consumer)
        print(f"{consumer} commits the offsets {dict(self._get_known_positions(consumer))}")

    @action
    def reset_offset(self) -> None:
        """Move a consumer without a committed offset to the end of a partition."""
        waiting = [one for one in self._list_running() if self._may_reset_offset(one)]
        consumer, partition = _pick([(c, p) for c in waiting for p, at in self._positions[c] if at is None])
        self._move(consumer, {partition: len(self.records(partition))})
        print(f"{consumer} starts at the end of partition {partition}")

    def _list_admissions(self, group: str) -> list[tuple[MemberId, ...]]:
        """Return each choice of consumers that a rebalance may admit now; none if it cannot happen."""
        active: list[MemberId] = []
        subsets: list[tuple[MemberId, ...]] = [()]
        for consumer in self._list_running(group):
            if not self._can_join(consumer):
                if self._is_active[consumer]:
                    return []
            elif self._is_active[consumer]:
                active.append(consumer)
            else:
                subsets += [(*subset, consumer) for subset in subsets]
        if any(self._has_lost_peer(consumer) for consumer in active):
            return subsets
        if len(subsets) == 1 and any(self._stages[consumer] == "joining" for consumer in active):
            return subsets  # a member has given up its partitions for a consumer that no longer waits
        return subsets[1:]

    def _can_join(self, consumer: MemberId) -> bool:
        return self._is_polling[consumer] and self._stages[consumer] in (None, "joining")

    def _has_lost_peer(self, consumer: MemberId) -> bool:
        """Return whether a member of the consumer's generation has left, crashed or been expelled."""
        peers = self._list_consumers(consumer.group)
        has_crash = any(peer.caller.has_crashed and self._is_active[peer] for peer in peers)
        return has_crash or self._must_rejoin[consumer]

    def _assign(self, consumer: MemberId, partitions: list[int]) -> None:
        if self._stages[consumer] is not None:
            self._stages[consumer] = "assigned"
            self._positions[consumer] = tuple((partition, None) for partition in partitions)
            print(f"{consumer} of {consumer.group!r} gets the partitions {partitions}")
            return
        positions = tuple((partition, self._find_start(consumer, partition)) for partition in partitions)
        self._positions[consumer] = positions
        print(f"{consumer} of {consumer.group!r} gets the partitions and offsets {dict(positions)}")

    def _find_start(self, consumer: MemberId, partition: int) -> int | None:
        offset = self.committed(consumer.group, partition)
        return 0 if offset is None and self._members[consumer].auto_offset_reset == "earliest" else offset

    def _may_reset_offset(self, consumer: MemberId) -> bool:
        starts_at_end = self._members[consumer].auto_offset_reset == "latest"
        return starts_at_end and self._is_polling[consumer] and self._stages[consumer] != "assigned"

    def _is_commit_due(self, consumer: MemberId) -> bool:
        auto_commit = self._members[consumer].auto_commit
        if not auto_commit or not self._is_active[consumer]:
            return False
        if auto_commit != "background" and not self._is_polling[consumer]:
            return False
        return any(self.committed(consumer.group, p) != at for p, at in self._get_known_positions(consumer))

    def _commit_automatically(self, consumer: MemberId) -> None:
        if (
            self._members[consumer].auto_commit
            and not consumer.caller.has_crashed
            and self._is_active[consumer]
        ):
            self._store_offsets(consumer.group, self._get_known_positions(consumer))

    # -- rebalance listeners

    def _list_events(self, consumer: MemberId) -> list[str]:
        """Return what a consumer with a listener may do next in `poll`."""
        stage, status = self._stages[consumer], self._get_status(consumer)
        if stage == "assigned":
            return [_ASSIGN]
        if stage == "joining" or not self.up or (status == "active" and not self._is_rebalancing(consumer)):
            return [_FETCH]
        departures = self._list_departures(consumer)
        return departures if status == "fenced" else [_FETCH, *departures]

    def _list_departures(self, consumer: MemberId) -> list[str]:
        """An expelled consumer may have seen only the start of a rebalance."""
        status = self._get_status(consumer)
        if status == "expelled":
            return [_REVOKE, _LOSE]
        return [_REVOKE] if status == "active" else [_LOSE]

    def _is_rebalancing(self, consumer: MemberId) -> bool:
        """Return whether a heartbeat of this member may report that its group rebalances."""
        return self._has_lost_peer(consumer) or any(
            self._stages[peer] == "joining" if self._is_active[peer] else self._can_join(peer)
            for peer in self._list_running(consumer.group)
        )

    def _begin_callback(self, consumer: MemberId, event: str) -> None:
        self._is_polling[consumer] = False
        self._stages[consumer] = "in callback"
        partitions = [partition for partition, _ in self._positions[consumer]]
        if event == _ASSIGN:
            print(f"{consumer} is assigned the partitions {partitions}")
        elif event == _REVOKE:
            self._commit_automatically(consumer)
            print(f"{consumer} begins to give up the partitions {partitions}")
        else:
            print(f"{consumer} has lost the partitions {partitions}")

    def _end_callback(self, consumer: MemberId, event: str) -> None:
        """A consumer looks up only the offsets that `on_assign` has not set."""
        if event == _ASSIGN:
            unknown = [partition for partition, at in self._positions[consumer] if at is None]
            self._move(consumer, {partition: self._find_start(consumer, partition) for partition in unknown})
            self._stages[consumer] = "reading"
        else:
            self._positions[consumer] = ()
            self._stages[consumer] = "joining"

    # -- the requests of consumers

    def _fetch(self, consumer: MemberId, max_records: int | None, wait: bool) -> tuple[Record, ...]:
        """Choose a batch: some next records of some partitions, one partition after the other."""
        starts = self._get_known_positions(consumer) if self._expulsions[consumer] != "fenced" else ()
        unread = [tuple(self.records(partition)[offset:]) for partition, offset in starts]
        batches: list[tuple[Record, ...]] = [] if wait else [()]
        for counts in product(*[range(len(records) + 1) for records in unread]):
            if any(counts) and (max_records is None or sum(counts) <= max_records):
                parts = [records[:count] for records, count in zip(unread, counts, strict=True) if count]
                batches += [sum(order, ()) for order in permutations(parts)]
        batch = _pick(batches)
        self._move(consumer, {record.partition: record.offset + 1 for record in batch})
        self._set_polling(consumer, False)
        print(f"{consumer} polls {list(batch)}")
        return batch

    def _issue_ticket(self, consumer: MemberId) -> Ticket:
        """A commit shares the ticket of a cancelled one that may still arrive, if both are valid."""
        is_active, ticket = self._get_status(consumer) == "active", Ticket(consumer, 0)
        used = self._tickets.get(consumer, ())
        valid = self._valid_tickets[consumer] if is_active else ()
        while ticket in used or (ticket not in valid and is_in_cancelled_request(self, ticket)):
            ticket = Ticket(consumer, ticket.number + 1)
        self._tickets[consumer] = (*used, ticket)
        others = _drop(self._valid_tickets[consumer], ticket)
        self._valid_tickets[consumer] = (*others, ticket) if is_active else others
        return ticket

    def _free_ticket(self, ticket: Ticket) -> None:
        consumer = ticket.consumer
        if others := _drop(self._tickets.pop(consumer, ()), ticket):
            self._tickets[consumer] = others
        if self._is_valid(ticket) and not is_in_cancelled_request(self, ticket):
            self._valid_tickets[consumer] = _drop(self._valid_tickets[consumer], ticket)

    def _is_valid(self, ticket: Ticket) -> bool:
        return ticket in self._valid_tickets.get(ticket.consumer, ())

    @remote
    def _commit(self, ticket: Ticket, offsets: Offsets) -> None:
        if not self._is_valid(ticket):
            # A state holds the message, so a name in it would make equal consumers asymmetric.
            raise CommitFailed("the consumer is not in the current generation of its group")
        self._store_offsets(ticket.consumer.group, offsets)

    def _store_offsets(self, group: str, offsets: Offsets) -> None:
        for partition, offset in offsets:
            self._committed[group, partition] = offset

    def _leave(self, consumer: MemberId) -> None:
        was_active = self._get_status(consumer) == "active"
        self._commit_automatically(consumer)
        self._remove(consumer)
        if was_active:
            self._note_loss(consumer.group)

    def _note_loss(self, group: str) -> None:
        for consumer in self._list_consumers(group):
            if self._is_active[consumer]:
                self._must_rejoin[consumer] = True

    # -- the entries of consumers

    def _list_consumers(self, group: str | None = None) -> list[MemberId]:
        """The order only numbers the options of choices, for saved traces. No state depends on it."""
        consumers = [consumer for consumer in self._members if group is None or consumer.group == group]
        return sorted(
            consumers, key=lambda one: (one.group, str(one.caller.node), one.caller.crashes, one.number)
        )

    def _list_running(self, group: str | None = None) -> list[MemberId]:
        return [consumer for consumer in self._list_consumers(group) if not consumer.caller.has_crashed]

    def _describe_spent_limit(self) -> str:
        """A real group would expel a member that never polls, which may free a process that seems stuck."""
        is_slow = any(self._is_active[one] and not self._is_polling[one] for one in self._list_running())
        is_spent = is_slow and self._timeouts_so_far >= self.timeouts
        return f"{self}.timeouts allows no further consumer to be expelled" if is_spent else ""

    def _check_consumer(self, consumer: MemberId) -> None:
        if consumer not in self._members:
            raise ModelError(
                f"the consumer {consumer} has closed or crashed; call {self}.subscribe(...) again"
            )

    def _add(self, consumer: MemberId, settings: Settings, stage: Stage | None) -> None:
        self._members[consumer] = settings
        self._stages[consumer] = stage
        self._is_polling[consumer] = False
        self._positions[consumer] = ()
        self._set_status(consumer, "new")

    def _remove(self, consumer: MemberId) -> None:
        del self._members[consumer], self._is_polling[consumer], self._positions[consumer]
        del self._is_active[consumer], self._expulsions[consumer], self._stages[consumer]
        del self._must_rejoin[consumer], self._valid_tickets[consumer]

    def _get_status(self, consumer: MemberId) -> Literal["new", "active", "expelled", "fenced"]:
        self._check_consumer(consumer)
        return "active" if self._is_active[consumer] else self._expulsions[consumer] or "new"

    def _get_stage(self, consumer: MemberId) -> Stage | None:
        self._check_consumer(consumer)
        return self._stages[consumer]

    def _set_status(self, consumer: MemberId, status: Literal["new", "active", "expelled"]) -> None:
        """End the consumer's generation. This reads nothing, which keeps a rebalance's footprints few."""
        self._is_active[consumer] = status == "active"
        self._expulsions[consumer] = "expelled" if status == "expelled" else None
        self._must_rejoin[consumer] = False
        self._valid_tickets[consumer] = ()

    def _fence(self, consumer: MemberId) -> None:
        self._check_consumer(consumer)
        self._is_active[consumer], self._expulsions[consumer] = False, "fenced"

    def _set_polling(self, consumer: MemberId, is_polling: bool) -> None:
        self._check_consumer(consumer)
        self._is_polling[consumer] = is_polling

    def _get_positions(self, consumer: MemberId) -> tuple[tuple[int, int | None], ...]:
        self._check_consumer(consumer)
        return self._positions[consumer]

    def _get_known_positions(self, consumer: MemberId) -> Offsets:
        return tuple((partition, at) for partition, at in self._get_positions(consumer) if at is not None)

    def _move(self, consumer: MemberId, offsets: Mapping[int, int | None]) -> None:
        self._positions[consumer] = tuple((p, offsets.get(p, at)) for p, at in self._positions[consumer])

    def _check_partition(self, partition: int) -> None:
        if partition not in range(self.partitions):
            raise ModelError(
                f"{self} has no partition {partition!r}; they are numbered from 0, and `partitions` is "
                f"{self.partitions}"
            )

    def _check_offset(self, consumer: MemberId, partition: int, offset: int) -> None:
        """An offset up to the consumer's position exists, so the usual commit reads no records."""
        if any(p == partition and offset in range(at + 1) for p, at in self._get_known_positions(consumer)):
            return
        end = len(self.records(partition))
        if offset not in range(end + 1):
            raise ModelError(
                f"{self}: partition {partition} has no offset {offset!r}; pass one from 0 to {end}"
            )

    # -- what it leaves out

    @simplification("the consumers of {self} never commit by themselves", remedy="use the class Kafka")
    def _commits_by_hand(self, usage: Usage) -> bool:
        """Kafka's consumers by default commit by themselves."""
        return usage.mentions("subscribe") and not usage.mentions("auto_commit")

    @simplification("a new group of {self} starts at the first record", remedy="use the class Kafka")
    def _starts_at_earliest(self, usage: Usage) -> bool:
        """A new group by default starts at the end."""
        return usage.mentions("subscribe") and not usage.mentions("auto_offset_reset")

    @simplification("the data of {self} survives a crash, as with acks=all and several replicas")
    def _survives_crashes(self, usage: Usage) -> bool:
        """A topic by default has one replica, which may lose records in a power failure."""
        return usage.can_happen("crash")

    @simplification("{self} expels at most one consumer that still runs", remedy="raise its timeouts")
    def _limits_timeouts(self, usage: Usage) -> bool:
        """A group may expel any number of consumers."""
        return self.timeouts == 1  # another number is the user's own choice

    @simplification("each append to {self} waits for the broker", remedy="otherwise use Kafka.send")
    def _waits_for_appends(self, usage: Usage) -> bool:
        """A producer's `send` only fills a buffer, unless the code waits for its result, as `append` does."""
        return usage.mentions("append") and (usage.can_happen("lose") or usage.can_happen("crash"))

    @simplification("a group of {self} keeps its offsets while it has no consumer")
    def _keeps_offsets(self, usage: Usage) -> bool:
        """An empty group loses its offsets after `offsets.retention.minutes`."""
        return usage.mentions("subscribe") and (usage.mentions("close") or usage.can_happen("crash"))

    @simplification()
    def _assigns_all_partitions(self) -> None:
        """A consumer may `assign` partitions to itself, and is then never fenced."""

    @simplification()
    def _keeps_all_records(self) -> None:
        """Retention and compaction remove records."""

    @simplification()
    def _has_no_transactions(self) -> None:
        """Producers may use transactions."""

    @simplification("a rebalance of {self} revokes all partitions, unlike a cooperative one")
    def _rebalances_eagerly(self, usage: Usage) -> bool:
        """An incremental rebalance revokes only the partitions that move."""
        return usage.mentions("on_assign", "on_revoke", "on_lost")

    @simplification()
    def _has_no_static_members(self) -> None:
        """A group may have static members."""

    @simplification("a group of {self} rebalances only when a consumer joins or leaves")
    def _rebalances_for_members(self, usage: Usage) -> bool:
        """A group may rebalance with the same members, as when a client repeats its join."""
        return usage.mentions("on_assign", "on_revoke", "on_lost")

    @simplification("no automatic commit to {self} is lost")
    def _loses_no_automatic_commits(self, usage: Usage) -> bool:
        """The automatic commit before a rebalance or `close` may time out."""
        return usage.can_happen("lose") and usage.mentions("auto_commit")

    @simplification()
    def _rebalances_during_polls(self) -> None:
        """A rebalance may go on between two polls of a consumer that joins, or restart before `on_assign`."""

    @simplification("a rebalance of {self} resets all positions, as in the Java client but not kafka-python")
    def _resets_all_positions(self, usage: Usage) -> bool:
        """kafka-python keeps its position in a partition that it gets again."""
        return usage.mentions("on_assign", "on_revoke", "on_lost")

    @simplification()
    def _follows_the_java_client(self) -> None:
        """kafka-python calls `on_revoke` even without partitions, and keeps `assignment` while it joins."""


def _drop(tickets: tuple[Ticket, ...], ticket: Ticket) -> tuple[Ticket, ...]:
    return tuple(other for other in tickets if other != ticket)


def _pick[T](options: list[T]) -> T:
    """Choose one, or block if there is none. A trace does not show a choice that has only one option."""
    return options[0] if len(options) == 1 else choose(options)
