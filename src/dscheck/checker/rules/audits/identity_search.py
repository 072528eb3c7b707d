"""The second stage of the audit of `is`: a search with exactly the objects that Python would have.

    self.first, self.second = Job(1), Job(1)    two objects
    self.first = self.second = Job(1)           one object

For the ordinary search, these steps give the same state. Here they give two, because each state comes with
the objects that its steps have written. Every method runs both on these objects and in an ordinary tracked
run, and the outcomes must agree.

Only the identity of records, tuples and frozensets is followed. These are called the *parts* of a value.
"""

from collections import defaultdict, deque
from collections.abc import Hashable, Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from dscheck.checker.notation.introspection import is_rebuilt, rebuild
from dscheck.checker.notation.items import Items
from dscheck.checker.notation.run import Place
from dscheck.checker.notation.values import key
from dscheck.checker.rules.audits.object_run import ObjectRun, is_same_outcome, perform
from dscheck.checker.rules.audits.repetition import limit_runs
from dscheck.checker.rules.instances import PREDICATES, STEPS
from dscheck.checker.rules.runs.footprint import DISABLED, Footprint
from dscheck.checker.rules.slot import State, trim_state
from dscheck.common.errors import HiddenState
from dscheck.common.limits import Budget

if TYPE_CHECKING:
    from dscheck.checker.rules.compiled_model import CompiledModel


IDENTITY_ADVICE: Final = "compare values with ==, and positions by their index or key, as with enumerate(...)"


class _Visit(NamedTuple):
    state: list[int]
    objects: dict[Place, Any]
    """The objects that `setup` and the steps have written. Other places have their stored objects."""
    labels: tuple[str, ...]


