"""Chooses the free parameters of each attempt, and shares the work among the attempts."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.source import format_line
from dscheck.checker.proof.all_sizes.attempt import Attempt
from dscheck.checker.proof.all_sizes.logic.terms import term_table
from dscheck.checker.proof.all_sizes.logic.work import SECOND, OutOfWork, Work
from dscheck.checker.proof.all_sizes.result import Inference, OtherViolation, list_numbers
from dscheck.checker.proof.all_sizes.samples.sampling import Violated
from dscheck.checker.proof.all_sizes.translation.refusal import Unsupported
from dscheck.common.errors import ModelError

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model

INTERNAL_ERROR: Final = "please report this bug in dscheck"

_FIRST_SHARE: Final = 0.9
"""The share of the remaining work that an attempt may take, unless it is the last."""
_TRANSLATION_SHARE: Final = 0.15


def infer_proof(
    model: Model,
    properties: Sequence[str],
    seconds: float,
    on_work: Callable[[], None],
    *,
    is_sized: bool = False,
) -> Inference:
    """Try to prove some properties for all values of as many parameters as possible.

    Args:
        seconds: The limit of the work, as the time that it takes on a typical machine.
        on_work: Called often. It may raise.
        is_sized: Prove them for the given parameters only.
    """
    with term_table():
        work = Work(seconds * SECOND, on_work)
        try:
            inference = _Strategy(model, properties, work).run(is_sized)
        except MemoryError:
            raise
        except Exception as error:  # such as a Mismatch; the other ways to a proof do not need this package
            inference = Inference(obstacle=f"{INTERNAL_ERROR}: {error!r}")
        return replace(inference, queries=work.queries)


class _Strategy:
    """Runs attempts with different free parameters, until one is a proof or none is left."""

    def __init__(self, model: Model, properties: Sequence[str], work: Work) -> None:
        self._model, self._properties, self._work = model, properties, work
        self._attempts: dict[frozenset[str], Attempt | None] = {}
        self._obstacle = ""
        """Why the last translation has failed."""

    def run(self, is_sized: bool) -> Inference:
        attempts = [] if is_sized else list(self._list_attempts())
        if not attempts:
            attempts = [one for one in [self._translate([])] if one]
        failure, violation = None, None
        for attempt in attempts:
            if violation and violation.parameters.keys() <= {*attempt.system.free}:
                continue
            with self._work.limited_to(1 if attempt is attempts[-1] else _FIRST_SHARE):
                result = self._run_attempt(attempt)
            violation = violation or result.violation
            if result.is_proved:
                obstacle = self._obstacle or (failure.obstacle if failure else "")
                return replace(result, violation=violation, obstacle=obstacle)
            failure = result if failure is None or (result.blocker and not violation) else failure
        has_untried_size = bool(attempts) and bool(attempts[0].system.free)
        if failure is None or (self._obstacle and not has_untried_size):
            failure = replace(failure or Inference(), obstacle=self._obstacle)
        return replace(failure, violation=violation, has_untried_size=has_untried_size)

    def _run_attempt(self, attempt: Attempt) -> Inference:
        try:
            return attempt.run()
        except Violated as error:
            given = self._model.params
            changed = {name: value for name, value in error.parameters.items() if value != given[name]}
            violation = OtherViolation(error.name, error.has_raised, changed) if changed else None
            return Inference(obstacle="there is a violation", violation=violation)
        except Unsupported as error:
            return Inference(obstacle=_describe_refusal(error))
        except ModelError as error:
            return Inference(obstacle=f"the model is invalid with other parameters: {error}")

    def _translate(self, free: Sequence[str]) -> Attempt | None:
        if (key := frozenset(free)) not in self._attempts:
            self._attempts[key] = None
            ordered = [name for name in self._model.params if name in key]
            try:
                with self._work.limited_to(_TRANSLATION_SHARE):
                    self._attempts[key] = Attempt(self._model, self._properties, ordered, self._work)
            except Unsupported as error:
                self._obstacle = self._obstacle or _describe_refusal(error)
            except OutOfWork, RecursionError:
                self._obstacle = self._obstacle or "its steps are too large to translate"
        return self._attempts[key]

    def _list_attempts(self) -> Iterator[Attempt]:
        """Yield those for as many parameters as can be free, then for the sizes, then for each size alone."""
        names = list_numbers(self._model)
        if (widest := self._translate(names)) is None:
            singles = {name: one for name in names if (one := self._translate([name]))}
            free: list[str] = []
            for name in sorted(singles, key=lambda name: not singles[name].sizes):
                if attempt := self._translate([*free, name]):
                    widest, free = attempt, [*free, name]
        if widest is None:
            return
        narrower = [widest.sizes, *([name] for name in widest.sizes)] if widest.sizes else []
        yield from dict.fromkeys(filter(None, [widest, *map(self._translate, narrower)]))


def _describe_refusal(error: Unsupported) -> str:
    return f"not translated{f' in {format_line(*error.place)}' if error.place else ''}: {error}"
