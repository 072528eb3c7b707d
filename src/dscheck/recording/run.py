"""A recording run: starts a system, drives it with a workload and faults, and writes a results folder."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, field
from itertools import count
from pathlib import Path
from random import Random
from threading import Event
from time import monotonic, sleep
from typing import Any, Final

from dscheck.common import aliases
from dscheck.common.account import Account
from dscheck.common.errors import DscheckError
from dscheck.common.redaction import redact
from dscheck.common.stored import RUN
from dscheck.histories.recorder import Recorder, SharedRecorder
from dscheck.recording.accounting import Evidence, build_initial_header, store_account
from dscheck.recording.clients import ClientProcesses, ClientThreads
from dscheck.recording.command_faults import CommandFault, HealError
from dscheck.recording.faults import FAILOVER, POWER, SLOW_DISK, create_network, inject, require_servers
from dscheck.recording.processes import wait_until
from dscheck.recording.systems.invalid import raise_if_invalid
from dscheck.recording.systems.schema import SchemaLeftError
from dscheck.recording.systems.system import NoEffect, Session, System
from dscheck.recording.workloads import get_workload_name
from dscheck.recording.workloads.workload import Client, Progress, Workload, summarize_error

HISTORY_FILE: Final = "history.jsonl"
_METADATA_FILE: Final = "run.json"
"""The description of a run, written last."""
_CLIENT_TIMEOUT_SECONDS: Final = 10.0
"""The time limit for clients to complete their first operation, and to stop after the run."""
_RECOVERY_TIMEOUT_SECONDS: Final = 20.0
"""The time limit for the system to recover after the run, and again for the final read."""
_OVERTIME_SECONDS: Final = 2.0
"""Clients continue this long after the run if some kind of operation has never succeeded."""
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
        syncs = any(fault.startswith(SLOW_DISK) for fault in self._built_in_faults)
        with (
            closing(create_network(self._built_in_faults, self.database, nodes)) as network,
            _create_folder(into, numbered) as folder,
            _tolerate_leftover_schema(folder, report),
            self.database.started(
                self.level,
                self.url,
                folder,
                network,
                has_disk=POWER in self.faults,
                syncs=syncs,
                program=self.program,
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
                    "schema": RUN.schema,
                    "system": version,
                    "nodes": nodes,
                    "network": network.description,
                }
                metadata |= {"level": database.level, **self._describe_settings(), **outcome}
                (folder / _METADATA_FILE).write_text(json.dumps(metadata, indent=2) + "\n", "utf-8")
            if not database.answers():
                report(
                    f"{version} no longer responds{'' if database.schema_name else ': its log may show why'}"
                )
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
        has_final_read = type(self.workload).finish is not Workload.finish
        evidence = Evidence({name: [] for name in self._fault_names}, has_final_read)
        evidence.commands = set(self._fault_names) - set(self._built_in_faults)
        recorder_class = Recorder if self.processes == 1 else SharedRecorder
        recorder = recorder_class(history, no_effect=NoEffect, **build_initial_header(self.workload.header))
        try:
            with recorder:
                self._drive(database, session, recorder, evidence, report)
        finally:
            account = evidence.build_account(history, self._redact) + Account(
                allow_vacuous=self.allow_vacuous
            )
            store_account(account, history)
        return {"account": account.to_json(), "last_error": self._redact(evidence.progress.last_error)}

    def _drive(
        self,
        database: System,
        session: Session,
        recorder: Recorder,
        evidence: Evidence,
        report: Callable[[str], None],
    ) -> None:
        """Run the clients and inject faults until the time is up, then do the final read."""
        progress, shared_numbers, is_single_process = evidence.progress, count(1), self.processes == 1

        def run_client(number: int, stop_event: Event) -> None:
            with closing(database.session(number)) as client_session:
                numbers = shared_numbers if is_single_process else count(number, self.clients + 1)
                client = Client(client_session, recorder, Random(f"{self.seed} {number}"), progress, numbers)
                if number <= self.clients:
                    self._run_steps(stop_event, client)
                elif self._run_final_read(client):
                    evidence.lacks_final_read = False

        clients = (
            ClientThreads(run_client) if is_single_process else ClientProcesses(run_client, self.processes)
        )
        final_reader = ClientThreads(run_client)
        try:
            clients.start(range(1, self.clients + 1))
            deadline, rng = monotonic() + self.seconds, Random(self.seed)
            self._wait_for_first_success(progress, clients)
            while not clients.failure:
                sleep(min(max(deadline - monotonic(), 0.0), _FAULT_INTERVAL_SECONDS))
                self._inject_each_fault(database, recorder, rng, evidence, report)
                if monotonic() > deadline or evidence.failed_heal:
                    progress.overtime_ends = 0.0 if clients.failure else monotonic() + _OVERTIME_SECONDS
                    break
                try:
                    self.workload.fill(session)
                except session.errors:  # retried in the next round
                    session.close()
        finally:
            # Even after Ctrl-C, the clients must stop before the servers do.
            have_ended = clients.stop(_CLIENT_TIMEOUT_SECONDS)
        is_clean = have_ended and not clients.failure
        if is_clean and wait_until(lambda: database.leader() is not None, _RECOVERY_TIMEOUT_SECONDS):
            # The final read needs a healthy system, because a partitioned node may return stale data.
            final_reader.start([self.clients + 1])
            final_reader.stop(_RECOVERY_TIMEOUT_SECONDS + _CLIENT_TIMEOUT_SECONDS)
        if failure := clients.failure or final_reader.failure:
            raise DscheckError(self._redact(str(failure))) if type(failure) is DscheckError else failure

    def _inject_each_fault(
        self,
        database: System,
        recorder: Recorder,
        rng: Random,
        evidence: Evidence,
        report: Callable[[str], None],
    ) -> None:
        """Inject and heal each fault once, however short the run, unless a heal command fails."""
        for fault in self.faults:
            if isinstance(fault, str):
                evidence.faults[fault].append(inject(fault, database, recorder, rng))
                continue
            try:
                evidence.faults[fault.name].append(fault.strike(database, recorder, rng, report))
            except HealError as error:
                evidence.faults[fault.name].append(False)
                evidence.failed_heal = str(error)
                return

    def _wait_for_first_success(self, progress: Progress, clients: ClientThreads | ClientProcesses) -> None:
        """Wait for a successful step, so that faults hit a working system. Raises DscheckError on timeout."""
        if not wait_until(lambda: progress.done > 0 or bool(clients.failure), _CLIENT_TIMEOUT_SECONDS):
            problem = f"{self.database.name} completed no operation within {_CLIENT_TIMEOUT_SECONDS:.0f} s"
            raise DscheckError(f"{problem}: {self._redact(progress.last_error) or 'no reply was received'}")

    def _run_steps(self, stop_event: Event, client: Client) -> None:
        """Run workload steps until stopped. Failed operations are recorded and do not end the client."""
        pause = 0.0
        expected_errors: tuple[type[BaseException], ...] = (NoEffect, *client.session.errors)
        while not stop_event.wait(pause) or _pause_in_overtime(client.progress, pause):
            pause = client.random.expovariate(self.rate / self.clients) if self.rate else 0.0
            try:
                self.workload.act(client)
                client.progress.done += 1
            except expected_errors as error:
                _recover(client, error)
                if not client.session.is_open:
                    pause = max(pause, _RECONNECT_SECONDS)

    def _run_final_read(self, client: Client) -> bool:
        """Retry the final read until it completes or times out, and return whether it completed."""
        expected_errors: tuple[type[BaseException], ...] = (NoEffect, *client.session.errors)

        def try_final_read() -> bool:
            try:
                self.workload.finish(client)
            except expected_errors as error:
                _recover(client, error)
                return False
            return True

        return wait_until(try_final_read, _RECOVERY_TIMEOUT_SECONDS)


def _pause_in_overtime(progress: Progress, pause: float) -> bool:
    """If the run is in overtime, sleep for `pause`. Return whether it is still in overtime."""
    if progress.is_overtime:
        sleep(max(0.0, min(pause, progress.overtime_ends - monotonic())))
    return progress.is_overtime


def _recover(client: Client, error: BaseException) -> None:
    """Prepare a client for its next call after an error. Raises DscheckError if no retry can succeed."""
    raise_if_invalid(error)
    client.progress.last_error = summarize_error(error)
    if not isinstance(error, NoEffect):
        client.session.close()


@contextmanager
def _create_folder(path: Path, numbered: bool) -> Iterator[Path]:
    """Create a new folder, and remove it after the block if it is still empty. Raises DscheckError."""
    names = (path.with_name(f"{path.name}-{number}") for number in count(1)) if numbered else [path]
    for folder in names:
        try:
            folder.mkdir(parents=True)
            break
        except FileExistsError:
            continue
        except OSError as error:
            raise DscheckError(f"cannot write to {folder}: {error.strerror or error}") from error
    else:
        raise DscheckError(f"{path} already exists: name a new folder")
    try:
        yield folder
    finally:
        with suppress(OSError):  # not empty
            folder.rmdir()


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
