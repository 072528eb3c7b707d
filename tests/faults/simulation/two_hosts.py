"""Runs the scenarios of `tcp_scenarios.txt` on two hosts: network namespaces, or simulated machines."""

from __future__ import annotations

import os
import select
import signal
import socket
import subprocess
import sys
from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any, NamedTuple

from dscheck.harness.environment import Fault
from dscheck.harness.plan import SECOND
from dscheck.recording.runtime import Runtime
from dscheck.simulation.events import EventQueue, RandomStream
from dscheck.simulation.execution.network import LinkFault
from dscheck.simulation.machines.program import Program
from dscheck.simulation.servers.host import ServerHost
from dscheck.simulation.servers.refusals import Refusals
from dscheck.simulation.servers.segments import Address, pack_host
from dscheck.simulation.servers.tasks import Tasks
from dscheck.simulation.servers.world import ServerWorld
from dscheck.simulation.settings import Settings

COMMAND = (sys.executable, "-IS", str(Path(__file__).with_name("tcp_host.py")))
OTHER = {"a": "b", "b": "a"}
HANGS = "hangs"
CONNECTED = ("b: l = listen()", "a: s = connect()", "b: s = l.accept()[0]")


class Line(NamedTuple):
    action: str
    result: str


def read_scenarios() -> dict[str, list[Line]]:
    scenarios = {}
    for paragraph in Path(__file__).with_name("tcp_scenarios.txt").read_text().split("\n\n")[1:]:
        name, *texts = paragraph.replace("\nconnected\n", "\n".join(["", *CONNECTED, ""])).splitlines()
        parts = (text.partition(" -> ") for text in texts)
        scenarios[name] = [Line(action.strip(), result) for action, _, result in parts]
    return scenarios


class Hosts(ABC):
    """The hosts a and b. Each public method but `run` and `execute` is a line of a scenario."""

    def run(self, lines: Iterable[Line], port: int) -> Iterator[Line]:
        """Yield the lines with the results that they have here, up to the first that hangs."""
        for action, _ in lines:
            host, is_code, code = action.partition(": ")
            if is_code:
                result = self.execute(host, f"port = {port}") or self.execute(host, code)
            else:
                method, *arguments = action.split()
                result = getattr(self, method)(*arguments) or ""
            yield Line(action, result)
            if result == HANGS:
                return

    @abstractmethod
    def execute(self, host: str, code: str) -> str: ...

    @abstractmethod
    def cut(self, senders: str = "ab") -> None:
        """Silently drop what these hosts send."""

    @abstractmethod
    def heal(self) -> None: ...

    @abstractmethod
    def shorten(self) -> None:
        """Make the default limits on retransmissions short enough to wait for."""

    @abstractmethod
    def kill(self, host: str) -> None: ...

    @abstractmethod
    def power(self, host: str) -> None: ...

    @abstractmethod
    def start(self, host: str) -> None: ...

    @abstractmethod
    def pause(self, host: str) -> None: ...

    @abstractmethod
    def resume(self, host: str) -> None: ...


def _ip(arguments: str) -> None:
    subprocess.run(["ip", *arguments.split()], check=True)


