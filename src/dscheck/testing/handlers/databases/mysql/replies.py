"""Finds the end of a reply, and its result. A reply may pause after any row, to wait for a lock."""

from collections.abc import Generator
from typing import Final

from dscheck.testing.handlers.databases.mysql.packets import EOF, ERROR, OK, Command, Reader, Status
from dscheck.testing.handlers.databases.mysql.values import read_binary_row, read_column_type, read_text_row

_SHOWN_ROWS: Final = 50
_EOF_SIZE: Final = 5


class Reply:
    def __init__(self, command: int) -> None:
        self.payloads: list[bytes] = []
        self.is_complete = command in (Command.SEND_LONG_DATA, Command.CLOSE_STATEMENT)
        self.status: int | None = None
        self.error_code = self.changed_rows = self.warning_count = 0
        self.rows: list[list[str]] | None = None
        """The first rows of the last result, as SQL literals."""
        self.statement_id = self.parameter_count = 0
        """Of a statement that was prepared."""
        self._row_count = 0
        self._status_positions: dict[int, int] = {}
        """By the index of each payload that has the status."""
        self._parser = self._parse(command)
        next(self._parser)

    def add(self, payload: bytes) -> None:
        self.payloads.append(payload)
        if payload.startswith(ERROR):
            self.error_code, self.is_complete = Reader(payload[1:]).read_int(2), True
            return
        try:
            self._parser.send(payload)
        except StopIteration:
            self.is_complete = True

    def announce_more_results(self) -> None:
        self._change_status(len(self.payloads) - 1, added=Status.MORE_RESULTS)

    def hide_transaction(self) -> None:
        for index in self._status_positions:
            self._change_status(index, removed=Status.IN_TRANSACTION | Status.IN_READ_ONLY_TRANSACTION)

    def _change_status(self, index: int, *, added: int = 0, removed: int = 0) -> None:
        payload, start = self.payloads[index], self._status_positions[index]
        status = Reader(payload[start:]).read_int(2) & ~removed | added
        self.payloads[index] = payload[:start] + status.to_bytes(2, "little") + payload[start + 2 :]

    def describe(self, *, counts_rows: bool) -> str:
        if self.error_code:
            return f"error: {self.payloads[-1][9:].decode(errors='replace')}"  # after the code and SQLSTATE
        if self.rows is None:
            count = "1 row" if self.changed_rows == 1 else f"{self.changed_rows or 'no'} rows"
            return count if counts_rows else ""
        rows = [row[0] if len(row) == 1 else f"({', '.join(row)})" for row in self.rows]
        if self._row_count > len(rows):
            rows.append(f"... ({self._row_count} rows)")
        return ", ".join(rows) or "no rows"

    def _parse(self, command: int) -> Generator[None, bytes]:
        if command in (Command.STATISTICS, Command.SET_OPTION):
            yield
        elif command == Command.FETCH:
            yield from self._parse_list()
        elif command == Command.PREPARE:
            reader = Reader((yield)[1:])
            self.statement_id, column_count, self.parameter_count = map(reader.read_int, (4, 2, 2))
            for _ in filter(None, (self.parameter_count, column_count)):
                yield from self._parse_list()
        else:
            while self.status is None or self.status & Status.MORE_RESULTS:
                yield from self._parse_result(command)

    def _parse_result(self, command: int) -> Generator[None, bytes]:
        reader = Reader((yield))
        if reader.read(1) == OK:
            self.changed_rows, _insert_id = reader.read_length(), reader.read_length()
            self._read_status(reader.tell())
            self.warning_count = reader.read_int(4) >> 16  # after the status
            return
        types = [*map(read_column_type, (yield from self._parse_list()))]
        if self.status and self.status & Status.CURSOR_EXISTS:  # the client will fetch the rows
            return
        rows = yield from self._parse_list()
        read_row = read_binary_row if command == Command.EXECUTE else read_text_row
        self.rows, self._row_count = [read_row(row, types) for row in rows[:_SHOWN_ROWS]], len(rows)

    def _parse_list(self) -> Generator[None, bytes, list[bytes]]:
        items = []
        while not ((payload := (yield)).startswith(EOF) and len(payload) == _EOF_SIZE):
            items.append(payload)
        self._read_status(_EOF_SIZE - 2)
        self.warning_count = Reader(payload[1:]).read_int(2)
        return items

    def _read_status(self, position: int) -> None:
        self._status_positions[len(self.payloads) - 1] = position
        self.status = Reader(self.payloads[-1][position:]).read_int(2)
