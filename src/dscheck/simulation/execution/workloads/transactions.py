"""The workloads of transactions: `txn-rw-register` and `txn-list-append`.

A transaction is one request with a list of micro-operations. The reply repeats them, with the results of the
reads filled in:

    request    {"type": "txn", "txn": [["r", 1, null], ["append", 1, 71]]}
    reply      {"type": "txn_ok", "txn": [["r", 1, [31]], ["append", 1, 71]]}
"""

from typing import Any, ClassVar, NamedTuple

from dscheck.recording.workloads.workload import Client
from dscheck.simulation.execution.rpc import NodeSession, canonicalize
from dscheck.simulation.execution.workloads.workload import (
    NodeWorkload,
    get_session,
    is_integer,
    is_integer_list,
)


class _MicroOperation(NamedTuple):
    function: str
    key: int
    value: Any = None


class RwRegister(NodeWorkload):
    """Transactions that read registers, and write unique integers to them."""

    header: ClassVar = {"datatype": "rw-register"}
    verify_level = "strict-serializable"
    _write = "w"

    def act(self, client: Client) -> None:
        operations = []
        for is_read in self.steps(client):
            key = self.key(client, uses=12)
            if is_read:
                operations.append(_MicroOperation("r", key))
            else:  # the values begin at 1, as in Maelstrom
                operations.append(_MicroOperation(self._write, key, client.next() + 1))
        self._execute(client, operations)

    def finish(self, client: Client) -> None:
        """Read every used key, in transactions of at most `longest` reads.

        After an error, this is called again, and resumes at the transaction that failed.
        """
        for keys in self._resume_used_keys(client, self.longest):
            self._execute(client, [_MicroOperation("r", key) for key in keys])

    def _execute(self, client: Client, operations: list[_MicroOperation]) -> None:
        session = get_session(client)
        only_reads = all(operation.function == "r" for operation in operations)
        with client.transaction(only_reads=only_reads) as transaction:
            transaction.result = operations  # all that is known if the request fails
            completed = session.request({"type": "txn", "txn": operations}, "txn")["txn"]
            session.require(
                isinstance(completed, list)
                and canonicalize(list(map(_without_result, completed))) == canonicalize(operations),
                '"txn" must repeat the request, with only the results of its reads filled in',
            )
            transaction.result = [
                (function, key, self._parse_read(session, value) if function == "r" else value)
                for function, key, value in completed
            ]

    def _parse_read(self, session: NodeSession, value: Any) -> Any:
        session.require(value is None or is_integer(value), "a read must return an integer or null")
        # A 0 is well-formed, so it is reported as a wrong result.
        session.require_result(value != 0, "0 is never written: a missing key must read as null")
        return value


class ListAppend(RwRegister):
    """Transactions that read lists, and append unique integers to them."""

    header: ClassVar = {"datatype": "list-append"}
    _write = "append"

    def _parse_read(self, session: NodeSession, value: Any) -> Any:
        session.require(is_integer_list(value), "a read must return an array of integers or null")
        return value or []


def _without_result(operation: Any) -> Any:
    """Return a micro-operation of a reply as it was in the request."""
    match operation:
        case ["r", key, _]:
            return ["r", key, None]
    return operation
