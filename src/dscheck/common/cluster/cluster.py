"""The interface to a cluster, with an implementation that does all work in this process.

`map` applies a function to independent items. Work that keeps state between calls uses actors. A call of an
actor returns a future at once, and `gather` waits for the results:

>>> cluster = Cluster(cores=2)
>>> actors = cluster.spawn(2, list, "abb")
>>> cluster.gather([cluster.call(actor, "count", "b") for actor in actors])
[2, 2]
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any

from dscheck.common.errors import DscheckError

Actor = Any
"""A handle to a stateful object on some machine."""
Future = Any
"""A handle to a remote value. If it is an argument of `call`, the actor receives the value itself, which does
not pass through this process. In the base class, a future is simply its value.
"""


class ClusterError(DscheckError):
    """A cluster cannot be reached, or cannot do the work."""


class Cluster:
    """Runs tasks and actors. This base class simulates the cores one after another in this process."""

    def __init__(self, cores: int) -> None:
        self._cores = cores

    @property
    def cores(self) -> int:
        """The current number of cores."""
        return self._cores

    def map[T, R](self, function: Callable[[T], R], items: Iterable[T]) -> Iterator[R]:
        """Apply a function in parallel and yield the results in order, reading only a few items ahead."""
        return map(function, items)

    def ship_class(self, kind: type) -> None:
        """Send the code of a user's class along with its instances: other machines lack it."""

    def spawn(self, count: int, make: Callable[..., Any], *arguments: Any) -> list[Actor]:
        """Create `count` actors with `make(*arguments)`, spread over the machines. Earlier actors end."""
        return [make(*arguments) for _ in range(count)]

    def share(self, value: Any) -> Future:
        """Store a value that many calls need, so that it is sent to each machine once."""
        return value

    def call(self, actor: Actor, method: str, *arguments: Any) -> Future:
        """Call a method asynchronously. An actor runs its calls in order."""
        return getattr(actor, method)(*arguments)

    def scatter(self, parts: int, actor: Actor, method: str, *arguments: Any) -> list[Future]:
        """Call a method that returns a list of `parts` items, and return a future for each."""
        return list(self.call(actor, method, *arguments))

    def gather(self, futures: Sequence[Future]) -> list[Any]:
        """Wait for the values. Re-raises a call's error; raises WorkerLost if an actor or value is gone."""
        return list(futures)

    def cancel(self) -> None:
        """Interrupt every thread that waits for the cluster."""
