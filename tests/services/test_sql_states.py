"""How the state of a database is stored: its counts, its footprints and its symmetry."""

from contextlib import suppress

import pytest

from dscheck import Model, Node, Verdict, always, budget, explore, param, process, var
from dscheck.checker.notation.precision import Precision, with_precision
from dscheck.checker.search import attempts
from dscheck.services import MariaDB, Postgres, SqlError
from services import sql_programs
from services.sql_programs import COMMIT, ENGINES, ONE_TABLE, Client, Insert, list_outcomes


class App(Node): ...


class Deposits(Model):
    mariadb: bool = param(False)
    crashes: int = budget("crash", 0)
    losses: int = budget("lose", 0)
    deposits: int = var(0)

    def setup(self):
        [self.db] = self.make(MariaDB if self.mariadb else Postgres, 1, "db")
        self.db.create_table("accounts")
        self.db.insert("accounts", balance=0)
        self.make(App, 2, "app")

    @process
    async def deposit(self, app: App):
        amounts = [1]
        with suppress(TimeoutError, SqlError):
            async with self.db.transaction() as tx:
                await tx.update("accounts", lambda row: {"balance": row.balance + amounts[0]}, id=1)
            self.deposits += 1

    @always
    def every_deposit_counts(self):
        return self.db.rows("accounts")[0].balance >= self.deposits


def count(model, **options):
    result = explore(model, audit="none", auto_walks=False, **options)
    assert result.verdict is Verdict.HOLDS
    return result.states, result.transitions, result.depth


@pytest.mark.slow
@pytest.mark.parametrize("recorded", [None, "keeps_all_orders", "keeps_sharing"])
def test_the_order_of_connections_is_in_no_state(recorded):
    precision = Precision(**{recorded: True}) if recorded else Precision()
    assert count(with_precision(Deposits(losses=1), precision)) == (236, 496, 11)


@pytest.mark.slow
def test_neither_the_first_step_nor_the_first_error_restarts_the_search(monkeypatch):
    precisions = []

    def restart(model, precision):
        precisions.append(precision)
        return with_precision(model, precision)

    monkeypatch.setattr(attempts, "with_precision", restart)
    count(Deposits(losses=1))
    assert precisions == []


@pytest.mark.slow
@pytest.mark.parametrize("mariadb", [False, True])
def test_clients_that_wait_for_each_other_are_symmetric(mariadb):
    model = Deposits(mariadb=mariadb, losses=1)
    result = explore(model, symmetry="on", audit="none")
    assert (result.states, result.transitions, result.depth) == count(model, symmetry="off")
    assert result.symmetry.visited < 0.6 * result.states


GENERATORS = {
    "random": lambda product, seed: (ONE_TABLE, sql_programs.generate_program(product, seed)),
    "contended": lambda product, seed: (ONE_TABLE, sql_programs.generate_contended_program(product, seed)),
    "foreign keys": sql_programs.generate_family_program,
    "index": sql_programs.generate_indexed_program,
    "advisory": lambda product, seed: (
        ONE_TABLE,
        next(sql_programs.list_advisory_programs(product, 9 * seed)),
    ),
}


def compare_engines(product, changed_engine, kind):
    for seed in range(12):
        schema, program = GENERATORS[kind](product, seed)
        outcomes = list_outcomes(changed_engine, program, schema=schema).keys()
        assert outcomes == list_outcomes(ENGINES[product], program, schema=schema).keys(), seed


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("kind", GENERATORS)
@pytest.mark.parametrize("product", ENGINES)
def test_outcomes_do_not_depend_on_the_order_of_sessions(product, kind):
    class Reversed(ENGINES[product]):
        def _load_sessions(self, connections=()):
            return super()._load_sessions(connections)[::-1]

    compare_engines(product, Reversed, kind)


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("kind", GENERATORS)
@pytest.mark.parametrize("product", ENGINES)
def test_the_topics_find_every_session_that_matters(product, kind):
    class LoadsAll(ENGINES[product]):
        def _load_sessions(self, connections=()):
            return super()._load_sessions(self.storage._sessions)

    compare_engines(product, LoadsAll, kind)


def test_equal_keys_of_different_types_conflict():
    first, second = (Client("read committed", (Insert(key, None, 1), COMMIT)) for key in (3, 3.0))
    [(results, _)] = list_outcomes(ENGINES["postgres"], (first, second), (0, 1, 0, 1))
    assert results[1][0] == "UniqueViolation"


@pytest.mark.slow
def test_a_statement_reads_no_other_table_and_no_other_session():
    class Separate(Model):
        apps: int = param(1)

        def setup(self):
            [self.db] = self.make(Postgres, 1, "db")
            for app in self.make(App, self.apps, "app"):
                self.db.create_table(app.name)

        @process
        async def write(self, app: App):
            async with self.db.transaction() as tx:
                await tx.insert(app.name, paid=False)
                await tx.update(app.name, {"paid": True})

    def count_runs(apps):
        result = explore(Separate(apps=apps), audit="none", auto_walks=False)
        return next(cost.tracked_runs for cost in result.profile if cost.name == "write")

    assert count_runs(3) == 3 * count_runs(1)
