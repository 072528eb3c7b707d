"""A test run in real time: starts a system, drives it with a workload and faults, and writes a folder.

`Run.record` creates the network, starts the system and lets the workload create its tables. Then it starts
the clients, and the harness injects the faults and takes the final reads. The folder gets the servers' logs,
and:

    history.jsonl  the operations, with the account in its header
    plan.json      the options and the injected faults, from which the run can be repeated
    run.json       the system's version, the settings and the account

The system under test is called `database` here, whatever its kind.
"""

import json
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Any, Final, NoReturn

from dscheck.common.account import Account, Doubt, parse_accepted
from dscheck.common.errors import DscheckError
from dscheck.common.files import create_folder
from dscheck.common.launching.access import Paths, Variables, grant
from dscheck.common.platforms import require_posix
from dscheck.common.redaction import mask_folder, redact
from dscheck.common.stored import RUN
from dscheck.harness.account import NO_FINAL_READ
from dscheck.harness.environment import Environment
from dscheck.harness.plan import MILLISECOND, SECOND, Plan, to_nanoseconds
from dscheck.harness.recovery import RecoveryRules
from dscheck.harness.run import Harness
from dscheck.histories.assertion_names import ASSERTIONS
from dscheck.histories.capture.recorder import Recorder, SharedRecorder
from dscheck.histories.history import FINDINGS, NODE_FAILURES, WHOLE_FINAL_READS, Finding
from dscheck.histories.setup_doubts import DENIED_WRITE, find_setup_doubt
from dscheck.recording import load as real_load
from dscheck.recording.accounting import (
    build_account,
    build_initial_header,
    list_declared_doubts,
    redact_account,
    store_account,
)
from dscheck.recording.assertion_files import AssertionFiles, collect_assertions
from dscheck.recording.assertions.programs import ProgramAssertions
from dscheck.recording.assertions.results import MISSING_MODEL, AssertionCounts, InconclusiveAssertionError
from dscheck.recording.assertions.workload import list_eventual_checks
from dscheck.recording.clients import ClientProcesses, ClientThreads
from dscheck.recording.command_faults import CommandFault
from dscheck.recording.faults import (
    FAILOVER,
    POWER,
    SLOW_DISK,
    create_network,
    list_faults,
    require_servers,
)
from dscheck.recording.health import count_nodes, is_users_server, name_nodes
from dscheck.recording.load import RealLoad
from dscheck.recording.lookup import format_source, locate_source
from dscheck.recording.nodes import RealNodes
from dscheck.recording.plan_file import LOAD_OPTIONS, SYSTEM_OPTIONS, SavedPlan, check_steps, write_plan
from dscheck.recording.processes import (
    describe_denied_writes,
    describe_private_files,
    doubt_missing_packages,
    get_start_timeout,
    limit_starts,
    wait_until,
)
from dscheck.recording.real_clock import RealClock
from dscheck.recording.systems import SYSTEMS, format_system_source
from dscheck.recording.systems.databases.schema import SchemaLeftError
from dscheck.recording.systems.findings import FindingError
from dscheck.recording.systems.invalid import raise_if_invalid
from dscheck.recording.systems.steps import select_steps
from dscheck.recording.systems.system import NoEffect, Session, System
from dscheck.recording.workloads import WORKLOADS, get_workload_name
from dscheck.recording.workloads.workload import (
    Progress,
    Workload,
    has_final_read,
    has_own_operations,
    is_built_in,
)

HISTORY_FILE: Final = "history.jsonl"
_METADATA_FILE: Final = "run.json"
"""The description of a run, written last."""
_RECOVERY_TIMEOUT_SECONDS: Final = 30.0
_UNREPORTED_EXTRA_SECONDS: Final = 10
"""A plan may outlast `Run.seconds` by this much before the user gets a message about it."""
_ABORTED: Final = Doubt("an error or an interrupt ended the run", "record again", name="unfinished-run")
_MAX_EXTENSION: Final = 10 * SECOND
"""A run without faults goes on for up to so long, until enough of its writes have succeeded."""
_FILL_INTERVAL: Final = SECOND // 4
_RETRY_INTERVAL: Final = 20 * MILLISECOND


