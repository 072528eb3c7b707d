"""The recovery phase: waits until the healed system works again, and then reads all data from every node.

Suppose that a crash has lost an acknowledged write, and no client reads that key afterwards. The history is
then linearizable, although the system is broken. The same goes for a node that is in a deadlock, since calls
that time out contradict nothing. So after the last fault, `Recovery.run`:

  1. waits for the nodes that are still restarting;
  2. probes: it makes further calls, until each function that worked before has succeeded again, and no node
     owes an answer;
  3. stops the clients, and waits until the nodes are healthy and the replicas have had time to catch up;
  4. takes the final reads: it reads all data from each node, and retries after errors.

If one of these does not succeed in time, that proves no violation. It gives a doubt.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from itertools import cycle
from typing import Final

from dscheck.common.account import Account, Doubt, Omission, name_doubt
from dscheck.harness.account import suggest_waiting
from dscheck.harness.environment import Deadline, Environment, Fault, Unanswered
from dscheck.harness.plan import SECOND

_OPTIONAL_WAIT: Final = 2 * SECOND
"""The time limit for waits that need not succeed, or are unlikely to.

These are the waits for a function that the workload rarely calls, for further final reads once enough nodes
were read, and for the final reads of a system that has served no call since the last fault.
"""
_MAX_EXTENSIONS: Final = 10
"""The most times that the final reads get their time limit.

An attempt continues where the last one failed. So a read that makes progress between its errors may still
end.
"""
BACKOFF_FACTOR: Final = 2
"""After an outage, exponential backoff with a base of up to 3 retries within this multiple of its length."""
_ABSENT: Final = "a node that is not started at the end of a run is no member, so its data does not count"
MIN_IGNORED: Final = 3
"""A node counts as stuck if it has not answered at least this many requests of one type."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RecoveryRules:
    timeout: int
    """The time limit for each wait."""
    has_final_read: bool
    """Whether the workload can read all of its data."""
    retry_interval: int
    """The pause between attempts at a final read."""
    settle: int | None = None
    """The time in which replicas catch up before the final reads; None if they need none."""
    backlog: int = 0
    """Time that is added to `settle` after a high load, which leaves the replicas more to catch up with."""
    settle_advice: str = ""
    """How the user can raise `settle`. It is appended to the assumption that `build_account` states."""
    needs_every_node: bool = False
    """Whether every node must be read, because the test is whether the replicas converge.

    Otherwise one complete read is enough, since a follower may refuse clients.
    """
    reads_first: bool = False
    """Whether to take final reads before probing too, since a probe's write may repair a lost update."""


