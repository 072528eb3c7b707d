"""`System`: what a search needs of a model. It runs Python when the engine's decision trees lack a state.

A search calls back:

    learn([(tree, state, picks)])       no path of the tree matches the state. Python runs the instance, with
                                        `picks` as its first choices, and adds the footprints.
    learn_updates([(operator, value)])  the table of an update lacks that value. Python computes the entry.

The base class `CompiledModel` makes the runs. This subclass selects the instances, and adds direct runs,
symmetry reduction and the audits.
"""

from collections import Counter
from collections.abc import Callable, Collection, Container, Iterable, Iterator, Sequence
from contextlib import contextmanager
from functools import cached_property
from itertools import groupby, pairwise
from math import inf
from operator import itemgetter
from time import monotonic
from typing import TYPE_CHECKING, Any, Final

from dscheck._engine import NO_MEMBER
from dscheck.checker.notation.closures import can_call
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.precision import CannotSplit, requested_precision
from dscheck.checker.notation.properties import COUNTED, LEMMAS, PROPERTIES
from dscheck.checker.notation.views import VIEW
from dscheck.checker.rules import phases
from dscheck.checker.rules.audits.allowance import Part, estimate_runs
from dscheck.checker.rules.audits.dict_order import DictOrderAudit, Stage
from dscheck.checker.rules.audits.hidden_state import audit
from dscheck.checker.rules.audits.identity import IdentityAudit
from dscheck.checker.rules.audits.repeated_orders import Scope
from dscheck.checker.rules.audits.sampled_runs import SampledRuns
from dscheck.checker.rules.audits.set_dependences import SetOrderFindings
from dscheck.checker.rules.audits.stand_ins import StandInAudit
from dscheck.checker.rules.audits.surroundings import Surroundings
from dscheck.checker.rules.compiled_model import CompiledModel
from dscheck.checker.rules.compiler import Compile
from dscheck.checker.rules.direct.policy import Direct
from dscheck.checker.rules.direct.runner import DirectRunner
from dscheck.checker.rules.instances import (
    CONTINUATION,
    LOCAL,
    ORDER_CHECK,
    STEPS,
    SYMMETRY_CHECK,
    Instance,
    fixed_steps,
    mapping_instances,
    monitor_instances,
    predicate_instances,
    view_instances,
)
from dscheck.checker.rules.reduction.transposition import map_to_abstract
from dscheck.checker.rules.runs.tracked_run import observe_state
from dscheck.checker.rules.slot import Observe, State, state_at
from dscheck.common.account import Account
from dscheck.common.errors import ModelError, user_code
from dscheck.common.phases import Phase

if TYPE_CHECKING:
    from dscheck._engine import Report, Search
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.notation.marks import Declared
    from dscheck.checker.rules.audits.chosen_orders import OrderChooser
    from dscheck.checker.rules.instances import EngineFinding
    from dscheck.checker.rules.members.steps import ActionNarrower
    from dscheck.checker.rules.reduction.local_steps import Locality, LocalSteps
    from dscheck.checker.rules.reduction.permutations import PermutationTables
    from dscheck.checker.rules.reduction.transposition import Atom
    from dscheck.checker.rules.runs.footprint import Footprint
    from dscheck.common.limits import Budget

MIN_SPLIT_COST: Final = 3_000
"""An invariant is split once its tracked runs have cost this much, which is half its first allowance."""
MIN_NARROWING_COST: Final = 1_500
"""The same for narrowing an action, which is cheaper."""
_MAX_NARROWING_TRIALS: Final = 16
"""The most states in which an action is tried. A guard may fail before it gets to a collection."""


