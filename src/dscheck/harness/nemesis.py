"""The nemesis, as Jepsen calls it: injects and heals the faults of a test run, and records them in the
history.

Take the plan step "kill the leader at 2 s for 0.5 s, after its next write to a file". It passes through these
methods of `Nemesis`:

    schedule  now                   puts the step on the clock
    _arm      at 2 s                finds the leader, and waits for the trigger, here its next write
    _begin    at that write         records the start of the fault, and kills the node
    _end      0.5 s after `_begin`  restarts the node, and records the end

Steps that are passed to `schedule` may overlap, as in a simulation. A step with the trigger `healthy` goes to
`run_alone` instead, which also waits for the system before and after it. All faults of a real-time run have
that trigger. What a fault does to the nodes is up to `Nodes.prepare`.
"""

from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import count
from types import TracebackType
from typing import Self

from dscheck.harness.environment import Deadline, Environment, Fault
from dscheck.harness.partitions import PARTITIONS
from dscheck.harness.plan import MAX_TRIGGER_WAIT as MAX_TRIGGER_WAIT
from dscheck.harness.plan import SECOND, FaultStep


@dataclass(slots=True, eq=False)
class Injection:
    """A fault step of the plan, and what has become of it."""

    step: FaultStep
    time: int
    """When it is due, on the run's clock."""
    is_skipped: bool = False
    """Whether the nodes did not support it or did not become healthy for it, or it has missed its point."""
    fault: Fault | None = None
    """None until it begins."""
    watched_node: str = ""
    """The node whose event has triggered it, if one has."""
    recovery_time: int | None = None
    """For a step that runs alone, the time from its end to the next successful operation, if any."""
    label: str = ""
    """Its name in the history. While one `kill` is active, a second is called "kill (2)"."""
    effects: ExitStack = field(default_factory=ExitStack)
    """Closing it heals the fault, and records its end."""
    leader: Injection | None = None
    """For the trigger `next-point`, the fault that it follows."""
    follower: Injection | None = None
    """The fault that is due, and waits for this one to begin."""
    stop_waiting: Callable[[], None] = lambda: None
    """Ends the wait for its trigger."""

    @property
    def has_struck(self) -> bool:
        return self.fault is not None and self.fault.has_struck

    @property
    def is_unrecovered(self) -> bool:
        return self.step.trigger == "healthy" and self.has_struck and self.recovery_time is None


