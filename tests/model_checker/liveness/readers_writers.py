"""A readers-writers lock with a FIFO queue that prevents starvation.

Follows ReadersWriters.tla (DeFrain, TLA+ Examples) step by step.
"""

from __future__ import annotations

from dscheck import Model, Node, action, always, always_eventually, choose, require, var


class Actor(Node):
    is_reading: bool = var(False)
    is_writing: bool = var(False)


class ReadersWriters(Model):
    """Fairness applies to `stop` as a whole, not to each actor."""

    waiting: tuple[tuple[str, Actor], ...] = var(())

    def setup(self) -> None:
        self.actors = self.make(Actor, 3, "a")

    @action
    def request_read(self, a: Actor) -> None:
        require(("read", a) not in self.waiting)
        self.waiting += (("read", a),)

    @action
    def request_write(self, a: Actor) -> None:
        require(("write", a) not in self.waiting)
        self.waiting += (("write", a),)

    @action
    def admit(self) -> None:
        require(self.waiting and not any(a.is_writing for a in self.actors))
        (mode, first), *rest = self.waiting
        if mode == "read":
            first.is_reading = True
        else:
            require(not any(a.is_reading for a in self.actors))
            first.is_writing = True
        self.waiting = tuple(rest)

    @action
    def stop(self) -> None:
        a = choose([a for a in self.actors if a.is_reading or a.is_writing])
        if a.is_reading:
            a.is_reading = False
        else:
            a.is_writing = False

    @always
    def writers_are_alone(self, a: Actor, b: Actor) -> bool:
        return not a.is_writing or not (b.is_reading or (b is not a and b.is_writing))

    @always_eventually
    def reads(self, a: Actor) -> bool:
        return a.is_reading

    @always_eventually
    def writes(self, a: Actor) -> bool:
        return a.is_writing

    @always_eventually
    def stops_reading(self, a: Actor) -> bool:
        return not a.is_reading

    @always_eventually
    def stops_writing(self, a: Actor) -> bool:
        return not a.is_writing
