"""Measures how many wrong views pass the audit, or what a view costs.

    python -m benchmarks.views [MODEL...] [--every N]
    python -m benchmarks.views --cost

For each mutant of the catalogue and each of its variables, a view returns all the other variables. The view
is wrong if the search with it misses the mutant's bug. The verdict must then be undecided, and never "holds".

The cost is that of views and bounds that exclude nothing, so that all searches visit the same states.
"""

from __future__ import annotations

import argparse
import sys
from collections import Counter
from collections.abc import Iterator
from time import process_time
from typing import Any

from benchmarks.explore.models.philosophers import Philosopher, Philosophers
from benchmarks.explore.models.small_raft import Append, Server, SmallRaft
from benchmarks.process import format_row
from dscheck import DscheckError, Model, Verdict, bound, explore, view
from dscheck.checker.catalogue import model_class, names
from dscheck.checker.notation.parameters import FaultBudget
from dscheck.checker.notation.variables import variables_of

MAX_STATES = 20_000
"""Larger searches are left out of the count of wrong views."""
COST_STATES = 300_000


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


class BoundedRaft(SmallRaft):
    @bound
    def has_low_term(self, s: Server) -> bool:
        return s.term <= self.terms


class ViewOfEachServer(SmallRaft):
    @view
    def server(self, s: Server) -> Any:
        return s.term, s.role, s.voted_for, s.backers, s.entry, s.committed


class ViewOfAllServers(SmallRaft):
    @view
    def servers(self) -> Any:
        return [(s.term, s.role, s.voted_for, s.backers, s.entry, s.committed) for s in self.all(Server)]


class ViewOfMessages(SmallRaft):
    @view
    def append(self, m: Append) -> Any:
        return m.term, m.entry, m.committed


class BoundedPhilosophers(Philosophers):
    @bound
    def has_fork(self, p: Philosopher) -> bool:
        return p.does == "think" or self.left(p).taken


class ViewOfEachPhilosopher(Philosophers):
    @view
    def philosopher(self, p: Philosopher) -> str:
        return p.does


class ViewOfWholeState(Philosophers):
    @view
    def philosophers(self) -> list[str]:
        return [p.does for p in self.table]


def time_per_state(bases: tuple[type[Model], ...], params: dict[str, int]) -> float:
    """Return the CPU microseconds for each state of the model with these base classes, without audits."""
    model: Model = type("Measured", bases, {})(**params)
    start = process_time()
    result = explore(model, states=COST_STATES, workers=1, audit="none")
    return 1e6 * (process_time() - start) / result.states


def print_costs() -> None:
    widths = (34, 9, 9, 9, 16, 13)
    print(
        format_row(
            ("CPU µs for each state", "neither", "view", "both", "both / neither", "both / view"), widths
        )
    )
    for plain, bounded, params in (
        (SmallRaft, BoundedRaft, {}),
        (Philosophers, BoundedPhilosophers, {"nodes": 16}),
    ):
        for viewed in [cls for cls in plain.__subclasses__() if cls.__name__.startswith("View")]:
            searches = ((plain,), (viewed,), (viewed, bounded))
            neither, alone, both = (time_per_state(bases, params) for bases in searches)
            figures = (f"{figure:.2f}" for figure in (neither, alone, both, both / neither, both / alone))
            print(format_row((viewed.__name__, *figures), widths), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.views")
    parser.add_argument("models", nargs="*", metavar="MODEL", help="[default: the whole catalogue]")
    parser.add_argument(
        "--every", type=int, default=1, metavar="N", help="only the first and every Nth model"
    )
    parser.add_argument("--cost", action="store_true", help="measure the cost instead")
    args = parser.parse_args()
    if args.every < 1:
        parser.error("--every must be at least 1")
    if args.cost:
        return print_costs()
    counts = Counter[str]()
    for name in (args.models or names())[:: args.every]:
        for mutant in model_class(name).mutants:
            for variable, outcome in check_views(mutant):
                counts[outcome] += 1
                if outcome == Verdict.HOLDS.value:
                    print(f"{name}:{mutant.__name__} holds without {variable}", flush=True)
    print(", ".join(f"{count:,} {outcome}" for outcome, count in counts.most_common()))
    sys.exit(bool(counts[Verdict.HOLDS.value]))


if __name__ == "__main__":
    main()
