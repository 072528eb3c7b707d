"""A lock in a table, with a fencing token for each who gets it."""

from __future__ import annotations

from typing import ClassVar

from dscheck.recording.workloads.workload import Client, Workload


class Lock(Workload):
    """Who finds it free takes it: both at once, if nothing keeps them from it."""

    tables = ("CREATE TABLE @.locks (id INTEGER PRIMARY KEY, held INTEGER NOT NULL, token INTEGER NOT NULL)",)
    filled = ("locks", "0, 0")
    header: ClassVar = {"datatype": "lock"}

    def act(self, client: Client) -> None:
        """Release the lock that one has, or ask for another one."""
        if client.memory:
            [(key, mine)] = client.memory.items()
            with client.call("release", mine, key=key) as call:
                call.result = self._turns(client, key, (1, mine), (0, mine))
            client.memory.clear()
            return
        key = self.key(client, uses=20)
        with client.call("acquire", key=key) as call:
            [[last]] = client.session.run_qualified("SELECT token FROM @.locks WHERE id = ?", key)
            call.result = self._turns(client, key, (0, last), (1, last + 1)) and last + 1
        if call.result:
            client.memory[key] = call.result

    def _turns(self, client: Client, key: int, old: tuple[int, int], new: tuple[int, int]) -> bool:
        """Change a lock and its token, if they are as expected."""
        [found] = client.session.run_qualified("SELECT held, token FROM @.locks WHERE id = ?", key)
        if found == old:
            client.session.run_qualified("UPDATE @.locks SET held = ?, token = ? WHERE id = ?", *new, key)
        return bool(found == old)
