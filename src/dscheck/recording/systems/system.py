"""The base classes for a system under test (`System`) and a client's connection to it (`Session`).

A run enters `System.started`, which calls the subclass's `start`, and later `stop`. In between, each client
gets a `Session`, on which the workload calls methods such as `read` and `write`.
"""

import re
import signal
import socket
from abc import ABC, abstractmethod
from collections.abc import Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, closing, contextmanager, nullcontext
from functools import cached_property, partial
from importlib import import_module
from pathlib import Path
from secrets import token_hex
from shutil import copy
from types import FunctionType, ModuleType
from typing import Any, ClassVar, Final, Self, cast

from dscheck.common.account import Doubt
from dscheck.common.errors import DscheckError
from dscheck.common.platforms import require_posix
from dscheck.common.redaction import create_password
from dscheck.common.renamed_members import refuse_renamed_members
from dscheck.harness.roles import name_replicas
from dscheck.recording.disks import Disk, private_disk
from dscheck.recording.network.hosts import Host, Network
from dscheck.recording.processes import Server, interrupt_once
from dscheck.recording.runtime import get_runtime
from dscheck.recording.systems.effects import NoEffect as NoEffect
from dscheck.recording.systems.effects import Request, as_request
from dscheck.recording.systems.interfaces import (
    MissingMethodError,
    OfferedWorkload,
    describe_workloads,
    find_interface,
)
from dscheck.recording.systems.programs import Program, require_supported
from dscheck.recording.systems.server_settings import ServerSettings, SettingRules

REQUEST_TIMEOUT_SECONDS: Final = 1.0
"""A client's time limit for connecting, and for each reply."""


class NotLeader(NoEffect):
    """A definite failure, because this node does not serve the request. The client tries another node.

    Args:
        reason: The node's reply.
        leader: The index of the node that it redirects to, if any.
    """

    def __init__(self, reason: str = "not the leader", leader: int | None = None) -> None:
        super().__init__(reason)
        self.leader = leader


def open_connection(host: Host, address: str, port: int) -> socket.socket:
    """Open a TCP connection that network faults can affect.

    Args:
        host: The host to connect from.
        address: The address to connect to.
        port: The port to connect to.

    Returns:
        A socket with a timeout of `REQUEST_TIMEOUT_SECONDS`.

    Raises:
        NoEffect: If the connection fails.
    """
    with Request("open"):
        try:
            connection = host.connect(address, port, REQUEST_TIMEOUT_SECONDS)
        except OSError as error:
            raise NoEffect(str(error)) from error
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return connection


