"""The base class for sessions on queues that redeliver a job until it is acknowledged."""

from abc import abstractmethod
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from dscheck.recording.systems.system import NoEffect, Session


class Consumer(Session):
    """A session on a job queue. A subclass defines `receive` and `acknowledge`, besides `enqueue`.

    The queue workload calls `dequeue` within a `transaction`, and the job is acknowledged when that
    completes. To simulate a crash, the workload sometimes closes the session before that. The system must
    then deliver the job again.
    """

    _delivery: Any = None
    """The system's handle for the delivery that has yet to be acknowledged."""

    @abstractmethod
    def receive(self) -> tuple[int, Any] | None:
        """Take a job without acknowledging it.

        Returns:
            The job, and any value by which `acknowledge` can identify this delivery. None if the queue is
            empty, and no client holds a job.

        Raises:
            NoEffect: If other clients hold all remaining jobs.
        """

    @abstractmethod
    def acknowledge(self, delivery: Any) -> None:
        """Acknowledge a delivery, so that its job is not redelivered."""

    def dequeue(self) -> int | None:
        try:
            received = self.receive()
        except self.errors as error:
            # The system may have handed out a job. But that job is never acknowledged, so it is delivered
            # again, and the call has no lasting effect.
            self.close()
            raise NoEffect(str(error)) from error
        if received is None:
            return None
        job, self._delivery = received
        return job

    @contextmanager
    def transaction(self) -> Iterator[None]:
        self._delivery = None
        yield
        if self._delivery is not None:
            self.acknowledge(self._delivery)
