"""Measures how many wrong views pass the audit.

    python -m benchmarks.views [MODEL...]

For each mutant of the catalogue and each of its variables, a view returns all the other variables. The view
is wrong if the search with it misses the mutant's bug. The verdict must then be undecided, and never "holds".
"""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Iterator
from typing import Any

from dscheck import DscheckError, Model, Verdict, explore, view
from dscheck.checker.catalogue import model_class, names
from dscheck.checker.notation.parameters import FaultBudget
from dscheck.checker.notation.variables import variables_of

MAX_STATES = 20_000
"""A view runs in Python for each state, so larger searches are left out."""


def list_variables(model: Model) -> list[tuple[type, str]]:
    classes = dict.fromkeys(map(type, (model, *model.layout.nodes)))
    variables = ((cls, name, variable) for cls in classes for name, variable in variables_of(cls).items())
    return [(cls, name) for cls, name, variable in variables if not isinstance(variable, FaultBudget)]


def hide(model: Model, hidden: tuple[type, str]) -> Model:
    """Return the model with a view of all variables but one."""
    kept = [variable for variable in list_variables(model) if variable != hidden]

    def without_one(self: Model) -> Any:
        owners = [(type(model), self), *((type(node), node) for node in self.layout.nodes)]
        return [getattr(owner, name) for cls, owner in owners for of, name in kept if of is cls]

    viewed: type[Model] = type(type(model).__name__, (type(model),), {"without_one": view(without_one)})
    return viewed(**model.params)


def check_views(mutant: type[Model]) -> Iterator[tuple[str, str]]:
    """Yield each variable of a mutant, and the outcome of the search with the view that leaves it out."""
    assert mutant.caught is not None
    model = mutant(**mutant.caught.params)
    options: dict[str, Any] = {"states": MAX_STATES, "workers": 1}
    if explore(model, **options).verdict is not Verdict.VIOLATED:
        return
    for cls, name in list_variables(model):
        try:
            result = explore(hide(model, (cls, name)), **options)
        except DscheckError:
            outcome = "refused"
        else:
            outcome = result.verdict.value if result.is_finished or result.finding else "too large"
        yield f"{cls.__name__}.{name}", outcome


def main() -> None:
    counts = Counter[str]()
    for name in sys.argv[1:] or names():
        for mutant in model_class(name).mutants:
            for variable, outcome in check_views(mutant):
                counts[outcome] += 1
                if outcome == Verdict.HOLDS.value:
                    print(f"{name}:{mutant.__name__} holds without {variable}", flush=True)
    print(", ".join(f"{count:,} {outcome}" for outcome, count in counts.most_common()))
    sys.exit(bool(counts[Verdict.HOLDS.value]))


if __name__ == "__main__":
    main()
