"""An exception is reported at the line that has raised it, although a cleanup has paused since."""

from contextlib import asynccontextmanager

import pytest

from dscheck import Model, Node, Verdict, explore, param, process
from dscheck.services import Postgres

pytestmark = pytest.mark.slow


class Worker(Node): ...


@asynccontextmanager
async def in_transaction(db):
    async with db.transaction() as tx:
        yield tx


class Fails(Model):
    has_own_manager: bool = param(False)
    is_duplicate: bool = param(False)

    def setup(self):
        [self.db] = self.make(Postgres, 1, "db")
        self.db.create_table("t")
        self.db.insert("t", id=1)
        self.make(Worker, 2, "w")

    @process
    async def run(self, w: Worker):
        async with in_transaction(self.db) if self.has_own_manager else self.db.transaction() as tx:
            if self.is_duplicate:
                await tx.insert("t", id=1)
            rows = await tx.select("t")
            print(rows[1])


@pytest.mark.parametrize("has_own_manager", [False, True])
@pytest.mark.parametrize(
    ("is_duplicate", "source"), [(False, "print(rows[1])"), (True, 'await tx.insert("t", id=1)')]
)
def test_an_error_in_a_transaction_names_its_own_line(has_own_manager, is_duplicate, source):
    result = explore(Fails(has_own_manager=has_own_manager, is_duplicate=is_duplicate))
    assert result.verdict is Verdict.INVALID
    lines = [line.strip() for line in str(result).splitlines()]
    position = next(number for number, line in enumerate(lines) if line.endswith(", in run"))
    assert lines[position + 1] == source
    assert "called from" not in str(result)
