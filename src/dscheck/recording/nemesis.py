"""The nemesis: injects one fault at a time into a healthy system, and waits for its recovery."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from random import Random

from dscheck.common.account import Doubt
from dscheck.common.errors import DscheckError
from dscheck.histories.capture.recorder import Recorder
from dscheck.recording.accounting import WAIT_LONGER, Evidence, Injection
from dscheck.recording.clients import ClientProcesses, ClientThreads
from dscheck.recording.command_faults import CommandFault, HealError
from dscheck.recording.faults import inject
from dscheck.recording.recovery import Recovery
from dscheck.recording.systems.system import System


@dataclass
class Nemesis:
    """Injects the faults of a run, and enters the results in `evidence`."""

    faults: Sequence[str | CommandFault]
    system: System
    recorder: Recorder
    evidence: Evidence
    recovery: Recovery
    rng: Random
    report: Callable[[str], None]
    is_healed: bool = True
    """False after a heal command has failed."""
    _has_recovered: bool = True

    @property
    def can_continue(self) -> bool:
        """Whether the system has recovered from every fault so far, and no node has failed."""
        is_interrupted = self.evidence.interruption or self.recovery.monitor.list_failed_nodes()
        return self._has_recovered and not is_interrupted

    def inject_each_fault(self, clients: ClientThreads | ClientProcesses) -> None:
        """Inject and heal each fault once, even if the time is up. Stop if the system does not recover."""
        for fault in self.faults:
            if not self.can_continue or clients.failure:
                return
            has_struck = self._inject(fault) if isinstance(fault, str) else self._run_commands(fault)
            if has_struck is None:
                return
            seconds = self.recovery.wait_for_success(clients) if has_struck else None
            self._has_recovered = seconds is not None or not has_struck
            name = fault if isinstance(fault, str) else fault.name
            self.evidence.faults[name].append(Injection(has_struck, seconds))

    def _inject(self, fault: str) -> bool | None:
        """Inject a built-in fault, and return whether it took effect; None if the system was not ready."""
        leader, monitor = self.recovery.wait_for_leader(self.rng), self.recovery.monitor
        if monitor.list_failed_nodes():
            return None
        if leader is None:
            reason = f"{self.system.name} did not become healthy, so {fault} was not injected"
            self.evidence.interruption = Doubt(reason, WAIT_LONGER)
            return None
        try:
            return inject(fault, self.system, leader, self.recorder, self.rng)
        except DscheckError:
            if not monitor.list_failed_nodes():
                raise
            return True

    def _run_commands(self, fault: CommandFault) -> bool:
        try:
            return fault.strike(self.system, self.recorder, self.rng, self.report, self.recovery.timeout)
        except HealError as error:
            remedy = "the fault may still be in effect: heal it by hand, and record again"
            self.evidence.interruption, self.is_healed = Doubt(str(error), remedy), False
            return False

    def collect_failures(self, redact: Callable[[str], str]) -> None:
        """Enter the failed nodes: as findings, or as a doubt if a user's command may have stopped them."""
        failures = self.recovery.monitor.list_failures(redact)
        if not self.evidence.commands:
            self.evidence.failures = failures
        elif failures and not self.evidence.interruption:
            reason = f"{failures[0].sentence}, unless a fault's command did"
            self.evidence.interruption = Doubt(
                reason, "to crash a node that dscheck started, use --fault kill"
            )
