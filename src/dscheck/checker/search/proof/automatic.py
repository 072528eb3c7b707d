"""The phases of `prove` that need no lemma of the user's, and their shares of the limits."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from math import isinf
from typing import TYPE_CHECKING, Final, NamedTuple

from dscheck.checker.search.proof import further_searches
from dscheck.checker.search.proof.bounded_search import BaseCaseStats
from dscheck.common.verdict import Verdict

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.search.proof.parameterized.result import Inference
    from dscheck.checker.search.proof.proof import ProofRequest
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


class AutomaticPhases:
    def __init__(self, model: Model, request: ProofRequest, on_work: Callable[[], None]) -> None:
        self._model, self._request, self._on_work = model, request, on_work
        self.inference: Inference | None = None
        self.complete_search: BaseCaseStats | None = None
        """The extent of the long search, if it has visited all states."""
        self.assumptions: Sequence[str] = ()
        """Those of that search."""
        self.queries = 0

    @property
    def proof(self) -> Inference | None:
        """The inference, if it has succeeded."""
        return self.inference if self.inference is not None and self.inference.is_proved else None

    def _find_seconds(self, allowance: Allowance) -> float:
        limit = self._request.time
        return allowance.seconds if limit is None or isinf(limit) else limit * allowance.share

    def _infer(self, properties: Sequence[str], allowance: Allowance) -> Inference:
        from dscheck.checker.search.proof.parameterized.strategy import infer_proof  # slow to import

        seconds, is_sized = self._find_seconds(allowance), allowance is _GIVEN_SIZE
        inference = infer_proof(self._model, properties, seconds, self._on_work, is_sized=is_sized)
        self.queries += inference.queries
        return inference

    def try_all_sizes(self, properties: Sequence[str]) -> bool:
        """Return whether there is a proof. A second call repeats nothing."""
        self.inference = self.inference or self._infer(properties, ALL_SIZES)
        return self.inference.is_proved

    def search_longer(self, properties: Sequence[str]) -> Result:
        request = self._request
        result = further_searches.search_invariants(
            self._model,
            properties,
            states=max(_LONG_SEARCH_STATES, request.search),
            time=self._find_seconds(_LONG_SEARCH),
            memory=request.memory,
            strict=request.strict,
        )
        is_complete = result.verdict is Verdict.HOLDS and not result.is_partial and result.audit_is_complete
        if is_complete and result.depth and further_searches.is_conclusive(result, self._model):
            self.complete_search = BaseCaseStats(result.states, result.depth, is_complete=True)
            self.assumptions = result.account.assumptions
        return result

    def search_larger_sizes(self, properties: Sequence[str]) -> None:
        assert self.inference is not None
        if self.inference.violation is None:
            hint = self.inference.blocker.parameters if self.inference.blocker else {}
            limits = self._find_seconds(_LARGER_SIZES), self._request.memory
            violation = further_searches.search_larger_sizes(self._model, properties, hint, *limits)
            self.inference = replace(self.inference, violation=violation)

    def try_given_size(self, properties: Sequence[str]) -> bool:
        """Return whether there is a proof. The report still says why there is none for all sizes."""
        failed = self.inference
        assert failed is not None
        if failed.has_untried_size and (sized := self._infer(properties, _GIVEN_SIZE)).is_proved:
            self.inference = replace(
                sized, obstacle=failed.obstacle, violation=failed.violation, blocker=failed.blocker
            )
        return self.proof is not None
