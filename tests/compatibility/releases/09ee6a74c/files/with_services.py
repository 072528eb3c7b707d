"""Models that use the services, for stored checkpoints and counterexamples."""

from contextlib import suppress

from dscheck import Model, Node, always, budget, param, process, var
from dscheck.services import Log, MariaDB, Postgres, Queue, Store


class App(Node): ...


class Deposits(Model):
    mariadb: bool = param(False)
    deposits: int = var(0)

    def setup(self) -> None:
        [self.db] = self.make(MariaDB if self.mariadb else Postgres, 1, "db")
        self.db.create_table("accounts")
        self.db.insert("accounts", balance=0)
        self.make(App, 2, "app")

    @process
    async def deposit(self, app: App) -> None:
        async with self.db.transaction("read committed") as tx:
            [account] = await tx.select("accounts", id=1)
            await tx.update("accounts", {"balance": account.balance + 1}, id=1)
        self.deposits += 1

    @always
    def in_range(self) -> bool:
        return self.db.rows("accounts")[0].balance <= 2


class LostDeposit(Deposits):
    @always
    def every_deposit_counts(self) -> bool:
        return self.db.rows("accounts")[0].balance >= self.deposits


class Jobs(Model):
    losses: int = budget("lose", 1)

    def setup(self) -> None:
        [self.queue] = self.make(Queue, 1, "queue")
        [self.store] = self.make(Store, 1, "store")
        [self.log] = self.make(Log, 1, "log")
        self.queue.publish("job")
        self.make(App, 2, "app")

    @process
    async def work(self, app: App) -> None:
        with suppress(TimeoutError):
            if message := await self.queue.receive(wait=False):
                await self.log.append(await self.store.increment("runs"))
                await self.queue.ack(message)

    @always
    def in_range(self) -> bool:
        return self.store.data.get("runs", 0) <= 2


class RepeatedJob(Jobs):
    @always
    def runs_once(self) -> bool:
        return self.store.data.get("runs", 0) <= 1
