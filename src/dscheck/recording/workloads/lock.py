"""The lock workload: a lock stored in a table, with a fencing token for each acquisition."""

from __future__ import annotations

from typing import ClassVar

from dscheck.recording.workloads.workload import Client, Workload


class Lock(Workload):
    """Clients take the lock if it is free. Under weak isolation, two can take it at once."""

    tables = ("CREATE TABLE @.locks (id INTEGER PRIMARY KEY, held INTEGER NOT NULL, token INTEGER NOT NULL)",)
    key_table = ("locks", "0, 0")
    header: ClassVar = {"datatype": "lock"}

    def act(self, client: Client) -> None:
        """Release the lock that the client holds, or else try to acquire one."""
        if client.memory:
            [(key, token)] = client.memory.items()
            with client.call("release", token, key=key) as call:
                call.result = self._compare_and_set(client, key, (1, token), (0, token))
            client.memory.clear()
            return
        key = self.key(client, uses=20)
        if token := self._try_acquire(client, key):
            client.memory[key] = token

    def finish(self, client: Client) -> None:
        """Try to acquire every lock, which shows whether it is held, and its last token."""
        for [key] in self._resume_keys(client):
            self._try_acquire(client, key)

    def _try_acquire(self, client: Client, key: int) -> int:
        """Return the fencing token, or False if the lock is held."""
        with client.call("acquire", key=key) as call:
            [[last_token]] = client.session.run_qualified("SELECT token FROM @.locks WHERE id = ?", key)
            call.result = (
                self._compare_and_set(client, key, (0, last_token), (1, last_token + 1)) and last_token + 1
            )
        result: int = call.result
        return result

    def _compare_and_set(self, client: Client, key: int, old: tuple[int, int], new: tuple[int, int]) -> bool:
        """Replace a lock's (held, token) pair if it equals `old`, and return whether it did."""
        [current] = client.session.run_qualified("SELECT held, token FROM @.locks WHERE id = ?", key)
        if current == old:
            client.session.run_qualified("UPDATE @.locks SET held = ?, token = ? WHERE id = ?", *new, key)
        return bool(current == old)
