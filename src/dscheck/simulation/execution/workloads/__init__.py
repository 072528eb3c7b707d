"""Maelstrom's workloads, and the lookup of a workload by name, file or class.

The base class `Workload` is shared with `dscheck record`. Its `act` is one workload step, and its `finish` is
the final read of a node. In reading order:

    workload      `NodeWorkload`, the base class of the built-in workloads
    objects       echo, unique-ids and lin-kv
    replicated    g-set, broadcast, g-counter and pn-counter
    transactions  txn-rw-register and txn-list-append
    kafka         logs with offsets

A workload fails a run at once with `session.require` if a reply is malformed, and with
`session.require_result` if it is well-formed but wrong.

A workload has state, so `find_workload` returns a factory that creates one for each run:

>>> factory = find_workload("g-set")
>>> factory.workload_class.__name__, factory.has_final_read
('GSet', True)
"""

import inspect
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any, Final

from dscheck.common.errors import DscheckError
from dscheck.common.packages import expand_dotted_name
from dscheck.common.user_frames import format_error
from dscheck.recording.lookup import load_class, parse_file_path
from dscheck.recording.workloads import load_workload_class
from dscheck.recording.workloads.workload import Workload
from dscheck.simulation.execution.rpc import MalformedReplyError
from dscheck.simulation.execution.workloads.workload import NodeWorkload
from dscheck.simulation.settings import Settings

WORKLOADS: Final = {
    "echo": "objects.Echo",
    "unique-ids": "objects.UniqueIds",
    "broadcast": "replicated.Broadcast",
    "g-set": "replicated.GSet",
    "g-counter": "replicated.GCounter",
    "pn-counter": "replicated.PnCounter",
    "lin-kv": "objects.LinKv",
    "txn-list-append": "transactions.ListAppend",
    "txn-rw-register": "transactions.RwRegister",
    "kafka": "kafka.Kafka",
}
"""Maps each name to `module.Class` in this package."""


@dataclass(frozen=True)
class WorkloadFactory:
    """Creates a workload for each run. It can be sent to another process."""

    origin: str | type[Workload]
    """A built-in name, `file.py:Class` with an absolute path, or a class."""
    settings: Settings = NodeWorkload.run_settings
    """The default is the settings of a new workload."""

    def __call__(self) -> Workload:
        workload = self.workload_class(self.settings.keys)
        if isinstance(workload, NodeWorkload):
            workload.run_settings = self.settings
        return workload

    def configure(self, settings: Settings) -> WorkloadFactory:
        """Return the factory for a run with these settings.

        A user's workload chooses its keys and functions itself, so it gets the default settings.
        """
        if self.origin not in WORKLOADS:
            settings = Settings()
        if settings == self.settings:
            return self
        return replace(self, settings=settings)

    def __reduce__(self) -> tuple[Any, ...]:
        # This leaves the cached `workload_class` out of the pickle. Another process could not import a class
        # from a user's file by its name, so it loads the class from `origin` again.
        return WorkloadFactory, (self.origin, self.settings)

    @cached_property
    def workload_class(self) -> type[Workload]:
        if not isinstance(self.origin, str):
            return self.origin
        if ".py" in self.origin:
            return load_workload_class(self.origin)
        built_in: type[Workload] = load_class(self.origin, WORKLOADS, __name__, "workload.NodeWorkload")
        return built_in

    @property
    def name(self) -> str:
        """The name of a built-in workload, or else of the class."""
        return str(self.origin) if self.origin in WORKLOADS else self.workload_class.__name__

    @property
    def source(self) -> str:
        """The text with which `find_workload` finds it again, if its class is at the top level of a file."""
        if isinstance(self.origin, str):
            return self.origin
        file = getattr(inspect.getmodule(self.origin), "__file__", None)
        return f"{file}:{self.name}" if file else self.name

    @property
    def has_final_read(self) -> bool:
        return self.workload_class.finish is not Workload.finish

    @property
    def needs_topology(self) -> bool:
        """Whether each node gets a `topology` message after `init`."""
        return getattr(self.workload_class, "needs_topology", False)

    @property
    def needs_settling(self) -> bool:
        return self.has_final_read and getattr(self.workload_class, "needs_settling", True)


def find_workload(workload: str | type[Workload]) -> WorkloadFactory:
    """Return the factory for a name, `file.py:Class` or a class. Raises DscheckError if there is none."""
    if isinstance(workload, str):
        workload = expand_dotted_name(workload)
        if ".py" in workload:
            workload = f"{parse_file_path(workload).absolute()}{workload.rpartition('.py')[2]}"
    elif not (isinstance(workload, type) and issubclass(workload, Workload)):
        raise DscheckError(
            f"{workload!r:.80} is not a workload: pass a name, `file.py:Class` or a subclass of Workload"
        )
    factory = WorkloadFactory(workload)
    act = factory.workload_class.act
    # An `act` from `recording` is either that of the base class, or one that calls a database's client
    # instead of sending messages to a node.
    if act.__module__.startswith("dscheck.recording."):
        raise DscheckError(f"{factory.name} must define an `act` that calls `client.session.request`")
    if inspect.iscoroutinefunction(act) or inspect.isgeneratorfunction(act):
        raise DscheckError(f"{factory.name}.act must be a plain function, without `async` or `yield`")
    # Create one instance, so that an error in its constructor is reported before any run.
    with locate_errors():
        factory()
    return factory


@contextmanager
def locate_errors(subject: str = "workload") -> Iterator[None]:
    """Turn an exception in the code of a workload or system into a DscheckError with its line.

    `subject` names that code in the message. A MalformedReplyError passes unchanged, because its cause is a
    node's reply.
    """
    try:
        yield
    except MalformedReplyError, DscheckError:
        raise
    except (Exception, SystemExit) as error:
        raise DscheckError(f"the {subject} failed: {format_error(error)}") from error
