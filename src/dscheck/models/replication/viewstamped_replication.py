"""Viewstamped Replication: a replicated log with view changes and diskless recovery.

There are 2f + 1 replicas, of which f may be down. Time is divided into numbered views, and the replicas take
turns as their primary (Liskov and Cowling, "Viewstamped Replication Revisited", 2012, section 4).

Normal operation. The primary replicates its log, and an operation is committed when a majority has it.

View change. Replicas that time out announce the next view with StartViewChange, and then send their logs to
its primary with DoViewChange. Of the logs of a majority, it adopts the longest from the latest view.

Recovery. A crashed replica loses its log. It takes no part until a majority, including the latest primary,
has answered its Recovery message.

The paper keeps nothing on disk (section 8.2). Then successive crashes can erase every trace of a view change,
and lose a committed operation (Michael et al., "Recovering Shared Objects Without Stable Storage", 2017,
section 6). So here the view-number is durable, as in the original protocol.

A primary always sends its whole log. Messages are delayed, duplicated or lost. If a majority is down at once,
no replica can recover. Left out: the client table, the commit-number at backups, state transfer and
reconfiguration.

In the paper, a DoViewChange of a later view also starts a view change. Here it waits until the new primary
has entered that view, which the sender's StartViewChange can always cause. So only a variant that drops or
ignores that message needs the paper's rule.

A sent message stays in the network, so a replica counts a quorum's messages there instead of storing them.
"""

from collections.abc import Iterable
from itertools import combinations
from typing import ClassVar, Literal, TypeVar

from dscheck import (
    Count,
    Message,
    Model,
    Node,
    action,
    always,
    before,
    bound,
    budget,
    choose,
    durable,
    every_step,
    mutant,
    param,
    receive,
    require,
    sometimes,
    var,
    volatile,
)

Log = tuple[int, ...]
"""Each operation is represented by the view in which it was requested."""


class Prepare(Message):
    """The primary's log, after a new request. It also stands for StartView."""

    view: int
    log: Log


class PrepareOk(Message):
    """A backup's acknowledgement. `length` is that of its log: the op-number."""

    view: int
    length: int


class StartViewChange(Message):
    view: int


class DoViewChange(Message):
    """A replica's log, sent to the primary of the new view."""

    view: int
    last: int
    """The latest view in which its status was normal."""
    log: Log


class Recovery(Message):
    """A request for the current state, with a fresh nonce."""

    nonce: int


class RecoveryResponse(Message):
    nonce: int
    view: int
    log: Log
    """Empty unless the sender is the primary."""


class Replica(Node):
    view: int = durable(0)
    nonce: int = durable(0)
    """The number of its recoveries. A clock would do as well."""

    status: Literal["normal", "view change", "crashed", "recovering"] = volatile("crashed")
    last: int = volatile(0)
    """The latest view in which its status was normal."""
    log: Log = volatile(())


Answer = TypeVar("Answer", bound=Message)


