"""Decides which steps of a process are *local*, so that the engine can merge them with the step before.

    rows = await self.db.select("jobs")         one step runs the SELECT
    if rows:                                    the next takes the reply, and prepares the UPDATE: it is local
        await self.db.update("jobs", ...)
    self.done = True                            the step with this line is not

A step is local if it goes from one unnamed pause to another, has no alternative, and touches only *private*
places. Those are the process's own variable, and the entries that a service declares private to it, such as
the buffer of its connection. No step is local while a crash can still happen.

Each instance of a process gets a further tree. Its footprints are those of the ordinary steps, cut off at the
first access that is not private. docs/design/model-checker.md#local-steps has the argument for soundness.
"""

from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from functools import cache
from operator import countOf
from typing import TYPE_CHECKING, Any, NamedTuple

from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.processes.accesses import Access
from dscheck.checker.notation.processes.calls import Caller
from dscheck.checker.notation.processes.positions import UNNAMED
from dscheck.checker.notation.usage import Usage
from dscheck.checker.notation.values import key
from dscheck.checker.rules.runs.footprint import DISABLED
from dscheck.checker.rules.runs.tracked_run import observe_state
from dscheck.checker.rules.slot import Observation, Slot, State, View
from dscheck.common.errors import ModelError

if TYPE_CHECKING:
    from dscheck._engine import Path
    from dscheck.checker.notation.processes.instances import ProcessPlace
    from dscheck.checker.notation.processes.positions import Paused
    from dscheck.checker.notation.run import Place
    from dscheck.checker.rules.compiled_model import CompiledModel
    from dscheck.checker.rules.runs.footprint import Footprint


def list_process_steps(system: CompiledModel) -> Iterator[tuple[int, ProcessPlace]]:
    """Yield the tree that resumes each instance of a process from an unnamed pause, with its variable."""
    places = system.model.layout.processes.places
    for tree in system.trees("action"):
        instance = system.instances[tree]
        for place, process in places.items():
            is_own = process in instance.processes and process.name == instance.name
            if is_own and key(place.arguments) == key(instance.args):
                yield tree, place


class _Client(NamedTuple):
    """An instance of a process, as services know it."""

    place: ProcessPlace
    caller: Caller


@dataclass
class Locality:
    """Counts the footprints of local steps, and of the steps that a change to one line would make local."""

    local: int = 0
    by_mention: Counter[str] = field(default_factory=Counter)
    """By the private variable of a service whose name is also in the model's code."""
    by_dict: Counter[tuple[str, int]] = field(default_factory=Counter)
    """By the line at which the process has paused with a dict whose order of keys is lost."""


class LocalSteps:
    """Answers the engine's queries for the trees of local steps."""

    def __init__(
        self, system: CompiledModel, learn_tree: Callable[[int, list[int], list[int]], None]
    ) -> None:
        """`learn_tree` answers a query for an ordinary tree, given a state and picks."""
        self._learn_tree = learn_tree
        self._system, self._layout, self._slots = system, system.model.layout, system.encoding.slots
        self.trees: dict[int, tuple[int, ProcessPlace]] = {}
        """For each tree of local steps: that of all steps of its process, and the process's variable."""
        places = self._layout.processes.places
        self._nodes = {place: process.find_node(place.arguments) for place, process in places.items()}
        self._crash_places = {*self._layout.up.values(), *self._layout.crash_counts.values()}
        """Without further crashes, only a restart changes one of these."""
        self._is_used_by_model = cache(Usage(self._layout).mentions)
        self.locality = Locality()

    def learn(self, tree: int, state: list[int]) -> None:
        """Add the footprint of a tree in a state."""
        self._system.add_path(tree, *self._derive_footprint(*self.trees[tree], state))

    def has_any(self, state: list[int]) -> bool:
        """Return whether some process has a local step in a state. It needs no trees."""
        steps = list_process_steps(self._system)
        return any(self._derive_footprint(step, own, state)[1] != DISABLED for step, own in steps)

    def _derive_footprint(self, step: int, own: ProcessPlace, state: list[int]) -> tuple[Path, int]:
        path: dict[int, int] = {}

        def read(place: Place) -> Any:
            slot = self._slots[place]
            path[slot.observation.number] = code = slot.observation.evaluate(state)
            return slot.values[code]

        if self._layout.can_happen("crash") and read(self._layout.budgets["crash"]):
            return list(path.items()), DISABLED
        paused: Paused = unpack(read(own))
        if paused.position != UNNAMED or any(stack.pending_request for stack in paused.list_stacks()):
            return list(path.items()), DISABLED
        node = self._nodes[own]
        count = None if node is None else self._layout.crash_counts.get(node)
        client = _Client(own, Caller(node, 0 if count is None else read(count)))
        footprint, observations = self._run(step, state)
        for label, result in footprint.path:
            if label == -1:  # a choice with one option
                continue
            place = _find_place(observations[label]) if label >= 0 else None
            if place is None or not (place in self._crash_places or self._is_private(client, place)):
                return list(path.items()), DISABLED
            path[label] = result
            if place in self._layout.up.values() and not read(place):  # the node may restart
                return list(path.items()), DISABLED
        if not self._has_local_effect(client, footprint, state):
            return list(path.items()), DISABLED
        # The audit of the order of keys may have to repeat such a run in all states, so these must be stored.
        if footprint.has_met_order:
            self.locality.by_dict.update(paused.list_lines()[:1])
            return list(path.items()), DISABLED
        self.locality.local += 1
        return list(path.items()), footprint.leaf

    def _run(self, step: int, state: list[int]) -> tuple[Footprint, dict[int, Observation]]:
        """Return the first run of a step, and its observations by their numbers.

        The step's own tree gets the footprint too, since audits and traces know only that one.
        """
        if (picks := self._system.rules.find_gap(step, state)) is not None:
            self._learn_tree(step, state, picks)
        observations: dict[int, Observation] = {}
        observe = observe_state(state)

        def record(observation: Observation) -> int:
            observations[observation.number] = observation
            return observe(observation)

        with self._system.profiler.tally_of(self._system.instances[step]):
            return self._system.run(step, record, (), state), observations

    def _has_local_effect(self, client: _Client, footprint: Footprint, state: State) -> bool:
        writes, updates = footprint.effects
        if footprint.leaf < 0 or updates or not writes:
            return False
        written = ((self._slots.all()[number], code) for number, code in writes)
        if not all(self._is_private(client, slot.place, slot.values[code]) for slot, code in written):
            return False
        after: Paused = unpack(self._slots.value(client.place, self._slots.apply(state, writes, updates)))
        return after.position == UNNAMED

    def _is_private(self, client: _Client, place: Place, stored: Any = None) -> bool:
        """`stored` is what a write puts there; for a dict, that is a tuple that begins with the value."""
        if place is client.place:
            return True
        is_private_access = getattr(place.owner, "_is_private_access", None)
        if is_private_access is None or place.within is None:
            return False
        written = unpack(stored[0]) if stored and type(stored) is tuple else None
        is_alone = countOf(self._nodes.values(), client.caller.node) == 1
        access = Access(place.name, unpack(place.key), written, client.caller, is_alone)
        try:
            is_private = bool(is_private_access(access))
        except ModelError:  # a subclass has made a variable of a setting that the method reads
            return False
        if is_private and self._is_used_by_model(place.name):
            self.locality.by_mention[place.name] += 1
            return False
        return is_private


def _find_place(observation: Observation) -> Place | None:
    """Return None if it observes a whole collection."""
    subject = observation.subject
    slot = subject.slot if isinstance(subject, View) else subject
    return slot.place if isinstance(slot, Slot) else None
