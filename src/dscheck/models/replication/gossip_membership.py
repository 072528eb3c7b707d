"""Gossip-based membership and failure detection with incarnation numbers, after SWIM.

A member that does not answer in time is reported dead, perhaps wrongly. When it receives that report, it
refutes it with a higher incarnation number. The report with the higher incarnation wins, and at equal ones
"dead" wins (Das et al., "SWIM", 2002; also Serf and Consul).

"Dead" here is SWIM's Suspect state. Left out: the final Confirm state, direct and indirect pings,
piggybacking, and joins. Messages are never corrupted. In July 2008 Amazon S3 was down for hours, because
gossip messages with single-bit errors had spread a wrong state.
"""

from typing import ClassVar, NamedTuple

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    before,
    budget,
    choose,
    each,
    every_step,
    mutant,
    param,
    recoverable,
    require,
    sometimes,
    var,
)


class Report(NamedTuple):
    """An incarnation number and a status. Of two reports, the greater tuple wins."""

    number: int
    dead: bool


class Member(Node):
    heard: dict[Member, Report] = var(each(Report(0, dead=False)))
    """Its membership list: the latest report on each member."""


class GossipMembership(Model):
    """SWIM-style gossip membership: stale reports are ignored, and all views can become accurate."""

    pinned: ClassVar = (Count({"crashes": 0}, 34, 72), Count({}, 364), Count({"mistakes": 2}, 4_150))
    members: int = param(3, "members", least=2)
    mistakes: int = param(1, "false suspicions of live members", least=0)
    crashes: int = budget("crash", 1)
    restarts: int = budget("restart", 0)

    mistaken: int = var(0)
    """The number of false suspicions so far."""

    def setup(self) -> None:
        self.make(Member, self.members, "m")

    @action
    def declare_dead(self, m: Member) -> None:
        """Suspect a member that has not answered in time."""
        other = choose(m.peers)
        require(not m.heard[other].dead)
        if other.up:
            require(self.mistaken < self.mistakes)
            self.mistaken += 1
        m.heard[other] = Report(m.heard[other].number, dead=True)

    @action
    def gossip(self, m: Member, to: Member) -> None:
        """Gossip the report on one member."""
        of = choose(self.all(Member))
        report = m.heard[of]
        require(self.is_newer(report, to.heard[of]))
        to.heard[of] = self.refutation(report) if of is to and report.dead else report

    def is_newer(self, report: Report, known: Report) -> bool:
        return report > known

    def refutation(self, rumour: Report) -> Report:
        """Return a member's refutation of the report that it is dead."""
        return Report(rumour.number + 1, dead=False)

    # -- properties

    @recoverable
    def view_is_accurate(self, m: Member, other: Member) -> bool:
        """A live member reports another as dead exactly if that one has crashed."""
        return not m.up or m.heard[other].dead != other.up

    @every_step
    def monotonic_reports(self, m: Member, other: Member) -> bool:
        """A report is never replaced by an older one."""
        return before(lambda: m.heard[other]) <= m.heard[other]

    @always
    def only_owner_increments(self, m: Member, other: Member) -> bool:
        """Only a member itself increments its incarnation number."""
        return m.heard[other].number <= other.heard[other].number

    @sometimes
    def suspicion_spreads(self, other: Member) -> bool:
        return all(m.heard[other].dead for m in other.peers)


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=GossipMembership, breaks="monotonic_reports", steps=3, params={"mistakes": 0})
class NoIncarnationCheck(GossipMembership):
    """The last report to arrive wins, so a stale one revives a dead member."""

    def is_newer(self, report: Report, known: Report) -> bool:
        return report != known


@mutant(of=GossipMembership, breaks="view_is_accurate", steps=1, params={"crashes": 0})
class NoIncarnationIncrement(GossipMembership):
    """A refutation does not increment the incarnation number, so the other members ignore it."""

    def refutation(self, rumour: Report) -> Report:
        return Report(rumour.number, dead=False)