class _UncheckedHistory(Path):
    """The result of `Run.record`. A plain path is true, so `assert run.record(...)` would always pass."""

    def __bool__(self) -> NoReturn:
        raise DscheckError("a recording is not a verdict: write `dscheck.verify(run.record(...)).check()`")

    def with_segments(self, *segments: Any) -> Path:  # type: ignore[override]
        return Path(*segments)


@dataclass(frozen=True, kw_only=True)
class Run:
    """The settings of a recording, as for `dscheck record`. Its method `record` runs it.

    For example:

        system, url = resolve_system("redis")
        run = Run(database=system, url=url, workload=load_workload_class("cas")(keys=4), faults=("kill",))
        result = dscheck.verify(run.record(Path("run")))
    """

    database: type[System]
    """The class of the system under test, from `resolve_system` or your own."""
    workload: Workload
    """The operations that the clients perform."""
    level: str = ""
    """The isolation level or read mode: a key of the system's `levels`, by default the first."""
    url: str = field(default="", repr=False)  # it may have a password
    """The URL of a running server. Without one, dscheck starts the servers."""
    seconds: float = 5.0
    """How long the clients run before the recovery phase. The last round of faults may take longer."""
    clients: int = 8
    """The number of concurrent clients."""
    processes: int = 1
    """The number of processes that the clients are spread over."""
    rate: float | None = None
    """Workload steps per second, over all clients. None means as fast as possible."""
    seed: int = 0
    """The seed decides the random choices of clients and faults, but not their timing."""
    faults: tuple[str | CommandFault, ...] = ()
    """Built-in faults and the system's own steps by name, and faults that commands inject."""
    nodes: int = 0
    """The number of nodes; 0 means the system's default."""
    allow_vacuous: bool = False
    """Accept all doubts, as that a fault never took effect. The history stores this for its check."""
    accept: str | Iterable[str] = ()
    """The names of the doubts to accept. The history stores them for its check."""
    program: str | Path | None = None
    """The server's executable or its folder; by default the one on the PATH."""
    start_timeout: float | None = None
    """The time limit for a server to start or restart, in seconds; 60 by default."""
    recovery_timeout: float | None = None
    """The time limit for the system to work again after a fault, in seconds; 30 by default."""
    server_settings: Mapping[str, str] = field(default_factory=dict, repr=False, hash=False)
    """Settings of the servers that dscheck starts, by their own names, such as `{"fsync": "off"}`."""
    env: Variables = field(default=(), repr=False, hash=False)
    """Variables for the programs: a dict, or a list of `NAME` and `NAME=VALUE`."""
    writable: Paths = ()
    """Your files and folders that the programs may change."""
    plan: Plan | None = field(default=None, repr=False)
    """The faults to inject, from `read_plan`, instead of random ones. `faults` must name each of them."""
    model: str | None = None
    """The data type with which `dscheck replay` checks the run, as for `verify`. It is only saved."""
    consistency: str | Sequence[str] = ()
    """The levels that `dscheck verify FOLDER` checks instead of the system's. They are only saved."""

    def record(
        self,
        into: Path,
        report: Callable[[str], None] = lambda text: None,
        *,
        numbered: bool = False,
        raise_on_violation: bool = True,
    ) -> Path:
        """Record a history, without checking it. In a test, write `dscheck.verify(run.record(...)).check()`.

        Args:
            into: The folder to create for the history, the logs, `plan.json` and `run.json`.
            report: Called with each progress message.
            numbered: Append the first unused number to the folder's name.
            raise_on_violation: Raise if an assertion or a node fails. Otherwise only `verify` reports that.

        Returns:
            The path of the history file. It has no truth value, since it is not a verdict.

        Raises:
            AssertionError: If the run itself has shown a violation. The folder is complete.
            DscheckError: If the system does not start, or no operation succeeds.
        """
        require_posix("recording")
        self._validate()
        nodes = self.nodes or self.database.sizes.start
        # A user's override of `started` may lack this parameter, so it is passed only if it is needed.
        settings: dict[str, Any] = {"settings": self.server_settings} if self.server_settings else {}
        # Servers need not sync to disk in most runs, but a slow disk has an effect only if they do.
        syncs = any(fault.startswith(SLOW_DISK) for fault in self._built_in_faults)
        with (
            grant(self.env, self.writable),
            limit_starts(self.start_timeout),
            collect_assertions() as files,
            closing(create_network(self._built_in_faults, self.database, nodes)) as network,
            create_folder(into, numbered) as folder,
            _mask_secrets(folder),
            _announce_start_logs(folder, report),
            _tolerate_leftover_schema(folder, report),
            self.database.started(
                self.level,
                self.url,
                folder,
                network,
                has_disk=POWER in self.faults,
                syncs=syncs,
                program=self.program,
                **settings,
            ) as database,
        ):
            self._check_faults(database, report)
            version = database.version()
            report(f"{version} is ready")
            if self.server_settings:
                report(database.server_settings.describe())
            if network.description:
                report(network.description)
            with closing(database.session()) as session, _explain_errors(session, folder, report):
                self.workload.prepare(session)
                if database.disk:  # the tables must survive a loss of power, even if the server never syncs
                    database.disk.sync()
                outcome = self._record_history(database, session, folder / HISTORY_FILE, files, report)
                metadata = {
                    **RUN.header(),
                    "system": version,
                    "nodes": nodes,
                    "network": network.description,
                    "level": database.level,
                    "consistency": _get_promised_level(database, self.workload),
                    "requested_levels": self._list_requested_levels(),
                    **self._describe_settings(),
                    **outcome,
                }
                (folder / _METADATA_FILE).write_text(json.dumps(metadata, indent=2) + "\n", "utf-8")
        violations = [*outcome[FINDINGS], *outcome[NODE_FAILURES]]
        if raise_on_violation and violations and not find_setup_doubt(Account.from_json(outcome["account"])):
            raise AssertionError(f"{violations[0]['sentence']}\nfor the report: dscheck verify {folder}")
        return _UncheckedHistory(folder / HISTORY_FILE)

    @cached_property
    def _acceptance(self) -> Account:
        declared = list_declared_doubts(self.database, type(self.workload))
        return Account(accepted=parse_accepted(self.accept), declared=declared)

    @property
    def _built_in_faults(self) -> list[str]:
        return [
            fault for fault in self.faults if isinstance(fault, str) and fault in list_faults(self.database)
        ]

    @property
    def _commands(self) -> list[CommandFault]:
        return [fault for fault in self.faults if not isinstance(fault, str)]

    @property
    def _fault_names(self) -> list[str]:
        return [fault if isinstance(fault, str) else fault.name for fault in self.faults]

    def _check_faults(self, database: System, report: Callable[[str], None]) -> None:
        names = name_nodes(database)
        # The nodes that each fault can hit: all of them, unless a command has its own list.
        targets: dict[str, Sequence[str]] = dict.fromkeys(self._fault_names, names)
        if self._built_in_faults:
            require_servers(database)
        for command in self._commands:
            command.check(database)
            if command._has_targets:
                targets[command.name] = command._list_names(database)
                if (count := len(targets[command.name])) < len(names):
                    report(f"{command.name} can hit only the {count} named nodes, of {len(names)}")
        if self.plan:
            check_steps(self.plan, targets)
            seconds = max((step.time for step in self.plan.steps), default=0) / SECOND
            if seconds > self.seconds + _UNREPORTED_EXTRA_SECONDS:
                report(f"the run lasts until the plan's last step, at {seconds:.0f} s")

    def _validate(self) -> None:
        require_offered(self.database, self.workload)
        _ = self._acceptance  # it raises for invalid names
        select_steps(
            self.database,
            (fault for fault in self.faults if isinstance(fault, str)),
            list_faults(self.database),
        )
        for fault in self.faults:
            if isinstance(fault, CommandFault) and self._fault_names.count(fault.name) > 1:
                raise DscheckError(f"two faults have the name {fault.name}: rename one")
        if self.url and self._built_in_faults:
            raise DscheckError(
                f"cannot inject faults into {self.database.name}: dscheck did not start the server; "
                f"use `--fault-command`, or record `{self.database.name}` instead of the URL"
            )
        if self.url and self.nodes > self.database.sizes.start:
            raise DscheckError("a URL names its running nodes: remove `--nodes`")
        if self.processes > self.clients:
            raise DscheckError(f"each process needs a client: add `--clients {self.processes}` or more")
        has_own_checks = list_eventual_checks(type(self.workload))
        if self.processes > 1 and (has_own_checks or has_own_operations(self.workload, self.database)):
            raise DscheckError("the workload's checks need the data of all clients: remove `--processes`")
        if self.processes > 1 and (self.database.requires_single_process or FAILOVER in self.faults):
            qualifier = (
                f"of {self.database.name}"
                if self.database.requires_single_process
                else f"that follow a {FAILOVER}"
            )
            raise DscheckError(f"clients {qualifier} must share one process: remove `--processes`")

    def _list_requested_levels(self) -> list[str]:
        levels = self.consistency or self.workload.verify_level or ()
        return [levels] if isinstance(levels, str) else list(levels)

    def _describe_settings(self) -> dict[str, Any]:
        workload = self.workload
        load = {
            "workload": get_workload_name(workload),
            "keys": workload.keys,
            "skew": workload.skew,
            "longest": workload.longest,
        }
        fields = ("clients", "processes", "rate", "seconds", "seed")
        choices = {"faults": self._fault_names, "server_settings": dict(self.server_settings)}
        return load | {name: getattr(self, name) for name in fields} | choices

    def _redact(self, text: str) -> str:
        return redact(text, [self.url])

    def _may_lag(self, database: System) -> bool:
        """Return whether reads may be stale, so that the final reads must wait for replicas to catch up.

        That is so in a cluster. A user's single node may also have replicas or a cache behind it, unless it
        promises a level that forbids stale reads.
        """
        if count_nodes(database) > 1:
            return True
        # A built-in system that dscheck starts itself has no hidden replicas.
        is_users_system = bool(self.url) or format_system_source(self.database) not in SYSTEMS
        level = _get_promised_level(database, self.workload) or database.level
        return is_users_system and level not in ("linearizable", "strict-serializable")

    def _record_history(
        self,
        database: System,
        session: Session,
        history: Path,
        files: AssertionFiles,
        report: Callable[[str], None],
    ) -> dict[str, Any]:
        """Write the history, its account and the plan, also after an error. Return fields for run.json."""
        recorder_class = Recorder if self.processes == 1 else SharedRecorder
        header = build_header(database, self.workload, has_faults=bool(self.faults))
        recorder = recorder_class(history, no_effect=NoEffect, **build_initial_header(header))
        timeout, clock = self.recovery_timeout or _RECOVERY_TIMEOUT_SECONDS, RealClock()
        nodes = RealNodes(database, self._commands, report, recorder, timeout, session.errors)
        load = RealLoad(
            database,
            self.workload,
            recorder,
            clock,
            clients=self.clients,
            processes=self.processes,
            rate=self.rate,
            seed=self.seed,
            timeout=timeout,
        )
        rules = RecoveryRules(
            timeout=to_nanoseconds(timeout),
            has_final_read=load.has_final_phase,
            retry_interval=_RETRY_INTERVAL,
            settle=to_nanoseconds(database.settle_seconds) if self._may_lag(database) else None,
            settle_advice=advise_on_settling(self.database),
        )
        harness = Harness(Environment(clock, nodes, load), rules)
        findings: list[Finding] = []
        inconclusive: list[Doubt] = []
        programs = ProgramAssertions()

        def raise_failure() -> None:
            for written in files.read():
                programs.add(*written)
            if programs.failure:
                raise programs.failure
            load.raise_failure()

        clock.check, is_complete = raise_failure, False
        try:
            with recorder, closing(load):
                load.start()
                self._run_plan(harness, database, session, clock, nodes, load)
                raise_failure()
            is_complete = True
        except InconclusiveAssertionError as error:
            inconclusive.append(error.doubt)
        except FindingError as error:
            findings.append(Finding(error.level, self._redact(str(error))))
        except DscheckError as error:  # its message may quote the password
            if type(error) is DscheckError and self._redact(str(error)) != str(error):
                raise DscheckError(self._redact(str(error))) from None
            raise
        finally:
            failures = nodes.collect_failures(self._redact)
            denials = list(map(self._redact, describe_denied_writes(database.servers)))
            setup_doubts = list(
                doubt_missing_packages(database.servers, has_ended_early=bool(findings or failures))
            )
            if denials and (failures or findings):
                setup_doubts.append(Doubt(denials.pop(0), name=DENIED_WRITE))
            was_cut_short = bool(findings or inconclusive)
            account = Account(untested=(*inconclusive, *setup_doubts)) + build_account(
                history, harness, load, self.faults, has_failure=bool(failures), was_cut_short=was_cut_short
            )
            counts = load.assertions.count() + programs.counts
            if not (is_complete or was_cut_short):
                account += Account(untested=(_ABORTED,))
            if self.model:
                counts += AssertionCounts(doubts=(MISSING_MODEL,))
            account += Account(exercised=tuple(counts.list_exercises()))
            if not (was_cut_short or failures):
                account += programs.account + load.assertions.build_account()
                account += Account(untested=(*counts.find_unreached(), *self._doubt_faults(database, load)))
            account = (
                redact_account(account, self._redact)
                + self._acceptance
                + Account(
                    assumptions=(
                        *load.assumptions,
                        *denials,
                        *describe_private_files(database.servers),
                    ),
                    allow_vacuous=self.allow_vacuous and not inconclusive,
                )
            )
            store_account(account, history, failures, findings, counts.to_hints())
            self._save_plan(history.parent, Plan(self.seed, tuple(harness.list_fault_steps())))
        for finding in findings:
            for line in finding.sentence.splitlines():
                report(line)
        for failure in failures:
            report(failure.sentence)
        if not (was_cut_short or failures):
            nodes.report_logs(harness.list_unrecovered_nodes(), self._redact)
        return {
            "account": account.to_json(),
            "last_error": self._redact(load.progress.last_error),
            "denied_writes": denials,
            NODE_FAILURES: [failure._asdict() for failure in failures],
            FINDINGS: [finding._asdict() for finding in findings],
        }

    def _doubt_faults(self, database: System, load: RealLoad) -> Iterator[Doubt]:
        """Yield the reasons why the damage of a fault may have gone unnoticed."""
        if self.faults:
            yield from database._list_fault_doubts()
            if not load.has_final_phase:
                yield NO_FINAL_READ

    def _run_plan(
        self,
        harness: Harness,
        database: System,
        session: Session,
        clock: RealClock,
        nodes: RealNodes,
        load: RealLoad,
    ) -> None:
        duration = to_nanoseconds(self.seconds)
        harness.start(self.plan.steps if self.plan else ())
        # No leader was found at the start, but the first election may only be slow. So wait until a step
        # succeeds or a node fails, and look again.
        if not database.has_leader:
            timeout = to_nanoseconds(get_start_timeout())
            clock.advance(timeout, lambda: load.progress.done > 0 or bool(nodes.list_failed()))
            database.has_leader = database.leader() is not None
        try:
            self._wait_for_first_success(load.progress, load.clients)
        except DscheckError:
            clock.check()
            if not nodes.list_failed():  # otherwise a node has crashed, which is a violation
                raise
        expected_errors: tuple[type[BaseException], ...] = (NoEffect, *session.errors)

        def fill() -> None:
            """Add rows for future keys, which must exist before a workload moves on to them, and schedule the
            next call."""
            if harness.recovery_time is None and harness.elapsed < duration:
                try:
                    if not harness.nemesis.is_running_step:
                        self.workload.fill(session)
                except expected_errors:  # retried the next time
                    session.close()
                clock.schedule(clock.update() + _FILL_INTERVAL, fill)

        clock.schedule(clock.update() + _FILL_INTERVAL, fill)
        if not self.faults:  # on a busy machine, a short run may have had little but conflicts
            clock.advance(
                max(0, duration + _MAX_EXTENSION - harness.elapsed),
                lambda: (
                    harness.nemesis.must_stop() or (harness.elapsed >= duration and not load.lacks_writes())
                ),
            )
        random_faults = () if self.plan else self._fault_names
        harness.run(nodes.draw_rounds(random_faults, harness, duration, self.seed), duration)

    def _save_plan(self, folder: Path, plan: Plan) -> None:
        workload = self.workload
        values = vars(self) | {"keys": workload.keys, "skew": workload.skew, "longest": workload.longest}
        values |= {
            "program": self.program and str(self.program),
            "server_settings": dict(self.server_settings),
        }
        saved = SavedPlan(
            system=format_system_source(self.database),
            has_url=bool(self.url),
            system_options={name: values[name] for name in SYSTEM_OPTIONS},
            workload=format_source(type(self.workload), WORKLOADS, "dscheck.recording.workloads"),
            load_options={name: values[name] for name in LOAD_OPTIONS},
            commands=[command.name for command in self._commands],
            node_names=list(self._commands[0].nodes) if self._commands else [],
            plan=plan,
        )
        write_plan(folder, saved, self.model and locate_source(self.model))

    def _wait_for_first_success(self, progress: Progress, clients: ClientThreads | ClientProcesses) -> None:
        """Wait for a successful step, so that faults hit a working system. Raises DscheckError on timeout."""
        timeout = real_load.CLIENT_TIMEOUT_SECONDS
        if not wait_until(lambda: progress.done > 0 or bool(clients.failure), timeout):
            problem = f"{self.database.name} completed no operation within {timeout:.0f} s"
            raise DscheckError(f"{problem}: {self._redact(progress.last_error) or 'no reply was received'}")


