"""The outbox: an order and the message about it are written together, and relays send the messages on."""

from __future__ import annotations

from dscheck.recording.systems.system import Session
from dscheck.recording.workloads.queue import Queue


class Outbox(Queue):
    """Relays look for what was not sent, and mark it: two who find the same send it twice."""

    needs = "SQL"
    tables = (
        "CREATE TABLE @.orders (id INTEGER PRIMARY KEY)",
        "CREATE TABLE @.outbox (id INTEGER PRIMARY KEY, sent INTEGER NOT NULL)",
        "CREATE INDEX unsent ON @.outbox (sent, id)",
    )

    def put(self, session: Session, job: int) -> None:
        session.run_qualified("INSERT INTO @.orders VALUES (?)", job)
        session.run_qualified("INSERT INTO @.outbox VALUES (?, 0)", job)

    def take(self, session: Session) -> int | None:
        found = session.run_qualified("SELECT id FROM @.outbox WHERE sent = 0 ORDER BY id LIMIT 1")
        for (message,) in found:
            session.run_qualified("UPDATE @.outbox SET sent = 1 WHERE id = ?", message)
        return found[0][0] if found else None
