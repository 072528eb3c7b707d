"""What the schedules of a test have covered, and the summary of a pass."""

import sys
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from math import inf
from textwrap import shorten
from traceback import extract_tb

from dscheck.common.account import Account, Doubt, Exercise, Omission, name_doubt
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import plural
from dscheck.common.simplifications import list_relevant
from dscheck.testing.concurrency.acceptance import take_until_open
from dscheck.testing.concurrency.objects.object_graph import is_trusted
from dscheck.testing.handlers.comparison.outcomes import Outcome
from dscheck.testing.handlers.databases.base import Store, Trait
from dscheck.testing.handlers.databases.relay import get_relay
from dscheck.testing.handlers.execution.records import Fault, RunRecord
from dscheck.testing.handlers.execution.run import Scenario
from dscheck.testing.handlers.programs.program import Program, running_programs
from dscheck.testing.summaries import require_nonvacuous

_CONNECT = "make the code connect to db.url (or db.path for SQLite), and not to the server itself"
_SCHEDULE_IT = "if that is a database, pass it to @interleavings and use db.url; otherwise use a test double"
_USE_SERVER = "SQLite cannot be scheduled in another process, so use PostgreSQL, MySQL or Redis"
_WAIT_LONGER = "if a program works long after its response, raise max_sleep="


