"""The base class for a user's system that consists of a command line and a few calls of a client library."""

import subprocess
from abc import abstractmethod
from collections.abc import Callable, Mapping, Sequence, Set
from contextlib import closing, suppress
from functools import partial
from itertools import repeat
from typing import Any, ClassVar, Final

from dscheck.common.account import Doubt
from dscheck.common.errors import DscheckError
from dscheck.recording.node_commands import Unfinished
from dscheck.recording.processes import NotReadyError, split_command
from dscheck.recording.runtime import sleep
from dscheck.recording.systems.command_system import CommandSystem
from dscheck.recording.systems.direct_access import DirectAccesses, doubt_access
from dscheck.recording.systems.effects import Request
from dscheck.recording.systems.interfaces import INTERFACES
from dscheck.recording.systems.invalid import raise_if_invalid
from dscheck.recording.systems.library_session import LibrarySession, UnknownOutcomeError
from dscheck.recording.systems.lost_reply import MARKED_VALUE, LostReplyProxy
from dscheck.recording.systems.node import CLIENT_PORT, Node, create_node
from dscheck.recording.systems.system import NoEffect, NotLeader, System, open_connection

_RETRY_SECONDS: Final = 0.1
_QUICK_RETRIES: Final = 20
_MAX_RETRY_SECONDS: Final = 0.5
"""The pause after a failed attempt during the start is short at first, and then long."""
_SPARE_KEY: Final = 999_997
"""This register and the next two are used to check the class. No workload reaches them."""
_OUTCOMES: Final = (NoEffect, UnknownOutcomeError)
"""What a session raises for a call that has not succeeded."""

_Attempt = Callable[[LibrarySession], str | None]
"""A request during the start. It returns what is still wrong, or None if it has succeeded."""


