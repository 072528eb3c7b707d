"""A fixed-window rate limiter: several gateways count a client's requests in a shared store.

The store has a counter that expires at the end of the window. Checking the counter, incrementing it and
setting its expiry must be atomic; in Redis this needs a script. Separate commands cause the two usual bugs: a
check-then-act race, and a counter that never expires.

Around the boundary between two windows, twice the limit can pass in a short time. Sliding windows and token
buckets, which limit such bursts, are left out.
"""

from typing import ClassVar

from dscheck import (
    Count,
    Counter,
    Model,
    Node,
    action,
    always,
    budget,
    counter,
    each,
    mutant,
    param,
    recoverable,
    require,
    sometimes,
    var,
    volatile,
)


class Gateway(Node):
    busy: bool = volatile(False)
    """Whether it is between two commands to the store. Only mutants use more than one."""


class RateLimiter(Model):
    """Fixed-window rate limiter: at most `limit` requests pass in a window, and windows end."""

    pinned: ClassVar = (Count({}, 6, 15), Count({"limit": 100}, 101, 300))
    gateways: int = param(2, "servers that let requests through", least=1)
    limit: int = param(5, "requests that may pass in a window", least=1)

    count: Counter = var(counter())
    """The counter in the shared store."""
    has_end: bool = var(False)
    """Whether the counter has an expiry."""
    passed: Counter = var(counter())
    """History variable: the number of requests admitted in this window."""

    def setup(self) -> None:
        self.make(Gateway, self.gateways, "g")

    @action
    def request(self, g: Gateway) -> None:
        """Admit a request. A rejection changes nothing, and so is not modelled."""
        require(self.count < self.limit)
        self.admit()

    def admit(self) -> None:
        self.count += 1
        self.passed += 1
        self.start_window()

    def start_window(self) -> None:
        self.has_end = True

    @action
    def end_window(self) -> None:
        require(self.has_end)
        self.has_end = False
        self.count.reset(0)
        self.passed.reset(0)

    # -- properties

    @always
    def within_limit(self) -> bool:
        return self.passed <= self.limit

    @recoverable
    def can_admit(self) -> bool:
        """The client is never blocked forever."""
        return self.count < self.limit

    @sometimes
    def refuses(self) -> bool:
        return self.count == self.limit


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=RateLimiter, breaks="within_limit", steps=4, params={"limit": 1})
class CheckThenAct(RateLimiter):
    """Check and increment are separate commands, so two gateways can read the same count."""

    @action
    def check_count(self, g: Gateway) -> None:
        require(not g.busy and self.count < self.limit)
        g.busy = True

    def request(self, g: Gateway) -> None:
        require(g.busy)
        g.busy = False
        self.admit()


@mutant(of=RateLimiter, breaks="can_admit", steps=2, params={"limit": 1})
class NonAtomicExpiry(RateLimiter):
    """INCR, then EXPIRE: after a crash in between, the counter never expires and blocks the client."""

    crashes: int = budget("crash", 1)

    def request(self, g: Gateway) -> None:
        require(not g.busy)
        # Only the first request of a window is followed by EXPIRE.
        g.busy = self.count == 0
        super().request(g)

    def start_window(self) -> None:
        pass

    @action
    def expire(self, g: Gateway) -> None:
        require(g.busy)
        g.busy, self.has_end = False, True


@mutant(of=RateLimiter, breaks="within_limit", steps=2, params={"limit": 1})
class PerGatewayCounters(RateLimiter):
    """Each gateway has its own counter, so the effective limit grows with their number."""

    counts: dict[Gateway, Counter] = var(each(counter()))

    def request(self, g: Gateway) -> None:
        require(self.counts[g] < self.limit)
        self.counts[g] += 1
        self.admit()

    def end_window(self) -> None:
        super().end_window()
        self.counts = each(counter())
