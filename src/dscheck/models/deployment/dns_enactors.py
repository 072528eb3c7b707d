"""The DNS planner and enactors of DynamoDB's control plane, and the race behind its 2025 outage.

A planner generates plans, each with all addresses of the service, and redundant enactors apply the newest
one. After applying a plan, an enactor deletes much older ones. In October 2025 a delayed enactor, having
checked that its plan was the newest, wrote it long after another had applied a newer one: a time-of-check to
time-of-use (TOCTOU) race. The other enactor then deleted the active plan as old. The service had no address,
and much of AWS failed with it (AWS, "Summary of the Amazon DynamoDB Service Disruption in the Northern
Virginia Region").

Here the check and the write are one transaction. A plan is a single record, not one for each endpoint.
"""

from typing import ClassVar

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    budget,
    mutant,
    param,
    recoverable,
    require,
    sometimes,
    var,
    volatile,
)


class Enactor(Node):
    plan: int = volatile(0)
    """The plan that it is applying or has applied; 0 if none."""
    has_applied: bool = volatile(False)


class DnsEnactors(Model):
    """DNS automation of DynamoDB: the active plan is never deleted, and the newest can be applied."""

    pinned: ClassVar = (Count({}, 339, 983), Count({"enactors": 3}, 1_839, 7_533))
    enactors: int = param(2, "enactors, which apply plans", least=1)
    plans: int = param(4, "plans that are made", least=1)
    keep: int = param(1, "older plans that are kept", least=0)
    crashes: int = budget("crash", 1)

    newest: int = var(1)
    """The latest plan that was generated."""
    active: int = var(1)
    """The plan that DNS serves."""
    oldest: int = var(1)
    """The oldest plan that is not deleted. Plans are numbered from 1."""

    def setup(self) -> None:
        self.make(Enactor, self.enactors, "e")

    @action
    def make_plan(self) -> None:
        require(self.newest < self.plans)
        self.newest += 1

    @action
    def take(self, e: Enactor) -> None:
        """Pick up the newest plan, unless it is already active."""
        require(e.plan == 0 and self.newest > self.active)
        e.plan = self.newest

    @action
    def apply(self, e: Enactor) -> None:
        require(e.plan > 0 and not e.has_applied)
        if self.may_apply(e.plan):
            self.active, e.has_applied = e.plan, True
        else:
            e.plan = 0

    def may_apply(self, plan: int) -> bool:
        """Return whether the plan is newer than the active one, at the time of the write."""
        return plan > self.active

    @action
    def clean_up(self, e: Enactor) -> None:
        require(e.has_applied)
        self.oldest = max(self.oldest, self.first_kept(e))
        e.plan, e.has_applied = 0, False

    def first_kept(self, e: Enactor) -> int:
        return e.plan - self.keep

    # -- properties

    @always
    def resolves(self) -> bool:
        """The active plan is not deleted: the service has addresses."""
        return self.active >= self.oldest

    @recoverable
    def up_to_date(self) -> bool:
        """The newest plan can still become the active one."""
        return self.active == self.plans

    @sometimes
    def deletes(self) -> bool:
        return self.oldest > 1


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=DnsEnactors, breaks="resolves", steps=8)
class CheckThenAct(DnsEnactors):
    """An enactor checks that its plan is the newest only when it starts, as in October 2025.

    e1 takes plan 2, and is delayed. e2 applies plan 4. Then e1 applies plan 2, and e2 deletes it as old.
    """

    def may_apply(self, plan: int) -> bool:
        return plan >= self.oldest  # the plan is not deleted yet


@mutant(of=DnsEnactors, breaks="resolves", steps=6)
class CleanupIgnoresActivePlan(DnsEnactors):
    """Cleanup keeps the newest plans, applied or not, and so can delete the active one."""

    def first_kept(self, e: Enactor) -> int:
        return self.newest - self.keep


@mutant(of=DnsEnactors, breaks="up_to_date", steps=3)
class NoLockExpiry(DnsEnactors):
    """A lock without expiry serializes the enactors, and its holder crashes."""

    holder: Enactor | None = var(None)

    def take(self, e: Enactor) -> None:
        require(self.holder is None)
        super().take(e)
        self.holder = e

    def clean_up(self, e: Enactor) -> None:
        super().clean_up(e)
        self.holder = None
