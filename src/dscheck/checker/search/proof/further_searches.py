"""The searches that follow a failed proof for all sizes: a longer one, and short ones at larger sizes."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.rules.audits.set_dependences import SAMPLED_ORDERS
from dscheck.checker.search.diagnostics.accounting import describe_bounds, describe_zero_budgets
from dscheck.checker.search.explore import explore
from dscheck.checker.search.proof.parameterized.result import OtherViolation
from dscheck.common.errors import ModelError

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.search.result import Result

LONG_SEARCH_STATES: Final = 5_000_000
_LARGER_STATES: Final = 300_000
_MAX_NODES: Final = 12
"""A larger instance is not searched."""


def search_invariants(model: Model, properties: Sequence[str], **limits: Any) -> Result:
    return explore(model, properties=properties, deadlock=False, raise_on_interrupt=True, **limits)


def is_conclusive(result: Result, model: Model) -> bool:
    """Return whether a search is finished, and assumes no more than any proof of the model does."""
    inherent = {*describe_bounds(model), *describe_zero_budgets(model), SAMPLED_ORDERS}
    return result.is_finished and inherent.issuperset(result.account.assumptions)


def _instantiate(model: Model, changes: Mapping[str, int]) -> Model | None:
    """The user has not asked for this instance, so no error of it may fail the command."""
    try:
        return type(model)(**{**model.params, **changes})
    except Exception:
        return None


def _list_larger(model: Model, hint: Mapping[str, int]) -> Iterator[dict[str, int]]:
    count, sizes = len(model.layout.nodes), []
    for name, parameter in model.parameters().items():
        if type(parameter.default) is int and not parameter.fault:
            larger = _instantiate(model, {name: model.params[name] + 1})
            if larger is not None and len(larger.layout.nodes) > count:
                sizes.append(name)
    if sizes:
        yield from ({name: model.params[name] + more for name in sizes} for more in (1, 2, 4))
    yield dict(hint)


def search_larger_sizes(
    model: Model, properties: Sequence[str], hint: Mapping[str, int], seconds: float, memory: int | None
) -> OtherViolation | None:
    """Look for a violation with more nodes, and then with the parameters of `hint`."""
    if len(model.layout.nodes) >= _MAX_NODES:
        return None
    options = [
        {name: value for name, value in changes.items() if value != model.params[name]}
        for changes in _list_larger(model, hint)
    ]
    for number, changes in enumerate(options):
        is_new = changes and changes not in options[:number]
        if not is_new or (larger := _instantiate(model, changes)) is None:
            continue
        if len(larger.layout.nodes) > _MAX_NODES:
            continue
        try:
            limits = {"states": _LARGER_STATES, "time": seconds / len(options), "memory": memory}
            finding = search_invariants(larger, properties, workers=1, **limits).finding
        except ModelError:
            continue
        if finding is not None:
            return OtherViolation(finding.name, finding.kind == "fault", changes)
    return None
