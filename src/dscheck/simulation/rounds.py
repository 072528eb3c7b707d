"""Draws rounds of faults during a run, each shortly after some node has begun a new phase of its protocol.

The faults become ordinary steps of the run's plan, so that replay and shrinking need nothing from here.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from random import Random
from typing import Final

from dscheck.harness.nemesis import Injection, Nemesis
from dscheck.harness.plan import MILLISECOND, SECOND, CallStep, FaultStep, Plan, get_fault_kind
from dscheck.simulation.envelopes import Envelope
from dscheck.simulation.nodes import MAX_LOOKAHEAD
from dscheck.simulation.plan import draw_amount, draw_log_uniform, draw_targets, draw_trigger
from dscheck.simulation.settings import CRASHES, NODE_FAULTS
from dscheck.simulation.trace import Message
from dscheck.simulation.world import World

_BROADCAST_WINDOW: Final = 10 * MILLISECOND
"""Messages of one type to two different nodes within this time count as a broadcast."""
_MIN_ROUND: Final = 50 * MILLISECOND
_MIN_CRASH_INTERVAL: Final = 400 * MILLISECOND
"""Restarts cost much CPU time, and a protocol without a leader begins a phase for every call."""


class PhaseDetector:
    """A node begins a phase when it broadcasts another type of message than it did last."""

    def __init__(self, nodes: Collection[str]) -> None:
        self._nodes = nodes
        self._last_messages: dict[tuple[str, str], Message] = {}
        self._phases: dict[str, str] = {}
        self.has_seen_change = False
        """Whether any node has had more than one phase."""

    def begins_phase(self, message: Message, envelope: Envelope) -> bool:
        sender, kind = message.sender, str(envelope.body.get("type"))
        is_to_peer = sender != message.receiver and sender in self._nodes and message.receiver in self._nodes
        if not is_to_peer or envelope.body.get("in_reply_to") is not None:
            return False
        last, self._last_messages[sender, kind] = self._last_messages.get((sender, kind)), message
        if last is None or last.receiver == message.receiver or message.sent - last.sent > _BROADCAST_WINDOW:
            return False
        previous, self._phases[sender] = self._phases.get(sender), kind
        self.has_seen_change |= previous not in (None, kind)
        return kind != previous


class Rounds:
    """The faults of a round aim at one node, and last until the next round. Times are on the plan's clock."""

    def __init__(self, world: World, nemesis: Nemesis, plan: Plan) -> None:
        self._world, self._nemesis, self._start = world, nemesis, world.events.now
        self._calls = [step for step in plan.steps if isinstance(step, CallStep)]
        self._detector = PhaseDetector(world.nodes)
        self._is_fast = plan.rounds == "fast"
        self._rng = rng = Random(f"{plan.seed} rounds")
        self._faults = _draw_mix(world.settings.faults, rng.randint(1 if self._is_fast else 2, 3), rng)
        self._share = rng.choice((0.25, 0.7)) if self._is_fast else 0.85
        """The share of rounds that have each fault but the first, which is in all."""
        self._leader_share = rng.choice((0.5, 0.9))
        long_wait = min(max(3 * SECOND, world.settings.duration // 4), 10 * SECOND)
        self._max_wait = rng.choice((1.5 * SECOND, long_wait))
        self._phases_per_round = rng.choice((1, 2, 2))
        """With two, a round follows the winner of an election, and not a candidate."""

        self._injections: list[Injection] = []
        self._target = ""
        self._phases = self._earliest = self._earliest_crash = 0
        self._deadline = rng.choice(self._calls[: 1 + len(self._calls) // 5]).time
        """From this time on, a call starts the next round: the program may have no phases."""

    def start(self) -> None:
        self._world.network.on_send = self._handle_message
        for call in self._calls:
            self._world.events.schedule(self._start + call.time, self._handle_call, call)

    @property
    def _now(self) -> int:
        return self._world.events.now - self._start

    @property
    def _seeks_crash_points(self) -> bool:
        """Without phases to follow, fast rounds are short, and restart nodes in the middle of their work."""
        return self._is_fast and not self._detector.has_seen_change

    def _handle_message(self, message: Message, envelope: Envelope) -> None:
        if not self._detector.begins_phase(message, envelope):
            return
        if message.sender != self._target and self._earliest <= self._now <= self._calls[-1].time:
            self._phases += 1
            if self._phases >= self._phases_per_round:
                self._schedule_round(self._draw_lag(), message.sender)

    def _handle_call(self, call: CallStep) -> None:
        if call.time >= self._deadline:
            target = call.node
            if self._rng.random() < self._leader_share:
                target = self._world.network.find_busiest([target, *self._world.nodes])
            self._schedule_round(draw_log_uniform(1, 100, self._rng) * MILLISECOND, target)

    def _draw_lag(self) -> float:
        """A fast round mostly interrupts the phase. A slow one lets clients use an old and a new leader."""
        if not self._is_fast:
            return self._rng.uniform(0.3, 2) * SECOND
        if self._rng.random() < 0.2:
            return self._rng.uniform(0.1, 0.5) * SECOND
        return self._rng.uniform(0, 8) * (self._world.network.latency + MILLISECOND)

    def _schedule_round(self, lag: float, target: str) -> None:
        time = self._now + 1 + int(lag)
        if time >= self._world.settings.duration:
            return
        steps = sorted(self._draw_steps(time, target), key=lambda step: step.time)
        if not steps:
            return
        # As in a replay, a fault begins before another that ends at the same time.
        injections = [self._nemesis.schedule(self._start + step.time, step) for step in steps]
        for injection in self._injections:
            self._nemesis.end_early(injection, self._start + time)
        self._injections, self._target, self._phases = injections, target, 0
        self._earliest = time + _MIN_ROUND
        max_wait = 2 * _MIN_CRASH_INTERVAL if self._seeks_crash_points else self._max_wait
        self._deadline = time + int(self._rng.uniform(0.5, 1) * max_wait)
        if any(step.kind in CRASHES for step in steps):
            self._earliest_crash = time + _MIN_CRASH_INTERVAL

    def _draw_steps(self, time: int, target: str) -> Iterator[FaultStep]:
        rng, settings = self._rng, self._world.settings
        first, *others = self._faults
        for fault in [first, *(other for other in others if rng.random() < self._share)]:
            kind = get_fault_kind(fault)
            # A node may have run ahead already, which it would not do in a replay.
            begin = max(time, self._now + MAX_LOOKAHEAD + 1) if kind in NODE_FAULTS else time
            duration = settings.duration - begin
            if duration <= 0 or (kind in CRASHES and time < self._earliest_crash):
                continue
            nodes = draw_targets(fault, target, settings.node_names, rng)
            amount = draw_amount(fault, rng, min_offset_ms=10 if self._is_fast else 500)
            step = FaultStep(begin, fault, duration, nodes, "time", amount)
            if kind in CRASHES and rng.random() < self._get_restart_share(fault):
                step = self._draw_restart(step, target)
            elif kind == "pause" and not self._is_fast and rng.random() < 0.7:
                step = self._add_trigger(replace(step, duration=min(duration, int(self._max_wait * 0.75))))
            yield step

    def _get_restart_share(self, fault: str) -> float:
        """Return the share of crashes that end at once. The others are there to make peers take over."""
        if self._seeks_crash_points:
            return 1.0
        return 0.5 if fault == self._faults[0] else 0.75

    def _draw_restart(self, step: FaultStep, target: str) -> FaultStep:
        rng, nodes = self._rng, self._world.nodes
        step = replace(step, duration=min(step.duration, int(draw_log_uniform(1, 30, rng) * MILLISECOND)))
        peers = tuple(name for name in nodes if name != target)
        if step.fault in CRASHES and self._detector.has_seen_change and rng.random() < 0.5:
            step = replace(step, nodes=peers)  # they must remember what they have just promised the target
        return self._add_trigger(step) if rng.random() < (0.9 if self._seeks_crash_points else 0.3) else step

    def _add_trigger(self, step: FaultStep) -> FaultStep:
        triggers = sorted(self._world.nodes[step.nodes[0]].seen_triggers)
        return draw_trigger(step, triggers, self._rng) if triggers else step


def _draw_mix(faults: Sequence[str], size: int, rng: Random) -> list[str]:
    """Prefer a partition as the first fault: it forces a new leader, while the old one still serves."""
    shuffled = rng.sample(faults, len(faults))
    if rng.random() < 0.7:
        shuffled.sort(key=lambda fault: get_fault_kind(fault) != "partition")
    return shuffled[:size]
