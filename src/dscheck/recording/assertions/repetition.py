"""Notices when repeating a method with `@eventually` has changed what that method checks.

    while self.placed:
        assert client.run("is_shipped", self.placed.pop())

This fails for a lost order, and passes in the next attempt, which no longer has that order. Conversely, a
method that drains a queue into `self.received` may lose a job in a failed request, and then never pass.
Both show in the sizes of the workload's collections. Changes to the system's data are not noticed.
"""

from collections import Counter, deque
from collections.abc import Iterator, Sized
from logging import Logger
from types import ModuleType
from typing import Final

from dscheck.common.account import Doubt, name_doubt
from dscheck.recording.assertions.statements import Evaluation, Statement
from dscheck.recording.systems.system import Session, System
from dscheck.recording.workloads.workload import Client

_NOT_DATA: Final = (Client, Session, System, ModuleType, Logger)


class Repetition:
    """The attempts at one method, for all nodes. Create it before the first."""

    def __init__(self, name: str, workload: object) -> None:
        self._name, self._workload = name, workload
        self._initial_sizes = {path: len(items) for path, items in self._list_collections()}
        self.passes = Counter[Statement]()
        """How often each assertion has been true since then."""
        self.has_failed_request = False
        self.hidden_failure: Doubt | None = None
        """Why an attempt that passes proves nothing."""

    def note_failure(self, evaluation: Evaluation | None) -> None:
        """Items may be removed once they have passed, or if the assertion is about those that remain."""
        removed = {
            path: -growth
            for path, items, growth in self._list_changes()
            if growth < 0 and not (evaluation and evaluation.has_operand(items))
        }
        if sum(removed.values()) > (self.passes[evaluation.statement] if evaluation else 0):
            self.hidden_failure = Doubt(
                f"`{self._name}` failed after it had removed items from `{min(removed)}`, so later attempts "
                "did not check those",
                "let it work on a copy",
                name=name_doubt("consuming-check", self._name),
            )

    def explain_failure(self) -> Doubt | None:
        """Return why a failure of the last attempt may be the test's own."""
        if self.has_failed_request and (paths := [path for path, _, _ in self._list_changes()]):
            return Doubt(
                f"it changes `{paths[0]}`, and an earlier request failed, which may have taken effect",
                "let it only read, or handle the errors of its requests",
                name=name_doubt("consuming-check", self._name),
            )
        return None

    def _list_changes(self) -> Iterator[tuple[str, Sized, int]]:
        for path, items in self._list_collections():
            if growth := len(items) - self._initial_sizes.get(path, len(items)):
                yield path, items, growth

    def _list_collections(self) -> Iterator[tuple[str, Sized]]:
        """Yield those in the workload's attributes, and within its dicts and objects."""
        queue, seen = [("self", self._workload)], set[int]()
        for path, value in queue:
            if id(value) in seen:
                continue
            seen.add(id(value))
            if isinstance(value, list | tuple | set | frozenset | dict | deque):
                yield path, value
            # The copies are atomic; an attempt for another node may be running.
            if isinstance(value, dict):
                queue += ((f"{path}[{key!r}]", item) for key, item in value.copy().items())
            elif not (callable(value) or isinstance(value, _NOT_DATA)):
                attributes = getattr(value, "__dict__", {}).copy()
                queue += ((f"{path}.{name}", item) for name, item in attributes.items())
