"""Runs a model's methods on encoded states, and stores the results in the engine as decision trees.

`CompiledModel.run` performs an instance once, and returns its `Footprint`, which `add_footprint` adds to the
instance's decision tree. The subclass `System` decides which instances exist.
"""

from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Callable, Collection, Container, Hashable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from itertools import pairwise
from traceback import format_exception_only
from typing import TYPE_CHECKING, Any, cast

from dscheck._engine import Contradiction, Rules
from dscheck.checker.notation.precision import MEMBERS, CannotSplit, NeedsPrecision
from dscheck.checker.notation.printing import Printed, capturing_prints
from dscheck.checker.notation.properties import COUNTED, LEMMAS, LIVENESS, MONITORED
from dscheck.checker.notation.run import Disabled, Place, running
from dscheck.checker.notation.stand_ins import confirm_error
from dscheck.checker.notation.values import key, order
from dscheck.checker.notation.views import VIEW
from dscheck.checker.rules.audits.surroundings import Surroundings
from dscheck.checker.rules.decoded_run import perform_decoded
from dscheck.checker.rules.divergence import describe_divergence, hidden_state_error
from dscheck.checker.rules.encoding import Encoding, StateView
from dscheck.checker.rules.instances import (
    CONDITION,
    CONJUNCT,
    CONTINUATION,
    ORDER_CHECK,
    PREDICATES,
    STEPS,
    Instance,
    Occurrence,
    delivery_steps,
    fair_batches,
)
from dscheck.checker.rules.profiler import Profiler
from dscheck.checker.rules.runs.footprint import DISABLED, FIRST_ERROR, NO_EFFECTS, Footprint
from dscheck.checker.rules.runs.read_only_runs import ReadOnlyRun, RefinementRun
from dscheck.checker.rules.runs.step_run import (
    FIRST_TREE,
    HalfRun,
    OtherStateNeeded,
    StepObservations,
    StepRun,
)
from dscheck.checker.rules.runs.tracked_run import (
    Diverged,
    StateObserver,
    TrackedRun,
    encode_initial_states,
    observe_state,
)
from dscheck.checker.rules.slot import Observe, State
from dscheck.common.errors import ModelError
from dscheck.common.limits import raise_if_out_of_memory

if TYPE_CHECKING:
    from dscheck._engine import Path
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.notation.messages import Message
    from dscheck.checker.notation.model import Model

_TREE_KINDS = {
    **dict.fromkeys(STEPS, "step"),
    **dict.fromkeys((*LEMMAS, *MONITORED, CONJUNCT), "always"),
    **dict.fromkeys((*LIVENESS, CONDITION), "live"),
    "every_step": "across",
    CONTINUATION: "onward",
    ORDER_CHECK: "onward",  # a search evaluates such a tree only if another leads to it
    "refines": "map",
}
"""The engine's name for each kind of instance, where it differs."""


