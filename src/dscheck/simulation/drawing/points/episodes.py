"""Executes the episodes of an aimed run, each when the system works again after the one before:

    0 s    the fault begins to wait for its point, and calls come until a replica gets there
    0.4 s  that replica is paused for 90 s
    70 s   more calls arrive, which meet the expired leases
    91 s   a call succeeds, and the methods with `@eventually` pass
    92 s   the next episode begins

If the system makes no such *progress*, no further fault follows, since a restart could end a hang and so hide
it. The recovery phase then decides the verdict.

Calls are expensive, and idle time is cheap. So an episode has few calls. Each call and fault becomes an
ordinary step of the run's plan, so replay and shrinking need nothing from here.

A run has several episodes because start-up takes about half of a short run. Each attempt at `@eventually`
between two of them is a call of the plan, with `is_check`.
"""

from collections import Counter, deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from random import Random
from typing import Final

from dscheck.harness.environment import Environment
from dscheck.harness.nemesis import Injection
from dscheck.harness.plan import MILLISECOND, SECOND, CallStep, FaultStep, Plan, Step
from dscheck.harness.recovery import BACKOFF_FACTOR
from dscheck.harness.run import Harness
from dscheck.simulation.drawing.points.survey import Survey, SurveyPlan, choose_call_interval, find_roles
from dscheck.simulation.drawing.rules import OpenPlan
from dscheck.simulation.events import MAX_LOOKAHEAD
from dscheck.simulation.settings import Settings

Chain = Sequence[FaultStep]
"""The steps of an episode's faults, without their times.

A later step that names only one of several replicas is aimed at a recovery. It moves to the node that the
step before it has hit, since the others reach its point in their normal operation.
"""

REST: Final = 4 * SECOND
"""The time in which nodes can start and connect."""
_LEAD: Final = 2 * MAX_LOOKAHEAD
"""A step is added this long before its time. No node has run so far ahead, so a replay is the same run."""
_MAX_ROUNDS: Final = 30
"""The most times that calls are made to lead a node to a point."""
_LATE_CALLS: Final = 5
_EPISODE_CALLS: Final = 250
"""A bound on the calls of an episode, without the tests for progress."""
_FIRST_PAUSE: Final = SECOND // 2
_MAX_PAUSE: Final = 16 * SECOND
"""The pause between two tests for progress doubles up to this."""


@dataclass(frozen=True, slots=True)
class AimedPlan(OpenPlan):
    """With `episodes`, its `steps` are only the faults of the first start."""

    episodes: Sequence[Chain] = ()
    survey: Survey | None = None


def needs_events(plan: Plan) -> bool:
    has_point = any(isinstance(step, FaultStep) and step.point for step in plan.steps)
    return has_point or isinstance(plan, SurveyPlan | AimedPlan)


def size_run(settings: Settings, episodes: Sequence[Chain]) -> Settings:
    """Return settings with bounds for the calls and the length of a run. Its limits follow from those."""
    calls = (1 + len(episodes)) * (_EPISODE_CALLS + 25 * len(settings.called_names))
    waits = (fault.wait + (1 + BACKOFF_FACTOR) * fault.duration for chain in episodes for fault in chain)
    return settings.with_load(calls, REST + sum(waits))


