"""Decides when a breadth-first search starts again with machine code; see native.py.

Footprints that are reused beat machine code. So the switch comes only once many runs are direct, and enough
of them are still to come to pay for the compiler. It also comes after a search whose audit would run a
method in all states, since machine code needs no audit. All inputs are counts.
"""

from math import inf
from typing import TYPE_CHECKING, Final

from dscheck._engine import address_space_left
from dscheck.checker.rules import phases
from dscheck.checker.rules.audits.set_order import find_suspects
from dscheck.checker.rules.native import support
from dscheck.checker.search.forecast import forecast_states, is_growing
from dscheck.checker.search.reduction.symmetry import MIN_PERMUTATIONS
from dscheck.common.phases import Phase

if TYPE_CHECKING:
    from dscheck._engine import Report
    from dscheck.checker.rules.direct.policy import Policy
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.request import Request

FIRST_PAUSE_STATES: Final = 8_192
_PAUSE_GROWTH: Final = 1.5
_MIN_RUNS_PER_STATE: Final = 0.5
"""Of direct runs since the last pause."""
_MIN_SAVED_RUNS: Final = 100_000
"""With the rest of their search, these take about as long as the compiler."""
_RUNS_PER_INITIAL_STATE: Final = 30
"""Python encodes and converts each of them again."""
_MIN_GROWTH: Final = 4
_FEW_STATES: Final = 100_000
"""Forecasts from few states are often too low. So levels that grow are assumed to multiply these."""
_MIN_MEMORY: Final = 1 << 30
_MIN_ADDRESS_SPACE: Final = 1 << 31
"""LLVM takes a tenth of the first, and ends the process if it runs out of the second."""


class NativeSwitch:
    def __init__(self, request: Request, *, is_plain: bool) -> None:
        """`is_plain` is false if the caller needs more of the search than a result, as for a checkpoint."""
        self._depth, self._has_audit = request.depth, request.audit != "none"
        is_possible = (
            is_plain
            and (request.compile, request.direct) == ("on", "auto")
            and request.audit != "all"
            and (request.states, request.disk) == (None, None)
            and (request.memory or _MIN_MEMORY) >= _MIN_MEMORY
            and (address_space_left() or _MIN_ADDRESS_SPACE) >= _MIN_ADDRESS_SPACE
        )
        self._next_pause = FIRST_PAUSE_STATES if is_possible else None
        self._stored = self._runs = 0
        """The states and direct runs at the last pause."""
        self.obstacle = ""
        """Why the search has not switched although that was due."""

    def plan_pause(self, system: System) -> int | None:
        """Return the number of stored states at which the search is to call `is_due` next."""
        return None if system.has_symmetry else self._next_pause

    def is_due(self, system: System, report: Report, reduction: int) -> bool:
        """Return whether a paused search should switch now. That is so at most once.

        `reduction` is the factor by which symmetry may still reduce the states.
        """
        stored = sum(report.stored)
        if self._next_pause is None or stored < self._next_pause:
            return False
        self._next_pause = int(_PAUSE_GROWTH * stored) + 1
        return self._would_pay(system.direct.policy, report, reduction) and self._is_supported(system)

    def replaces_audit(self, system: System, report: Report) -> bool:
        """Return whether a search that has ended should be repeated, to save the audit of sets."""
        is_large = report.stop in ("exhausted", "depth") and report.states >= FIRST_PAUSE_STATES
        if not (is_large and self._has_audit and self.plan_pause(system)) or support.find_obstacle(system):
            return False
        with Phase(phases.ANALYSES):
            return bool(find_suspects(system)) and self._is_supported(system)

    def _is_supported(self, system: System) -> bool:
        system.model.layout.check_sharing()
        self._next_pause, self.obstacle = None, support.find_obstacle(system)
        return not self.obstacle

    def _would_pay(self, policy: Policy, report: Report, reduction: int) -> bool:
        stored, runs = sum(report.stored), sum(method.direct_runs for method in policy.methods.values())
        rate = (runs - self._runs) / (stored - self._stored)
        self._stored, self._runs = stored, runs
        if reduction >= MIN_PERMUTATIONS and not policy.list_costly(stored):  # these rule out symmetry
            return False
        levels = report.stored[:-1]
        forecast = forecast_states(levels, inf if self._depth is None else self._depth)
        if self._depth is None and is_growing(levels):
            forecast = max(forecast, _MIN_GROWTH * min(stored, _FEW_STATES))
        needed = _MIN_SAVED_RUNS + _RUNS_PER_INITIAL_STATE * report.stored[0]
        # The states so far are lost, and take about as long again.
        return rate >= _MIN_RUNS_PER_STATE and rate * (forecast - 2 * stored) >= needed