class CompiledModel(ABC):
    """All numbering depends only on the order of the engine's queries, which is the same in every process."""

    def __init__(
        self,
        model: Model,
        selected: Collection[str],
        surroundings: Surroundings | None,
        *,
        unsplit: Container[str] | None,
    ) -> None:
        """`selected` are the names of the predicates to compile."""
        self.model = model
        self.surroundings = surroundings
        self.rules = Rules()
        monitored = []
        if any(map(model.declared, MONITORED)):
            from dscheck.checker.rules.monitors.properties import monitored_properties

            monitored = monitored_properties(model, selected)
        self.encoding = Encoding(model, self.rules, monitored, unsplit=unsplit)
        self.initial = encode_initial_states(self.encoding)
        self.instances: list[Instance] = []
        self.retired: set[int] = set()
        """The invariants that the engine no longer evaluates, since it has their conjuncts."""
        self.may_narrow = unsplit is not None and MEMBERS not in unsplit
        self.narrowed: dict[int, Callable[[TrackedRun], Any]] = {}
        """The trees whose footprints may have member choices, each with the `perform` that makes these."""
        self.member_methods: set[str] = set()
        """The names of the methods whose footprints have any."""
        self.narrowed_after: dict[str, float] = {}
        """For each narrowed action: the most states that its former trees have served."""
        self.ordered_runs: defaultdict[str, list[tuple[int, State, list[int]]]] = defaultdict(list)
        """By method: the tree, state and picks of each narrowed run that has met an order of keys."""
        self.errors: list[BaseException] = []
        """The exceptions that the model raised, by the engine's number."""
        self.python_calls = 0
        """The number of runs for the engine's queries, with or without a footprint."""
        self.python_seconds = 0.0
        """The time that the engine has waited for Python, including the creation and comparison of values."""
        self.profiler = Profiler()
        self.counted = [method.name for method in model.declared(COUNTED) if method.name in selected]
        """The names of the selected @counted predicates, whose states are counted rather than checked."""
        self.spec: CompiledModel | None = None
        self.has_symmetry = False
        self.has_copies = False
        """Whether a run has taken a snapshot of a node with `copy` or `deepcopy`."""
        self.stored_copies: set[str] = set()
        """The variables and message classes in which a run has stored such a copy."""
        self._deliverable: dict[Hashable, Message] = {}
        """For the identity of each delivery that has its steps: the first message that needed it."""
        self._fair_batches: set[Hashable] = set()
        """The identities of the deliveries that `add_batch_fairness` has handled."""
        self._continuations: dict[tuple[Hashable, StepObservations], int] = {}
        """The tree that continues each step property after some observations of both states."""
        self._assigned_by: dict[Place, int] = {}
        """The instance of the refinement mapping that assigns each place of the abstract model."""

    @abstractmethod
    def _add(self, instances: Iterable[Instance]) -> None:
        """Call `_add_tree` for each of these instances that the search includes."""

    def _add_tree(self, instance: Instance) -> int:
        tree = self.rules.add_tree(_TREE_KINDS.get(instance.kind, instance.kind))
        assert tree == len(self.instances), "the engine counts trees from 0"
        self.instances.append(instance)
        # The first observation of a delivery's step is `presence`, whose result 0 means that the message is
        # not in flight. The step is then disabled, so that path can be added without a run.
        if instance.delivery is not None:
            self.rules.learn(tree, [(instance.delivery.presence.number, 0)], DISABLED)
        return tree

    def add_footprint(self, tree: int, footprint: Footprint) -> None:
        self.add_path(tree, footprint.path, footprint.leaf)

    def add_path(self, tree: int, path: Path, leaf: int) -> None:
        """Add a path to a tree; raise HiddenState if it contradicts an earlier one."""
        try:
            self.rules.learn(tree, path, leaf)
        except Contradiction as contradiction:
            _, _, expected, actual = contradiction.args
            divergence = describe_divergence(self.encoding.slots, expected, actual)
            raise hidden_state_error(self.instances[tree], divergence, self.surroundings) from None

    # -- runs

    def trees(self, *kinds: str) -> list[int]:
        return [tree for tree, instance in enumerate(self.instances) if instance.kind in kinds]

    def run_in(self, tree: int, state: State, picks: Sequence[int] = ()) -> Footprint:
        return self.run(tree, observe_state(state), picks)

    def runs(self, tree: int, state: State) -> Iterator[Footprint]:
        return self._branches(tree, observe_state(state), (), state)

    def is_within_bounds(self, state: State) -> bool:
        return all(self.run_in(tree, state).leaf == 1 for tree in self.trees("bound"))

    def _branches(
        self, tree: int, observe: Observe, picks: Sequence[int], state: State
    ) -> Iterator[Footprint]:
        next_picks: Sequence[int] | None = picks
        while next_picks is not None:
            footprint = self.run(tree, observe, next_picks, state)
            yield footprint
            next_picks = footprint.next_picks(len(picks))

    def run(self, tree: int, observe: Observe, picks: Sequence[int], state: State | None = None) -> Footprint:
        """Run an instance once. An exception counts only if it recurs on real objects in the same state.

        So give the `state` that `observe` reads, unless that is from `observe_state`. Only the repetition of
        a known footprint has none.
        """
        try:
            footprint = self._watch(tree, observe, picks)
        except ModelError as misuse:
            self._confirm_error(misuse, tree, observe, picks, state)
            raise
        if footprint.error is not None:
            self._confirm_error(footprint.error, tree, observe, picks, state)
        return footprint

    def run_narrowed(self, tree: int, observe: Observe, picks: Sequence[int]) -> Footprint:
        """Run a tree of `narrowed` with member choices. The caller must confirm an exception."""
        try:
            footprint = self._watch(tree, observe, picks, is_narrowed=True)
        except NeedsPrecision:
            raise
        except ModelError:  # the method as it was written decides whether that is a misuse
            raise CannotSplit([self.instances[tree].name]) from None
        if footprint.run.needs_all_members:
            raise CannotSplit([self.instances[tree].name])
        return footprint

    def _fill_gaps(self, tree: int, observe: Observe, state: list[int]) -> Iterator[Footprint]:
        """Yield the footprints that a tree of `narrowed` lacks in a state. Each must be added at once."""
        while (picks := self.rules.find_gap(tree, state)) is not None:
            footprint = self.run_narrowed(tree, observe, picks)
            if footprint.error is not None:
                self._find_raising_picks(tree, state)
            if footprint.run.has_chosen_member:
                self.member_methods.add(self.instances[tree].name)
            if footprint.has_met_order:
                self.ordered_runs[self.instances[tree].name].append((tree, state, footprint.run.picks))
            yield footprint

    def complete_narrowed(self, tree: int, state: State) -> None:
        """Add the footprints of a state that was expanded before this tree was narrowed."""
        for footprint in self._fill_gaps(tree, observe_state(state), list(state)):
            self.add_footprint(tree, footprint)

    def _find_raising_picks(self, tree: int, state: State) -> list[int]:
        """Return the picks of the first run that raises without member choices, after a narrowed one has."""
        for footprint in self.runs(tree, state):
            if footprint.error is not None:
                return footprint.run.picks
        raise CannotSplit([self.instances[tree].name])

    def _confirm_error(
        self, error: BaseException, tree: int, observe: Observe, picks: Sequence[int], state: State | None
    ) -> None:
        state = observe.state if isinstance(observe, StateObserver) else state
        if state is not None:  # a step property has only one of its states here, and both in `check_step`
            confirm_error(error, partial(self.run_decoded, tree, (state, state), picks))

    def run_decoded(self, tree: int, states: tuple[State, State], picks: Sequence[int]) -> object:
        abstract = self.spec.encoding if self.spec else None
        return perform_decoded(self.instances[tree], self.encoding, abstract, states, picks)

    def _watch(
        self, tree: int, observe: Observe, picks: Sequence[int], *, is_narrowed: bool = False
    ) -> Footprint:
        instance, surroundings = self.instances[tree], self.surroundings
        run = self._new_run(instance, observe, picks)
        run.has_part_proxies = True
        run.observer.chooses_members = is_narrowed
        if surroundings is None:
            return self._perform(tree, run, picks)
        # A hit in a memoised function would hide a read of a variable from the footprint, so the run must
        # know these functions. A step property also fills in `before_reads`.
        if surroundings.cached:
            run.cached = surroundings.cached
        if instance.step_observations is not None:
            cast(StepRun, run).before_reads = surroundings.before_reads
        footprint = surroundings.watch(instance, self._perform, tree, run, picks)
        if footprint.leaf != DISABLED and instance.kind in STEPS:
            surroundings.check_step(instance)
        return footprint

    def _perform(self, tree: int, run: TrackedRun | RefinementRun, picks: Sequence[int]) -> Footprint:
        instance = self.instances[tree]
        # `recorder` collects the path. It is the run itself, unless the run has two states, as for a step
        # property or a mapping. It is then the part of the run that reads this tree's state.
        recorder = run.observer
        result, error, leaf, effects = None, None, DISABLED, NO_EFFECTS
        perform = self.narrowed[tree] if recorder.chooses_members else instance.perform
        has_returned = False
        try:
            with self.model.layout.lock, running(run):
                result = perform(recorder)
                has_returned = True
        except Disabled:
            pass
        except OtherStateNeeded:
            leaf = FIRST_TREE + self._continuation_tree(instance, recorder.path)
        except Diverged as diverged:
            raise hidden_state_error(instance, str(diverged), self.surroundings) from None
        except (ModelError, KeyboardInterrupt) as misuse:
            if has_returned and isinstance(misuse, ModelError):  # no line of the model is in its traceback
                misuse.args = (f"at the end of {instance.label()}: {misuse}",)
            raise
        except BaseException as raised:  # including SystemExit, which would end dscheck as if the model held
            raise_if_out_of_memory(raised)
            error, leaf = raised, self._intern_error(raised)
        else:
            effects = run.effects()
            is_predicate = instance.kind in (*PREDICATES, CONTINUATION, CONJUNCT, VIEW)
            leaf = self.encode_result(instance, result) if is_predicate else self.rules.add_outcome(*effects)
        # `picks` come from an earlier run with the same observations, so this run must use them all.
        if len(recorder.picks) < len(picks):
            raise hidden_state_error(
                instance, f"it made {len(recorder.picks)} choices where it made {len(picks)} before"
            )
        if run.has_copies:
            self.has_copies = True
            self.stored_copies |= run.stored_copies
        if isinstance(run, RefinementRun):
            self.claim_places(tree, run.abstract.touched())
        elif leaf >= 0:  # it was enabled and raised nothing
            self.register_messages(run.sent)
        return Footprint(
            recorder.path, leaf, effects, recorder, result, error, run.has_met_order or recorder.has_met_order
        )

    def encode_result(self, instance: Instance, result: int) -> int:
        """Encode a predicate's result as a leaf.

        A true @counted predicate gives its position in `counted`, from 1, so that the engine can count the
        states of each one separately.
        """
        if instance.kind == COUNTED and result:
            return 1 + self.counted.index(instance.name)
        return int(result)

    def _continuation_tree(self, instance: Instance, path: Path) -> int:
        """Return the tree that continues a step property in the other state, after `path`.

        A decision tree reads only one state. So a run that needs a new read of the other state raises
        OtherStateNeeded, and its leaf names a tree that knows the reads so far. runs/step_run.py has an
        example. Such trees are created here, when they are first needed.
        """
        assert instance.step_observations is not None, "only a step property reads two states"
        observations = instance.step_observations.extend(path)
        if (instance.perform, observations) not in self._continuations:
            self._continuations[instance.perform, observations] = len(self.instances)
            self._add([replace(instance, kind=CONTINUATION, step_observations=observations)])
        return self._continuations[instance.perform, observations]

    def _new_run(
        self, instance: Instance, observe: Observe, picks: Sequence[int]
    ) -> TrackedRun | RefinementRun:
        if instance.step_observations is not None:
            return HalfRun(self.encoding, instance.step_observations, observe, instance.name)
        if instance.kind in PREDICATES or instance.kind in (CONJUNCT, VIEW):
            return ReadOnlyRun(self.encoding, observe, instance.name, picks)
        if instance.kind == "refines":
            abstract = TrackedRun(self._refined.encoding, observe_state(self._refined.encoding.default))
            return RefinementRun(ReadOnlyRun(self.encoding, observe, instance.name), abstract, instance.name)
        return TrackedRun(self.encoding, observe, picks)

    @property
    def _refined(self) -> CompiledModel:
        assert self.spec is not None, "only a model with a mapping has an abstract one"
        return self.spec

    def claim_places(self, tree: int, places: Iterable[Place]) -> None:
        """Note the places that an instance of the refinement mapping assigns; reject those of another
        instance.

        Each has its own tree, so the engine could not know which assignment comes last.
        """
        for place in places:
            owner = self._assigned_by.setdefault(place, tree)
            if owner != tree:
                both = f"{self.instances[owner].label()} and {self.instances[tree].label()}"
                raise ModelError(f"{both} assign {place} of the abstract model; assign it in one of them")

    def list_assigned(self, tree: int) -> list[Place]:
        """Return the abstract places that an instance of the refinement mapping has assigned so far."""
        return [place for place, owner in self._assigned_by.items() if owner == tree]

    def register_messages(self, sent: Iterable[Message]) -> None:
        new = [message for message in sent if key(message) not in self._deliverable]
        for message in sorted(new, key=order) if len(new) > 1 else new:
            delivery = self.encoding.network.delivery(message)
            if delivery.identity not in self._deliverable:
                self._deliverable[delivery.identity] = message
                self._add(delivery_steps(self.model, delivery))

    def add_batch_fairness(self) -> list[int]:
        """Add the fair steps of batch handlers for all messages sent so far, and return the new trees.

        Call this after the search, whose counts and checkpoints must not contain these steps.
        """
        first = len(self.instances)
        for identity, message in self._deliverable.items():
            if identity not in self._fair_batches:
                self._fair_batches.add(identity)
                delivery, tree = self.encoding.network.delivery(message), len(self.instances)
                self._add(fair_batches(self.model, delivery))
                if tree < len(self.instances):  # as in `_add_tree`
                    self.rules.learn(tree, [(delivery.presence.number, 0)], DISABLED)
        return list(range(first, len(self.instances)))

    def _intern_error(self, raised: BaseException) -> int:
        """Return the leaf for an exception; those with the same class and text share one."""
        text = format_exception_only(raised)  # unlike str, it never raises
        for number, error in enumerate(self.errors):
            if type(error) is type(raised) and format_exception_only(error) == text:
                return FIRST_ERROR - number
        self.errors.append(raised)
        return FIRST_ERROR - (len(self.errors) - 1)

    def first_message(self, instance: Instance) -> Message:
        assert instance.delivery is not None, "only deliveries need a message"
        return self._deliverable[instance.delivery.identity]

    # -- for traces

    def view(self, state: State) -> StateView:
        return StateView(self.encoding, state)

    def rerun(self, tree: int, state: State, picks: Sequence[int]) -> Occurrence:
        return self.apply_step(tree, state, picks)[1]

    def apply_step(self, tree: int, state: State, picks: Sequence[int]) -> tuple[list[int], Occurrence]:
        """Run a step, and return the successor state and the decoded result."""
        printed: Printed = []
        with capturing_prints(printed):
            footprint = self.run_in(tree, state, picks)
        run, after = footprint.run, list(state)
        # The effects of a mapping are writes to the abstract model's state, and not to this one.
        if self.instances[tree].kind != "refines":
            after = self.encoding.slots.apply(state, *footprint.effects)
        before, current = self.view(state), self.view(after)
        changed = [place for place, value in current.variables() if key(value) != key(before.value(place))]
        return after, Occurrence(
            instance=self.instances[tree],
            enabled=footprint.leaf != DISABLED,
            chosen=tuple(run.chosen),
            sent=tuple(run.sent),
            recorded=tuple(run.recorded),
            removed=tuple(run.removed),
            delivered=run.delivered,
            writes=tuple((place, before.value(place), current.value(place)) for place in changed),
            result=footprint.result,
            exception=footprint.error,
            printed=tuple("".join(text for source, text in printed if source is run).splitlines()),
            path=footprint.path,
        )

    def list_runs_along(self, path: Sequence[EngineStep]) -> list[tuple[int, State]]:
        """Return (tree, state) for each predicate in the last state of a path, and then for each step.

        Here `path` is a sequence of states. Each entry is (tree, picks, state): a step, and the state after
        it. A step is returned with the state before it.
        """
        predicates = [(tree, state) for _, _, state in path[-1:] for tree in self.trees(*PREDICATES)]
        steps = [(tree, before) for (_, _, before), (tree, _, _) in pairwise(path)]
        return [*predicates, *steps]

    @contextmanager
    def reading(self, state: State) -> Iterator[ReadOnlyRun]:
        run = ReadOnlyRun(self.encoding, observe_state(state), "an explanation")
        with self.model.layout.lock, running(run):
            yield run

    @contextmanager
    def reading_step(self, before: State, after: State) -> Iterator[StepRun]:
        run = StepRun(self.encoding, observe_state(before), observe_state(after), "a step property")
        with self.model.layout.lock, running(run):
            yield run

    def check_step(self, tree: int, before: State, after: State) -> tuple[bool, BaseException | None]:
        """Evaluate a step property on a transition; return whether it holds, and any exception."""
        try:
            with self.reading_step(before, after) as run:
                return bool(self.instances[tree].perform(run)), None
        except BaseException as raised:
            raise_if_out_of_memory(raised)
            confirm_error(raised, partial(self.run_decoded, tree, (before, after), ()))
            if isinstance(raised, ModelError | KeyboardInterrupt):
                raise
            return False, raised

    def abstract_state(self, state: State) -> list[int]:
        abstract = self._refined.encoding.default
        for tree in self.trees("refines"):
            footprint = self.run_in(tree, state)
            abstract = self._refined.encoding.slots.apply(abstract, *footprint.effects)
        return abstract

    def is_same_leaf(self, first: int, second: int) -> bool:
        """Exception texts are ignored: they may hold addresses."""
        if first <= FIRST_ERROR and second <= FIRST_ERROR:
            first_error, second_error = self.errors[FIRST_ERROR - first], self.errors[FIRST_ERROR - second]
            return type(first_error) is type(second_error)
        return first == second
