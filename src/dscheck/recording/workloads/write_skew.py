"""The write-skew workload: two doctors are on call, and either may leave only if the other stays."""

from __future__ import annotations

from dscheck.recording.workloads.final_reads import RegisterTransactions
from dscheck.recording.workloads.workload import Client


class WriteSkew(RegisterTransactions):
    """A transaction reads two registers, and writes one if both are unset. Write skew sets both."""

    def act(self, client: Client) -> None:
        first = self.key(client, uses=4) // 2 * 2
        target = client.random.randrange(2)
        with client.transaction() as transaction:
            values = [client.session.read(first + index) for index in (0, 1)]
            for index in (0, 1):
                transaction.read(first + index, values[index])
            if values == [None, None]:
                value = client.next()
                transaction.write(first + target, value)
                client.session.write(first + target, value)
