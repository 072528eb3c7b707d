"""RabbitMQ: a queue with publisher confirms and consumer acknowledgements.

A dequeue may report an empty queue only if no client holds an unacknowledged job, since that job could be
delivered again. AMQP neither counts those jobs nor names a queue's leader. So `_eval_erlang` gets both from
the server, through a temporary Erlang node.

Erlang's port mapper, epmd, would listen on all interfaces. Without it, all nodes must use the same port for
each other, so each needs an address of its own.

The client is py-amqp, since pika's blocking calls have no deadline.
"""

import os
import re
import subprocess
from contextlib import closing, suppress
from pathlib import Path
from typing import Any, ClassVar, Final

from dscheck.recording.processes import Server, find_free_port, find_program
from dscheck.recording.runtime import token_hex
from dscheck.recording.systems.consumer import Consumer
from dscheck.recording.systems.findings import require_present
from dscheck.recording.systems.programs import Program
from dscheck.recording.systems.server_settings import SettingRules
from dscheck.recording.systems.system import REQUEST_TIMEOUT_SECONDS, NoEffect, System

_ADMIN_TIMEOUT_SECONDS: Final = 10
"""The time limit for an Erlang query, and for declaring the queue."""
_BIN_FOLDER: Final = "usr/lib/rabbitmq/lib/rabbitmq_server-*/sbin"
_ERLANG_FLAGS: Final = "-start_epmd false -env ERL_CRASH_DUMP_SECONDS 0"
"""Keep Erlang from starting epmd, which listens on all interfaces, and from writing crash dumps."""
_QUEUE: Final = "jobs"
_QUEUE_ARGUMENTS: Final = {
    # Since 4.0 a job is dropped after 20 redeliveries by default. Only 4.0 and later take -1 for no limit.
    "persistent": {"x-queue-type": "quorum", "x-delivery-limit": 2**31 - 1},
    "transient": {"x-queue-type": "classic"},
}
_COUNT_QUERIES: Final = {
    "persistent": "{ok, Result, _} = rpc:call(Node, ra, consistent_query, "
    "[{'%2F_jobs', Node}, {rabbit_fifo, query_messages_total, []}])",  # 4.3 accepts no fun
    "transient": '[[{_, Result}]] = rpc:call(Node, rabbit_amqqueue, info_all, [<<"/">>, [messages]])',
}
"""For each level, Erlang code that counts the jobs, including delivered but unacknowledged ones.

`_eval_erlang` binds `Node`, and prints `Result`. `ra` is RabbitMQ's Raft library, and `'%2F_jobs'` is its
name for the queue `jobs` of the virtual host `/`.
"""
_LEADER_QUERY: Final = "{ok, _, {_, Result}} = rpc:call(Node, ra, members, [{'%2F_jobs', Node}])"
_SETTINGS: Final = ("log.console = true", "log.file = false", "loopback_users = none")


