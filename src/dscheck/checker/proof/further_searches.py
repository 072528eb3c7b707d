"""The searches beside a proof: one at the given size, and those for a violation at another."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final, cast

from dscheck.checker.proof.all_sizes.result import list_numbers
from dscheck.checker.search.request import DeferredModel

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.search.result import Result

LARGER_WALKS: Final = 2_000
_GROWTH: Final = (1, 2, 4)
_MAX_NODES: Final = 12
_MAX_INITIAL_STATES: Final = 200
"""Beyond these two, no larger instance is searched. Even its set-up may take long."""


def search(
    model: Model | DeferredModel, properties: Sequence[str], *, deadlock: bool | None = False, **options: Any
) -> Result:
    from dscheck.checker.search.explore import explore  # slow to import

    return explore(
        cast("Model", model), properties=properties, deadlock=deadlock, raise_on_interrupt=True, **options
    )


def is_conclusive(result: Result) -> bool:
    """Return whether a search is finished, and neither a view nor an open audit can have hidden states."""
    return result.is_finished and not (result.merged or result.audit_account.doubts)


def _count_added_nodes(model: Model, name: str) -> int:
    """Return how many more nodes the next value of a parameter gives."""
    try:
        larger = type(model)(**{**model.params, name: model.params[name] + 1})
    except Exception:  # the user has not asked for this instance, so its errors must not fail the command
        return 0
    return len(larger.layout.nodes) - len(model.layout.nodes)


def _list_larger(model: Model, fixed: Collection[str]) -> Iterator[dict[str, int]]:
    names = [name for name in list_numbers(model) if name not in fixed]
    added = {name: count for name in names if (count := _count_added_nodes(model, name)) > 0}
    for more in _GROWTH:
        if len(model.layout.nodes) + more * sum(added.values()) <= _MAX_NODES:
            yield {name: model.params[name] + more for name in added}


def list_other_sizes(model: Model, hint: Mapping[str, int], fixed: Collection[str]) -> list[dict[str, int]]:
    """Return the changes of parameters that give more nodes, and then those of `hint`."""
    if len(model.layout.nodes) >= _MAX_NODES or len(model.layout.starts) > _MAX_INITIAL_STATES:
        return []
    sizes: list[dict[str, int]] = []
    for values in (*_list_larger(model, fixed), hint):
        changes = {
            name: value for name, value in values.items() if value != model.params[name] and name not in fixed
        }
        if changes and changes not in sizes:
            sizes.append(changes)
    return sizes


def search_other_size(
    model: Model, properties: Sequence[str], changes: Mapping[str, Any], **limits: Any
) -> Result | None:
    """Search with other parameters. Return None if the model refuses them."""
    try:
        return search(
            DeferredModel(type(model), {**model.params, **changes}), properties, workers=1, **limits
        )
    except Exception:  # as in `_count_added_nodes`
        return None
