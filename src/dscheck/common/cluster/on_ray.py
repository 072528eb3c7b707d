"""The cluster interface on Ray (https://docs.ray.io), which schedules work and detects lost workers.

Every wait polls, so that it notices Ctrl-C and the loss of the head.
"""

import logging
import os
import signal
import socket
import warnings
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from itertools import islice
from time import monotonic, sleep
from typing import Any, Final
from urllib.parse import urlsplit

import ray
from ray.exceptions import RayError, RayTaskError

from dscheck._engine import WorkerLost
from dscheck.common.cluster import local
from dscheck.common.cluster.cluster import Actor, Cluster, ClusterError, Future
from dscheck.common.importing import sibling_modules
from dscheck.common.option_names import format_option
from dscheck.common.version import version

_START_TIMEOUT: Final = 120.0
"""Seconds to wait for new actors to start."""
_CONNECT_TIMEOUT: Final = 15.0
"""Seconds to wait for a connection, and between probes of the head; Ray would retry for minutes."""
_POLL_INTERVAL: Final = 0.2
"""Seconds between checks for cancellation while waiting."""


@contextmanager
def connect(address: str) -> Iterator[Cluster]:
    """Connect to a cluster. An existing Ray connection is reused and left open.

    `address` is the head's HOST:PORT, "auto" to find a running cluster, or "local" to start one.
    """
    owns_connection = not ray.is_initialized()
    cluster = _RayCluster()
    try:
        if owns_connection:
            _join(address)
        cluster.check()
        yield cluster
    except WorkerLost as lost:  # even after Ray's retries
        raise ClusterError(f"the cluster lost a task: {lost}") from None
    finally:
        cluster.kill_actors()
        if owns_connection:
            cluster.cancel()
            # A thread that calls Ray after its shutdown would kill the process. So the waiting threads get
            # time to poll once more, and notice the cancellation.
            sleep(2 * _POLL_INTERVAL)
            ray.shutdown()


def _join(address: str) -> None:
    # With that variable, Ray would start a head itself. Unlike `local.start`, it would not confine that head
    # to the loopback interface.
    if address == "auto" and os.environ.get("RAY_ADDRESS") == "local":
        option = format_option("cluster", "local")
        raise ClusterError(f"RAY_ADDRESS=local names no running cluster: unset it, or use {option}")
    options = {"logging_level": logging.CRITICAL, "log_to_driver": False, "include_dashboard": False}
    ray._private.worker._worker_logs_enabled = False  # or Ray reports dead workers on stdout, inside a result
    sigterm_handler = signal.getsignal(signal.SIGTERM)
    try:
        if address not in ("auto", "local"):
            _probe(address)
        with warnings.catch_warnings(action="ignore"):  # they concern features that dscheck does not use
            if address == "local":
                local.start(**options)
            else:
                ray.init(address, **options)
    except (RayError, RuntimeError) as error:  # a wrong token or version; Ray's message has the fix
        raise ClusterError(f"cannot join the cluster {address}: {' '.join(str(error).split())}") from None
    except (OSError, ValueError) as error:
        reason = "none runs on this machine" if address == "auto" else error
        raise ClusterError(f"cannot join the cluster {address} ({reason}): {_describe_start()}") from None
    # Ray installs its own handler of SIGTERM, which would exit at an arbitrary point. Restore ours.
    if signal.getsignal(signal.SIGTERM) is not sigterm_handler:
        signal.signal(signal.SIGTERM, sigterm_handler)


def _probe(address: str) -> None:
    """Raise OSError unless HOST:PORT accepts a connection, and ValueError for another form of address."""
    url = urlsplit(f"//{address}")
    if not url.hostname or url.port is None:
        raise ValueError("write auto, local, or the head's HOST:PORT")
    socket.create_connection((url.hostname, url.port), _CONNECT_TIMEOUT).close()


