"""Elle's list-append workload.

A list reveals the order of its appends, so this workload exposes more about a database than any other.
"""

from __future__ import annotations

from dscheck.recording.workloads.final_reads import KEYS_PER_TRANSACTION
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
                    transaction.read(key, _read_list(client, key))
                else:
                    item = client.next()
                    transaction.append(key, item)
                    client.session.run_qualified(
                        "UPDATE @.lists SET items = items || ? WHERE id = ?", f" {item}", key
                    )

    def finish(self, client: Client) -> None:
        """Read every list."""
        for keys in self._resume_keys(client, KEYS_PER_TRANSACTION):
            with client.transaction(only_reads=True) as transaction:
                for key in keys:
                    transaction.read(key, _read_list(client, key))


def _read_list(client: Client, key: int) -> list[int]:
    [[items]] = client.session.run_qualified("SELECT items FROM @.lists WHERE id = ?", key)
    return [int(item) for item in items.split()]
