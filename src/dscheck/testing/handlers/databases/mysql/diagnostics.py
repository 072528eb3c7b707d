"""Gives a client the row count and the warnings of its statement, which a hidden commit has cleared."""

import re
from collections.abc import Callable
from typing import Final

from dscheck.testing.handlers.databases.mysql.packets import build_query
from dscheck.testing.handlers.databases.mysql.replies import Reply
from dscheck.testing.handlers.databases.mysql.statements import Statement, mask

_ROW_COUNT: Final = re.compile(r"\bROW_COUNT\s*\(\s*\)")
_WARNINGS: Final = ("SHOW WARNINGS", "SHOW ERRORS")


class Diagnostics:
    """`call` sends a command, and returns its reply."""

    def __init__(self, call: Callable[[bytes], Reply]) -> None:
        self._call = call
        self._row_count: int | None = None
        self._warnings: dict[str, Reply] = {}
        self._replaced: dict[bytes, bytes] = {}

    def save(self, reply: Reply) -> None:
        """Call this before the commit."""
        self._row_count = reply.changed_rows if reply.rows is None and not reply.error_code else -1
        if reply.error_code or reply.warning_count:
            self._warnings = {text: self._call(build_query(text)) for text in _WARNINGS}

    def rewrite(self, text: str) -> str:
        """Put the count into the client's next query. It has the same length, and so has a column's name."""
        count, self._row_count, self._replaced = self._row_count, None, {}
        if count is None or Statement(text).verb == "CREATE":
            return text
        for call in _ROW_COUNT.finditer(mask(text)):
            start, end = call.span()
            number = f"({count:0{end - start - 4}}+0)"
            self._replaced[number.encode()] = text[start:end].encode()
            text = text[:start] + number + text[end:]
        return text

    def correct(self, statement: Statement, reply: Reply) -> Reply:
        """Return the reply that a client gets to a statement without a hidden commit."""
        for number, call in self._replaced.items():
            reply.payloads = [payload.replace(number, call) for payload in reply.payloads]
        if saved := self._warnings.pop(statement.code, None):
            saved.hide_transaction()
        return saved or reply

    def forget_warnings(self) -> None:
        self._warnings = {}