class Recovery:
    """The recovery phase of one run. `build_account` works even if an exception has ended `run`."""

    def __init__(self, environment: Environment, rules: RecoveryRules) -> None:
        self._environment, self._rules = environment, rules
        self._clock, self._nodes, self._load = environment
        self._had_faults = self._has_probed = self._has_settled = False
        self._have_calls_ended = self._is_healthy = True
        self._silent_nodes: list[str] = []
        self._failing_functions: Collection[str] = ()
        """The functions that failed until the probes ended. A later failure had no chance to be retried."""

    @property
    def _timeout(self) -> int:
        return max(self._rules.timeout, self._load.backoff) + self._nodes.max_clock_offset

    def run(self, faults: Sequence[Fault]) -> None:
        self._had_faults = had_faults = bool(faults)
        self._load.backoff = BACKOFF_FACTOR * max((one.end - one.begin for one in faults), default=0)
        self._nodes.finish_healing(self._timeout)
        self._load.begin_recovery()
        reads_first = had_faults and self._rules.reads_first
        if reads_first:
            self._settle_and_read()
        # If the final reads came first, and nothing is left to probe, the phase is over. Otherwise the reads
        # follow the probes, even if that repeats them.
        if not reads_first or self._list_nodes_to_probe():
            self._probe()
            self._failing_functions = list(self._load.list_unrecovered())
            self._settle_and_read()

    def _list_present(self) -> list[str]:
        """Return the nodes that get calls, and are not absent."""
        absent = self._nodes.list_absent()
        return [name for name in self._nodes.called_names or self._nodes.names if name not in absent]

    def _list_unanswered(self) -> list[Unanswered]:
        absent = self._nodes.list_absent()
        return [unanswered for unanswered in self._load.list_unanswered() if unanswered.node not in absent]

    def _list_owing_nodes(self) -> list[str]:
        absent = self._nodes.list_absent()
        return [name for name in self._load.list_owing_nodes() if name not in absent]

    def _list_nodes_to_probe(self) -> list[str]:
        if self._load.list_unrecovered():
            return self._list_present()
        return self._list_owing_nodes()

    def _probe(self) -> None:
        """The nodes take turns. For the first two seconds, a function that may only be rare is a reason to
        probe too."""
        deadline = Deadline(self._environment, self._timeout)
        rare_function_deadline = Deadline(self._environment, _OPTIONAL_WAIT)
        self._has_probed = True
        for name in cycle(self._list_present()):
            to_probe = self._list_nodes_to_probe()
            if not to_probe and self._load.has_untried_function() and not rare_function_deadline.has_passed:
                to_probe = [name]
            if not to_probe:  # a node may get stuck in one of the last calls
                self._load.wait_until_idle(self._timeout)
                to_probe = self._list_nodes_to_probe()
            if deadline.has_passed or not to_probe:
                return
            if name in to_probe:
                self._load.probe(name)

    def _settle_and_read(self) -> None:
        self._have_calls_ended = self._load.stop() and self._load.wait_until_idle(self._timeout)
        # A read is not final while a call may still write, or while a fault may still be in effect.
        if self._have_calls_ended and self._nodes.is_healed:
            self._wait_for_nodes()
            if self._rules.has_final_read:
                if self._is_healthy and self._rules.settle is not None:
                    self._clock.advance(
                        self._rules.settle + self._rules.backlog + self._nodes.max_clock_offset
                    )
                    self._has_settled = True
                self._read_every_node()
        self._load.end_final_reads(self._timeout)

    def _wait_for_nodes(self) -> None:
        nodes, deadline = self._nodes, Deadline(self._environment, self._timeout)
        is_decided = deadline.wait_for(lambda: bool(nodes.list_failed()) or nodes.is_healthy())
        self._is_healthy = is_decided and not nodes.list_failed()
        self._silent_nodes = [] if is_decided else list(nodes.list_silent())

    def _read_every_node(self) -> None:
        """The time limit starts again if the failed attempts have read more data."""
        self._load.reset_final_reads(is_settled=self._is_healthy)
        # If no call has succeeded since the last fault despite the probes, the reads are unlikely to succeed.
        is_hopeless = self._has_probed and self._had_faults and self._load.is_unavailable()
        for _ in range(_MAX_EXTENSIONS):
            progress = self._load.final_reads.progress
            self._retry_reads(Deadline(self._environment, _OPTIONAL_WAIT if is_hopeless else self._timeout))
            if self._has_read_enough() or self._load.final_reads.progress == progress:
                return

    def _retry_reads(self, deadline: Deadline) -> None:
        while self._have_calls_ended:
            for name in self._list_unread():
                self._load.start_final_read(name)
            self._have_calls_ended = self._load.wait_until_idle(self._timeout)
            if not self._list_unread():
                return
            # The remaining nodes are optional, and none of them seems stuck, so they get only a short time.
            if self._has_read_enough() and not self._list_owing_nodes():
                deadline.shorten(_OPTIONAL_WAIT)
            self._clock.advance(self._rules.retry_interval)
            if deadline.has_passed:
                return

    def _list_unread(self) -> list[str]:
        """A node that has failed needs no final read. Nor does one that redirects its clients, once another
        was read."""
        reads = self._load.final_reads
        exempt = {
            *reads.completed,
            *self._nodes.list_failed(),
            *(reads.redirecting if reads.completed else ()),
        }
        return [name for name in self._list_present() if name not in exempt]

    def _has_read_enough(self) -> bool:
        if self._rules.needs_every_node:
            return not self._list_unread()
        return bool(self._load.final_reads.completed)

    def list_unrecovered_nodes(self) -> list[str]:
        """Return the nodes whose logs may explain the doubts of `build_account`.

        These are the silent and the stuck nodes, or else those without a final read, or else all.
        """
        if not self.build_account().untested:
            return []
        stuck = [node for node, _, sent in self._list_unanswered() if sent >= MIN_IGNORED]
        unread = self._list_unread() if self._rules.has_final_read else []
        return list(dict.fromkeys([*self._silent_nodes, *stuck])) or unread or self._list_present()

    def describe_settling(self) -> str:
        """Return what a violation in the final reads assumes; empty if they followed no pause."""
        rules = self._rules
        if not (self._has_settled and rules.settle):
            return ""
        has_replicas = len(self._nodes.called_names or self._nodes.names) > 1
        return (
            f"{'the replicas caught up' if has_replicas else 'all writes became visible'} in the "
            f"{rules.settle / SECOND:g} s without faults or calls before the final reads{rules.settle_advice}"
        )

    def build_account(self) -> Account:
        assumptions = filter(None, [_ABSENT if self._nodes.list_absent() else "", self.describe_settling()])
        doubts = list(self._find_unread_data())
        if not self._nodes.list_failed():  # a failed node is a violation, and the likely cause of these
            doubts = [*self._find_unavailability(), *doubts, *self._find_stuck_nodes()]
        return Account(
            assumptions=tuple(assumptions), untested=tuple(doubts), left_out=tuple(self._list_omissions())
        )

    def _find_unavailability(self) -> Iterator[Doubt]:
        remedy = suggest_waiting()
        if not self._list_present():
            reason = "no node was running at the end of the run"
            yield Doubt(reason, "let the steps keep one running", name="no-node")
        for name in self._silent_nodes:
            reason = f"{name} did not respond at the end of the run"
            yield Doubt(reason, remedy, name=name_doubt("silent-node", name))
        when = "after the last fault" if self._had_faults else "at the end of the run"
        for function, error in self._load.list_unrecovered().items():
            if self._had_faults or function in self._failing_functions:
                reason = f"no {function} succeeded {when}" + (f" (last error: {error})" if error else "")
                yield Doubt(reason, remedy, name=name_doubt("failing-at-end", function))
        if self._lacks_leader:
            effect = ", so no read counts as final" if self._rules.has_final_read else ""
            yield Doubt(f"the nodes agreed on no leader {when}{effect}", remedy, name="no-leader")
        if not self._have_calls_ended:
            yield Doubt("a call of the workload never ended", remedy, name="endless-call")

    @property
    def _lacks_leader(self) -> bool:
        """Whether all nodes respond but are not healthy, which means that they agree on no leader."""
        return not (self._is_healthy or self._silent_nodes or self._nodes.list_failed())

    def _find_unread_data(self) -> Iterator[Doubt]:
        if self._rules.has_final_read and not self._has_read_enough():
            for name in self._list_unread() or self._list_present():
                reason = f"the final read of {name} did not complete: {self._get_read_error(name)}"
                remedy = f"lost data may have gone unnoticed: {suggest_waiting()}"
                yield Doubt(reason, remedy, name="incomplete-final-read")

    def _get_read_error(self, name: str) -> str:
        return self._load.final_reads.errors.get(name, "no reply")

    def _find_stuck_nodes(self) -> Iterator[Doubt]:
        """No consistency level forbids ignoring requests, so that is only a doubt."""
        remedy = f"look for a deadlock{self._load.advice_on_answers}"
        for node, request, sent in self._list_unanswered():
            if sent >= MIN_IGNORED:
                reason = f"{node} answered no {request} during recovery ({sent} sent)"
                yield Doubt(reason, remedy, name=name_doubt("unanswered", request))

    def _list_omissions(self) -> Iterator[Omission]:
        """Yield what a correct system may leave open: a follower may refuse clients, or drop a request."""
        if self._rules.has_final_read and self._has_read_enough():
            for node in self._list_unread():
                reason = f"it did not complete: {self._get_read_error(node)}"
                yield Omission(f"the final read of {node}", 1, reason, name=name_doubt("unread-node", node))
        if not self._nodes.list_failed():
            for node, request, sent in self._list_unanswered():
                if sent < MIN_IGNORED:
                    name = name_doubt("unanswered", request)
                    yield Omission(f"the last {request} to {node}", 1, "it was ignored", name=name)
