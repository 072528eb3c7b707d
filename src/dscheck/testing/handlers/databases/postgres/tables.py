"""Reads and rewrites the data of tables and sequences.

A changed table is truncated and filled again. `DELETE` would be faster, but would leave gaps for later rows,
so that a query without `ORDER BY` would not repeat.
"""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import Final, NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.testing.handlers.databases.base import Table
from dscheck.testing.handlers.databases.postgres.backend import Backend
from dscheck.testing.handlers.databases.postgres.messages import FIRST_USER_OID
from dscheck.testing.handlers.databases.postgres.values import quote

_TABLE, _SEQUENCE, _MATERIALIZED_VIEW = "r", "S", "m"
_SELECT_RELATIONS: Final = f"""
    SELECT json_build_array(
        oid::bigint, relnamespace::regnamespace || '.' || quote_ident(relname), relkind, (
            SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FROM pg_attribute
            WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND attgenerated = ''
        )
    ) FROM pg_class c
    WHERE oid >= {FIRST_USER_OID} AND relkind IN ('r', 'S', 'm') AND relpersistence <> 't' AND relispopulated
    ORDER BY oid"""
_SELECT_REACTIONS: Final = f"""
    SELECT json_build_array(
        format('ALTER TABLE ONLY %s DISABLE %s %I', owner::regclass, kind, name), format(
            'ALTER TABLE ONLY %s ENABLE %s %s %I',
            owner::regclass, CASE mode WHEN 'A' THEN 'ALWAYS' END, kind, name
        )
    ) FROM (
        SELECT tgrelid, 'TRIGGER', tgname, tgenabled FROM pg_trigger
        WHERE tgfoid >= {FIRST_USER_OID} OR tgconstraint = 0
        UNION ALL SELECT ev_class, 'RULE', rulename, ev_enabled FROM pg_rewrite WHERE ev_type = '3'
    ) r (owner, kind, name, mode) JOIN pg_class c ON c.oid = owner
    WHERE mode IN ('O', 'A') AND relkind IN ('r', 'p')"""
"""The triggers and the rules for `INSERT`, with the statements that switch them off and on."""
_SKIP_IDS: Final = """
    SELECT setval(id, target::bigint) FROM (
        SELECT seqrelid, seqmin, seqmax, coalesce(pg_sequence_last_value(seqrelid), seqstart)
            + seqincrement::numeric * (1000 + 101 * row_number() OVER (ORDER BY seqrelid))
        FROM pg_sequence JOIN pg_class c ON c.oid = seqrelid WHERE relpersistence <> 't'
    ) s (id, low, high, target) WHERE target BETWEEN low AND high"""


class Relation(NamedTuple):
    oid: int
    name: str
    kind: str
    columns: str | None
    """Those that an `INSERT` can set."""


def _list_relations(admin: Backend) -> list[Relation]:
    return [Relation(*json.loads(row)) for row in admin.query_prepared(_SELECT_RELATIONS)]


def _read_versions(admin: Backend, relations: Sequence[Relation]) -> dict[Relation, str]:
    """Return for each relation a text that changes with its data, since new rows have a higher `xmin`."""
    queries = (
        f"SELECT last_value || ', ' || is_called FROM {relation.name}"
        if relation.kind == _SEQUENCE
        else f"SELECT (count(*), sum(xmin::text::bigint)) FROM ONLY {relation.name}"
        for relation in relations
    )
    return dict(zip(relations, admin.query_prepared(*queries), strict=True))


def _read_table(admin: Backend, relation: Relation) -> Table:
    [rows] = admin.query(f"SELECT json_agg(t.*) FROM ONLY {relation.name} t")
    return Table(relation.name.removeprefix("public.").replace('"', ""), json.loads(rows or "[]"))


def skip_ids(admin: Backend) -> None:
    admin.query(_SKIP_IDS)


def _build_insert(admin: Backend, table: Relation) -> str:
    """Return the statement that inserts a table's present rows in their order; nothing if it is empty."""
    [rows] = admin.query(f"SELECT array_agg((t.*)::text ORDER BY ctid) FROM ONLY {table.name} t")
    if not rows:
        return ""
    target = f"{table.name} ({table.columns})" if table.columns else table.name
    source = f"SELECT {table.columns or ''} FROM unnest({quote(rows)}::{table.name}[])"
    return f"INSERT INTO {target} OVERRIDING SYSTEM VALUE {source}"


