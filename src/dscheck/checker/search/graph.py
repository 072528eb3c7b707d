"""Export of the state graph of a small model to networkx."""

from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.properties import evaluate_property
from dscheck.common.errors import DscheckError
from dscheck.common.limits import STOP_REASONS

if TYPE_CHECKING:
    import networkx as nx

    from dscheck._engine import Report, Search
    from dscheck.checker.rules.native.states import NativeStates
    from dscheck.checker.rules.slot import State
    from dscheck.checker.rules.system import System

_STOP_REASONS: Final = STOP_REASONS | {
    "states": "the state limit was reached",
    "violation": "the search stopped at a violation or an exception",
}


def format_caveat(graph: nx.MultiDiGraph[int]) -> str:
    """Return the caption of an incomplete graph; nothing for a whole one."""
    reason = graph.graph.get("incomplete")
    return f"Incomplete graph: {reason}." if reason else ""


class StateGraph:
    """The states that a breadth-first search has stored, and the transitions between them."""

    def __init__(
        self, system: System, search: Search | NativeStates, report: Report, merged: Collection[int] = ()
    ) -> None:
        """`merged` has the numbers of the stored states that the graph leaves out."""
        self.system, self.search = system, search
        self._states, self._merged = sum(report.stored) - len(merged), merged
        self._report = report

    def to_networkx(self, limit: int, stop: str) -> nx.MultiDiGraph[int]:
        """Return the graph, with states numbered in order of discovery.

        A node has the attributes `variables`, `messages` (as traces show them), `initial`, and `broken`, the
        names of the invariants that are false there. An edge has `action`, the name of its method, and
        `label`, which includes the arguments. The graph's own attribute `incomplete` says why states or
        transitions may be missing, and is empty if none are. `stop` is that of the result.
        """
        if self._states > limit:
            raise DscheckError(
                f"the state graph has {self._states:,} states, more than limit={limit:,}: "
                "explore with a smaller depth or smaller parameters, or pass a larger limit"
            )
        import networkx as nx

        from dscheck.checker.traces.from_engine import count_messages, format_variables

        graph: nx.MultiDiGraph[int] = nx.MultiDiGraph(incomplete="; ".join(self._list_gaps(stop)))
        graph.name = format_caveat(graph)  # which `print(graph)` shows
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

    def _list_gaps(self, stop: str) -> Iterator[str]:
        report = self._report
        if report.stop == "depth":
            yield f"the states at depth {report.depth} were not expanded"
        elif report.stop != "exhausted":  # the result may also have stopped later, in the check of liveness
            yield _STOP_REASONS[stop]
        if report.pruned:
            yield "the states beyond a @bound were not expanded"
        if self._merged:
            yield "one state stands for all with the same @view"
        if self.system.merges_steps:
            yield "local steps are merged with the step before them"

    def _find_violated_invariants(self, state: State) -> Iterator[str]:
        model = self.system.model
        with self.system.reading(state):
            for declared in model.declared("always"):
                if not all(evaluate_property(declared, model, args) for args in model.instances_of(declared)):
                    yield declared.name
