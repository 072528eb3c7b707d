"""Draws the faults of a run while it executes, by following the rules of its plan.

Take the rule "within 50 ms after a node has begun a new broadcast, and at the latest after 2 s, cut that node
off". A round that begins at the end of that interval, its deadline, has no cause:

    0.40 s   n1 begins to broadcast `append_entries`
    0.42 s   round 1: n1 is cut off
    0.90 s   n2 begins to broadcast `append_entries`
    0.91 s   round 2: n2 is cut off, and the partition of round 1 ends
    2.50 s   there was no new broadcast, so round 3 aims at the busiest node, or at a random one

A round may also move the next calls forward, so that they reach the target just before or after its faults
begin; with `--rate`, only those of the next second. Each fault becomes an ordinary step of the run's plan, so
replay and shrinking need nothing from here.

The chances and ranges in this module are heuristics. A change of one, or of the order of the draws, changes
the run of every seed.
"""

from bisect import bisect_left
from collections.abc import Callable
from dataclasses import replace
from itertools import islice
from math import inf, sqrt
from random import Random
from typing import Final

from dscheck.harness.nemesis import Injection, Nemesis
from dscheck.harness.partitions import PARTITIONS
from dscheck.harness.plan import MILLISECOND, SECOND, CallStep, FaultStep, get_fault_kind
from dscheck.harness.roles import list_aimed_nodes
from dscheck.simulation.drawing.rules import Action, OpenPlan
from dscheck.simulation.events import draw_log_uniform
from dscheck.simulation.execution.disk_errors import FAILING_CALLS
from dscheck.simulation.execution.faults import STALL_TRIGGERS, list_nodes_to_stop
from dscheck.simulation.execution.traffic import Novelty, Traffic, get_type
from dscheck.simulation.execution.world import World
from dscheck.simulation.settings import (
    DISK_ERROR,
    LINK_PARTITION,
    MESSAGE_FAULTS,
    NODE_FAULTS,
    RESTARTS,
    count_needed_nodes,
)
from dscheck.simulation.trace import Message

_MIN_ROUND: Final = 50 * MILLISECOND
"""After a round has begun, its rule ignores messages for this long."""
_MIN_CRASH_INTERVAL: Final = 200 * MILLISECOND
"""The least time between two rounds of a rule that crash nodes."""
_RESTART_BURST: Final = 3
"""A rule spreads its restarts (one for each crashed node) evenly over the run, but may be this many ahead."""
_MIN_LEAD: Final = 2
"""A round begins at least so many nanoseconds after it is drawn, so that moved calls fit in between."""
_BUSIEST_SHARE: Final = 0.7
"""The share of the rounds without a cause that aim at the busiest node, which is probably the leader."""
_MIN_AMOUNT_FOR_ONE_KIND: Final = 60
"""A fault that aims at one kind of message affects at least this percentage of them."""


class Rounds:
    """Starts the calls of a plan, and follows its rules. Creating it schedules all that on the run's clock.

    Times here are those of the plan, whose time 0 is the moment at which this object is created.
    """

    def __init__(
        self, world: World, nemesis: Nemesis, plan: OpenPlan, start_call: Callable[[CallStep], None]
    ) -> None:
        self.world, self.nemesis, self.plan, self._start_call = world, nemesis, plan, start_call
        self.origin = world.events.now
        """The time 0 of the plan, on the run's clock."""
        self.traffic = Traffic(world.settings.node_names)
        self.calls = [step for step in plan.steps if isinstance(step, CallStep)]
        self.end = self.calls[-1].time
        self.last_cause = self.end - _MIN_LEAD - 1
        """The latest time at which a round can be drawn.

        A round begins before the last call. At the same time, a replay would order the two differently.
        """
        self.started = 0
        """The index of the next call to start."""
        self.moved_times: set[int] = set()
        """The times to which calls were moved."""
        self._runners = [_RuleRunner(self, index) for index in range(len(plan.rules))]
        world.network.on_send = self._handle_message
        world.surroundings.on_data_at_risk = self._handle_risk
        for index, call in enumerate(self.calls):
            self.schedule(call.time, self._start, index, call)

    @property
    def now(self) -> int:
        return self.world.events.now - self.origin

    def schedule(self, time: int, action: Callable[..., None], *arguments: object) -> None:
        self.world.events.schedule(self.origin + time, action, *arguments)

    def bring_calls_forward(self, count: int, node: str, time: int) -> None:
        """Move up to `count` of the next calls to this node and time. The plan's last call stays.

        To keep a rate that the user gave, only the calls of the next second may then be moved.
        """
        limit = inf if "rate" in self.world.settings.drawn else time + SECOND
        movable = range(self.started, len(self.calls) - 1)
        later = (index for index in movable if time < self.calls[index].time)
        for index in islice(later, count):
            if self.calls[index].time < limit:
                callee = node if node in self.world.settings.called_names else self.calls[index].node
                call = self.calls[index] = replace(self.calls[index], time=time, node=callee)
                self.moved_times.add(time)
                self.schedule(time, self._start, index, call)

    def _start(self, index: int, call: CallStep) -> None:
        if self.calls[index] is call:  # otherwise it has been moved, and was scheduled again
            self.started = index + 1
            self._start_call(call)

    def _handle_message(self, message: Message) -> None:
        if message.sender not in self.world.nodes:
            return
        novelty = self.traffic.add(message)
        if novelty.is_new_broadcast or novelty.onsets:
            for runner in self._runners:
                runner.handle_message(message, novelty)

    def _handle_risk(self, node: str) -> None:
        for runner in self._runners:
            runner.handle_risk(node)


