"""A partitioned log with consumer groups, such as a topic of Kafka.

The log also keeps what a real consumer keeps for itself, such as its positions. A real `poll` repeats its
requests until they succeed, so here it is no remote call, and never times out.

Kafka refuses a commit of an old generation. A counter of generations would grow forever, so here each commit
in flight has a *ticket*, which is revoked when its generation ends.
"""

from __future__ import annotations

from asyncio import CancelledError
from collections.abc import Mapping
from dataclasses import dataclass
from itertools import groupby, permutations, product
from typing import Any, Literal, NamedTuple, TypeVar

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

T = TypeVar("T")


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
class Consumer:
    """A consumer of a group, from `Log.subscribe`."""

    _log: Log
    group: str
    _caller: Caller
    _number: int

    @property
    def assignment(self) -> list[int]:
        """The partitions that it believes to own. They change only during `poll`."""
        return [partition for partition, _ in self._log._get(self).positions]

    @must_await
    def poll(self, max_records: int | None = None, *, wait: bool = True) -> Steps[list[Record]]:
        """Wait for a batch of records, and move the positions past it.

        With `wait=False`, the batch may be empty even if there are records, and so it may be forever.
        """
        if max_records is not None and max_records < 1:
            raise ModelError(f"poll: max_records is {max_records}; pass at least 1, or None for no limit")
        log = self._log
        log._update(self, is_polling=True)
        try:
            yield
        except CancelledError:
            log._update(self, is_polling=False)
            raise
        # An earlier fetch could return the same batch, so the fetch needs no step of its own.
        records = log._fetch(self, max_records, wait)
        if log._get(self).auto_commit == "background":
            yield  # the positions may be committed before the batch is processed
        return list(records)

    def seek(self, partition: int, offset: int) -> None:
        """Set the position in an assigned partition, until the next rebalance. It needs no `await`."""
        positions = self._log._get(self).positions
        if partition not in self.assignment:
            raise ModelError(
                f"seek: {self} does not own partition {partition!r}; test its `assignment` first"
            )
        self._log._check_offset(partition, offset)
        self._log._update(
            self, positions=tuple((p, offset if p == partition else old) for p, old in positions)
        )

    @must_await
    def commit(self, offsets: Mapping[int, int] | None = None) -> Steps[None]:
        """Store for each partition the offset of the next record to read, by default its position.

        Raises:
            CommitFailed: The consumer is not in the group.
        """
        log, member = self._log, self._log._get(self)
        pairs = member.known_positions if offsets is None else tuple((p, offsets[p]) for p in sorted(offsets))
        for partition, offset in pairs:
            log._check_offset(partition, offset)
        if not pairs and member.status == "new":
            return
        ticket = log._issue_ticket(self)
        try:
            yield from log._commit(ticket, pairs)
        except CommitFailed:
            log._free_ticket(ticket)
            log._update(self, status="fenced")
            raise
        except CancelledError:
            log._free_ticket(ticket)
            raise
        log._free_ticket(ticket)  # after a timeout, a late request may still need it

    @must_await
    def close(self) -> Steps[None]:
        """Leave the group. With `auto_commit`, commit the positions first."""
        yield
        require(self._log.up)
        self._log._leave(self)
        print(f"{self} leaves the group")
        yield

    @property
    def _sort_key(self) -> tuple[str, str, int, int]:
        return self.group, str(self._caller.node), self._caller.crashes, self._number

    def __repr__(self) -> str:
        name = str(self._caller.node or "consumer")
        return f"{name}#{self._number + 1}" if self._number else name


@dataclass(frozen=True)
class Ticket:
    consumer: Consumer
    number: int

    def __repr__(self) -> str:
        return repr(self.consumer.group)


class Member(NamedTuple):
    """The state of a consumer."""

    consumer: Consumer
    auto_commit: bool | Literal["background"]
    auto_offset_reset: Literal["earliest", "latest"]
    status: Literal["new", "active", "expelled", "fenced"] = "new"
    """Only an active one is in the group. An expelled one is fenced once a commit has failed."""
    must_rejoin: bool = False
    """Whether another member has left, or was expelled."""
    is_polling: bool = False
    positions: tuple[tuple[int, int | None], ...] = ()
    """For each assigned partition, the next offset, or None until it has looked up the latest."""
    tickets: tuple[Ticket, ...] = ()

    @property
    def known_positions(self) -> tuple[tuple[int, int], ...]:
        return tuple((partition, offset) for partition, offset in self.positions if offset is not None)

    @property
    def has_crashed(self) -> bool:
        return self.consumer._caller.has_crashed


