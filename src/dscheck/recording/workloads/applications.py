"""Workloads that imitate applications of an SQL database: a bank, payments, and a rate limiter.

Each `client.call` block is one database transaction. The blocks read and then write without explicit locks,
so they are correct only if the isolation level is strong enough.
"""

from typing import ClassVar, Final

from dscheck.recording.runtime import monotonic_ns
from dscheck.recording.systems.databases.sql import explain_missing_row, read_row
from dscheck.recording.systems.system import NoEffect
from dscheck.recording.workloads.workload import Client, Workload

_ACCOUNT_COUNT: Final = 8
_INITIAL_BALANCE: Final = 100


class Bank(Workload):
    """Transfers between accounts, and reads of all balances, whose total must never change."""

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
        choice = client.random.random()
        if choice < 0.25:
            _read_each_balance(client)
            return
        if choice < 0.5:
            _read_balances(client)
            return
        source, target = client.random.sample(range(_ACCOUNT_COUNT), 2)
        amount = client.random.randint(1, 5)
        transfer = {"from": str(source), "to": str(target), "amount": amount}
        with client.call("transfer", transfer):
            for account, change in ((source, -amount), (target, amount)):
                [balance] = read_row(client.session, "accounts", "balance", account)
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
        if missing := set(range(_ACCOUNT_COUNT)) - {account for account, _ in rows}:
            raise explain_missing_row(client.session, "accounts", min(missing))
        call.result = {str(account): balance for account, balance in rows}


def _read_each_balance(client: Client) -> None:
    """Read the accounts one by one. That can show read skew, whereas one statement sees a snapshot."""
    with client.call("read") as call:
        call.result = {
            str(account): read_row(client.session, "accounts", "balance", account)[0]
            for account in range(_ACCOUNT_COUNT)
        }


class Payments(Workload):
    """Clients repeat payments that carry an idempotency key.

    A payment is inserted unless its key exists. Under weak isolation, concurrent requests pay twice.
    """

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
        payment = client.random.randrange(4)  # the idempotency key; there are few, so that they repeat
        amount = 10 + payment
        with client.call("pay", (payment, amount), key=account) as call:
            rows = run("SELECT receipt FROM @.payments WHERE account = ? AND payment = ?", account, payment)
            if rows:  # a repetition gets the receipt of the first request
                [call.result] = rows[0]
            else:
                call.result = client.next()
                run("INSERT INTO @.payments VALUES (?, ?, ?, ?)", account, payment, amount, call.result)

    def finish(self, client: Client) -> None:
        for [account] in self._resume_keys(client):
            _read_total(client, account)


def _read_total(client: Client, account: int) -> None:
    with client.call("read", key=account) as call:
        rows = client.session.run_qualified("SELECT amount FROM @.payments WHERE account = ?", account)
        call.result = sum(amount for (amount,) in rows)


_CAPACITY: Final = 5
_TOKENS_PER_SECOND: Final = 100
_TICK_NS: Final = 10_000_000
"""The resolution of timestamps. Fewer distinct timestamps make the history faster to check."""
_UNITS_PER_TOKEN: Final = 1_000_000_000
"""Buckets count billionths of a token, so that the refill per nanosecond is an integer."""


class RateLimiter(Workload):
    """Token buckets, stored in a table. A request takes a token if there is one.

    Under weak isolation, two requests can share the last token.
    """

    tables = (
        "CREATE TABLE @.buckets (id INTEGER PRIMARY KEY, tokens BIGINT NOT NULL, moment BIGINT NOT NULL)",
    )
    key_table = ("buckets", f"{_CAPACITY * _UNITS_PER_TOKEN}, 0")
    """A full bucket at time 0."""
    header: ClassVar = {
        "datatype": "rate-limiter",
        "hints": {"capacity": _CAPACITY, "rate": _TOKENS_PER_SECOND},
    }

    def act(self, client: Client) -> None:
        self._request_token(client, self.key(client, uses=30), _read_clock())

    def finish(self, client: Client) -> None:
        """Empty every bucket, which is the only way to count its tokens.

        These requests have the time 0. At the present time every bucket is full again, even after a loss.
        """
        for [key] in self._resume_keys(client):
            for _ in range(_CAPACITY + 1):
                if not self._request_token(client, key, 0):
                    break

    def _request_token(self, client: Client, key: int, now: int) -> bool:
        """Refill a bucket for the time since `moment`, its last request, and try to take a token."""
        with client.call("allow", now, key=key) as call:
            tokens, latest = read_row(client.session, "buckets", "tokens, moment", key)
            now = max(now, latest)  # a request with a later timestamp may have overtaken this one
            tokens = min(tokens + (now - latest) * _TOKENS_PER_SECOND, _CAPACITY * _UNITS_PER_TOKEN)
            call.result = tokens >= _UNITS_PER_TOKEN
            client.session.run_qualified(
                "UPDATE @.buckets SET tokens = ?, moment = ? WHERE id = ?",
                tokens - _UNITS_PER_TOKEN if call.result else tokens,
                now,
                key,
            )
        return bool(call.result)


def _read_clock() -> int:
    return monotonic_ns() // _TICK_NS * _TICK_NS
