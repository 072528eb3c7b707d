"""A client's prepared statements and portals, as its messages of the extended protocol define them."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

from dscheck.testing.handlers.databases.postgres.messages import (
    FIRST_USER_OID,
    Message,
    Reader,
    Reply,
    Sent,
    read_column_types,
)
from dscheck.testing.handlers.databases.postgres.statements import Statement, classify, insert_parameters
from dscheck.testing.handlers.databases.postgres.values import Columns


class Description(NamedTuple):
    parameters: Sequence[int]
    columns: Sequence[int]

    def has_same_encoding(self, other: Description) -> bool:
        """Return whether only the ids of the user's types differ, as they do once these are created again."""
        return all(
            [min(oid, FIRST_USER_OID) for oid in own] == [min(oid, FIRST_USER_OID) for oid in others]
            for own, others in zip(self, other, strict=True)
        )


def find_description(replies: Sequence[Message]) -> Description | None:
    by_kind = {reply.kind: reply for reply in replies}
    if Reply.PARAMETER_TYPES not in by_kind:
        return None
    columns = read_column_types(by_kind[Reply.COLUMNS]) if Reply.COLUMNS in by_kind else []
    return Description(Reader(by_kind[Reply.PARAMETER_TYPES].body).read_numbers(4), columns)


@dataclass
class Prepared:
    name: str
    statement: Statement
    declared_types: Sequence[int] = ()
    description: Description | None = None
    """What the server has sent to the client, which may have cached it."""
    is_stale: bool = False
    """Whether dscheck has dropped objects since it was prepared."""


class Portal(NamedTuple):
    prepared: Prepared
    text: str
    columns: Columns = Columns()

    @classmethod
    def from_statement(cls, statement: Statement) -> Portal:
        return cls(Prepared("", statement), statement.sql)


class Definitions:
    def __init__(self) -> None:
        self.statements: dict[str, Prepared] = {}
        self._portals: dict[str, Portal] = {}

    def follow(self, message: Message) -> Portal | None:
        """Apply a message, and return the statement that it concerns, with any parameters."""
        reader = Reader(message.body)
        is_statement = message.kind in (Sent.DESCRIBE, Sent.CLOSE) and reader.read(1) == b"S"
        name = reader.read_text()
        if message.kind == Sent.CLOSE:
            (self.statements if is_statement else self._portals).pop(name, None)
            return None
        if message.kind == Sent.PARSE:
            self.statements[name] = Prepared(name, classify(reader.read_text()), reader.read_numbers(4))
        elif message.kind == Sent.BIND:
            self._portals[name] = self._bind(reader)
        if message.kind == Sent.PARSE or is_statement:
            prepared = self._get_statement(name)
            return Portal(prepared, prepared.statement.sql)
        return self._portals.get(name) or Portal.from_statement(classify(f"FETCH {name}"))

    def _get_statement(self, name: str) -> Prepared:
        """Return a statement, which may also be one that SQL's `PREPARE` has defined."""
        return self.statements.get(name) or Prepared(name, classify(f"EXECUTE {name}"))

    def _bind(self, reader: Reader) -> Portal:
        prepared = self._get_statement(reader.read_text())
        types = prepared.description or Description(prepared.declared_types, ())
        literals = Columns(types.parameters, reader.read_numbers(2)).show(reader.read_values())
        text = insert_parameters(prepared.statement.sql, literals)
        return Portal(prepared, text, Columns(types.columns, reader.read_numbers(2)))
