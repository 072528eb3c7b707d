"""Finds the functions that a statement may call, and that are not known to be harmless.

    CREATE TABLE outbox (writer xid8 DEFAULT pg_current_xact_id());
    INSERT INTO outbox DEFAULT VALUES       -- depends on the first write of every other transaction

A function is harmless if it uses only its arguments, its session, the clock, random values, or what
`footprints` sees: tables, sequences and advisory locks. The server does not say which functions have run. But
a statement can only begin at the names in it, and from there the definitions lead to all others.
"""

import json
import re
from collections import defaultdict
from typing import Final, NamedTuple

from dscheck.testing.handlers.databases.postgres.backend import Backend
from dscheck.testing.handlers.databases.postgres.messages import FIRST_USER_OID
from dscheck.testing.handlers.databases.postgres.schema import read_version

_HARMLESS: Final = re.compile(
    r"""
    now | (clock|statement|transaction)_timestamp | timeofday | age | extract | overlaps | timezone
    | date(_add|_part|_subtract|_trunc)? | time(stamp)?(tz)? | make_timestamptz | pg_sleep(_for|_until)?
    | random(_normal)? | setseed | array_(sample|shuffle) | gen_random_uuid | uuidv[47]
    | (next|curr|last|set)val | pg_get_serial_sequence | pg_notify
    | pg_(try_)?advisory_(xact_)?(un)?lock(_shared|_all)?
    | concat(_ws)? | convert(_from|_to)? | format | length | quote_(literal|nullable) | money | numeric | xml
    | to_(char|date|number|timestamp) | array_to_string | generate_series | enum_(first|last|range)
    | (array_|row_)?to_jsonb? | jsonb?_(object_)?agg(_unique)?(_strict)? | jsonb?_build_(array|object)
    | jsonb?_(populate|to)_record(set)? | jsonb_path_(exists|match|query(_array|_first)?)_tz
    | (jsonb?_)?to_tsvector | (plain|phrase|websearch_)?to_tsquery | ts_headline | get_current_ts_config
    | tsvector_update_trigger(_column)? | suppress_redundant_updates_trigger | pg_trigger_depth
    | current_(database|schemas?|setting|user) | session_user | set_config | version | pg_backend_pid
    | pg_typeof | format_type | regclass | to_reg(class|type) | (col|obj)_description | pg_is_in_recovery
    | pg_(table|type)_is_visible | pg_get_(constraintdef|expr|indexdef|userbyid) | pg_(indexes|tables|views)
    | uuid_generate_v(1|1mc|4) | gen_(salt|random_bytes) | pgp_(sym|pub)_encrypt(_bytea)? | unaccent
    | (strict_)?(word_)?similarity_(commutator_)?op
    """,
    re.VERBOSE,
)
"""Beside the immutable functions. The last two lines are from the extensions that come with the server."""
_UNKNOWN_WORDS: Final = frozenset({"xmin", "xmax", "xid", "xid8", "execute"})
"""The ids of transactions, and statements whose text is not at hand."""
_WRITING_WORDS: Final = frozenset({"insert", "update", "delete", "merge", "copy", "truncate"})
_WORD: Final = re.compile(r"\w+|[-+*/<>=~!@#%^&|`?]+")
_CALL: Final = re.compile(r"""\b(\w++)"?\s*+(?=\(|/\*|--)""")
_SELECT_BUILT_IN: Final = f"""
    SELECT lower(proname) FROM pg_proc WHERE oid < {FIRST_USER_OID} AND provolatile <> 'i'"""
_SELECT_SYSTEM_VIEWS: Final = """
    SELECT relname FROM pg_class WHERE relkind = 'v' AND relnamespace = 'pg_catalog'::regnamespace"""
