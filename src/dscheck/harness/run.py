"""Runs a plan on real or simulated nodes.

    harness = Harness(Environment(clock, nodes, load), rules)
    harness.start(plan.steps)
    harness.run()
    account = harness.build_account()

Calls go to the clients, and faults to the nemesis. After the last step comes the recovery phase. The clients
record the history themselves. The account only says what the test run has assumed, and what it has failed to
test.
"""

from collections.abc import Iterable
from dataclasses import replace
from itertools import chain

from dscheck.common.account import Account, Doubt
from dscheck.harness.account import find_unrecovered_faults
from dscheck.harness.environment import Environment
from dscheck.harness.nemesis import Nemesis
from dscheck.harness.plan import CallStep, FaultStep, Step
from dscheck.harness.recovery import Recovery, RecoveryRules


class Harness:
    """Call `start` when the nodes are up, and then `run`. Its results stay valid after an exception."""

    def __init__(self, environment: Environment, rules: RecoveryRules) -> None:
        self._clock, self._nodes, self._load = environment
        self._timeout = rules.timeout
        self.recovery = Recovery(environment, rules)
        self._sequential_steps: list[FaultStep] = []
        """The faults with the trigger `healthy`. Each waits until the system has recovered from the last."""
        self._last_time = 0
        self.nemesis = Nemesis(environment)
        self.start_time = 0
        """The times of the plan count from here."""
        self.recovery_time: int | None = None
        """When the recovery phase began."""

    @property
    def elapsed(self) -> int:
        return self._clock.update() - self.start_time

    def start(self, steps: Iterable[Step]) -> None:
        self.start_time = self._clock.update()
        for step in steps:
            self.add(step)

    def add(self, step: Step) -> None:
        time = self.start_time + step.time
        self._last_time = max(self._last_time, step.time)
        if isinstance(step, CallStep):
            self._clock.schedule(time, self._load.start_step, step)
        elif step.trigger == "healthy":
            self._sequential_steps.append(step)
        elif step.trigger != "start-point":  # its time is over
            self.nemesis.schedule(time, step)

    def run(self, drawn_steps: Iterable[FaultStep] = (), duration: int = 0) -> None:
        """Run the steps and the recovery phase. The steps end early if the system does not recover from one.

        Args:
            drawn_steps: Further steps with the trigger `healthy`. It may be a generator that draws them at
                random: it is advanced only when the previous step has ended.
            duration: The least time before the recovery phase.
        """
        with self.nemesis as nemesis:
            for step in chain(self._sequential_steps, drawn_steps):
                if not self._wait_until(step.time):
                    break
                nemesis.run_alone(step, self._timeout)
            self._wait_until(max(self._last_time, duration))
            nemesis.wait_until_healed()
        self.recovery_time = self._clock.update()
        self.recovery.run(nemesis.faults)

    def _wait_until(self, time: int) -> bool:
        """Wait for a time of the plan. Return False as soon as no further fault may be injected."""
        return not self._clock.advance(max(0, time - self.elapsed), self.nemesis.must_stop)

    def list_fault_steps(self) -> list[FaultStep]:
        """Return the faults so far, drawn ones too, as the steps of a plan that runs them again."""
        return [
            replace(injection.step, time=max(0, injection.time - self.start_time))
            for injection in self.nemesis.injections
        ]

    def list_unrecovered_nodes(self) -> list[str]:
        """Return the nodes that seem to be the reason why the recovery phase did not succeed."""
        return [] if self.recovery_time is None else self.recovery.list_unrecovered_nodes()

    def build_partial_account(self) -> Account:
        """Return the account of a run that a finding has ended. A time limit may have decided that."""
        when = "before its final reads" if self.recovery_time is None else "in its recovery phase"
        doubt = Doubt(f"a finding ended the run {when}", name="ended-early")
        return Account(assumptions=self.recovery.build_account().assumptions, untested=(doubt,))

    def build_account(self) -> Account:
        doubts = [self._nodes.interruption] if self._nodes.interruption else []
        # Recovery cannot be expected if a fault may still be in effect, and a failed node is a violation
        # anyway.
        if self._nodes.is_healed and not self._nodes.list_failed():
            doubts += find_unrecovered_faults(self.nemesis.injections)
        return Account(untested=tuple(doubts)) + self.recovery.build_account()