class _RuleRunner:
    def __init__(self, rounds: Rounds, index: int) -> None:
        self._rounds, self._world, plan = rounds, rounds.world, rounds.plan
        self._rule, self._rng = plan.rules[index], Random(f"{plan.seed} rule {index}")
        self._injections: list[Injection] = []
        """The faults of the rule's last round, which its next round ends."""
        self._chances: dict[str, float] = {}
        """For each type of message, the chance that it causes a round."""
        self._round_count = self._restarts = 0
        self._earliest_cause = self._earliest_crash = plan.start
        """The times before which the rule ignores messages, and leaves the crashes out of its rounds."""
        # A plan with a `target` repeats an earlier run until `plan.start`, and should differ from there on.
        if plan.target and self._rng.random() < 0.5:
            rounds.schedule(plan.start, self._add_round, plan.target, 0)
        if self._rule.interval:
            first = plan.start + int(self._rng.uniform(0.1, 1) * self._rule.interval)
            rounds.schedule(max(plan.start, min(first, rounds.last_cause)), self._handle_deadline, 0)

    def handle_message(self, message: Message, novelty: Novelty) -> None:
        """Perhaps aim a round at the sender, if the message is a cause for this rule."""
        now, rule, rng = self._rounds.now, self._rule, self._rng
        if now < self._earliest_cause or rule.sender not in ("", message.sender):
            return
        chance = 1.0
        if rule.cause == "message" and novelty.onsets:
            chance = self._chances.setdefault(get_type(message), rng.choice((0.1, 0.5, 1)))
            # A kind of message with up to one onset a second is rare. For others, the chance falls quickly.
            seconds_per_onset = (1 + now / SECOND) / novelty.onsets
            chance *= min(1, seconds_per_onset) ** 2
        elif rule.cause != "broadcast" or not novelty.is_new_broadcast:
            return
        if rng.random() < chance:
            latency = max(self._world.network.latency, MILLISECOND // 2)
            self._add_round(message.sender, int(draw_log_uniform(latency, rule.lag, rng)))

    def handle_risk(self, node: str) -> None:
        """Aim a round at a node whose data is at risk, if that is this rule's cause."""
        rule = self._rule
        if rule.cause == "risk" and rule.sender in ("", node) and self._rounds.now >= self._earliest_crash:
            self._add_round(node, lag=0)

    def _handle_deadline(self, round_count: int) -> None:
        """Begin a round without a cause, unless there has been a round since this deadline was set.

        `round_count` is the number of rounds that the rule had at that time.
        """
        if round_count == self._round_count:
            names = self._world.settings.node_names
            target = self._rng.choice(names)
            if self._rng.random() < _BUSIEST_SHARE:
                target = self._world.network.find_busiest([target, *names])  # the first wins a tie
            self._add_round(target, int(draw_log_uniform(0.1, 100, self._rng) * MILLISECOND))

    def _add_round(self, target: str, lag: int) -> None:
        """Schedule a round for `lag` from now, end the previous round then, and set the next deadline."""
        rounds, rng = self._rounds, self._rng
        if self._round_count == 0:  # even a short run gets its fault
            lag = max(0, min(lag, rounds.last_cause - rounds.now))
        if rounds.now + lag > rounds.last_cause:
            return
        time = rounds.now + lag + _MIN_LEAD
        for node in self._rule.callees:
            rounds.bring_calls_forward(1, node, rounds.now + 1)
        # Calls may come before the faults, and just after, when they meet a node that is cut off.
        for call_time in (rounds.now + 1 + int(rng.random() ** 2 * min(lag, _MIN_ROUND)), time + 1):
            rounds.bring_calls_forward(rng.randint(0, self._rule.calls), target, call_time)
        steps = [
            self._draw_step(action, time, target)
            for action in self._rule.actions
            if get_fault_kind(action.fault) not in RESTARTS or time >= self._earliest_crash
        ]
        # In a replay, a fault begins before another that ends at the same time. To get the same order here,
        # the new faults are scheduled before the ends of the old ones.
        injections = [rounds.nemesis.schedule(rounds.origin + step.time, step) for step in steps]
        for injection in self._injections:
            rounds.nemesis.end_early(injection, rounds.origin + time)
        fixed_duration = self._world.settings.fault_duration or 0
        self._injections = [] if fixed_duration else injections
        self._round_count += 1
        self._earliest_cause = time + fixed_duration + _MIN_ROUND
        if restarts := sum(len(step.nodes) for step in steps if step.kind in RESTARTS):
            self._postpone_next_crash(time, restarts)
        if self._rule.interval:
            deadline = self._earliest_cause + int(rng.uniform(0.5, 1) * self._rule.interval)
            rounds.schedule(deadline, self._handle_deadline, self._round_count)

    def _postpone_next_crash(self, time: int, restarts: int) -> None:
        """Count the restarts of a round at `time`, and delay the next crash to spread them over the run.

        If the rule allows 32 restarts and has caused 19, that is 16 beyond `_RESTART_BURST`, or half of the
        32. So its next crash waits until half of the run has passed.
        """
        self._restarts += restarts
        used_share = (self._restarts - _RESTART_BURST) / self._rule.restarts
        due = int(used_share * self._world.settings.duration)
        self._earliest_crash = max(time + _MIN_CRASH_INTERVAL, due)

    def _draw_step(self, action: Action, time: int, target: str) -> FaultStep:
        """Draw one fault of a round. A varied one hits other nodes, or one kind of message."""
        is_varied = self._rng.random() < action.variety
        fault = self._draw_partition() if is_varied and action.fault == "partition" else action.fault
        if action.nodes and fault in (*NODE_FAULTS, LINK_PARTITION):  # as for `kill:all`
            nodes = action.nodes
        else:
            nodes = self._draw_nodes(fault, target, is_varied=is_varied)
        step = FaultStep(time, fault, duration=0, nodes=nodes)
        step = self._add_amount(step, action, is_varied=is_varied)
        step = self._add_trigger(step, action)
        # A node may have run ahead of the run's clock, up to its `horizon`. A replay knows the step from the
        # start, and stops the affected nodes at its time. For this run to be the same, the step must come
        # after the horizons of those nodes.
        stopped = list_nodes_to_stop(self._world, step)
        time = max([time, *(node.horizon + 1 - self._rounds.origin for node in stopped)])
        while time in self._rounds.moved_times:  # a replay would begin the fault before that call
            time += 1
        return self._add_duration(replace(step, time=time), action)

    def _add_amount(self, step: FaultStep, action: Action, *, is_varied: bool) -> FaultStep:
        """Draw the offset of a clock, or the percentage and the kind of the affected messages or calls."""
        if step.kind == "clock":
            return replace(step, amount=self._draw_offset(step))
        if step.kind == DISK_ERROR:
            [only] = self._rng.choices(FAILING_CALLS, weights=(1, 2))
            return replace(step, amount=self._rng.choice(action.amounts), only=only)
        if step.kind not in MESSAGE_FAULTS:
            return step
        amount, counts = self._rng.choice(action.amounts), self._rounds.traffic.between_nodes
        if not (is_varied and counts):
            return replace(step, amount=amount)
        weights = [sqrt(count) for count in counts.values()]  # the root gives rare kinds a chance
        [only] = self._rng.choices(list(counts), weights)
        return replace(step, amount=max(amount, _MIN_AMOUNT_FOR_ONE_KIND), only=only)

    def _add_trigger(self, step: FaultStep, action: Action) -> FaultStep:
        """Perhaps let the fault wait for an event of its first node. Only events that it has already had are
        drawn."""
        rng, triggers = self._rng, sorted(self._world.nodes[step.nodes[0]].seen_triggers)
        if action.stalls:
            trigger = rng.choice(list(STALL_TRIGGERS))
            return replace(step, trigger=trigger, trigger_count=int(draw_log_uniform(2, 80, rng)))
        if not triggers or rng.random() >= action.trigger_share:
            return step
        trigger = rng.choice(triggers)
        # A handler may send or write several times, so the fault does not always take the first.
        count = rng.choice((1, rng.randint(1, 6))) if trigger in ("message", "write") else 1
        return replace(step, trigger=trigger, trigger_count=count)

    def _add_duration(self, step: FaultStep, action: Action) -> FaultStep:
        """Set the duration. By default, a step lasts for the rest of the run, and the next round shortens it.

        A step with a trigger cannot be shortened so, because its beginning is not known. Its duration is
        drawn here, as is that of an action with its own limit.
        """
        if step.kind in self._world.settings.own_steps:  # it lasts until its method returns
            return step
        if self._world.settings.fault_duration:
            return replace(step, duration=self._world.settings.fault_duration)
        duration = max(0, self._world.settings.duration - step.time)
        if action.duration or step.trigger != "time":
            longest = action.duration or self._rule.interval or duration
            least_share = 0.1 if step.kind in RESTARTS else 0.4
            duration = min(duration, int(draw_log_uniform(least_share, 1, self._rng) * longest))
        return replace(step, duration=duration)

    def _draw_partition(self) -> str:
        """Draw a cut of one link, or else a shape of partition for which there are enough nodes."""
        shapes = [name for name in PARTITIONS if count_needed_nodes(name) <= self._world.settings.nodes]
        return self._rng.choice((LINK_PARTITION, self._rng.choice(shapes)))

    def _draw_nodes(self, fault: str, target: str, *, is_varied: bool) -> tuple[str, ...]:
        """Return the `nodes` of a step, such as the ends of a link, or the smaller side of a partition."""
        names, rng = self._world.settings.node_names, self._rng
        if aimed := list_aimed_nodes(fault, self._world.settings.roles):
            if is_varied and get_fault_kind(fault) not in ("partition", *self._world.settings.own_steps):
                return tuple(rng.sample(aimed, rng.randint(1, len(aimed))))
            return (target if target in aimed else rng.choice(aimed),)
        peers = tuple(rng.sample([name for name in names if name != target], len(names) - 1))
        nodes = (target, *peers)
        if fault == LINK_PARTITION:
            return tuple(rng.sample(nodes, 2))
        if fault == "partition":
            return nodes[: rng.randint(1, len(names) // 2)]
        if fault in self._world.settings.own_steps:
            return (rng.choice(nodes) if is_varied else target,)
        # `NODE_FAULTS` are plain ones, such as pause and kill. The others list all nodes, the target first:
        # faults of messages, and variants such as `kill:leader`, which choose their nodes when they begin.
        if fault not in NODE_FAULTS:
            return nodes
        if is_varied and peers:
            return rng.choice((peers, nodes, peers[: rng.randint(1, len(peers))]))
        return (target,)

    def _draw_offset(self, step: FaultStep) -> int:
        """Draw the jump of a clock: mostly 0.1 to 30 s, in either direction.

        The jump may instead give two calls to the node the same timestamp. If the node had a call at 1.0 s,
        and its next one after the step is at 1.4 s, the clock then jumps back by 0.4 s.
        """
        rng, started = self._rng, self._rounds.started
        nearby = self._rounds.calls[max(0, started - 10) : started + 10]
        times = [call.time for call in nearby if call.node == step.nodes[0]]
        next_call = bisect_left(times, step.time)
        if 0 < next_call < len(times) and rng.random() < 0.25:
            return times[0] - times[next_call]
        return rng.choice((-1, 1)) * round(draw_log_uniform(100, 30_000, rng)) * MILLISECOND
