"""The locks of a transaction in words: those that it holds, and the one that it waits for.

A session records whom it waits for, but not always why, since that would cost the search. So the lock is
found again here, from the statement and the locks of the holder.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Final

from dscheck.checker.notation.values import format_value
from dscheck.services.sql_advisory import find_request, list_held_locks
from dscheck.services.sql_engine import (
    Connection,
    Engine,
    Key,
    Lock,
    Row,
    Session,
    change_row,
    conflicts,
    get_key,
)
from dscheck.services.sql_innodb import Gap, InnoDbSession
from dscheck.services.sql_postgres import WRITTEN, PostgresSession

_MODES: Final = {"UPDATE": "an exclusive lock", WRITTEN: "an exclusive lock", "SHARE": "a shared lock"}


def format_key(key: Key) -> str:
    if not key.names:
        return f"the advisory key {format_value(key.values[0])}"
    columns = (f"{name}={format_value(value)}" for name, value in zip(key.names, key.values, strict=True))
    return f"{key.table}({', '.join(columns)})"


def describe_locks(session: Session) -> Iterator[str]:
    """Yield sentences without their subject."""
    yield from (f"holds {text}" for text in _group_locks(list_held_locks(session)))
    if isinstance(session, InnoDbSession):
        yield from (f"may hold {text}" for text in _group_locks(session.possible_locks - session.locks))
        yield from dict.fromkeys(f"holds {_format_gap(gap)}" for gap in session.list_gaps())


def _group_locks(locks: Iterable[Lock]) -> Iterator[str]:
    by_mode: dict[str, set[str]] = {}
    for key, mode in locks:
        by_mode.setdefault(_MODES.get(mode, f"a {mode} lock"), set()).add(format_key(key))
    return (f"{mode} on {', '.join(sorted(keys))}" for mode, keys in sorted(by_mode.items()))


def _format_gap(gap: Gap) -> str:
    terms = [f"{name}={format_value(value)}" for name, value in gap.condition.equal] if gap.condition else []
    if gap.condition and gap.condition.where:
        terms.append("...")
    if gap.below is not None:
        terms.append(f"id < {format_value(gap.below)}")
    return f"a gap lock in {gap.table}" + (f" where {' and '.join(terms)}" if terms else "")


def describe_wait(engine: Engine, session: Session, names: Mapping[Connection, str]) -> str:
    """Return a sentence without its subject, such as "waits for the lock on jobs(id=1), which w1 holds"."""
    holders = (other for other in engine.sessions if other.connection in session.waits_for)
    reasons = (_explain_wait(engine, session, holder, names[holder.connection]) for holder in holders)
    return f"waits for {', and for '.join(reasons)}"


def _explain_wait(engine: Engine, session: Session, holder: Session, name: str) -> str:
    """`name` is that of the holder."""
    if request := find_request(session):
        verb = "holds" if conflicts(request.lock, list_held_locks(holder)) else "has requested first"
        return f"the lock on {format_key(request.lock.key)}, which {name} {verb}"
    if isinstance(session, InnoDbSession) and isinstance(holder, InnoDbSession):
        return _explain_innodb_wait(session, holder, name)
    assert isinstance(session, PostgresSession)
    key = next(_find_postgres_keys(engine, session, holder), None)
    lock = "a lock" if key is None else f"the lock on {format_key(key)}"
    return f"{lock}, which {name} holds"


def _explain_innodb_wait(session: InnoDbSession, holder: InnoDbSession, name: str) -> str:
    if request := session.request:
        if conflicts(request, holder.locks | holder.possible_locks):
            return f"the lock on {format_key(request.key)}, which {name} holds"
        if holder.request and conflicts(request, frozenset([holder.request])):
            return f"the lock on {format_key(request.key)}, which {name} has requested first"
    assert session.statement is not None
    table = session.statement.table
    gaps = [gap for gap in holder.list_gaps() if gap.table == table] or holder.list_gaps()
    if len(gaps) == 1:
        return f"{_format_gap(gaps[0])}, which {name} holds"
    tables = " or ".join(dict.fromkeys(gap.table for gap in gaps)) or table
    return f"a gap lock in {tables}, which {name} holds"


def _find_postgres_keys(engine: Engine, session: PostgresSession, holder: Session) -> Iterator[Key]:
    """Yield what the holder has locked, in the order in which the statement requests it."""
    assert session.statement is not None
    statement, table = session.statement, session.statement.table
    locked_rows = {lock.key for lock in holder.locks if lock.mode != WRITTEN}

    def list_entries(row: Row | None) -> list[Key]:
        return [get_key(table, row), *engine.list_entries(table, row)] if row else []

    def list_written(row: Row | None) -> list[Key]:
        return [entry for entry in list_entries(row) if Lock(entry, WRITTEN) in holder.locks]

    yield from (key for key in session.targets[:1] if key in locked_rows)
    old = None
    if statement.verb == "INSERT":
        new = Row(statement.values)
        if statement.changes is not None:
            yield from (entry for entry in list_written(new) if entry.names == session.arbiter)
            targets = (entry for entry in list_entries(new) if entry.names == session.arbiter)
            old = next((engine.find_row(session, entry) for entry in targets), None)
        if old is None:
            yield from list_written(new)
    elif statement.verb == "UPDATE" and session.targets:
        old = engine.read_latest(session, session.targets[0])
    if old is not None:
        yield from {get_key(table, old)} & locked_rows
        yield from list_written(change_row(statement, old))
