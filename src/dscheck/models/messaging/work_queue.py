"""A work queue with competing consumers, a visibility timeout and a dead-letter queue (DLQ), as in SQS.

A received job stays in the queue. It is hidden, and becomes visible again unless it is acknowledged in time,
so a crash of its worker does not lose it. A slow worker may still be running when the job is redelivered, so
the effect and a record of it must be written in one transaction. A poison message, which crashes every
worker, moves to the dead-letter queue after a number of attempts.

There are no clocks: the timeout may expire at any time, so a good job can be dead-lettered too, whether it
was done or not. Jobs are unordered.
"""

from typing import ClassVar, Literal

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    before,
    budget,
    durable,
    eventually,
    every_step,
    mutant,
    param,
    require,
    sometimes,
    volatile,
)


class Job(Node):
    """A message in the queue, and its effects."""

    state: Literal["waiting", "hidden", "deleted", "set aside"] = durable("waiting")
    """A job is hidden during its visibility timeout. "Set aside" is the dead-letter queue."""
    tries: int = durable(0)
    """The number of deliveries."""
    effects: int = durable(0)
    """How often its effect, such as charging a card, has happened."""


class PoisonJob(Job):
    """A poison message: it crashes every worker."""


class Worker(Node):
    job: Job | None = volatile(None)
    is_done: bool = volatile(False)
    """Whether it has processed its job, and has yet to acknowledge it."""


class WorkQueue(Model):
    """Work queue with a visibility timeout: every job takes effect once, or is dead-lettered."""

    pinned: ClassVar = (
        Count({"jobs": 1, "pool": 1}, 212, 527),
        Count({}, 878, 3_646),
        Count({"jobs": 2}, 11_040, 48_464),
    )
    jobs: int = param(1, "jobs, besides one poison message", least=1)
    pool: int = param(2, "workers", least=1)
    tries: int = param(2, "deliveries before a job is dead-lettered", least=1)
    crashes: int = budget("crash", 1)

    def setup(self) -> None:
        self.make(Job, self.jobs, "job")
        self.make(PoisonJob, 1, "poison")
        self.make(Worker, self.pool, "w")

    # -- the queue

    @action
    def take(self, w: Worker, j: Job) -> None:
        require(w.job is None and j.state == "waiting" and j.tries < self.tries)
        w.job, j.state = j, "hidden"
        self.count_delivery(j)

    def count_delivery(self, j: Job) -> None:
        j.tries += 1

    @action
    def visibility_timeout(self, j: Job) -> None:
        """Expire the visibility timeout. The worker is dead or slow."""
        require(j.state == "hidden")
        j.state = "waiting"

    @action
    def dead_letter(self, j: Job) -> None:
        """Move the job to the dead-letter queue."""
        require(j.state == "waiting" and j.tries == self.tries)
        j.state = "set aside"

    # -- workers

    @action
    def work(self, w: Worker, j: Job) -> None:
        require(w.job is j and not w.is_done and not isinstance(j, PoisonJob))
        w.is_done = True
        if self.is_new(j):
            j.effects += 1

    def is_new(self, j: Job) -> bool:
        """Return whether the job has had no effect yet. This is checked in the effect's transaction."""
        return j.effects == 0

    @action
    def acknowledge(self, w: Worker, j: Job) -> None:
        require(w.job is j and w.is_done)
        if j.state != "set aside":
            j.state = "deleted"
        w.job, w.is_done = None, False

    @action
    def die(self, w: Worker) -> None:
        """Crash on a poison message, and restart."""
        require(isinstance(w.job, PoisonJob))
        w.job, w.is_done = None, False

    # -- properties

    @always
    def nothing_lost(self, j: Job) -> bool:
        """A deleted job has taken effect, or a worker still has it."""
        return j.state != "deleted" or j.effects > 0 or any(w.job is j for w in self.all(Worker))

    @always
    def no_duplicates(self, j: Job) -> bool:
        return j.effects <= 1

    @eventually
    def settled(self, j: Job) -> bool:
        return j.state in ("deleted", "set aside")

    @always
    def respects_delivery_limit(self, j: Job) -> bool:
        """A job is dead-lettered after exactly `tries` deliveries."""
        return j.tries == self.tries if j.state == "set aside" else j.tries <= self.tries

    @every_step
    def settled_is_final(self, j: Job) -> bool:
        """A deleted or dead-lettered job stays so."""
        return before(lambda: j.state) in ("waiting", "hidden", j.state)

    @sometimes
    def done(self, j: Job) -> bool:
        return j.state == "deleted"


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=WorkQueue, breaks="nothing_lost", steps=2)
class AcksBeforeProcessing(WorkQueue):
    """A job is deleted on delivery, as with automatic acknowledgement."""

    def take(self, w: Worker, j: Job) -> None:
        super().take(w, j)
        j.state = "deleted"


@mutant(of=WorkQueue, breaks="no_duplicates", steps=5)
class NonIdempotentJobs(WorkQueue):
    """Jobs are not idempotent, so a redelivery to a second worker repeats the effect."""

    def is_new(self, j: Job) -> bool:
        return True


@mutant(of=WorkQueue, breaks="settled", steps=3, params={"pool": 1})
class NoDeadLetterQueue(WorkQueue):
    """Deliveries are not counted, so a poison message crashes workers forever."""

    def count_delivery(self, j: Job) -> None:
        pass
