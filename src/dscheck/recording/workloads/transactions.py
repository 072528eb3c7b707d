"""Workloads of transactions that provoke isolation anomalies.

In a `client.transaction()` block, `client.session` accesses the database, and `transaction` only records the
access in the history. So this line reads a key, and records the value:

    transaction.read(key, client.session.read(key))
"""

from typing import Final

from dscheck.histories.capture.recorder import Transaction
from dscheck.recording.systems.databases.sql import explain_missing_row, has_updated_row, read_row
from dscheck.recording.workloads.workload import Client, Workload

_KEYS_PER_TRANSACTION: Final = 16
"""The size of the batches in which `finish` reads all keys at the end of a run."""


class RegisterTransactions(Workload):
    def finish(self, client: Client) -> None:
        for keys in self._resume_keys(client, _KEYS_PER_TRANSACTION):
            with client.transaction(only_reads=True) as transaction:
                for key in keys:
                    transaction.read(key, client.session.read(key))


def _write_register(client: Client, transaction: Transaction, key: int) -> None:
    value = client.next()
    transaction.write(key, value)
    client.session.write(key, value)


class Registers(RegisterTransactions):
    """Elle's rw-register workload: transactions with reads and blind writes of registers."""

    def act(self, client: Client) -> None:
        steps = self.steps(client)
        with client.transaction(only_reads=all(steps)) as transaction:
            for is_read in steps:
                key = self.key(client, uses=12)
                if is_read:
                    transaction.read(key, client.session.read(key))
                else:
                    _write_register(client, transaction, key)


class LostUpdate(RegisterTransactions):
    """Detects a lost update: two transactions read the same value, and both overwrite it."""

    def act(self, client: Client) -> None:
        key, value = self.key(client, uses=12), client.next()
        with client.transaction() as transaction:
            transaction.read(key, client.session.read(key))
            transaction.write(key, value)
            client.session.write(key, value)


class WriteSkew(RegisterTransactions):
    """A transaction reads two registers, and writes one if both are unset. Write skew sets both."""

    def act(self, client: Client) -> None:
        first = self.key(client, uses=4) // 2 * 2  # a pair begins at an even key
        target = client.random.randrange(2)
        with client.transaction() as transaction:
            values = [client.session.read(first + index) for index in (0, 1)]
            for index in (0, 1):
                transaction.read(first + index, values[index])
            if values == [None, None]:
                _write_register(client, transaction, first + target)


class LongFork(RegisterTransactions):
    """Detects a long fork: one reader sees only the first write, and another sees only the second."""

    def act(self, client: Client) -> None:
        first = self.key(client, uses=4) // 2 * 2  # a pair begins at an even key
        role = client.random.randrange(4)  # 0 and 1 write that register of the pair; 2 and 3 read both
        with client.transaction(only_reads=role >= 2) as transaction:
            if role < 2:
                _write_register(client, transaction, first + role)
            else:
                for key in (first, first + 1):
                    transaction.read(key, client.session.read(key))


class Append(Workload):
    """Elle's list-append workload: transactions that append to lists and read them.

    A list reveals the order of its appends, so this workload exposes more about a database than any other.
    """

    tables = ("CREATE TABLE @.lists (id INTEGER PRIMARY KEY, items TEXT NOT NULL)",)
    # A list is a space at first, because in some SQL modes an empty string is NULL.
    key_table = ("lists", "' '")

    def act(self, client: Client) -> None:
        steps = self.steps(client)
        with client.transaction(only_reads=all(steps)) as transaction:
            for is_read in steps:
                key = self.key(client, uses=12)
                if is_read:
                    transaction.read(key, _read_list(client, key))
                else:
                    item = client.next()
                    transaction.append(key, item)
                    client.session.run_qualified(
                        "UPDATE @.lists SET items = items || ? WHERE id = ?", f" {item}", key
                    )
                    # An UPDATE of a missing row succeeds without effect, but must not count as an append.
                    if not has_updated_row(client.session, "lists", key):
                        raise explain_missing_row(client.session, "lists", key)

    def finish(self, client: Client) -> None:
        for keys in self._resume_keys(client, _KEYS_PER_TRANSACTION):
            with client.transaction(only_reads=True) as transaction:
                for key in keys:
                    transaction.read(key, _read_list(client, key))


def _read_list(client: Client, key: int) -> list[int]:
    [items] = read_row(client.session, "lists", "items", key)
    return [int(item) for item in items.split()]


_SEATS_PER_GROUP: Final = 4


class Phantom(Workload):
    """A transaction queries a group of seats, then either takes one if all are free, or repeats the query.

    A seat is taken if its row exists, and each key stands for one group. A phantom shows as two different
    results of the query, or as two transactions that both find the group free and both take a seat.
    """

    tables = ("CREATE TABLE @.seats (id INTEGER PRIMARY KEY, value INTEGER)",)

    def act(self, client: Client) -> None:
        first = self.key(client, uses=4) * _SEATS_PER_GROUP
        seats = range(first, first + _SEATS_PER_GROUP)
        with client.transaction() as transaction:
            taken = _query_seats(client, transaction, seats)
            if not taken and client.random.random() < 0.5:
                seat, value = client.random.choice(seats), client.next()
                transaction.write(seat, value)
                client.session.run_qualified("INSERT INTO @.seats VALUES (?, ?)", seat, value)
            else:
                _query_seats(client, transaction, seats)

    def finish(self, client: Client) -> None:
        for groups in self._resume_keys(client, _KEYS_PER_TRANSACTION):
            with client.transaction(only_reads=True) as transaction:
                seats = range(groups.start * _SEATS_PER_GROUP, groups.stop * _SEATS_PER_GROUP)
                _query_seats(client, transaction, seats)


def _query_seats(client: Client, transaction: Transaction, seats: range) -> dict[int, int]:
    """Read a range of seats, and return the values of those that are taken."""
    query = "SELECT id, value FROM @.seats WHERE id BETWEEN ? AND ?"
    taken = dict(client.session.run_qualified(query, seats[0], seats[-1]))
    for seat in seats:
        transaction.read(seat, taken.get(seat))
    return taken
