"""The base class for a user's system whose nodes have roles: services, and the databases that they use."""

import os
import sys
from collections.abc import Mapping, Sequence
from contextlib import closing, suppress
from functools import partial
from typing import Any, ClassVar, Final

from dscheck.common.errors import DscheckError
from dscheck.common.spelling import suggest
from dscheck.harness.roles import require_role_name
from dscheck.recording.network.host_names import list_host_names
from dscheck.recording.network.hosts import Network
from dscheck.recording.processes import Server, split_command, wait_until
from dscheck.recording.role_process import BACKOFF_LOOP, IDLE_COMMAND, RESTART_LOOP, RoleOptions
from dscheck.recording.runtime import get_runtime
from dscheck.recording.systems import load_system_class
from dscheck.recording.systems.effects import Request
from dscheck.recording.systems.library import LibrarySystem
from dscheck.recording.systems.library_session import LibrarySession
from dscheck.recording.systems.node import CLIENT_PORT, Node
from dscheck.recording.systems.port_variable import PORT_VARIABLE, expand_port, mentions_port
from dscheck.recording.systems.roles import (
    Replicas,
    Role,
    fill_in,
    list_password_variables,
    name_system_folder,
    needs_password,
    require_no_refusal,
)
from dscheck.recording.systems.server_settings import ServerSettings
from dscheck.recording.systems.system import NoEffect, System
from dscheck.recording.systems.urls import parse_url

with suppress(ImportError):  # Windows lacks it
    import pwd

_OPTIONAL_PORT_SECONDS: Final = 2.0
"""How long the start waits for a command that may listen at the port in its environment, but need not."""
_OPTIONAL_PORT_PAUSE: Final = 0.1


