"""Elle's list-append workload.

A list reveals the order of its appends, so this workload exposes more about a database than any other.
"""

from __future__ import annotations

from dscheck.recording.workloads.workload import Client, Workload


class Append(Workload):
    """Transactions that append to lists and read them."""

    tables = ("CREATE TABLE @.lists (id INTEGER PRIMARY KEY, items TEXT NOT NULL)",)
    key_table = ("lists", "' '")  # in some SQL modes, an empty string is NULL

    def act(self, client: Client) -> None:
        steps = self.steps(client)
        with client.transaction(only_reads=all(steps)) as transaction:
            for is_read in steps:
                key = self.key(client, uses=12)
                if is_read:
                    [[items]] = client.session.run_qualified("SELECT items FROM @.lists WHERE id = ?", key)
                    transaction.read(key, [int(item) for item in items.split()])
                else:
                    item = client.next()
                    transaction.append(key, item)
                    client.session.run_qualified(
                        "UPDATE @.lists SET items = items || ? WHERE id = ?", f" {item}", key
                    )
