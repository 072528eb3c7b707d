"""The base class of the built-in workloads, and their checks of JSON values.

`NodeWorkload` chooses keys and the share of reads by the run's settings, which each seed draws.

`self.keys` keys are in use at a time. With 3 keys and `uses=50`, workload steps 0 to 49 of a run use the keys
0 to 2, steps 50 to 99 the keys 1 to 3, and so on. That keeps the history of each key short enough to check.
"""

from collections.abc import Iterator
from typing import Any, ClassVar, Final, cast

from dscheck.recording.systems.system import Session
from dscheck.recording.workloads.workload import Client, Workload
from dscheck.simulation.execution.rpc import NodeSession
from dscheck.simulation.settings import Settings

_MIN_USES: Final = 12
"""The setting `key_lifetime` does not reduce `uses` below this, or transactions would rarely conflict."""


class NodeWorkload(Workload):
    """A workload whose clients send requests to nodes. An instance serves one run."""

    needs_settling: ClassVar[bool] = False
    """Whether the replicas get time to converge before the final reads."""
    run_settings = Settings()
    """Its `key_lifetime` is a factor for `uses`, and its `read_weight` is the ratio of reads to writes."""

    def prepare(self, session: Session) -> None:
        self._used_keys: set[int] = set()

    def key(self, client: Client, uses: int) -> int:
        """Draw one of the current keys. The oldest is replaced after every `uses` steps, by default."""
        uses = max(min(uses, _MIN_USES), round(uses * self.run_settings.key_lifetime))
        key = client.progress.done // uses + client.random.randrange(self.keys)
        self._used_keys.add(key)
        return key

    def steps(self, client: Client) -> list[bool]:
        """Draw the 1 to `longest` accesses of a transaction: True for a read, and False for a write."""
        return [self._draw_is_read(client) for _ in range(client.random.randint(1, self.longest))]

    def _draw_is_read(self, client: Client) -> bool:
        weight = self.run_settings.read_weight
        return client.random.random() < weight / (1 + weight)

    def _resume_used_keys(self, client: Client, batch: int = 1) -> Iterator[list[int]]:
        """Yield the keys that steps have used, in batches, for the final read.

        That read runs again after an error. The client's memory then makes this resume at the failed batch.
        """
        keys = sorted(self._used_keys)
        for first in range(client.memory.get("next key", 0), len(keys), batch):
            yield keys[first : first + batch]
            client.memory["next key"] = first + batch


def get_session(client: Client) -> NodeSession:
    return cast("NodeSession", client.session)


def is_integer(value: Any) -> bool:
    """Whether a JSON value is an integer, which `true` and `1.0` are not."""
    return type(value) is int


def is_integer_list(value: Any) -> bool:
    """Whether a JSON value is an array of integers, or null, which is how Go writes an empty one."""
    return value is None or (isinstance(value, list) and all(map(is_integer, value)))
