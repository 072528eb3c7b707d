"""The model of SQL against real servers of PostgreSQL and MariaDB, in both directions.

Each outcome of a server must be one of the model's. Each outcome that the model reaches without a choice of
its own must occur on the server. The others are counted by the freedom that they need; `-s` prints that.
"""

import os
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from functools import cache, partial
from itertools import count, islice

import pytest

from dscheck.services.sql_innodb import InnoDbEngine
from dscheck.services.sql_postgres import PostgresEngine
from faults.recording.available import is_installed, system_param
from services import sql_programs
from services.sql_anomalies import ALLOWED, ALLOWED_WITH_AN_INDEX, ANOMALIES
from services.sql_programs import (
    COMMIT,
    ENGINES,
    ONE_TABLE,
    Client,
    Delete,
    Insert,
    Schema,
    Select,
    Update,
    describe,
    list_outcomes,
)
from services.sql_servers import execute, list_interleaved_outcomes, start_server

pytestmark = pytest.mark.server
FIRST_SEED = int(os.environ.get("DSCHECK_SQL_SEED", "0"))
PROGRAMS = int(os.environ.get("DSCHECK_SQL_PROGRAMS", "100"))


@pytest.fixture(scope="module", params=list(ENGINES))
def server(request):
    if not is_installed(name := request.param.removesuffix("-snapshot")):
        pytest.skip(f"{name} is not installed (set DSCHECK_REQUIRE_SYSTEMS=1 to fail instead)")
    with start_server(request.param) as server:
        server.list_outcomes = cache(server.list_outcomes)
        yield server