class LibrarySystem(CommandSystem):
    """A system that is started by a command, and used through its usual client library.

        class Redis(LibrarySystem):
            errors = (redis.RedisError,)

            def command(self, node):
                return f"redis-server --bind {node.host} --port {node.port} --dir {node.folder}"

            def connect(self, node):
                return redis.Redis(node.host, node.port, socket_timeout=1, retry=None)

            def read(self, client, key):
                return client.get(key)

            def write(self, client, key, value):
                client.set(key, value)

    The methods that a subclass defines decide its workloads. Each gets a client, and may be `async`:

        registers  read(client, key), write(client, key, value); optionally cas(client, key, old, new)
        set        add(client, element), elements(client)
        queue      enqueue(client, job), receive(client), acknowledge(client, delivery)
        log        send(client, value), poll(client, after)
        leases     lend(client, key, name, seconds), give_back(client, key, name)

    Three more are optional. The first two are repeated until they raise none of `errors`, and do not return
    False:

        join(client, node)  makes the nodes start in order, and runs after the start of each
        setup(client)       runs after all nodes have started, with a client of the first
        is_leader(client)   returns whether the client's node is the single leader
    """

    errors: ClassVar[tuple[type[Exception], ...]] = ()
    """The library's exceptions that leave the outcome of a call unknown. `OSError` always does."""
    timeout_seconds: ClassVar[float] = 5.0
    """A call that has not returned after this time has an unknown outcome, and its client is replaced."""
    redelivery_seconds: ClassVar[float] = 5.0
    """The time within which a queue delivers a job again if its client has disconnected."""
    levels: ClassVar = {"default": ""}
    retries_safely: ClassVar[bool] = False
    """Whether the server recognises a write that the library repeats, and applies it only once."""
    initial_size: ClassVar[int | None] = None
    """The number of nodes that start at first, if a `step` starts the others; by default all."""
    _simulated_driver = ""  # it never matches `driver`, so a simulation uses the client program
    _derived: ClassVar[Set[str]] = frozenset()
    """The attributes that `_derive` has set in this class."""
    _direct_accesses: DirectAccesses | None = None
    nodes: Sequence[Node]
    """All nodes, with the addresses at which the others reach them."""

    def __init_subclass__(cls, **options: Any) -> None:
        """Derive the attributes that the user has not set from the class's name and methods."""
        super().__init_subclass__(**options)
        cls._derive("name", cls.__name__.lower())
        cls._derive("offers", cls._find_interfaces())
        if "registers" in cls.offers:
            cls._derive("default_workload", "cas" if hasattr(cls, "cas") else "read-write")
        if cls.offers == ("queue",):  # most brokers may deliver a job again, even after its acknowledgement
            cls._derive("consistency_names", {"default": "at-least-once"})

    @classmethod
    def _find_interfaces(cls) -> tuple[str, ...]:
        return tuple(
            name
            for name, interface in INTERFACES.items()
            if any(hasattr(cls, method) for method in interface.methods)
        )

    @classmethod
    def _derive(cls, name: str, value: object) -> None:
        """Set a class attribute, unless the class or one of the user's base classes has set it."""
        for base in cls.__mro__:
            is_written = name in vars(base) and name not in vars(base).get("_derived", ())
            if is_written and base not in LibrarySystem.__mro__:
                return
        setattr(cls, name, value)
        cls._derived = {*vars(cls).get("_derived", ()), name}

    @abstractmethod
    def command(self, node: Node) -> str | Sequence[object]:
        """Return the command that runs a node in the foreground: its words, or a text to be split."""

    def environment(self, node: Node) -> Mapping[str, object]:
        """Return further environment variables for a node's command."""
        return {}

    @abstractmethod
    def connect(self, node: Node) -> Any:
        """Return a new client of the library for this node. It must not repeat requests by itself."""

    def disconnect(self, client: Any) -> Any:
        """Close a client. The default calls its `close`, if it has one. Errors are ignored."""
        return client.close() if hasattr(client, "close") else None

    def run_command(self, node: int, command: str | Sequence[object]) -> str:
        """Run a command on a node, where the node's faults reach it, and return its standard output.

        It has the user and the environment of the node's own command, and its errors go to the log.

        Args:
            node: The node, or its index.
            command: Its words, or a text to be split. No shell runs it.

        Raises:
            subprocess.CalledProcessError: If its exit status is not 0.
            NoEffect: If the node is down.
            ConnectionError: If a fault has interrupted it, so that its outcome is unknown.
        """
        if not isinstance(node, int) or node not in range(len(self.servers)):
            raise DscheckError(f"`run_command` got {node!r:.80} as its node: pass one of `self.nodes`")
        if not (words := split_command(command)):
            raise DscheckError("`run_command` got an empty command")
        with Request("run_command"):
            result = self.servers[node]._run_on_node(words)
            if isinstance(result, Unfinished):
                error_class = NoEffect if result is Unfinished.NODE_DOWN else ConnectionError
                raise error_class(f"{words[0]} did not finish: {result.value}")
        output, error_output = (
            data.decode(errors="replace") for data in (result.output, result.error_output)
        )
        if result.status:
            raise subprocess.CalledProcessError(result.status, words, output, error_output)
        return output

    def start(self) -> None:
        self._ports: dict[str, list[int]] = {}
        """For each purpose, the port at which each node listens."""
        self._named_ports: set[tuple[int, str]] = set()
        """The (node, purpose) of the ports that were looked up since the last command began."""
        self._listeners: set[int] = set()
        """The nodes whose `port` a command has used. The others have a fixed port, or serve no clients."""
        self._consumers: dict[LibrarySession, None] = {}
        """The open sessions that have used the queue, as an ordered set."""
        if not hasattr(self, "is_leader") and type(self).leader is LibrarySystem.leader:
            self.has_leader = False
        self.network.admit_clients()
        listening, self._reached = self._create_nodes(is_reached=False), self._create_nodes(is_reached=True)
        self.nodes = self._reached if self.advertises else listening
        self._direct_accesses = DirectAccesses(listening)
        members = self._start_nodes(listening)
        if hasattr(self, "setup"):
            self._repeat(members[:1], "`setup` to succeed", partial(_run_hook, "setup"))
        for node in members:
            self._repeat([node], f"{self._name_node(node)} to respond", self._probe)
        if self.has_leader:
            self.servers[0].wait_until(lambda: self.leader() is not None, "the nodes to agree on one leader")
        if "registers" in self.offers:
            self._check_registers(members)

    def _create_nodes(self, *, is_reached: bool) -> list[Node]:
        """Return the nodes with their own ports, or with those of the proxies in front of them, if any."""

        def find_port(node: int, purpose: str) -> int:
            if purpose not in self._ports:
                self._ports[purpose] = self._allocate_ports()
            self._named_ports.add((node, purpose))
            port = self._ports[purpose][node]
            return self.network.hosts[node].reached_at(port) if is_reached else port

        return [
            create_node(node, host.address, self.folder / f"n{node}", partial(find_port, node))
            for node, host in enumerate(self.network.hosts)
        ]

    def _start_nodes(self, nodes: Sequence[Node]) -> Sequence[Node]:
        """Create the servers of all nodes, and start them. Return those that now serve clients.

        With `join`, a command may depend on the running nodes. Otherwise all are built first, since a
        simulation reuses the results of setup commands only before the first start.
        """
        for node in nodes:
            node.folder.mkdir()
        has_join, members = hasattr(self, "join"), self.nodes[: self.initial_size]
        for node in nodes:
            self._named_ports.clear()
            self._add_server(self.command(node), self.environment(node))
            self._listeners |= {other for other, purpose in self._named_ports if purpose == CLIENT_PORT}
            if has_join and node in members:
                self._start_server(node)
                self._wait_for_ports([node])
                attempt = partial(_run_hook, "join", arguments=[self.nodes[node]])
                self._repeat([node], f"`join` to succeed for {self._name_node(node)}", attempt)
        if not has_join:
            for node in members:
                self._start_server(node)
        self._wait_for_ports(members)
        return members

    def _start_server(self, node: int) -> None:
        try:
            self.servers[node].start()
        except OSError as error:
            raise DscheckError(f"cannot run the command of {self.name}: {error}") from error

    def _wait_for_ports(self, nodes: Sequence[Node]) -> None:
        """Wait until the nodes listen, which is cheaper to poll than a library's client."""
        for node in nodes:
            goal = f"{self._name_node(node)} to listen at `node.address`, whose port the test uses"
            self.servers[node].wait_until(partial(self._is_listening, node), goal)

    def _is_listening(self, node: int) -> bool:
        return node not in self._listeners or self._accepts_connection(node)

    def _accepts_connection(self, node: int) -> bool:
        host = self.network.hosts[node]
        with suppress(NoEffect):
            open_connection(host, host.address, self._ports[CLIENT_PORT][node]).close()
            return True
        return False

    def _open_session_at(self, node: int) -> LibrarySession:
        return self.session(node)

    def _try(self, node: int, attempt: _Attempt) -> str | None:
        with closing(self._open_session_at(node)) as session:
            try:
                return attempt(session)
            except _OUTCOMES as error:
                raise_if_invalid(error)
                return " ".join(str(error).split()) or type(error).__name__

    def _repeat(self, nodes: Sequence[int], goal: str, attempt: _Attempt) -> int:
        """Repeat an attempt until it succeeds at one of these nodes, and return that. Raises DscheckError."""
        problems: dict[int, str | None] = {}
        pauses = repeat(_RETRY_SECONDS, _QUICK_RETRIES)

        def succeeds() -> bool:
            for node in nodes:
                problems[node] = self._try(node, attempt)
                if problems[node] is None:
                    return True
            sleep(next(pauses, _MAX_RETRY_SECONDS))
            return False

        try:
            self.servers[nodes[0]].wait_until(succeeds, goal)
        except DscheckError as error:
            if not (distinct := dict.fromkeys(filter(None, problems.values()))):
                raise
            last = "; ".join(f"{problem:.500}" for problem in distinct)
            # If the server is still running, the line of its log may be old and harmless, so it comes last.
            message = (
                f"{error.summary}. The client's last error: {last}. "
                f"From the log: {error.log_line}; {error.advice}"
                if isinstance(error, NotReadyError)
                else f"{error}. The client's last error: {last}"
            )
            raise DscheckError(message) from error
        return next(node for node, problem in problems.items() if problem is None)

    def _probe(self, session: LibrarySession) -> None:
        """Make a request that changes nothing. A queue has none, so its client only connects."""
        with suppress(NotLeader):
            if "registers" in self.offers:
                session.read(_SPARE_KEY)
            elif "set" in self.offers:
                session.elements()
            elif "log" in self.offers:
                session.poll(0)
            else:
                session.open()

    def _check_registers(self, members: Sequence[Node]) -> None:
        """Use spare registers without faults or concurrency, so that a wrong class causes no false anomaly.

        For example, its `write` may ignore an error, its `cas` may compare bytes with a number, or its nodes
        may not have formed a cluster. This also waits until writes work, and the replicas are attached.
        """
        first, second = _SPARE_KEY, _SPARE_KEY + 1

        def is_absent(session: LibrarySession) -> None:
            if (value := session.read(first)) is not None:
                raise DscheckError(
                    f"`read` returned {value} for a key that was never written: return None for an absent "
                    "key, and keep all data in `node.folder`"
                )

        def is_visible(session: LibrarySession) -> str | None:
            with suppress(NotLeader):
                if (value := session.read(first)) != 1:
                    return (
                        f"`read` returned {value} after a write of 1. Do the nodes form one cluster, and "
                        "does `write` raise an exception if it fails?"
                    )
            return None

        def swaps(key: int, old: int | None, session: LibrarySession) -> str | None:
            # An earlier attempt with an unknown outcome may have succeeded.
            if session.read(key) == 2 or session.cas(key, old, 2):
                return None
            return f"`cas` returned False although the value was {old}. Does it compare a number with bytes?"

        self._repeat(members, "a read to succeed", is_absent)
        writer = self._repeat(members, "a write to succeed", lambda session: session.write(first, 1))
        if writer in self._listeners and not self.retries_safely:
            self._check_lost_reply(self._reached[writer])
        for node in members:
            self._repeat([node], f"{self._name_node(node)} to show a write", is_visible)
        if hasattr(self, "cas"):
            self._repeat(members, "a `cas` to succeed", partial(swaps, first, 1))
            self._repeat(members, "a `cas` of an absent key to succeed", partial(swaps, second, None))

    def _check_lost_reply(self, node: Node) -> None:
        """Raise DscheckError if a write whose reply is lost is sent again, or counts as successful."""
        has_returned = False
        with closing(LostReplyProxy((node.host, node.port))) as proxy:

            def find_port(purpose: str) -> int:
                return proxy.port if purpose == CLIENT_PORT else node.port_for(purpose)

            proxied = create_node(node, proxy.host, node.folder, find_port)
            # The client may not work through a proxy at all, which shows nothing.
            with closing(LibrarySession(self, proxied)) as session, suppress(*_OUTCOMES, DscheckError):
                session.write(_SPARE_KEY + 2, MARKED_VALUE)
                has_returned = proxy.has_request.wait(_RETRY_SECONDS)
        if proxy.is_repeated:
            raise DscheckError(
                f"the client of {self.name} sends a write again if its reply is lost, so the write may take "
                "effect twice: turn off the library's retries in `connect`. If the server applies such a "
                "write only once, set `retries_safely = True`"
            )
        if has_returned:
            raise DscheckError(
                f"`write` of {self.name} returned although its reply was lost: make it wait for the reply, "
                "without retries, and let it raise the library's exception. If other nodes have confirmed "
                "the write, set `retries_safely = True`"
            )

    def _restart_after_fault(self, nodes: Sequence[int]) -> None:
        """Wait only until the nodes listen. A read may fail because of other nodes, which shows no crash."""
        if type(self).restart is not LibrarySystem.restart:
            self.restart(nodes)
            return
        for node in nodes:
            self.servers[node].start()
        self._wait_for_ports([self.nodes[node] for node in nodes])

    def _list_fault_doubts(self) -> Sequence[Doubt]:
        access = self._direct_accesses and self._direct_accesses.first
        return [doubt_access(access, is_simulated=False)] if access else []

    def _get_step_argument(self, index: int) -> Node:
        return self.nodes[index]

    def session(self, client: int = 0) -> LibrarySession:
        return LibrarySession(self, self._reached[client % len(self._reached)])

    def answers(self, node: int = 0) -> bool:
        # A library may turn to another node, so its success does not show that this one is up.
        return self._is_listening(node) and self._try(node, self._probe) is None

    def leader(self) -> int | None:
        return super().leader() if hasattr(self, "is_leader") else None

    def _query_leadership(self, node: int) -> bool | None:
        replies: list[bool] = []
        self._try(node, lambda session: replies.append(bool(session.run("is_leader"))))
        return replies[0] if replies else None


def list_assumptions(system: type[System], interface: str) -> tuple[str, ...]:
    """Return what a verdict assumes of a system and its client, if the workload needs this interface."""
    if not issubclass(system, LibrarySystem):
        return ()
    # The check at the start sees only some retries.
    assumptions = [] if system.retries_safely else ["the client library sends no write twice"]
    if interface == "queue":
        assumptions.append(
            f"an unacknowledged job is delivered again within {system.redelivery_seconds:g} s "
            "(if that takes longer, raise `redelivery_seconds`)"
        )
    return tuple(assumptions)


def _run_hook(name: str, session: LibrarySession, arguments: Sequence[object] = ()) -> str | None:
    return f"`{name}` returned False" if session.run_hook(name, *arguments) is False else None
