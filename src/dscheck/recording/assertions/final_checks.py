"""Orders the final checks of a workload with operations of its own, whose `finish` may change data.

The replicas of a service usually share their data. If `finish` drained a queue through two of them at once,
each call would miss jobs. So the calls run one after another, once `@eventually` has ended for all nodes.
A later call may still fail because of an earlier one. It shows a violation only if `finish` then passes again
for a node where it has passed before.
"""

from collections.abc import Sequence
from contextlib import closing
from dataclasses import replace
from typing import Final

from dscheck.common.account import Doubt
from dscheck.recording.assertions.results import FailedAssertionError, InconclusiveAssertionError
from dscheck.recording.assertions.workload import REPEATED_FINISH, WorkloadAssertions
from dscheck.recording.runtime import sleep
from dscheck.recording.systems.system import NoEffect, System
from dscheck.recording.workloads.workload import Client

_POLL_SECONDS: Final = 0.02
"""A simulated task cannot wait for a lock."""


class FinalChecks:
    """`names` are the nodes that get calls."""

    def __init__(self, assertions: WorkloadAssertions, names: Sequence[str], system: System) -> None:
        self._assertions, self._names, self._system = assertions, names, system
        self._queue: list[str] = []
        """The nodes with an attempt in progress. Only the first may call `finish`."""
        self._awaiting: set[str] = set()
        """The nodes whose methods with `@eventually` have not yet passed."""
        self._may_have_written = False
        """Whether a call of `finish` may have had an effect."""
        self._passed_node: str | None = None

    def enqueue(self, node: str) -> None:
        """Call this before the thread or task of an attempt starts."""
        self._awaiting.add(node)
        self._queue.append(node)

    def attempt(self, node: str, client: Client, start: float) -> None:
        """The time limits count from `start`. Raises FailedAssertionError, or the error of a request."""
        try:
            self._await_all(client, start)
            self._awaiting.discard(node)
            while self._awaiting or self._queue[0] != node or self._assertions.is_closed:
                if self._assertions.is_closed:
                    raise NoEffect("the run has ended")
                sleep(_POLL_SECONDS)
            self._finish(node, client)
        except FailedAssertionError:
            self._assertions.is_closed = True  # another node's failure must not replace this one
            raise
        finally:
            self._awaiting.discard(node)
            self._queue.remove(node)

    def _await_all(self, client: Client, start: float) -> None:
        try:
            self._assertions.await_all(replace(client, is_final=False), start)
        except FailedAssertionError as error:
            if isinstance(error, InconclusiveAssertionError) or not self._may_have_written:
                raise
            raise InconclusiveAssertionError.from_failure(error.args, REPEATED_FINISH) from error

    def _finish(self, node: str, client: Client) -> None:
        is_first, self._may_have_written = not self._may_have_written, True
        successes = client.progress.successes
        try:
            self._assertions.finish(node, client)
        except NoEffect as error:  # such as a follower's refusal
            if is_first and client.progress.successes == successes and not error._is_partial:
                self._may_have_written = False
            raise
        except FailedAssertionError as error:
            if isinstance(error, InconclusiveAssertionError) or is_first:
                raise
            if doubt := self._repeat_passed_finish(client):
                raise InconclusiveAssertionError.from_failure(error.args, doubt) from error
            error.args += (f"it passed for {self._passed_node}, before and after that",)
            raise
        self._passed_node = node

    def _repeat_passed_finish(self, client: Client) -> Doubt | None:
        """Return None if it passes again."""
        if (node := self._passed_node) is None:
            return REPEATED_FINISH
        with closing(self._system.session(self._names.index(node))) as session:
            errors: tuple[type[BaseException], ...] = (FailedAssertionError, NoEffect, *session.errors)
            try:
                self._assertions.finish(node, replace(client, session=session, memory={}, _replies=None))
            except errors:
                return Doubt(
                    f"a second call for {node} failed too, so the first may have changed the data",
                    "let `finish` only read, or collect what it takes in an attribute of the workload",
                    name=REPEATED_FINISH.name,
                )
        return None