class RealHosts(Hosts):
    """Two network namespaces, joined by a veth pair and to nothing else.

    A host's packets are dropped by sending them to a wrong MAC address. After a power loss, its interface
    moves to a new namespace, which knows none of its connections.
    """

    _ADDRESSES = {"a": "192.0.2.1", "b": "192.0.2.2"}  # noqa: RUF012

    def __init__(self, stack: ExitStack) -> None:
        self._stack, self._count = stack, 0
        self._programs: dict[str, subprocess.Popen[bytes]] = {}
        self._namespaces = {host: self._add_namespace() for host in "ab"}
        self._cut, self._without_power = "", ""
        a, b = (f"name veth-{host} address 02:00:00:00:00:0{host}" for host in "ab")
        _ip(f"-n {self._namespaces['a']} link add {a} type veth peer {b} netns {self._namespaces['b']}")
        for host in "ab":
            self._bring_up(host)
        for host in "ab":
            self.start(host)

    def _add_namespace(self) -> str:
        self._count += 1
        name = f"dscheck-tcp-{os.getpid()}-{self._count}"
        _ip(f"netns add {name}")
        self._stack.callback(_ip, f"netns delete {name}")
        return name

    def _bring_up(self, host: str) -> None:
        _ip(f"-n {self._namespaces[host]} address add {self._ADDRESSES[host]}/24 dev veth-{host}")
        _ip(f"-n {self._namespaces[host]} link set veth-{host} up")

    def _route(self) -> None:
        for host, other in OTHER.items():
            is_lost = host in self._cut or self._without_power
            neighbour = f"{self._ADDRESSES[other]} lladdr 02:00:00:00:00:0{'f' if is_lost else other}"
            _ip(f"-n {self._namespaces[host]} neighbour replace {neighbour} dev veth-{host} nud permanent")

    def execute(self, host: str, code: str) -> str:
        program = self._programs[host]
        assert program.stdin
        assert program.stdout
        program.stdin.write(f"{code}\n".encode())
        is_ready = select.select([program.stdout], [], [], 60)[0]
        return program.stdout.readline().decode().strip() if is_ready else HANGS

    def cut(self, senders: str = "ab") -> None:
        self._cut = senders
        self._route()

    def heal(self) -> None:
        self.cut("")

    def shorten(self) -> None:
        for name in ("tcp_retries2", "tcp_syn_retries"):
            assert self.execute("a", f"open('/proc/sys/net/ipv4/{name}', 'wb', 0).write(b'1')") == "1"

    def kill(self, host: str) -> None:
        self._programs[host].kill()
        self._programs[host].wait()

    def power(self, host: str) -> None:
        self._without_power = host
        self._route()
        self.kill(host)

    def start(self, host: str) -> None:
        if self._without_power == host:
            old, self._namespaces[host] = self._namespaces[host], self._add_namespace()
            _ip(f"-n {old} link set veth-{host} netns {self._namespaces[host]}")
            self._bring_up(host)
            self._without_power = ""
        self._route()
        command = ["ip", "netns", "exec", self._namespaces[host], *COMMAND, self._ADDRESSES[OTHER[host]]]
        program = subprocess.Popen(command, bufsize=0, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self._programs[host] = self._stack.enter_context(program)
        self._stack.callback(program.kill)

    def pause(self, host: str) -> None:
        self._programs[host].send_signal(signal.SIGSTOP)
        os.waitpid(self._programs[host].pid, os.WUNTRACED)

    def resume(self, host: str) -> None:
        self._programs[host].send_signal(signal.SIGCONT)


class SimulatedHosts(Hosts):
    """The nodes n0 and n1 of a world. Its methods must be called in a task."""

    _NUMBERS = {"a": 1, "b": 2}  # noqa: RUF012
    _CONTROL_PORT = 7

    def __init__(self, world: ServerWorld) -> None:
        self._world = world
        self._controls: dict[str, Any] = {}
        self._stopped: set[str] = set()
        for host, number in self._NUMBERS.items():
            peer = socket.inet_ntoa(pack_host(self._NUMBERS[OTHER[host]]))
            world.start_server(number, Program((*COMMAND, peer, str(self._CONTROL_PORT)), {}), None, {})
        self._nodes = dict(zip("ab", world.servers.values(), strict=True))
        for host in "ab":
            self._connect(host)

    def _connect(self, host: str) -> None:
        self._world.tasks.wait(SECOND)
        address = Address(self._NUMBERS[host], self._CONTROL_PORT)
        self._controls[host] = self._world.client_host.connect(address, 1000).makefile("rwb", 0)

    def execute(self, host: str, code: str) -> str:
        self._controls[host].write(f"{code}\n".encode())
        try:
            return str(self._controls[host].read(1000).decode().strip())
        except TimeoutError:
            self.kill(host)
            return HANGS

    def cut(self, senders: str = "ab") -> None:
        for host, other in OTHER.items():
            link = self._world.network.get_link(self._nodes[host].name, self._nodes[other].name)
            loss = LinkFault(Fault("partition", 0, 0, ()), 1.0, RandomStream(0, host))
            link.faults = [loss] if host in senders else []

    def heal(self) -> None:
        self.cut("")

    def shorten(self) -> None:
        """Do nothing, since simulated time is cheap."""

    def kill(self, host: str, *, loses_power: bool = False) -> None:
        self._nodes[host].kill(loses_power=loses_power)
        self._stopped.add(host)
        self._world.tasks.wait(SECOND)

    def power(self, host: str) -> None:
        self.kill(host, loses_power=True)

    def start(self, host: str) -> None:
        self._nodes[host].start()
        self._stopped.remove(host)
        self._connect(host)

    def pause(self, host: str) -> None:
        self._nodes[host].pause()
        self._nodes[host].pause_faults.append(Fault("pause", 0, 0, ()))

    def resume(self, host: str) -> None:
        self._nodes[host].pause_faults.pop()
        self._nodes[host].resume()

    def restore(self) -> None:
        """End all faults, for the next scenario."""
        self.heal()
        for host in "ab":
            if self._nodes[host].pause_faults:
                self.resume(host)
            if host in self._stopped:
                self.start(host)


def run_for_real(lines: list[Line]) -> list[Line]:
    with ExitStack() as stack:
        return list(RealHosts(stack).run(lines, port=1000))


def run_simulated(scenarios: dict[str, list[Line]], seed: int = 0) -> dict[str, list[Line]]:
    """Run the scenarios one after another, since the start of a program is the main cost."""
    results: dict[str, list[Line]] = {}
    events = EventQueue(is_virtual=True, deadline=None)
    settings = Settings(nodes=2, max_messages=10**6, max_output=10**9)
    tasks = Tasks(events, Runtime(), Refusals("two hosts"))

    def run() -> None:
        hosts = SimulatedHosts(world)
        for port, (name, lines) in enumerate(scenarios.items(), 1000):
            hosts.restore()
            results[name] = list(hosts.run(lines, port))

    with closing(ServerHost()) as host, closing(ServerWorld(host, tasks, settings, seed, events)) as world:
        task = tasks.start("c0", run)
        events.advance(10**6 * SECOND, lambda: task.is_done)
    return results
