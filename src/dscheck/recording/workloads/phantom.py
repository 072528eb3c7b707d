"""Searches for rows that are not there yet."""

from __future__ import annotations

from typing import Final

from dscheck.recording.workloads.workload import Client, Workload

_SEATS: Final = 4


class Phantom(Workload):
    """Who finds a table free takes a seat at it, and who looks twice should see the same."""

    tables = ("CREATE TABLE @.seats (id INTEGER PRIMARY KEY, value INTEGER)",)

    def act(self, client: Client) -> None:
        first = self.key(client, uses=4) * _SEATS
        seats = range(first, first + _SEATS)
        with client.transaction() as told:
            for turn in range(2):
                found = dict(
                    client.session.run_qualified(
                        "SELECT id, value FROM @.seats WHERE id BETWEEN ? AND ?", seats[0], seats[-1]
                    )
                )
                for seat in seats:
                    told.read(seat, found.get(seat))
                if turn == 0 and not found and client.dice.random() < 0.5:
                    seat, value = client.dice.choice(seats), client.next()
                    told.write(seat, value)
                    client.session.run_qualified("INSERT INTO @.seats VALUES (?, ?)", seat, value)
                    return
