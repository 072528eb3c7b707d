"""Advisory locks: PostgreSQL's `pg_advisory_lock` and its variants, and MariaDB's `GET_LOCK`.

A transaction's advisory locks are in `Session.locks`, with its row locks. A connection's are counted in
`Session.connection_locks`, and keep its session alive between transactions.

A request waits for the holders of conflicting locks. If there are none, it queues behind the conflicting
requests that wait, so that shared locks cannot starve an exclusive one. If a cycle of waits passes through
such a queue, PostgreSQL reorders the queue instead of aborting a transaction.
"""

from collections import Counter
from typing import Any

from dscheck.services.sql_engine import (
    WAITING,
    Blocked,
    Connection,
    Engine,
    Lock,
    LockRequest,
    Session,
    Statement,
    Topic,
    conflicts,
)


def find_request(session: Session) -> LockRequest | None:
    """Return the request for an advisory lock that a session is making."""
    return session.statement.request if session.statement else None


def list_held_locks(session: Session) -> frozenset[Lock]:
    return session.locks | {lock for lock, _ in session.connection_locks}


class AdvisoryEngine(Engine):
    _moved_ahead: frozenset[Connection] = frozenset()
    """The sessions that may pass the queue in this step."""

    def list_topics(self, session: Any) -> set[Topic]:
        locks = [lock for lock, _ in session.connection_locks]
        if request := find_request(session):
            locks.append(request.lock)
        return super().list_topics(session) | {self.get_topic(lock.key) for lock in locks}

    def perform(self, session: Any, statement: Statement) -> Any:
        if statement.request is None:
            return super().perform(session, statement)
        if statement.verb == "ADVISORY UNLOCK":
            return self._release(session, statement.request.lock)
        return self._acquire(session, statement.request)

    def _acquire(self, session: Session, request: LockRequest) -> bool | None:
        if blockers := self._list_blockers(session, request):
            if request.is_attempt:
                return False
            raise Blocked(blockers)
        if request.is_of_connection:
            _change_count(session, request.lock, 1)
        else:
            session.locks |= {request.lock}
        for waiter in self._list_waiters(session, request.lock):
            waiter.waits_for |= {session.connection}
        return True if request.is_attempt else None

    def _list_blockers(self, session: Session, request: LockRequest) -> list[Session]:
        if request.lock in list_held_locks(session):
            return []
        holders = self._list_advisory_holders(session, request.lock)
        if holders or session.connection in self._moved_ahead:
            return holders
        waiters = self._list_waiters(session, request.lock)
        ahead = [waiter for waiter in waiters if session.connection not in waiter.waits_for]
        if request.is_attempt and waiters and not ahead:  # PostgreSQL 17 has changed this
            options = ("the attempt passes its own waiters", "the attempt fails behind its own waiters")
            return waiters if self.choose(options) == options[1] else []
        return ahead

    def _list_advisory_holders(self, session: Session, lock: Lock) -> list[Session]:
        others = self.list_others(session, self.get_topic(lock.key))
        return [other for other in others if conflicts(lock, list_held_locks(other))]

    def _list_waiters(self, session: Session, lock: Lock) -> list[Session]:
        """Return the other sessions that wait for a conflicting lock."""
        return [
            other
            for other in self.list_others(session, self.get_topic(lock.key))
            if other.waits_for and (request := find_request(other))
            if conflicts(lock, frozenset([request.lock]))
        ]

    def _release(self, session: Session, lock: Lock) -> bool:
        if lock not in dict(session.connection_locks):
            return False
        _change_count(session, lock, -1)
        if lock not in list_held_locks(session):
            self._wake_requests(session)
        return True

    def wake_waiters(self, session: Session) -> None:
        self._wake_requests(session)
        super().wake_waiters(session)

    def _wake_requests(self, session: Session) -> None:
        """They find their holders again, since the session may keep some of its locks."""
        for waiter in self.list_waiting_for(session):
            if find_request(waiter):
                waiter.waits_for = frozenset()

    def break_deadlock(self) -> None:
        queued = [
            session
            for session in self.list_sessions(WAITING)
            if (request := find_request(session)) and self.waits_for_itself(session)
            if not self._list_advisory_holders(session, request.lock)
        ]
        if not queued:
            super().break_deadlock()
            return
        session = self.pick(queued, "moves ahead in the queue")
        session.waits_for = frozenset()
        self._moved_ahead |= {session.connection}


def _change_count(session: Session, lock: Lock, change: int) -> None:
    counts = Counter(dict(session.connection_locks))
    counts[lock] += change
    session.connection_locks = frozenset((+counts).items())