class Coverage:
    def __init__(self, scenario: Scenario) -> None:
        self._doubts: dict[Doubt, None] = {}
        """The doubts that some run has caused."""
        self._other_servers: set[str] = set()
        self._programs: set[Program] = set()
        self._scenario = scenario
        self._skipped_request = ""
        """Describes a request that only the first run has made, as when it fills a cache."""
        self._has_library_setup = False
        """Whether the first run has made more requests, as when a library sets up its connections."""
        self.restart()

    def restart(self) -> None:
        """Forget the schedules so far."""
        self.schedules = 0
        self.complete_preemptions = -1.0
        self.is_reduction_complete = False
        self.is_repeatable = True
        self._unsteady_program = ""
        """The name of a program that has gone on by itself, or may have."""
        self.has_random_choice = False
        self.seeds = 1
        self.accepted: Counter[str] = Counter()
        self._faults: Counter[Fault] = Counter()
        self._requests: Counter[str] = Counter()
        """By the label of each handler."""
        self._used: set[Store | None] = set()
        self.assumptions: set[str] = set()
        self._has_overlap = self._has_threads = False
        self._errors: dict[str, BaseException] = {}
        """By the label of each handler, its latest exception."""
        self._returned: set[str] = set()
        """The labels of the handlers that have ended without one."""

    def note_bypasses(self, record: RunRecord) -> None:
        """Refuse a test whose requests go past the relay, before further runs repeat them."""
        if not record.other_servers <= self._other_servers:
            self._other_servers |= record.other_servers
            account = Account(untested=(self._describe_bypass(),))
            if (account + self._build_choices()).open_doubts:
                raise DscheckError(f"no verdict: {account.untested[0]}; {account.advice}")
        for program in record.programs - self._programs:
            self._note_program(program)
        for file in sorted(record.unsure_files):
            reason = f"handlers may have changed {file}, which is not scheduled"
            self._doubts[Doubt(reason, _SCHEDULE_IT, name="unscheduled-file")] = None

    def _note_program(self, program: Program) -> None:
        self._programs.add(program)
        if program not in running_programs:
            return
        sockets = program.list_sockets()
        for local, remote in sorted(sockets.connected):
            if sockets.listening.isdisjoint((local, remote)) and remote not in get_relay().ports:
                reason = f"{program.name} is connected to port {remote}, which is not scheduled"
                self._doubts[Doubt(reason, _SCHEDULE_IT, name="unscheduled-port")] = None

    def compare_repetition(self, first: RunRecord, second: RunRecord) -> None:
        requests, repeated = ([event for event in run.events if event.store] for run in (first, second))
        self._has_library_setup = len(requests) > len(repeated)
        places = {event.call_sites or event.location for event in repeated}
        if once := [event for event in requests if (event.call_sites or event.location) not in places]:
            self._skipped_request = (
                f"only the first run made the request at {once[0].location}, so no schedule has it; reset "
                "what that fills in the test's body"
            )

    def note_serial_outcomes(self, outcomes: Iterable[Outcome]) -> None:
        if not any(map(_shows_anything, outcomes)):
            self.assumptions.add(
                "a race shows as a failed assertion, an exception or a hang (no handler returned a value or "
                "changed a database)"
            )

    def add(self, record: RunRecord) -> None:
        self.schedules += 1
        self._has_overlap |= record.has_overlap
        self._has_threads |= record.had_threads
        for handler in record.handlers.values():
            if handler.error is None:
                self._returned.add(handler.label)
            elif not handler.fault:
                self._errors[handler.label] = handler.error
        self.has_random_choice |= any(inputs.has_random_choice for inputs in record.inputs)
        self.assumptions |= record.assumptions
        if record.has_early_distant_timer and record.list_stopped_readings():
            self.assumptions.add(
                "no race needs the database's clock to follow a long timer, such as a pool's"
            )
        if record.had_timeout:
            self.assumptions.add("no race needs a timeout to expire while other code can run")
        for program in record.late_programs | record.silent_programs:
            self._unsteady_program = program.name
        self._note_simplifications()
        self._used.update(event.store for event in record.events)
        self._requests.update({handler.label: handler.requests for handler in record.handlers.values()})
        if record.fault:
            self._faults[record.fault] += 1

    def _note_simplifications(self) -> None:
        for store in self._scenario.stores:
            for text, doubt_name in list_relevant(store):
                if doubt_name:
                    self._doubts[Doubt(text, name=doubt_name)] = None
                else:
                    self.assumptions.add(text)
            for name in sorted(store.traits.get(Trait.UNKNOWN_TIMER, ())):
                doubt = Doubt(
                    f"{name} may have a timeout or expiry that did not follow the sleeps",
                    "test without it, or without sleeps",
                    name=name_doubt("unknown-timer", name),
                )
                self._doubts[doubt] = None

    def note_complete(self, preemptions: float) -> None:
        self.complete_preemptions = max(self.complete_preemptions, preemptions)

    def summarize(self, comparison: Sequence[str], compared: Account) -> str:
        """Return the summary of a pass. Raises DscheckError if the test has a doubt that is not accepted.

        `comparison` has the rows that describe the comparison with the serial orders, and `compared` is its
        account.
        """
        self._note_simplifications()
        self.assumptions.update(self._scenario.scope.module_state.list_assumptions())
        for program in self._programs:
            self.assumptions.update(program.list_assumptions())
        if self._scenario.stores:
            self.assumptions.add("the code between two requests or waits is atomic")
        elif self._has_threads:
            self.assumptions.add(self._describe_untraced_code())
        if self.is_reduction_complete and self.complete_preemptions < inf:
            self.assumptions.add(self._describe_reduction())
        if self.has_random_choice:
            self.assumptions.add(f"no race needs other random values ({plural(self.seeds, 'seed')} tried)")
        for name in self._scenario.fixtures.list_too_large():
            self.assumptions.add(f"runs do not change `{name}`, which is too large to be restored")
        if self._has_library_setup and not self._skipped_request:
            self.assumptions.add("no race needs the requests that a library made only on its first use")
        if self._scenario.fixtures.generators:
            self.assumptions.add("no race needs other values from the random generators in fixtures")
        vacuity = take_until_open(self._list_vacuity(), self._scenario.options.accept.doubts)
        account = (
            self._build_choices()
            + compared
            + Account(
                exercised=(Exercise("schedule", self.schedules),),
                left_out=tuple(self._list_omissions()),
                untested=(*vacuity, *self._list_failing_handlers(), *self._doubts, *self._list_gaps()),
            )
        )
        require_nonvacuous(self._scenario.name, account)
        rows = [
            *(
                ("faults", f"{plural(count, 'schedule')} with {fault}")
                for fault, count in self._faults.items()
            ),
            *(("searched", text) for text in self._explain_missing_reduction()),
            *(("compared", text) for text in comparison),
            *(
                ("accepted", f"{entry} ({plural(count, 'schedule')})")
                for entry, count in self.accepted.items()
            ),
            *(("assumed", text) for text in sorted({*self.assumptions, *account.assumptions})),
            *(row for row in account.rows() if row[0] in ("left out", "unused")),
            *account.doubt_rows(),
        ]
        headline = f"{plural(self.schedules, 'schedule')} passed, {self._describe_completeness()}"
        return "\n".join([account.qualify(headline), *(f"  {title:<9} {text}" for title, text in rows)])

    def _build_choices(self) -> Account:
        """Return an account with only the user's choices about doubts."""
        options = self._scenario.options
        return Account(
            accepted=options.accept.doubts, allow_vacuous=options.allow_vacuous, strict=options.strict
        )

    def _describe_completeness(self) -> str:
        preemptions = inf if self.is_reduction_complete else self.complete_preemptions
        if not self.is_repeatable or self._unsteady_program or preemptions < 0:
            return "which are only a sample"
        if preemptions == inf:
            scope = " between requests" if self.complete_preemptions < inf else ""  # see the assumption
            return f"complete for any number of preemptions{scope}"
        return f"complete to {plural(int(preemptions), 'preemption')}"

    def _explain_missing_reduction(self) -> Iterator[str]:
        if (names := self._scenario.list_unknown_functions()) and self.complete_preemptions < inf:
            yield f"with a switch at every request, since any order may matter to {', '.join(names)}"

    def _describe_reduction(self) -> str:
        covered = int(self.complete_preemptions)
        return f"no race through memory, files or the clock needs over {plural(covered, 'preemption')}"

    def _describe_untraced_code(self) -> str:
        text = "calls of C code and of the standard library are atomic, unless they wait"
        if self._scenario.options.trace:
            text += " or are in trace="
        called = self._scenario.scope.untraced_packages & sys.stdlib_module_names
        if suspects := sorted(package for package in called if not is_trusted(package)):
            text += f"; trace={suspects} also switches threads in those modules"
        return text

    def _describe_bypass(self) -> Doubt:
        reason = (
            f"handlers sent requests to {', '.join(sorted(self._other_servers))}, which were not scheduled"
        )
        return Doubt(reason, _SCHEDULE_IT, name="unscheduled-requests")

    def _list_vacuity(self) -> Iterator[Doubt]:
        """Yield the reasons why no schedule could have failed, the most basic first."""
        scenario = self._scenario
        if not self._requests:
            yield Doubt.of_vacuity(
                "the test never called concurrently()",
                "pass its handlers to that function",
                name="no-handlers",
            )
            return
        remedy = self._skipped_request or _CONNECT
        if self._programs:
            remedy += f"; {_WAIT_LONGER}"
        for store in scenario.stores:
            if store not in self._used:
                is_unreachable = store.name == "sqlite" and self._programs
                yield Doubt.of_vacuity(
                    f'no request of a handler reached database("{store.name}")',
                    _USE_SERVER if is_unreachable else remedy,
                    name=name_doubt("unused-database", store.name),
                )
        for label, count in self._requests.items():
            if scenario.stores and not count:
                reason = f"no request of {label} reached a database"
                yield Doubt.of_vacuity(reason, remedy, name=name_doubt("no-request", label))
        if not self._has_overlap and not (self._faults and len(self._requests) == 1):
            yield Doubt.of_vacuity(
                "the handlers never overlapped", self._advise_on_overlap(), name="no-overlap"
            )
        if scenario.options.has_faults and not self._faults:
            remedy = "only async handlers can be cancelled" if scenario.options.cancel else "raise schedules="
            yield Doubt.of_vacuity("no schedule had a fault", remedy, name="no-fault")

    def _list_failing_handlers(self) -> Iterator[Doubt]:
        for label, error in self._errors.items():
            # Beside a handler that succeeds, one may be meant to be refused.
            if label not in self._returned and not (self._returned and _is_deliberate(error)):
                yield Doubt(
                    f"{label} raised an exception in every schedule, such as {shorten(repr(error), 160)}",
                    "let it succeed in some order",
                    name=name_doubt("always-raised", label),
                )

    def _advise_on_overlap(self) -> str:
        if len(self._requests) == 1:
            return "pass two or more to concurrently()"
        if self.complete_preemptions < 1 and not self.is_reduction_complete:
            return "raise schedules="
        if self._programs:
            return _WAIT_LONGER
        if self._scenario.stores:
            return "a blocking driver stops all tasks, so use plain functions or an async driver"
        return "tasks switch only where they wait, so let test doubles `await asyncio.sleep(0)`"

    def _list_gaps(self) -> Iterator[Doubt]:
        """Yield the reasons why the schedules may have missed a race."""
        options = self._scenario.options
        if self._skipped_request:
            yield Doubt(self._skipped_request, name="first-run-request")
        if self._other_servers:
            yield self._describe_bypass()
        for name in sorted(self._scenario.fixtures.unrestored):
            yield Doubt(
                f"runs have changed `{name}`, which cannot be restored",
                "create it in the test's body",
                name=name_doubt("unrestored-fixture", name),
            )
        if self._unsteady_program:
            return
        if not self.is_repeatable:
            yield Doubt(
                "the same schedule took different steps",
                "create caches, pools and threads in the test's body",
                name="unrepeatable-schedules",
            )
        elif (options.preemptions or not options.schedules) and (
            reason := self._describe_missing_schedules()
        ):
            remedy = "raise schedules=" if options.schedules else "preemptions=1 runs them all"
            yield Doubt(reason, remedy, name="unfinished-preemptions")

    def _describe_missing_schedules(self) -> str:
        wanted = self._scenario.options.preemptions or 1
        is_missing = self.complete_preemptions < wanted
        return f"not all schedules with {plural(wanted, 'preemption')} were run" if is_missing else ""

    def _list_omissions(self) -> Iterator[Omission]:
        options = self._scenario.options
        if self._unsteady_program:
            reason = f"{self._unsteady_program} waited for something that dscheck cannot see, such as a timer"
            yield Omission("some orders", 1, reason, name="unsteady-program")
        elif options.schedules and not options.preemptions and (reason := self._describe_missing_schedules()):
            what = f"the schedules beyond schedules={options.schedules}"
            yield Omission(what, 1, reason, "raise schedules=", name="sampled-schedules")
        for entry in options.accept.outcomes:
            if entry not in self.accepted:
                reason = "no schedule had this outcome"
                yield Omission(f"accept={entry!r}", 1, reason, "remove it", name="unused-accept")


def _is_deliberate(error: BaseException) -> bool:
    """Return whether an exception comes from a `raise` statement, and not from an SQL server."""
    frames = extract_tb(error.__traceback__)
    is_sql_error = any(cls.__name__ in ("DatabaseError", "PostgresError") for cls in type(error).__mro__)
    return bool(frames) and (frames[-1].line or "").startswith("raise") and not is_sql_error


def _shows_anything(outcome: Outcome) -> bool:
    has_call = any(not call.is_harmless for call in outcome.calls)
    return has_call or outcome.tables != outcome.initial or not set(outcome.results.values()) <= {None}