def require_offered(system: type[System], workload: Workload) -> None:
    if misplaced := list_eventual_checks(system):
        raise DscheckError(f"`{min(misplaced)}` of {system.name} has @eventually: move it to the workload")
    if (needs := workload.needs) not in system.offers and not has_own_operations(workload, system):
        advice = f"use `--workload {system.default_workload}`"
        if not system.offers:
            advice = (
                "it has only operations of its own, so give it a workload without `needs` and `tables`, in "
                "its file or with `--workload FILE.py`; or define `read` and `write`, for example"
            )
        elif get_workload_name(workload) == system.default_workload:
            advice = f"choose a workload for one of its interfaces: {', '.join(system.offers)}"
        elif not is_built_in(workload.act):
            advice += f", or set `needs` in your workload to one of {', '.join(system.offers)}"
        raise DscheckError(f"{system.name} does not support {needs} workloads: {advice}")


def advise_on_settling(system: type[System]) -> str:
    """Return how to lengthen the pause before the final reads, which only a user's class can."""
    return (
        "" if format_system_source(system) in SYSTEMS else " (if that takes longer, raise `settle_seconds`)"
    )


def _get_promised_level(system: System, workload: Workload) -> str | None:
    return workload.verify_level or system.consistency_names.get(system.level)


def build_header(system: System, workload: Workload, *, has_faults: bool) -> dict[str, Any]:
    """WHOLE_FINAL_READS says that the final reads cover all data, so that a missing write is lost. That is
    known only of a built-in `finish`."""
    header = workload._build_header(system, has_faults=has_faults)
    # A name such as `add` may mean anything in an application, so no data type is guessed from it.
    if has_own_operations(workload, system.__class__):
        header = {"datatype": ASSERTIONS, **header}
    hints = {
        WHOLE_FINAL_READS: has_final_read(workload) and is_built_in(workload.finish),
        "promised_level": _get_promised_level(system, workload) or f"{system.name}:{system.level}",
        "one_node": count_nodes(system) == 1 and not is_users_server(system),  # a URL may lead to a cluster
    }
    return {**header, "hints": {**hints, **header.get("hints", {})}}


