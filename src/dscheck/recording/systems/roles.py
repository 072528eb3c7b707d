"""The declaration of an application's roles, and the addresses that their commands can name."""

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass, field
from typing import Final, NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.common.spelling import suggest
from dscheck.recording.systems.node import Node
from dscheck.recording.systems.port_variable import escape_port
from dscheck.recording.systems.urls import format_login


class _Login(NamedTuple):
    user: str
    open_login: str
    """What precedes the host in the URL if there is no password."""
    variable: str = ""
    """Where the system's own client looks for the password."""
    refusal: str = ""
    """Matches what the server or a driver says about a missing password."""


_POSTGRES: Final = "postgresql://{login}{address}/postgres"
_URLS: Final = {
    **dict.fromkeys(("postgres", "postgres-replica"), _POSTGRES),
    **dict.fromkeys(("mariadb", "mysql"), "mysql://{login}{address}/dscheck"),
    **dict.fromkeys(("redis", "valkey"), "redis://{login}{address}"),
    "etcd": "http://{address}",
    "nats": "nats://{login}{address}",
    "rabbitmq": "amqp://{login}{address}/",
    **dict.fromkeys(("kafka", "memcached", "zookeeper"), "{address}"),
}
"""The built-in systems that can be a role, each with the form of its URL."""
_POSTGRES_REFUSAL: Final = (
    "password authentication failed|no password supplied|no password was provided|empty password returned"
)
_LOGINS: Final = {
    **dict.fromkeys(
        ("postgres", "postgres-replica"), _Login("postgres", "postgres@", "PGPASSWORD", _POSTGRES_REFUSAL)
    ),
    **dict.fromkeys(
        ("mariadb", "mysql"), _Login("root", "root@", "MYSQL_PWD", "Access denied for user 'root'")
    ),
    **dict.fromkeys(("redis", "valkey"), _Login("default", "", "REDISCLI_AUTH", "NOAUTH|WRONGPASS")),
    "nats": _Login("dscheck", "", "", "authentication error|Authorization Violation"),
    "rabbitmq": _Login("guest", "guest:guest@", "", "login refused|ACCESS_REFUSED"),
}
"""The systems that have a password in real time."""


@dataclass(frozen=True)
class Role:
    """One service of an `Application`: a command of yours, or a built-in system.

    In `command` and `environment`, `{node.port}` and `{node.folder}` are those of the node that starts.
    `{db.url}`, `{db.address}`, `{db.host}` and `{db.port}` are those of the first replica of the role `db`,
    and `{db.addresses}` lists all replicas, with commas. `$PORT` is the node's port. In real time, a
    database or broker has a random password, which is `{db.password}` and a part of `{db.url}`.
    """

    command: str | Sequence[object] = ""
    """What each replica runs, in the foreground: its words, or a text to be split. Without one, the nodes
    only host the commands of `run_command`."""
    _: KW_ONLY
    system: str = ""
    """A built-in system instead of a command, such as `postgres` or `redis`."""
    replicas: int = 1
    """Its number of nodes."""
    serves_clients: bool = False
    """Whether the workload's clients connect to it."""
    user: str | None = None
    """The user that runs the command, if dscheck runs as root."""
    environment: Mapping[str, object] = field(default_factory=dict)
    """Further environment variables of the command."""
    restarts: bool = False
    """Whether the command runs again a second after it exits. Otherwise an exit is a violation."""
    ends: bool = False
    """Whether the command must end with status 0 before later roles start, as a migration does."""
    settings: Mapping[str, object] = field(default_factory=dict)
    """The settings of a built-in system, by its own names."""
    statements: Sequence[str] = ()
    """SQL that a built-in database runs before the commands start, such as its schema."""
    is_open: bool = False
    """Whether a built-in system goes without a password. Every user of the machine can then log in."""

    def __post_init__(self) -> None:
        if type(self.replicas) is not int or not 1 <= self.replicas <= 100:
            raise DscheckError(f"a role has replicas={self.replicas!r:.80}: write a number from 1 to 100")
        if self.system and self.system not in _URLS:
            raise DscheckError(f"{self.system!r:.80} cannot be a role. {suggest(str(self.system), _URLS)}")
        if isinstance(self.command, str) and self.command in _URLS:
            raise DscheckError(f"for the built-in system, write Role(system={self.command!r})")
        if isinstance(self.statements, str):
            raise DscheckError("a role's `statements` are one text: write a list")
        if self.ends and self.restarts:
            raise DscheckError("a role that `ends` takes no `restarts`: remove one of them")
        for_commands = ("command", "user", "environment", "restarts", "ends")
        unused = for_commands if self.system else ("settings", "statements", "is_open")
        if wrong := [name for name in unused if getattr(self, name)]:
            raise DscheckError(
                f"a role {'with' if self.system else 'without'} a `system` takes no `{wrong[0]}`: remove it"
            )


class Replicas(tuple[Node, ...]):
    """The nodes of a role. The properties in the singular are those of the first."""

    system = ""
    _request_password: Callable[[], str] = staticmethod(str)

    @property
    def host(self) -> str:
        return self[0].host

    @property
    def port(self) -> int:
        return self[0].port

    @property
    def address(self) -> str:
        return self[0].address

    @property
    def addresses(self) -> str:
        return ",".join(node.address for node in self)

    @property
    def password(self) -> str:
        """Empty in a simulation, and for a system that has none."""
        return self._request_password()

    @property
    def url(self) -> str:
        account = _LOGINS.get(self.system, _Login("", ""))
        login = format_login(account.user, self.password) if self.password else account.open_login
        return _URLS.get(self.system, "http://{address}").format(login=login, address=self.address)

    def __format__(self, _: str) -> str:
        raise ValueError("a role needs an attribute")


def fill_in(template: object, node: Node, roles: Mapping[str, Replicas]) -> str:
    """Replace the fields in a word of a command. Anything but a text, such as a path, has none."""
    try:
        return (
            escape_port(template).format(node=node, **roles) if isinstance(template, str) else str(template)
        )
    except (LookupError, AttributeError, TypeError, ValueError) as error:
        raise DscheckError(
            f"cannot fill in {template!r:.200} for the role {node.role} ({type(error).__name__}: {error}): "
            f"write {{node.address}}, {{node.folder}}, or a role ({', '.join(roles)}) with .url, .address, "
            ".addresses, .host, .port or .password; double any other brace"
        ) from None


def needs_password(role: Role) -> bool:
    return role.system in _LOGINS and not role.is_open


def list_password_variables(roles: Mapping[str, Role]) -> list[str]:
    """Return the variables with which libpq, `mysql` and `redis-cli` need only a host and a port."""
    variables = (_LOGINS[role.system].variable for role in roles.values() if needs_password(role))
    return list(filter(None, variables))


def require_no_refusal(name: str, role: Role, text: str) -> None:
    """Raise DscheckError if logs or errors show that a client lacked the password of a role's system."""
    if match := re.search(_LOGINS[role.system].refusal, text):
        raise DscheckError(
            f"the role {name} has a password, which a client lacked ({match[0]}): pass it {{{name}.url}} or "
            f"{{{name}.password}}; or give the role `is_open=True`, which admits every user of this machine"
        )


def name_system_folder(role: str) -> str:
    """Return the folder of a built-in system within that of its application. No other role needs it."""
    return f"{role}.system"
