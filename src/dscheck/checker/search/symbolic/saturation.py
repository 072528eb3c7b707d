"""Computes the reachable states by saturation, while it learns the model's steps.

Saturation applies the steps to a decision diagram from the bottom up, each up to its fixed point. The
diagrams then stay much smaller than in a breadth-first search, but depths are lost.

The search proceeds in rounds: saturate with the known rules, run Python on the gaps in the resulting set, and
repeat. It ends when the set is closed under the rules, and has no gap.
"""

from typing import TYPE_CHECKING, Final

from dscheck._engine import Aborted
from dscheck.checker.search.symbolic.order import order_by_rules
from dscheck.checker.search.symbolic.state_space import StateSpace

if TYPE_CHECKING:
    from dscheck._engine import StateSet

_MAX_REORDER_NODES: Final = 10_000
"""The size of a diagram that decides how its variable order is improved between rounds.

Below this size, the order is computed again if new rules have added state slots. From this size on, the
diagram is sifted.
"""

_FIRST_ROUND_NODES: Final = 1 << 20
"""Nodes that the first round may create. The limit doubles in each round.

A round that reaches its limit ends with the states that it has found so far.
"""

_MAX_ROUND_NODES: Final = 1 << 40
"""Effectively unlimited."""

_MIN_NODES_FOR_WALKS: Final = 1 << 17
"""Once this many nodes were created, rounds are so slow that learning more rules by random walks pays."""


class Saturation:
    def __init__(self, space: StateSpace) -> None:
        self._space = space
        self.states: StateSet = space.initial_states()
        """The reachable states found so far; all of them once the search has finished."""
        self.count = space.count(self.states)
        """Their number, as last counted."""

    def run(self) -> str:
        """Saturate up to the fixed point. Return the stop reason: exhausted or violation.

        Raises:
            Aborted: time, memory or interrupted; or found, for a violation whose state is unknown.
        """
        space, diagrams = self._space, self._space.diagrams
        is_closed = False  # whether the last round has reached the fixed point of its rules
        slots, node_limit = 0, _FIRST_ROUND_NODES
        while True:
            if slots:  # 0 before the first round
                self._reorder(slots)
            space.prepare()
            slots = len(diagrams.order())
            # If the set was closed at the last `mark_fixpoint`, its states need only the rules learned since.
            # `halted` is the reason why the round ended before the fixed point, or None.
            self.states, halted = diagrams.saturate(self.states, closed=is_closed, nodes=node_limit)
            if halted not in (None, "nodes"):  # the node limit ends only the round
                raise Aborted(halted)
            self.count = space.count(self.states)
            is_closed = halted is None
            if is_closed:
                diagrams.mark_fixpoint()
            outcome = self._learn_rules()
            if outcome == "violation":
                return "violation"
            if is_closed and outcome == "complete":
                return "exhausted"
            node_limit = min(2 * node_limit, _MAX_ROUND_NODES)

    def _learn_rules(self) -> str:
        """Learn the rules that the set lacks.

        Return "complete" if it lacked none, "violation" if random walks from its gaps found one, and
        otherwise "learned".
        """
        space, diagrams = self._space, self._space.diagrams
        diagrams.probe(self.states)
        hits = diagrams.probe_hits(self.states)
        if not space.learn(self.states, hits):
            return "complete"
        _, created_nodes, _ = diagrams.size(self.states)
        if created_nodes < _MIN_NODES_FOR_WALKS:
            return "learned"
        gaps = [state for kind, _, _, state in hits if kind == "gap"]
        return "violation" if space.warm_up_from(gaps) else "learned"

    def _reorder(self, slots: int) -> None:
        """Improve the variable order. `slots` is the number of variables in the last round."""
        diagrams, rules = self._space.diagrams, self._space.system.rules
        nodes, _, _ = diagrams.size(self.states)
        if nodes >= _MAX_REORDER_NODES:
            diagrams.sift()
        elif rules.slot_count() > slots:
            diagrams.reorder(order_by_rules(rules))
