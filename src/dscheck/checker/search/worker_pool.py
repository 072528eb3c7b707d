"""The worker pool of a distributed search. It only routes messages; the engine defines their content.

Each state has one worker as its *owner*, which decides whether the state is new. The engine in this process
is the coordinator, and proceeds in rounds. In each, it sends every worker a command, such as to expand some
states (`send`). The workers then pass the successors to their owners, and return the new ones (`exchange`).
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from dscheck._engine import Worker, WorkerLost, resident_bytes
from dscheck.common.resources import default_memory, default_workers

if TYPE_CHECKING:
    from dscheck.common.cluster.cluster import Actor, Cluster, Future

_MAX_DEFAULT_WORKERS: Final = 100
"""Workers exchange states all-to-all, so further cores are better used as threads."""
BATCH_STATES: Final = 1 << 18
"""A worker expands at most this many states per round for each owner that it sends to.

The batch of successors for one owner then takes a megabyte or more.
"""
_MAX_ROUND_STATES: Final = 1 << 23
"""The most states per worker and round. It holds them, and all their successors, in memory."""
_BYTES_PER_STATE: Final = 100
"""A worker's memory for each state of a round.

The coordinator needs a third of that for each such state of every worker.
"""


@dataclass(frozen=True, slots=True)
class ClusterStats:
    workers: int
    """The final number of workers; 0 if the search ended before any were needed."""
    losses: int
    """The number of times that a worker was lost. Each time, all were replaced."""


class WorkerPool:
    """The workers of one search. The engine calls the public methods by name."""

    def __init__(self, cluster: Cluster, workers: int | None, memory: int | None) -> None:
        """`workers` is the number of workers; by default, one per core, up to `_MAX_DEFAULT_WORKERS`.

        `memory` is in bytes per worker; the default is its share of its machine's free memory.
        """
        self._cluster, self._requested_workers, self._memory = cluster, workers, memory
        self._workers: list[Actor] = []
        self._losses = 0

    @property
    def stats(self) -> ClusterStats:
        return ClusterStats(len(self._workers), self._losses)

    def start_workers(self) -> tuple[int, int]:
        """Start new workers on the current machines.

        Return their number, and how many states each should expand in a round.
        """
        cores = self._cluster.cores
        count = self._requested_workers or min(cores, _MAX_DEFAULT_WORKERS)
        self._workers = self._cluster.spawn(count, _create_worker, cores / count, self._memory)
        memory = self._memory or default_memory()
        # With this many states per worker, a round takes at most a quarter of `memory` on a worker, and a
        # third on the coordinator. The rest is left for other uses. `memory` is None if the system does not
        # report it.
        capacity = memory // (_BYTES_PER_STATE * max(count, 4)) + 1 if memory else _MAX_ROUND_STATES
        return count, min(BATCH_STATES * count, capacity, _MAX_ROUND_STATES)

    def send(self, setup: bytes | None, commands: list[bytes]) -> list[bytes]:
        """Send each worker its command, and return the replies.

        `setup` has the newly learned rules, if there are any. It is sent to each machine only once.
        """
        cluster, assignments = self._cluster, zip(self._workers, commands, strict=True)
        shared_setup = setup and cluster.share(setup)
        return self._gather(
            [cluster.call(worker, "execute", shared_setup, command) for worker, command in assignments]
        )

    def exchange(self) -> list[bytes]:
        """Send successors to their owners, which reply with the new ones. Workers communicate directly."""
        cluster, count = self._cluster, len(self._workers)
        # outgoing[worker][owner] is a batch of successors, and replies[owner][worker] marks its new states.
        outgoing = [cluster.scatter(count, worker, "partition", count) for worker in self._workers]
        replies = [
            cluster.scatter(count, owner, "insert_owned", *batches)
            for owner, *batches in zip(self._workers, *outgoing, strict=True)
        ]
        incoming = zip(self._workers, *replies, strict=True)
        return self._gather([cluster.call(worker, "collect_output", *marks) for worker, *marks in incoming])

    def _gather(self, futures: list[Future]) -> list[bytes]:
        try:
            return self._cluster.gather(futures)
        except WorkerLost:
            self._losses += 1
            raise


def _create_worker(cores: float, memory: int | None) -> Worker:
    """Create a worker with a share of `cores`. This runs on the worker's machine."""
    local_cores, free_memory = default_workers(), default_memory()
    cores = min(cores, local_cores)
    if not memory and free_memory:  # the limit is on the whole process, which may also be the coordinator's
        memory = (resident_bytes() or 0) + int(free_memory * cores / local_cores)
    return Worker(max(1, int(cores)), memory)
