"""Three-phase commit (3PC): non-blocking atomic commit, provided that the network does not partition.

In two-phase commit, a prepared participant blocks if the coordinator crashes. 3PC adds a state in between: no
participant commits before all operational ones have pre-committed. So the survivors of a crash can run a
termination protocol: all commit if one has pre-committed, and otherwise all abort (Skeen, "Nonblocking Commit
Protocols", 1981). That needs a perfect failure detector, which an asynchronous network cannot provide. This
is why databases use two-phase commit over consensus instead.

Left out: messages (a participant reads the states of the operational ones), the election of a backup
coordinator, and the recovery protocol. So with `--restarts 1`, participants block or disagree.
"""

from typing import ClassVar, Literal

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    budget,
    ends,
    eventually_always,
    mutant,
    param,
    require,
    sometimes,
    var,
)


class Coordinator(Node): ...


class Participant(Node):
    state: Literal["working", "prepared", "pre-committed", "committed", "aborted"] = var("working")

    @property
    def may_commit(self) -> bool:
        """Whether it has reached the pre-committed state."""
        return self.state in ("pre-committed", "committed")


class ThreePhaseCommit(Model):
    """Three-phase commit (3PC): all participants reach one decision, even if the coordinator crashes."""

    pinned: ClassVar = (
        Count({"participants": 2}, 117, 249),
        Count({}, 529, 1_508),
        Count({"participants": 4}, 2_092, 7_671),
    )
    participants: int = param(3, "participants", least=1)
    crashes: int = budget("crash", 2)
    restarts: int = budget("restart", 0)

    def setup(self) -> None:
        [self.coordinator] = self.make(Coordinator, 1, "coordinator")
        self.make(Participant, self.participants, "p")

    def operational(self, p: Participant) -> list[Participant]:
        """Return the participants that are operational, according to the failure detector of `p`."""
        return [other for other in self.all(Participant) if other.up]

    @action
    def prepare(self, p: Participant) -> None:
        require(p.state == "working")
        p.state = "prepared"

    @action
    def pre_commit(self, p: Participant) -> None:
        """Pre-commit on the coordinator's order, or in the termination protocol because another one has."""
        require(p.state == "prepared")
        require(self.all_prepared() or any(other.may_commit for other in self.operational(p)))
        p.state = "pre-committed"

    def all_prepared(self) -> bool:
        """Return whether the coordinator is up, and all participants have voted yes."""
        return self.coordinator.up and all(
            p.state not in ("working", "aborted") for p in self.all(Participant)
        )

    @action
    def commit(self, p: Participant) -> None:
        require(p.state == "pre-committed" and self.all_pre_committed(p))
        p.state = "committed"

    def all_pre_committed(self, p: Participant) -> bool:
        return all(other.may_commit for other in self.operational(p))

    @action
    def abort(self, p: Participant) -> None:
        """Abort for any reason, unless an operational participant has pre-committed."""
        require(p.state in ("working", "prepared"))
        require(not any(other.may_commit for other in self.operational(p)))
        p.state = "aborted"

    # -- properties

    @always
    def consistent(self, a: Participant, b: Participant) -> bool:
        """Agreement: no participant commits while another aborts."""
        return not (a.state == "committed" and b.state == "aborted")

    @always
    def validity(self, a: Participant, b: Participant) -> bool:
        """No participant pre-commits before all have voted yes."""
        return not a.may_commit or b.state != "working"

    @eventually_always
    def non_blocking(self, p: Participant) -> bool:
        """Every operational participant decides. Unlike `all_decided`, this catches endless polling."""
        return self.all_decided(p)

    @ends
    def all_decided(self, p: Participant) -> bool:
        """In a terminal state, every operational participant has decided."""
        return not p.up or p.state in ("committed", "aborted")

    @sometimes
    def all_commit(self) -> bool:
        return all(p.state == "committed" for p in self.all(Participant))


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=ThreePhaseCommit, breaks="consistent", steps=6, params={"participants": 2})
class NetworkPartition(ThreePhaseCommit):
    """A network partition isolates one participant: each side suspects the other, and decides alone."""

    cut_off: set[Participant] = var(set())

    @action
    def split(self, p: Participant) -> None:
        require(not self.cut_off and self.all_prepared())
        self.cut_off.add(p)

    def pre_commit(self, p: Participant) -> None:
        require(p not in self.cut_off)
        super().pre_commit(p)

    def operational(self, p: Participant) -> list[Participant]:
        return [other for other in super().operational(p) if (other in self.cut_off) == (p in self.cut_off)]


@mutant(of=ThreePhaseCommit, breaks="consistent", steps=6, params={"participants": 2})
class NoPreCommitWait(ThreePhaseCommit):
    """A pre-committed participant commits at once, as in 2PC. It crashes, and the others abort."""

    def all_pre_committed(self, p: Participant) -> bool:
        return True


@mutant(of=ThreePhaseCommit, breaks="deadlock", steps=3, params={"participants": 2})
class NoTerminationProtocol(ThreePhaseCommit):
    """There is no termination protocol: prepared participants block when the coordinator crashes."""

    def abort(self, p: Participant) -> None:
        require(p.state == "working" or self.coordinator.up)
        super().abort(p)
