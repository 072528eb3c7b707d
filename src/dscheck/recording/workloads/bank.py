"""Money goes from account to account, and there is always the same in all."""

from __future__ import annotations

from typing import ClassVar, Final

from dscheck.recording.systems.system import NoEffect
from dscheck.recording.workloads.workload import Client, Workload

_ACCOUNTS: Final = 8
_EACH: Final = 100


class Bank(Workload):
    """Transfers between accounts, and reads of all balances."""

    tables = (
        "CREATE TABLE @.accounts (id INTEGER PRIMARY KEY, balance INTEGER NOT NULL)",
        f"INSERT INTO @.accounts VALUES {', '.join(f'({one}, {_EACH})' for one in range(_ACCOUNTS))}",
    )
    header: ClassVar = {"datatype": "bank", "initial": dict.fromkeys(map(str, range(_ACCOUNTS)), _EACH)}

    def act(self, client: Client) -> None:
        if client.dice.random() < 0.5:
            with client.call("read") as call:
                rows = client.session.run_qualified("SELECT id, balance FROM @.accounts")
                call.result = {str(account): balance for account, balance in rows}
            return
        source, target = client.dice.sample(range(_ACCOUNTS), 2)
        amount = client.dice.randint(1, 5)
        asked = {"from": str(source), "to": str(target), "amount": amount}
        with client.call("transfer", asked):
            for account, more in ((source, -amount), (target, amount)):
                [[balance]] = client.session.run_qualified(
                    "SELECT balance FROM @.accounts WHERE id = ?", account
                )
                if balance + more < 0:
                    raise NoEffect("there is not enough in the account")
                client.session.run_qualified(
                    "UPDATE @.accounts SET balance = ? WHERE id = ?", balance + more, account
                )
