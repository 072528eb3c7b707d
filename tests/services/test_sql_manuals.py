"""Each outcome of a program of `sql_manuals.py` on a real server is shown by a search, or is named."""

from ast import literal_eval
from concurrent.futures import ThreadPoolExecutor

import pytest

from dscheck import Verdict, explore
from dscheck.common.simplifications import list_simplifications
from faults.recording.available import is_installed
from services.sql_manuals import CRASH, PROGRAMS
from services.sql_servers import Server, connect, execute, start_system
from support.doubts import list_doubts

pytestmark = pytest.mark.server


class ManualServer(Server):
    """Runs a program in all schedules, each with new tables and connections."""

    def __init__(self, product, pool, system):
        self.product, self._pool, self._system = product, pool, system
        self.admin, self.connections, self.schedules = None, [], 0

    def list_outcomes(self, program):
        self._program = program
        requests = [list(texts) for texts in program.clients]
        for texts in requests:
            if self.product == "postgres" and _is_transaction(texts):
                texts[0] = f"BEGIN; {texts[0]}"
        return self._run_all(requests)

    def close(self):
        for connection in filter(None, [self.admin, *self.connections]):
            connection.close()

    def _connect(self):
        self.close()
        self.admin, *self.connections = (
            connect(self.product, self._system.url) for _ in range(len(self._program.clients) + 1)
        )
        if self.product == "mariadb":
            execute(self.admin, "CREATE DATABASE IF NOT EXISTS programs")
            for connection in (self.admin, *self.connections):
                connection.select_db("programs")
                execute(connection, "SET SESSION innodb_snapshot_isolation = ON")  # the default since 11.6.2

    def _reset(self):
        self._connect()
        self._failed = set()
        if self.product == "postgres":
            emptying = ["DROP SCHEMA public CASCADE", "CREATE SCHEMA public"]
        else:
            durability = "SET GLOBAL innodb_flush_log_at_trx_commit = 1"
            emptying = [durability, "CREATE OR REPLACE DATABASE programs", "USE programs"]
        for text in (*emptying, *self._program.schema):
            execute(self.admin, text)
        for connection, texts in zip(self.connections, self._program.clients, strict=True):
            for text in self._program.settings:
                execute(connection, text)
            if self.product == "mariadb":
                connection.autocommit(not _is_transaction(texts))

    def _send(self, number, text):
        """Return the rows of a select, the name of an error, or None."""
        if number in self._failed:
            return None
        if text == CRASH:
            self._system.servers[0].kill()
            self._system.restart()
            self._connect()
            return None
        result = execute(self.connections[number], text)
        if isinstance(result, str):
            if not self._program.goes_on:
                self._failed.add(number)
                if result != "ConnectionLost":
                    execute(self.connections[number], "ROLLBACK")
            return result
        return result if text.removeprefix("BEGIN; ").startswith("SELECT") else None

    def are_blocked(self, connections):
        """A single client waits for no lock, and may be restarting the server."""
        return len(self._program.clients) > 1 and super().are_blocked(connections)

    def _observe(self, results):
        seen = tuple(tuple(result for result in client if result is not None) for client in results)
        texts = (f"SELECT {', '.join(names)} FROM {table}" for table, *names in self._program.columns)
        return seen, tuple(execute(self.admin, text) for text in texts)


def _is_transaction(texts):
    return texts[-1] in ("COMMIT", "ROLLBACK")


@pytest.fixture(scope="module")
def server(request):
    if not is_installed(request.param):
        pytest.skip(f"{request.param} is not installed (set DSCHECK_REQUIRE_SYSTEMS=1 to fail instead)")
    settings = {"wal_writer_delay": "10s"} if request.param == "postgres" else {}
    with start_system(request.param, **settings) as system, ThreadPoolExecutor(3) as pool:
        server = ManualServer(request.param, pool, system)
        yield server
        server.close()


def search(program):
    """Return the outcomes of the model, and what its report assumes."""
    result = explore(program())
    assert result.verdict is Verdict.HOLDS, result
    graph = result.to_networkx()
    outcomes = {literal_eval(graph.nodes[n]["variables"]["outcome"]) for n in graph}
    return outcomes - {()}, "; ".join((*result.account.assumptions, *list_doubts(result)))


@pytest.mark.parametrize(
    ("server", "program"),
    [(product, program) for product, programs in PROGRAMS.items() for program in programs],
    indirect=["server"],
    ids=lambda value: getattr(value, "__name__", value),
    scope="module",
)
def test_each_real_outcome_is_shown_or_named(server, program):
    modelled, assumed = search(program)
    missing = server.list_outcomes(program) - modelled
    if program.assumed:
        assert program.assumed in assumed
    elif program.left_out:
        assert missing
        assert any(program.left_out in one.left_out for one in list_simplifications(program.service))
    else:
        assert not missing
