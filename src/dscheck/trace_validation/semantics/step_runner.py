"""Runs a step in a state, once for each combination of its choices that the log allows.

A run follows the picks that it is given. After those, it takes the first allowed option of each call, and
notes the others in `run.untried`. With two calls of two options each:

    given picks    the run takes    left to try
    ()             (0, 0)           (1,) and (0, 1)
    (1,)           (1, 0)           (1, 1)
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, cast

from dscheck.checker.notation.dicts import find_missing_entry
from dscheck.checker.notation.run import Disabled, running
from dscheck.trace_validation.readings import Facts
from dscheck.trace_validation.semantics.execution import Context, Execution
from dscheck.trace_validation.semantics.matching import (
    abridge,
    describe,
)
from dscheck.trace_validation.semantics.mismatch import (
    Mismatch,
    Stage,
    explain_disabled,
    explain_missing_entry,
)
from dscheck.trace_validation.semantics.observer import Observer
from dscheck.trace_validation.semantics.stand_ins import StandInCheck
from dscheck.trace_validation.semantics.state import State

if TYPE_CHECKING:
    from dscheck.checker.rules.instances import Instance


class StepRunner:
    """Runs steps, and reports to the observer why a run fails. `poll` is called before each run."""

    def __init__(self, context: Context, observer: Observer, poll: Callable[[], None]) -> None:
        self._context, self._observer, self._poll = context, observer, poll
        self._stand_ins = StandInCheck(context)

    def execute(self, state: State, step: Instance, choices: Sequence[Any] | Facts) -> Iterator[Execution]:
        untried: list[Iterator[tuple[int, ...]]] = [iter([()])]
        while untried:
            if (picks := next(untried[-1], None)) is None:
                untried.pop()
                continue
            self._poll()
            create_run = partial(_create_run, state, picks, choices)
            run = create_run(self._context)
            try:
                is_enabled = self._run(state, step, run)
            except Exception as error:
                self._stand_ins.check_error(step, create_run, error)
                raise
            self._stand_ins.check_outcome(step, create_run)
            untried += [_extend_picks(*alternatives) for alternatives in run.untried]
            if is_enabled and (not choices or self._has_chosen(state, step, run, choices)):
                yield run

    def _run(self, state: State, step: Instance, run: Execution) -> bool:
        """Return whether a step is enabled. It is not if it needs an entry that a dict variable lacks."""
        run.method = step.name
        if self._observer.mismatches is not None or self._observer.dependencies is not None:
            run.reads, run.entries_read = set(), set()
        try:
            with running(run):
                try:
                    step.perform(cast(Any, run))
                except Disabled as disabled:
                    if self._observer.mismatches is not None:
                        self._observer.reject(state, explain_disabled(step, run, disabled))
                    raise
                except KeyError as error:
                    if (entry := find_missing_entry(error)) is None:
                        raise
                    if self._observer.mismatches is not None:
                        self._observer.reject(state, explain_missing_entry(step, run, entry, error))
                    raise Disabled from None
        except Disabled:
            return False
        finally:
            self._observer.note_owners(run)
        return True

    def _has_chosen(
        self, state: State, step: Instance, run: Execution, choices: Sequence[Any] | Facts
    ) -> bool:
        if isinstance(choices, Mapping):
            unmade = [name for name in choices if name not in run.choice_names]
        else:
            unmade = [describe(value) for value in choices[len(run.picks) :]]
        if unmade:
            text = f"{step.label()} makes no choice of {abridge(unmade[0])}"
            self._observer.reject(state, Mismatch(Stage.CHOICE, text, matched=len(run.picks)))
        return not unmade


def _create_run(
    state: State, picks: Sequence[int], choices: Sequence[Any] | Facts, context: Context
) -> Execution:
    return Execution(context, dict(state.delta), picks, choices)


def _extend_picks(picks: tuple[int, ...], options: Sequence[int]) -> Iterator[tuple[int, ...]]:
    return ((*picks, option) for option in options)
