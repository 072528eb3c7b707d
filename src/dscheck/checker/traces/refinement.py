"""Explains a step that the abstract model does not allow, for a reader who has only the concrete trace.

no step of TransactionCommit makes this change:
  committed = {} => {p1}
in the trace, p1 is rm1, p2 is rm2
these guards fail:
TransactionCommit.commit(p1) requires not self.working
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import islice
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.values import key
from dscheck.checker.rules.runs.footprint import DISABLED
from dscheck.checker.traces.finding import DisabledStep, Reason
from dscheck.checker.traces.stopped_steps import MAX_CHOICES, explain_disabled

if TYPE_CHECKING:
    from dscheck.checker.notation.run import Place
    from dscheck.checker.rules.slot import State
    from dscheck.checker.rules.system import System


_MAX_PAIRS: Final = 6


def describe_counterparts(system: System) -> Iterator[Reason]:
    """Yield which nodes the abstract ones stand for, if their names differ.

    A mapping with a parameter such as `rm: RM` shows that, if it assigns the places of one abstract node.
    """
    pairs: dict[Node, list[Node]] = {}
    for tree in system.trees("refines"):
        concrete = [arg for arg in system.instances[tree].args if isinstance(arg, Node)]
        abstract = _list_nodes(system.list_assigned(tree))
        if len(concrete) == len(abstract) == 1 and concrete[0] not in pairs.setdefault(abstract[0], []):
            pairs[abstract[0]] += concrete
    names = [(node.name, own[0].name) for node, own in pairs.items() if len(own) == 1]
    if renamed := [f"{abstract} is {concrete}" for abstract, concrete in names if abstract != concrete]:
        more = ", ..." if len(renamed) > _MAX_PAIRS else ""
        yield Reason(f"in the trace, {', '.join(renamed[:_MAX_PAIRS])}{more}")


def list_abstract_guards(system: System, before: State, after: State) -> tuple[DisabledStep, ...]:
    """Return the disabled abstract actions, without those of nodes that the step has not changed."""
    spec = system.spec
    assert spec is not None
    start = system.abstract_state(before)
    old, new = spec.view(start), spec.view(system.abstract_state(after))
    changed = _list_nodes(place for place, value in new.variables() if key(value) != key(old.value(place)))
    steps: list[tuple[int, DisabledStep]] = []
    for tree in spec.trees("action"):
        nodes = [arg for arg in spec.instances[tree].args if isinstance(arg, Node)]
        if changed and nodes and not any(node in changed for node in nodes):
            continue
        for footprint in islice(spec.runs(tree, start), MAX_CHOICES):
            if footprint.leaf == DISABLED and (
                step := explain_disabled(spec, tree, start, footprint.run.picks)
            ):
                steps.append((len(footprint.path), replace(step, label=f"{spec.model}.{step.label}")))
    # An action that fails a late guard explains more than one that fails its first.
    return tuple(step for _, step in sorted(steps, key=lambda entry: -entry[0]))


def _list_nodes(places: Iterable[Place]) -> list[Node]:
    """Return the nodes that own these places, or else are their keys."""
    subjects = (place.owner if isinstance(place.owner, Node) else place.key for place in places)
    return list(dict.fromkeys(subject for subject in subjects if isinstance(subject, Node)))
