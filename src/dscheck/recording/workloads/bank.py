"""The bank workload: transfers between accounts must preserve the total balance."""

from __future__ import annotations

from typing import ClassVar, Final

from dscheck.recording.systems.system import NoEffect
from dscheck.recording.workloads.workload import Client, Workload

_ACCOUNT_COUNT: Final = 8
_INITIAL_BALANCE: Final = 100


class Bank(Workload):
    """Transfers between accounts, and reads of all balances."""

    tables = (
        "CREATE TABLE @.accounts (id INTEGER PRIMARY KEY, balance INTEGER NOT NULL)",
        "INSERT INTO @.accounts VALUES "
        + ", ".join(f"({account}, {_INITIAL_BALANCE})" for account in range(_ACCOUNT_COUNT)),
    )
    header: ClassVar = {
        "datatype": "bank",
        "initial": dict.fromkeys(map(str, range(_ACCOUNT_COUNT)), _INITIAL_BALANCE),
    }

    def act(self, client: Client) -> None:
        if client.random.random() < 0.5:
            _read_balances(client)
            return
        source, target = client.random.sample(range(_ACCOUNT_COUNT), 2)
        amount = client.random.randint(1, 5)
        transfer = {"from": str(source), "to": str(target), "amount": amount}
        with client.call("transfer", transfer):
            for account, change in ((source, -amount), (target, amount)):
                [[balance]] = client.session.run_qualified(
                    "SELECT balance FROM @.accounts WHERE id = ?", account
                )
                if balance + change < 0:
                    raise NoEffect("insufficient funds")
                client.session.run_qualified(
                    "UPDATE @.accounts SET balance = ? WHERE id = ?", balance + change, account
                )

    def finish(self, client: Client) -> None:
        _read_balances(client)


def _read_balances(client: Client) -> None:
    with client.call("read") as call:
        rows = client.session.run_qualified("SELECT id, balance FROM @.accounts")
        call.result = {str(account): balance for account, balance in rows}