@contextmanager
def _mask_secrets(folder: Path) -> Iterator[None]:
    """Mask the folder however the run ends, once the servers' logs are in it."""
    try:
        yield
    finally:
        try:
            mask_folder(folder)
        except OSError as error:
            raise DscheckError(f"cannot mask the secrets in {folder}: {error.strerror}; delete it") from error


@contextmanager
def _announce_start_logs(folder: Path, report: Callable[[str], None]) -> Iterator[None]:
    try:
        yield
    except DscheckError:
        if any(folder.glob("*.log")) and not (folder / HISTORY_FILE).exists():
            report(f"the servers' logs are in {folder}")
        raise


@contextmanager
def _tolerate_leftover_schema(folder: Path, report: Callable[[str], None]) -> Iterator[None]:
    """If the run's data cannot be removed from a user's server, report that, but keep a complete run."""
    try:
        yield
    except SchemaLeftError as error:
        # That file is written last, so the run is incomplete without it.
        if not (folder / _METADATA_FILE).exists():
            raise
        report(str(error))


@contextmanager
def _explain_errors(session: Session, folder: Path, report: Callable[[str], None]) -> Iterator[None]:
    expected_errors: tuple[type[BaseException], ...] = (NoEffect, *session.errors)
    try:
        yield
    except OSError as error:
        raise DscheckError(f"cannot write to {folder}: {error.strerror or error}") from error
    except expected_errors as error:
        # Clients record such errors in the history, so one that gets here is from preparing the tables.
        raise_if_invalid(error)
        raise DscheckError(f"cannot create the tables: {error}") from error
    except KeyboardInterrupt:
        if (folder / HISTORY_FILE).exists():
            report(f"partial history: {folder / HISTORY_FILE}")
        raise
