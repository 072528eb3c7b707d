"""`Diagnosis`: the lost fast paths of one call of `explore`, which may consist of several searches.

The code that finds them is imported only for a slow or profiled search.
"""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from pathlib import PurePath
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.precision import NeedsPrecision
from dscheck.checker.rules import phases
from dscheck.checker.search.diagnostics.fast_paths.evidence import Evidence, Line, OpenOrder, SearchSoFar
from dscheck.checker.search.diagnostics.fast_paths.lost_path import LostPath
from dscheck.common.lazy import LazyModule
from dscheck.common.phases import list_running_phases
from dscheck.common.user_frames import frames_of

if TYPE_CHECKING:
    from dscheck.checker.search.diagnostics.fast_paths import whole_search
else:
    whole_search = LazyModule("dscheck.checker.search.diagnostics.fast_paths.whole_search")

SLOW_SECONDS: Final = 5.0
"""A shorter call of `explore` reports no losses, except in its profile."""
_FIRST_SECONDS: Final = 1.0
"""A search is examined from then on, since audits or other processes may still make the whole call slow."""
_GROWTH: Final = 1.5
"""A running search is examined again when its time has grown by this factor."""
_MIN_ORDER_SHARE: Final = 0.2
"""The least share of the CPU time with which the tests of key order are reported."""
_MAX_REPORTED: Final = 3


@dataclass
class Diagnosis:
    is_requested: bool
    """Whether the losses are reported however short the search is."""
    failure: str = ""
    """The first exception of a diagnostic, with its line. It is reported, but ends no search."""
    _evidence: Evidence = field(default_factory=Evidence)
    _found: Sequence[LostPath] = ()
    _due: float = _FIRST_SECONDS

    def note_restart(self, error: NeedsPrecision) -> None:
        if _is_main_search():
            self._evidence.add_restart(error)

    def note_identity(self, method: str) -> None:
        """Note that the next search will have no direct runs, since this method applies `is`."""
        self._evidence.identity_method = method

    def observe(self, search: SearchSoFar) -> None:
        """Examine a running search, if that is due."""
        if search.seconds >= self._due and _is_main_search():
            self._due = _GROWTH * search.seconds
            self._examine(search)

    def conclude(self, search: SearchSoFar) -> None:
        """Examine a search that has ended."""
        if not _is_main_search():
            return
        if (audit := search.system.dict_order_audit).open_labels:
            self._evidence.open_order = OpenOrder(audit.open_labels, sorted(audit.listing_lines))
        if self.is_requested or search.seconds >= _FIRST_SECONDS:
            self._examine(search)

    def _examine(self, search: SearchSoFar) -> None:
        with self.noting_failure():
            self._found = whole_search.find_lost_paths(search, self._evidence)

    @contextmanager
    def noting_failure(self) -> Iterator[None]:
        try:
            yield
        except Exception as error:
            frame = frames_of(error)[0]
            self.failure = self.failure or f"{error!r} at {PurePath(frame.filename).name}:{frame.lineno}"

    def describe_progress(self, seconds: float, activity: str) -> str:
        """Return the line and the remedy of the greatest loss so far; empty if there is none to report."""
        if seconds < SLOW_SECONDS:
            return ""
        lost = self._select(is_order_costly=activity == phases.ORDERED_SEARCH)
        return f"{lost[0].location}: {lost[0].remedy}" if lost else ""

    def list_lost(self, seconds: float, by_phase: Mapping[str, float]) -> tuple[LostPath, ...]:
        """Return the losses to report after the whole call, the greatest first."""
        if seconds < SLOW_SECONDS and not self.is_requested:
            return ()
        of_order = sum(by_phase.get(name, 0.0) for name in (phases.ORDERED_SEARCH, phases.KEY_AUDIT))
        return self._select(is_order_costly=of_order >= _MIN_ORDER_SHARE * sum(by_phase.values()))

    def _select(self, *, is_order_costly: bool) -> tuple[LostPath, ...]:
        found = list(self._found)
        if is_order_costly and self._evidence.open_order is not None:
            with self.noting_failure():
                found[:0] = whole_search.explain_open_order(self._evidence.open_order)
        by_line: dict[Line, LostPath] = {}
        for lost in found:
            by_line.setdefault((lost.file, lost.line), lost)
        return tuple(by_line.values())[:_MAX_REPORTED]


current_diagnosis: ContextVar[Diagnosis | None] = ContextVar("the diagnosis of `explore`", default=None)


def _is_main_search() -> bool:
    """Return False in a search that only serves another one."""
    auxiliary = (phases.WALKS, phases.LINT)
    return not any(phases.is_audit(name) or name in auxiliary for name in list_running_phases())
