"""Initial messages, batch delivery and anonymous messages."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from dscheck import (
    Message,
    Model,
    ModelError,
    Node,
    Verdict,
    action,
    always,
    budget,
    choose,
    explore,
    param,
    receive,
    replay,
    require,
    var,
)
from dscheck.checker.search.reduction.symmetry import NotSymmetric
from dscheck.checker.traces.pictures.arrows import Delivery, find_arrows
from dscheck.checker.traces.pictures.sequence import draw


class Job(Message, anonymous=True):
    number: int


class Urgent(Job): ...


class Office(Node):
    given: int = var(0)


class Worker(Node):
    batches: tuple[tuple[int, ...], ...] = var(())


class Work(Model):
    """A worker receives any number of jobs in one batch."""

    jobs: int = param(3)

    def setup(self) -> None:
        self.offices = self.make(Office, 2, "o")
        [self.worker] = self.make(Worker, 1, "w")
        for number in range(self.jobs):
            self.offices[0].send(self.worker, Job(number=number))

    @receive
    def on_jobs(self, w: Worker, jobs: tuple[Job, ...]) -> None:
        w.batches += (tuple(job.number for job in jobs),)

    @always
    def one_by_one(self) -> bool:
        return all(len(batch) < 3 for batch in self.worker.batches)


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["explicit", "symbolic"])
def test_every_batch_is_delivered(engine: str) -> None:
    result = explore(Work(jobs=2), engine=engine)  # type: ignore[arg-type]
    assert (result.verdict, result.levels if engine == "explicit" else None) in (
        (Verdict.HOLDS, (1, 3, 2)),
        (Verdict.HOLDS, None),
    )
    assert (result.states, result.actions["on_jobs"]) == (6, 5)


@pytest.mark.slow
def test_initial_messages_appear_in_trace_and_diagram() -> None:
    result = explore(Work())
    assert result.trace is not None
    numbers = [message.body for message in result.trace.in_flight]
    assert numbers == ["Job(number=0)", "Job(number=1)", "Job(number=2)"]
    assert "  0  set-up\n     + Job(number=0) ->w1\n" in str(result)
    assert [(arrow.sent, arrow.arrived, arrow.delivery) for arrow in find_arrows(result.trace)] == [
        (0, 1, Delivery.RECEIVED)
    ] * 3
    assert "->w1, initially in flight, received in step 1".replace(">", "&gt;") in draw(result.trace)
    assert replay(result.to_json(), Work()).verdict is Verdict.VIOLATED


class EitherWay(Work):
    """The initial states differ in their messages."""

    def setup(self) -> None:
        super().setup()
        self.offices[0].send(self.worker, Urgent(number=choose((7, 8))))


@pytest.mark.slow
def test_initial_states_differ_by_what_is_in_flight() -> None:
    assert explore(EitherWay(jobs=0)).levels == (2, 2)
    with pytest.raises(NotSymmetric, match="does not support initial messages in flight"):
        explore(EitherWay(jobs=0), symmetry="on")


class Requests(Work):
    """Two offices send the same job."""

    @action
    def ask(self, o: Office) -> None:
        require(not o.given)
        o.given = 1
        o.send(self.worker, Job(number=1))

    @always
    def asked_once(self) -> bool:
        jobs = self.in_flight(Job)
        return len(jobs) == (Job(number=1, dst=self.worker) in jobs)


class Counted(Requests):
    network = "bag"


@pytest.mark.slow
def test_anonymous_messages_of_different_senders_are_equal() -> None:
    assert explore(Requests(jobs=0)).verdict is Verdict.HOLDS
    assert explore(Counted(jobs=0)).verdict is Verdict.HOLDS, "two copies of one message"


@pytest.mark.slow
def test_copies_of_one_message_arrive_together_too() -> None:
    """Both offices have sent the same job, so a batch has one copy or both."""
    assert explore(Counted(jobs=0), depth=2).actions["on_jobs"] == 2
    assert explore(Counted(jobs=0), depth=3).actions["on_jobs"] == 2 + 2


class Cut(Requests):
    cuts: int = budget("partition", 1)


def test_partition_does_not_block_anonymous_messages() -> None:
    one_side = explore(Cut(jobs=1))
    assert one_side.verdict is Verdict.VIOLATED, "one job is there already"
    assert explore(Cut(jobs=0), deadlock=False).verdict is Verdict.HOLDS


class Answering(Work):
    @receive
    def on_jobs(self, w: Worker, jobs: tuple[Job, ...]) -> None:
        w.reply(jobs[0], Job(number=9))


class InOrder(Work):
    network = "fifo"


class Twice(Work):
    repeats: int = budget("duplicate", 1)


class Unheard(Message): ...


class ToNobody(Work):
    def setup(self) -> None:
        super().setup()
        self.worker.send(self.worker, Unheard())


class Crowded(Work):
    one_by_one = None


@pytest.mark.parametrize(
    ("model", "advice"),
    [
        (Answering, "put the sender into a field of the message, and use send(...)"),
        (InOrder, 'a "fifo" network cannot deliver batches; receive one message, such as `m: Vote`'),
        (Twice, "repeats single messages, and this handler takes a batch"),
        (ToNobody, "no method of ToNobody receives Unheard"),
        (lambda: Crowded(jobs=17), "17 messages are in flight, which gives too many possible batches"),
    ],
)
def test_misuse_is_refused(model: Callable[[], Model], advice: str) -> None:
    with pytest.raises(ModelError) as refused:
        explore(model())
    assert advice in str(refused.value)