_SELECT_DEFINITIONS: Final = f"""
    SELECT json_build_array(lower(name), lower(definition), is_for_writes) FROM (
        SELECT proname::text, CASE
            WHEN prokind = 'a' THEN
                (SELECT concat(aggtransfn, '() ', aggfinalfn, '()') FROM pg_aggregate WHERE aggfnoid = p.oid)
            WHEN lanname IN ('sql', 'plpgsql') THEN concat_ws(
                ' ', pg_get_function_arguments(p.oid), prorettype::regtype, pg_get_function_sqlbody(p.oid),
                prosrc
            )
            WHEN provolatile = 'i' THEN ''
        END, false
        FROM pg_proc p JOIN pg_language l ON l.oid = prolang WHERE p.oid >= {FIRST_USER_OID}
        UNION ALL SELECT oprname, oprcode || '()', false FROM pg_operator WHERE oid >= {FIRST_USER_OID}
        UNION ALL SELECT '', castfunc::regproc || '()', false FROM pg_cast WHERE oid >= {FIRST_USER_OID}
        UNION ALL SELECT typname, concat_ws(' ', typbasetype::regtype, typdefault, array(
            SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE contypid = t.oid
        )), false FROM pg_type t WHERE oid >= {FIRST_USER_OID} AND typtype = 'd'
        UNION ALL SELECT relname, definition, is_for_writes FROM pg_class JOIN (
            SELECT ev_class, pg_get_ruledef(oid), ev_type <> '1' FROM pg_rewrite WHERE oid >= {FIRST_USER_OID}
            UNION ALL SELECT polrelid,
                concat_ws(' ', pg_get_expr(polqual, polrelid), pg_get_expr(polwithcheck, polrelid)), false
            FROM pg_policy
            UNION ALL SELECT adrelid, pg_get_expr(adbin, adrelid), true FROM pg_attrdef
            UNION ALL SELECT attrelid, atttypid::regtype::text, true FROM pg_attribute
            WHERE attrelid >= {FIRST_USER_OID} AND atttypid >= {FIRST_USER_OID}
            UNION ALL SELECT tgrelid, replace(pg_get_triggerdef(oid), ' EXECUTE FUNCTION ', ' '), true
            FROM pg_trigger WHERE NOT tgisinternal
            UNION ALL SELECT conrelid, pg_get_constraintdef(oid), true FROM pg_constraint WHERE contype = 'c'
            UNION ALL SELECT confrelid, conrelid::regclass::text, true FROM pg_constraint
            WHERE contype = 'f' AND NOT (confupdtype IN ('a', 'r') AND confdeltype IN ('a', 'r'))
            UNION ALL SELECT inhparent, inhrelid::regclass::text, true FROM pg_inherits
        ) parts (relation, definition, is_for_writes) ON oid = relation
    ) definitions (name, definition, is_for_writes)"""


class _Definition(NamedTuple):
    name: str
    """Empty for a cast, which any statement may use."""
    text: str | None
    """None for a function that is not immutable, and whose language cannot be read."""
    is_for_writes: bool
    """Whether only a write of the named table uses it, as with a default or a trigger."""


class Functions:
    def __init__(self, admin: Backend) -> None:
        self._admin = admin
        self._unknown_calls = {name for name in admin.query(_SELECT_BUILT_IN) if _is_unknown(name)}
        self._unknown_words = _UNKNOWN_WORDS.union(filter(_is_unknown, admin.query(_SELECT_SYSTEM_VIEWS)))
        self._definitions: dict[str, list[_Definition]] = {}
        """By the longest word of their names."""
        self._version = ""

    def read_definitions(self) -> None:
        """Call this before a group. If a handler defines more, its own statement has the names in that."""
        if (version := read_version(self._admin)) == self._version:
            return
        definitions: defaultdict[str, list[_Definition]] = defaultdict(list)
        for row in self._admin.query(_SELECT_DEFINITIONS):
            definition = _Definition(*json.loads(row))
            definitions[max(_WORD.findall(definition.name), key=len, default="")].append(definition)
        self._definitions, self._version = dict(definitions), version

    def list_unknown(self, sql: str) -> set[str]:
        unknown: set[str] = set()
        reached: set[_Definition] = set()
        words, texts = {""}, [sql.lower()]
        while texts:
            for text in texts:
                words.update(_WORD.findall(text))
                unknown |= self._unknown_calls.intersection(_CALL.findall(text))
            may_write = not words.isdisjoint(_WRITING_WORDS)
            named = (one for word in words for one in self._definitions.get(word, ()))
            found = {one for one in named if may_write or not one.is_for_writes} - reached
            reached |= found
            texts = [one.text for one in found if one.text]
        unknown.update(one.name for one in reached if one.text is None and _is_unknown(one.name))
        return unknown | (words & self._unknown_words)


def _is_unknown(name: str) -> bool:
    return not _HARMLESS.fullmatch(name)
