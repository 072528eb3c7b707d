"""Queue-based load levelling, with backpressure and load shedding against overload.

The worker is faster than the normal load, so it can catch up after a burst. But users time out and retry. A
worker that processes every queued request then spends its time on expired ones, while the next ones expire
and are retried too. This retry storm outlasts the burst: a metastable failure (Bronson et al., "Metastable
Failures in Distributed Systems", HotOS 2021).

So the worker drops expired requests (load shedding), and the queue is bounded: a request that does not fit is
rejected at once (backpressure).

Time is discrete, and a request is represented only by its arrival time. Rejected users do not retry, and
there is no backoff.
"""

from typing import ClassVar

from dscheck import (
    Count,
    Model,
    action,
    always,
    before,
    choose,
    eventually_always,
    every_step,
    mutant,
    param,
    require,
    sometimes,
    var,
)


class LoadLevellingQueue(Model):
    """Bounded queue with load shedding: it never overflows, and timeouts stop after a burst."""

    pinned: ClassVar = (
        Count({"burst": 4}, 4, 9),
        Count({}, 7, 15),
        Count({"bursts": 4, "patience": 3}, 93, 252),
    )
    speed: int = param(2, "requests that the worker can do in a tick", least=2)
    patience: int = param(2, "ticks that a user waits for an answer", least=1)
    retries: bool = param(True, "whether users retry after a timeout")
    room: int = param(8, "requests that fit into the queue", least=1)
    burst: int = param(8, "users in a burst", least=1)
    bursts: int = param(1, "number of bursts", least=1)

    queue: list[int] = var([])
    """The number of queued requests from each tick, oldest first. `[3, 0, 1]` is one request from the latest
    tick, and three from two ticks before."""
    gave_up: int = var(0)
    """The number of users who timed out in the last tick."""
    past: int = var(0)
    """The number of bursts so far."""

    @action
    def tick(self) -> None:
        """Advance time, with at most one new user."""
        self.pass_time(choose((0, 1)))

    @action(fair=False)
    def tick_with_burst(self) -> None:
        """Advance time, with a burst of new users."""
        require(self.past < self.bursts)
        self.past += 1
        self.pass_time(self.burst)

    def pass_time(self, users: int) -> None:
        """Run one tick: admit new and retrying users, process requests, and count the timeouts."""
        if self.retries:
            users += self.gave_up
        queue = [*self.queue, self.admitted(users)]
        self.work(queue)
        # The last entry is this tick's, so the requests left in `queue[-patience]` expire now.
        self.gave_up = queue[-self.patience] if len(queue) >= self.patience else 0
        while queue and not queue[0]:
            queue.pop(0)
        self.queue = queue

    def admitted(self, users: int) -> int:
        """Return how many requests fit into the queue. The others are rejected."""
        return min(users, self.room - sum(self.queue))

    def work(self, queue: list[int]) -> None:
        """Process up to `speed` requests, oldest first."""
        left = self.speed
        for at, requests in enumerate(queue):
            if len(queue) - at > self.patience and self.sheds_expired():
                queue[at] = 0
            else:
                queue[at] -= min(requests, left)
                left -= min(requests, left)

    def sheds_expired(self) -> bool:
        """Return whether the worker drops expired requests, which takes no time."""
        return True

    # -- properties

    @always
    def within_capacity(self) -> bool:
        return sum(self.queue) <= self.room

    @eventually_always
    def recovers(self) -> bool:
        return self.gave_up == 0

    @every_step
    def sheds_only_expired(self) -> bool:
        """A request that has not expired leaves the queue only by being processed."""
        queue = before(lambda: list(self.queue))
        # The requests of the last `patience - 1` ticks have not expired before this step.
        waiting = sum(queue[max(0, len(queue) + 1 - self.patience) :])
        return sum(self.queue) >= waiting - self.speed

    @always
    def sheds_all_expired(self) -> bool:
        """With load shedding, no request stays queued after the tick in which it expires."""
        return not self.sheds_expired() or len(self.queue) <= self.patience

    @sometimes
    def catches_up(self) -> bool:
        return self.past == self.bursts and not self.queue

    @sometimes
    def absorbs_a_burst(self) -> bool:
        return sum(self.queue) >= min(self.burst, self.room) - self.speed


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=LoadLevellingQueue, breaks="recovers", steps=4)
class NoLoadShedding(LoadLevellingQueue):
    """The worker processes expired requests too, so it stays behind and all users keep retrying.

    It recovers without retries (`--no-retries`), or if the queue is too short for a request to expire
    (`--room 4`).
    """

    def sheds_expired(self) -> bool:
        return False


@mutant(of=LoadLevellingQueue, breaks="within_capacity", steps=2)
class UnboundedQueue(LoadLevellingQueue):
    """The queue is unbounded, and grows until memory is exhausted."""

    bursts: int = param(2, "number of bursts", least=1)

    def admitted(self, users: int) -> int:
        return users