class _RayCluster(Cluster):
    def __init__(self) -> None:
        self._actors: list[Actor] = []
        self._is_cancelled, self._last_probe = False, monotonic()

    @property
    def cores(self) -> int:
        return max(1, int(ray.cluster_resources().get("CPU", 0)))

    def check(self) -> None:
        """Raise ClusterError unless the cluster has cores, and every node has this version of dscheck."""

        def installed() -> str:  # sent as code, since the node may lack dscheck
            try:
                from dscheck.common.version import version
            except ImportError:
                return "no dscheck"
            return f"dscheck {version()}"

        nodes = [node for node in ray.nodes() if node["Alive"] and node["Resources"].get("CPU")]
        if not nodes:
            raise ClusterError("the cluster has no cores: add machines with `ray start --address`")
        addresses = sorted({node["NodeManagerAddress"] for node in nodes})
        query = ray.remote(num_cpus=0)(installed)
        # Each node has a resource `node:ADDRESS`. Requesting a little of it runs the task on that node.
        replies = [query.options(resources={f"node:{address}": 0.001}).remote() for address in addresses]
        self._wait_until_scheduled(replies, self.cores)
        for address, remote_version in zip(addresses, self.gather(replies), strict=True):
            if remote_version != installed():
                raise ClusterError(
                    f"{address} has {remote_version}: install dscheck {version()} in Ray's environment there"
                )

    def map[T, R](self, function: Callable[[T], R], items: Iterable[T]) -> Iterator[R]:
        self._check_alive()
        # `ray.remote` accepts only plain functions, so any other callable is passed as an argument.
        apply = ray.remote(name="dscheck")(lambda function, item: function(item))
        submitted = (apply.remote(function, item) for item in items)
        running = deque(islice(submitted, self.cores + 1))
        # If the caller stops early, the remaining tasks are left to finish. Cancelling a task that has just
        # ended can make Ray abort.
        while running:
            yield from self.gather([running.popleft()])
            running.extend(islice(submitted, 1))

    def ship_class(self, kind: type) -> None:
        if not kind.__module__.startswith("dscheck."):
            for module in sibling_modules(kind):
                ray.cloudpickle.register_pickle_by_value(module)

    def spawn(self, count: int, make: Callable[..., Any], *arguments: Any) -> list[Actor]:
        self.kill_actors()
        cores = self.cores
        # If there are more actors than cores, they reserve none. Otherwise some would never start.
        remote = ray.remote(num_cpus=1 if count <= cores else 0, scheduling_strategy="SPREAD")(DscheckActor)
        self._actors = [remote.remote(make, *arguments) for _ in range(count)]
        self._wait_until_scheduled([actor.__ray_ready__.remote() for actor in self._actors], cores)
        return self._actors

    def kill_actors(self) -> None:
        for actor in self._actors:
            ray.kill(actor)

    def share(self, value: Any) -> Future:
        return ray.put(value)

    def call(self, actor: Actor, method: str, *arguments: Any) -> Future:
        return actor.call.remote(method, *arguments)

    def scatter(self, parts: int, actor: Actor, method: str, *arguments: Any) -> list[Future]:
        if parts == 1:  # with `num_returns=1`, Ray would not unpack the list
            return [actor.call_single.remote(method, *arguments)]
        return list(actor.call.options(num_returns=parts).remote(method, *arguments))

    def gather(self, futures: Sequence[Future]) -> list[Any]:
        """Wait for the values. Raise a call's own exception, or WorkerLost for any failure of Ray."""
        while self._poll(futures):
            pass
        try:
            return list(ray.get(list(futures)))
        except RayError as error:
            cause: BaseException = error
            while isinstance(cause, RayTaskError):
                cause = cause.cause
            if isinstance(cause, RayError):
                raise WorkerLost(str(cause).strip().partition("\n")[0]) from None
            raise cause from None

    def _check_alive(self) -> None:
        """Raise if the work was cancelled or the head is gone.

        Without its head, Ray soon ends the process with exit status 1, which for dscheck means "violated".
        So the loss must be noticed, and reported as an error, before that.
        """
        if self._is_cancelled:
            raise KeyboardInterrupt
        if monotonic() > self._last_probe + _CONNECT_TIMEOUT:
            head = ray.get_runtime_context().gcs_address
            try:
                _probe(head)
            except OSError as error:
                self._actors = []  # they cannot be killed without the head
                message = f"the head of the cluster, {head}, is gone ({error})"
                raise ClusterError(
                    f"{message}: start it again; a search with a checkpoint can be resumed"
                ) from None
            self._last_probe = monotonic()

    def _poll(self, futures: Sequence[Future]) -> int:
        """Wait briefly, and return the number of unfinished futures."""
        self._check_alive()
        _, unfinished = ray.wait(list(futures), num_returns=len(futures), timeout=_POLL_INTERVAL)
        return len(unfinished)

    def _wait_until_scheduled(self, futures: Sequence[Future], cores: int) -> None:
        """Wait for trivial tasks that only need scheduling; `cores` is the cluster's size when they began."""
        deadline = monotonic() + _START_TIMEOUT
        while pending := self._poll(futures):
            if self.cores < cores:  # Ray takes some seconds to notice a lost node
                raise WorkerLost("a machine is gone")
            if monotonic() > deadline:
                raise ClusterError(
                    f"{pending} of {len(futures)} workers were not scheduled within {_START_TIMEOUT:.0f} s: "
                    "see `ray status`, and use fewer workers"
                )

    def cancel(self) -> None:
        self._is_cancelled = True


class DscheckActor:
    """A Ray actor that wraps any object. It is not restarted, since it would lose its state."""

    def __init__(self, make: Callable[..., Any], *arguments: Any) -> None:
        self._wrapped = make(*arguments)

    def call(self, method: str, *arguments: Any) -> Any:
        return getattr(self._wrapped, method)(*arguments)

    def call_single(self, method: str, *arguments: Any) -> Any:
        """Call a method that returns a list of one item, and return the item."""
        return self.call(method, *arguments)[0]


def _describe_start() -> str:
    return f"start one with `ray start --head`, or try things out with {format_option('cluster', 'local')}"
