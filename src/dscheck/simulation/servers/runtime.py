"""What a `System` gets in a simulation instead of real hosts, processes, ports and time.

A system's code takes these from `recording/runtime.py`, so the same code runs for real and simulated:

    the code calls              in a simulation
    sleep(1)                    suspends its task for one simulated second
    find_free_port()            returns 20001, 20002, and so on, so that runs repeat
    Server(command).start()     starts the command on the simulated machine of its host
    host.connect(...)           returns a socket on the simulated network

A socket or a process that the code creates itself would bypass the simulation, and is refused. The caller can
then use the client program instead.

A run has three phases:

    1. Before the first server starts, the system may run real commands such as `initdb`, in a real folder.
    2. It starts one `Server` on each host. The machine gets a copy of that folder.
    3. The caller sets `is_set_up`, and the workload begins. Only an own step may then start a server.
"""

import socket
import stat
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import cache
from itertools import count
from pathlib import Path
from typing import Any, Final, cast

from dscheck.common.launching.access import create_work_folder
from dscheck.harness.plan import to_nanoseconds
from dscheck.recording.network.hosts import Host, Network
from dscheck.recording.processes import Server
from dscheck.recording.runtime import REAL, Runtime, get_runtime, use_runtime
from dscheck.simulation.events import EventQueue
from dscheck.simulation.servers.files import SystemFolder
from dscheck.simulation.servers.host import ServerHost
from dscheck.simulation.servers.refusals import Refusals
from dscheck.simulation.servers.segments import Address, format_host
from dscheck.simulation.servers.server import LATE_COMMAND, SimulatedServer
from dscheck.simulation.servers.system import SimulatedSystem
from dscheck.simulation.servers.tasks import Tasks
from dscheck.simulation.servers.world import ServerWorld
from dscheck.simulation.settings import Settings

_FIRST_PORT: Final = 20_001
_SOCKET_EVENTS: Final = ("socket.connect", "socket.sendto")
_PROCESS_EVENTS: Final = ("subprocess.Popen", "os.system")
"""These are audit events of Python."""


class SimulatedRuntime(Runtime):
    """The runtime of one run.

    Its `host` runs the programs of all simulated machines. A `_SimulatedHost`, in contrast, is the address of
    one node, as the system's code sees it.
    """

    is_simulated = True
    folder: SystemFolder

    def __init__(
        self, system: SimulatedSystem, host: ServerHost, settings: Settings, seed: int, events: EventQueue
    ) -> None:
        _install_guard()
        self._system, self._host, self._events = system, host, events
        self.refusals = Refusals(system.system_class.name)
        self.world = ServerWorld(host, Tasks(events, self, self.refusals), settings, seed, events)
        self.network = Network(0)
        self.network.hosts = [_SimulatedHost(self, number) for number in range(1, settings.nodes + 1)]
        self._ports, self._tokens = count(_FIRST_PORT), count(1)
        self.is_set_up = False
        self.has_connected = False
        """Whether code in this process has tried to connect through one of the `network`'s hosts."""
        _running.append(self)

    def close(self) -> None:
        _running.remove(self)
        self.world.close()

    @contextmanager
    def create_folder(self) -> Iterator[Path]:
        with create_work_folder(self._host.folder) as folder:
            self.folder = SystemFolder(folder, self._host.working_folder, self._system.setup_results)
            yield folder

    def monotonic_ns(self) -> int:
        return self._events.now

    def sleep(self, seconds: float) -> None:
        self.world.tasks.wait(to_nanoseconds(seconds))

    def token_hex(self, size: int) -> str:
        return f"{next(self._tokens):0{2 * size}x}"

    def find_free_port(self) -> int:
        return next(self._ports)

    def read_version(self, program: Path, read: Callable[[Path], str]) -> str:
        if program not in self._host.versions:
            with use_runtime(REAL):
                self._host.versions[program] = read(program)
        return self._host.versions[program]

    def report_direct_access(self, access: str) -> None:
        if self.world.client_node:
            self.world.client_node.machine.caveats.direct_accesses.add(access)

    def look_for_direct_writes(self) -> None:
        """After the run, find writes to the clients' copy of a node's folder that Python did not see."""
        assert self.world.client_node is not None
        machine = self.world.client_node.machine
        if machine.caveats.direct_accesses:
            return
        changed, _ = machine.take_changes()
        for name, (mode, _, _) in changed.items():
            if stat.S_ISREG(mode) and (node := Path(name).parts[0]) in self.world.settings.node_names:
                self.report_direct_access(f"the test writes the files of {node}")

    def choose_server_class(self, requested: type) -> type:
        if requested is not Server:
            self.refusals.refuse(f"has its own kind of server, {requested.__name__}; use `Server` itself")
        return SimulatedServer


_running: Final[list[SimulatedRuntime]] = []


@cache
def _install_guard() -> None:
    """Refuse real sockets and processes in simulated tasks.

    Python cannot remove an audit hook, so one is installed for all runs. A process is allowed until the first
    server has started.
    """

    def check(event: str, arguments: tuple[Any, ...]) -> None:
        if event in _SOCKET_EVENTS and (running := _find_runtime(arguments[1])):
            arguments[0].close()  # a library does that only after an OSError
            running.refusals.refuse("opens a socket of its own", is_bypass=True)
        runtime = get_runtime() if event in _PROCESS_EVENTS else None
        if isinstance(runtime, SimulatedRuntime) and runtime.world.nodes:
            runtime.refusals.refuse(LATE_COMMAND, is_bypass=True)

    sys.addaudithook(check)


def _find_runtime(address: Any) -> SimulatedRuntime | None:
    """Return the runtime of the current task or, in another thread, the one with a node at this address."""
    if isinstance(runtime := get_runtime(), SimulatedRuntime):
        return runtime
    name = address[0] if isinstance(address, tuple) else None
    return next(
        (other for other in _running if any(host.address == name for host in other.network.hosts)), None
    )


class _SimulatedHost(Host):
    """The host of one node. `number` counts from 1, and is the last byte of its address."""

    def __init__(self, runtime: SimulatedRuntime, number: int) -> None:
        self._runtime, self.number = runtime, number
        self.address = format_host(number)

    def connect(self, address: str, port: int, timeout: float) -> socket.socket:
        self._runtime.has_connected = True
        hosts = cast("Sequence[_SimulatedHost]", self._runtime.network.hosts)
        number = next((host.number for host in hosts if host.address == address), None)
        if number is None:
            self._runtime.refusals.refuse(
                f"connects to {address}; use the `address` of one of `self.network.hosts`"
            )
        return cast("socket.socket", self._runtime.world.client_host.connect(Address(number, port), timeout))
