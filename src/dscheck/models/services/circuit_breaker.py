"""A circuit breaker with the states closed, open and half-open.

While closed, the breaker counts consecutive failures, and opens at a threshold. While open, it rejects calls
at once. After a pause it is half-open and admits one trial call, whose outcome closes or reopens it (Nygard,
"Release It!", 2007). Outcomes of calls that began before the last state change are ignored.

Left out: timers, failure rates over a sliding window, and fallbacks.
"""

from typing import ClassVar, Literal

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    before,
    every_step,
    mutant,
    param,
    recoverable,
    require,
    sometimes,
    var,
)


class Caller(Node):
    call: Literal["none", "sent", "answered", "failed"] = var("none")


class CircuitBreaker(Model):
    """Circuit breaker: it closes only after a successful call, and can always close again."""

    pinned: ClassVar = (
        Count({"callers": 1}, 26, 58),
        Count({}, 264, 900),
        Count({"callers": 3}, 1_944, 9_040),
    )
    callers: int = param(2, "callers", least=1)
    errors: int = param(2, "errors in a row that open the breaker", least=1)

    healthy: bool = var(True)
    """Whether calls to the service succeed."""
    breaker: Literal["closed", "open", "half-open"] = var("closed")
    failed: int = var(0)
    """The number of consecutive failures."""
    current: set[Caller] = var(set())
    """The callers whose calls began after the last state change. Only their outcomes count."""
    proof: bool = var(True)
    """History variable: whether a call has succeeded since the breaker last opened."""

    def setup(self) -> None:
        self.make(Caller, self.callers, "c")

    # -- the service

    @action
    def change_health(self) -> None:
        self.healthy = not self.healthy

    @action
    def answer(self, c: Caller) -> None:
        require(c.call == "sent")
        c.call = "answered" if self.healthy else "failed"
        self.proof |= self.healthy

    # -- callers, and the breaker that they share

    @action
    def start_call(self, c: Caller) -> None:
        require(c.call == "none" and self.admits())
        c.call = "sent"
        self.current.add(c)

    def admits(self) -> bool:
        """Return whether a call may start. The half-open state admits one."""
        return self.breaker == "closed" or (self.breaker == "half-open" and not self.current)

    @action
    def receive_outcome(self, c: Caller) -> None:
        require(c.call in ("answered", "failed"))
        if self.is_current(c):
            self.record_outcome(c.call == "answered")
        self.end_call(c)

    @action
    def give_up(self, c: Caller) -> None:
        """Time out, which counts as a failure."""
        require(c.call == "sent")
        if self.is_current(c):
            self.record_outcome(False)
        self.end_call(c)

    def end_call(self, c: Caller) -> None:
        c.call = "none"
        self.current.discard(c)

    def is_current(self, c: Caller) -> bool:
        return c in self.current

    def record_outcome(self, is_good: bool) -> None:
        """Count an outcome, and change the state if necessary."""
        self.failed = 0 if is_good else self.failed + 1
        if self.breaker == "half-open":
            self.change_state("closed" if is_good else "open")
        elif self.failed == self.errors:
            self.change_state("open")

    @action
    def try_again(self) -> None:
        """End the pause, and become half-open."""
        require(self.breaker == "open")
        self.change_state("half-open")

    def change_state(self, state: Literal["closed", "open", "half-open"]) -> None:
        self.breaker, self.failed = state, 0
        self.current.clear()
        self.proof &= state != "open"

    # -- properties

    @always
    def closes_only_after_success(self) -> bool:
        """The breaker is closed only if a call has succeeded since it last opened."""
        return self.breaker != "closed" or self.proof

    @always
    def one_trial(self) -> bool:
        """At most one trial call is in progress."""
        return self.breaker != "half-open" or len(self.current) <= 1

    @recoverable
    def can_close(self) -> bool:
        return self.breaker == "closed"

    @always
    def open_rejects(self) -> bool:
        """No call starts while the breaker is open."""
        return self.breaker != "open" or not self.current

    @every_step
    def opens_at_the_threshold(self) -> bool:
        """The breaker leaves the closed state after exactly `errors` consecutive failures."""
        if self.breaker == "closed" or before(lambda: self.breaker) != "closed":
            return self.failed < self.errors
        return self.breaker == "open" and before(lambda: self.failed) == self.errors - 1

    @every_step
    def outcomes_count(self, c: Caller) -> bool:
        """A success resets the count of failures, and an error or a timeout adds to it."""
        call = before(lambda: c.call if c in self.current else "none")
        # Only a step that ends a call in `current` is checked.
        if call == "none" or c.call != "none" or c in self.current:
            return True
        if call == "answered":
            return self.breaker == "closed" and self.failed == 0
        return self.breaker == "open" or self.failed == before(lambda: self.failed) + 1

    @sometimes
    def makes_trial_call(self) -> bool:
        return self.breaker == "half-open" and len(self.current) == 1


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=CircuitBreaker, breaks="closes_only_after_success", steps=8)
class CountsStaleReplies(CircuitBreaker):
    """A late reply from before the outage closes the breaker while the service is still down."""

    def is_current(self, c: Caller) -> bool:
        return True


@mutant(of=CircuitBreaker, breaks="one_trial", steps=7)
class UnlimitedTrialCalls(CircuitBreaker):
    """The half-open breaker admits all calls, which overload the recovering service."""

    def admits(self) -> bool:
        return self.breaker != "open"


@mutant(of=CircuitBreaker, breaks="can_close", steps=10)
class IgnoresTrialTimeout(CircuitBreaker):
    """A timeout of the trial call is not reported, so the breaker stays half-open forever."""

    def give_up(self, c: Caller) -> None:
        require(c.call == "sent")
        c.call = "none"
