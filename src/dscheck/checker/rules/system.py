"""`System`: a compiled model. It holds the engine's decision trees, and runs Python to extend them."""

from __future__ import annotations

from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from itertools import groupby
from operator import itemgetter
from time import monotonic
from traceback import format_exception_only
from typing import TYPE_CHECKING, cast

from dscheck._engine import Contradiction, Rules
from dscheck.checker.notation.properties import COUNTED, LEMMAS, LIVENESS, MONITORED, PROPERTIES
from dscheck.checker.notation.run import Disabled, Place, Run, running
from dscheck.checker.notation.values import key, order
from dscheck.checker.rules.audits.hidden_state import audit, describe_divergence, hidden_state_error
from dscheck.checker.rules.audits.identity import IdentityAudit
from dscheck.checker.rules.audits.surroundings import Surroundings
from dscheck.checker.rules.direct.policy import Direct
from dscheck.checker.rules.direct.runner import DirectRunner
from dscheck.checker.rules.encoding import Encoding, StateView
from dscheck.checker.rules.instances import (
    CONDITION,
    CONTINUATION,
    PREDICATES,
    STEPS,
    SYMMETRY_CHECK,
    Instance,
    Occurrence,
    delivery_steps,
    fair_batches,
    fixed_steps,
    mapping_instances,
    monitor_instances,
    predicate_instances,
)
from dscheck.checker.rules.monitors.properties import monitored_properties
from dscheck.checker.rules.profiler import Profiler
from dscheck.checker.rules.reduction.permutations import PermutationTables
from dscheck.checker.rules.reduction.transposition import map_to_abstract
from dscheck.checker.rules.runs.footprint import DISABLED, FIRST_ERROR, NO_EFFECTS, Footprint
from dscheck.checker.rules.runs.read_only_runs import ReadOnlyRun, RefinementRun
from dscheck.checker.rules.runs.step_run import (
    FIRST_TREE,
    HalfRun,
    OtherStateNeeded,
    StepObservations,
    StepRun,
)
from dscheck.checker.rules.runs.tracked_run import Diverged, Observe, TrackedRun, observe_state
from dscheck.checker.rules.slot import State
from dscheck.common.errors import ModelError, user_code
from dscheck.common.limits import raise_if_out_of_memory

if TYPE_CHECKING:
    from dscheck._engine import Path
    from dscheck.checker.notation.marks import Declared
    from dscheck.checker.notation.messages import Message
    from dscheck.checker.notation.model import Model
    from dscheck.checker.rules.reduction.transposition import Atom

_TREE_KINDS = {
    **dict.fromkeys(STEPS, "step"),
    **dict.fromkeys((*LEMMAS, *MONITORED), "always"),
    **dict.fromkeys((*LIVENESS, CONDITION), "live"),
    "every_step": "across",
    CONTINUATION: "onward",
    "refines": "map",
}


