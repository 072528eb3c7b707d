"""Reads and rewrites the data of tables and sequences.

A changed table is truncated and filled again. `DELETE` would be faster, but would leave gaps for later rows,
so that a query without `ORDER BY` would not repeat. Only `large_tables` accept that.
"""

import json
from collections import Counter
from collections.abc import Sequence
from typing import Final, NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.testing.handlers.databases.base import Table, parse_json
from dscheck.testing.handlers.databases.postgres.backend import Backend
from dscheck.testing.handlers.databases.postgres.large_tables import MIN_ROWS, Changes, LargeTable
from dscheck.testing.handlers.databases.postgres.messages import FIRST_USER_OID
from dscheck.testing.handlers.databases.postgres.values import quote

VERSION: Final = "(count(*), count(*) * age('3'::xid) - sum(age(xmin)))"
"""An aggregate that changes with every write, since new rows have a higher `xmin`. The second part is a fast
form of `sum(xmin)`."""
_TABLE, _SEQUENCE, _MATERIALIZED_VIEW = "r", "S", "m"
_SELECT_RELATIONS: Final = f"""
    SELECT coalesce(json_agg(json_build_array(
        oid::bigint, relnamespace::regnamespace || '.' || quote_ident(relname), relkind
    ) ORDER BY oid), '[]') FROM pg_class
    WHERE oid >= {FIRST_USER_OID} AND relkind IN ('r', 'S', 'm') AND relpersistence <> 't' AND relispopulated
"""
_SELECT_COLUMNS: Final = """
    SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FROM pg_attribute
    WHERE attrelid = {} AND attnum > 0 AND NOT attisdropped AND attgenerated = ''"""
_SELECT_FLAGS: Final = """
    SELECT format(
        'UPDATE pg_class SET relhastriggers = %L, relhasrules = %L WHERE oid = %s',
        relhastriggers, relhasrules, oid
    ) FROM pg_class WHERE oid = {} AND (relhastriggers OR relhasrules)"""
_CLEAR_FLAGS: Final = "UPDATE pg_class SET relhastriggers = false, relhasrules = false WHERE oid = {}"
_SELECT_SWITCHES: Final = f"""
    SELECT json_build_array(
        format('ALTER TABLE ONLY %s DISABLE %s %I', owner, kind, name),
        format('ALTER TABLE ONLY %s ENABLE %s %s %I', owner, CASE mode WHEN 'A' THEN 'ALWAYS' END, kind, name)
    ) FROM (
        SELECT tgrelid::regclass, 'TRIGGER', tgname, tgenabled FROM pg_trigger
        WHERE tgfoid >= {FIRST_USER_OID} OR tgconstraint = 0
        UNION ALL SELECT ev_class::regclass, 'RULE', rulename, ev_enabled FROM pg_rewrite WHERE ev_type = '3'
    ) r (owner, kind, name, mode) JOIN pg_class c ON c.oid = owner
    WHERE mode IN ('O', 'A') AND relkind IN ('r', 'p')"""
"""For each trigger, and each rule for `INSERT`, the statements that switch it off and on."""
_SELECT_PLACES: Final = "WITH new (place) AS ({} RETURNING ctid) SELECT string_agg(place::text, ' ') FROM new"
_SELECT_SNAPSHOT: Final = "SELECT pg_current_snapshot()"
_SKIP_IDS: Final = """
    SELECT setval(id, target::bigint) FROM (
        SELECT seqrelid, seqmin, seqmax, coalesce(pg_sequence_last_value(seqrelid), seqstart - seqincrement)
            + seqincrement::numeric * ({} + 101 * row_number() OVER (ORDER BY seqrelid))
        FROM pg_sequence JOIN pg_class c ON c.oid = seqrelid WHERE relpersistence <> 't'
    ) s (id, low, high, target) WHERE target BETWEEN low AND high"""


class _Relation(NamedTuple):
    oid: int
    name: str
    kind: str