class Log(Node):
    """A partitioned log with consumer groups, and the base of `Kafka`, which has that system's defaults.

        def setup(self):
            [self.log] = self.make(Log, 1, "log")
            self.log.append("created", key="order 1")

        @process
        async def consume(self, w: Worker):
            consumer = self.log.subscribe("billing")
            while True:
                self.billed.update(record.value for record in await consumer.poll())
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

    Attributes:
        partitions: Their number, by default 1. Set it before the first `append`.
        timeouts: How often a consumer that has not crashed may be expelled in one run; by default once.
    """

    _dscheck_presentation = "dscheck.services.display.log:LogPresentation"

    partitions: int = 1
    timeouts: int = 1

    # These tuples are sorted, so that equal states are one. A dict would need an audit of its order.
    _records: tuple[Record, ...] = var(())
    _committed: tuple[tuple[str, int, int], ...] = var(())
    """The group, the partition and the offset."""
    _members: tuple[Member, ...] = var(())
    _tickets: tuple[Ticket, ...] = var(())
    """All that are in use. The valid ones are also in their `Member`."""
    _timeouts_so_far: int = var(0)

    def records(self, partition: int = 0) -> list[Record]:
        """Return the records of a partition, in the order of their offsets."""
        self._check_partition(partition)
        return [record for record in self._records if record.partition == partition]

    def committed(self, group: str, partition: int = 0) -> int | None:
        """Return the offset at which the group would go on, or None if it has committed none."""
        self._check_partition(partition)
        return next((at for name, p, at in self._committed if (name, p) == (group, partition)), None)

    def lag(self, group: str) -> int:
        """Return the number of records, in all partitions, that the group has not committed."""
        return sum(len(self.records(p)) - (self.committed(group, p) or 0) for p in range(self.partitions))

    @remote
    def append(self, value: Any, key: Any = None, partition: int | None = None) -> Record:
        """Add a record to the given partition, or that of its key, or any. In `setup`, omit the `await`."""
        if key is not None and partition is not None:
            raise ModelError(f"{self}.append({value!r}): pass a key or a partition, but not both")
        if partition is None:
            same_key = [record for record in self._records if key is not None and record.key == key]
            partition = same_key[0].partition if same_key else _pick(list(range(self.partitions)))
        record = Record(value, key, partition, len(self.records(partition)))
        self._records = tuple(sorted((*self._records, record), key=lambda one: one.partition))
        return record

    def subscribe(
        self,
        group: str,
        *,
        auto_commit: bool | Literal["background"] = False,
        auto_offset_reset: Literal["earliest", "latest"] = "earliest",
    ) -> Consumer:
        """Return a new consumer for the calling process. It needs no `await`.

        Args:
            group: The name of its group.
            auto_commit: With True, it may commit its positions during `poll`, as the Java client does by
                default. With "background", it may do so at any time, as librdkafka does by default.
            auto_offset_reset: Where it starts without a committed offset. Kafka's default is "latest".
        """
        if auto_commit not in (False, True, "background"):
            raise ModelError(f'subscribe: auto_commit is {auto_commit!r}; write False, True or "background"')
        if auto_offset_reset not in ("earliest", "latest"):
            raise ModelError(
                f'subscribe: auto_offset_reset is {auto_offset_reset!r}; write "earliest" or "latest"'
            )
        consumer = Consumer(self, group, caller(), 0)
        while any(member.consumer == consumer for member in self._members):
            consumer = Consumer(self, group, caller(), consumer._number + 1)
        members = (*self._members, Member(consumer, auto_commit, auto_offset_reset))
        self._members = tuple(sorted(members, key=lambda member: member.consumer._sort_key))
        return consumer

    # -- the steps of the log

    @action
    def rebalance(self) -> None:
        """Start a group's next generation, with some of the consumers that want to join."""
        group, joining = _pick(self._list_rebalances())
        for member in self._list_members(group):
            self._commit_automatically(member)
        self._members = tuple(m for m in self._members if m.consumer.group != group or not m.has_crashed)
        members = [m for m in self._list_members(group) if m.status == "active" or m.consumer in joining]
        owners = _pick(list(product([member.consumer for member in members], repeat=self.partitions)))
        for member in members:
            owned = [partition for partition, owner in enumerate(owners) if owner == member.consumer]
            positions = tuple((partition, self._find_start(member, partition)) for partition in owned)
            self._update(member.consumer, status="active", must_rejoin=False, positions=positions, tickets=())
            print(f"{member.consumer} of {group!r} gets the partitions and offsets {dict(positions)}")

    @action(fair=False)
    def expel(self) -> None:
        """Remove a consumer from its group, although it still runs."""
        require(self._timeouts_so_far < self.timeouts)
        consumer = _pick([m.consumer for m in self._members if m.status == "active" and not m.has_crashed])
        self._timeouts_so_far += 1
        self._update(consumer, status="expelled", must_rejoin=False, tickets=())
        self._note_loss(consumer.group)
        print(f"{consumer} seems dead or too slow, and is expelled from {consumer.group!r}")

    @action
    def auto_commit(self) -> None:
        """Commit the positions of a consumer with `auto_commit`."""
        consumer = _pick([member.consumer for member in self._members if self._is_commit_due(member)])
        member = self._get(consumer)
        self._commit_automatically(member)
        print(f"{consumer} commits the offsets {dict(member.known_positions)}")

    @action
    def reset_offset(self) -> None:
        """Move a consumer without a committed offset to the end of a partition."""
        polling = [member for member in self._members if member.is_polling and not member.has_crashed]
        consumer, partition = _pick([(m.consumer, p) for m in polling for p, at in m.positions if at is None])
        consumer.seek(partition, len(self.records(partition)))
        print(f"{consumer} starts at the end of partition {partition}")

    def _list_rebalances(self) -> list[tuple[str, tuple[Consumer, ...]]]:
        """Return each group that can rebalance, with each choice of consumers to admit."""
        rebalances: list[tuple[str, tuple[Consumer, ...]]] = []
        for group, of_group in groupby(self._members, lambda member: member.consumer.group):
            members = list(of_group)
            alive = [member for member in members if not member.has_crashed]
            active = [member for member in alive if member.status == "active"]
            if not all(member.is_polling for member in active):
                continue
            has_crash = any(member.status == "active" and member.has_crashed for member in members)
            if any(has_crash or member.must_rejoin for member in active):
                rebalances.append((group, ()))
            subsets: list[tuple[Consumer, ...]] = [()]
            for member in alive:
                if member.is_polling and member.status != "active":
                    subsets += [(*subset, member.consumer) for subset in subsets]
            rebalances += [(group, subset) for subset in subsets[1:]]
        return rebalances

    def _find_start(self, member: Member, partition: int) -> int | None:
        offset = self.committed(member.consumer.group, partition)
        return 0 if offset is None and member.auto_offset_reset == "earliest" else offset

    def _is_commit_due(self, member: Member) -> bool:
        if not member.auto_commit or member.status != "active" or member.has_crashed:
            return False
        is_behind = any(self.committed(member.consumer.group, p) != at for p, at in member.known_positions)
        return is_behind and (member.is_polling or member.auto_commit == "background")

    def _commit_automatically(self, member: Member) -> None:
        if member.auto_commit and member.status == "active" and not member.has_crashed:
            self._store_offsets(member.consumer.group, member.known_positions)

    # -- the requests of consumers

    def _fetch(self, consumer: Consumer, max_records: int | None, wait: bool) -> tuple[Record, ...]:
        """Choose a batch: some next records of some partitions, one partition after the other."""
        member = _pick([member for member in self._members if member.consumer == consumer])
        starts = member.known_positions if member.status != "fenced" else ()
        unread = [tuple(self.records(partition)[offset:]) for partition, offset in starts]
        batches: list[tuple[Record, ...]] = [] if wait else [()]
        for counts in product(*[range(len(records) + 1) for records in unread]):
            if any(counts) and (max_records is None or sum(counts) <= max_records):
                parts = [records[:count] for records, count in zip(unread, counts, strict=True) if count]
                batches += [sum(order, ()) for order in permutations(parts)]
        batch = _pick(batches)
        moved = {record.partition: record.offset + 1 for record in batch}
        positions = tuple((partition, moved.get(partition, at)) for partition, at in member.positions)
        self._update(consumer, is_polling=False, positions=positions)
        print(f"{consumer} polls {list(batch)}")
        return batch

    def _issue_ticket(self, consumer: Consumer) -> Ticket:
        """A commit shares the ticket of a cancelled one that may still arrive, if both are valid."""
        member, ticket = self._get(consumer), Ticket(consumer, 0)
        valid = member.tickets if member.status == "active" else ()
        while ticket in self._tickets or (ticket not in valid and is_in_cancelled_request(self, ticket)):
            ticket = Ticket(consumer, ticket.number + 1)
        self._tickets = tuple(sorted((*self._tickets, ticket), key=lambda one: one.consumer._sort_key))
        others = tuple(other for other in member.tickets if other != ticket)
        self._update(consumer, tickets=(*others, ticket) if member.status == "active" else others)
        return ticket

    def _free_ticket(self, ticket: Ticket) -> None:
        self._tickets = tuple(other for other in self._tickets if other != ticket)
        for member in self._members:
            if ticket in member.tickets and not is_in_cancelled_request(self, ticket):
                self._update(member.consumer, tickets=tuple(t for t in member.tickets if t != ticket))

    @remote
    def _commit(self, ticket: Ticket, offsets: tuple[tuple[int, int], ...]) -> None:
        consumer = ticket.consumer
        if not any(ticket in member.tickets for member in self._members):
            raise CommitFailed(f"{consumer} is not in the current generation of {consumer.group!r}")
        self._store_offsets(consumer.group, offsets)

    def _store_offsets(self, group: str, offsets: tuple[tuple[int, int], ...]) -> None:
        for partition, offset in offsets:
            others = [entry for entry in self._committed if entry[:2] != (group, partition)]
            self._committed = tuple(sorted([*others, (group, partition, offset)]))

    def _leave(self, consumer: Consumer) -> None:
        member = self._get(consumer)
        self._commit_automatically(member)
        self._members = tuple(other for other in self._members if other.consumer != consumer)
        if member.status == "active":
            self._note_loss(consumer.group)

    def _note_loss(self, group: str) -> None:
        for member in self._list_members(group):
            if member.status == "active":
                self._update(member.consumer, must_rejoin=True)

    def _list_members(self, group: str) -> list[Member]:
        return [member for member in self._members if member.consumer.group == group]

    def _get(self, consumer: Consumer) -> Member:
        for member in self._members:
            if member.consumer == consumer:
                return member
        raise ModelError(f"the consumer {consumer} has closed or crashed; call {self}.subscribe(...) again")

    def _update(self, consumer: Consumer, **changes: Any) -> None:
        changed = self._get(consumer)._replace(**changes)
        self._members = tuple(changed if member.consumer == consumer else member for member in self._members)

    def _check_partition(self, partition: int) -> None:
        if partition not in range(self.partitions):
            raise ModelError(
                f"{self} has no partition {partition!r}; they are numbered from 0, and `partitions` is "
                f"{self.partitions}"
            )

    def _check_offset(self, partition: int, offset: int) -> None:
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

    @simplification()
    def _assigns_all_partitions(self) -> None:
        """A consumer may `assign` partitions to itself, and is then never fenced."""

    @simplification()
    def _keeps_all_records(self) -> None:
        """Retention and compaction remove records."""

    @simplification()
    def _has_no_transactions(self) -> None:
        """Producers may use transactions."""

    @simplification()
    def _rebalances_eagerly(self) -> None:
        """A group may have static members, rebalance listeners and incremental rebalancing."""


def _pick(options: list[T]) -> T:
    """Choose one, or block if there is none. A trace does not show a choice that has only one option."""
    return options[0] if len(options) == 1 else choose(options)