class System(CompiledModel):
    spec: System | None
    """The system of the abstract model that this one refines; None if no @refines is checked."""

    def __init__(
        self,
        model: Model,
        *,
        properties: Collection[str] | None = None,
        seed: int = 0,
        only: Callable[[Instance], bool] | None = None,
        surroundings: Surroundings | None = None,
        direct: Direct = "auto",
        compile_mode: Compile = "on",
        unsplit: Container[str] | None = None,
        is_abstract: bool = False,
    ) -> None:
        """`only` filters the steps, to search a subset of the model's behaviours.

        `properties` are the names of those to check; None selects the default ones. `seed` selects the
        sample of the audit. With `surroundings`, runs are checked for caches, randomness and changes outside
        the state. `direct` says when methods run directly, and `compile_mode` whether those runs are
        compiled.

        With `unsplit`, values and invariants are split into parts, except those with these labels. The caller
        must then handle CannotSplit. `is_abstract` is for the model that another refines, which further
        choices would make more permissive.
        """
        selected = _select_properties(model, properties)
        super().__init__(model, selected, surroundings, unsplit=unsplit)
        self.allowance = Part()
        """The work that the audits may take. Only `explore` limits it."""
        self.sampled_runs = SampledRuns(self.instances)
        self.dict_order_audit = DictOrderAudit(self, self.sampled_runs)
        self.direct = DirectRunner(self, direct, compile_mode, self.sampled_runs)
        """Pass it to a breadth-first search, to run methods directly where footprints do not pay."""
        self.stand_in_audit = StandInAudit(self, self.direct)
        self.identity_audit = IdentityAudit(self, self.direct, self.sampled_runs)
        self.set_orders = SetOrderFindings()
        self._chosen_orders = frozenset() if is_abstract else model.layout.precision.set_orders
        self._properties, self._only, self._seed = properties, only, seed
        self._unsplit = unsplit
        self._tried_splitting: set[str] = set()
        self._narrowing_trials: Counter[str] = Counter()
        self._checked_orders = 0
        self._permutations: PermutationTables | None = None
        self._local_steps: LocalSteps | None = None
        self.locality: Locality | None = None
        """The locality of the merged steps, or of the last sample of states; None before either."""
        self._add(fixed_steps(model))
        # The steps that deliver a message are added when it is first sent. `setup` may have sent some.
        for start in model.layout.starts:
            self.register_messages(start.sent)
        self._add(predicate_instances(model, selected))
        self._add(monitor_instances(self.encoding.monitored))
        for declared in model.declared("refines"):
            if declared.name in selected:
                self._add_refinement(declared)

    def _add(self, instances: Iterable[Instance]) -> None:
        for instance in instances:
            if self._only is not None and instance.kind in STEPS and not self._only(instance):
                continue
            chooses_orders = instance.kind in STEPS and instance.name in self._chosen_orders
            tree = self._add_tree(self._order_chooser.wrap(instance) if chooses_orders else instance)
            if self.has_symmetry:
                self._add_symmetry_check(tree)

    @cached_property
    def _order_chooser(self) -> OrderChooser:
        from dscheck.checker.rules.audits.chosen_orders import OrderChooser

        return OrderChooser(self.model, self.set_orders)

    def add_order_check(self, tree: int) -> int:
        """Return a new, empty tree in which the audit of sets notes where it has tested an instance."""
        instance = self.instances[tree]
        name = f"orders of {instance.name}"
        return self._add_tree(Instance(ORDER_CHECK, name, instance.args, instance.source, instance.perform))

    def _add_refinement(self, declared: Declared) -> None:
        if self.spec is not None:
            raise ModelError(
                f"{declared}: only one abstract model can be checked at a time; select one by its name"
            )
        spec = _create_abstract_model(declared, self.model)
        surroundings = self.surroundings and Surroundings(spec)
        self.spec = System(spec, properties=(), seed=self._seed, surroundings=surroundings, is_abstract=True)
        # The mapping assigns the abstract model's variables, and the engine applies these writes to a state
        # in which every number is 0. For a possible member of a set or dict, 0 means "absent". So the state
        # with the declared values (`default`) must be all zeros too.
        if any(self.spec.encoding.default):
            raise ModelError(
                f"{declared}: a set or dict of {self.spec.model} is declared with members, and a mapping "
                "starts from empty ones; declare it as set() or {} there, and add the members in setup"
            )
        self._add(mapping_instances(self.model, declared, self.spec.model))

    def add_view(self) -> list[int]:
        """Return the trees of the @view, the function by which states are merged; add them at first use."""
        if not self.trees(VIEW):
            self._add(view_instances(self.model))
        return self.trees(VIEW)

    def audit(self, sample: int | None = None, seconds: float | None = None) -> int:
        """Re-run stored footprints, all or a sample, to detect hidden state; return how many were run."""
        abstract = self.spec.audit(sample, seconds) if self.spec else 0
        try:
            return abstract + audit(self, self.direct, sample, seconds, self._seed, self.allowance.take(0.5))
        finally:
            self.model.layout.check_sharing()  # a second run of a step shows which containers are globals

    def audit_precision(
        self,
        path: Sequence[EngineStep],
        states: int,
        budget: Budget,
        mode: str = "sample",
        scope: Scope = "reachable",
    ) -> None:
        """Raise NeedsPrecision if a method depends on what the states lack; see `DictOrderAudit.run`."""
        self.start_precision_audit(path, states, budget, mode, scope)
        self.finish_precision_audit()

    def start_precision_audit(
        self, path: Sequence[EngineStep], states: int, budget: Budget, mode: str, scope: Scope
    ) -> None:
        self.model.layout.check_sharing()
        self.encoding.loops.check_counts()
        self._check_split_orders()  # also before the audits, which Ctrl-C may end
        with phases.auditing("proxies"):
            self.stand_in_audit.run(path, budget, mode, self.allowance.take(0.25))
        with phases.auditing("the order of keys"):
            if self._permutations is not None:
                self.encoding.key_orders.add_images(
                    [one.map_value for one in self._permutations.transpositions]
                )
            work = self.allowance.take(0.5)
            self.dict_order_audit.run(path, states, budget, mode=mode, scope=scope, work=work)
        self._check_split_orders()
        if self.spec is not None:
            with phases.auditing("proxies"):
                self.spec.stand_in_audit.run((), budget, mode, self.allowance.take(0.25))
            with phases.auditing("the order of keys"):
                self.spec.dict_order_audit.run((), states, budget, mode=mode)
                self.spec.dict_order_audit.finish()

    def finish_precision_audit(self, search_again: Stage | None = None) -> None:
        self.dict_order_audit.finish(search_again)
        self._check_split_orders()

    def estimate_python_work(self) -> float:
        """Return the work of the search's runs in CPython; see audits/allowance.py."""
        methods = (method for method in self.direct.policy.methods.values() if method.trees)
        work = sum(estimate_runs(method, self.instances[method.trees[0]]) for method in methods)
        return work + (self.spec.estimate_python_work() if self.spec else 0.0)

    def search_within_allowance(self, search: Search, **options: Any) -> Report:
        """Search for an audit, until all runs of this system have taken the allowance."""
        work, stored = self.allowance.total, len(self.initial)
        while True:
            report = search.breadth_first(pause_states=None if work == inf else 2 * stored, **options)
            stored = sum(report.stored)
            if not report.is_paused or self.estimate_python_work() >= work:
                return report

    def estimate_value_bytes(self) -> int:
        """Return about how much memory the values of variables take, and the results of direct runs."""
        in_python = sum(slot.estimate_bytes() for slot in self.encoding.slots.all())
        return in_python + self.direct.estimate_bytes() + self.rules.estimate_result_bytes()

    def create_copy(self) -> System:
        """Return a system for the same model and properties, without footprints."""
        return System(self.model, properties=self._properties, surroundings=self.surroundings, direct="off")

    def build_audit_account(self) -> Account:
        """Return the `list_assumptions`, and what the audits so far have left out or open."""
        account = Account(assumptions=tuple(self.list_assumptions()))
        for audited in filter(None, (self, self.spec)):
            omissions = (*audited.dict_order_audit.list_omissions(), *audited.identity_audit.list_omissions())
            uses_of_type = tuple(audited.model.layout.type_substitutes.list_assumptions())
            account += Account(left_out=omissions, assumptions=uses_of_type)
            account += audited.set_orders.build_account()
            if audited.surroundings is not None:
                account += audited.surroundings.build_account()
        return account

    def list_assumptions(self) -> list[str]:
        """Return what no audit can test."""
        layout = self.encoding.layout
        abstract = self.spec.list_assumptions() if self.spec else []
        return [*layout.code.list_assumptions(), *sorted(layout.processes.assumptions), *abstract]

    # -- queries of the engine

    def learn(self, misses: list[tuple[int, list[int], list[int]]]) -> None:
        """Run Python on states that the trees do not cover, once for each way to continue after `picks`."""
        with self._timed():
            for tree, state, picks in misses:
                if self._local_steps is not None and tree in self._local_steps.trees:
                    self._local_steps.learn(tree, state)
                elif tree not in self.retired:  # it may be since an earlier part of this round
                    self._learn_tree(tree, state, picks)
            if self._unsplit is not None:
                for tree, state, _ in reversed(misses):
                    self._split_if_costly(tree, state, self._unsplit)
                    self._narrow_if_costly(tree, state, self._unsplit)
                self._check_split_orders()
            self._update_permutations()

    def _learn_tree(self, tree: int, state: list[int], picks: list[int]) -> None:
        """Add the footprints of one method in one state, and offer them to the audits."""
        self.identity_audit.sample(tree, state)
        with self.profiler.tally_of(self.instances[tree]) as tally:
            has_met_order = False
            for footprint in self._answer(tree, tally.sample(observe_state(state)), picks, state):
                self.python_calls += 1
                tally.tracked_runs += 1
                self.direct.policy.count_tracked_run(tree, footprint)
                has_met_order |= footprint.has_met_order
                self.add_footprint(tree, footprint)
                self.stand_in_audit.sample(tree, state, footprint)
        self.sampled_runs.sample(tree, state, has_met_order)

    def _answer(self, tree: int, observe: Observe, picks: list[int], state: list[int]) -> Iterator[Footprint]:
        if tree in self.narrowed:  # `picks` may be from before it was
            return self._fill_gaps(tree, observe, state)
        return self._branches(tree, observe, picks, state)

    def learn_updates(self, gaps: list[tuple[int, int]]) -> None:
        """Extend the tables of updates. Each gap is an operator and a value code that its table lacks."""
        with self._timed():
            for operator, group in groupby(gaps, key=itemgetter(0)):
                with self.profiler.tallies[f"updates of {self.encoding.slots.updated_place(operator).name}"]:
                    self.encoding.slots.define(operator, [before for _, before in group])
            self._update_permutations()

    @contextmanager
    def _timed(self) -> Iterator[None]:
        started = monotonic()
        try:
            with self.profiler.running_methods():
                yield
        finally:
            self.python_seconds += monotonic() - started

    # -- parts

    def _split_if_costly(self, tree: int, state: State, unsplit: Container[str]) -> None:
        if self.instances[tree].kind != "always":
            return
        method = self.direct.policy.method_of(tree)
        if (
            method.tracked_cost < MIN_SPLIT_COST
            or method.name in unsplit
            or method.name in self._tried_splitting
        ):
            return
        from dscheck.checker.rules.conjunctions.trees import list_conjuncts

        self._tried_splitting.add(method.name)
        with Phase(phases.ANALYSES):
            added = list(map(self._add_tree, list_conjuncts(self, method.trees, state)))
        if self.may_narrow:
            self.narrowed |= {conjunct: self.instances[conjunct].perform for conjunct in added}
        # The checks come after all conjuncts, so that a violation is not reported as an asymmetry.
        if self.has_symmetry:
            for conjunct in added:
                self._add_symmetry_check(conjunct)
        if added:
            for whole in method.trees:
                self.rules.retire(whole)
                self.retired.add(whole)
                method.is_eligible = False

    def _narrow_if_costly(self, tree: int, state: State, unsplit: Container[str]) -> None:
        if self.instances[tree].kind != "action" or tree in self.narrowed or not self.may_narrow:
            return
        method = self.direct.policy.method_of(tree)
        if (
            method.tracked_cost < MIN_NARROWING_COST
            or method.name in unsplit
            or self.instances[tree].chooses_orders
        ):
            return
        self._narrowing_trials[method.name] += 1
        if self._narrowing_trials[method.name] > _MAX_NARROWING_TRIALS or not self.encoding.slots.groups():
            return
        if self._narrower.try_narrowing(method.trees, tree, state):
            for restarted in method.trees:
                self.rules.restart_tree(restarted)
            method.forget_footprints()
            self.narrowed_after[method.name] = self.direct.planned_states

    @cached_property
    def _narrower(self) -> ActionNarrower:
        from dscheck.checker.rules.members.steps import ActionNarrower

        return ActionNarrower(self)

    def replace_member_picks(self, path: Sequence[EngineStep]) -> list[EngineStep]:
        """Return a path of the engine with the picks that its actions take as they were written."""
        steps = list(path[:1])
        for (_, _, before), (tree, picks, after) in pairwise(path):
            has_member = any(pick >= NO_MEMBER for pick in picks)
            steps.append(
                (tree, self._narrower.find_plain_picks(tree, before, picks) if has_member else picks, after)
            )
        return steps

    def _check_split_orders(self) -> None:
        """Shapes and conjuncts take the order of keys for fixed. Raise CannotSplit where it is not."""
        orders = self.encoding.key_orders
        labels = {self.instances[tree].name for tree in self.retired if orders.reordered_tables}
        if orders.count != self._checked_orders:
            self._checked_orders = orders.count
            dicts = (shape for shape in self.encoding.list_shapes() if shape.cls is dict)
            labels.update(shape.label for shape in dicts if orders.may_vary(shape.children))
        if labels:
            raise CannotSplit(labels)

    def list_split_labels(self) -> set[str]:
        return {shape.label for shape in self.encoding.list_shapes()} | {
            self.instances[tree].name for tree in (*self.retired, *self.narrowed)
        }

    def find_whole(self, path: Sequence[EngineStep], finding: EngineFinding) -> EngineFinding:
        """Return the finding that the search would have had without conjuncts and member choices."""
        kind, found, _ = finding
        if kind == "fault" and found in self.narrowed and self.instances[found].kind in STEPS:
            return kind, found, self._find_raising_picks(found, state_at(path, -1))
        if (
            self.retired
            and kind in ("always", "fault")
            and self.instances[found].kind not in (*STEPS, "every_step", CONTINUATION)
        ):
            for tree in sorted(tree for tree in self.retired if tree < found):
                if not (footprint := self.run_in(tree, state_at(path, -1))).result:
                    return "always" if footprint.error is None else "fault", tree, []
        return finding

    # -- local steps

    @property
    def merges_steps(self) -> bool:
        return self._local_steps is not None

    def count_with_local_steps(self, states: Iterable[list[int]]) -> int:
        """Return how many of these reachable states a search with merged steps would not store."""
        from dscheck.checker.rules.reduction.local_steps import LocalSteps

        steps = LocalSteps(self, self._learn_tree)
        self.locality = steps.locality
        with self._timed():
            count = sum(map(steps.has_any, states))
            self._update_permutations()
        return count

    def merge_local_steps(self) -> None:
        """Make all later searches merge local steps. An earlier search must not be used any more."""
        from dscheck.checker.rules.reduction.local_steps import LocalSteps, list_process_steps

        self._local_steps = LocalSteps(self, self._learn_tree)
        self.locality = self._local_steps.locality
        for step, place in list(list_process_steps(self)):
            tree, instance = self.rules.add_local_tree(step), self.instances[step]
            name = f"local steps of {instance.name}"
            self.instances.append(Instance(LOCAL, name, instance.args, instance.source, instance.perform))
            self._local_steps.trees[tree] = step, place
            if self.has_symmetry:
                self._add_symmetry_check(tree)
        self._update_permutations()

    # -- symmetry

    def enable_symmetry(self, classes: Sequence[Sequence[Atom]], max_compared: int | None = None) -> None:
        """Make searches keep one state of each orbit under permutations within these classes of atoms.

        The symmetry is only presumed: the engine checks it, by comparing each step with its permuted
        counterparts. `max_compared` limits these comparisons.
        """
        from dscheck.checker.rules.reduction.permutations import PermutationTables

        self._permutations = PermutationTables(self, classes, max_compared)
        self.has_symmetry = True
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
            self._permutations, self.has_symmetry = None, False
            self.rules.disable_symmetry()
        if self.spec is not None:
            self.spec.disable_symmetry()

    def _add_symmetry_check(self, tree: int) -> None:
        instance = self.instances[tree]
        self.rules.add_symmetry_tree(tree)
        self.instances.append(
            Instance(SYMMETRY_CHECK, SYMMETRY_CHECK, (tree,), instance.source, instance.perform)
        )

    def _update_permutations(self) -> None:
        if self._permutations is not None:
            with Phase(phases.SYMMETRY):
                self._permutations.update()
        if self.spec is not None:
            self.spec._update_permutations()