class RabbitMQ(System):
    """`persistent` jobs are in a quorum queue that is replicated on every node.

    `transient` jobs are stored on one node, and a crash loses them even after they were confirmed.
    """

    name = "rabbitmq"
    server_program = Program("rabbitmq-server", "rabbitmq-server", folders=(_BIN_FOLDER,))
    driver = "amqp"
    extra = "rabbitmq"
    requires_single_process = True
    levels = _COUNT_QUERIES
    """Each level's Erlang code for `has_jobs`."""
    consistency_names: ClassVar = {"persistent": "at-least-once"}
    offers = ("queue",)
    sizes = range(1, 10)
    election_seconds = 5.0
    shares_address = False
    _setting_rules = SettingRules(
        reserved="listen|definitions|^(distribution|cluster_formation|loopback_users|log_(console$|syslog)|auth_"
        "|default_(user|pass|vhost|permissions)|proxy_protocol"
        "|management|prometheus|mqtt|stomp|web_|stream_|amqp1_0|shovel|trust_store)"  # plugins, which are off
    )

    def start(self) -> None:
        for name, value in self.server_settings.items():
            if not re.fullmatch(r"[^#$']+", value):  # a comment, a substitution or a quotation
                raise self.server_settings.refuse(name, "rabbitmq.conf needs a value without #, $ and '")
        hosts = self.network.hosts
        self.consumers = set[RabbitSession]()
        """The sessions that may hold an unacknowledged job: each from its first `receive` until it closes.

        All clients must share this set, which is why the system `requires_single_process`.
        """
        self.ports = [find_free_port() for _ in hosts]
        self._nodes = [f"rabbit@{host.address}" for host in hosts]
        # With the cookie, any user could run code in the server. So a private one is in a file, not in `ps`.
        cookie = "" if self._private_password else f"-setcookie {token_hex(8)} "
        self._cluster_flags = f"{cookie}-erl_epmd_port {find_free_port()}"
        self.servers = [self._create_server(node) for node in range(len(hosts))]
        self.restart(range(len(hosts)))
        # RabbitMQ does not start with an unknown name or an invalid value, so all settings are in effect.
        self.server_settings.confirm(*self.server_settings)

    def _create_server(self, node: int) -> Server:
        host, name = self.network.hosts[node], f"node-{node + 1}"
        folder = self.folder / name
        folder.mkdir(0o700 if self._private_password else 0o777)
        members = [
            f"cluster_formation.classic_config.nodes.{number} = {member}"
            for number, member in enumerate(self._nodes, 1)
        ]
        chosen = [f"{name} = {value}" for name, value in self.server_settings.items()]
        if self._private_password:
            chosen.append(f"default_pass = {self._private_password}")
            (cookie := folder / ".erlang.cookie").write_text(self._private_password, "utf-8")
            cookie.chmod(0o400)
        lines = (f"listeners.tcp.1 = {host.address}:{self.ports[node]}", *_SETTINGS, *members, *chosen, "")
        (folder / "rabbitmq.conf").write_text("\n".join(lines), "utf-8")
        (folder / "plugins").write_text("[].", "utf-8")
        address = host.address.replace(".", ",")  # Erlang writes an address as a tuple
        # `aten` is the failure detector of quorum queues. Its interval is in milliseconds.
        flags = f"-name {self._nodes[node]} {self._cluster_flags} -aten poll_interval 500"
        settings = {
            # These also reach the second Erlang VM that the server runs every minute to start epmd.
            "ERL_AFLAGS": f"{_ERLANG_FLAGS} -kernel inet_dist_use_interface {{{address}}}",
            "HOME": folder,
            "RABBITMQ_NODENAME": self._nodes[node],
            "RABBITMQ_USE_LONGNAME": "true",
            "RABBITMQ_CONF_ENV_FILE": "/dev/null",
            "RABBITMQ_CONFIG_FILE": folder / "rabbitmq.conf",
            "RABBITMQ_ENABLED_PLUGINS_FILE": folder / "plugins",
            "RABBITMQ_MNESIA_BASE": folder / "data",
            "RABBITMQ_LOG_BASE": folder,
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": flags,
            "RUNNING_UNDER_SYSTEMD": "true",  # keeps it in a single foreground process
        }
        command = [self.find_server()]
        return Server(command, self.folder / f"{name}.log", host=host, settings=settings)

    def session(self, client: int = 0) -> RabbitSession:
        return RabbitSession(self, client % len(self.ports))

    def version(self) -> str:
        with closing(self.session()) as session:
            return f"RabbitMQ {session.connect()}"

    def answers(self, node: int = 0) -> bool:
        with closing(self.session(node)) as session, suppress(NoEffect, *session.errors):
            return bool(session.connect())
        return False

    def leader(self) -> int | None:
        if not all(map(self.answers, range(len(self.ports)))):
            return None
        if len(self.ports) == 1 or self.level == "transient":
            return 0  # the node on which the queue was declared
        name = self._eval_erlang(_LEADER_QUERY).strip("'")
        return self._nodes.index(name) if name in self._nodes else None

    def has_jobs(self) -> bool:
        """Return whether the servers count any jobs. Raises ValueError if they do not respond."""
        reply = self._eval_erlang(self.levels[self.level])
        if not reply.isdigit():
            raise ValueError(f"cannot count RabbitMQ's jobs: {' '.join(reply.split()) or 'no reply'}")
        return int(reply) > 0

    def _eval_erlang(self, code: str) -> str:
        """Run Erlang code against the first node, and return its `Result`, or an empty string on timeout."""
        host = self.network.hosts[0]
        command: list[str | Path] = [find_program("erl", package="erlang-base")]
        command += ["-noinput", "-hidden", "-dist_listen", "false", "-name", f"dscheck@{host.address}"]
        command += [*_ERLANG_FLAGS.split(), *self._cluster_flags.split()]
        command += ["-eval", f"Node = '{self._nodes[0]}', {code}, io:write(Result), halt()."]
        variables = os.environ | {"HOME": str(self.folder / "node-1")} if self._private_password else None
        with suppress(subprocess.TimeoutExpired):
            process = host.run(
                lambda: subprocess.run(
                    command, capture_output=True, timeout=_ADMIN_TIMEOUT_SECONDS, env=variables
                )
            )
            return process.stdout.decode()
        return ""