class Data:
    """The data at the time of its creation."""

    def __init__(self, admin: Backend) -> None:
        self._admin = admin
        self._relations = _list_relations(admin)
        self._versions = _read_versions(admin, self._relations)
        self._tables = {one: _read_table(admin, one) for one in self._relations if one.kind != _SEQUENCE}
        self._inserts = {one: _build_insert(admin, one) for one in self._relations if one.kind == _TABLE}
        self._reactions = [json.loads(row) for row in admin.query(_SELECT_REACTIONS)]
        # The first schedule must find the rows in the same places as the others.
        sizes = admin.query(*(f"SELECT pg_relation_size({table.oid})" for table in self._inserts))
        self._rewrite([table for table, size in zip(self._inserts, sizes, strict=True) if int(size)])

    def read(self) -> list[Table]:
        """Return the present data."""
        relations = [one for one in _list_relations(self._admin) if one.kind != _SEQUENCE]
        changed = self._find_changed([one for one in relations if one in self._tables])
        return [
            self._tables[one] if one in self._tables and one not in changed else _read_table(self._admin, one)
            for one in relations
        ]

    def _find_changed(self, relations: Sequence[Relation]) -> list[Relation]:
        versions = _read_versions(self._admin, relations)
        return [relation for relation in relations if versions[relation] != self._versions[relation]]

    def restore(self) -> None:
        changed = self._find_changed(self._relations)
        self._rewrite([relation for relation in changed if relation.kind == _TABLE])
        for relation in changed:
            if relation.kind == _SEQUENCE:
                self._admin.query(f"SELECT setval({relation.oid}, {self._versions[relation]})")
            elif relation.kind == _MATERIALIZED_VIEW:
                self._refresh(relation)

    def _refresh(self, view: Relation) -> None:
        self._admin.query(f"REFRESH MATERIALIZED VIEW {view.name}")
        if sorted(map(repr, _read_table(self._admin, view).rows)) != sorted(
            map(repr, self._tables[view].rows)
        ):
            raise DscheckError(
                f"dscheck cannot restore the materialized view {view.name}, which was out of date before the "
                "test: refresh it at the end of the fixture"
            )
        self._versions |= _read_versions(self._admin, [view])

    def _rewrite(self, tables: Sequence[Relation]) -> None:
        if not tables:
            return
        admin = self._admin
        truncate = "TRUNCATE " + ", ".join(f"ONLY {table.name}" for table in tables)
        if admin.settings["is_superuser"] == "on":
            # Without these flags, the server sees no triggers, rules or foreign keys. So the tables that
            # refer to these need not be truncated too.
            oids = ", ".join(str(table.oid) for table in tables)
            flagged = f"WHERE oid IN ({oids}) AND (relhastriggers OR relhasrules)"
            enable = admin.query(
                "SELECT format('UPDATE pg_class SET relhastriggers = %L, relhasrules = %L WHERE oid = %s', "
                f"relhastriggers, relhasrules, oid) FROM pg_class {flagged}"
            )
            disable = f"UPDATE pg_class SET relhastriggers = false, relhasrules = false {flagged}"
            admin.query(disable, truncate, *(self._inserts[table] for table in tables), *enable)
        else:
            admin.query("BEGIN", *(disable for disable, _ in self._reactions), f"{truncate} CASCADE")
            tables = list(dict.fromkeys([*tables, *self._find_changed(list(self._inserts))]))
            # Foreign keys are checked at the end of a statement, so a single one works even for cycles.
            if inserts := [f"t{one.oid} AS ({self._inserts[one]})" for one in tables if self._inserts[one]]:
                admin.query(f"WITH {', '.join(inserts)} SELECT 1", "SET CONSTRAINTS ALL IMMEDIATE")
            admin.query(*(enable for _, enable in self._reactions), "COMMIT")
        self._versions |= _read_versions(admin, tables)
