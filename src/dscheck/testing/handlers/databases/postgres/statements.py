"""Splits SQL into statements, and classifies them by their keywords. One that is not recognised is a step."""

import re
from collections.abc import Sequence, Set
from dataclasses import dataclass
from enum import Enum, auto
from functools import cached_property, lru_cache
from typing import Final

from dscheck.recording.systems.databases.statements import POSTGRES_QUOTED


class Kind(Enum):
    BEGIN = auto()
    END = auto()
    ROLLBACK_TO = auto()
    SAVEPOINT = auto()
    SETTING = auto()
    LOCAL = auto()
    """The statement depends on no data, or is a driver's lookup of types."""
    CONSTANT = auto()
    """A query that depends on no data, but takes the transaction's snapshot."""
    CLEANUP = auto()
    """The statement releases all advisory locks or subscriptions, as pools do."""
    QUERY = auto()
    WRITE = auto()
    LOCK = auto()
    CALL = auto()
    DEFINITION = auto()
    OTHER = auto()
    """The statement may behave differently in a transaction block, as `VACUUM` does."""


_CONSTANT_WORDS: Final = (
    r"as \w+|pg_catalog|version|current_(schema|database|setting|user)|pg_backend_pid|pg_is_in_recovery|"
    r"set_config(?= ?\([^()]*false ?\))|cast|true|false|null|\d+"
)
_KINDS: Final = {
    Kind.BEGIN: r"(begin|start transaction)\b",
    Kind.ROLLBACK_TO: r"rollback( work| transaction)? to\b",
    Kind.END: r"(commit|end|rollback|abort)\b",
    Kind.SAVEPOINT: r"(savepoint|release)\b",
    Kind.SETTING: r"(set|reset) (?!constraints|transaction snapshot)",
    Kind.LOCAL: r"$|(show|deallocate|close)\b|(select|with)\b(?=.*\bpg_type\b).*\btyp(array|elem)\b",
    Kind.CONSTANT: rf"select(\W|\b({_CONSTANT_WORDS})\b)*+$",
    Kind.CLEANUP: r"(select pg_advisory_unlock_all\(\)|unlisten \*|discard all)$",
    Kind.WRITE: r"(insert|update|delete|merge|truncate|copy|execute|explain\b.*\banaly[sz]e)\b",
    Kind.QUERY: r"[( ]*(select|with|values|table|notify|listen|unlisten)\b",
    Kind.LOCK: r"lock\b",
    Kind.CALL: r"(call|do)\b",
    Kind.DEFINITION: r"(create|alter|drop) (?!database|tablespace|system|subscription|.*\bconcurrently\b)"
    r"|(refresh|grant|revoke|comment|import|reassign)\b",
}
"""The first pattern that matches decides."""
_JIT_SWITCH: Final = re.compile(r"set_config\('jit',")
"""asyncpg switches this setting off and on around its lookup of types."""
_SERVER_WIDE: Final = re.compile(
    r"(create|alter|drop|comment on) (database|role|user(?! mapping)|group|tablespace|subscription|system)\b"
    r"|(drop|reassign) owned\b|(grant|revoke) (?!.*\bon\b(?! (database|tablespace|parameter)\b))"
    r"|copy\b(?!.*\b(stdin|stdout)\b)"
    r"|.*\b(pg_(terminate|cancel)_backend|pg_reload_conf|pg_promote|pg_\w+_replication_slot|lo_export"
    r"|pg_stat_reset_shared|dblink\w*) ?\(|create server\b"
)


@dataclass(frozen=True)
class Statement:
    sql: str
    code: str
    """In lower case, with single spaces, without comments, and with `?` for a string and `_` for a name in
    quotes."""
    kind: Kind

    def has(self, pattern: str) -> bool:
        return _search(pattern, self.code)

    @cached_property
    def _calls(self) -> set[str]:
        return set(re.findall(r"\b(\w+) ?\(", self.code))

    def may_write(self, built_in_names: Set[str]) -> bool:
        """Return whether others may notice the time between this statement and its commit."""
        if self.kind is Kind.QUERY:
            return not self._calls <= built_in_names or self.has(
                r"\b(update|delete|into|share)\b|advisory_xact"
            )
        return self.kind in (Kind.WRITE, Kind.CALL, Kind.DEFINITION)


@lru_cache(16_384)
def _search(pattern: str, code: str) -> bool:
    return re.search(pattern, code) is not None


def mask(sql: str) -> str:
    """Return a text of the same length, in which all that is not code is replaced."""
    parts, end = [], 0
    while match := POSTGRES_QUOTED.search(sql, end):
        parts.append(sql[end : match.start()])
        end = _find_comment_end(sql, match.start()) if match[0].startswith("/*") else match.end()
        placeholder = {"-": "", "/": "", '"': " _"}.get(match[0][0], " ?")
        parts.append(placeholder.ljust(end - match.start()))
    return "".join(parts) + sql[end:]


def _find_comment_end(sql: str, start: int) -> int:
    depth = 0
    for mark in re.finditer(r"/\*|\*/", sql[start:]):
        depth += 1 if mark[0] == "/*" else -1
        if not depth:
            return start + mark.end()
    return len(sql)


@lru_cache(1024)
def classify(sql: str) -> Statement:
    code = " ".join(mask(sql).lower().split()).strip("; ")
    kind = next((kind for kind, pattern in _KINDS.items() if re.match(pattern, code)), Kind.OTHER)
    if ";" in code:
        kind = Kind.OTHER
    elif kind is Kind.CONSTANT and _JIT_SWITCH.search(sql):
        kind = Kind.LOCAL
    return Statement(sql, code, kind)


@lru_cache(1024)
def split(sql: str) -> Sequence[tuple[int, Statement]]:
    """Return the statements with their offsets. The body of a rule or of `BEGIN ATOMIC` is split as well."""
    parts = re.finditer(r"[^;]+", mask(sql))
    return [(part.start(), classify(sql[part.start() : part.end()])) for part in parts if part[0].strip()]


def insert_parameters(sql: str, literals: Sequence[str]) -> str:
    by_name = {f"${number}": literal for number, literal in enumerate(literals, 1)}
    pattern = POSTGRES_QUOTED.pattern + r"|(?<![\w$])\$\d+"
    return re.sub(pattern, lambda match: by_name.get(match[0], match[0]), sql, flags=re.DOTALL)


def is_server_wide(statement: Statement, database: str) -> bool:
    """Return whether a statement may change something outside of a database. This catches mistakes only."""
    if re.match(rf'(?i)\s*alter\s+database\s+"?{database}"?\s+(re)?set\s', statement.sql):
        return False
    if statement.has(r"^(do|create( or replace)? (function|procedure))\b"):
        parts = re.split(r"[;'$]|\b(?:begin|then|else|loop)\b", re.sub(r"--.*", "", statement.sql.lower()))
        return any(_SERVER_WIDE.match(" ".join(part.split())) for part in parts)
    return _SERVER_WIDE.match(statement.code) is not None
