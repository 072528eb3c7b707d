"""TiKV's distributed transactions, with optimistic and pessimistic clients.

Ported from github.com/pingcap/tla-plus, commit 8ae629ddf9f5ad8efc763bff93e3e43ce0a3585d,
file DistributedTransaction/DistributedTransaction.tla (Apache License 2.0).

Requests and final responses stay in their sets forever. Any other response is either lost or handled by its
client in the step that produces it.

One branch is left out. The original retries a commit whose timestamp has expired only in the stage
"commiting", a misspelling that no client is ever in, so that retry never happens.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Literal, NamedTuple, TypeVar

from dscheck import Model, Node, action, always, choose, each, param, require, var

NO_TS = 0

LockType = Literal["lock_key", "prewrite_optimistic", "prewrite_pessimistic"]
Outcome = Literal["committed", "commit_aborted", "lock_key_aborted", "prewrite_aborted"]
Stage = Literal["init", "reading", "locking", "prewriting", "committing"]


@dataclass(frozen=True)
class Lock:
    start_ts: int
    primary: Key
    type: LockType
    min_commit_ts: int = NO_TS


@dataclass(frozen=True)
class Write:
    ts: int
    start_ts: int
    type: Literal["commit", "rollback"]
    protected: bool = False


class Key(Node):
    data: set[int] = var(set())
    lock: Lock | None = var(None)
    writes: set[Write] = var(set())

    def is_locked_by(self, start_ts: int) -> bool:
        return self.lock is not None and self.lock.start_ts == start_ts

    def is_committed(self, start_ts: int) -> bool:
        return any(w.start_ts == start_ts and w.type == "commit" for w in self.writes)

    def is_rolled_back(self, start_ts: int) -> bool:
        return any(w.start_ts == start_ts and w.type == "rollback" for w in self.writes)

    def readable_ts(self, read_ts: int) -> int:
        return max((w.ts for w in self.writes if w.type == "commit" and w.ts <= read_ts), default=NO_TS)

    def commit(self, start_ts: int, commit_ts: int) -> None:
        self.lock = None
        self.writes.add(Write(commit_ts, start_ts, "commit"))

    def roll_back(self, start_ts: int) -> None:
        protected = False
        if self.lock is not None and self.lock.start_ts == start_ts:
            protected = self.lock.primary is self and self.lock.type != "prewrite_optimistic"
            self.lock = None
        self.data.discard(start_ts)
        if not any(w.ts == start_ts for w in self.writes):
            self.writes -= {
                w for w in self.writes if w.type == "rollback" and not w.protected and w.ts < start_ts
            }
            self.writes.add(Write(start_ts, start_ts, "rollback", protected))


class Client(Node):
    stage: Stage = var("init")
    start_ts: int = var(NO_TS)
    commit_ts: int = var(NO_TS)
    for_update_ts: int = var(NO_TS)
    reading: set[Key] = var(set())
    locking: set[Key] = var(set())
    prewriting: set[Key] = var(set())
    read: dict[Key, int | None] = var(each(None))  # the timestamp of the value, once it has been read


class Optimist(Client):
    pass


class Pessimist(Client):
    pass


@dataclass(frozen=True)
class Request:
    start_ts: int
    primary: Key


@dataclass(frozen=True)
class LockKey(Request):
    key: Key
    for_update_ts: int


@dataclass(frozen=True)
class ReadOptimistic(Request):
    key: Key


@dataclass(frozen=True)
class PrewriteOptimistic(Request):
    key: Key


@dataclass(frozen=True)
class PrewritePessimistic(Request):
    key: Key


@dataclass(frozen=True)
class Commit(Request):
    commit_ts: int


@dataclass(frozen=True)
class ResolveRolledBack(Request):
    pass


@dataclass(frozen=True)
class ResolveCommitted(Request):
    commit_ts: int


@dataclass(frozen=True)
class CheckTxnStatus(Request):
    caller_start_ts: int
    resolving_pessimistic_lock: bool


class Response(NamedTuple):
    start_ts: int
    type: Outcome


R = TypeVar("R", bound=Request)


class DistributedTransaction(Model):
    """A client is given by the digits of its keys, with the primary first: "12,1" is two clients.

    Each client writes its keys, and an optimistic one reads them before.
    """

    pessimistic: str = param("12,1")
    optimistic: str = param("21")

    req_msgs: set[Request] = var(set())
    resp_msgs: set[Response] = var(set())
    next_ts: int = var(1)

    def setup(self) -> None:
        pessimistic, optimistic = self.pessimistic.split(","), self.optimistic.split(",")
        keys = self.make(Key, int(max("".join(pessimistic + optimistic))), "k")
        clients = [*self.make(Pessimist, len(pessimistic), "p"), *self.make(Optimist, len(optimistic), "o")]
        self.keys_of = {
            c: [keys[int(digit) - 1] for digit in digits]
            for c, digits in zip(clients, pessimistic + optimistic, strict=True)
        }
        self.primary = {c: self.keys_of[c][0] for c in clients}

    def take_ts(self) -> int:
        self.next_ts += 1
        return self.next_ts - 1

    def requests(self, kind: type[R]) -> list[R]:
        return [m for m in self.req_msgs if isinstance(m, kind)]

    # What clients start.

    @action
    def client_read_optimistic(self, c: Optimist) -> None:
        require(c.stage == "init")
        c.stage = "reading"
        c.start_ts = self.take_ts()
        c.reading = set(self.keys_of[c])
        self.req_msgs |= {ReadOptimistic(c.start_ts, self.primary[c], k) for k in self.keys_of[c]}

    @action
    def client_lock_key(self, c: Pessimist) -> None:
        require(c.stage == "init")
        c.stage = "locking"
        c.start_ts = c.for_update_ts = self.take_ts()
        c.locking = set(self.keys_of[c])
        self.req_msgs |= {LockKey(c.start_ts, self.primary[c], k, c.for_update_ts) for k in self.keys_of[c]}

    @action
    def client_prewrite_optimistic(self, c: Optimist) -> None:
        require(c.stage == "reading" and not c.reading)
        c.stage = "prewriting"
        c.prewriting = set(self.keys_of[c])
        self.req_msgs |= {PrewriteOptimistic(c.start_ts, self.primary[c], k) for k in self.keys_of[c]}

    @action
    def client_prewrite_pessimistic(self, c: Pessimist) -> None:
        require(c.stage == "locking" and not c.locking)
        c.stage = "prewriting"
        c.prewriting = set(self.keys_of[c])
        self.req_msgs |= {PrewritePessimistic(c.start_ts, self.primary[c], k) for k in self.keys_of[c]}

    @action
    def client_commit(self, c: Client) -> None:
        require(c.stage == "prewriting" and not c.prewriting)
        c.stage = "committing"
        c.commit_ts = self.take_ts()
        self.req_msgs.add(Commit(c.start_ts, self.primary[c], c.commit_ts))

    # How clients take the responses that are not stored.

    def recipient(self, start_ts: int, stage: Stage) -> Client | None:
        """The client that gets a response, or None if the response is lost."""
        return choose([None, *(c for c in self.all(Client) if c.start_ts == start_ts and c.stage == stage)])

    def read_succeeded(self, start_ts: int, k: Key) -> None:
        if c := self.recipient(start_ts, "reading"):
            require(k in c.reading)
            c.reading.remove(k)
            c.read[k] = k.readable_ts(start_ts)

    def key_is_locked(self, start_ts: int, k: Key, lock: Lock) -> None:
        if c := self.recipient(start_ts, "locking"):
            require(k in c.locking)
            self.req_msgs.add(CheckTxnStatus(lock.start_ts, lock.primary, NO_TS, lock.type == "lock_key"))

    def lock_succeeded(self, m: LockKey) -> None:
        if c := self.recipient(m.start_ts, "locking"):
            require(c.for_update_ts == m.for_update_ts and m.key in c.locking)
            c.locking.remove(m.key)
            c.read[m.key] = m.key.readable_ts(m.for_update_ts)

    def write_conflict(self, start_ts: int, k: Key, latest_commit_ts: int) -> None:
        if c := self.recipient(start_ts, "locking"):
            require(k in c.locking and latest_commit_ts > c.for_update_ts)
            c.for_update_ts = self.take_ts()
            self.req_msgs.add(LockKey(c.start_ts, self.primary[c], k, c.for_update_ts))

    def prewritten(self, start_ts: int, k: Key) -> None:
        if c := self.recipient(start_ts, "prewriting"):
            require(k in c.prewriting)
            c.prewriting.remove(k)

    # The server.

    @action
    def server_read_key(self) -> None:
        m = choose(self.requests(ReadOptimistic))
        require(any(c.start_ts == m.start_ts for c in self.all(Client)))
        lock = m.key.lock
        if lock is None or lock.type == "lock_key" or lock.start_ts == m.start_ts:
            self.read_succeeded(m.start_ts, m.key)
        else:
            self.key_is_locked(m.start_ts, m.key, lock)

    @action
    def server_lock_key(self) -> None:
        m = choose(self.requests(LockKey))
        k = m.key
        if k.is_locked_by(m.start_ts):
            self.lock_succeeded(m)
        elif k.lock is not None:
            self.key_is_locked(m.start_ts, k, k.lock)
        elif k.is_rolled_back(m.start_ts):
            self.resp_msgs.add(Response(m.start_ts, "lock_key_aborted"))
        else:
            latest_commit_ts = max((w.ts for w in k.writes if w.type == "commit"), default=NO_TS)
            if latest_commit_ts <= m.for_update_ts:
                k.lock = Lock(m.start_ts, m.primary, "lock_key")
                self.lock_succeeded(m)
            else:
                require(not k.is_committed(m.start_ts))
                self.write_conflict(m.start_ts, k, latest_commit_ts)

    @action
    def server_prewrite_optimistic(self) -> None:
        m = choose(self.requests(PrewriteOptimistic))
        k = m.key
        if k.is_locked_by(m.start_ts):
            self.prewritten(m.start_ts, k)
        elif k.lock is not None:
            self.key_is_locked(m.start_ts, k, k.lock)
        elif k.is_committed(m.start_ts):
            return
        elif k.is_rolled_back(m.start_ts) or any(w.ts >= m.start_ts for w in k.writes):
            self.resp_msgs.add(Response(m.start_ts, "prewrite_aborted"))
        else:
            k.lock = Lock(m.start_ts, m.primary, "prewrite_optimistic")
            k.data.add(m.start_ts)
            self.prewritten(m.start_ts, k)

    @action
    def server_prewrite_pessimistic(self) -> None:
        m = choose(self.requests(PrewritePessimistic))
        k = m.key
        if k.lock is None:
            may_write = not any(w.ts >= m.start_ts for w in k.writes)
        else:
            may_write = k.lock.start_ts == m.start_ts and k.lock.type == "lock_key"
        if may_write:
            k.lock = Lock(m.start_ts, m.primary, "prewrite_pessimistic")
            k.data.add(m.start_ts)
            self.prewritten(m.start_ts, k)
        else:
            self.resp_msgs.add(Response(m.start_ts, "prewrite_aborted"))

    @action
    def server_commit(self) -> None:
        m = choose(self.requests(Commit))
        lock = m.primary.lock
        if m.primary.is_committed(m.start_ts):
            self.resp_msgs.add(Response(m.start_ts, "committed"))
        elif lock is None or lock.start_ts != m.start_ts or lock.type == "lock_key":
            self.resp_msgs.add(Response(m.start_ts, "commit_aborted"))
        elif m.commit_ts >= lock.min_commit_ts:
            m.primary.commit(m.start_ts, m.commit_ts)
            self.resp_msgs.add(Response(m.start_ts, "committed"))

    @action
    def server_check_txn_status(self) -> None:
        m = choose(self.requests(CheckTxnStatus))
        pk, lock = m.primary, m.primary.lock
        if lock is not None and lock.start_ts == m.start_ts:
            has_expired = choose((True, False))
            if not has_expired:
                require(lock.min_commit_ts <= m.caller_start_ts)
                lock.primary.lock = replace(lock, min_commit_ts=m.caller_start_ts + 1)
            elif lock.type == "lock_key" and m.resolving_pessimistic_lock:
                lock.primary.lock = None
            else:
                lock.primary.roll_back(m.start_ts)
                self.req_msgs.add(ResolveRolledBack(m.start_ts, lock.primary))
        elif pk.is_committed(m.start_ts):
            self.req_msgs |= {
                ResolveCommitted(m.start_ts, pk, w.ts)
                for w in pk.writes
                if w.start_ts == m.start_ts and w.type == "commit"
            }
        elif not m.resolving_pessimistic_lock:
            pk.roll_back(m.start_ts)
            self.req_msgs.add(ResolveRolledBack(m.start_ts, pk))

    @action
    def server_resolve_committed(self, k: Key) -> None:
        m = choose(self.requests(ResolveCommitted))
        require(k.lock is not None and k.lock.primary is m.primary and k.lock.start_ts == m.start_ts)
        k.commit(m.start_ts, m.commit_ts)

    @action
    def server_resolve_rolled_back(self, k: Key) -> None:
        m = choose(self.requests(ResolveRolledBack))
        require(k.lock is not None and k.lock.primary is m.primary and k.lock.start_ts == m.start_ts)
        k.roll_back(m.start_ts)

    # Invariants.

    @always
    def type_ok(self) -> bool:
        """What the annotations do not say: timestamps are positive, and two sets of keys are disjoint."""
        return (
            self.next_ts > NO_TS
            and all(m.start_ts > NO_TS for m in self.req_msgs)
            and all(r.start_ts > NO_TS for r in self.resp_msgs)
            and all(ts > NO_TS for k in self.all(Key) for ts in k.data)
            and all(k.lock is None or k.lock.start_ts > NO_TS for k in self.all(Key))
            and all(w.ts > NO_TS and w.start_ts > NO_TS for k in self.all(Key) for w in k.writes)
            and all(not c.locking & c.prewriting for c in self.all(Client))
        )

    @always
    def unique_commit_or_abort(self) -> bool:
        return all(
            a.start_ts != b.start_ts
            for a in self.resp_msgs
            for b in self.resp_msgs
            if a.type == "committed" and b.type == "commit_aborted"
        )

    @always
    def commit_consistency(self) -> bool:
        return all(
            any(
                c.start_ts == r.start_ts
                and self.primary[c].is_committed(r.start_ts)
                and all(k.is_locked_by(r.start_ts) != k.is_committed(r.start_ts) for k in self.keys_of[c])
                for c in self.all(Client)
            )
            for r in self.resp_msgs
            if r.type == "committed"
        )

    @always
    def abort_consistency(self, c: Client) -> bool:
        return not any(
            self.primary[c].is_committed(r.start_ts)
            for r in self.resp_msgs
            if r.type == "commit_aborted" and r.start_ts == c.start_ts
        )

    @always
    def write_consistency(self, k: Key) -> bool:
        return all(
            w.ts > w.start_ts and w.start_ts in k.data if w.type == "commit" else w.ts == w.start_ts
            for w in k.writes
        )

    @always
    def unique_lock_or_write(self, k: Key) -> bool:
        return not any(k.is_locked_by(w.start_ts) for w in k.writes)

    @always
    def unique_write(self, k: Key) -> bool:
        return all(a == b for a in k.writes for b in k.writes if a.start_ts == b.start_ts)

    @always
    def optimistic_read_snapshot_isolation(self, c: Optimist) -> bool:
        return all(c.read[k] in (None, k.readable_ts(c.start_ts)) for k in self.keys_of[c])

    @always
    def pessimistic_read_snapshot_isolation(self, c: Pessimist) -> bool:
        if Response(c.start_ts, "committed") not in self.resp_msgs:
            return True
        return all(c.read[k] in (None, k.readable_ts(c.for_update_ts)) for k in self.keys_of[c])

    @always
    def msg_ts_consistency(self) -> bool:
        return (
            all(m.start_ts <= self.next_ts for m in self.req_msgs)
            and all(
                m.commit_ts <= self.next_ts for m in self.req_msgs if isinstance(m, Commit | ResolveCommitted)
            )
            and all(r.start_ts <= self.next_ts for r in self.resp_msgs)
        )
