"""The Disruptor's ring buffer with several producers and consumers, as nodes that share a list of slots.

A port of `Disruptor_MPMC` and `RingBuffer` by Nicholas Schultz-Møller, in specifications/Disruptor of
https://github.com/tlaplus/Examples.
"""

from __future__ import annotations

from dataclasses import dataclass, field

from dscheck import Model, Node, action, always, bound, param, require, var


class Writer(Node):
    claimed: int = var(-1)
    busy: bool = var(False)


class Reader(Node):
    cursor: int = var(-1)
    """The last sequence number that it has finished reading."""
    busy: bool = var(False)
    consumed: list[int] = var([])


@dataclass
class Slot:
    value: int | None = None
    published: bool = False
    """Flips with each write, so its meaning alternates between the laps of the ring."""
    readers: set[Reader] = field(default_factory=set)
    writers: set[Writer] = field(default_factory=set)


class Disruptor(Model):
    writers: int = param(3)
    readers: int = param(3)
    size: int = param(4)
    max_published: int = param(10)

    ring: list[Slot] = var([])
    next_sequence: int = var(0)

    def setup(self) -> None:
        self.make(Writer, self.writers, "w")
        self.make(Reader, self.readers, "r")
        self.ring = [Slot() for _ in range(self.size)]

    def get_slot(self, sequence: int) -> Slot:
        return self.ring[sequence % self.size]

    def is_published(self, sequence: int) -> bool:
        lap = sequence // self.size
        return self.get_slot(sequence).published == (lap % 2 == 0)

    @action
    def begin_write(self, w: Writer) -> None:
        require(not w.busy)
        require(self.next_sequence - min(r.cursor for r in self.all(Reader)) <= self.size)
        w.claimed, w.busy = self.next_sequence, True
        self.next_sequence += 1
        slot = self.get_slot(w.claimed)
        slot.writers.add(w)
        slot.value = w.claimed

    @action
    def end_write(self, w: Writer) -> None:
        require(w.busy)
        w.busy = False
        slot = self.get_slot(w.claimed)
        slot.writers.remove(w)
        slot.published = not slot.published

    @action
    def begin_read(self, r: Reader) -> None:
        require(not r.busy and self.is_published(r.cursor + 1))
        r.busy = True
        slot = self.get_slot(r.cursor + 1)
        slot.readers.add(r)
        r.consumed.append(slot.value)

    @action
    def end_read(self, r: Reader) -> None:
        require(r.busy)
        r.busy = False
        r.cursor += 1
        self.get_slot(r.cursor).readers.remove(r)

    @bound
    def few_published(self) -> bool:
        return self.next_sequence <= self.max_published

    @always
    def type_ok(self) -> bool:
        for slot in self.ring:
            if not (slot.readers <= set(self.all(Reader)) and slot.writers <= set(self.all(Writer))):
                return False
        consumed = [value for r in self.all(Reader) for value in r.consumed]
        return self.next_sequence >= 0 and all(isinstance(value, int) and value >= 0 for value in consumed)

    @always
    def no_data_races(self) -> bool:
        return all(len(slot.writers) <= 1 and not (slot.readers and slot.writers) for slot in self.ring)
