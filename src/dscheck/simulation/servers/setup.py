"""The setup of `record --simulate`: the system, the workload, and how a run is executed and checked.

A saved plan.json has two further fields for it, `system` and `load`.
"""

import os
import re
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any, ClassVar, Final

from dscheck.common.account import Omission
from dscheck.common.errors import DscheckError
from dscheck.common.option_names import format_option
from dscheck.common.report.tree import Fact
from dscheck.consistency.level_result import INTERRUPT_REASON
from dscheck.consistency.levels import split_levels
from dscheck.harness.plan import Plan, require_range
from dscheck.harness.relocation import Place, keep_class_name
from dscheck.recording.accounting import list_declared_doubts
from dscheck.recording.assertions.results import MISSING_MODEL, AssertionCounts
from dscheck.recording.assertions.workload import has_final_phase
from dscheck.recording.lookup import format_source, locate_source, parse_file_path
from dscheck.recording.run import require_offered
from dscheck.recording.systems.application import Application
from dscheck.recording.systems.library import LibrarySystem
from dscheck.recording.workloads import WORKLOADS, get_workload_name, load_workload_class
from dscheck.recording.workloads.workload import Workload
from dscheck.simulation.drawing.points.survey import ANY_NODE
from dscheck.simulation.execution.envelopes import SETUP_CLIENT
from dscheck.simulation.execution.workloads import WorkloadFactory, locate_errors
from dscheck.simulation.machines.machine import Host
from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.supervised import UnsupportedError
from dscheck.simulation.search.trial import CHECK_SECONDS, Setup
from dscheck.simulation.servers.client_program.withheld import list_withheld_variables
from dscheck.simulation.servers.clocks import substitute_clocks
from dscheck.simulation.servers.half_open import LAG_LEVELS, execute_with_timers
from dscheck.simulation.servers.host import ServerHost
from dscheck.simulation.servers.run import execute_on_servers
from dscheck.simulation.servers.system import SYSTEM_SHAPE, SimulatedSystem
from dscheck.simulation.settings import Settings
from dscheck.simulation.trace import Run
from dscheck.simulation.verdict.checking import RunCheck, conclude_check
from dscheck.simulation.verdict.final_reads import discount_unsettled
from dscheck.simulation.verdict.levels import read_history
from dscheck.simulation.verdict.recorded_check import check_run, validate_level_names, validate_model

SERVERS_SHAPE: Final = {
    "system": SYSTEM_SHAPE,
    "load": {"keys": int, "skew": float, "longest": int},
    "model?": str,
}
"""`load` has the workload's options."""
_FILE: Final = re.compile(r".*\.py(:\w*)?", re.DOTALL)
"""The source of a class in a user's file."""


@dataclass(frozen=True)
class SystemWorkloadFactory(WorkloadFactory):
    """Creates a workload of `recording`."""

    options: Mapping[str, Any] = field(default_factory=dict)
    """The workload's arguments.

    `keys` is the number of keys, `skew` the Zipf exponent for choosing one, and `longest` the maximum number
    of reads and writes in a transaction.
    """

    def __call__(self) -> Workload:
        with locate_errors():
            return self.workload_class(
                self.options["keys"], skew=self.options["skew"], longest=self.options["longest"]
            )

    @cached_property
    def workload_class(self) -> type[Workload]:
        return load_workload_class(self.origin) if isinstance(self.origin, str) else self.origin

    @property
    def name(self) -> str:
        return get_workload_name(self())

    @property
    def source(self) -> str:
        if isinstance(self.origin, str):
            return self.origin
        return format_source(self.origin, WORKLOADS, "dscheck.recording.workloads")

    @property
    def has_final_read(self) -> bool:
        return has_final_phase(self())

    @property
    def needs_settling(self) -> bool:
        return True