class Episodes:
    def __init__(
        self, harness: Harness, environment: Environment, settings: Settings, plan: AimedPlan
    ) -> None:
        self.steps: list[Step] = list(plan.steps)
        """The steps so far, in the order in which they were added."""
        self.progress_times: list[int] = []
        self._harness, self._settings, self._plan = harness, settings, plan
        self._clock, self._nodes, self._load = environment
        self._rng, self._calls = Random(f"{plan.seed} episodes"), 0
        survey = plan.survey or Survey((), idle_rate=0)
        self._call_share = survey.call_share
        normal = [point for point in survey.points if point.phase == "normal"]
        called = {point.name for point in normal if point.needs_calls and point.is_repeated}
        self._uncalled_points = {point.name for point in normal} - called
        """Further calls are unlikely to lead to these."""

    def run(self) -> None:
        """Add all steps, the last of which is a call. The harness must have started, and may then recover."""
        try:
            self._run_episodes()
        finally:  # also after a failure, before which a replay must not begin its recovery phase
            self._add_calls(1)

    def _run_episodes(self) -> None:
        self._clock.advance(SECOND)
        self._add_calls(1)
        self._clock.advance(REST - SECOND)
        earlier: Chain = [fault.step for fault in self._harness.nemesis.faults if fault.step]
        first_call = 0
        for chain in self._plan.episodes:
            if earlier and not self._await_progress(earlier, self._calls - first_call):
                break
            earlier, first_call = chain, self._calls
            self._run_episode(chain)
        self._clock.advance(REST)

    def _run_episode(self, chain: Chain) -> None:
        unadded = deque(chain)
        waiting = deque(self._add_faults(unadded))
        while waiting:
            injection = waiting.popleft()
            self._lead_to_point(injection)
            if fault := injection.fault:
                if unadded and not waiting:
                    unadded[0] = replace(unadded[0], nodes=fault.nodes)
                    waiting += self._add_faults(unadded)
                self._call_during(max(0, fault.end - self._clock.now))
        self._harness.nemesis.wait_until_healed()

    def _add_faults(self, steps: deque[FaultStep]) -> Iterator[Injection]:
        """Take the first step, and the further ones up to one whose node is not known yet."""
        time, roles = self._choose_time(), find_roles(self._settings)
        replicas = Counter(roles.values())
        while True:
            self._add(replace(steps.popleft(), time=time))
            yield self._harness.nemesis.injections[-1]
            if not steps or len(steps[0].nodes) < replicas[roles[steps[0].nodes[0]]]:
                return

    def _lead_to_point(self, injection: Injection) -> None:
        """An application's calls get rarer if a timer or an earlier fault is what leads to the point."""

        def is_over() -> bool:
            return injection.fault is not None or injection.is_skipped

        step, leader = injection.step, injection.leader and injection.leader.fault
        interval = max(choose_call_interval(self._settings), step.wait // _MAX_ROUNDS)
        slows_down = bool(self._settings.roles and (leader or step.point in self._uncalled_points))
        self._clock.advance(_LEAD)
        if slows_down and leader:  # its own calls are under way
            self._clock.advance(max(0, leader.end - self._clock.now), is_over)
        for _ in range(_MAX_ROUNDS):
            if is_over():
                return
            self._add_calls(self._draw_burst())
            self._clock.advance(interval, is_over)
            if slows_down:
                interval *= 2
        while not is_over():
            self._clock.advance(SECOND, is_over)

    def _call_during(self, duration: int) -> None:
        """Add the calls for a fault that has just begun. The first may open an error path of another node."""
        self._add_calls(1)
        if duration > REST:
            # Some times are equal, so that their calls overlap.
            count = max(2, round(_LATE_CALLS * self._call_share))
            delays = [duration - self._rng.randrange(duration // 4) for _ in range(2 * count)]
            delays = self._rng.choices(delays, k=count)
            for delay in sorted(set(delays)):
                self._add_calls(delays.count(delay), delay - _LEAD)
        self._add_calls(
            1, max(0, duration - _LEAD)
        )  # it competes with the call that the fault has interrupted

    def _await_progress(self, faults: Chain, calls: int) -> bool:
        """Return whether the system works again in time. The `calls` may have left a second of work each."""
        backoff = BACKOFF_FACTOR * max(fault.duration for fault in faults)
        limit = max(self._settings.recovery_timeout, self._load.check_limit) + backoff + calls * SECOND
        self._clock.advance(_FIRST_PAUSE)  # the last call of the episode begins meanwhile
        deadline, absent = self._clock.now + limit, self._nodes.list_absent()
        called = [name for name in self._settings.called_names if name not in absent]
        # Without roles, a follower may refuse all calls.
        groups = [[name] for name in called] if self._settings.roles else [called]
        if not all(self._repeat(partial(self._succeeds, group), deadline) for group in groups):
            return False
        if called and self._load.check_limit and not self._repeat(partial(self._passes, called[0]), deadline):
            return False
        self.progress_times.append(self._clock.now)
        return True

    def _repeat(self, test: Callable[[], bool], deadline: int) -> bool:
        pause = _FIRST_PAUSE
        while self._wait_until_idle() and self._calls < self._settings.calls - _EPISODE_CALLS:
            if test():
                return True
            if self._clock.now >= deadline:
                break
            self._clock.advance(pause)
            pause = min(2 * pause, _MAX_PAUSE)
        return False

    def _succeeds(self, nodes: Sequence[str]) -> bool:
        """Return whether a call at one of these nodes succeeds."""
        for node in self._rng.sample(nodes, len(nodes)):
            successes = self._load.count_successes()
            self._run_call(node)
            if self._load.count_successes() > successes:
                return True
        return False

    def _passes(self, node: str) -> bool:
        self._clock.advance(_FIRST_PAUSE)  # the last call has left work
        self._run_call(node, is_check=True)
        return self._load.has_passed_check()

    def _run_call(self, node: str, *, is_check: bool = False) -> None:
        time = self._choose_time()
        self._add(CallStep(time, node, self._calls, is_check))
        self._clock.advance(time - self._harness.elapsed)
        self._wait_until_idle()

    def _wait_until_idle(self) -> bool:
        return self._load.wait_until_idle(self._settings.recovery_timeout)

    def _draw_burst(self) -> int:
        """A system without roles has cheap calls, and its check needs some that overlap."""
        return self._rng.choice((1, 1, 2) if self._settings.roles else (1, 2, 4, 6))

    def _add_calls(self, count: int, delay: int = 0) -> None:
        time = self._choose_time() + delay
        for _ in range(count):
            self._add(CallStep(time, self._rng.choice(self._settings.called_names), self._calls))

    def _choose_time(self) -> int:
        """Return a near time. Its jitter avoids a tie with another event, which a replay might reverse."""
        return self._harness.elapsed + _LEAD + self._rng.randrange(MILLISECOND)

    def _add(self, step: Step) -> None:
        self._calls += isinstance(step, CallStep)
        self.steps.append(step)
        self._harness.add(step)