class IdentitySearch:
    def __init__(self, system: CompiledModel) -> None:
        self._system = system
        self._constants: dict[int, Any] = {}
        """The objects that no step has created, by id: those of `setup`, and globals such as `EMPTY`.

        A method may test `x is EMPTY`, so it matters which of them a place holds.
        """

    def compare_with_python(self, budget: Budget) -> bool:
        """Search with Python's own objects; return whether that has covered all states and objects.

        Raises:
            HiddenState: a tracked run has another outcome.
        """
        system = self._system
        queue = deque(self._list_starts())
        self._constants = {id(part): part for visit in queue for part in _list_parts(visit.objects.values())}
        seen, runs = set(map(self._identify, queue)), 0
        while queue:
            if runs > limit_runs(budget) or budget.is_expired:
                return False
            visit = queue.popleft()
            runs += len(system.instances)
            for successor in self._expand(visit):
                if (identity := self._identify(successor)) not in seen:
                    seen.add(identity)
                    queue.append(successor)
        return not self._has_untraced_objects()

    def _has_untraced_objects(self) -> bool:
        """Return whether there are messages, or records as keys or in sets. Their objects are not traced."""
        has_messages = any(instance.delivery is not None for instance in self._system.instances)
        return has_messages or any(is_rebuilt(slot.place.key) for slot in self._system.encoding.slots.all())

    def _identify(self, visit: _Visit) -> Hashable:
        """Return a state with its aliasing: for each object in it, the places and positions that hold it.

        A position is an index into the parts of a place's value.
        """
        holders: defaultdict[int, set[tuple[Place, int]]] = defaultdict(set)
        for place, value in visit.objects.items():
            for position, part in enumerate(_list_parts([value])):
                holders[id(part)].add((place, position))
        aliasing = (  # a constant is identified by its id, and any other object only by what holds it
            (object_id if object_id in self._constants else None, frozenset(positions))
            for object_id, positions in holders.items()
        )
        return trim_state(visit.state), frozenset(aliasing)

    def _note_constants(self, tree: int, visit: _Visit, run: ObjectRun) -> None:
        """Repeat a run, and keep the objects that it writes both times and did not take from the state.

        An object that a step creates is new in each run. One that both runs write must have existed before.
        """
        if not (written := _list_parts(run.objects.values())):
            return
        again = self._start_run(visit, run.picks)
        perform(self._system, tree, visit.state, again)
        reused = set(map(id, _list_parts(again.objects.values())))
        reused -= set(map(id, _list_parts(visit.objects.values())))
        self._constants |= {id(part): part for part in written if id(part) in reused}

    def _list_starts(self) -> Iterator[_Visit]:
        """Yield each initial state with the objects of each run of `setup` that gives it."""
        system, layout = self._system, self._system.model.layout
        for state in system.initial:
            values = {place: key(value) for place, value in system.view(state).variables()}
            starts = (start.values for start in (*layout.starts, *layout.repeated_starts))
            # A start is the result of one run of `setup`. It has only the values that differ from the
            # declared ones, so it may agree with the state and still lack some of its values. Of the starts
            # that agree, the longest ones have them all.
            same = [start for start in starts if all(values[place] == key(start[place]) for place in start)]
            longest = max(map(len, same), default=0)
            yield from (_Visit(state, start, ()) for start in same or [{}] if len(start) == longest)

    def _expand(self, visit: _Visit) -> Iterator[_Visit]:
        system, state = self._system, visit.state
        is_expanded = True
        for tree in system.trees(*(kind for kind in PREDICATES if kind != "every_step")):
            tracked = system.run_in(tree, state)
            self._compare(tree, visit, self._start_run(visit), self._outcome_of(tree, state, tracked))
            is_expanded &= bool(tracked.result) or system.instances[tree].kind not in ("bound", "always")
        if not is_expanded:  # as in the search: the state is beyond a bound, or violates an invariant
            return
        for tree in system.trees(*STEPS):
            for tracked in system.runs(tree, state):
                run, after = self._start_run(visit, tracked.run.picks), self._outcome_of(tree, state, tracked)
                self._compare(tree, visit, run, after)
                if isinstance(after, list):
                    self._note_constants(tree, visit, run)
                    label = system.instances[tree].label(tracked.run.delivered)
                    successor = _Visit(after, visit.objects | run.objects, (*visit.labels, label))
                    self._compare_step_properties(visit, successor)
                    yield successor

    def _compare_step_properties(self, before: _Visit, after: _Visit) -> None:
        for tree in self._system.trees("every_step"):
            holds, error = self._system.check_step(tree, before.state, after.state)
            run = self._start_run(after)
            run.earlier = self._start_run(before)
            self._compare(tree, after, run, int(holds) if error is None else type(error))

    def _start_run(self, visit: _Visit, picks: Sequence[int] = ()) -> ObjectRun:
        return ObjectRun(self._system, visit.state, visit.objects.get, picks)

    def _outcome_of(self, tree: int, state: State, tracked: Footprint) -> Any:
        """Return the outcome of a tracked run in the form of `perform`."""
        if tracked.error is not None:
            return type(tracked.error)
        if self._system.instances[tree].kind not in STEPS:
            return int(tracked.result)
        return (
            None if tracked.leaf == DISABLED else self._system.encoding.slots.apply(state, *tracked.effects)
        )

    def _compare(self, tree: int, visit: _Visit, run: ObjectRun, expected: Any) -> None:
        if is_same_outcome(perform(self._system, tree, visit.state, run), expected):
            return
        instance = self._system.instances[tree]
        when = f"after {', '.join(visit.labels)}" if visit.labels else "at the start"
        raise HiddenState(
            f"{instance.label()} ({instance.source.__qualname__}) depends on whether two equal values are "
            f"one object (`is` or `id`), which is not in the state: {when}, Python gives another result than "
            f"the search; {IDENTITY_ADVICE}"
        )


def _list_parts(values: Iterable[Any]) -> list[Any]:
    parts = []

    def collect(part: Any) -> Any:
        if is_rebuilt(part):
            parts.append(part)
        return part

    for value in values:
        for item in value if type(value) is Items else [value]:
            rebuild(item, collect)
    return parts
