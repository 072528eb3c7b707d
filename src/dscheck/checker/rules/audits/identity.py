"""The audit of models that apply `is` or `id` to records and other values.

    self.first, self.second = Job(1), Job(1)     in one step
    require(self.first is not self.second)       in a later step

In Python, this guard is true. But a state does not record whether two equal values are one object, so a
search may find it false. `find_dependent_method` therefore repeats a sample of the runs three times: with all
equal values as one object, with all as separate objects, and with the objects that the search stored. If the
outcomes differ, identity_search.py finds out whether the search has differed from Python.

If the source shows an `is` that may get two records, all runs of its method are repeated.
"""

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator, Sequence
from functools import cache
from itertools import chain, islice, starmap
from typing import TYPE_CHECKING, Any, Final

from dscheck._engine import Packed
from dscheck.checker.notation.introspection import is_rebuilt, rebuild
from dscheck.checker.notation.items import Items
from dscheck.checker.notation.object_graph import walk, walk_state
from dscheck.checker.notation.run import Place
from dscheck.checker.notation.values import is_value, key
from dscheck.checker.rules.audits.identity_search import IDENTITY_ADVICE
from dscheck.checker.rules.audits.object_run import ObjectRun, is_same_outcome, perform
from dscheck.checker.rules.audits.repeated_orders import Scope, StoredStates
from dscheck.checker.rules.audits.repetition import Repeater, Subject, interleave, limit_runs
from dscheck.checker.rules.instances import PREDICATES, STEPS
from dscheck.checker.rules.slot import State
from dscheck.common.account import Omission, name_doubt
from dscheck.common.limits import Budget

if TYPE_CHECKING:
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.audits.allowance import Part
    from dscheck.checker.rules.audits.sampled_runs import SampledRuns
    from dscheck.checker.rules.compiled_model import CompiledModel
    from dscheck.checker.rules.direct.runner import DirectRunner

_MAX_SAMPLED_CHOICES: Final = 8
_MAX_CONSTANTS: Final = 1_000
_MAX_THAWED: Final = 100
"""The most packed values of one slot that are searched for records."""