class ViewstampedReplication(Model):
    """Viewstamped Replication (VR): a committed operation survives view changes and recoveries."""

    pinned: ClassVar = (
        Count({"crashes": 0}, 706, 2_741),
        Count({}, 34_432, 135_953),
    )
    network = "persistent"
    replicas: int = param(3, "replicas", least=3)
    views: int = param(1, "view changes", least=1)
    requests: int = param(1, "longest log", least=1)
    crashes: int = budget("crash", 1)

    replica: ClassVar[type[Replica]] = Replica

    committed: Log = var(())
    """History: the longest committed log."""
    told_in: int = var(0)
    """History: the view in which `committed` last grew."""

    def setup(self) -> None:
        for r in self.make(self.replica, self.replicas, "r"):
            r.status = "normal"

    def primary(self, view: int) -> Replica:
        return self.all(Replica)[view % self.replicas]

    def takes_part(self, r: Replica) -> bool:
        """A replica takes no part in the protocol until it has recovered."""
        return r.status in ("normal", "view change")

    # -- normal operation

    @action
    def take_request(self, r: Replica) -> None:
        require(r.status == "normal" and r is self.primary(r.view) and len(r.log) < self.requests)
        r.log += (r.view,)
        r.broadcast(Prepare(view=r.view, log=r.log))

    @receive
    def on_prepare(self, r: Replica, m: Prepare) -> None:
        require(self.takes_part(r) and m.view >= r.view)
        # The message starts a new view, or extends the log of the current one.
        require(m.view > r.last or len(m.log) > len(r.log))
        self.become_normal(r, m.view, m.log)
        r.reply(m, PrepareOk(view=m.view, length=len(m.log)))

    def become_normal(self, r: Replica, view: int, log: Log) -> None:
        r.status, r.view, r.last, r.log = "normal", view, view, log

    @receive
    def on_prepare_ok(self, r: Replica, m: PrepareOk) -> None:
        """Commit after f PrepareOk messages: with the primary, that is a majority."""
        require(r.status == "normal" and m.view == r.view and m.length > len(self.committed))
        require(len(self.in_flight(PrepareOk, dst=r, view=m.view, length=m.length)) >= self.replicas // 2)
        self.committed, self.told_in = r.log[: m.length], m.view

    # -- view change

    @action
    def start_view_change(self, r: Replica) -> None:
        """Time out on the primary."""
        require(self.takes_part(r) and r.view < self.views)
        self.enter_view_change(r, r.view + 1)

    def enter_view_change(self, r: Replica, view: int) -> None:
        r.status, r.view = "view change", view
        r.broadcast(StartViewChange(view=view))

    @receive
    def on_start_view_change(self, r: Replica, m: StartViewChange) -> None:
        """Send DoViewChange after f StartViewChange messages from other replicas."""
        require(self.takes_part(r) and m.view >= r.view)
        if m.view > r.view:
            self.enter_view_change(r, m.view)
        require(r.status == "view change")
        if len(self.in_flight(StartViewChange, dst=r, view=m.view)) >= self.replicas // 2:
            r.send(self.primary(m.view), DoViewChange(view=m.view, last=r.last, log=r.log))

    @receive
    def on_do_view_change(self, r: Replica, m: DoViewChange) -> None:
        """Start the view after f + 1 DoViewChange messages, with the best of their logs."""
        require(r.status == "view change" and r.view == m.view)
        told = self.choose_quorum(self.in_flight(DoViewChange, dst=r, view=m.view))
        require(m in told)
        self.become_normal(r, m.view, max(told, key=self.log_rank).log)
        r.broadcast(Prepare(view=r.view, log=r.log))

    def log_rank(self, m: DoViewChange) -> tuple[int, ...]:
        """Rank logs by their latest normal view, and then by length."""
        return m.last, len(m.log)

    def choose_quorum(self, answers: Iterable[Answer]) -> tuple[Answer, ...]:
        """Choose a quorum: messages from f + 1 different replicas."""
        some = choose(combinations(answers, self.replicas // 2 + 1))
        require(self.is_majority({m.src for m in some}, Replica))
        return some

    # -- recovery

    @action
    def recover(self, r: Replica) -> None:
        require(r.status == "crashed")
        r.status, r.nonce = "recovering", self.next_nonce(r)
        r.broadcast(Recovery(nonce=r.nonce))

    def next_nonce(self, r: Replica) -> int:
        return r.nonce + 1

    @receive
    def on_recovery(self, r: Replica, m: Recovery) -> None:
        require(self.may_answer(r))
        log = r.log if r is self.primary(r.view) else ()
        r.reply(m, RecoveryResponse(nonce=m.nonce, view=r.view, log=log))

    def may_answer(self, r: Replica) -> bool:
        return r.status == "normal"

    @receive
    def on_recovery_response(self, r: Replica, m: RecoveryResponse) -> None:
        """Adopt the log of the latest view's primary, unless that view is older than the durable one."""
        require(r.status == "recovering" and m.nonce == r.nonce and m.view >= r.view)
        told = self.choose_quorum(self.in_flight(RecoveryResponse, dst=r, nonce=r.nonce))
        require(m in told and m.view == max(each.view for each in told) and m.src is self.primary(m.view))
        self.become_normal(r, m.view, m.log)

    # -- properties

    @always
    def nothing_lost(self, r: Replica) -> bool:
        """The committed log is a prefix of its primary's log, and of every log in a later view."""
        is_due = r.view > self.told_in or (r.view == self.told_in and r is self.primary(r.view))
        return r.status != "normal" or not is_due or r.log[: len(self.committed)] == self.committed

    @sometimes
    def commit_survives_view_change(self, r: Replica) -> bool:
        """A committed operation is carried into a later view."""
        return r.view > self.told_in and r.status == "normal" and r.log == self.committed != ()

    @always
    def normal_in_its_view(self, r: Replica) -> bool:
        """A replica's latest normal view is its current one, while its status is normal."""
        return r.status != "normal" or r.last == r.view

    @every_step
    def append_only(self, r: Replica) -> bool:
        """Within a view, a replica never drops an operation that it may have acknowledged."""
        if r.status != "normal" or before(lambda: (r.status, r.view)) != ("normal", r.view):
            return True
        log = before(lambda: r.log)
        return r.log[: len(log)] == log

    @sometimes
    def commits_without_a_replica(self, r: Replica) -> bool:
        """The others change the view and commit, while this replica takes no part."""
        return self.told_in > 0 and r.view == 0 and r.status == "normal"

    @sometimes
    def follows_a_new_view(self, r: Replica) -> bool:
        """A backup receives StartView before there is any request."""
        return r.status == "normal" and r.view > 0 and r is not self.primary(r.view) and not r.log

    @sometimes
    def recovers(self, r: Replica) -> bool:
        """A replica recovers in the first view, if crashes are allowed."""
        return (r.nonce > 0 and r.status == "normal" and r.view == 0) or self.params["crashes"] == 0


# -- deliberately wrong variants: each must be caught by the property that it names


class ForgetfulReplica(Replica):
    """A replica whose view-number is volatile."""

    view: int = volatile(0)


@mutant(of=ViewstampedReplication, breaks="nothing_lost", steps=17, params={"crashes": 2})
class VolatileViewNumber(ViewstampedReplication):
    """The view-number is not durable, as in the paper of 2012.

    Two replicas in turn start a view change, crash, and recover into the old view, while their view-change
    messages are still in flight.
    """

    replica = ForgetfulReplica

    @bound
    def majority_is_up(self) -> bool:
        """At most f replicas are down at once, as the protocol assumes."""
        return self.is_majority([r for r in self.all(Replica) if self.takes_part(r)], Replica)


@mutant(of=ViewstampedReplication, breaks="nothing_lost", steps=15, params={"crashes": 2})
class ReusesNonce(ViewstampedReplication):
    """The nonce is reused, so a second recovery accepts the responses to the first."""

    def next_nonce(self, r: Replica) -> int:
        return 1


@mutant(of=ViewstampedReplication, breaks="nothing_lost", steps=8)
class JoinsBeforeRecovery(ViewstampedReplication):
    """A replica joins a view change before it has recovered, with an empty log: TAPIR's issue 15."""

    def takes_part(self, r: Replica) -> bool:
        return True


@mutant(of=ViewstampedReplication, breaks="nothing_lost", steps=9)
class RepliesWhileNotNormal(ViewstampedReplication):
    """A replica answers a Recovery while its own status is not normal, with a log that may be stale."""

    def may_answer(self, r: Replica) -> bool:
        return True


@mutant(of=ViewstampedReplication, breaks="nothing_lost", steps=12, params={"views": 2, "crashes": 0})
class LongestLogWins(ViewstampedReplication):
    """The new primary picks the longest log, whatever its view.

    So a request that only the primary of view 0 has can replace one that is committed in view 1.
    """

    def log_rank(self, m: DoViewChange) -> tuple[int, ...]:
        return (len(m.log),)
