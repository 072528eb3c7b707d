"""Which system `record --simulate` runs, and with which options. The file of a saved run stores this."""

from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, Final

from dscheck.common.errors import DscheckError
from dscheck.harness.plan import get_fault_kind
from dscheck.harness.roles import list_role_faults
from dscheck.recording.network.hosts import Network
from dscheck.recording.systems import format_system_source, load_system_class
from dscheck.recording.systems.steps import select_steps
from dscheck.recording.systems.system import System, resolve_level
from dscheck.simulation.servers.client_program.choice import (
    MOVE_CLASS,
    find_declared_need,
    locate_class,
    uses_open_connection,
)
from dscheck.simulation.servers.files import SetupResults
from dscheck.simulation.settings import FAULT_KINDS, FAULTS, RESTARTS

SYSTEM_SHAPE: Final = {
    "source": str,
    "level": str,
    "program": (str, None),
    "settings": {"*": str},
    "promotes": bool,
    "client_program?": bool,
}


@dataclass(frozen=True)
class SimulatedSystem:
    origin: str | type[System]
    """A built-in name, `file.py:Class` with an absolute path, or a class."""
    level: str = ""
    """The guarantee to request from the system, such as an isolation level; empty for its default."""
    program: str | None = None
    """Another executable for its servers."""
    settings: Mapping[str, str] = field(default_factory=dict)
    """Settings of its servers, by their own names."""
    promotes: bool = False
    """Whether the runs have the fault `failover`, which promotes a replica to primary."""
    was_in_program: bool | None = None
    """In a replay, whether the saved run used the client program."""
    setup_results: SetupResults = field(default_factory=dict, init=False, repr=False, compare=False)
    """What its setup commands wrote in earlier runs, so that they need not run again."""

    @cached_property
    def system_class(self) -> type[System]:
        return load_system_class(self.origin) if isinstance(self.origin, str) else self.origin

    @property
    def source(self) -> str:
        return self.origin if isinstance(self.origin, str) else format_system_source(self.origin)

    @property
    def full_level(self) -> str:
        """The name under which the system lists `level`, or that of its default level."""
        return resolve_level(self.system_class, self.level)

    @property
    def begins_in_program(self) -> bool:
        """Whether a run begins in the client program, provided that the class can use it."""
        if (declared := find_declared_need(self.system_class)) is not None:
            return declared
        if self.was_in_program is not None:
            return self.was_in_program
        return not uses_open_connection(self.system_class)

    def check(self, faults: Sequence[str]) -> None:
        """Raise DscheckError if the class shows that it cannot be simulated with these faults."""
        system, reason = self.system_class, ""
        resolve_level(system, self.level)  # raises for a level that the system lacks
        known = (*FAULTS, *list_role_faults(FAULT_KINDS, system._node_roles))
        select_steps(system, faults, known)  # raises for a saved run whose step the class no longer has
        if system.driver in ("sqlite3", "duckdb"):
            reason = "it runs inside dscheck's process, and not as a server"
        elif "S3" in system.offers and system.start.__module__.startswith("dscheck."):
            reason = "dscheck starts no server for it; write a class with the command of yours"
        elif system.driver != system._simulated_driver and not locate_class(system):
            reason = f"its client, {system.driver}, needs a process of its own; {MOVE_CLASS}"
        elif system.restart is not System.restart and set(map(get_fault_kind, faults)) & set(RESTARTS):
            reason = "it has its own `restart`, but after a simulated crash only its commands are run again"
        elif self.promotes and not system.supports_failover:
            reason = "it does not support promoting a replica, which failover needs; redis does"
        if reason:
            raise DscheckError(f"cannot simulate {system.name}: {reason}")

    def start(self, network: Network, *, syncs: bool) -> AbstractContextManager[System]:
        """Return the context in which its servers run. `syncs`: whether they must sync what they write."""
        # The second and third arguments are the URL of an existing server and a path for logs.
        return self.system_class.started(self.level, "", None, network, **self.list_options(syncs=syncs))

    def list_options(self, *, syncs: bool) -> dict[str, Any]:
        """Return the keyword arguments of `System.started`. A user's own may not take `settings`."""
        settings = {"settings": dict(self.settings)} if self.settings else {}
        return {"syncs": syncs, "program": self.program, **settings}

    def to_json(self) -> dict[str, Any]:
        options = {"level": self.level, "program": self.program, "promotes": self.promotes}
        return {"source": self.source, **options, "settings": dict(self.settings)}

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> SimulatedSystem:
        options = data["level"], data["program"], data["settings"], data["promotes"]
        return cls(data["source"], *options, was_in_program=data.get("client_program"))