class IdentityAudit:
    def __init__(self, system: CompiledModel, direct: DirectRunner, sampled: SampledRuns) -> None:
        self._system, self._direct, self._sampled = system, direct, sampled
        self._counts: Counter[str] = Counter()
        self._samples: list[tuple[int, State]] = []
        self.unfinished: set[str] = set()
        """The methods that may apply `is` to records, and whose runs were not all compared."""

    def sample(self, tree: int, state: State) -> None:
        """Keep the runs number 1, 2, 3, 4, 6, 8, 12, 16, ... of each method."""
        name = self._system.instances[tree].name
        self._counts[name] += 1
        if _is_in_sparse_sample(self._counts[name]):
            self._samples.append((tree, state))

    def find_dependent_method(
        self,
        counterexample: Sequence[EngineStep],
        budget: Budget,
        work: Part | None = None,
        scope: Scope | None = "any",
    ) -> str:
        """`scope` has the states that the verdict is about; with None, a sample is enough."""
        system = self._system
        # `surroundings` is None if the checks for hidden state are off.
        if (
            system.surroundings is None
            or not system.surroundings.may_compare_records()
            or not self._has_records()
        ):
            return ""
        shared = self._index_constants()

        def read_shared(_: Place, value: Any) -> Any:
            # All equal values, and all equal parts of values, become a constant, or else the first one read.
            if (known := shared.get(key(value))) is not None:
                return known
            return rebuild(
                value, lambda part: shared.setdefault(key(part), part) if is_rebuilt(part) else part
            )

        may_compare = cache(system.surroundings.may_compare_records)
        along = [Subject(*run) for run in system.list_runs_along(counterexample)]
        by_method: defaultdict[str, list[Subject]] = defaultdict(list)
        for tree, state in (*self._samples, *self._direct.list_sampled_runs()):
            by_method[system.instances[tree].name].append(Subject(tree, state))
        # Later runs have met more values, so they come first.
        sample, repeater = interleave(map(reversed, by_method.values())), Repeater(system, budget, work=work)

        def differs(subject: Subject, repeater: Repeater, max_choices: int | None) -> bool:
            tree, state, _, _ = subject
            for picks in self._list_picks(tree, state, max_choices):
                repeater.charge(tree, 4)  # one to find the picks, and three to compare
                runs = (
                    ObjectRun(system, state, read, picks) for read in (_read_fresh, read_shared, _read_stored)
                )
                first, *others = (perform(system, tree, state, run) for run in runs)
                if not all(is_same_outcome(first, other) for other in others):
                    return True
            return False

        for subject in chain(Repeater(system, budget).select(along), repeater.select(sample)):
            instance = system.instances[subject.tree]
            if may_compare(instance.source) and differs(subject, repeater, _MAX_SAMPLED_CHOICES):
                return instance.name
        if scope is None or counterexample:
            return ""
        for name in self._list_suspects():
            repeater = Repeater(system, budget, limit_runs(budget))
            subjects, are_all = self._list_subjects(name, scope, repeater)
            if any(differs(subject, repeater, None) for subject in subjects):
                return name
            if repeater.has_left_out or not are_all:
                self.unfinished.add(name)
        return ""

    def list_omissions(self) -> Iterator[Omission]:
        for name in sorted(self.unfinished):
            yield Omission(
                f"some calls of {name}",
                1,
                "it applies `is` to values, and these were not compared with Python",
                IDENTITY_ADVICE,
                may_hide_violation=True,
                name=name_doubt("identity", name),
            )

    def _list_suspects(self) -> list[str]:
        system = self._system
        assert system.surroundings is not None
        sources = {(one.name, one.source) for one in system.instances if one.kind in (*STEPS, *PREDICATES)}
        has_open_is = cache(system.surroundings.has_open_is)
        if not has_open_is() or not (sources := {(name, one) for name, one in sources if has_open_is(one)}):
            return []
        from dscheck.checker.rules.audits.key_uses.methods import find_record_comparers  # slow to import

        with_id = {name for name, source in sources if system.surroundings.may_call_id(source)}
        return sorted(with_id | find_record_comparers(system, {name for name, _ in sources} - with_id))

    def _list_subjects(self, name: str, scope: Scope, repeater: Repeater) -> tuple[Iterator[Subject], bool]:
        """Return the runs of a method, and whether they are all."""
        system = self._system
        trees = {tree for tree in system.trees(*STEPS, *PREDICATES) if system.instances[tree].name == name}
        are_all = self._sampled.has_all_runs_of(trees) and name not in system.member_methods
        if are_all or not isinstance(scope, StoredStates):
            return repeater.select(starmap(Subject, self._sampled.list_sampled_runs(trees))), are_all

        def list_in_states(stored: StoredStates) -> Iterator[Subject]:
            subjects = (
                Subject(tree, state)
                for state in map(stored.load, range(stored.size))
                for tree in sorted(trees)
                if not system.instances[tree].lacks_message(state)
            )
            for subject in repeater.select(subjects):
                yield subject
                if branches := repeater.evaluate(subject).branches:
                    repeater.cover(subject, repeater.list_slots(branches))

        return list_in_states(scope), True

    def _index_constants(self) -> dict[Hashable, Any]:
        """Return the immutable records among the globals that the model's code names, by their keys."""
        roots = [("", binding.value) for binding in self._system.model.layout.named.used]
        parts = (part for _, part in islice(walk(roots), _MAX_CONSTANTS))
        return {key(part): part for part in parts if is_rebuilt(part) and is_value(part)}

    def _has_records(self) -> bool:
        """Return whether any state has had a record, tuple or frozenset; only their identity is audited."""
        for slot in self._system.encoding.slots.all():
            values = slot.cover_values().values()
            items = (item for value in values for item in (value if type(value) is Items else [value]))
            packed = []
            for item in items:
                if is_rebuilt(item):
                    return True
                if type(item) is Packed:
                    packed.append(item)
            if any(map(_has_immutable_record, packed[:: len(packed) // _MAX_THAWED + 1])):
                return True
        return False

    def _list_picks(self, tree: int, state: State, max_choices: int | None) -> list[Sequence[int]]:
        kind = self._system.instances[tree].kind
        if kind in STEPS:
            footprints = islice(self._system.runs(tree, state), max_choices)
            return [footprint.run.picks for footprint in footprints]
        return [()] if kind in PREDICATES else []


def _has_immutable_record(value: Packed) -> bool:
    return any(is_rebuilt(part) and is_value(part) for _, part in walk_state(value.thaw()))


def _is_in_sparse_sample(count: int) -> bool:
    """Select two numbers for each doubling: the powers of two, and three times each.

    >>> [count for count in range(1, 33) if _is_in_sparse_sample(count)]
    [1, 2, 3, 4, 6, 8, 12, 16, 24, 32]
    """
    lowest_bit = count & -count
    return count in (lowest_bit, 3 * lowest_bit)


def _read_stored(_: Place, value: Any) -> Any:
    return value


def _read_fresh(_: Place, value: Any) -> Any:
    return rebuild(value, lambda part: part, copies_all=True)
