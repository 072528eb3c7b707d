"""A recording run: starts a system, drives it with a workload and faults, and writes a results folder."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, contextmanager
from dataclasses import dataclass, field
from itertools import count
from pathlib import Path
from random import Random
from threading import Event
from time import monotonic, sleep
from typing import Any, Final

from dscheck._compat import aliases
from dscheck.common.account import Account
from dscheck.common.errors import DscheckError
from dscheck.common.files import create_folder
from dscheck.common.redaction import redact
from dscheck.common.stored import RUN
from dscheck.histories.capture.recorder import Recorder, SharedRecorder
from dscheck.histories.history import FINDINGS, NODE_FAILURES, WHOLE_FINAL_READS, Finding
from dscheck.recording.accounting import Evidence, build_initial_header, store_account
from dscheck.recording.clients import ClientProcesses, ClientThreads
from dscheck.recording.command_faults import CommandFault
from dscheck.recording.faults import FAILOVER, POWER, SLOW_DISK, create_network, require_servers
from dscheck.recording.health import count_nodes
from dscheck.recording.nemesis import Nemesis
from dscheck.recording.processes import get_start_timeout, limit_starts, wait_until
from dscheck.recording.recovery import Recovery
from dscheck.recording.routing import Router
from dscheck.recording.systems.databases.schema import SchemaLeftError
from dscheck.recording.systems.findings import FindingError
from dscheck.recording.systems.invalid import raise_if_invalid
from dscheck.recording.systems.system import NoEffect, Session, System
from dscheck.recording.workloads import get_workload_name
from dscheck.recording.workloads.workload import Client, Progress, Workload, has_final_read, is_built_in

HISTORY_FILE: Final = "history.jsonl"
_METADATA_FILE: Final = "run.json"
"""The description of a run, written last."""
_CLIENT_TIMEOUT_SECONDS: Final = 10.0
"""The time limit for clients to complete their first operation, and to stop after the run."""
_RECOVERY_TIMEOUT_SECONDS: Final = 30.0
"""The default of `Run.recovery_timeout`."""
_FAULT_INTERVAL_SECONDS: Final = 0.5
"""The fault-free time before each round of faults."""
_RECONNECT_SECONDS: Final = 0.05
"""A client's pause after losing its connection."""


