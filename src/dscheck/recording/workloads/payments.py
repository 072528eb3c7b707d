"""The payments workload: clients repeat payments that carry an idempotency key."""

from __future__ import annotations

from typing import ClassVar

from dscheck.recording.workloads.workload import Client, Workload


class Payments(Workload):
    """A payment is inserted unless its id exists. Under weak isolation, concurrent requests pay twice."""

    tables = (
        "CREATE TABLE @.payments (account INTEGER, payment INTEGER, amount INTEGER, receipt INTEGER)",
        "CREATE INDEX of_account ON @.payments (account, payment)",
    )
    header: ClassVar = {"datatype": "payments"}

    def act(self, client: Client) -> None:
        account, run = self.key(client, uses=12), client.session.run_qualified
        if client.random.random() < 0.2:
            _read_total(client, account)
            return
        payment = client.random.randrange(4)
        with client.call("pay", (payment, amount := 10 + payment), key=account) as call:
            rows = run("SELECT receipt FROM @.payments WHERE account = ? AND payment = ?", account, payment)
            call.result = rows[0][0] if rows else client.next()
            if not rows:
                run("INSERT INTO @.payments VALUES (?, ?, ?, ?)", account, payment, amount, call.result)

    def finish(self, client: Client) -> None:
        """Read the total of every account."""
        for [account] in self._resume_keys(client):
            _read_total(client, account)


def _read_total(client: Client, account: int) -> None:
    with client.call("read", key=account) as call:
        rows = client.session.run_qualified("SELECT amount FROM @.payments WHERE account = ?", account)
        call.result = sum(amount for (amount,) in rows)
