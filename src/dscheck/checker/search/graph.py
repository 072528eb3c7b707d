"""Export of the state graph of a small model to networkx."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING

from dscheck.checker.notation.properties import evaluate_property
from dscheck.common.errors import DscheckError

if TYPE_CHECKING:
    import networkx as nx

    from dscheck._engine import Search
    from dscheck.checker.rules.slot import State
    from dscheck.checker.rules.system import System


class StateGraph:
    """The states that a breadth-first search has stored, and the transitions between them."""

    def __init__(self, system: System, search: Search, states: int, merged: Collection[int] = ()) -> None:
        """`states` is the number of stored states. `merged` has the numbers of those that the graph leaves
        out."""
        self.system, self.search = system, search
        self._states, self._merged = states - len(merged), merged

    def to_networkx(self, limit: int) -> nx.MultiDiGraph[int]:
        """Return the graph, with states numbered in order of discovery.

        A node has the attributes `variables`, `messages` (as traces show them), `initial`, and `broken`, the
        names of the invariants that are false there. An edge has `action`, the name of its method, and
        `label`, which includes the arguments.
        """
        if self._states > limit:
            raise DscheckError(
                f"the state graph has {self._states:,} states, more than limit={limit:,}: "
                "explore with a smaller depth or smaller parameters, or pass a larger limit"
            )
        import networkx as nx

        from dscheck.checker.traces.from_engine import count_messages, format_variables

        graph: nx.MultiDiGraph[int] = nx.MultiDiGraph()
        indices = sorted({*range(self._states + len(self._merged))}.difference(self._merged))
        for index in indices:
            state = self.search.state(index)
            graph.add_node(
                index,
                variables=format_variables(self.system, state),
                messages=tuple(map(str, count_messages(self.system, state).elements())),
                initial=index < len(self.system.initial),
                broken=tuple(dict.fromkeys(self._find_violated_invariants(state))),
            )
        for index in indices:
            for tree, _, target in self.search.successors(index):
                # An instance that `repeats_steps` would only duplicate edges.
                instance = self.system.instances[tree]
                if not instance.repeats_steps:
                    graph.add_edge(index, target, action=instance.name, label=instance.label())
        return graph

    def _find_violated_invariants(self, state: State) -> Iterator[str]:
        model = self.system.model
        with self.system.reading(state):
            for declared in model.declared("always"):
                if not all(evaluate_property(declared, model, args) for args in model.instances_of(declared)):
                    yield declared.name
