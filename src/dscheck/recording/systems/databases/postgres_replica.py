"""PostgreSQL with streaming replicas, which serve all read-only transactions.

Node 0 is always the primary. Each client writes there, and reads from one replica. So a read may miss a
committed write, unless the level makes COMMIT wait until every replica has applied it.
"""

from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from functools import partial
from typing import Any, ClassVar, Final

from dscheck.recording.processes import find_free_port, run_setup_command
from dscheck.recording.runtime import get_runtime
from dscheck.recording.systems.databases.postgres import Postgres
from dscheck.recording.systems.databases.sql import SqlSession
from dscheck.recording.systems.server_settings import normalize_name

_PLAIN_BEGIN: Final = "BEGIN ISOLATION LEVEL REPEATABLE READ"
"""Replicas support no level stronger than repeatable read."""
_BEGIN: Final = f"{_PLAIN_BEGIN}; SET LOCAL synchronous_commit ="


class Replicated(Postgres):
    """Depending on the level, COMMIT waits for no replica, for all to store it, or for all to apply it."""

    name = "postgres-replica"
    levels: ClassVar = {
        "asynchronous": f"{_BEGIN} local",
        "synchronous": f"{_BEGIN} on",
        "applied": f"{_BEGIN} remote_apply",
    }
    consistency_names: ClassVar = dict.fromkeys(levels, "postgres:repeatable-read")
    sizes = range(2, 10)
    default_workload = "read-your-writes"

    def start(self) -> None:
        """Start the primary, and replicas from copies of its fresh data folder."""
        hosts, primary_data = self.network.hosts, self.init_data_folder("primary")
        self.ports = [find_free_port() for _ in hosts]
        rule = f"host all,replication all samenet {self._login_method}\n"
        (primary_data / "pg_hba.conf").write_text(rule, "utf-8")
        # All nodes get the same settings. A node is a replica if its folder has the file `standby.signal`.
        settings = {
            "primary_conninfo": f"postgresql://postgres@{hosts[0].address}:{self.ports[0]}/postgres",
            "synchronous_standby_names": f"{len(hosts) - 1} (*)",  # wait for all replicas, of any name
            "synchronous_commit": "local",  # the level overrides this in each transaction
            "hot_standby_feedback": "on",  # otherwise readers would delay replay
            "wal_keep_size": "1GB",  # lets a replica catch up after a fault
            "wal_retrieve_retry_interval": "100ms",
        }
        for node, host in enumerate(hosts):
            data = self.folder / f"replica-{node}" if node else primary_data
            if node:
                run_setup_command(["cp", "-pR", primary_data, data])
                (data / "standby.signal").touch()
            self.servers.append(self.create_server(data, host, self.ports[node], settings))
        self.launch()

    def _url(self, node: int) -> str:
        return self._format_url(self.network.hosts[node], self.ports[node])

    def connect(self, node: int = 0) -> Any:
        """Connect from the node's own host, so that partitions between nodes do not affect clients."""
        if get_runtime().is_simulated:
            return self._connect_in_simulation(node, self.ports[node])
        connect = partial(self._connect_privately, self._url(node))
        return self.network.hosts[node].run(connect)

    def session(self, client: int = 0) -> ReplicaSession:
        return ReplicaSession(self, 1 + client % (len(self.ports) - 1))

    def answers(self, node: int = 0) -> bool:
        with suppress(self.module.Error), self.connect(node):
            return True
        return False

    def leader(self) -> int | None:
        """Return node 0 if all replicas are connected to it and streaming, and otherwise None."""
        return 0 if self.do_all_replicas_match("state = 'streaming'") else None

    def do_all_replicas_match(self, condition: str) -> bool:
        """Return whether every replica satisfies an SQL condition on the primary's `pg_stat_replication`."""
        with closing(self.session()) as session, suppress(*session.errors):
            rows = session.run(f"SELECT pid FROM pg_stat_replication WHERE {condition}")
            return len(rows) >= len(self.ports) - 1
        return False


class ReplicaSession(SqlSession):
    """A session that uses the primary, except within `reading`, where it uses one replica."""

    database: Replicated

    def __init__(self, database: Replicated, replica: int) -> None:
        super().__init__(database)
        self._node = 0
        self._inactive: tuple[int, Any, Any] = replica, None, None
        """The node that is not in use, with its connection and cursor."""

    def _connect(self) -> Any:
        return self.database.connect(self._node)

    def begin(self) -> None:
        """Begin a transaction. The user's `synchronous_commit` overrides that of the level."""
        if "synchronous_commit" in map(normalize_name, self.database.server_settings):
            self.run(_PLAIN_BEGIN)
        else:
            super().begin()

    def _swap_nodes(self) -> None:
        """Switch between the primary and the replica. The base class uses only the active connection."""
        active = self._node, self._connection, self._cursor
        (self._node, self._connection, self._cursor), self._inactive = self._inactive, active

    @contextmanager
    def reading(self) -> Iterator[None]:
        self._swap_nodes()
        try:
            with self.transaction():
                yield
        finally:
            self._swap_nodes()

    def close(self) -> None:
        for _ in range(2):  # both connections; the second swap restores the active node
            super().close()
            self._swap_nodes()

    def _wait_for_replication(self, table: str) -> None:
        """Wait until every replica has the initial rows, and has written them to disk.

        The history does not record these rows, so a fault must not lose them.
        """
        self.run("CHECKPOINT")
        # An LSN is a position in the write-ahead log. A replica has the rows once it has replayed this far.
        [[lsn]] = self.run("SELECT pg_current_wal_flush_lsn()")
        self.database.servers[0].wait_until(
            partial(self.database.do_all_replicas_match, f"replay_lsn >= '{lsn}'")
        )
        for node in range(1, len(self.database.ports)):
            with self.database.connect(node) as replica:
                replica.execute("CHECKPOINT")
