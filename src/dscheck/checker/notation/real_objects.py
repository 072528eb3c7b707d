"""Tracked runs on built-in containers instead of proxies, and the sharing between variables.

A proxy lets a run read only a part of a container, but some functions reject it, as `heapq.heappush` does.
A run loads a variable in `Precision.real` as a whole, into built-in objects. The others keep their proxies.

With `Precision.keeps_sharing`, the state has one more place, which holds None or `Links`: a second copy of
the variables that share containers, packed together so that the sharing survives. A run takes these variables
from there. After `self.queue.append(job)` and `self.index[1] = job`:

    queue     [{'id': 1}]
    index     {1: {'id': 1}}
    sharing   index[1] is queue[0]
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from itertools import chain
from typing import TYPE_CHECKING, Any

from dscheck._engine import Packed, list_containers, list_repeated
from dscheck.checker.notation.classes import is_object
from dscheck.checker.notation.codec import HashOrderedSet, Proxy, SortedSet, pack_whole
from dscheck.checker.notation.held_objects import CHANGED, Target, Write
from dscheck.checker.notation.introspection import Storable
from dscheck.checker.notation.object_graph import list_steps
from dscheck.checker.notation.precision import label_variable
from dscheck.checker.notation.run import Place, Run
from dscheck.checker.notation.stand_ins import create_sets, find_set_class, may_replace_sets
from dscheck.checker.notation.values import format_value, in_order

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout


@dataclass(frozen=True, repr=False)
class Links:
    """The variables that share containers, and the kept globals (global_objects.py)."""

    variables: tuple[tuple[Any, str], ...]
    """The node, or None for the model, and the name of each."""
    objects: Packed
    """A tuple with the object of each variable and global, and then with each of `Globals.filled`."""
    globals: tuple[str, ...] = ()
    positions: tuple[int, ...] = ()
    """The number of each of the latter, among all containers in `objects`."""

    def __repr__(self) -> str:
        paths: dict[int, list[str]] = {}
        names = [name if node is None else f"{node}.{name}" for node, name in self.variables]
        named = list(zip([*names, *self.globals], self.objects.thaw(), strict=False))
        for name, held in named:
            if not name.endswith(("()", "(...)")):  # those of processes have frames, which are internal
                _collect_paths(held, name, paths)
        contents = [f"{name} = {format_value(held)}" for name, held in named[len(names) :]]
        objects = [f"{name}." for name, held in named if is_object(held)]  # these show their own sharing
        shared = [
            " is ".join(same)
            for same in paths.values()
            if len(same) > 1 and not any(all(path.startswith(one) for path in same) for one in objects)
        ]
        return ", ".join([*shared, *contents]) or "None"


def _collect_paths(value: Any, path: str, paths: dict[int, list[str]]) -> None:
    """Note the path to each container in an object, but not to those inside one that was met before."""
    if not (containers := list_containers(value)):
        return
    if containers[-1] is value:
        paths.setdefault(id(value), []).append(path)
        if len(paths[id(value)]) > 1:
            return
    if not isinstance(value, Storable):
        for step, child in list_steps(value):
            _collect_paths(child, path + step, paths)


def load(run: Run, target: Target, proxy: Any) -> Any:
    container = proxy.to_builtin().copy()
    layout = target.owner.layout
    if isinstance(container, set):
        cls = find_set_class(layout, label_variable(target.owner, target.name))
        container = cls(members := tuple(iter(proxy)))
        if type(container) is SortedSet:
            container._order = proxy._collection.universe or members
    elif proxy.is_table:
        for name, entry in container.items():
            if isinstance(entry, Proxy):
                container[name] = load(run, target._replace(key=name), entry)
    run.adopt(container, target)
    if run.bindings.merge is not None:
        return run.bindings.merge(container, layout.sharing.may_be_shared(layout.find_site(target)))
    return container


def assign(run: Run, target: Target, held: Any) -> None:
    """Bind a variable to `held`, a result of its `coerce`, or to the built-in container behind that."""
    if held.builtin is None or _keeps_proxy(run, target, held):  # the former is another variable's proxy
        run.bindings.real.pop(target, None)
        run.bindings.set(target, held)
        return
    run.bindings.borrow(held)
    run.bindings.real[target] = held.builtin.container
    run.bindings.changes[target.owner.layout] = CHANGED


def _keeps_proxy(run: Run, target: Target, held: Any) -> bool:
    """Return whether an assigned object is a plain set that the method must get through its proxy.

    The proxy gives it the order that a thawed set of this variable has.
    """
    owner, name, layout = target.owner, target.name, target.owner.layout
    if (
        type(held.builtin.container) is not set
        or layout.shuns_proxies(name)
        or run.bindings.merge is not None
    ):
        return False
    cls = find_set_class(layout, label_variable(owner, name))
    held.builtin.is_sorted = cls is not HashOrderedSet
    return cls is not set


def load_links(run: Run, layout: Layout) -> None:
    """Bind the variables that share containers, before a run first uses any variable of this model."""
    bindings, place = run.bindings, layout.links
    if place is None or layout in bindings.commit_links:
        return
    links = run.read(place)
    bindings.commit_links[layout] = partial(_prepare_links, run, layout, place)
    if links is None:
        return
    owners = [(layout.model if node is None else node, name) for node, name in links.variables]
    variables: list[Any] = [layout.variable(owner, name) for owner, name in owners]
    targets = tuple(Target(owner, variable) for (owner, _), variable in zip(owners, variables, strict=True))
    filled = dict(zip(links.positions, layout.globals.filled, strict=True))
    for container in filled.values():
        if type(container) is set:
            container.clear()  # its order of iteration must not depend on its former members
    if may_replace_sets(layout) and owners:
        # The variables are one value, so they all get plain sets if one does.
        labels = [label_variable(owner, name) for owner, name in owners]
        exact = (label for label in labels if find_set_class(layout, label) is set)
        filled = create_sets(links.objects, layout, next(exact, labels[0])) | filled
    objects = bindings.open_heap(layout).thaw(links.objects, layout.find_tuple_site(targets), filled)
    for (owner, name), target, held in zip(owners, targets, objects, strict=False):
        if layout.variable(owner, name).holds_value:
            bindings.values[layout.place(owner, name)] = held
        else:
            bindings.real[target] = held


def _prepare_links(run: Run, layout: Layout, place: Place) -> Write:
    held: dict[tuple[Any, str], Any] = {}
    # An entry of a table is in `values` too, and the whole table in `real` replaces it.
    for variable, value in (run.bindings.values | run.bindings.real).items():
        if variable.owner.layout is layout:
            held[None if variable.owner is layout.model else variable.owner, variable.name] = value
    kept, of_globals = layout.globals.kept, layout.globals.filled
    shared = in_order(_find_sharing_variables(layout, held))
    for node, name in shared:
        declared = layout.variable(node or layout.model, name)
        if declared.is_unordered and not declared.counts_order:
            entries = held[node, name]
            entries.update({key: entries.pop(key) for key in in_order(entries.keys())})
    objects = (*map(held.__getitem__, shared), *(one.value for one in kept), *of_globals)
    names, positions = tuple(one.name for one in kept), _find_positions(of_globals, objects)
    links = Links(tuple(shared), pack_whole(objects), names, positions) if objects else None
    is_same = links == run.read(place) and not run.follows_identity
    return lambda: None if is_same else run.write(place, links)


def _find_sharing_variables(layout: Layout, held: dict[tuple[Any, str], Any]) -> set[tuple[Any, str]]:
    """Return the variables that have a container twice, or one that another variable or a global has too."""
    containers = {variable: list_containers(value) for variable, value in held.items()}
    of_globals = map(list_containers, layout.globals.filled)
    counts = Counter(map(id, chain(*containers.values(), *of_globals)))
    repeated = {address for address, count in counts.items() if count > 1}
    shared = set()
    for (node, name), value in held.items():
        # A value records the references among its objects, but a container variable stores its items apart.
        is_one_value = layout.variable(layout.model if node is None else node, name).holds_value
        has_shared = not repeated.isdisjoint(map(id, containers[node, name]))
        if has_shared or (not is_one_value and list_repeated(value)):
            shared.add((node, name))
    return shared


def _find_positions(containers: Sequence[Any], objects: tuple[Any, ...]) -> tuple[int, ...]:
    """Return the number of each container among all those in `objects`."""
    if not containers:
        return ()
    numbers = {part: number for number, part in enumerate(dict.fromkeys(map(id, list_containers(objects))))}
    return tuple(numbers[id(container)] for container in containers)
