"""Distributed execution, for `--cluster`.

    cluster.py    the interface `Cluster`: tasks, actors and futures
    on_ray.py     its implementation on Ray
    local.py      starts Ray on this machine, for the address `local`

Tasks, actors and futures are as in Ray, whose head is the node that coordinates the others.
"""

from contextlib import AbstractContextManager, nullcontext
from importlib.util import find_spec

from dscheck.common.cluster.cluster import Cluster, ClusterError

__all__ = ["Cluster", "ClusterError", "connected"]


def connected(cluster: str | Cluster | None) -> AbstractContextManager[Cluster | None]:
    """Return a context manager that connects to `auto`, `local` or `host:port`.

    A `Cluster` or None is passed through.

    Raises:
        ClusterError: Ray is not installed, or the cluster cannot be reached.
    """
    if not isinstance(cluster, str):
        return nullcontext(cluster)
    if find_spec("ray") is None:
        raise ClusterError("a cluster needs Ray: in dscheck's checkout, pip install '.[cluster]'")
    from dscheck.common.cluster.on_ray import connect  # slow to import

    return connect(cluster)
