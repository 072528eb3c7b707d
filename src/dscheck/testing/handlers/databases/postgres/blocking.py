"""Finds out from the server which backends are blocked, and which are in a deadlock."""

import json
from collections.abc import Mapping, Sequence
from typing import Final

from dscheck.testing.handlers.databases.postgres.server import Server

Blockers = Mapping[int, Sequence[int]]
"""For each process id, the processes that it waits for."""

_SELECT_AWAITED_OBJECTS: Final = """
    SELECT json_build_array(
        pid, (locktype, relation, page, tuple, virtualxid, transactionid, classid, objid, objsubid)::text
    ) FROM pg_locks WHERE NOT granted"""


def find_blockers(server: Server) -> Blockers | None:
    """Return what each busy backend waits for, or None while any is running, and so may release a lock."""
    pids = [backend.pid for backend in server.active if not backend.is_paused and not backend.wait(0)]
    queries = [f"SELECT to_json(pg_blocking_pids({p}) || pg_safe_snapshot_blocking_pids({p}))" for p in pids]
    rows = server.admin.query(*queries)
    # The rows are from different moments, so several of them count only if they stay the same.
    if "[]" in rows or (len(rows) > 1 and rows != server.admin.query(*queries)):
        return None
    return dict(zip(pids, map(json.loads, rows), strict=True))


def is_sleeping(server: Server, pid: int) -> bool:
    return server.admin.query(f"SELECT wait_event FROM pg_stat_get_activity({pid})") == ["PgSleep"]


def is_in_cycle(pid: int, blockers: Blockers) -> bool:
    reached, frontier = set[int](), {pid}
    while frontier:
        frontier = {blocker for waiter in frontier for blocker in blockers.get(waiter, ())} - reached
        reached |= frontier
    return pid in reached


def find_holders(server: Server, blockers: Blockers) -> Blockers:
    """Leave out the blockers that are in the same queue. The server can end such a cycle by reordering it."""
    awaited = dict(map(json.loads, server.admin.query(_SELECT_AWAITED_OBJECTS)))
    return {
        pid: [blocker for blocker in blockers[pid] if awaited.get(blocker) != awaited[pid]]
        for pid in blockers
        if pid in awaited
    }


def waits_for_snapshot(server: Server, blockers: Blockers) -> bool:
    """Return whether a cycle has a wait for a safe snapshot. The server never detects such a deadlock."""
    members = [pid for pid in blockers if is_in_cycle(pid, blockers)]
    return "t" in server.admin.query(
        *(f"SELECT pg_safe_snapshot_blocking_pids({p}) <> '{{}}'" for p in members)
    )
