"""Finds the tables that a statement can reach.

Without its performance schema, the server does not say which tables a statement has used. But a statement
can only begin at objects whose names it contains. From there, the server's definitions lead to all others:
through views, triggers, routines, defaults and foreign keys.
"""

import re
from collections.abc import Callable, Mapping
from typing import Final, NamedTuple

from dscheck.testing.handlers.databases.footprints import NOTHING, SNAPSHOT, UNKNOWN, Footprint, FootprintLog
from dscheck.testing.handlers.databases.mysql.functions import CONFLICTING, list_unknown
from dscheck.testing.handlers.databases.mysql.statements import Statement, split_words

_KNOWN_VERBS: Final = ("SELECT", "WITH", "INSERT", "UPDATE", "DELETE", "REPLACE")
_EXPRESSION: Final = re.compile(r"(?m)^  .*?\b((?:DEFAULT|CHECK|GENERATED ALWAYS AS) .*)")
"""In the definition of a table."""
_OWN_STORAGE: Final = re.compile(r"\n\) ENGINE=(InnoDB|MyISAM|Aria|MEMORY)\b")
"""Tables of other engines may stand for further tables."""
_FOREIGN_KEY: Final = re.compile(r"REFERENCES `(?P<parent>.+?)` \((?P<action>.*(?:CASCADE|SET NULL))?")


class SchemaObject(NamedTuple):
    kind: str
    name: str
    table: str
    """Of a trigger."""

    def __str__(self) -> str:
        return f"{self.kind} {quote(self.name)}"


def quote(name: str) -> str:
    return f"`{name.replace('`', '``')}`"


class Schema:
    def __init__(self, definitions: Mapping[SchemaObject, str]) -> None:
        self._definitions = definitions
        self._names = {item: split_words(item.table or item.name) for item in definitions}
        self._bodies = {
            item: " ".join(_EXPRESSION.findall(text)) if item.kind == "TABLE" else text
            for item, text in definitions.items()
        }
        """The code that each object may run."""
        self._all_names = set[str]().union(*(split_words(item.name) for item in definitions))
        self._foreign_keys = {
            item: list(_FOREIGN_KEY.finditer(text))
            for item, text in definitions.items()
            if item.kind == "TABLE"
        }

    def list_unknown_functions(self, statement: Statement) -> set[str]:
        reached, _ = self._reach(statement, split_words(statement.text))
        texts = [statement.text, *(self._bodies[item] for item in reached)]
        return {name for text in texts for name in list_unknown(text)} - self._all_names

    def find_footprint(self, statement: Statement) -> Footprint:
        words = split_words(statement.text)
        reached, is_read = self._reach(statement, words)
        if words & CONFLICTING or not all(map(self._has_own_storage, reached)):
            return UNKNOWN
        names = frozenset(item.name.lower() for item in reached if item.kind in ("TABLE", "SEQUENCE"))
        if is_read:
            return Footprint(reads=names)
        parents = (key["parent"].lower() for item in reached for key in self._foreign_keys.get(item, ()))
        return Footprint(reads=frozenset(parents), writes=names)

    def _reach(self, statement: Statement, words: set[str]) -> tuple[set[SchemaObject], bool]:
        """Return the objects that a statement can reach, and whether it only reads them."""
        reached = self._follow(words, may_write=False)
        is_read = statement.is_read and not statement.locks_rows and all(map(self._only_reads, reached))
        if is_read and not re.search(r"\bDEFAULT ?\(", statement.code):  # that may advance a sequence
            return reached, True
        return self._follow(words, may_write=True), False

    def _follow(self, words: set[str], *, may_write: bool) -> set[SchemaObject]:
        """Return the objects that these words can reach, and add the words of their bodies."""
        reached: set[SchemaObject] = set()
        while found := {
            item for item in self._definitions.keys() - reached if self._is_reached(item, words, may_write)
        }:
            reached |= found
            for item in found:
                words |= split_words(item.name)
                if may_write or item.kind != "TABLE":
                    words |= split_words(self._bodies[item])
        return reached

    def _is_reached(self, item: SchemaObject, words: set[str], may_write: bool) -> bool:
        if self._names[item] <= words:
            return may_write or item.kind != "TRIGGER"
        keys = self._foreign_keys.get(item, ())
        return may_write and any(key["action"] and split_words(key["parent"]) <= words for key in keys)

    def _only_reads(self, item: SchemaObject) -> bool:
        if item.kind == "VIEW":
            return not re.search(r"(?i)\b(for update|for share|in share mode)\b", self._definitions[item])
        return item.kind == "TABLE"

    def _has_own_storage(self, item: SchemaObject) -> bool:
        return item.kind != "TABLE" or bool(_OWN_STORAGE.search(self._definitions[item]))


class SharedSchema:
    """The schema during a group, for all sessions of a store."""

    def __init__(self, log: FootprintLog) -> None:
        self.log = log
        self._schema = Schema({})
        self._may_have_changed = True

    def begin_group(self, schema: Schema) -> None:
        self._schema, self._may_have_changed = schema, False

    def find_footprint(self, statement: Statement) -> Footprint:
        self._may_have_changed |= statement.verb not in _KNOWN_VERBS or ";" in statement.code
        if self.log.has_begun:  # if a handler defines more, its own statement has the calls in that
            self.log.unknown_functions |= self._schema.list_unknown_functions(statement)
        if self._may_have_changed or not self.log.is_enabled:
            return UNKNOWN
        return self._schema.find_footprint(statement)


class Tracker:
    """Finds the footprints of one client's steps.

    Args:
        has_read_view: Returns whether the client's transaction has its snapshot, or None if that is unknown.
    """

    def __init__(self, shared: SharedSchema, has_read_view: Callable[[], bool | None]) -> None:
        self._shared, self._ask_for_read_view = shared, has_read_view
        self._transaction = NOTHING
        """What the statements of the open transaction have touched, and so may have locked."""
        self._has_read_view = False
        self._may_hold_other_locks = False

    def follow(self, statement: Statement, *, has_failed: bool, is_open: bool) -> Footprint:
        """Return the footprint of a step that has ended. `is_open` is whether it has left a transaction."""
        if statement.may_end_transaction:
            footprint = self._predict_commit()
        else:
            footprint = self._shared.find_footprint(statement)
        if has_failed:
            footprint = UNKNOWN
        self._transaction |= footprint
        self._may_hold_other_locks |= footprint.is_unknown
        if not is_open:
            footprint, self._transaction, self._has_read_view = self._predict_commit(), NOTHING, False
        elif statement.may_end_transaction:  # `BEGIN` or `AND CHAIN` has begun another
            self._has_read_view = False
        elif not (self._has_read_view or footprint.is_unknown):
            has_read_view = self._ask_for_read_view()
            self._has_read_view = bool(has_read_view)
            if has_read_view is not False:
                footprint |= SNAPSHOT
        return footprint

    def release_all(self) -> None:
        """Note that the session has released all its locks, outside of a step."""
        self._shared.log.add(UNKNOWN if self._may_hold_other_locks else self._transaction)
        self._transaction, self._has_read_view, self._may_hold_other_locks = NOTHING, False, False

    def _predict_commit(self) -> Footprint:
        return self._transaction._replace(commits_writes=bool(self._transaction.writes))
