"""beanstalkd: a queue that by default has its jobs only in memory."""

from dscheck import Usage, simplification
from dscheck.services.queue import MemoryQueue


class Beanstalkd(MemoryQueue):
    """A tube of beanstalkd. It delivers in order. `ack`, `nack` and `reject` are delete, release and bury.

    Attributes:
        is_durable: Whether the server has a binlog. Otherwise a crash loses all jobs.
    """

    order = "fifo"

    @simplification("{self} syncs its binlog after each write, as with -f 0")
    def _syncs_always(self, usage: Usage) -> bool:
        """A power failure may lose the last 50 ms of the binlog."""
        return self.is_durable and usage.can_happen("crash")
