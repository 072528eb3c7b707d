"""Choose the windows to search around a stuck call, and share an allowance of work among them.

Most windows are decided at once, but some never are, and nothing shows which. So the attempts are ranked:
short windows before long ones, and few parts before many. The nth attempt gets about 1/n of the work that the
first one gets, and an attempt that runs out of work starts again later with more.
"""

import heapq
from collections.abc import Iterator
from dataclasses import dataclass, field
from importlib import import_module
from itertools import chain, combinations, islice
from typing import Final, NamedTuple

import numpy as np

from dscheck import _engine
from dscheck.common.errors import DscheckError
from dscheck.common.limits import Budget
from dscheck.consistency.linearizability.refutation import windows
from dscheck.consistency.linearizability.refutation.recognition import recognise
from dscheck.consistency.linearizability.refutation.relaxation import Parts, Relaxation, Scope
from dscheck.consistency.linearizability.refutation.windows import Window
from dscheck.consistency.linearizability.search import HistorySearch, Rows
from dscheck.consistency.linearizability.witness import list_rows
from dscheck.consistency.type_interface.registry import get_exact_type
from dscheck.consistency.work_limit import WorkLimit
from dscheck.histories.history import History
from dscheck.specifications.catalogue import is_own
from dscheck.specifications.specification import Specification

_UNITS_PER_SECOND: Final = 4e7
"""The engine's units of work in a nominal second."""
_WORK_PER_ROW: Final = 1_000
"""The work of translating and encoding one call."""
_WORK_PER_ATTEMPT: Final = 20_000
"""The work of choosing the calls of a window."""
_GROWTH: Final = 4
"""The factor from the radius of a window to the next, and from the work of an attempt to that of its next."""
_FIRST_RADIUS: Final = 12
_PAIRED_PARTS: Final = 5
"""So many of the nearest parts are tried in all pairs. Others are only paired with the nearest."""
_MAX_PARTS: Final = 48
_SUSPECT_PLANS: Final = 3
"""The number of windows that are tried around a suspect."""


class Proof(NamedTuple):
    window: Window
    """A window that has no linearization."""
    stuck: int
    """The index in it of a call by whose completion that is certain."""

    @property
    def last_row(self) -> int:
        """The original row of that call."""
        index, anchor = self.stuck - self.window.opening_count, self.window.scope.anchor
        return anchor if index < 0 and anchor is not None else self.window.rows[index]


class _Plan(NamedTuple):
    parts: Parts
    begin: int
    """The event position before which the anchor completes."""
    end: int


@dataclass(order=True, slots=True)
class _Attempt:
    priority: int
    rank: int
    scope: Scope = field(compare=False)
    end: int = field(compare=False)
    work: int = field(compare=False)
    """What its next search may spend."""
    window: Window | None = field(default=None, compare=False)


class Prover:
    """The callback `refute` of one search. It has the proof for each object that it has refuted."""

    def __init__(self, search: HistorySearch, budget: Budget) -> None:
        self._search, self._budget = search, budget
        self._relaxations: dict[int, Relaxation | None] = {}
        self._schedules: dict[int, _Schedule] = {}
        self.proofs: dict[int, Proof] = {}
        """By the number of the object."""

    def refute(self, object_: int, stuck: int, work: int) -> bool:
        """Try to prove that the object is not linearizable. A later call continues where this one ends."""
        if object_ not in self._relaxations:
            rows, specification = list_rows(self._search, object_), self._search.full_table.specification
            self._relaxations[object_] = choose_relaxation(self._search.history, rows, specification)
        if (relaxation := self._relaxations[object_]) is None:
            return False
        if object_ not in self._schedules or self._schedules[object_].stuck != stuck:
            self._schedules[object_] = _Schedule(relaxation, stuck, self._budget)
        if (proof := self._schedules[object_].run(work)) is None:
            return False
        if not self._are_effects_as_declared(proof.window):
            self._relaxations[object_] = None
            return False
        self.proofs[object_] = proof
        return True

    def _are_effects_as_declared(self, window: Window) -> bool:
        """Return whether the stalled search agrees with the user's declarations on which a window relies.

        A window applies its anchor to the initial state, which is right only if the anchor is blind. It also
        leaves out the optional calls that are declared pure.
        """
        relaxation, anchor, table = window.relaxation, window.scope.anchor, self._search.table
        if anchor is None or not is_own(relaxation.specification):
            return True
        return not table.has_wrong_effect and table.is_blind_in_known_states(relaxation.get_call(anchor))


def choose_relaxation(history: History, rows: Rows, specification: Specification) -> Relaxation | None:
    history, rows, specification = recognise(history, rows, specification) or (history, rows, specification)
    module, _, name = get_exact_type(specification).relaxation.partition(":")
    declared: type[Relaxation] = getattr(import_module(f"{__package__}.{module}"), name)
    relaxation = declared(history, rows, specification)
    return relaxation if len(rows) and relaxation.is_applicable() else None


