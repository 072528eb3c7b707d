"""How the state of a database is stored: its counts, its footprints and its symmetry."""

from contextlib import suppress

import pytest

from dscheck import Model, Node, Verdict, always, budget, explore, param, process, var
from dscheck.checker.notation.precision import Precision, with_precision
from dscheck.checker.search import attempts
from dscheck.services import MariaDB, Postgres, SqlError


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
def test_the_first_error_of_a_call_does_not_restart_the_search(monkeypatch):
    precisions = []

    def restart(model, precision):
        precisions.append(precision)
        return with_precision(model, precision)

    monkeypatch.setattr(attempts, "with_precision", restart)
    count(Deposits(losses=1))
    assert len(precisions) == 1, "only the first stored object needs another precision"
