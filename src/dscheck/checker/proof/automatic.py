"""The phases of `prove` that need no lemma of the user's, and their shares of the limits."""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from math import isinf
from typing import TYPE_CHECKING, Final, NamedTuple

from dscheck.checker.proof import further_searches
from dscheck.checker.proof.all_sizes.result import OtherViolation
from dscheck.checker.proof.one_size.bounded_search import BaseCaseStats
from dscheck.checker.rules.system import list_default_properties

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.proof.all_sizes.result import Inference
    from dscheck.checker.proof.proof import ProofRequest
    from dscheck.checker.search.result import Result


class Allowance(NamedTuple):
    seconds: float
    """Without a time limit. For inference, this is the work that a typical machine does in that time."""
    share: float
    """Of a time limit."""


ALL_SIZES: Final = Allowance(25, 0.25)
_LONG_SEARCH: Final = Allowance(20, 0.1)
_LARGER_SIZES: Final = Allowance(8, 0.05)
_GIVEN_SIZE: Final = Allowance(10, 0.1)
_LONG_SEARCH_STATES: Final = 5_000_000
_OTHER_SIZE_STATES: Final = 1_000_000
"""For finding a violation again. It is a count, so that the verdict is the same on a slow machine."""


class AutomaticPhases:
    """The searches and the inferences of one proof. The caller decides their order."""

    def __init__(
        self, model: Model, request: ProofRequest, fixed: Collection[str], on_work: Callable[[], None]
    ) -> None:
        """`fixed` are the parameters with whose other values a violation does not count."""
        self._model, self._request, self._fixed, self._on_work = model, request, fixed, on_work
        self.inference: Inference | None = None
        self.search: Result | None = None
        """The search at the given size, which has all properties unless the user has selected some."""
        self.complete_search: BaseCaseStats | None = None
        """Its extent, if it has visited all states, and so proves the invariants."""
        self.unconfirmed: OtherViolation | None = None
        """A violation that inference has seen at another size, and that no search has found again."""
        self.queries = 0

    @property
    def proof(self) -> Inference | None:
        """The inference, if it has succeeded."""
        return self.inference if self.inference is not None and self.inference.is_proved else None

    def _find_seconds(self, allowance: Allowance) -> float:
        limit = self._request.time
        return allowance.seconds if limit is None or isinf(limit) else limit * allowance.share

    def _infer(self, properties: Sequence[str], allowance: Allowance) -> Inference:
        from dscheck.checker.proof.all_sizes.strategy import infer_proof  # slow to import

        seconds, is_sized = self._find_seconds(allowance), allowance is _GIVEN_SIZE
        inference = infer_proof(self._model, properties, seconds, self._on_work, is_sized=is_sized)
        self.queries += inference.queries
        return inference

    def try_all_sizes(self, properties: Sequence[str]) -> bool:
        """Return whether there is a proof. A second call repeats nothing."""
        self.inference = self.inference or self._infer(properties, ALL_SIZES)
        return self.inference.is_proved

    def search_given_size(self, properties: Sequence[str], seconds: float | None = None) -> Result:
        """Search as `explore` does. With `seconds`, that time replaces the default limits."""
        request = self._request
        is_selection = request.properties is not None
        self.search = result = further_searches.search(
            self._model,
            properties if is_selection else list_default_properties(self._model),
            deadlock=False if is_selection else None,
            states=None if seconds else max(_LONG_SEARCH_STATES, request.search),
            time=seconds or self._find_seconds(_LONG_SEARCH),
            memory=request.memory,
            accept=request.accept,
            allow_vacuous=request.allow_vacuous,
            strict=request.strict,
        )
        is_complete = result.finding is None and not result.is_partial and result.audit_is_complete
        if request.infers and is_complete and result.depth and further_searches.is_conclusive(result):
            self.complete_search = BaseCaseStats(result.states, result.depth, is_complete=True)
        return result

    def search_other_sizes(self, properties: Sequence[str]) -> Result | None:
        """Return a search that has found a violation with other values of parameters that are not fixed."""
        assert self.inference is not None
        seen, hint = self.inference.violation, self.inference.blocker and self.inference.blocker.parameters
        if seen is not None and seen.parameters.keys().isdisjoint(self._fixed):
            seconds = None if self._request.time is None else self._find_seconds(_LONG_SEARCH)
            result = self._search_size(properties, seen.parameters, time=seconds, states=_OTHER_SIZE_STATES)
            if result is not None and result.finding is not None:
                return result
            if result is None or not result.is_finished:
                self.unconfirmed = seen
        elif self.inference.is_proved and seen is None:
            return None
        sizes = further_searches.list_other_sizes(
            self._model, seen.parameters if seen else hint or {}, self._fixed
        )
        for changes in sizes:
            seconds = self._find_seconds(_LARGER_SIZES) / len(sizes)
            result = self._search_size(properties, changes, time=seconds, walks=further_searches.LARGER_WALKS)
            if result is not None and result.finding is not None:
                return result
        return None

    def _search_size(
        self, properties: Sequence[str], changes: Mapping[str, int], **limits: float | None
    ) -> Result | None:
        assert self.inference is not None
        limits["memory"] = self._request.memory
        result = further_searches.search_other_size(self._model, properties, changes, **limits)
        if result is not None and (finding := result.finding) is not None:
            violation = OtherViolation(finding.name, finding.kind == "fault", changes)
            self.inference = replace(self.inference, violation=violation)
        return result

    def try_given_size(self, properties: Sequence[str]) -> bool:
        """Return whether there is a proof. The report still says why there is none for all sizes."""
        failed = self.inference
        assert failed is not None
        if failed.has_untried_size and (sized := self._infer(properties, _GIVEN_SIZE)).is_proved:
            self.inference = replace(
                sized, obstacle=failed.obstacle, violation=failed.violation, blocker=failed.blocker
            )
        return self.proof is not None