@dataclass(frozen=True, kw_only=True)
class Run:
    """The settings of a recording run."""

    database: type[System]
    workload: Workload
    level: str = ""
    url: str = field(default="", repr=False)  # it may have a password
    seconds: float = 5.0
    clients: int = 8
    processes: int = 1
    """The number of processes that the clients are spread over."""
    rate: float | None = None
    """Workload steps per second, over all clients. None means as fast as possible."""
    seed: int = 0
    faults: tuple[str | CommandFault, ...] = ()
    """Built-in faults by name, and faults that commands inject."""
    nodes: int = 0
    """The number of nodes; 0 means the system's default."""
    allow_vacuous: bool = False
    """Accept a run in which a function or the final read never succeeded, or a fault never took effect."""
    program: str | Path | None = None
    """The server's executable or its folder; by default the one on the PATH."""
    start_timeout: float | None = None
    """The time limit for a server to start or restart, in seconds; 60 by default."""
    recovery_timeout: float | None = None
    """The time limit for the system to work again after a fault, in seconds; 30 by default."""
    server_settings: Mapping[str, str] = field(default_factory=dict, repr=False, hash=False)
    """Settings of the servers that dscheck starts, by their own names, such as `{"fsync": "off"}`."""

    @aliases.keywords({"told": "report"})
    def record(
        self, into: Path, report: Callable[[str], None] = lambda text: None, *, numbered: bool = False
    ) -> Path:
        """Record a history.

        Args:
            into: The folder to create for the history, the logs and `run.json`.
            report: Called with each progress message.
            numbered: Append the first unused number to the folder's name.

        Returns:
            The path of the history file.

        Raises:
            DscheckError: If the system does not start, or no operation succeeds.
        """
        self._validate()
        nodes = self.nodes or self.database.sizes.start
        # only if there are any, because a user's `started` may not take them
        settings: dict[str, Any] = {"settings": self.server_settings} if self.server_settings else {}
        syncs = any(fault.startswith(SLOW_DISK) for fault in self._built_in_faults)
        with (
            limit_starts(self.start_timeout),
            closing(create_network(self._built_in_faults, self.database, nodes)) as network,
            create_folder(into, numbered) as folder,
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
            self._check_faults(database)
            version = database.version()
            report(f"{version} is ready")
            if network.description:
                report(network.description)
            with closing(database.session()) as session, _explain_errors(session, folder, report):
                self.workload.prepare(session)
                outcome = self._record_history(database, session, folder / HISTORY_FILE, report)
                metadata = {
                    **RUN.header(),
                    "system": version,
                    "nodes": nodes,
                    "network": network.description,
                }
                consistency = self.workload.verify_level or database.consistency_names.get(database.level)
                metadata |= {"level": database.level, "consistency": consistency}
                metadata |= {**self._describe_settings(), **outcome}
                (folder / _METADATA_FILE).write_text(json.dumps(metadata, indent=2) + "\n", "utf-8")
        return folder / HISTORY_FILE

    @property
    def _built_in_faults(self) -> list[str]:
        return [fault for fault in self.faults if isinstance(fault, str)]

    @property
    def _fault_names(self) -> list[str]:
        return [fault if isinstance(fault, str) else fault.name for fault in self.faults]

    def _check_faults(self, database: System) -> None:
        for fault in self.faults:
            if isinstance(fault, str):
                require_servers(database)
            else:
                fault.check(database)

    def _validate(self) -> None:
        if (needs := self.workload.needs) not in self.database.offers:
            advice = f"use `--workload {self.database.default_workload}`"
            if not is_built_in(self.workload.act):
                advice += f", or set `needs` in your workload to one of {', '.join(self.database.offers)}"
            raise DscheckError(f"{self.database.name} does not support {needs} workloads: {advice}")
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
        if self.processes > 1 and (self.database.requires_single_process or FAILOVER in self.faults):
            qualifier = (
                f"of {self.database.name}"
                if self.database.requires_single_process
                else f"that follow a {FAILOVER}"
            )
            raise DscheckError(f"clients {qualifier} must share one process: remove `--processes`")

    def _describe_settings(self) -> dict[str, Any]:
        """Return the settings that are needed to reproduce the load."""
        workload = self.workload
        load = {
            "workload": get_workload_name(workload),
            "keys": workload.keys,
            "skew": workload.skew,
            "longest": workload.longest,
        }
        fields = ("clients", "processes", "rate", "seconds", "seed")
        return load | {name: getattr(self, name) for name in fields} | {"faults": self._fault_names}

    def _redact(self, text: str) -> str:
        return redact(text, [self.url])

    def _record_history(
        self, database: System, session: Session, history: Path, report: Callable[[str], None]
    ) -> dict[str, Any]:
        """Write the history with its account, also after an error; return the fields for run.json."""
        evidence = Evidence({name: [] for name in self._fault_names}, has_final_read(self.workload))
        evidence.commands = set(self._fault_names) - set(self._built_in_faults)
        recovery = Recovery(database, evidence, self.recovery_timeout or _RECOVERY_TIMEOUT_SECONDS)
        recorder_class = Recorder if self.processes == 1 else SharedRecorder
        header = self.workload._build_header(database, has_faults=bool(self.faults))
        level = self.workload.verify_level or database.consistency_names.get(database.level)
        hints = {
            WHOLE_FINAL_READS: evidence.has_final_read and is_built_in(self.workload.finish),
            "promised_level": level or f"{database.name}:{database.level}",
        }
        header = {**header, "hints": {**hints, **header.get("hints", {})}}
        recorder = recorder_class(history, no_effect=NoEffect, **build_initial_header(header))
        nemesis = Nemesis(self.faults, database, recorder, evidence, recovery, Random(self.seed), report)
        try:
            with recorder:
                self._drive(database, session, recorder, evidence, recovery, nemesis)
        except FindingError as error:
            evidence.findings.append(Finding(error.level, self._redact(str(error))))
            report(evidence.findings[0].sentence)
        finally:
            nemesis.collect_failures(self._redact)
            account = evidence.build_account(history, self._redact) + Account(
                allow_vacuous=self.allow_vacuous
            )
            store_account(account, history, evidence.failures, evidence.findings)
        for failure in evidence.failures:
            report(failure.sentence)
        return {
            "account": account.to_json(),
            "last_error": self._redact(evidence.progress.last_error),
            NODE_FAILURES: [failure._asdict() for failure in evidence.failures],
            FINDINGS: [finding._asdict() for finding in evidence.findings],
        }

    def _drive(
        self,
        database: System,
        session: Session,
        recorder: Recorder,
        evidence: Evidence,
        recovery: Recovery,
        nemesis: Nemesis,
    ) -> None:
        """Run the clients under faults until the time is up, let the system recover, and read everything."""
        progress, shared_numbers, nodes = evidence.progress, count(1), count_nodes(database)
        # Client n uses node n % nodes, so the final readers are numbered from the next multiple of `nodes`.
        first_reader = (self.clients // nodes + 1) * nodes
        unused_number = first_reader + nodes

        def create_client(number: int, session: Session) -> Client:
            # processes cannot share a counter, so there each client takes its own arithmetic progression
            numbers = shared_numbers if self.processes == 1 else count(number, unused_number - 1)
            rng = Random(f"{self.seed} {number}")
            is_final = is_settled and is_built_in(self.workload.finish)  # a user's may read only a part
            return Client(session, recorder, rng, progress, numbers, is_final=is_final)

        def run_client(number: int, stop_event: Event) -> None:
            client = create_client(number, database.session(number))
            with closing(Router(client, number, database.session, nodes, unused_number)) as router:
                self._run_steps(stop_event, router)

        is_settled = False
        clients = (
            ClientThreads(run_client) if self.processes == 1 else ClientProcesses(run_client, self.processes)
        )
        try:
            clients.start(range(1, self.clients + 1))
            self._run_load(database, session, progress, clients, nemesis)
            recovery.wait_for_each_function(clients)
        finally:
            # Even after Ctrl-C, the clients must stop before the servers do.
            have_ended = clients.stop(_CLIENT_TIMEOUT_SECONDS)
        failure: BaseException | None = clients.failure
        if have_ended and not failure and nemesis.is_healed:
            is_settled = recovery.wait_for_nodes()
            if evidence.has_final_read:
                if is_settled and nodes > 1:
                    evidence.settle_seconds = database.settle_seconds
                    sleep(database.settle_seconds)
                failure = recovery.read_every_node(
                    self.workload, create_client, first_reader, _CLIENT_TIMEOUT_SECONDS
                )
        if failure:
            raise DscheckError(self._redact(str(failure))) if type(failure) is DscheckError else failure

    def _run_load(
        self,
        database: System,
        session: Session,
        progress: Progress,
        clients: ClientThreads | ClientProcesses,
        nemesis: Nemesis,
    ) -> None:
        """Inject rounds of faults until the time is up, or until the system does not recover."""
        deadline = monotonic() + self.seconds
        if not database.has_leader:  # its first election may only be slow
            wait_until(
                lambda: progress.done > 0 or bool(clients.failure) or not nemesis.can_continue,
                get_start_timeout(),
            )
            database.has_leader = database.leader() is not None
        try:
            self._wait_for_first_success(progress, clients)
        except DscheckError:
            if nemesis.can_continue:  # otherwise a node has crashed, which is a finding
                raise
        expected_errors: tuple[type[BaseException], ...] = (NoEffect, *session.errors)
        while not clients.failure and nemesis.can_continue:
            sleep(min(max(deadline - monotonic(), 0.0), _FAULT_INTERVAL_SECONDS))
            nemesis.inject_each_fault(clients)
            if monotonic() > deadline:
                break
            try:
                self.workload.fill(session)
            except expected_errors:  # retried in the next round
                session.close()

    def _wait_for_first_success(self, progress: Progress, clients: ClientThreads | ClientProcesses) -> None:
        """Wait for a successful step, so that faults hit a working system. Raises DscheckError on timeout."""
        if not wait_until(lambda: progress.done > 0 or bool(clients.failure), _CLIENT_TIMEOUT_SECONDS):
            problem = f"{self.database.name} completed no operation within {_CLIENT_TIMEOUT_SECONDS:.0f} s"
            raise DscheckError(f"{problem}: {self._redact(progress.last_error) or 'no reply was received'}")

    def _run_steps(self, stop_event: Event, router: Router) -> None:
        """Run workload steps until stopped. Failed operations are recorded and do not end the client."""
        pause, client = 0.0, router.choose_client()
        expected_errors: tuple[type[BaseException], ...] = (NoEffect, *client.session.errors)
        while not stop_event.wait(pause):
            pause = client.random.expovariate(self.rate / self.clients) if self.rate else 0.0
            client = router.choose_client()
            try:
                self.workload.act(client)
                client.progress.done += 1
            except expected_errors as error:
                client.handle_error(error)
                router.handle(error)
                if not client.session.is_open:
                    pause = max(pause, _RECONNECT_SECONDS)


@contextmanager
def _tolerate_leftover_schema(folder: Path, report: Callable[[str], None]) -> Iterator[None]:
    """Report a schema that is left behind without failing a run that was recorded to its end."""
    try:
        yield
    except SchemaLeftError as error:
        if not (folder / _METADATA_FILE).exists():
            raise
        report(str(error))


@contextmanager
def _explain_errors(session: Session, folder: Path, report: Callable[[str], None]) -> Iterator[None]:
    """Convert errors during a run to DscheckError, and report the partial history after Ctrl-C."""
    expected_errors: tuple[type[BaseException], ...] = (NoEffect, *session.errors)
    try:
        yield
    except OSError as error:
        raise DscheckError(f"cannot write to {folder}: {error.strerror or error}") from error
    except expected_errors as error:
        raise_if_invalid(error)
        raise DscheckError(f"cannot create the tables: {error}") from error
    except KeyboardInterrupt:
        if (folder / HISTORY_FILE).exists():
            report(f"partial history: {folder / HISTORY_FILE}")
        raise