@dataclass(frozen=True, kw_only=True)
class ServerSetup(Setup):
    """The setup of a system's servers.

    The inherited `program`, which is the node's command in `simulate`, here only names the system. A history
    is normally checked at the consistency level that the system promises. The inherited `consistency` is
    empty, or has one level to check instead.
    """

    system: SimulatedSystem
    workload: SystemWorkloadFactory
    model: str | None = None
    """The data type that the user has named, with an absolute path if it is in a file."""

    default_runs: ClassVar = 20
    has_checkpoints: ClassVar = True

    @classmethod
    def create(
        cls,
        system: SimulatedSystem,
        workload: SystemWorkloadFactory,
        settings: Settings,
        consistency: Iterable[str],
        model: str | None = None,
    ) -> ServerSetup:
        """Return a setup without loading the user's files, so that reading a saved plan runs no code."""
        program = Program((system.source,), {})
        levels = tuple(consistency)
        return cls(
            program=program,
            variables={},
            workload=workload,
            settings=settings,
            consistency=levels,
            real_time=False,
            system=system,
            model=model,
        )

    @classmethod
    def from_json(cls, stored: Mapping[str, Any], settings: Settings) -> ServerSetup:
        """Raises OptionError for a value that is out of range."""
        for name in ("keys", "longest"):
            require_range(f"load.{name}", stored["load"][name], 1, 10**6)
        workload = SystemWorkloadFactory(stored["workload"], options=stored["load"])
        setup = cls.create(
            SimulatedSystem.from_json(stored["system"]),
            workload,
            settings,
            stored["consistency"],
            stored.get("model"),
        )
        return replace(setup, variables=stored["variables"])

    def list_further_fields(self, run: Run) -> dict[str, Any]:
        system = {**self.system.to_json(), "client_program": SETUP_CLIENT in run.logs}
        model = {"model": self.model} if self.model else {}
        return {"system": system, "load": dict(self.workload.options), **model}

    def describe_options(self) -> dict[str, Any]:
        own = {**self.system.to_json(), **self.workload.options, "model": self.model}
        if self.variables:
            own["env"] = sorted(self.variables)
        return super().describe_options() | own

    def prepare_replay(
        self, command: Sequence[str], workload: str | None, place: Place, announce: Callable[[str], None]
    ) -> Setup:
        """Return this stored setup, with its files as they are now.

        `command` may have the system's file, another executable for the servers, or both. `workload` is the
        source of another workload. `announce` gets lines that say which code will run.
        """
        stored, (source, program) = self.system, self._split_command(command)
        sources = [stored.source, self.workload.source, stored.program or "", *stored.settings.values()]
        relocation = place.locate([*sources, self.model or ""], source)
        system = replace(
            stored,
            origin=source or relocation.apply(stored.source),
            program=program or (stored.program and relocation.apply(stored.program)),
            settings={name: relocation.apply(value) for name, value in stored.settings.items()},
        )
        if not source and _FILE.fullmatch(system.source) and not parse_file_path(system.source).is_file():
            raise DscheckError(
                f"cannot find the system's file {parse_file_path(system.source)}: "
                "replay in a checkout that has it, or add `-- ./FILE.py`"
            )
        announce(f"system: {system.source}" + (f", with {system.program}" if system.program else ""))
        origin = locate_source(workload) if workload else relocation.apply(self.workload.source)
        if origin not in WORKLOADS:
            announce(f"workload: {origin}")
        if model := self.model and relocation.apply(self.model):
            announce(f"model: {model}")
        return replace(
            self,
            program=Program((system.source,), {}),
            system=system,
            workload=replace(self.workload, origin=origin),
            model=model,
            relocation=relocation,
        )

    def _split_command(self, command: Sequence[str]) -> tuple[str, str]:
        """Return the system's source and the servers' executable that a replay names; each may be empty."""
        words, source = list(command), ""
        is_file = words and _FILE.fullmatch(words[0]) and _FILE.fullmatch(self.system.source)
        # The executable may be a script of Python too.
        if is_file and os.path.basename(words[0]) != os.path.basename(self.system.program or ""):
            source = keep_class_name(locate_source(words.pop(0)), self.system.source)
        if len(words) > 1:
            raise DscheckError(
                "the system chooses its servers' arguments: name only its file or their executable after --"
            )
        return source, locate_program(words[0]) if words else ""

    @property
    def name(self) -> str:
        return self.system.system_class.name

    @property
    def _levels(self) -> str | tuple[str, ...]:
        """The levels to check instead of the system's: the user's, else the workload's own, else none."""
        return self.consistency or self.workload.workload_class.verify_level

    def list_declared_doubts(self) -> tuple[str, ...]:
        return list_declared_doubts(self.system.system_class, self.workload.workload_class)

    def list_restartable_roles(self) -> Collection[str]:
        """Only a `LibrarySystem` is known to start its nodes by polling them."""
        system = self.system.system_class
        if issubclass(system, Application):
            return [name for name, role in system.roles.items() if not role.system]
        return [ANY_NODE] if issubclass(system, LibrarySystem) else []

    def describe_clients(self) -> str:
        return f"{format_option('clients')} is {self.settings.concurrency}"

    def list_unused_input(self, host: Host) -> Iterable[Omission]:
        if not self.system.begins_in_program:
            return ()
        return list_withheld_variables(self.system.system_class, host.access.variables)

    def list_facts(self) -> list[Fact]:
        settings = ", ".join(f"{name}={value}" for name, value in self.system.settings.items())
        texts = {"mode": self.system.level, "settings": settings, "model": self.model}
        return [Fact(title, text, "note") for title, text in texts.items() if text]

    def create_host(self) -> tuple[Host, str]:
        """Return a host, and the reason for running in real time, which is always empty here.

        Raises DscheckError if the system does not support the workload or the faults, if a level is unknown,
        or if simulation is impossible.
        """
        self.system.check(self.settings.faults)
        require_offered(self.system.system_class, self.workload())
        validate_level_names(self.system.system_class, self.workload.workload_class.verify_level)
        split_levels(self.consistency)
        validate_model(self.model)
        if self.settings.roles != self.system.system_class._node_roles:
            raise DscheckError(f"the roles of {self.name} have changed since the run was saved: record again")
        if self.workload.workload_class.needs == "revisions":
            raise DscheckError(f"cannot simulate the workload {self.workload.name}: its watches need threads")
        try:
            return ServerHost(), ""
        except UnsupportedError as error:
            raise DscheckError(f"cannot simulate {self.name}: {error}; or record in real time") from error

    def execute(self, host: Host, plan: Plan, deadline: float) -> Run:
        assert isinstance(host, ServerHost)
        with substitute_clocks([self.system.system_class, self.workload.workload_class]):
            run = execute_with_timers(
                lambda half_open: execute_on_servers(
                    host, self.system, self.workload, self.settings, plan, half_open, deadline
                ),
                lambda run: self.check(run, None),
            )
        return _require_model(run) if self.model else run

    def check(self, run: Run, seconds: float | None) -> RunCheck:
        """Check a run as `record` does, within `seconds`.

        If it was cut off at a limit, or its nodes did not recover from the faults, its final reads may be
        missing or stale. A violation of a level that depends on them is then undecided.
        """
        if not (run.outcomes or run.finding):  # no call was recorded
            return conclude_check(run, None)
        history, system = read_history(run.history), self.system
        verification = check_run(
            history, system.system_class, system.full_level, self._levels, seconds, self.model, CHECK_SECONDS
        )
        if verification.abort_reason == INTERRUPT_REASON:
            raise KeyboardInterrupt
        if run.may_catch_up:
            return conclude_check(run, discount_unsettled(verification, LAG_LEVELS))
        is_unsettled = run.limit or run.recovery_doubts
        return conclude_check(run, discount_unsettled(verification) if is_unsettled else verification)


def _require_model(run: Run) -> Run:
    """Note in the history that its assertions are not all that a later check needs."""
    return run.with_hints((run.assertions + AssertionCounts(doubts=(MISSING_MODEL,))).to_hints())


def locate_program(program: str) -> str:
    """Return the absolute path of an executable or its folder, unless it is to be found on the PATH."""
    return os.path.abspath(program) if os.path.exists(program) else program
