"""Presents the states of a search with machine code as those of a `System`, by means of tracked runs."""

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator, Sequence
from itertools import pairwise
from typing import TYPE_CHECKING

from dscheck._engine import NativeCore, NotCompiled
from dscheck.checker.notation.precision import NeedsPrecision
from dscheck.checker.rules.instances import STEPS
from dscheck.checker.rules.native.program import NativeInstance, Program
from dscheck.checker.rules.slot import State, number_at
from dscheck.checker.rules.system import System
from dscheck.common.errors import ModelError

if TYPE_CHECKING:
    from dscheck._engine import Step


class NativeStates:
    """It has the methods of the engine's `Search` that read stored states."""

    def __init__(self, system: System, workers: int, *, deadlock: bool) -> None:
        """`system` must split no values. Raises NotCompiled."""
        self.system, self.core = system, NativeCore(workers)
        self.program = program = Program(system, self.core)
        self._cells = program.cells
        self.core.begin(self._cells.list_groups(), program.list_entry_points(), program.initial, deadlock)
        self._first_states: defaultdict[int, dict[int, int]] = defaultdict(dict)
        """By slot and value code, the first state that has it. Only the values of the cover are listed."""

    def validate(self) -> None:
        """Assign the cover's new values in Python. Raise NotCompiled unless it stores them as they are."""
        cells = self._cells
        for index, number, word in self.core.extend_cover():
            cell = cells.all[number]
            try:
                states = cells.write_alone(number, word)
            except ModelError as error:
                raise NotCompiled(str(error)) from None
            if cell.name and cells.read_variable(number, states[0]) != word:
                raise NotCompiled(f"{cell.name} is assigned a value that it converts")
            for slot in cells.list_slots(cell):
                for state in states:
                    self._first_states[slot].setdefault(number_at(state, slot), index)

    def values(self) -> list[list[int]]:
        """Return, for each slot, some of the codes that it has had. Together they show every feature."""
        return [sorted(self._first_states[slot]) for slot in range(self.system.rules.slot_count())]

    def list_highest_codes(self, count: int) -> list[int]:
        """Return, for each slot, the highest of its `values` in the first states."""
        return [
            max((code for code, index in self._first_states[slot].items() if index < count), default=0)
            for slot in range(self.system.rules.slot_count())
        ]

    def state(self, index: int) -> list[int]:
        return self._cells.write(self.core.state(index))

    def successors(self, index: int) -> list[tuple[int, list[int], int]]:
        """Return (tree, picks, target) for each step from a stored state to another."""
        state = self.state(index)
        steps = self._list_steps(self.system.trees(*STEPS), state)
        found = ((tree, picks, self.core.find(self._cells.read(after))) for tree, picks, after in steps)
        return [(tree, picks, target) for tree, picks, target in found if target is not None]

    def path(self, index: int) -> list[Step]:
        """Return a shortest path to a state. Raises NotCompiled if Python does not take it."""
        ancestors = [index]
        while (parent := self.core.parent(ancestors[-1])) is not None:
            ancestors.append(parent)
        start = self.program.initial.index(self.core.state(ancestors[-1]))
        steps: list[Step] = [(-1, [], list(self.system.initial[start]))]
        for parent, child in pairwise(reversed(ancestors)):
            steps.append(self._find_step(parent, steps[-1][2], self.core.state(child)))
        return steps

    def _find_step(self, parent: int, state: State, words: list[int]) -> Step:
        for number, instance in enumerate(self.program.instances):
            if instance.method.role == "step" and words in self.core.evaluate(parent, number)[0]:
                for step in self._list_steps(self.list_trees(instance), state):
                    if self._cells.read(step[2]) == words:
                        return step
        raise NotCompiled("Python does not take a step that the machine code has taken")

    def _list_steps(self, trees: Sequence[int], state: State) -> Iterator[Step]:
        system = self.system
        for tree in trees:
            if not system.instances[tree].lacks_message(state):
                for footprint in system.runs(tree, state):
                    if footprint.leaf >= 0:  # it was enabled and raised nothing
                        after = system.encoding.slots.apply(state, *footprint.effects)
                        yield tree, footprint.run.picks, after

    def list_trees(self, instance: NativeInstance) -> list[int]:
        """Return the tree of an instance; for a delivery, all trees of its method that exist so far."""
        if instance.tree is not None:
            return [instance.tree]
        instances = enumerate(self.system.instances)
        return [tree for tree, one in instances if one.delivery and one.name == instance.method.name]

    def check_state(self, index: int) -> None:
        """Raise NotCompiled unless tracked runs confirm all steps and properties in a state."""
        state = self.state(index)
        for numbers in self.group_instances():
            if difference := self.find_difference(index, state, numbers):
                raise NotCompiled(difference)

    def group_instances(self) -> list[list[int]]:
        """Return the numbers of the instances, grouped by their `list_trees`."""
        groups = defaultdict[Hashable, list[int]](list)
        for number, instance in enumerate(self.program.instances):
            groups[instance.method.name if instance.tree is None else instance.tree].append(number)
        return list(groups.values())

    def find_difference(self, index: int, state: State, numbers: Sequence[int]) -> str:
        """Compare a group with tracked runs, unless it has a miss, or a value that `validate` rejects."""
        outcomes = [self.core.evaluate(index, number) for number in numbers]
        if any(miss for _, miss in outcomes):
            return ""
        instance = self.program.instances[numbers[0]]
        found = Counter(tuple(words) for successors, _ in outcomes for words in successors)
        try:
            problem = "" if found == self._run(instance, state) else "has another outcome in Python"
        except NeedsPrecision:
            raise
        except (ModelError, NotCompiled) as error:
            problem = f"raises only in Python: {error}"
        if not problem or self._has_invalid_value(found):
            return ""
        return f"{instance.method.name}{instance.arguments} {problem}"

    def _run(self, instance: NativeInstance, state: State) -> Counter[tuple[int, ...]]:
        system, successors = self.system, Counter[tuple[int, ...]]()
        for tree in self.list_trees(instance):
            for footprint in () if system.instances[tree].lacks_message(state) else system.runs(tree, state):
                if footprint.error is not None:
                    raise NotCompiled(repr(footprint.error))
                if instance.method.role != "step":
                    successors[tuple(self._cells.read(state))] += footprint.result
                elif footprint.leaf >= 0:
                    after = system.encoding.slots.apply(state, *footprint.effects)
                    successors[tuple(self._cells.read(after))] += 1
        return successors

    def _has_invalid_value(self, successors: Counter[tuple[int, ...]]) -> bool:
        try:
            return any(self._cells.read(self._cells.write(words)) != list(words) for words in successors)
        except ModelError, NotCompiled:
            return True
