"""Lamport's distributed mutual exclusion: processes enter in the order of their requests' timestamps.

After Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System" (1978), in the form of
LamportMutex.tla (Merz). A process broadcasts a request with its logical clock, and enters once all have
acknowledged it and no earlier request is in its queue. Channels are reliable and FIFO. Only requests carry
timestamps, and crashes are left out.
"""

from typing import ClassVar, Literal

from dscheck import (
    Count,
    Message,
    Model,
    Node,
    action,
    always,
    each,
    ends,
    mutant,
    param,
    receive,
    require,
    sometimes,
    var,
)


class Request(Message):
    time: int


class Reply(Message): ...


class Release(Message): ...


class Process(Node):
    clock: int = var(1)
    asked: int = var(0)
    """The number of its requests so far."""
    requests: dict[Process, int] = var(each(0))
    """The request queue: the timestamp of each process's pending request, or 0."""
    replies: set[Process] = var(set())
    """The processes that have acknowledged its request."""
    is_critical: bool = var(False)


class LamportMutex(Model):
    """Lamport's mutex: mutual exclusion by messages, in the order of logical clock timestamps."""

    pinned: ClassVar = (
        Count({}, 392, 583),
        Count({"turns": 3}, 1_492, 2_325),
        Count({"nodes": 3, "turns": 1}, 20_000, 55_331),
    )
    network: ClassVar[Literal["fifo", "set"]] = "fifo"
    nodes: int = param(2, "processes", least=2)
    turns: int = param(2, "requests of each process", least=1)

    def setup(self) -> None:
        self.make(Process, self.nodes, "p")

    @action
    def request(self, p: Process) -> None:
        require(not p.requests[p] and p.asked < self.turns)
        p.asked += 1
        p.requests[p] = p.clock
        p.broadcast(Request(time=p.clock))

    @receive
    def on_request(self, p: Process, m: Request) -> None:
        p.requests[m.src] = m.time
        self.advance_clock(p, m.time)
        p.reply(m, Reply())

    def advance_clock(self, p: Process, time: int) -> None:
        """Advance the Lamport clock past the message's timestamp."""
        p.clock = max(p.clock, time) + 1

    @receive
    def on_reply(self, p: Process, m: Reply) -> None:
        p.replies.add(m.src)

    @action
    def enter(self, p: Process) -> None:
        require(p.requests[p] and not p.is_critical)
        require(self.has_all_replies(p) and all(self.precedes(p, q) for q in p.peers))
        p.is_critical = True

    def has_all_replies(self, p: Process) -> bool:
        """Require all acknowledgements. By FIFO, every earlier request has then arrived."""
        return len(p.replies) == len(p.peers)

    def precedes(self, p: Process, q: Process) -> bool:
        """Return whether p's request comes first in its own queue; the process id breaks ties."""
        return not p.requests[q] or (p.requests[p], p) < (p.requests[q], q)

    @action
    def leave(self, p: Process) -> None:
        require(p.is_critical)
        p.is_critical = False
        p.requests[p], p.replies = 0, set()
        p.broadcast(Release())

    @receive
    def on_release(self, p: Process, m: Release) -> None:
        p.requests[m.src] = 0

    # -- properties

    @always
    def mutual_exclusion(self, p: Process, q: Process) -> bool:
        return p is q or not (p.is_critical and q.is_critical)

    @always
    def first_come_first_served(self, p: Process, q: Process) -> bool:
        """No process enters while a request with an earlier timestamp waits."""
        if p is q or q.is_critical or not (p.is_critical and q.requests[q]):
            return True
        return (p.requests[p], p) < (q.requests[q], q)

    @ends
    def all_served(self, p: Process) -> bool:
        """In a terminal state, every request has been served."""
        return p.asked == self.turns and not p.requests[p]

    @sometimes
    def timestamps_tie(self, p: Process, q: Process) -> bool:
        return p is not q and p.is_critical and p.requests[p] == q.requests[q]


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=LamportMutex, breaks="first_come_first_served", steps=5)
class NonFifoChannels(LamportMutex):
    """Channels are not FIFO: a reply overtakes a request, or a request overtakes a release."""

    network = "set"


@mutant(of=LamportMutex, breaks="first_come_first_served", steps=3)
class EntersWithoutReplies(LamportMutex):
    """A process enters without waiting for acknowledgements."""

    def has_all_replies(self, p: Process) -> bool:
        return True


@mutant(of=LamportMutex, breaks="first_come_first_served", steps=5)
class NoClockUpdate(LamportMutex):
    """A process does not advance its clock when it receives a request."""

    def advance_clock(self, p: Process, time: int) -> None: ...


@mutant(of=LamportMutex, breaks="first_come_first_served", steps=6)
class BothWinTies(LamportMutex):
    """There is no tie-break: with equal timestamps, each process takes its own request to be first."""

    def precedes(self, p: Process, q: Process) -> bool:
        return not p.requests[q] or p.requests[p] <= p.requests[q]


@mutant(of=LamportMutex, breaks="mutual_exclusion", steps=9)
class ReleasesTooEarly(LamportMutex):
    """A process broadcasts its release as soon as it enters."""

    def enter(self, p: Process) -> None:
        super().enter(p)
        p.broadcast(Release())


@mutant(of=LamportMutex, breaks="deadlock", steps=6)
class BothLoseTies(LamportMutex):
    """There is no tie-break: with equal timestamps, each process waits for the other."""

    def precedes(self, p: Process, q: Process) -> bool:
        return not p.requests[q] or p.requests[p] < p.requests[q]
