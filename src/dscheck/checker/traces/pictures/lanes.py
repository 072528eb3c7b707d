"""The lanes of a diagram: one for each node, or for each of its processes if several take steps.

    db1    app1    copy(app1)    delete(app1)

A node whose processes have lanes keeps one of its own only if it needs it, as for an action or as a callee.
Its crash and its restart belong to all its lanes.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from dscheck.checker.traces.trace import Step

MODEL_LANE: Final = "model"
"""The lane of steps that belong to no node."""


class Lanes:
    """A lane is named after its node or its process."""

    def __init__(self, steps: Sequence[Step]) -> None:
        processes: dict[str, set[str]] = {}
        for step in steps:
            if step.process and not step.is_local:
                processes.setdefault(step.actor or MODEL_LANE, set()).add(step.process)
        self._by_node = {node: sorted(names) for node, names in processes.items() if len(names) > 1}
        for node in {name for step in steps for name in self._list_own_lanes(step)} & self._by_node.keys():
            self._by_node[node].insert(0, node)

    def _list_own_lanes(self, step: Step) -> list[str]:
        """Return the nodes that a step involves apart from their processes."""
        names = [*step.others, *step.accessed, *(call.node for call in step.calls if call.node != step.actor)]
        if not step.process and (step.kind != "fault" or step.message):
            names.append(step.actor or MODEL_LANE)
        return names

    def of_node(self, node: str) -> list[str]:
        return self._by_node.get(node, [node])

    def of_step(self, step: Step) -> list[str]:
        """Return one lane, or all those of a node that crashes or restarts."""
        lanes = self.of_node(step.actor or MODEL_LANE)
        if step.process in lanes:
            return [step.process]
        return lanes if step.kind == "fault" and not step.message else lanes[:1]

    def of_message(self, node: str, step: Step | None) -> str:
        """Return the lane at the end of an arrow, given the step that sends or receives its message."""
        return self.of_step(step)[0] if step and node and step.actor == node else self.of_node(node)[0]
