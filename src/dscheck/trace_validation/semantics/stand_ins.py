"""Repeats some runs along a log on real objects, as the model checker does (checker/notation/stand_ins.py).

Those are the runs that raise, and a sample of the others. A run on real objects reads whole variables, which
grow along a log. So the sample has only early runs.
"""

from collections import Counter
from collections.abc import Callable
from functools import partial
from typing import Any, Final, cast

from dscheck.checker.notation.items import Items
from dscheck.checker.notation.run import Collection, running
from dscheck.checker.notation.stand_ins import compare_outcomes, confirm_error
from dscheck.checker.notation.values import key
from dscheck.checker.rules.instances import Instance
from dscheck.trace_validation.semantics.execution import Context, Execution
from dscheck.trace_validation.semantics.scans import Scans
from dscheck.trace_validation.semantics.state import Cell, is_variable

_SAMPLED_RUNS: Final = frozenset((1, 4, 16, 64))
"""The numbers of the runs of each method that are repeated."""

CreateRun = Callable[[Context], Execution]


class StandInCheck:
    def __init__(self, context: Context) -> None:
        self._context = context._replace(monitored=(), scans=Scans())
        self._counts: Counter[str] = Counter()

    def check_error(self, instance: Instance, create_run: CreateRun, error: Exception) -> None:
        """Raise NeedsPrecision unless the exception of a run recurs on real objects."""
        confirm_error(error, partial(self._repeat, instance, create_run))

    def check_outcome(self, instance: Instance, create_run: CreateRun) -> None:
        """Raise NeedsPrecision if a run is in the sample, and has another outcome on real objects."""
        self._counts[instance.name] += 1
        if self._counts[instance.name] in _SAMPLED_RUNS:
            compare_outcomes(partial(self._repeat, instance, create_run))

    def _repeat(self, instance: Instance, create_run: CreateRun) -> object:
        with running(create_run(self._context)) as run:
            result = instance.perform(cast(Any, run))
        written = {cell: _identify(cell, run.get(cell)) for cell in run.old if is_variable(cell)}
        changed = {cell: new for cell, new in written.items() if new != _identify(cell, run.old[cell])}
        return result, changed, Counter(map(key, run.sent)), [event.identity() for event in run.recorded]


def _identify(cell: Cell, value: Any) -> object:
    if isinstance(cell, Collection):
        return set(value) if cell.empty is None else {name: key(entry) for name, entry in value.items()}
    return key(tuple(value) if isinstance(value, Items) else value)