def _create_abstract_model(declared: Declared, model: Model) -> Model:
    create = declared.options["spec"]
    if isinstance(create, type) or not callable(create) or not can_call(create, model):
        raise ModelError(f"{declared}: @refines takes a function of the model; {_suggest_refines(create)}")
    # A mapping assigns by value, so the abstract states cannot have shared containers.
    precision = model.layout.precision
    if precision.keeps_sharing:
        precision = precision._replace(keeps_sharing=False, has_real_objects=False, globals=frozenset())
    with user_code(declared), requested_precision.set(precision):
        abstract = create(model)
    if not isinstance(abstract, Model):
        raise ModelError(
            f"{declared}: the function of @refines must return an instance of a model; "
            f"{_suggest_refines(abstract)}"
        )
    if abstract.layout.processes:
        raise ModelError(
            f"{declared}: a mapping cannot assign the position and the locals of the process "
            f"{next(iter(abstract.layout.processes)).declared}; write the abstract model with actions"
        )
    return abstract


def _is_model_class(value: object) -> bool:
    return isinstance(value, type) and issubclass(value, Model)


def _suggest_refines(given: object) -> str:
    cls = given if isinstance(given, type) else type(given)
    return f"write @refines(lambda self: {cls.__name__ if _is_model_class(cls) else 'TheSpec'}(...))"


def list_default_properties(model: Model) -> list[str]:
    return [declared.name for kind in (*PROPERTIES, COUNTED) for declared in model.declared(kind)]


def _select_properties(model: Model, properties: Collection[str] | None) -> set[str]:
    """Return the names of the properties to check, and of all @bound and @ends methods.

    The latter define where runs stop, so they apply to every search. Lemmas, which support a proof, are
    checked only if they are named.
    """
    always_selected = {declared.name for kind in ("bound", "ends") for declared in model.declared(kind)}
    available = list_default_properties(model)
    if properties is None:
        return always_selected.union(available)
    available += [declared.name for kind in LEMMAS for declared in model.declared(kind)]
    for name in properties:
        if name not in available:
            raise ModelError(f"{model} has no property {name!r}; it has {', '.join(available) or 'none'}")
    return always_selected.union(properties)