class RabbitSession(Consumer):
    """A py-amqp channel, which never retries. `run("basic_get", "jobs")` calls one of its methods."""

    def __init__(self, system: RabbitMQ, node: int) -> None:
        self._system, self._node = system, node
        self._connection: Any = None
        self._is_draining = False

    @property
    def errors(self) -> tuple[type[BaseException], ...]:
        exceptions = self._system.module.exceptions
        return OSError, ValueError, exceptions.AMQPError, exceptions.MessageNacked

    @property
    def is_open(self) -> bool:
        return self._connection is not None

    def connect(self) -> str:
        """Connect, and return the server's version. Raises NoEffect on failure."""
        host = self._system.network.hosts[self._node]
        address = f"{host.address}:{host.reached_at(self._system.ports[self._node])}"
        self._connection = self._system.module.Connection(
            address,
            password=self._system._private_password or "guest",
            connect_timeout=REQUEST_TIMEOUT_SECONDS,
            confirm_publish=True,
        )
        try:
            host.run(self._connection.connect)
            self._connection.sock.settimeout(REQUEST_TIMEOUT_SECONDS)
            self._channel = self._connection.channel()
        except self.errors as error:
            self.close()
            raise NoEffect(str(error)) from error
        return str(self._connection.server_properties["version"])

    def close(self) -> None:
        if self._connection is not None:
            self._connection.collect()  # skip the closing handshake, which could hang
        self._connection = None
        self._system.consumers.discard(self)

    def run(self, statement: str, *values: Any, **options: Any) -> Any:
        if self._connection is None:
            self.connect()
        return getattr(self._channel, statement)(*values, **options)

    def prepare(self) -> None:
        arguments = _QUEUE_ARGUMENTS[self._system.level]
        self.connect()
        self._connection.sock.settimeout(_ADMIN_TIMEOUT_SECONDS)  # the nodes must elect the queue's leader
        self.run("queue_declare", _QUEUE, durable=True, auto_delete=False, arguments=arguments)

    def enqueue(self, job: int) -> None:
        mode = 1 if self._system.level == "transient" else 2  # AMQP's codes for transient and persistent
        message = self._system.module.Message(str(job), delivery_mode=mode)
        self.run("basic_publish", message, routing_key=_QUEUE, mandatory=True)

    def receive(self) -> tuple[int, int] | None:
        try:
            message = self.run("basic_get", _QUEUE)
        except self._system.module.exceptions.NotFound:
            require_present(self._lacks_queue, f"the queue {_QUEUE}")
            raise
        self._system.consumers.add(self)
        if message is not None:
            return int(message.body), message.delivery_tag
        # No job is ready, but one may be unacknowledged. Counting the jobs on the server is slow. So if
        # another session may hold one, the dequeue fails without a count: a failure claims nothing.
        if len(self._system.consumers) > 1 or self._system.has_jobs():
            raise NoEffect("all remaining jobs are held by other clients")
        return None

    def _begin_drain(self) -> None:
        """Close the sessions of the other clients, which a simulation keeps open after their last step."""
        self._is_draining = True
        for session in [other for other in self._system.consumers if not other._is_draining]:
            session.close()

    def _lacks_queue(self) -> bool:
        """Return whether the queue does not exist.

        A queue whose node is down gives the same error code, so the message decides.
        """
        self.close()
        expected_errors: tuple[type[BaseException], ...] = (NoEffect, *self.errors)
        try:
            self.run("queue_declare", _QUEUE, passive=True)
        except expected_errors as error:
            return f"no queue '{_QUEUE}'" in str(error)
        return False

    def acknowledge(self, delivery: int) -> None:
        self.run("basic_ack", delivery)
        self.run("queue_declare", _QUEUE, passive=True)  # a round trip, to confirm that the ack arrived
