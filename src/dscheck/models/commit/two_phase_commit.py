"""Two-phase commit (2PC): a transaction manager commits only if all resource managers have prepared.

Each resource manager (RM) either aborts, or prepares: it promises that it can commit, and sends Prepared. The
transaction manager (TM) sends Commit once it has every Prepared, and may send Abort at any time before. The
file has three models: the specification `TransactionCommit`, the base class `CommitProtocol` with the
properties, and `TwoPhaseCommit` itself.

After Gray and Lamport, "Consensus on Transaction Commit" (2006). With N resource managers there are 6^N + 4^N
+ 2^N states. As in the paper's specification, the request to prepare, crashes and liveness are left out. For
blocking and recovery, see `three_phase_commit` and `xa_recovery`.
"""

from typing import ClassVar, Literal

from dscheck import (
    Count,
    Message,
    Model,
    Node,
    action,
    always,
    lemma,
    mutant,
    param,
    receive,
    refines,
    require,
    sometimes,
    var,
)

Fate = Literal["working", "prepared", "committed", "aborted"]


class Prepared(Message): ...


class Commit(Message): ...


class Abort(Message): ...


class Participant(Node):
    """A resource manager of the specification."""


class TransactionCommit(Model):
    """The specification of atomic commit (TCommit): no participant commits while another aborts."""

    pinned: ClassVar = (Count({"nodes": 2}, 12), Count({"nodes": 3}, 34))
    nodes: int = param(3, "participants", least=1)

    # Sets instead of a state per participant, so that "none has aborted" reads one variable, which is faster.
    working: set[Participant] = var(set())
    prepared: set[Participant] = var(set())
    committed: set[Participant] = var(set())
    aborted: set[Participant] = var(set())

    def setup(self) -> None:
        self.participants = self.make(Participant, self.nodes, "p")
        self.working = set(self.participants)

    def place(self, state: Fate, position: int) -> None:
        """Set a participant's state. A refinement mapping calls this while all four sets are empty."""
        sets = {"prepared": self.prepared, "committed": self.committed, "aborted": self.aborted}
        sets.get(state, self.working).add(self.participants[position])

    @action
    def prepare(self, p: Participant) -> None:
        require(p in self.working)
        self.working.remove(p)
        self.prepared.add(p)

    @action
    def commit(self, p: Participant) -> None:
        require(p in self.prepared and not self.working and not self.aborted)
        self.prepared.remove(p)
        self.committed.add(p)

    @action
    def abort(self, p: Participant) -> None:
        require(p not in self.aborted and not self.committed)
        self.working.discard(p)
        self.prepared.discard(p)
        self.aborted.add(p)


class RM(Node):
    """A resource manager, which holds part of the transaction's data."""

    state: Fate = var("working")


class CommitProtocol(Model):
    """The resource managers and properties that all commit protocols share."""

    network = "persistent"  # a message stays in flight after its delivery, so `in_flight` means "ever sent"
    nodes: int = param(3, "resource managers", least=1)

    def setup(self) -> None:
        self.rms = self.make(RM, self.nodes, "rm")

    @receive
    def on_commit(self, rm: RM, m: Commit) -> None:
        rm.state = "committed"

    @receive
    def on_abort(self, rm: RM, m: Abort) -> None:
        rm.state = "aborted"

    # -- properties

    @always
    def consistent(self, a: RM, b: RM) -> bool:
        return not (a.state == "committed" and b.state == "aborted")

    @sometimes
    def all_commit(self) -> bool:
        return all(rm.state == "committed" for rm in self.rms)

    @sometimes
    def all_abort(self) -> bool:
        return all(rm.state == "aborted" for rm in self.rms)

    @refines(lambda self: TransactionCommit(nodes=self.nodes))
    def transaction_commit(self, spec: TransactionCommit, rm: RM) -> None:
        """The refinement mapping: a participant of the specification has the state of its RM."""
        spec.place(rm.state, self.rms.index(rm))


class TM(Node):
    """The transaction manager."""

    state: Literal["init", "committed", "aborted"] = var("init")
    prepared: set[RM] = var(set())
    """The resource managers whose Prepared it has received."""


class TwoPhaseCommit(CommitProtocol):
    """Two-phase commit (2PC): all resource managers commit, or all abort.

    Messages are delayed, duplicated or lost.
    """

    pinned: ClassVar = (Count({}, 288, 1_145), Count({"nodes": 5}, 8_832), Count({"nodes": 6}, 50_816))

    def setup(self) -> None:
        super().setup()
        [self.tm] = self.make(TM, 1, "tm")

    # -- resource managers

    @action
    def prepare(self, rm: RM) -> None:
        require(rm.state == "working")
        rm.state = "prepared"
        rm.send(self.tm, Prepared())

    @action
    def give_up(self, rm: RM) -> None:
        """Abort unilaterally, which is allowed only before preparing."""
        require(rm.state == "working")
        rm.state = "aborted"

    # -- the transaction manager

    @receive
    def on_prepared(self, tm: TM, m: Prepared) -> None:
        require(tm.state == "init")
        tm.prepared.add(m.src)

    @action
    def commit(self, tm: TM) -> None:
        require(tm.state == "init" and self.may_commit(tm))
        tm.state = "committed"
        for rm in self.rms:
            tm.send(rm, Commit())

    def may_commit(self, tm: TM) -> bool:
        return tm.prepared == set(self.rms)

    @action
    def abort(self, tm: TM) -> None:
        require(tm.state == "init")
        tm.state = "aborted"
        for rm in self.rms:
            tm.send(rm, Abort())

    # -- lemmas for `dscheck prove`

    @lemma
    def decision_is_final(self, tm: TM, rm: RM) -> bool:
        """Only one of the two decisions is ever sent."""
        commits, aborts = (kind(src=tm, dst=rm) in self.in_flight(kind) for kind in (Commit, Abort))
        return (not commits or tm.state == "committed") and (not aborts or tm.state == "aborted")

    @lemma
    def commits_by_decision(self, tm: TM, rm: RM) -> bool:
        return rm.state != "committed" or tm.state == "committed"

    @lemma
    def stays_prepared(self, tm: TM, rm: RM) -> bool:
        """A resource manager that has sent Prepared stays prepared until it receives the decision."""
        said = Prepared(src=rm, dst=tm) in self.in_flight(Prepared)
        return not said or rm.state == "prepared" or rm.state == tm.state

    @lemma
    def counted_votes_were_sent(self, tm: TM, rm: RM) -> bool:
        return rm not in tm.prepared or Prepared(src=rm, dst=tm) in self.in_flight(Prepared)

    @lemma
    def commit_is_unanimous(self, tm: TM, rm: RM) -> bool:
        return tm.state != "committed" or rm in tm.prepared


@mutant(of=TwoPhaseCommit, breaks="transaction_commit", steps=6)
class CommitsOnMajority(TwoPhaseCommit):
    """The transaction manager commits as soon as a majority of the resource managers has prepared."""

    def may_commit(self, tm: TM) -> bool:
        return self.is_majority(tm.prepared, RM)