class System(ABC):
    """A system under test: either started for a run, or a user's server that is given by a URL.

    A subclass sets `name` and `levels`, and defines `start`, `session`, `version` and `answers`. A cluster
    also sets `sizes`, and defines `leader`. Nodes are numbered from 0.

    `start` puts one `Server` for each of `self.network.hosts` into `self.servers`, with its data and log in
    `self.folder`, and then calls `launch`. `self.level` is the level that the user has chosen.
    """

    name: ClassVar[str]
    """The system's name in messages and in the names of folders."""
    driver: ClassVar[str] = "socket"
    """The name of the client module. The default suits protocols that are implemented on plain sockets."""
    extra: ClassVar[str] = ""
    """The optional dependency that installs the driver, as in ``pip install '.[postgres]'``."""
    levels: ClassVar[Mapping[str, str]]
    """Maps each isolation level or read mode to a text for the subclass's own use. The first is the default.

    The text is usually the request that selects the level, such as an SQL statement. It may be empty.
    """
    consistency_names: ClassVar[Mapping[str, str]] = {}
    """Maps each of `levels` to the consistency level that it promises, as `dscheck verify` names it.

    A level such as `read-committed`, which `verify` knows, needs no entry. For any other level without one,
    the strongest consistency level is checked.
    """
    sizes: ClassVar[range] = range(1, 2)
    """The supported numbers of nodes. The first is the default."""
    election_seconds: ClassVar[float] = 2.0
    """The time that a cluster needs to replace a lost leader, and so the duration of each fault."""
    settle_seconds: ClassVar[float] = 1.0
    """The time in which all replicas of a healthy, idle system catch up. The final reads wait for it."""
    has_leader: bool = True
    """Whether a healthy system has exactly one leader. If not, a random node takes its place in faults."""
    advertises: ClassVar[bool] = False
    """Whether a node can announce to its peers an address other than the one it listens on.

    That is needed if network faults are injected by proxies between the nodes.
    """
    supports_clock_skew: ClassVar[bool] = False
    """Whether it reads the time through libc, so that libfaketime can skew its clock."""
    supports_failover: ClassVar[bool] = False
    """Whether it implements `promote`."""
    offers: ClassVar[tuple[str, ...]] = ("registers", "set")
    """The interfaces that its sessions implement: registers, set, queue, log, leases or SQL.

    `Session` lists their methods. The interface that a workload names in its `needs` must be among them.
    """
    shares_address: ClassVar[bool] = True
    """Whether several nodes can share an IP address. If not, each gets its own network namespace."""
    requires_single_process: ClassVar[bool] = False
    """Whether all clients must run in dscheck's process, because it is embedded or they share state."""
    stop_signal: ClassVar[signal.Signals] = signal.SIGTERM
    """The signal that shuts a server down gracefully."""
    default_workload: ClassVar[str] = cast("str", OfferedWorkload())
    """The workload of a run that names none. The default is a descriptor that chooses it by `offers`."""
    accepted_doubts: ClassVar[tuple[str, ...]] = ()
    """The names of the doubts despite which its runs pass, as for `--accept`."""
    server_program: ClassVar[Program | None] = None
    """The program that `find_server` looks for; None if the user cannot choose one."""
    server_settings: ServerSettings = ServerSettings({})
    """The user's settings for the servers, as text by name.

    A setting that is silently ignored would make a weak configuration look safe. So this mapping notes each
    lookup, and the run is refused unless `start` has looked up every setting.
    """
    _setting_rules: ClassVar[SettingRules | None] = None
    """The settings that a built-in system refuses."""
    _node_roles: ClassVar[tuple[str, ...]] = ()
    _called_roles: ClassVar[tuple[str, ...]] = ()
    """In an `Application`, the role of each node, and the roles that serve clients."""
    _is_role = False
    """Whether it is a part of an `Application`."""
    _chosen_program: str | Path | None = None
    """The user's `--program`."""
    _simulated_driver: ClassVar[str] = "socket"
    """The `driver` whose connections go through `Host.connect`. Any other needs the client program."""

    def __init_subclass__(cls, **options: Any) -> None:
        super().__init_subclass__(**options)
        refuse_renamed_members(cls)

    def __init__(self, folder: Path, level: str = "", url: str = "", network: Network | None = None) -> None:
        """Configure the system without starting it.

        Args:
            folder: The folder for its data and logs.
            level: A key of `levels`; the first by default.
            url: The URL of a user's server, to use instead of starting one.
            network: A network with one host for each node; loopback by default.

        Raises:
            DscheckError: If the level or the number of nodes is unsupported, or the driver is missing.
        """
        self.level = resolve_level(self, level)
        self.folder, self.url, self.network = folder, url, network or Network(self.sizes.start)
        if len(self.network.hosts) not in self.sizes:
            min_nodes, max_nodes = self.sizes[0], self.sizes[-1]
            exact = "one node" if min_nodes == 1 else f"{min_nodes} nodes"
            supported = f"{min_nodes} to {max_nodes} nodes" if min_nodes < max_nodes else exact
            raise DscheckError(f"{self.name} supports {supported}, not {len(self.network.hosts)}")
        self.schema_name = f"dscheck_{token_hex(4)}" if url else ""
        """The name of the run's schema or key prefix on a user's server; empty for a private server."""
        self.disk: Disk | None = None
        """The disk that holds all of its data, if the run has power faults."""
        self.syncs = False
        """Whether the servers should sync to disk, as they do by default.

        If not, `start` may switch that off for speed. Syncing matters only with disk faults.
        """
        self.servers: list[Server] = []
        """The servers that dscheck started, one for each node."""
        self.module = self._import_driver()

    @classmethod
    @contextmanager
    def started(
        cls,
        level: str = "",
        url: str = "",
        logs: Path | None = None,
        network: Network | None = None,
        *,
        has_disk: bool = False,
        syncs: bool = False,
        program: str | Path | None = None,
        settings: Mapping[str, str] | None = None,
    ) -> Iterator[Self]:
        """Start the system in a temporary folder, yield it when it is ready, and stop it after the block.

        Args:
            level: A key of `levels`; the first by default.
            url: The URL of a user's server, to use instead of starting one.
            logs: The run's folder. The servers' logs are copied to it at the end, if it has any file by then,
                or the start has failed.
            network: A network with one host for each node; loopback by default.
            has_disk: Put the data on a disk that can lose power. This implies `syncs`.
            syncs: Make the servers sync to disk.
            program: The server's executable or its folder; by default the one on the PATH.
            settings: Settings of the servers, by their own names. They override dscheck's choices.

        Raises:
            DscheckError: If the system does not start, its version is too old, or it refuses a setting.
        """
        require_posix("testing a real system")
        if settings and url:
            raise DscheckError(
                "cannot change the settings of a server that dscheck did not start: "
                "remove `--setting`, and configure the server itself"
            )
        server_settings = ServerSettings(settings or {}, cls._setting_rules)
        if program and (url or cls.server_program is None):
            reason = "a URL names a running server" if url else f"{cls.name} has no server program to choose"
            raise DscheckError(f"cannot run the program {program}: {reason}")
        with ExitStack() as stack:
            defer_signals = stack.enter_context(interrupt_once())
            folder = stack.enter_context(get_runtime().create_folder())
            folder.chmod(0o755)  # servers may run as another user
            disk = stack.enter_context(private_disk(folder)) if has_disk else None
            system = cls.identify(url)(disk.folder if disk else folder, level, url, network)
            system.disk, system.syncs = disk, syncs or has_disk or server_settings.concern_syncing
            system._chosen_program, system.server_settings = program, server_settings
            has_failed = False
            try:
                try:
                    system._start_supported()
                except DscheckError:
                    has_failed = True
                    raise
                if disk:
                    disk.sync()
                yield system
            finally:
                defer_signals()
                system.stop()
                if logs is not None:
                    has_recorded = any(logs.iterdir())
                    for log in system.folder.glob("*.log"):
                        if has_recorded or (has_failed and log.stat().st_size):
                            copy(log, logs)

    @classmethod
    def identify(cls, url: str) -> type[Self]:
        """Return the class for the server at `url`, which may be a related product. Raises DscheckError."""
        return cls

    @cached_property
    def _private_password(self) -> str:
        """The password that keeps the machine's other users out of the servers that dscheck starts.

        It is empty in a simulation, which they cannot reach, and which must repeat exactly.
        """
        return "" if self.schema_name or get_runtime().is_simulated else create_password()

    def _describe_refused_logins(self) -> str:
        """Return what a running server knows about refused logins, if it does not log them."""
        return ""

    def _start_as_role(self, scripts: Sequence[str], password: str = "") -> None:
        """Start the system for an application's own clients, and run its scripts, such as a schema."""
        self._is_role, self._private_password = True, password
        self._start_supported()
        for script in scripts:
            self._run_setup_script(script)

    def _run_setup_script(self, script: str) -> None:
        with closing(self.session()) as session:
            expected_errors: tuple[type[BaseException], ...] = (NoEffect, *session.errors)
            try:
                session.run(script)
            except expected_errors as error:
                raise DscheckError(str(error)) from error

    def _start_supported(self) -> None:
        """Start the system. Raises DscheckError if it cannot run, is too old or ignores a setting."""
        try:
            self.start()
        except OSError as error:
            if self.server_program is None:
                raise
            raise DscheckError(
                f"cannot start {self.name}: {error}; if dscheck runs as root, the server's own user needs "
                "access to the program"
            ) from error
        except DscheckError as error:
            if not self.server_settings or not self.servers:
                raise
            logs = (log.read_text("utf-8", errors="replace") for log in sorted(self.folder.glob("*.log")))
            raise self.server_settings.explain_failure(error, "\n".join(logs)) from error
        # The minimum versions are those that dscheck's built-in classes need. They do not apply to a user's
        # class, which is recognised by having its own `version` method.
        if type(self).version.__module__.startswith("dscheck."):
            require_supported(self.version())
        if self.server_settings:
            self.server_settings.require_read(self.name)
            self._confirm_server_settings()

    def _confirm_server_settings(self) -> None:  # noqa: B027 - optional
        """Confirm the settings that the running servers use. Raises DscheckError if they ignore one."""

    def find_server(self) -> Path:
        """Return the path of `server_program`. Raises DscheckError if it is missing or too old."""
        assert self.server_program is not None
        return self.server_program.find(self._chosen_program)

    def _import_driver(self) -> ModuleType:
        try:
            return import_module(self.driver)
        except ImportError as error:
            advice = f"in the folder of dscheck's sources, `pip install '.[{self.extra}]'`"
            raise DscheckError(f"{self.name} needs the module {self.driver}: {advice}") from error

    @abstractmethod
    def start(self) -> None:
        """Start the system, and wait until it responds. Raises DscheckError on failure."""

    @abstractmethod
    def session(self, client: int = 0) -> Session:
        """Return a session for a client. In a cluster, its node is `client` modulo the number of nodes."""

    @abstractmethod
    def version(self) -> str:
        """Return the product name and version."""

    @abstractmethod
    def answers(self, node: int = 0) -> bool:
        """Return whether a node responds to requests."""

    def leader(self) -> int | None:
        """Return the node that all others follow, or None while any node is down or disagrees."""
        return 0 if self.has_leader and self.answers() else None

    def _list_fault_doubts(self) -> Sequence[Doubt]:
        """Return what the faults of a real run could not reach."""
        return ()

    def _get_step_argument(self, index: int) -> int:
        """Return a node as the user's steps get it."""
        return index

    def promote(self, node: int) -> None:
        """Make a replica the leader, as an operator would."""
        raise MissingMethodError(
            f"{type(self).__name__} does not define `promote`, which the fault failover calls: "
            "define it, or choose another fault"
        )

    def launch(self) -> None:
        """Start all servers, and wait until there is a leader. Raises DscheckError on failure."""
        self.restart(range(len(self.servers)))
        if self.has_leader:
            self.servers[0].wait_until(lambda: self.leader() is not None, "the nodes to agree on one leader")

    def restart(self, nodes: Sequence[int] = (0,)) -> None:
        """Start or restart these nodes, and wait until they respond. Raises DscheckError on failure."""
        for node in nodes:
            self.servers[node].start()
        for node in nodes:
            self.servers[node].wait_until(partial(self.answers, node), f"{self._name_node(node)} to respond")

    def _name_node(self, node: int) -> str:
        """Return the name of a node in the messages and plans of a real run."""
        return name_replicas(self._node_roles)[node] if self._node_roles else f"node {node + 1}"

    def _restart_after_fault(self, nodes: Sequence[int]) -> None:
        """Like `restart`. An error counts as a failure of the node."""
        self.restart(nodes)

    def stop(self) -> None:
        """Kill the servers that dscheck started. Their data is discarded."""
        for server in self.servers:
            server.kill()


