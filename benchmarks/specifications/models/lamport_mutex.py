"""Lamport's mutual exclusion with logical clocks, as nodes that send messages over FIFO channels.

A port of `LamportMutex` by Stephan Merz, in specifications/lamport_mutex of
https://github.com/tlaplus/Examples.
"""

from __future__ import annotations

from dscheck import Message, Model, Node, action, always, bound, param, receive, require, var


class Request(Message):
    clock: int


class Ack(Message):
    pass


class Release(Message):
    pass


class Process(Node):
    clock: int = var(1)
    requests: dict[Process, int] = var({})
    """The timestamp of each open request that this process knows, including its own."""
    acks: set[Process] = var(set())
    critical: bool = var(False)


class LamportMutex(Model):
    processes: int = param(3)
    max_clock: int = param(6)

    network = "fifo"

    def setup(self) -> None:
        self.make(Process, self.processes, "p")

    @action
    def request(self, p: Process) -> None:
        require(p not in p.requests)
        p.requests[p] = p.clock
        p.acks = {p}
        p.broadcast(Request(clock=p.clock))

    @action
    def enter(self, p: Process) -> None:
        require(len(p.acks) == self.processes)
        _, oldest = min((clock, q) for q, clock in p.requests.items())
        require(oldest is p)
        p.critical = True

    @action
    def leave(self, p: Process) -> None:
        require(p.critical)
        p.critical = False
        del p.requests[p]
        p.acks.clear()
        p.broadcast(Release())

    @receive
    def on_request(self, p: Process, m: Request) -> None:
        p.requests[m.src] = m.clock
        p.clock = max(p.clock, m.clock) + 1
        p.reply(m, Ack())

    @receive
    def on_ack(self, p: Process, m: Ack) -> None:
        p.acks.add(m.src)

    @receive
    def on_release(self, p: Process, m: Release) -> None:
        del p.requests[m.src]

    @bound
    def clocks_are_small(self) -> bool:
        return all(p.clock <= self.max_clock for p in self.all(Process))

    @always
    def type_ok(self) -> bool:
        clocks = [m.clock for m in self.in_flight(Request)]
        for p in self.all(Process):
            clocks += [p.clock, *p.requests.values()]
        return all(1 <= clock <= self.max_clock + 1 for clock in clocks)

    @always
    def bounded_network(self, p: Process, q: Process) -> bool:
        return len(self.in_flight(Message, src=p, dst=q)) <= 3

    @always
    def mutex(self) -> bool:
        return sum(p.critical for p in self.all(Process)) <= 1