def _parse_relations(listing: str) -> list[_Relation]:
    return [_Relation(*row) for row in json.loads(listing)]


def skip_ids(admin: Backend, least: int) -> None:
    admin.query(_SKIP_IDS.format(least))


class Data:
    """The data at the time of its creation."""

    def __init__(self, admin: Backend) -> None:
        self._admin = admin
        relations = _parse_relations(*admin.query_prepared(_SELECT_RELATIONS))
        tables = [relation for relation in relations if relation.kind == _TABLE]
        self._sequences = [relation for relation in relations if relation.kind == _SEQUENCE]
        self._versions = self._read_versions(relations)
        self._contents = {one: self._read_table(one) for one in relations if one.kind != _SEQUENCE}
        self._columns = {table: admin.query(_SELECT_COLUMNS.format(table.oid))[0] for table in tables}
        self._texts = {table: self._read_texts(table) for table in tables}
        self._inserts = {table: self._build_insert(table, self._texts[table]) for table in tables}
        self._large: dict[_Relation, LargeTable] = {}
        self._changes: dict[_Relation, Changes | None] = {}
        """What the last `read` found in the large tables."""
        self._set_flags = {table: admin.query(_SELECT_FLAGS.format(table.oid)) for table in tables}
        self._switches = [json.loads(row) for row in admin.query(_SELECT_SWITCHES)]
        self._changed_at: dict[str, list[_Relation]] = {}
        """What the last `read` found changed, by its snapshot. Each commit changes the snapshot."""
        # The first schedule must find the rows in the same places as the others.
        sizes = admin.query(*(f"SELECT pg_relation_size({table.oid})" for table in tables))
        self._rewrite([table for table, size in zip(tables, sizes, strict=True) if int(size)])

    def read(self) -> list[Table]:
        """Return the present data."""
        snapshot, listing = self._admin.query_prepared(_SELECT_SNAPSHOT, _SELECT_RELATIONS)
        relations = [relation for relation in _parse_relations(listing) if relation.kind != _SEQUENCE]
        changed = self._find_changed([relation for relation in relations if relation in self._contents])
        self._changed_at = {snapshot: changed}
        self._find_changed_rows(changed)
        unchanged = self._contents.keys() - changed
        return [self._contents[one] if one in unchanged else self._read_changed(one) for one in relations]

    def _find_changed_rows(self, tables: Sequence[_Relation]) -> None:
        self._changes = {table: self._large[table].find_changes() for table in tables if table in self._large}

    def _read_changed(self, relation: _Relation) -> Table:
        if changes := self._changes.get(relation):
            return Table(self._contents[relation].name, self._large[relation].apply(changes))
        return self._read_table(relation)

    @property
    def has_moved_rows(self) -> bool:
        return any(table.has_moved_rows for table in self._large.values())

    def restore_row_order(self) -> None:
        self._rewrite([relation for relation, table in self._large.items() if table.has_moved_rows])

    def restore(self) -> None:
        [snapshot] = self._admin.query_prepared(_SELECT_SNAPSHOT)
        if (changed := self._changed_at.get(snapshot)) is None:
            changed = self._find_changed(list(self._contents))
            self._find_changed_rows(changed)
        for table in changed:
            if changes := self._changes.get(table):
                self._restore_rows(table, changes)
        self._rewrite([one for one in changed if one.kind == _TABLE and not self._changes.get(one)])
        self._changed_at, self._changes = {}, {}
        for relation in changed:
            if relation.kind == _MATERIALIZED_VIEW:
                self._refresh(relation)
        for sequence in self._find_changed(self._sequences):
            self._admin.query(f"SELECT setval({sequence.oid}, {self._versions[sequence]})")

    def _read_table(self, relation: _Relation) -> Table:
        [rows] = self._admin.query(f"SELECT json_agg(t.* ORDER BY ctid) FROM ONLY {relation.name} t")
        return Table(relation.name.removeprefix("public.").replace('"', ""), parse_json(rows or "[]"))

    def _read_versions(self, relations: Sequence[_Relation]) -> dict[_Relation, str]:
        """The version of a sequence is the arguments for `setval`."""
        queries = [
            f"SELECT last_value || ', ' || is_called FROM {relation.name}"
            if relation.kind == _SEQUENCE
            else f"SELECT {VERSION} FROM ONLY {relation.name}"
            for relation in relations
        ]
        return dict(zip(relations, self._admin.query_prepared(*queries), strict=True)) if queries else {}

    def _find_changed(self, relations: Sequence[_Relation]) -> list[_Relation]:
        versions = self._read_versions(relations)
        return [relation for relation in relations if versions[relation] != self._versions[relation]]

    def _read_texts(self, table: _Relation) -> list[str]:
        [texts] = self._admin.query(f"SELECT json_agg((t.*)::text ORDER BY ctid) FROM ONLY {table.name} t")
        return list(json.loads(texts or "[]"))

    def _build_insert(self, table: _Relation, texts: Sequence[str]) -> str:
        """Return the statement that inserts these rows in their order; nothing if there are none."""
        if not texts:
            return ""
        columns = self._columns[table]
        target = f"{table.name} ({columns})" if columns else table.name
        items = ",".join('"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"' for text in texts)
        source = f"SELECT {columns} FROM unnest({quote('{' + items + '}')}::{table.name}[])"
        return f"INSERT INTO {target} OVERRIDING SYSTEM VALUE {source}"

    def _refresh(self, view: _Relation) -> None:
        self._admin.query(f"REFRESH MATERIALIZED VIEW {view.name}")
        if Counter(map(repr, self._read_table(view).rows)) != Counter(map(repr, self._contents[view].rows)):
            raise DscheckError(
                f"dscheck cannot restore the materialized view {view.name}, which was out of date before the "
                "test: refresh it at the end of the fixture"
            )
        self._versions |= self._read_versions([view])

    def _rewrite(self, tables: Sequence[_Relation]) -> None:
        if not tables:
            return
        admin = self._admin
        truncate = "TRUNCATE " + ", ".join(f"ONLY {table.name}" for table in tables)
        if admin.settings["is_superuser"] == "on":
            # Without these flags, the server sees no triggers, rules or foreign keys. So the tables that
            # refer to these need not be truncated too.
            large = [table for table in tables if len(self._texts[table]) >= MIN_ROWS]
            places = admin.query(
                *(_CLEAR_FLAGS.format(table.oid) for table in tables if self._set_flags[table]),
                truncate,
                *(self._inserts[table] for table in tables if table not in large),
                *(_SELECT_PLACES.format(self._inserts[table]) for table in large),
                *(statement for table in tables for statement in self._set_flags[table]),
            )
            for table, text in zip(large, places, strict=True):
                self._large[table] = LargeTable(admin, table.name, self._contents[table].rows, text.split())
        else:
            admin.query("BEGIN", *(disable for disable, _ in self._switches), f"{truncate} CASCADE")
            tables = self._find_changed(list(self._inserts))
            # Foreign keys are checked at the end of a statement, so a single one works even for cycles.
            if inserts := [f"t{table.oid} AS ({self._inserts[table]})" for table in tables]:
                admin.query(f"WITH {', '.join(inserts)} SELECT 1", "SET CONSTRAINTS ALL IMMEDIATE")
            admin.query(*(enable for _, enable in self._switches), "COMMIT")
        self._versions |= self._read_versions(tables)

    def _restore_rows(self, table: _Relation, changes: Changes) -> None:
        large, indexes = self._large[table], sorted(changes.removed)
        insert = self._build_insert(table, [self._texts[table][index] for index in indexes])
        places = self._admin.query(
            _CLEAR_FLAGS.format(table.oid),
            f"DELETE FROM ONLY {table.name} WHERE {large.is_new}",
            f"{insert} RETURNING ctid" if insert else "",
            *self._set_flags[table],
        )
        large.note_restored(indexes, places)
        self._versions |= self._read_versions([table])
