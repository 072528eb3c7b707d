"""The work that the audits and the repeated searches of one request may take together.

*Work* is an estimate of CPU seconds that depends only on counts, so an audit ends at the same run on every
machine. The allowance is a fifth of the search's work, and at least `MIN_WORK`. Each audit takes a part of
what the earlier ones have left, and charges its runs to that:

>>> allowance = Allowance()
>>> allowance.earn(10.0)
>>> part = allowance.take(0.5)
>>> part.charge(0.25)
>>> part.left, allowance.left
(0.75, 1.75)

It limits only samples: an audit gets more once the source or a run shows a use that can matter. The runs of
a counterexample are always audited in full.
"""

from math import inf
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from dscheck.checker.rules.direct.policy import Method
    from dscheck.checker.rules.instances import Instance
    from dscheck.checker.rules.runs.footprint import Footprint

SHARE: Final = 0.2
MIN_WORK: Final = 0.2
MIN_PART: Final = 0.02
"""An audit gets this much even if the earlier ones have left nothing."""

_RUN_WORK: Final = 4e-5
_OBSERVATION_WORK: Final = 5e-6
_CODEC_WORK: Final = 4e-5
_WORK_PER_COST: Final = 5e-6
"""For each unit of `Method.tracked_cost`."""
_COROUTINE_WORK: Final = 5e-4
"""A step of a coroutine also restores and saves the frames of its tasks."""
_TRACKED_PER_DIRECT: Final = 4
"""A tracked run takes about as long as this many direct runs in CPython."""


class Part:
    """Some work that an audit may spend. By default it is unlimited."""

    def __init__(self, work: float = inf, whole: Part | None = None) -> None:
        self.total = self.left = work
        self._whole = whole

    @property
    def is_used_up(self) -> bool:
        return self.left <= 0

    def charge(self, work: float) -> None:
        self.left -= work
        if self._whole is not None:
            self._whole.charge(work)

    def take(self, fraction: float) -> Part:
        """Return a fraction of what is left. All that is charged to it is charged here too."""
        return Part(max(self.left, 0) * fraction, self)

    def repeat(self) -> Part:
        """Return as much again as it had at first. Nothing is charged here for that."""
        return Part(self.total)

    def lift(self) -> None:
        """Remove its limit. The other audits do not pay for what it spends from now on."""
        self.left, self._whole = inf, None


class Allowance(Part):
    def __init__(self) -> None:
        super().__init__(MIN_WORK)
        self._search_work = 0.0

    def earn(self, search_work: float) -> None:
        """Add the share of a search."""
        self._search_work += search_work
        earlier, self.total = self.total, max(MIN_WORK, SHARE * self._search_work)
        self.left += self.total - earlier

    def count_searches(self) -> float:
        """Return how often the searches so far could be repeated with what is left."""
        return self.take(1).left / self._search_work if self._search_work else inf

    def take(self, fraction: float) -> Part:
        return Part(max(self.left * fraction, MIN_PART), self)


def estimate_run(instance: Instance, footprint: Footprint | None = None) -> float:
    """Return the work of a run in Python. A run without a footprint counts as a short one."""
    work = _RUN_WORK + _estimate_frames(instance)
    if footprint is not None:
        work += _OBSERVATION_WORK * len(footprint.path) + _CODEC_WORK * footprint.run.codec_calls
    return work


def estimate_runs(method: Method, instance: Instance) -> float:
    """Return the work of a search's runs of a method in CPython. `instance` is any of the method's."""
    tracked = _WORK_PER_COST * method.tracked_cost + _estimate_frames(instance) * method.tracked_runs
    direct_runs = method.direct_runs - method.compiled_runs
    return tracked + estimate_run(instance) * direct_runs / _TRACKED_PER_DIRECT


def _estimate_frames(instance: Instance) -> float:
    processes = instance.processes
    return _COROUTINE_WORK if any(process.is_coroutine for process in processes) else 0.0