def resolve_level(system: System | type[System], level: str) -> str:
    """Return the key of `levels` that a user's text means. Raises DscheckError if there is none."""
    key = level.lower().replace(" ", "-") or next(iter(system.levels))
    if key not in system.levels:
        raise DscheckError(f"{system.name} has no level {level!r}; it has {', '.join(system.levels)}")
    return key


class Session(ABC):
    """A client's connection. It is opened on demand, so it reconnects after a server restarts.

    A subclass defines `errors`, `is_open`, `run` and `close`, and the methods of each interface that its
    system `offers`:

        registers  read, write, cas
        set        add, elements
        queue      enqueue, dequeue (see `Consumer`)
        log        send, poll
        leases     lend, give_back

    Each method may raise `NoEffect` for a definite failure, or one of `errors` if the outcome is unknown. It
    must send its request only once: a retry could apply it twice, which would look like an anomaly.
    """

    key_prefix: str = ""
    """The start of every key that a workload may use on a user's Redis, Valkey or etcd server."""
    _rolls_back = False
    """Whether a failed `transaction` undoes its requests."""

    def __init_subclass__(cls, **options: Any) -> None:
        super().__init_subclass__(**options)
        if not (cls.transaction.__module__.startswith("dscheck.") or hasattr(cls, "acknowledge")):
            cls._rolls_back = True
        for name, member in list(vars(cls).items()):
            if isinstance(member, FunctionType) and not (name.startswith("_") or cls._rolls_back):
                setattr(cls, name, as_request(member, is_in_interface=hasattr(Session, name)))

    @property
    @abstractmethod
    def errors(self) -> tuple[type[BaseException], ...]:
        """The exception types that make an operation indeterminate."""

    @property
    @abstractmethod
    def is_open(self) -> bool:
        """Whether the session is currently connected."""

    @abstractmethod
    def run(self, statement: str, *values: Any) -> Any:
        """Run a statement in the system's own language, and return its result."""

    def run_qualified(self, statement: str, *values: Any) -> Any:
        """Run SQL in which `@.name` stands for the full name of a table of this run."""
        return self.run(re.sub(r"(?<= )@\.(?=\w)", self.table_prefix, statement), *values)

    @property
    def table_prefix(self) -> str:
        """The run's schema followed by a dot, or an empty string."""
        return ""

    @abstractmethod
    def close(self) -> None:
        """Close the connection. The next operation opens a new one."""

    def prepare(self) -> None:  # noqa: B027 - most have nothing to do
        """Create whatever the common operations need, such as tables.

        Called once, before the clients start.
        """

    def fill(self, table: str, values: str, keys: range) -> None:  # noqa: B027
        """Insert a row for each key, with `values` in the other columns. Only SQL databases need this."""

    def transaction(self) -> AbstractContextManager[None]:
        """Return a context manager for a transaction. It does nothing in systems without transactions."""
        return nullcontext()

    def reading(self) -> AbstractContextManager[None]:
        """Return a context manager for a read-only transaction, which may be routed to a replica."""
        return self.transaction()

    def read(self, key: int) -> int | None:
        """Return the value of a register, or None before its first write."""
        raise _missing_method_error(self, "read")

    def write(self, key: int, value: int) -> None:
        """Set the value of a register."""
        raise _missing_method_error(self, "write")

    def cas(self, key: int, old: int | None, new: int) -> bool:
        """Set a register to `new` if its value is `old`, and return whether it was."""
        raise _missing_method_error(self, "cas")

    def increment(self, key: int) -> int:
        """Add one to a register, and return the new value. Raises NoEffect if another write comes between."""
        old = self.read(key)
        if not self.cas(key, old, new := (old or 0) + 1):
            raise NoEffect("another client updated the key first")
        return new

    def lend(self, key: int, name: int, seconds: float) -> bool:
        """Try to acquire the lease `key` for holder `name`, and return whether that succeeded.

        The lease expires after `seconds` on the system's clock.
        """
        raise _missing_method_error(self, "lend")

    def give_back(self, key: int, name: int) -> None:
        """Release the lease `key`, if `name` still holds it."""
        raise _missing_method_error(self, "give_back")

    def add(self, element: int) -> None:
        """Add an element to the set."""
        raise _missing_method_error(self, "add")

    def elements(self) -> list[int]:
        """Return all elements of the set."""
        raise _missing_method_error(self, "elements")

    def enqueue(self, job: int) -> None:
        """Add a job to the queue."""
        raise _missing_method_error(self, "enqueue")

    def dequeue(self) -> int | None:
        """Take a job from the queue. It is redelivered unless the enclosing `transaction` completes.

        Returns None if the queue is empty. Raises NoEffect if other clients hold all remaining jobs.
        """
        raise _missing_method_error(self, "dequeue")

    def _begin_drain(self) -> None:  # noqa: B027
        """Note that the further calls of `dequeue` are final reads."""

    def send(self, value: int) -> int:
        """Append a record to the log, and return its offset."""
        raise _missing_method_error(self, "send")

    def poll(self, after: int) -> list[tuple[int, int]]:
        """Return the next batch of (offset, value) records after an offset; empty at the end of the log."""
        raise _missing_method_error(self, "poll")


def _missing_method_error(session: Session, called: str) -> MissingMethodError:
    """Return the error for a method that a session lacks. It names all that are missing for its workloads."""
    interface, session_class = find_interface(called), type(session)
    assert interface is not None
    missing = [
        f"`{method}`"
        for method in interface.methods
        if method == called or getattr(session_class, method) is getattr(Session, method)
    ]
    return MissingMethodError(
        f"{session_class.__name__} does not define {', '.join(missing)} for {describe_workloads(interface)}: "
        f"define {'it' if len(missing) == 1 else 'them'}, or choose another workload"
    )


class SocketSession(Session):
    """A session on one TCP connection. A subclass sets `_socket` and `_reader` when it connects."""

    _socket: Any = None
    _reader: Any
    """The result of the socket's `makefile`."""

    @property
    def is_open(self) -> bool:
        return self._socket is not None

    def close(self) -> None:
        if self._socket is not None:
            self._reader.close()
            self._socket.close()
        self._socket = None
