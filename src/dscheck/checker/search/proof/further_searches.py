"""The searches that follow a failed proof for all sizes: a longer one, and walks at larger sizes."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final, cast

from dscheck.checker.rules.audits.set_dependences import SAMPLED_ORDERS
from dscheck.checker.search.diagnostics.accounting import describe_bounds, describe_zero_budgets
from dscheck.checker.search.proof.parameterized.result import OtherViolation, list_numbers
from dscheck.checker.search.request import DeferredModel

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.search.result import Result

_LARGER_WALKS: Final = 2_000
_GROWTH: Final = (1, 2, 4)
_MAX_NODES: Final = 12
_MAX_INITIAL_STATES: Final = 200
"""Beyond these two, no larger instance is searched. Even its set-up may take long."""


def search_invariants(model: Model | DeferredModel, properties: Sequence[str], **limits: Any) -> Result:
    from dscheck.checker.search.explore import explore  # slow to import, and most proofs need no search

    return explore(
        cast("Model", model), properties=properties, deadlock=False, raise_on_interrupt=True, **limits
    )


def is_conclusive(result: Result, model: Model) -> bool:
    """Return whether a search is finished, and assumes no more than any proof of the model does."""
    inherent = {*describe_bounds(model), *describe_zero_budgets(model), SAMPLED_ORDERS}
    return result.is_finished and inherent.issuperset(result.account.assumptions)


def _count_added_nodes(model: Model, name: str) -> int:
    """Return how many more nodes the next value of a parameter gives."""
    try:
        larger = type(model)(**{**model.params, name: model.params[name] + 1})
    except Exception:  # the user has not asked for this instance, so its errors must not fail the command
        return 0
    return len(larger.layout.nodes) - len(model.layout.nodes)


def _list_larger(model: Model) -> Iterator[dict[str, int]]:
    added = {name: count for name in list_numbers(model) if (count := _count_added_nodes(model, name)) > 0}
    for more in _GROWTH:
        if len(model.layout.nodes) + more * sum(added.values()) <= _MAX_NODES:
            yield {name: model.params[name] + more for name in added}


def search_larger_sizes(
    model: Model, properties: Sequence[str], hint: Mapping[str, int], seconds: float, memory: int | None
) -> OtherViolation | None:
    """Look for a violation with more nodes, and then with the parameters of `hint`."""
    if len(model.layout.nodes) >= _MAX_NODES or len(model.layout.starts) > _MAX_INITIAL_STATES:
        return None
    options: list[dict[str, int]] = []
    for values in (*_list_larger(model), hint):
        changes = {name: value for name, value in values.items() if value != model.params[name]}
        if changes and changes not in options:
            options.append(changes)
    for changes in options:
        larger = DeferredModel(type(model), {**model.params, **changes})
        limits = {"walks": _LARGER_WALKS, "time": seconds / len(options), "memory": memory}
        try:
            finding = search_invariants(larger, properties, workers=1, **limits).finding
        except Exception:  # as in `_count_added_nodes`
            continue
        if finding is not None:
            return OtherViolation(finding.name, finding.kind == "fault", changes)
    return None