@cache
def list_programs(product):
    """In many random programs the clients hardly meet, so only a few of those are kept."""
    seeded = ((seed, sql_programs.generate_program(product, seed)) for seed in count(FIRST_SEED))
    kept = (one for seed, one in seeded if seed % 11 == 0 or len(list_outcomes(ENGINES[product], one)) > 2)
    programs = list(islice(kept, PROGRAMS))
    programs += [
        sql_programs.generate_contended_program(product, FIRST_SEED + n) for n in range(PROGRAMS // 3)
    ]
    if product == "postgres":
        programs += [sql_programs.generate_skewed_program(FIRST_SEED + n) for n in range(PROGRAMS // 10)]
    return programs


def list_disagreements(real, modelled):
    return [
        *(f"only on the server: {outcome}" for outcome in real if outcome not in modelled),
        *(
            f"only in the model: {one}"
            for one, freedoms in modelled.items()
            if not freedoms and one not in real
        ),
    ]


def compare(server, cases):
    """Require the model to agree on each schema and program, and return the share of its real outcomes."""
    counts, failures = Counter(), []
    for schema, program in cases:
        real = server.list_outcomes(program, schema=schema)
        modelled = list_outcomes(ENGINES[server.product], program, schema=schema)
        if disagreements := list_disagreements(real, modelled):
            # Two statements that wake up at once really run in parallel, which the model leaves out.
            again = list_disagreements(server.list_outcomes.__wrapped__(program, schema=schema), modelled)
            if repeated := [one for one in disagreements if one in again]:
                failures += [str(schema), describe(server.product, program), *repeated]
            else:
                print("not repeated:", describe(server.product, program), *disagreements, sep="\n")
        counts.update(programs=1, real=len(real), modelled=len(modelled))
        counts.update(" and ".join(sorted(modelled[outcome])) for outcome in modelled.keys() - real)
    print(server.product, f"{server.schedules} schedules", dict(counts))
    assert not failures, "\n".join(failures)
    return counts["real"] / counts["modelled"]


def test_generated_programs_agree(server):
    share = compare(server, ((ONE_TABLE, program) for program in list_programs(server.product)))
    assert share > 0.6, "the model's freedoms hide too much"


@pytest.mark.parametrize(
    ("generate", "number"),
    [
        (sql_programs.generate_family_program, PROGRAMS),
        (sql_programs.generate_replacing_program, PROGRAMS // 3),
        (sql_programs.generate_indexed_program, PROGRAMS // 3),
    ],
    ids=["foreign keys", "replaced keys", "index"],
)
def test_programs_with_other_schemas_agree(server, generate, number):
    share = compare(server, (generate(server.product, FIRST_SEED + n) for n in range(number)))
    assert share > 0.4, "the model's freedoms hide too much"


def test_programs_with_advisory_locks_agree(server):
    programs = islice(sql_programs.list_advisory_programs(server.product, FIRST_SEED), PROGRAMS)
    assert compare(server, ((ONE_TABLE, program) for program in programs)) > 0.6


def test_the_rare_cases_of_advisory_locks_agree(server):
    cases = sql_programs.ADVISORY_PROGRAMS.values()
    compare(server, ((ONE_TABLE, program) for products, program in cases if server.product in products))


@pytest.mark.parametrize("name", [system_param("mariadb")])
def test_mariadb_detects_no_cycle_with_both_kinds_of_locks(name):
    with start_server(name) as server, ThreadPoolExecutor(1) as pool:
        server.list_outcomes((Client("read committed", (Select(),)),))  # creates the table
        first, second, _ = server.connections
        execute(first, "SET innodb_lock_wait_timeout = 1")
        execute(first, "DO GET_LOCK('1', 1000)")
        execute(second, "BEGIN")
        execute(second, "UPDATE t SET v = 5 WHERE id = 1")
        waiter = pool.submit(execute, second, "SELECT GET_LOCK('1', 1000)")
        while not server.are_blocked([second]):
            pass
        try:
            assert execute(first, "UPDATE t SET v = 6 WHERE id = 1") == "LockNotAvailable"
        finally:
            execute(first, "DO RELEASE_ALL_LOCKS()")
        assert waiter.result() is True


class LosesUpdates(PostgresEngine):
    def _is_stale(self, session, key, condition):
        return False


class SurvivesErrors(PostgresEngine):
    def fail(self, session, error):
        pass


class HasNoSsi(PostgresEngine):
    def _record_commit(self, session, other):
        pass


class HasNoGapLocks(InnoDbEngine):
    def _wait_for_gaps(self, *arguments, **keywords):
        pass


class HasOnlyCertainLocks(InnoDbEngine):
    def choose_holders(self, sessions):
        return []


class ReusesIds(InnoDbEngine):
    def end(self, session):
        self.set_counter("t", self.get_counter("t")._replace(last_id=2))
        super().end(session)


WRONG_ENGINES = {
    "postgres": [LosesUpdates, SurvivesErrors, HasNoSsi, InnoDbEngine],
    "mariadb": [HasNoGapLocks, HasOnlyCertainLocks, ReusesIds, PostgresEngine, sql_programs.SnapshotEngine],
    "mariadb-snapshot": [InnoDbEngine],
}


def test_a_wrong_model_disagrees(server):
    for engine in WRONG_ENGINES[server.product]:
        programs = list_programs(server.product)
        assert any(
            list_disagreements(server.list_outcomes(one, schema=ONE_TABLE), list_outcomes(engine, one))
            for one in programs
        ), engine


def test_each_level_allows_the_anomalies_of_hermitage(server):
    for level in set(sql_programs.LEVELS[server.product]):
        found = set()
        for name, anomaly in ANOMALIES.items():
            real = anomaly.list_outcomes(server.list_outcomes, level)
            modelled = anomaly.list_outcomes(partial(list_outcomes, ENGINES[server.product]), level)
            assert not list_disagreements(real, modelled), (level, name)
            if anomaly.occurs(real):
                found.add(name)
        assert found == ALLOWED[server.product, level], level


def test_only_innodb_deletes_a_job_that_the_drain_has_not_seen(server):
    drain = Client("repeatable read", (Select(), Delete("id >= 2"), COMMIT))
    producer = Client("repeatable read", (Insert(None, None, 1),))
    [((results, _), _)] = server.list_outcomes((drain, producer), (0, 1, 0, 0))
    assert (
        results[1]
        == {"postgres": 1, "mariadb": 2, "mariadb-snapshot": "SerializationFailure"}[server.product]
    )


def test_interleavings_and_a_search_of_the_service_find_the_same(server):
    """Neither has the driver of the other tests."""
    if server.product == "mariadb-snapshot":
        return
    first = Client("repeatable read", (Select("id = 1"), Update("v = v + 1", "id = 1"), COMMIT))
    program = first, Client("repeatable read", (Update("v = 5", "id = 1"), COMMIT))
    real = list_interleaved_outcomes(server.product, program)
    assert real == server.list_outcomes(program) == sql_programs.explore_outcomes(server.product, program)


@pytest.mark.parametrize("name", [system_param("mariadb")])
def test_an_index_allows_the_further_anomalies_of_the_model(name):
    for (product, level), names in ALLOWED_WITH_AN_INDEX.items():
        with start_server(product) as server:
            run = partial(server.list_outcomes, schema=Schema(has_index=True))
            for anomaly in map(ANOMALIES.get, names):
                assert anomaly.occurs(anomaly.list_outcomes(run, level))