class Application(LibrarySystem):
    """A `LibrarySystem` of several services, with operations of its own.

        class Shop(Application):
            roles = {
                "db": Role(system="postgres"),
                "api": Role("./api {node.address} {db.url}", replicas=2, serves_clients=True),
            }

            def place(self, node, order):
                urlopen(f"http://{node.address}/orders/{order}", b"", timeout=2).close()

    A workload calls that method with `client.run("place", 7)`, and states its invariants with `assert`. The
    built-in systems start first. Each other role starts when those before it listen, or have ended.
    """

    roles: ClassVar[Mapping[str, Role]] = {}
    """The roles, by the names that reports and faults use."""

    def __init_subclass__(cls, **options: Any) -> None:
        super().__init_subclass__(**options)
        if not (isinstance(cls.roles, Mapping) and all(isinstance(one, Role) for one in cls.roles.values())):
            raise DscheckError(f'{cls.__name__}.roles must be a dict, as in {{"api": Role("./api")}}')
        for name in cls.roles:
            require_role_name(name)
        cls._node_roles = tuple(name for name, role in cls.roles.items() for _ in range(role.replicas))
        cls._called_roles = tuple(name for name, role in cls.roles.items() if role.serves_clients)
        if cls.roles:
            cls.sizes = range(len(cls._node_roles), len(cls._node_roles) + 1)
            if not cls._called_roles:
                raise DscheckError(f"no role of {cls.__name__} gets calls: give one `serves_clients=True`")

    @classmethod
    def _find_interfaces(cls) -> tuple[str, ...]:
        return ()  # a method such as `add` or `send` may mean anything here

    def command(self, node: Node) -> str | Sequence[object]:
        """Return the command of the node's role. Override it for one that a template cannot express."""
        if not (command := self.roles[node.role].command):
            if self.roles[node.role].ends:
                raise DscheckError(f"the role {node.role} has nothing to run: give it a command")
            return list(IDLE_COMMAND)
        words = split_command(command) if isinstance(command, str) else command
        return [self._fill_in(word, node) for word in words]

    def connect(self, node: Node) -> Any:
        """Return the client that the operations get. By default, that is the node which they should call."""
        return node

    def replicas_of(self, role: str) -> Replicas:
        """Return a role's nodes: a tuple with `url`, `address`, `addresses`, `host`, `port`, `password`."""
        if role not in self.roles:
            raise DscheckError(f"there is no role {role!r:.80}. {suggest(str(role), self.roles)}")
        replicas = Replicas(node for node in self.nodes if node.role == role)
        replicas.system = self.roles[role].system
        if self._get_password(role):
            replicas._request_password = partial(self._hand_out_password, role)
        return replicas

    def _get_password(self, role: str) -> str:
        return self._private_password if needs_password(self.roles[role]) else ""

    def _hand_out_password(self, role: str) -> str:
        self._named_passwords.add(role)
        return self._private_password

    def run_on(self, role: str, statement: str, *values: Any) -> Any:
        """Run a statement on a built-in system, such as SQL or a command of Redis, and return its result.

        Raises:
            NoEffect: If it certainly failed.
            ConnectionError: If its outcome is unknown.
        """
        if not self.replicas_of(role).system:
            raise DscheckError(f"the role {role} is no built-in system: call it with a client of your own")
        with Request(statement), closing(self._systems[role].session()) as session:
            try:
                return session.run(statement, *values)
            except session.errors as error:
                raise ConnectionError(str(error)) from error

    def start(self) -> None:
        self._systems: dict[str, System] = {}
        self._named_passwords: set[str] = set()
        """The roles whose `url` or `password` the test has used."""
        if not self.roles:
            raise DscheckError(f"{type(self).__name__} has no nodes: define `roles`")
        if self.initial_size is not None or self.advertises:
            raise DscheckError("an application takes neither `initial_size` nor `advertises`: remove it")
        super().start()

    def stop(self) -> None:
        """Raises DscheckError if a client lacked a password, since that may look like a violation."""
        systems: dict[str, System] = vars(self).get("_systems", {})
        unnamed = [role for role in systems if self._get_password(role) and role not in self._named_passwords]
        texts = [str(sys.exception() or ""), *(systems[role]._describe_refused_logins() for role in unnamed)]
        super().stop()
        for role, system in systems.items():
            system.stop()
            for node, server in zip(self.replicas_of(role), system.servers, strict=False):
                if server._log.is_file():
                    server._log.rename(self.folder / f"{node.name}.log")
        if unnamed:
            texts += (log.read_text("utf-8", errors="replace") for log in self.folder.glob("*.log"))
        for role in unnamed:
            require_no_refusal(role, self.roles[role], "\n".join(texts))

    def _create_nodes(self, *, is_reached: bool) -> list[Node]:
        nodes = super()._create_nodes(is_reached=is_reached)
        for node, role in zip(nodes, self._node_roles, strict=True):
            node.role, node._name = role, self._name_node(node)
            node.folder = self.folder / node.name
        return nodes

    def _start_nodes(self, nodes: Sequence[Node]) -> Sequence[Node]:
        classes = {name: load_system_class(role.system) for name, role in self.roles.items() if role.system}
        servers: dict[int, Server] = {}
        self._ports[CLIENT_PORT] = [0] * len(nodes)
        # Databases come first: a simulation reuses the results of setup commands only before any server runs.
        for role in sorted(classes, key=lambda role: "SQL" not in classes[role].offers):
            servers.update(zip(self.replicas_of(role), self._start_system(role, classes[role]), strict=True))
        own, ports = [node for node in nodes if node not in servers], self._allocate_ports()
        for node in own:
            self._ports[CLIENT_PORT][node] = ports[node]
        self._possible_listeners: set[int] = set()
        """The nodes that may listen at the port in their environment."""
        servers |= {node: self._create_server(node) for node in own}
        self._listeners |= {node for node, purpose in self._named_ports if purpose == CLIENT_PORT}
        self._listeners -= {node for node in own if self.roles[node.role].ends}
        self.servers = [servers[node] for node in nodes]
        for role in dict.fromkeys(node.role for node in own):
            for node in self.replicas_of(role):
                self._start_server(node)
            self._wait_for_role(role)
        return self._list_called()

    def _wait_for_role(self, role: str) -> None:
        nodes = self.replicas_of(role)
        if self.roles[role].ends:
            for node in nodes:
                self.servers[node]._wait_for_completion(f"{node.name} to end")
            return
        self._wait_for_ports(nodes)
        if possible := [node for node in nodes if node in self._possible_listeners - self._listeners]:
            wait_until(
                lambda: all(map(self._accepts_connection, possible)),
                _OPTIONAL_PORT_SECONDS,
                _OPTIONAL_PORT_PAUSE,
            )
            self._listeners.update(filter(self._accepts_connection, possible))

    def _start_system(self, name: str, system_class: type[System]) -> list[Server]:
        """Start a built-in system on the hosts of its role, and note its ports."""
        role, nodes, network = self.roles[name], self.replicas_of(name), Network(0)
        network.hosts = [self.network.hosts[node] for node in nodes]
        (folder := self.folder / name_system_folder(name)).mkdir()
        folder.chmod(0o755)
        settings = {key: str(value) for key, value in role.settings.items()}
        for key in self.server_settings:
            if key.startswith(f"{name}."):
                settings[key.removeprefix(f"{name}.")] = self.server_settings[key]
        try:
            system = self._systems[name] = system_class(folder, network=network)
            system.server_settings = ServerSettings(settings, system_class._setting_rules)
            system.syncs = self.syncs or system.server_settings.concern_syncing
            system._start_as_role(role.statements, self._get_password(name))
        except (DscheckError, NoEffect, ConnectionError) as error:
            raise DscheckError(f"cannot start the role {name}: {error}") from error
        ports = getattr(system, "ports", None) or [parse_url(system.url).port or 0]
        for node, port in zip(nodes, ports, strict=True):
            self._ports[CLIENT_PORT][node] = port
        self._listeners.update(nodes)
        return system.servers

    def _create_server(self, node: Node) -> Server:
        role = self.roles[node.role]
        node.folder.mkdir()
        if role.user and os.geteuid() == 0:
            try:
                user = pwd.getpwnam(role.user)
            except KeyError:
                raise DscheckError(f"the user {role.user} of the role {node.role} does not exist") from None
            os.chown(node.folder, user.pw_uid, user.pw_gid)
        command = split_command(self.command(node))
        variables: dict[str, object] = {
            name: self._fill_in(value, node) for name, value in role.environment.items()
        }
        variables.update(self.environment(node))
        if self._private_password:
            for name in list_password_variables(self.roles):
                variables.setdefault(name, self._private_password)
        command = self._provide_port(node, command, variables)
        if role.restarts:
            loop = BACKOFF_LOOP if get_runtime().is_simulated else RESTART_LOOP
            command = ["sh", "-c", loop, "sh", *command]
        log, host = self.folder / f"{node.name}.log", self.network.hosts[node]
        server = Server(command, log, role.user, host, variables)
        names = list_host_names([other.host for other in self.nodes], self._node_roles)
        server._adopt_role(RoleOptions(node.name, role.ends, role.restarts, names))
        return server

    def _provide_port(self, node: Node, command: list[str], variables: dict[str, object]) -> list[str]:
        """Add `PORT` to a node's variables, unless it has one. Return its command with `$PORT` expanded."""
        if PORT_VARIABLE in variables:
            return expand_port(command, str(variables[PORT_VARIABLE]))
        port = str(self._ports[CLIENT_PORT][node])
        expanded = expand_port(command, port)
        if expanded != command:
            self._named_ports.add((node, CLIENT_PORT))
        elif mentions_port(command) or (node.role in self._called_roles and tuple(command) != IDLE_COMMAND):
            self._possible_listeners.add(node)
        variables[PORT_VARIABLE] = port
        return expanded

    def _fill_in(self, template: object, node: Node) -> str:
        return fill_in(template, node, {role: self.replicas_of(role) for role in self.roles})

    def _list_called(self) -> list[Node]:
        return [node for node in self._reached if node.role in self._called_roles]

    def session(self, client: int = 0) -> LibrarySession:
        """Return a session at one of the nodes that serve clients: `client` modulo their number."""
        called = self._list_called()
        return self._open_session_at(called[client % len(called)])

    def _open_session_at(self, node: int) -> LibrarySession:
        return LibrarySession(self, self._reached[node])

    def answers(self, node: int = 0) -> bool:
        role = self._node_roles[node]
        if role in self._systems:
            return self._systems[role].answers(self.replicas_of(role).index(node))
        return super().answers(node) if role in self._called_roles else self._is_listening(node)

    def _query_leadership(self, node: int) -> bool | None:
        return self._node_roles[node] in self._called_roles and super()._query_leadership(node)
