"""Payments with an id, which clients who hear nothing ask for again."""

from __future__ import annotations

from typing import ClassVar

from dscheck.recording.workloads.workload import Client, Workload


class Payments(Workload):
    """Who does not find a payment makes it: twice, if two ask at once and nothing keeps them from it."""

    tables = (
        "CREATE TABLE @.payments (account INTEGER, payment INTEGER, amount INTEGER, receipt INTEGER)",
        "CREATE INDEX of_account ON @.payments (account, payment)",
    )
    header: ClassVar = {"datatype": "payments"}

    def act(self, client: Client) -> None:
        account, run = self.key(client, uses=12), client.session.run_qualified
        if client.dice.random() < 0.2:
            with client.call("read", key=account) as call:
                found = run("SELECT amount FROM @.payments WHERE account = ?", account)
                call.result = sum(amount for (amount,) in found)
            return
        payment = client.dice.randrange(4)
        with client.call("pay", (payment, amount := 10 + payment), key=account) as call:
            found = run("SELECT receipt FROM @.payments WHERE account = ? AND payment = ?", account, payment)
            call.result = found[0][0] if found else client.next()
            if not found:
                run("INSERT INTO @.payments VALUES (?, ?, ?, ?)", account, payment, amount, call.result)