class System:
    """The decision trees of one model, learned on demand.

    All numbering depends only on the order of the engine's queries, which is the same in every process.
    """

    def __init__(
        self,
        model: Model,
        *,
        properties: Collection[str] | None = None,
        seed: int = 0,
        only: Callable[[Instance], bool] | None = None,
        surroundings: Surroundings | None = None,
        direct: Direct = "auto",
        legacy: bool = False,
    ) -> None:
        """`only` filters the steps, to search a subset of the model's behaviours.

        With `surroundings`, runs are checked for caches, randomness and changes outside the state.
        `legacy` is passed to the `Encoding`.
        """
        self.model = model
        self.surroundings = surroundings
        self._only = only
        self.rules = Rules()
        selected = _select_properties(model, properties)
        monitored = monitored_properties(model, selected)
        self.encoding = Encoding(model, self.rules, monitored, legacy=legacy)
        self.initial = self.encoding.initial
        self.instances: list[Instance] = []
        """The instance of each of the engine's trees."""
        self.errors: list[BaseException] = []
        """The exceptions that the model raised, by the engine's number."""
        self.python_calls = 0
        """The number of tracked runs made to learn footprints, and of direct runs."""
        self.python_seconds = 0.0
        """The time that the engine has waited for Python, including the creation and comparison of values."""
        self.profiler = Profiler()
        self.counted = [method.name for method in model.declared(COUNTED) if method.name in selected]
        """The names of the selected @counted predicates."""
        self.spec: System | None = None
        """The abstract model of @refines."""
        self.direct = DirectRunner(self, direct)
        """Pass it to a breadth-first search, to run methods directly where footprints do not pay."""
        self.identity_audit = IdentityAudit(self)
        self.has_copies = False
        """Whether a run has copied a node."""
        self.stored_copies: set[str] = set()
        """The variables and message classes in which a run has stored such a copy."""
        self._seed = seed
        self._permutations: PermutationTables | None = None
        self._deliverable: dict[Hashable, Message] = {}
        self._fair_batches: set[Hashable] = set()
        self._continuations: dict[tuple[Hashable, StepObservations], int] = {}
        self._assigned_by: dict[Place, int] = {}
        self._add(fixed_steps(model))
        for start in model.layout.starts:
            self.register_messages(start.sent)
        self._add(predicate_instances(model, selected))
        self._add(monitor_instances(monitored))
        for declared in model.declared("refines"):
            if declared.name in selected:
                self._add_refinement(declared)

    def _add(self, instances: Iterable[Instance]) -> None:
        for instance in instances:
            if self._only is not None and instance.kind in STEPS and not self._only(instance):
                continue
            tree = self.rules.add_tree(_TREE_KINDS.get(instance.kind, instance.kind))
            assert tree == len(self.instances), "the engine counts trees from 0"
            self.instances.append(instance)
            if instance.delivery is not None:
                self.rules.learn(tree, [(instance.delivery.presence.number, 0)], DISABLED)
            if self._permutations is not None:
                self._add_symmetry_check(tree)

    def enable_symmetry(self, classes: Sequence[Sequence[Atom]], max_compared: int | None = None) -> None:
        """Make searches keep one state of each orbit under permutations within these classes of atoms.

        The symmetry is only presumed; the engine checks it.
        """
        self._permutations = PermutationTables(self, classes, max_compared)
        for tree, instance in enumerate(list(self.instances)):
            if instance.kind != SYMMETRY_CHECK:
                self._add_symmetry_check(tree)
        if self.spec is not None:
            self.spec.enable_symmetry(
                [map_to_abstract(atoms, self.model, self.spec.model) for atoms in classes]
            )
        self._update_permutations()

    def disable_symmetry(self) -> None:
        """Undo `enable_symmetry`, if it was called. The footprints remain: they do not depend on it."""
        if self._permutations is not None:
            self._permutations = None
            self.rules.disable_symmetry()
        if self.spec is not None:
            self.spec.disable_symmetry()

    @property
    def has_symmetry(self) -> bool:
        return self._permutations is not None

    def _add_symmetry_check(self, tree: int) -> None:
        """Add a tree with which the engine checks that a step or predicate is symmetric."""
        instance = self.instances[tree]
        self.rules.add_symmetry_tree(tree)
        self.instances.append(
            Instance(SYMMETRY_CHECK, SYMMETRY_CHECK, (tree,), instance.source, instance.perform)
        )

    def _update_permutations(self) -> None:
        """Extend the permutation tables to all new values and trees."""
        if self._permutations is not None:
            self._permutations.update()
        if self.spec is not None:
            self.spec._update_permutations()

    def _add_refinement(self, declared: Declared) -> None:
        if self.spec is not None:
            raise ModelError(
                f"{declared}: only one abstract model can be checked at a time; select one by its name"
            )
        with user_code(declared):
            spec = declared.options["spec"](self.model)
        surroundings = self.surroundings and Surroundings(spec)
        legacy = self.encoding.is_legacy
        self.spec = System(spec, properties=(), seed=self._seed, surroundings=surroundings, legacy=legacy)
        if any(self.spec.encoding.default):
            raise ModelError(
                f"{declared}: a set of {self.spec.model} is declared with members, and a mapping starts from "
                "empty sets; declare it as set() there, and add the members in setup"
            )
        self._add(mapping_instances(self.model, declared, self.spec.model))

    # -- queries of the engine

    def learn(self, misses: list[tuple[int, list[int], list[int]]]) -> None:
        """Run Python on states that the trees do not cover, once for each combination of open choices."""
        with self._timed():
            for tree, state, picks in misses:
                self.identity_audit.sample(tree, state)
                with self.profiler.tally_of(self.instances[tree]) as tally:
                    for footprint in self._branches(tree, tally.sample(observe_state(state)), picks):
                        self.python_calls += 1
                        tally.tracked_runs += 1
                        self.direct.policy.count_tracked_run(tree, footprint)
                        self.add_footprint(tree, footprint)
            self._update_permutations()

    def learn_updates(self, gaps: list[tuple[int, int]]) -> None:
        """Extend the tables of blind updates."""
        with self._timed():
            for operator, group in groupby(gaps, key=itemgetter(0)):
                with self.profiler.tallies[f"updates of {self.encoding.slots.updated_place(operator).name}"]:
                    self.encoding.slots.define(operator, [before for _, before in group])
            self._update_permutations()

    @contextmanager
    def _timed(self) -> Iterator[None]:
        started = monotonic()
        try:
            yield
        finally:
            self.python_seconds += monotonic() - started

    def add_footprint(self, tree: int, footprint: Footprint) -> None:
        """Add a footprint to a tree; raise HiddenState if it contradicts an earlier one."""
        try:
            self.rules.learn(tree, footprint.path, footprint.leaf)
        except Contradiction as contradiction:
            _, _, expected, actual = contradiction.args
            divergence = describe_divergence(self.encoding.slots, expected, actual)
            raise hidden_state_error(self.instances[tree], divergence, self.surroundings) from None

    # -- runs

    def trees(self, *kinds: str) -> list[int]:
        """Return the trees of all current instances of the given kinds."""
        return [tree for tree, instance in enumerate(self.instances) if instance.kind in kinds]

    def runs(self, tree: int, state: State, picks: Sequence[int] = ()) -> Iterator[Footprint]:
        """Run an instance on a state, once for each combination of choices after the prefix `picks`."""
        return self._branches(tree, observe_state(state), picks)

    def _branches(self, tree: int, observe: Observe, picks: Sequence[int]) -> Iterator[Footprint]:
        next_picks: Sequence[int] | None = picks
        while next_picks is not None:
            footprint = self.run(tree, observe, next_picks)
            yield footprint
            next_picks = footprint.next_picks(len(picks))

    def run(self, tree: int, observe: Observe, picks: Sequence[int]) -> Footprint:
        """Run an instance; `observe` supplies the results of its observations."""
        instance, surroundings = self.instances[tree], self.surroundings
        run = self._new_run(instance, observe, picks)
        if surroundings is None:
            return self._perform(tree, run, picks)
        if surroundings.cached:
            run.cached = surroundings.cached
        if instance.step_observations is not None:
            cast(StepRun, run).before_reads = surroundings.before_reads
        return surroundings.watch(instance, self._perform, tree, run, picks)

    def _perform(self, tree: int, run: TrackedRun | RefinementRun, picks: Sequence[int]) -> Footprint:
        instance = self.instances[tree]
        recorder = run.observer
        result, error, leaf, effects = None, None, DISABLED, NO_EFFECTS
        try:
            with self.model.layout.lock, running(run):
                result = instance.perform(recorder)
        except Disabled:
            pass
        except OtherStateNeeded:
            leaf = FIRST_TREE + self._continuation_tree(instance, recorder.path)
        except Diverged as diverged:
            raise hidden_state_error(instance, str(diverged), self.surroundings) from None
        except (ModelError, KeyboardInterrupt):
            raise
        except BaseException as raised:  # including SystemExit, which would end dscheck as if the model held
            raise_if_out_of_memory(raised)
            error, leaf = raised, self._intern_error(raised)
        else:
            effects = run.effects()
            is_predicate = instance.kind in (*PREDICATES, CONTINUATION)
            leaf = self.encode_result(instance, result) if is_predicate else self.rules.add_outcome(*effects)
        if len(recorder.picks) < len(picks):
            raise hidden_state_error(
                instance, f"it made {len(recorder.picks)} choices where it made {len(picks)} before"
            )
        if run.has_copies:
            self.has_copies = True
            self.stored_copies |= run.stored_copies
        if isinstance(run, RefinementRun):
            self.claim_places(tree, run.abstract.touched())
        elif leaf >= 0:
            self.register_messages(run.sent)
        return Footprint(recorder.path, leaf, effects, recorder, result, error)

    def encode_result(self, instance: Instance, result: int) -> int:
        """Encode a predicate's result as a leaf; that of @counted also identifies the predicate."""
        if instance.kind == COUNTED and result:
            return 1 + self.counted.index(instance.name)
        return int(result)

    def _continuation_tree(self, instance: Instance, path: Path) -> int:
        """Return the tree that continues a step property in the other state, after `path`."""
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
        if instance.kind in PREDICATES:
            return ReadOnlyRun(self.encoding, observe, instance.name)
        if instance.kind == "refines":
            return RefinementRun(ReadOnlyRun(self.encoding, observe, instance.name), self._refined.encoding)
        return TrackedRun(self.encoding, observe, picks)

    @property
    def _refined(self) -> System:
        assert self.spec is not None, "only a model with a mapping has an abstract one"
        return self.spec

    def claim_places(self, tree: int, places: Iterable[Place]) -> None:
        """Reject two parts of a mapping that assign one place: parts are learned independently."""
        for place in places:
            owner = self._assigned_by.setdefault(place, tree)
            if owner != tree:
                both = f"{self.instances[owner].label()} and {self.instances[tree].label()}"
                raise ModelError(f"{both} assign {place} of the abstract model; assign it in one of them")

    def register_messages(self, sent: Iterable[Message]) -> None:
        """Add the delivery steps of messages that are sent for the first time."""
        for message in sorted(sent, key=order):
            delivery = self.encoding.network.delivery(message)
            if delivery.identity not in self._deliverable:
                self._deliverable[delivery.identity] = message
                self._add(delivery_steps(self.model, delivery))

    def add_batch_fairness(self) -> list[int]:
        """Add the `fair_batches` of all messages sent so far, and return the new trees.

        Call it after the search, whose counts and journal must not contain these steps.
        """
        first = len(self.instances)
        for identity, message in self._deliverable.items():
            if identity not in self._fair_batches:
                self._fair_batches.add(identity)
                self._add(fair_batches(self.model, self.encoding.network.delivery(message)))
        return list(range(first, len(self.instances)))

    def _intern_error(self, raised: BaseException) -> int:
        text = format_exception_only(raised)  # unlike str, it never raises
        for number, error in enumerate(self.errors):
            if type(error) is type(raised) and format_exception_only(error) == text:
                return FIRST_ERROR - number
        self.errors.append(raised)
        return FIRST_ERROR - (len(self.errors) - 1)

    def first_message(self, instance: Instance) -> Message:
        """Return the message for which a delivery instance was created."""
        assert instance.delivery is not None, "only deliveries need a message"
        return self._deliverable[instance.delivery.identity]

    # -- for traces

    def view(self, state: State) -> StateView:
        """Return a decoded view of `state`."""
        return StateView(self.encoding, state)

    def rerun(self, tree: int, state: State, picks: Sequence[int]) -> Occurrence:
        """Run a step or predicate again, and return its decoded result."""
        return self.apply_step(tree, state, picks)[1]

    def apply_step(self, tree: int, state: State, picks: Sequence[int]) -> tuple[list[int], Occurrence]:
        """Run a step, and return the successor state and the decoded result."""
        footprint = self.run(tree, observe_state(state), picks)
        run, after = footprint.run, list(state)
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
        )

    @contextmanager
    def reading(self, state: State) -> Iterator[Run]:
        """Return a context in which the model's methods read `state`."""
        run = ReadOnlyRun(self.encoding, observe_state(state), "an explanation")
        with self.model.layout.lock, running(run):
            yield run

    @contextmanager
    def reading_step(self, before: State, after: State) -> Iterator[StepRun]:
        """Return a context in which the model's methods read the transition from `before` to `after`."""
        run = StepRun(self.encoding, observe_state(before), observe_state(after), "a step property")
        with self.model.layout.lock, running(run):
            yield run

    def check_step(self, tree: int, before: State, after: State) -> tuple[bool, BaseException | None]:
        """Evaluate a step property on a transition; return whether it holds, and any exception."""
        try:
            with self.reading_step(before, after) as run:
                return bool(self.instances[tree].perform(run)), None
        except (ModelError, KeyboardInterrupt):
            raise
        except BaseException as raised:
            raise_if_out_of_memory(raised)
            return False, raised

    def abstract_state(self, state: State) -> list[int]:
        """Return the abstract state that the refinement mapping gives for `state`."""
        abstract = self._refined.encoding.default
        for tree in self.trees("refines"):
            footprint = self.run(tree, observe_state(state), ())
            abstract = self._refined.encoding.slots.apply(abstract, *footprint.effects)
        return abstract

    def audit(self, sample: int | None = None, seconds: float | None = None) -> int:
        """Re-run stored footprints, all or a sample, to detect hidden state; return how many were run."""
        abstract = self.spec.audit(sample, seconds) if self.spec else 0
        return abstract + audit(self, sample, seconds, self._seed)

    def is_same_leaf(self, first: int, second: int) -> bool:
        """Return whether two runs had the same outcome.

        Exception texts are ignored: they may hold addresses.
        """
        if first <= FIRST_ERROR and second <= FIRST_ERROR:
            first_error, second_error = self.errors[FIRST_ERROR - first], self.errors[FIRST_ERROR - second]
            return type(first_error) is type(second_error)
        return first == second


def list_default_properties(model: Model) -> list[str]:
    """Return the names of the properties that a search checks or counts unless some are selected."""
    return [declared.name for kind in (*PROPERTIES, COUNTED) for declared in model.declared(kind)]


def _select_properties(model: Model, properties: Collection[str] | None) -> set[str]:
    """Return the names of the properties to check, and of all @bound and @ends methods."""
    always_selected = {declared.name for kind in ("bound", "ends") for declared in model.declared(kind)}
    available = list_default_properties(model)
    if properties is None:
        return always_selected.union(available)
    available += [declared.name for kind in LEMMAS for declared in model.declared(kind)]
    for name in properties:
        if name not in available:
            raise ModelError(f"{model} has no property {name!r}; it has {', '.join(available) or 'none'}")
    return always_selected.union(properties)
