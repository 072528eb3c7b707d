"""Transactions that append to lists, and read them: Elle's list-append.

A list shows in which order it grew, so no other workload says as much of a database.
"""

from __future__ import annotations

from dscheck.recording.workloads.workload import Client, Workload


class Append(Workload):
    """Appends and reads of lists."""

    tables = ("CREATE TABLE @.lists (id INTEGER PRIMARY KEY, items TEXT NOT NULL)",)
    filled = ("lists", "''")

    def act(self, client: Client) -> None:
        steps = self.steps(client)
        with client.transaction(only_reads=all(steps)) as told:
            for reads in steps:
                key = self.key(client, uses=12)
                if reads:
                    [[items]] = client.session.run_qualified("SELECT items FROM @.lists WHERE id = ?", key)
                    told.read(key, [int(item) for item in items.split()])
                else:
                    item = client.next()
                    told.append(key, item)
                    client.session.run_qualified(
                        "UPDATE @.lists SET items = items || ? WHERE id = ?", f" {item}", key
                    )
