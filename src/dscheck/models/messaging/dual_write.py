"""The dual-write problem, and its solution by publishing from the database's log.

A database and a message broker share no transaction. If a service writes to both, they diverge when one write
fails, or when two requests reach them in different orders (Kleppmann, "Designing Data-Intensive
Applications", 2017, chapter 11). So the service writes only to the database. A relay publishes the committed
changes in log order, and retries each until the broker acknowledges it.

A publication that times out takes effect at once or never; it does not arrive late. `transactional_outbox`
adds crashes, and events that are not idempotent.
"""

from collections import deque
from typing import ClassVar, Literal

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    choose,
    eventually_always,
    mutant,
    param,
    require,
    sometimes,
    var,
)


class Request(Node):
    """A request that writes a new value to the one record."""

    state: Literal["new", "open", "committed", "rolled back"] = var("new")


class DualWrite(Model):
    """Dual write avoided by a log relay: subscribers converge to the database's value."""

    pinned: ClassVar = (Count({"requests": 1}, 8, 8), Count({}, 55, 98), Count({"requests": 3}, 363, 897))
    requests: int = param(2, "requests that change the record", least=1)
    timeouts: int = param(1, "timeouts of the broker", least=0)

    database: Request | None = var(None)
    """The request whose value is stored."""
    log: deque[Request] = var(deque())
    """The committed requests that are not yet published."""
    subscriber: Request | None = var(None)
    """The request whose value was published last."""
    timed_out: int = var(0)
    """The number of timeouts so far."""

    def setup(self) -> None:
        self.make(Request, self.requests, "r")

    # -- the service

    @action(fair=False)
    def begin(self, r: Request) -> None:
        require(r.state == "new")
        r.state = "open"

    @action
    def commit(self, r: Request) -> None:
        require(r.state == "open")
        r.state, self.database = "committed", r
        self.log.append(r)

    @action(fair=False)
    def roll_back(self, r: Request) -> None:
        """Roll back, after a constraint violation or a lost connection."""
        require(r.state == "open")
        r.state = "rolled back"

    # -- the relay

    @action
    def publish(self, r: Request) -> None:
        require(self.is_next(r))
        self.subscriber = r
        self.log.remove(r)

    @action(fair=False)
    def time_out(self, r: Request) -> None:
        """Time out on the broker, which may or may not have accepted the message."""
        require(self.is_next(r) and self.timed_out < self.timeouts)
        self.timed_out += 1
        if choose(("taken", "lost")) == "taken":
            self.subscriber = r
        self.handle_timeout(r)

    def is_next(self, r: Request) -> bool:
        return bool(self.log) and self.log[0] is r

    def handle_timeout(self, r: Request) -> None:
        """Handle a timeout by leaving the change in the log, to be retried."""

    # -- properties

    @always
    def nothing_invented(self, r: Request) -> bool:
        """Subscribers never have a change that was rolled back."""
        return self.subscriber is not r or r.state != "rolled back"

    @eventually_always
    def converges(self) -> bool:
        return self.subscriber is self.database

    @always
    def logged_once(self, r: Request) -> bool:
        return self.log.count(r) <= 1

    @sometimes
    def all_published(self) -> bool:
        return all(r.state == "committed" for r in self.all(Request)) and not self.log


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=DualWrite, breaks="converges", steps=3)
class NoRetry(DualWrite):
    """After a timeout of the broker, the service logs an error and does not retry."""

    def handle_timeout(self, r: Request) -> None:
        self.log.remove(r)


@mutant(of=DualWrite, breaks="converges", steps=6)
class PublishesWithoutRelay(DualWrite):
    """Each request publishes its own change after committing, so changes can be reordered."""

    def is_next(self, r: Request) -> bool:
        return r in self.log


@mutant(of=DualWrite, breaks="nothing_invented", steps=2)
class PublishesBeforeCommit(DualWrite):
    """The service publishes before it commits, and then the commit fails."""

    def begin(self, r: Request) -> None:
        super().begin(r)
        self.subscriber = r


@mutant(of=DualWrite, breaks="nothing_invented", steps=3)
class RollsBackOnTimeout(DualWrite):
    """The service undoes its change after a timeout, although the broker has accepted the message."""

    def handle_timeout(self, r: Request) -> None:
        self.log.remove(r)
        r.state, self.database = "rolled back", None
