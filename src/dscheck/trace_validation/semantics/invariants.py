"""Incremental checking of a model's safety properties along a log.

An invariant that held before a step still holds if the step changed nothing that it has ever read. So `stock
>= 0` is evaluated after a step that changes `stock`, and not after one that changes only `orders`. Step
properties are evaluated for every step.

All candidate behaviours of a log use one `Invariants`. What an invariant reads may depend on the state, so
its reads are collected over all evaluations and never forgotten. They thus include what it read in the state
before any step.

`memoize_derived_sets` saves more work: it caches the sets that a model's Python `@property` methods compute.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, Final, cast

from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.precision import NeedsPrecision
from dscheck.checker.notation.properties import MONITORED
from dscheck.checker.notation.run import current_run, running
from dscheck.checker.rules.instances import monitor_instances, predicate_instances
from dscheck.checker.traces.evidence import format_arguments
from dscheck.checker.traces.explain import explain
from dscheck.checker.traces.finding import Finding
from dscheck.trace_validation.semantics.execution import Context, Inspection
from dscheck.trace_validation.semantics.mismatch import abridge_values
from dscheck.trace_validation.semantics.network import Envelope
from dscheck.trace_validation.semantics.stand_ins import StandInCheck
from dscheck.trace_validation.semantics.state import is_variable

if TYPE_CHECKING:
    from dscheck.checker.rules.instances import Instance
    from dscheck.trace_validation.semantics.state import Cell, Cells


CHECKED_KINDS: Final = ("always", "every_step", "linearizable")
"""The kinds of properties that are checked by default."""
SELECTABLE_KINDS: Final = (*CHECKED_KINDS, "lemma", "sequentially_consistent")


class Invariants:
    def __init__(self, context: Context, names: Collection[str]) -> None:
        self._context, self._stand_ins = context, StandInCheck(context)
        selected = list(predicate_instances(context.model, names))
        self._of_steps = [instance for instance in selected if instance.kind == "every_step"]
        self._of_states = [instance for instance in selected if instance.kind != "every_step"]
        self._of_states += monitor_instances(context.monitored)
        self._readers: defaultdict[Cell, set[int]] = defaultdict(set)
        """By variable or message class, the invariants that have read it, as indexes in `_of_states`."""

    def check_start(self, delta: Cells) -> Instance | None:
        return self._check_state(range(len(self._of_states)), delta)

    def check_change(self, before: Cells | None, after: Cells, changed: Iterable[Cell]) -> Instance | None:
        """Return a property that a change violates.

        `before` is None if the log has assigned variables directly. That is no step of the model, so step
        properties do not apply.
        """
        affected: set[int] = set()
        for cell in changed:
            # Reads of messages are noted by their class.
            if readers := self._readers.get(type(cell.message) if type(cell) is Envelope else cell):
                affected |= readers
        if affected and (violated := self._check_state(sorted(affected), after)):
            return violated
        if before is None:
            return None
        for instance in self._of_steps:
            if not self._holds(instance, after, before):
                return instance
        return None

    def _check_state(self, indexes: Iterable[int], delta: Cells) -> Instance | None:
        for index in indexes:
            instance = self._of_states[index]
            # Each has its own run, since a run reads a container from the state only once.
            reads: set[Cell] = set()
            holds = self._holds(instance, delta, reads=reads)
            for cell in reads:
                self._readers[cell].add(index)
            if not holds:
                return instance
        return None

    def _holds(
        self, instance: Instance, delta: Cells, before: Cells | None = None, reads: set[Cell] | None = None
    ) -> bool:
        def create_run(context: Context) -> Inspection:
            return Inspection(context, delta, instance.name, before)

        run = create_run(self._context)
        run.reads = reads
        try:
            with running(run):
                holds = bool(instance.perform(cast(Any, run)))
        except NeedsPrecision:
            raise
        except Exception as error:
            self._stand_ins.check_error(instance, create_run, error)
            raise
        if instance.kind not in MONITORED:
            self._stand_ins.check_outcome(instance, create_run)
        return holds

    def explain(self, instance: Instance, before: Cells | None, after: Cells) -> Finding:
        if instance.kind in MONITORED:
            return Finding(instance.kind, instance.name, format_arguments(instance))
        earlier = before if instance.kind == "every_step" else None
        with running(Inspection(self._context, after, instance.name, earlier)):
            reasons = explain(instance.source, self._context.model, *instance.args)
        return Finding(instance.kind, instance.name, format_arguments(instance), abridge_values(reasons))


class _MemoizedProperty(property):
    """Replaces a Python property in its class, and memoizes the sets that it computes for invariants.

    An invariant with `for x in a.prefixes for y in b.prefixes` builds a set many times. That is cheap in the
    small states of a search, but not after a long log. So a result is reused until a variable that it read
    changes.
    """

    def __init__(self, cls: type, name: str) -> None:
        self._cls, self._name, self._original = cls, name, vars(cls)[name]
        super().__init__(self._original.fget, self._original.fset, self._original.fdel)
        self._results: dict[int, tuple[Cells, Any]] = {}
        """By the id of the owner: the values that the last call read, and its result."""

    def __get__(self, owner: Any, cls: type | None = None) -> Any:
        run = current_run()
        # A cached result is valid only while its inputs are unchanged, and those are known only if the run
        # collects its reads, as it does for an invariant. Any other caller gets the original property, and so
        # does a run that has made copies of nodes (`has_copies`).
        if owner is None or type(run) is not Inspection or run.reads is None or run.has_copies:
            return self._original.__get__(owner, cls)
        inputs, result = self._results.get(id(owner), ({}, None))
        if not inputs or any(run.get(cell) is not value for cell, value in inputs.items()):
            return self._compute(run, owner)
        # The invariant depends on these variables, although it has not read them this time. It gets a copy of
        # the set, since it may change it.
        run.reads.update(inputs)
        return result.copy()

    def _compute(self, run: Inspection, owner: Any) -> Any:
        """Call the original property, and cache its result with the values that it read.

        The call's reads are collected apart, and then added to those of the enclosing evaluation. A result
        that depends on messages is not cached, since a class of messages has no single value to compare
        later.
        """
        outer, reads, bindings = run.reads, set[Any](), run.bindings
        assert outer is not None
        run.reads = reads
        try:
            with running(run):  # with new bindings, so that it reads the variables that the invariant has too
                result = self._original.fget(owner)
        finally:
            run.reads, run.bindings = outer, bindings
            outer |= reads
        if type(result) not in (set, frozenset):
            self.uninstall()  # only sets are worth it
            return self._original.fget(owner)  # with the invariant's own objects
        if all(map(is_variable, reads)):
            self._results[id(owner)] = {cell: run.get(cell) for cell in reads}, result.copy()
        return result

    def install(self) -> None:
        type.__setattr__(self._cls, self._name, self)

    def uninstall(self) -> None:
        type.__setattr__(self._cls, self._name, self._original)


@contextmanager
def memoize_derived_sets(model: Model) -> Iterator[None]:
    classes = {cls for owner in (model, *model.layout.nodes) for cls in type(owner).__mro__}
    replacements = [
        _MemoizedProperty(cls, name)
        for cls in classes - {*Model.__mro__, *Node.__mro__}
        for name, member in vars(cls).items()
        if type(member) is property
    ]
    try:
        for replacement in replacements:
            replacement.install()
        yield
    finally:
        for replacement in replacements:
            replacement.uninstall()
