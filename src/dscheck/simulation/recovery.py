"""The recovery phase: waits until the healed nodes work again, and then reads each of them."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import cycle
from random import Random
from typing import Final

from dscheck.common.account import Account, Doubt
from dscheck.common.option_names import format_option
from dscheck.harness.plan import MILLISECOND, SECOND
from dscheck.recording.accounting import count_outcomes
from dscheck.simulation.nemesis import Nemesis
from dscheck.simulation.nodes import Node
from dscheck.simulation.trace import RunEnded
from dscheck.simulation.world import World

_RETRY_INTERVAL: Final = 100 * MILLISECOND
_OVERTIME: Final = 2 * SECOND
"""The time for further final reads, where the read of one node is enough, or none can be expected."""
_MAX_EXTENSIONS: Final = 10
"""A step or final read may consist of many requests, so it gets the time limit this many times."""
_STALE_SERVICE: Final = (
    "seq-kv may return stale values at any time, as it did during final reads "
    "(a node catches up by writing a new value to any key)"
)
_MIN_IGNORED: Final = 3
"""Fewer requests without a reply do not show that a node is stuck."""


class Recovery:
    """Create it after the last call of the plan, when all faults have ended.

    Args:
        numbers: Step numbers for further calls.
    """

    def __init__(self, world: World, nemesis: Nemesis, numbers: Iterator[int]) -> None:
        self._world, self._events, self._clients = world, world.events, world.clients
        self._numbers, self._had_faults = numbers, bool(nemesis.faults)
        self._timeout = world.settings.recovery_timeout + nemesis.max_clock_offset
        self._settle = world.settings.settle + nemesis.max_clock_offset
        self._earlier_successes = self._count_successes(nemesis.last_heal_line)
        self._start = 0
        self._has_probed = self._has_stale_reads = False

    def run(self) -> Account:
        """Raises RunEnded if a node hangs."""
        world, events = self._world, self._events
        world.wait_for_setup(max(self._timeout, world.settings.init_timeout))
        self._start = events.now
        events.advance(max(0, world.network.last_late_arrival - events.now))
        events.advance(SECOND, lambda: self._clients.is_idle)
        reads_first = self._should_read_first()
        if reads_first:
            self._finish()
        if not reads_first or self._list_nodes_to_probe():
            self._probe()
            self._has_probed = True
            self._finish()
        return self._build_account()

    def _should_read_first(self) -> bool:
        """A further write may repair a lost update, so half of the runs also read before it."""
        is_chosen = Random(f"{self._world.surroundings.seed} recovery").random() < 0.5
        return is_chosen and self._had_faults and self._world.workload.needs_settling

    def _finish(self) -> None:
        """Let the calls end, and take the final reads. Raises RunEnded if a node hangs."""
        workload, events = self._world.workload, self._events
        self._wait_for_clients()
        if workload.has_final_read:
            if workload.needs_settling:
                events.advance(self._settle)
            stale_replies = self._world.services.stale_replies
            self._read_every_node()
            self._has_stale_reads |= self._world.services.stale_replies > stale_replies
        if events.now - self._start >= self._timeout and (silent := self._list_silent_nodes()):
            raise RunEnded(silent[0].describe_hang(events.now - self._start))

    def _count_successes(self, last_line: int | None = None) -> dict[str, int]:
        outcomes = count_outcomes(self._clients.recorder.lines[:last_line])
        return {name: counts["ok"] for name, counts in outcomes.items() if counts["ok"]}

    def _list_unrecovered(self) -> list[str]:
        """Return the functions that succeeded before the last fault ended, but not since."""
        if not self._had_faults:
            return []
        successes = self._count_successes()
        if successes == self._earlier_successes:
            return ["operation"]
        return [name for name, count in self._earlier_successes.items() if successes[name] == count]

    def _list_silent_nodes(self) -> list[Node]:
        nodes = self._world.nodes.values()
        return [node for node in nodes if node.ignored_requests and node.last_output <= self._start]

    def _list_unresponsive(self) -> list[str]:
        """Return the nodes that ignore some type of request, even if they send other messages."""
        return [name for name, _ in self._clients.count_unanswered(self._start)]

    def _list_nodes_to_probe(self) -> list[str]:
        if self._list_unrecovered():
            return list(self._world.nodes)
        return [*self._list_unresponsive(), *(node.name for node in self._list_silent_nodes())]

    def _probe(self) -> None:
        """Make further calls until each function has succeeded again, and no node ignores its requests."""
        end = self._events.now + self._timeout
        for name in cycle(self._world.nodes):
            wanted = self._list_nodes_to_probe()
            if self._events.now >= end or not wanted:
                return
            if name in wanted:
                self._clients.start_step(name, next(self._numbers))
                self._events.advance(_RETRY_INTERVAL)
                self._events.advance(SECOND // 2, lambda: self._clients.is_idle)

    def _wait_for_clients(self) -> None:
        timeout = _MAX_EXTENSIONS * max(self._timeout, self._world.settings.reply_timeout)
        self._events.advance(timeout, lambda: self._clients.is_idle)

    def _list_unread(self) -> list[str]:
        return [name for name in self._world.nodes if name not in self._clients.read_nodes]

    def _read_every_node(self) -> None:
        self._clients.reset_final_reads()
        end = self._events.now + (_OVERTIME if self._has_failed_to_recover() else self._timeout)
        while self._events.now < end and self._clients.is_idle:
            for name in self._list_unread():
                self._clients.start_final_read(name)
            self._wait_for_clients()
            if not self._list_unread():
                return
            if self._has_read_enough() and not (self._list_silent_nodes() or self._list_unresponsive()):
                end = min(end, self._events.now + _OVERTIME)
            self._events.advance(5 * _RETRY_INTERVAL)

    def _has_failed_to_recover(self) -> bool:
        """Whether the nodes are active, but no call has succeeded in all of their time to recover."""
        has_timed_out = self._has_probed and self._had_faults and not self._list_silent_nodes()
        return has_timed_out and self._count_successes() == self._earlier_successes

    def _has_read_enough(self) -> bool:
        """Replicas that converge must all be read. Otherwise a node may refuse clients, like a follower."""
        return (
            not self._list_unread() if self._world.workload.needs_settling else bool(self._clients.read_nodes)
        )

    def _list_ignored_requests(self) -> Iterator[Doubt]:
        """The protocol lets a node ignore a request, so this is no failure."""
        remedy = (
            "look for a deadlock; a node that cannot serve a request should reply with error 11, "
            f"and a slow one needs a higher {format_option('reply_timeout')}"
        )
        for (name, request), count in self._clients.count_unanswered(self._start).items():
            if count >= _MIN_IGNORED:
                yield Doubt(f"{name} answered no {request} request during recovery ({count} sent)", remedy)

    def _build_account(self) -> Account:
        remedy = f"see the nodes' logs; if they need more time, raise {format_option('recovery_timeout')}"
        reasons = [f"no {name} succeeded after the last fault" for name in self._list_unrecovered()]
        if not self._clients.is_idle:
            reasons.append("a call of the workload never ended")
        warnings: list[str] = []
        assumptions = [_STALE_SERVICE] if self._has_stale_reads else []
        if self._world.workload.has_final_read:
            problems = warnings if self._has_read_enough() else reasons
            for name in self._list_unread():
                error = self._clients.unread_nodes.get(name, "no reply")
                problems.append(f"the final read of {name} did not complete: {error}")
            if self._world.workload.needs_settling:
                seconds = self._world.settings.settle / SECOND
                assumptions.append(
                    f"the replicas caught up in the {seconds:g} s without faults or calls before the final "
                    f"reads (if their retries or gossip take longer, raise {format_option('settle')})"
                )
        return Account(
            assumptions=tuple(assumptions),
            untested=(*(Doubt(reason, remedy) for reason in reasons), *self._list_ignored_requests()),
            warnings=tuple(warnings),
        )
