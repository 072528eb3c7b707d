"""The objects that the user has defined. New ones can be dropped, but other changes are only detected."""

import json
from collections.abc import Mapping
from typing import Final, NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.testing.handlers.databases.postgres.backend import Backend
from dscheck.testing.handlers.databases.postgres.messages import FIRST_USER_OID
from dscheck.testing.handlers.databases.postgres.tables import VERSION


class _Catalog(NamedTuple):
    name: str
    definition: str = "c"
    """The columns that must not change."""
    condition: str = f"oid >= {FIRST_USER_OID}"
    address: str = "tableoid, oid, 0"
    """The object that a row describes, as in `pg_depend`."""


_CATALOGS: Final = (
    _Catalog("pg_event_trigger"),
    _Catalog("pg_extension"),
    _Catalog("pg_namespace", condition="nspname !~ '^pg_'"),
    _Catalog(
        "pg_class",
        "relname, relnamespace, relowner, relpersistence, relrowsecurity, relforcerowsecurity, "
        "relispartition, reloptions, relacl",
    ),
    _Catalog("pg_trigger"),
    _Catalog("pg_policy"),
    _Catalog("pg_rewrite"),
    _Catalog("pg_constraint"),
    _Catalog(
        "pg_attribute",
        "attname, atttypid, atttypmod, attnotnull, atthasdef, attidentity, attgenerated, "
        "attcollation, attacl",
        f"attrelid >= {FIRST_USER_OID} AND attnum > 0 AND NOT attisdropped",
        "'pg_class'::regclass::oid, attrelid, attnum",
    ),
    *map(_Catalog, ("pg_type", "pg_proc", "pg_attrdef", "pg_operator", "pg_opfamily", "pg_cast")),
    *map(_Catalog, ("pg_collation", "pg_statistic_ext", "pg_ts_config", "pg_ts_dict", "pg_publication")),
    _Catalog("pg_foreign_server"),
    _Catalog("pg_largeobject_metadata", condition="true", address="'pg_largeobject'::regclass::oid, oid, 0"),
    _Catalog("pg_enum", address="'pg_type'::regclass::oid, enumtypid, 0"),
    _Catalog("pg_sequence", condition="true", address="'pg_class'::regclass::oid, seqrelid, 0"),
    _Catalog(
        "pg_db_role_setting",
        condition="setdatabase = (SELECT oid FROM pg_database WHERE datname = current_database())",
        address="'pg_database'::regclass::oid, setdatabase, 0",
    ),
)
"""In the order in which new objects are dropped."""

_SELECT_VERSION: Final = "SELECT {} FROM ({}) c".format(
    VERSION, " UNION ALL ".join(f"SELECT xmin FROM {one.name} WHERE {one.condition}" for one in _CATALOGS)
)
_SELECT_OBJECTS: Final = """
    SELECT json_agg(json_build_array(catalog::bigint, id::bigint, part, definition) ORDER BY rank, id, part)
    FROM (
        SELECT catalog, id, part, min(rank) AS rank, sum(hashtextextended(definition, 0)) AS definition
        FROM ({}) c (rank, catalog, id, part, definition)
        WHERE id NOT IN (SELECT oid FROM pg_class WHERE oid >= {} AND relnamespace = 'pg_toast'::regnamespace)
        GROUP BY catalog, id, part
    ) objects""".format(
    " UNION ALL ".join(
        f"SELECT {rank}, {one.address}, ({one.definition})::text FROM {one.name} c WHERE {one.condition}"
        for rank, one in enumerate(_CATALOGS)
    ),
    FIRST_USER_OID,
)
_SELECT_DROPS: Final = """
    SELECT CASE
        WHEN type = 'table column'
        THEN format('ALTER TABLE IF EXISTS %I.%I DROP COLUMN IF EXISTS %I CASCADE', VARIADIC names)
        WHEN type = 'table constraint'
        THEN format('ALTER TABLE IF EXISTS %I.%I DROP CONSTRAINT IF EXISTS %I CASCADE', VARIADIC names)
        WHEN type = 'large object' THEN format('SELECT lo_unlink(%s)', id)
        WHEN type = 'database' THEN format('ALTER DATABASE %I RESET ALL', VARIADIC names)
        WHEN type !~ 'column|constraint|default' THEN format(
            'DROP %s IF EXISTS %s CASCADE',
            replace(type, ' object', ''), (pg_identify_object(catalog, id, part)).identity
        ) END
    FROM (VALUES {}) new (rank, catalog, id, part),
        pg_identify_object_as_address(catalog, id, part) address (type, names, arguments)
    ORDER BY rank"""
_SELECT_OWNERS: Final = f"""
    SELECT json_build_array(
        deptype <> 'a', classid::bigint, objid::bigint, refclassid::bigint, refobjid::bigint
    ) FROM pg_depend WHERE objid >= {FIRST_USER_OID} AND objsubid = 0 AND deptype <> 'n'"""


class Address(NamedTuple):
    catalog: int
    oid: int
    column: int = 0


def read_version(admin: Backend) -> str:
    """Return a text that changes with every definition. This is much faster than listing the objects."""
    return admin.query_prepared(_SELECT_VERSION)[0]


def _list_objects(admin: Backend) -> Mapping[Address, int]:
    """Return a hash of each object's definition."""
    rows = json.loads(admin.query_prepared(_SELECT_OBJECTS)[0])
    return {Address(*address): definition for *address, definition in rows}


class Schema:
    """The objects at the time of its creation."""

    def __init__(self, admin: Backend) -> None:
        self._admin = admin
        self._objects = _list_objects(admin)
        names = admin.query(*(f"SELECT pg_describe_object{tuple(address)}" for address in self._objects))
        self._names = dict(zip(self._objects, names, strict=True))

    def restore(self) -> None:
        """Drop the new objects. Raises DscheckError if a difference remains."""
        objects = _list_objects(self._admin)
        if new := self._omit_parts([address for address in objects if address not in self._objects]):
            values = ", ".join(str((rank, *address)) for rank, address in enumerate(new))
            self._admin.query(*self._admin.query(_SELECT_DROPS.format(values)))
            objects = _list_objects(self._admin)
        if objects != self._objects:
            address = next(
                one for one in (*self._objects, *objects) if objects.get(one) != self._objects.get(one)
            )
            name = (
                self._names.get(address) or self._admin.query(f"SELECT pg_describe_object{tuple(address)}")[0]
            )
            raise DscheckError(
                f"the test has changed or dropped the {name}, which dscheck cannot undo: "
                "make that change in a fixture, or create the whole object in the test"
            )

    def _omit_parts(self, new: list[Address]) -> list[Address]:
        """Leave out the objects that are dropped with another, such as the columns of a new table."""
        parts = {one for one in new if one.column and one._replace(column=0) not in self._objects}
        for row in self._admin.query_prepared(_SELECT_OWNERS):
            is_internal, catalog, oid, *owner = json.loads(row)
            if is_internal or Address(*owner) not in self._objects:
                parts.add(Address(catalog, oid))
        return [address for address in new if address not in parts]
