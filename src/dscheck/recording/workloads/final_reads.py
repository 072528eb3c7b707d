"""Base classes for the workloads whose final read is that of every register."""

from __future__ import annotations

from typing import Final

from dscheck.recording.workloads.workload import Client, Workload

KEYS_PER_TRANSACTION: Final = 16


class RegisterCalls(Workload):
    """A workload of single operations on registers."""

    def finish(self, client: Client) -> None:
        """Read every register."""
        for [key] in self._resume_keys(client):
            with client.call("read", key=key) as call:
                call.result = client.session.read(key)


class RegisterTransactions(Workload):
    """A workload of transactions on registers."""

    def finish(self, client: Client) -> None:
        """Read every register."""
        for keys in self._resume_keys(client, KEYS_PER_TRANSACTION):
            with client.transaction(only_reads=True) as transaction:
                for key in keys:
                    transaction.read(key, client.session.read(key))