class Nemesis:
    """Runs the fault steps of one run.

    Use it in a `with` block: on an exception, each active fault runs its clean-up and is recorded as ended.
    """

    def __init__(self, environment: Environment) -> None:
        self._environment = environment
        self._clock, self._nodes, self._load = environment
        self._active: dict[str, Injection] = {}
        """The faults that have begun and not ended, by their labels."""
        self.injections: list[Injection] = []
        self.faults: list[Fault] = []
        """In the order in which they began."""
        self.unhealed = 0
        """The number of scheduled faults that have not ended."""
        self.is_running_step = False
        """Whether `run_alone` is waiting for the nodes, a fault or the recovery from it."""

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        error_type: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        with ExitStack() as stack:
            for injection in reversed(self._active.values()):
                assert injection.fault is not None
                injection.fault.end = self._clock.update()
                stack.callback(injection.effects.__exit__, error_type, error, traceback)
            self._active.clear()

    def continue_from(self, earlier: Nemesis) -> None:
        """Add the records of faults that have ended before the first step."""
        self.injections += earlier.injections
        self.faults += earlier.faults

    def must_stop(self) -> bool:
        if self._nodes.interruption or self._nodes.list_failed():
            return True
        return self.injections[-1].is_unrecovered if self.injections else False

    def schedule(self, time: int, step: FaultStep) -> Injection:
        injection = Injection(step, time, is_skipped=not self._nodes.accept(step, time))
        if step.trigger == "next-point" and self.injections:
            injection.leader = self.injections[-1]
        self.injections.append(injection)
        if not injection.is_skipped:
            self.unhealed += 1
            self._clock.schedule(time, self._arm, injection)
        return injection

    def run_alone(self, step: FaultStep, timeout: int) -> None:
        """Wait for healthy nodes, inject and heal a step, and wait for an operation to succeed."""
        self.is_running_step = True
        is_ready = Deadline(self._environment, timeout).wait_for(partial(self._nodes.is_ready_for, step))
        if self._nodes.list_failed():
            pass  # that is a violation, and ends the faults
        elif is_ready:
            injection = self.schedule(self._clock.update(), step)
            self.wait_until_healed()
            if injection.has_struck and self._nodes.is_healed:
                injection.recovery_time = self._wait_for_success(timeout)
        else:
            self.injections.append(Injection(step, self._clock.update(), is_skipped=True))
            self._nodes.give_up(step)
        self.is_running_step = False

    def wait_until_healed(self) -> None:
        while self.unhealed:
            self._clock.advance(SECOND, lambda: not self.unhealed)

    def end_early(self, injection: Injection, time: int) -> None:
        """Make a step end at `time`, unless it ends by then anyway, or its trigger is not `time`.

        If the step has begun, its original `_end` stays on the clock, and then does nothing.
        """
        duration = time - injection.time
        if injection.step.trigger == "time" and duration < injection.step.duration:
            injection.step = replace(injection.step, duration=duration)
            self._clock.schedule(time, self._end, injection)

    def _wait_for_success(self, timeout: int) -> int | None:
        """Return the time until the next successful operation, or None if there is none within `timeout`."""
        start, earlier_successes = self._clock.update(), self._load.count_successes()
        deadline = Deadline(self._environment, timeout)
        has_succeeded = deadline.wait_for(lambda: self._load.count_successes() != earlier_successes)
        return self._clock.update() - start if has_succeeded else None

    def _arm(self, injection: Injection) -> None:
        """Choose the targets of a step that is due, and begin it now or when its trigger occurs."""
        step, leader = injection.step, injection.leader
        if step.trigger in ("time", "healthy"):
            self._begin(injection, self._choose_targets(step))
        elif leader and leader.is_skipped:
            self._skip(injection)
        elif leader and not leader.fault:
            leader.follower = injection
        else:
            self._watch(injection)
            start = max(self._clock.now, leader.fault.end if leader and leader.fault else 0)
            if step.trigger != "start-point":  # it waits for as long as the start takes
                self._clock.schedule(start + step.wait, injection.stop_waiting)

    def _skip(self, injection: Injection) -> None:
        injection.is_skipped = True
        self.unhealed -= 1
        if injection.follower:
            self._skip(injection.follower)

    def _watch(self, injection: Injection) -> None:
        step = injection.step
        targets = self._choose_targets(step)

        def begin_after_trigger(node: str) -> None:
            stop_watching()
            if injection.fault is None:  # two nodes may reach a point at once
                injection.watched_node = node
                self._begin(injection, (node,) if step.point else targets)

        def give_up() -> None:
            if not stop_watching():
                return
            if step.needs_point:
                self._skip(injection)
            else:
                self._begin(injection, targets[:1] if step.point else targets)

        def stop_watching() -> bool:
            """Cancel `begin_after_trigger`, and return whether the trigger has not occurred yet."""
            were_waiting = [stop() for stop in stops]
            return all(were_waiting)

        watched = targets if step.point else targets[:1]
        stops = [self._nodes.watch(node, step, partial(begin_after_trigger, node)) for node in watched]
        injection.stop_waiting = give_up

    def _choose_targets(self, step: FaultStep) -> tuple[str, ...]:
        """Return the nodes that a step hits. For a partition, these are all nodes, with the leader first."""
        if step.fault in PARTITIONS:
            return tuple(dict.fromkeys((self._nodes.find_leader(step), *step.nodes, *self._nodes.names)))
        return (self._nodes.find_leader(step),) if step.fault.endswith(":leader") else step.nodes

    def _begin(self, injection: Injection, targets: tuple[str, ...]) -> None:
        step, now = injection.step, self._clock.update()
        fault = injection.fault = Fault(step.fault, now, now + step.duration, targets, step=step)
        fault.point = step.point if injection.watched_node else ""
        effect = self._nodes.prepare(step, injection.time, fault)
        labels = (fault.name if number == 1 else f"{fault.name} ({number})" for number in count(1))
        injection.label = next(label for label in labels if label not in self._active)
        self._active[injection.label] = injection
        self.faults.append(fault)
        injection.effects.enter_context(self._load.recorder.fault(injection.label, fault.detail))
        injection.effects.enter_context(effect)
        if injection.follower:
            self._arm(injection.follower)
        if self._nodes.end_when_done(fault, partial(self._end, injection)):
            return
        duration = 0 if fault.is_over else step.duration
        self._clock.schedule(self._clock.update() + duration, self._end, injection)

    def _end(self, injection: Injection) -> None:
        if self._active.get(injection.label) is not injection:  # not active, as after `end_early`
            return
        assert injection.fault is not None
        injection.effects.close()
        del self._active[injection.label]
        injection.fault.end = self._clock.update()
        self.unhealed -= 1
