"""Fault rules, which say when a run gets which faults.

"Within 20 ms after a node has begun to broadcast heartbeats, and at the latest after 2 s, cut that node off
until the rule fires again" is:

    FaultRule((Action("partition"),), interval=2 * SECOND, cause="broadcast", lag=20 * MILLISECOND)
"""

from dataclasses import dataclass
from typing import Literal

from dscheck.harness.plan import Plan


@dataclass(frozen=True, slots=True)
class Action:
    fault: str
    """Its name, such as `kill` or `partition:ring`."""
    duration: int | None = None
    """The longest that it lasts. With None, it lasts until the next round."""
    variety: float = 0
    """The probability that an occurrence is varied: it hits other nodes, or only one kind of message."""
    trigger_share: float = 0
    """The probability that an occurrence waits for a trigger, and begins directly after that."""
    stalls: bool = False
    """Whether one thread of its first node is stalled before each occurrence."""
    amounts: tuple[int, ...] = (10, 30, 60, 90)
    """For a fault of messages, the percentages that it may affect; for `disk-error`, those of the calls."""
    nodes: tuple[str, ...] = ()
    """The nodes that it always hits. If empty, they depend on the round's target."""


@dataclass(frozen=True, slots=True)
class FaultRule:
    """When to inject a round of faults, which all begin together."""

    actions: tuple[Action, ...]
    interval: int | None
    """The longest wait for a cause. After it, a round begins anyway.

    The first round comes before the last call, however long this is. With None, every round needs a cause.
    """
    cause: Literal["broadcast", "message", "risk", "time"] = "time"
    """What makes it fire, apart from the end of `interval`:

        broadcast   a node begins to broadcast the most common type of message, such as heartbeats
        message     a node sends a rare message
        risk        a node sends a message while it has unsynced data, or makes a write that can be torn
        time        nothing else

    That node is the target.
    """
    lag: int = 0
    """The longest time from the cause to the round."""
    calls: int = 0
    """The most calls of the plan that are moved forward, so that they reach the target as a round begins."""
    callees: tuple[str, ...] = ()
    """The nodes that each get one call at the same moment in every round, so that those calls compete."""
    restarts: int = 32
    """Roughly the most restarts of nodes that it causes in one run."""
    sender: str = ""
    """If set, only this node's messages or risks cause a round."""


@dataclass(frozen=True, slots=True)
class OpenPlan(Plan):
    """A plan to which rules will add faults during the run.

    The run's own plan has those faults as steps, so rules are never stored.
    """

    rules: tuple[FaultRule, ...] = ()
    start: int = 0
    """The rules change nothing before this time. Up to there, a variation repeats the earlier run."""
    target: str = ""
    """For a variation, the node at which each rule may aim a round at the time `start`."""
