"""The phantom workload: range queries over rows that may not exist yet."""

from __future__ import annotations

from typing import Final

from dscheck.histories.recorder import Transaction
from dscheck.recording.workloads.final_reads import KEYS_PER_TRANSACTION
from dscheck.recording.workloads.workload import Client, Workload

_SEATS_PER_GROUP: Final = 4


class Phantom(Workload):
    """A transaction queries a group of seats, then either takes one if all are free, or repeats the query."""

    tables = ("CREATE TABLE @.seats (id INTEGER PRIMARY KEY, value INTEGER)",)

    def act(self, client: Client) -> None:
        first = self.key(client, uses=4) * _SEATS_PER_GROUP
        seats = range(first, first + _SEATS_PER_GROUP)
        with client.transaction() as transaction:
            for attempt in range(2):
                taken = _query_seats(client, transaction, seats)
                if attempt == 0 and not taken and client.random.random() < 0.5:
                    seat, value = client.random.choice(seats), client.next()
                    transaction.write(seat, value)
                    client.session.run_qualified("INSERT INTO @.seats VALUES (?, ?)", seat, value)
                    return

    def finish(self, client: Client) -> None:
        """Read every seat."""
        for groups in self._resume_keys(client, KEYS_PER_TRANSACTION):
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
