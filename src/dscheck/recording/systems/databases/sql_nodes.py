"""SQL servers whose URL may name several nodes, as in `postgresql://a,b,c/db`.

Clients use only primaries. Each client tries the nodes in turn, starting at its own, so that clients spread
out if there are several primaries. After a failover, a client whose node has become read-only disconnects,
and so searches again. With one node, all this is skipped.
"""

from abc import abstractmethod
from contextlib import closing, suppress
from copy import copy
from functools import partial
from typing import Any

from dscheck.recording.processes import wait_until
from dscheck.recording.systems.connecting import (
    REPLICATION_TIMEOUT_SECONDS,
    connect_to_any,
    foreign_node_error,
)
from dscheck.recording.systems.databases.schema import Schema
from dscheck.recording.systems.databases.sql import Database, SqlSession
from dscheck.recording.systems.system import NoEffect
from dscheck.recording.systems.urls import list_addresses, select_nodes, split_nodes


class DatabaseServer(Database):
    """A database that is reached by a URL. A subclass connects to single nodes, and detects replicas."""

    _first_node = 0
    """The node that connections try first."""

    @abstractmethod
    def _open_node(self, url: str, **options: Any) -> Any:
        """Open a plain connection to the single node of `url`."""

    @abstractmethod
    def _is_replica(self, cursor: Any) -> bool:
        """Return whether a node follows another, so that a run must not write to it."""

    @abstractmethod
    def _is_read_only_error(self, error: BaseException) -> bool:
        """Return whether a node refused a write because it is read-only."""

    @property
    def _node_urls(self) -> list[str]:
        return split_nodes(self.url)

    def _open(self, **options: Any) -> Any:
        """Connect to a primary, without selecting the run's schema or level. Raises the driver's error."""
        if len(self._node_urls) == 1:
            return self._open_node(self.url, **options)
        try:
            return connect_to_any(self.url, partial(self._open_if_primary, **options), self._first_node)
        except NoEffect as error:
            raise self.module.OperationalError(str(error)) from None

    def _open_if_primary(self, node: int, **options: Any) -> Any:
        """Connect to a node. Raises NoEffect unless it accepts writes."""
        connection, reason = None, "it is a replica"
        try:
            connection = self._open_node(self._node_urls[node], **options)
            if not self._is_replica(connection.cursor()):
                return connection
        except self.module.Error as error:
            reason = str(error)
        if connection is not None:
            with suppress(self.module.Error):
                connection.close()
        raise NoEffect(reason)

    def _reserve_schema(self) -> None:
        """Create the run's schema, and check that every node has it. Raises DscheckError.

        Nodes that are down are left out of the run, as a driver would skip them.
        """
        nodes = range(len(self._node_urls))
        if len(nodes) > 1 and (responding := list(filter(self.answers, nodes))):
            self.url = select_nodes(self.url, responding)
        self.schema = Schema(self.schema_name, self._open, self.module.Error)
        with self.explain_errors():
            self.schema.create()
            if len(self._node_urls) > 1:
                # The schema opens a new connection when it is dropped, by which time another node may be the
                # primary.
                self.schema.connection.close()
                self.schema.connection = None
                for node in range(len(self._node_urls)):
                    self._require_replicated_schema(node)

    def _require_replicated_schema(self, node: int) -> None:
        """Raise DscheckError unless the schema reaches this node, and so shows that it is in the cluster."""
        query = "SELECT 1 FROM information_schema.schemata WHERE schema_name = %s"
        with closing(self._open_node(self._node_urls[node])) as connection:
            cursor = connection.cursor()

            def has_schema() -> bool:
                cursor.execute(query, [self.schema_name])
                return bool(cursor.fetchall())

            if not wait_until(has_schema, REPLICATION_TIMEOUT_SECONDS):
                raise foreign_node_error(self.url, node)

    def session(self, client: int = 0) -> SqlSession:
        if len(self._node_urls) == 1:
            return super().session(client)
        # Each client gets a copy of this object, with its own first node. Client 0 gets the original, because
        # its session also creates the tables before the others start. That may change attributes which the
        # later copies need.
        database = copy(self) if client else self
        database._first_node = client % len(self._node_urls)
        return _FailoverSession(database)

    def answers(self, node: int = 0) -> bool:
        """Return whether a node accepts connections, as a primary or as a replica."""
        if len(self._node_urls) == 1:
            return super().answers(node)
        with suppress(self.module.Error):
            self._open_node(self._node_urls[node]).close()
            return True
        return False

    def leader(self) -> int | None:
        """Return the only primary; None if there are none or several, or if any node is down."""
        nodes = range(len(self._node_urls))
        if len(nodes) == 1:
            return super().leader()
        primaries = []
        for node in nodes:
            with suppress(NoEffect), closing(self._open_if_primary(node)):
                primaries.append(node)
        return primaries[0] if len(primaries) == 1 and all(map(self.answers, nodes)) else None


class _FailoverSession(SqlSession):
    """A session that leaves a node once it has become read-only."""

    database: DatabaseServer

    def run(self, statement: str, *values: Any) -> list[tuple[Any, ...]]:
        try:
            return super().run(statement, *values)
        except self.errors as error:
            if self.database._is_read_only_error(error):
                self.close()
            raise

    def _wait_for_replication(self, table: str) -> None:
        """Wait until every node has as many rows in the table as this session sees.

        Raises NoEffect if a node lags too long, and the driver's error if it cannot be reached.
        """
        database, query = self.database, f"SELECT COUNT(*) FROM {table}"
        [[count]] = self.run(query)

        def has_rows(cursor: Any) -> bool:
            with suppress(*self.errors):  # even the table may not have arrived
                cursor.execute(query)
                return bool(cursor.fetchone()[0] >= count)
            return False

        for url, address in zip(database._node_urls, list_addresses(database.url), strict=True):
            with closing(database._open_node(url)) as connection:
                if not wait_until(partial(has_rows, connection.cursor()), REPLICATION_TIMEOUT_SECONDS):
                    raise NoEffect(
                        f"node {address} does not show the new rows of {table} after "
                        f"{REPLICATION_TIMEOUT_SECONDS:g} s; check that it replicates"
                    )
