"""Explains a slow search of a design on services, whose own lines the user cannot change.

If the state of a service causes most runs of a method, only a smaller design helps. Otherwise a line of the
model may keep the search from merging local steps; see rules/reduction/local_steps.py.
"""

import ast
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.presentation import is_service, load_presentation
from dscheck.checker.rules.slot import Group
from dscheck.checker.search.diagnostics.fast_paths import lines
from dscheck.checker.search.diagnostics.fast_paths.lost_path import FastPath, LostPath
from dscheck.checker.search.reduction.merging import find_only_obstacle
from dscheck.common.formatting import join_with_and

if TYPE_CHECKING:
    from dscheck.checker.notation.run import Place
    from dscheck.checker.rules.profiler import MethodCost
    from dscheck.checker.rules.reduction.local_steps import Locality
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.diagnostics.fast_paths.evidence import Line, SearchSoFar

_MIN_SERVICE_SHARE: Final = 1 / 3
"""The least share of a method's score with which a service counts as the cause of its runs."""
_MIN_UNMERGED_SHARE: Final = 0.2
"""The least number of footprints that a line must keep from being local, as a share of the local ones."""


def is_private_to_service(place: Place) -> bool:
    return is_service(place.owner) and place.name.startswith("_")


def explain_costly_services(system: System, costs: Sequence[MethodCost]) -> Iterator[LostPath]:
    """Yield one loss for each service that causes the runs of some of these methods."""
    methods: defaultdict[Node, list[str]] = defaultdict(list)
    calls: dict[Node, Line] = {}
    for cost in costs:
        for service, scores in _score_services(system, cost.name).items():
            methods[service].append(cost.name)
            if editable := list(filter(lines.is_editable, scores)):
                calls.setdefault(service, max(editable, key=scores.__getitem__))
    for service, names in methods.items():
        if line := calls.get(service) or _locate_creation(system, service):
            sizes = load_presentation(type(service)).sizes
            faults = ", or fewer faults" if _has_faults(system) else ""
            loss = f"{service} has many states, and each needs new runs of {join_with_and(names)} in Python"
            yield LostPath(FastPath.SERVICE_FOOTPRINTS, *line, loss, f"give {service} fewer {sizes}{faults}")


def _score_services(system: System, method: str) -> dict[Node, Mapping[Line, float]]:
    """Return the services that cause many runs of a method, with the scores of the lines that read each."""
    by_service: defaultdict[Node, defaultdict[Line, float]] = defaultdict(lambda: defaultdict(float))
    scores = system.profiler.tallies[method].score_reads()
    for (line, observation), score in scores.items():
        subject = system.encoding.slots.find_subject(observation)
        for place in subject.places[:1] if isinstance(subject, Group) else [subject.place]:
            if is_service(place.owner):
                by_service[place.owner][line] += score
    least = _MIN_SERVICE_SHARE * sum(scores.values())
    return {service: by_line for service, by_line in by_service.items() if sum(by_line.values()) > least}


def _has_faults(system: System) -> bool:
    layout = system.model.layout
    return any(map(layout.can_happen, layout.budgets))


def _locate_creation(system: System, service: Node) -> Line | None:
    def makes_service(node: ast.AST) -> bool:
        name = type(service).__name__
        return lines.calls(node, ("make",)) and any(lines.has_name(part, name) for part in ast.walk(node))

    code = system.model.layout.code
    functions = code.list_functions(code.with_setup)
    return lines.find_line(functions, makes_service) or lines.locate_class(type(system.model))


def explain_unmerged_steps(search: SearchSoFar) -> Iterator[LostPath]:
    system = search.system
    if system.locality is not None:
        yield from _explain_locality(system, system.locality)
    elif (instance := find_only_obstacle(system, search.request, search.states)) is not None:
        yield LostPath(
            FastPath.MERGED_STEPS,
            *lines.locate_function(instance.source),
            f"{instance.name} observes each step, so none are merged",
            f"check {instance.name} in a smaller model, and select the other properties here",
        )


def _explain_locality(system: System, locality: Locality) -> Iterator[LostPath]:
    least, code = _MIN_UNMERGED_SHARE * locality.local, system.model.layout.code
    for name, count in locality.by_mention.most_common():
        line = lines.find_line(code.list_functions(code.with_setup), partial(lines.has_name, name=name))
        if count > least and line is not None:
            yield LostPath(
                FastPath.MERGED_STEPS,
                *line,
                f"a service has a private variable {name}, so the steps that use it are not merged",
                f"do not read {name}, or rename your own attribute",
            )
    if locality.by_dict.total() > least:
        [(line, _)] = locality.by_dict.most_common(1)
        yield LostPath(
            FastPath.MERGED_STEPS,
            *line,
            "the process holds a dict while it pauses here, so its next step is not merged",
            "keep the values in a tuple or a frozen dataclass, and not in a dict",
        )