class _Schedule:
    def __init__(self, relaxation: Relaxation, stuck: int, budget: Budget) -> None:
        self.stuck = stuck
        self._relaxation, self._budget = relaxation, budget
        self._plans = enumerate(chain(_list_suspect_plans(relaxation), _list_plans(relaxation, stuck)), 1)
        self._admitted = 0
        self._attempts: list[_Attempt] = []
        self._credit = 0
        """The work that was allowed, and is not spent."""

    def run(self, work: int) -> Proof | None:
        self._credit += work
        while self._credit > 0 and not self._budget.is_expired:
            if self._admit_next():
                continue
            if not self._attempts or self._attempts[0].work > self._credit:
                break
            try:
                proof = self._search(heapq.heappop(self._attempts))
            except DscheckError:
                # A window also has states that the object cannot have, in which `step` may raise.
                continue
            if proof is not None:
                return proof
        return None

    def _admit_next(self) -> bool:
        """Add the next plan to the attempts, if it may have the first place among them."""
        if self._attempts and self._attempts[0].priority <= (self._admitted + 1) * _WORK_PER_ATTEMPT:
            return False
        if (ranked := next(self._plans, None)) is None:
            return False
        self._admitted, plan = ranked
        self._credit -= _WORK_PER_ATTEMPT
        scope = Scope(plan.parts, windows.find_anchor(self._relaxation, plan.parts, plan.begin))
        work = _WORK_PER_ATTEMPT + _WORK_PER_ROW * len(windows.select_rows(self._relaxation, scope, plan.end))
        heapq.heappush(self._attempts, _Attempt(work * self._admitted, self._admitted, scope, plan.end, work))
        return True

    def _search(self, attempt: _Attempt) -> Proof | None:
        if attempt.window is None:
            self._credit -= attempt.work
            attempt.window = windows.build_window(self._relaxation, attempt.scope, attempt.end)
            if attempt.window is None:
                return None
        seconds = attempt.work / _UNITS_PER_SECOND
        with WorkLimit(seconds) as limit:
            report = attempt.window.linearize(self._budget.remaining())
        self._credit -= round((seconds - limit.seconds_left) * _UNITS_PER_SECOND)
        if report.violated:
            [(_, stuck)] = report.violated
            return Proof(attempt.window, stuck)
        if report.stop == "interrupted":
            raise KeyboardInterrupt
        if report.stop == "work" and _engine.work_left() > 0:
            attempt.work *= _GROWTH
            attempt.priority *= _GROWTH
            heapq.heappush(self._attempts, attempt)
        return None


def _list_suspect_plans(relaxation: Relaxation) -> Iterator[_Plan]:
    if relaxation.suspect is None:
        return
    plans = list(islice(_list_plans(relaxation, relaxation.suspect), _SUSPECT_PLANS))
    yield from plans
    # The quick pass has seen all calls, whereas an anchor makes those that overlap it optional.
    yield plans[0]._replace(begin=int(relaxation.history.invoked.min()))


def _list_plans(relaxation: Relaxation, row: int) -> Iterator[_Plan]:
    """Yield the windows to try around a row, the most promising first."""
    history, rows = relaxation.history, relaxation.rows
    centre = min(int(np.searchsorted(rows, row)), len(rows) - 1)
    radius = _FIRST_RADIUS
    while True:
        first, last = rows[max(centre - radius, 0)], rows[min(centre + radius, len(rows) - 1)]
        begin, end = int(history.invoked[first]), int(max(history.invoked[last], history.returned[row]))
        yield from (_Plan(parts, begin, end) for parts in _combine(_rank_parts(relaxation, centre, radius)))
        if radius >= len(rows):
            return
        radius *= _GROWTH


def _rank_parts(relaxation: Relaxation, centre: int, radius: int) -> Parts:
    """Return the parts that the calls around this index name, the nearest first."""
    radius = min(radius, _GROWTH * _MAX_PARTS)
    indices = range(max(centre - radius, 0), min(centre + radius + 1, len(relaxation.rows)))
    nearest = sorted(indices, key=lambda index: max(centre - index, 2 * (index - centre)))
    parts = chain.from_iterable(relaxation.list_parts(int(relaxation.rows[index])) for index in nearest)
    return tuple(dict.fromkeys(parts))[:_MAX_PARTS]


def _combine(parts: Parts) -> Iterator[Parts]:
    yield from ((part,) for part in parts)
    yield from ((parts[0], other) for other in parts[1:])
    yield from combinations(parts[1:_PAIRED_PARTS], 2)
    count = 3
    while count < len(parts):
        yield parts[:count]
        count += count // 2
    if len(parts) > 2:
        yield parts
