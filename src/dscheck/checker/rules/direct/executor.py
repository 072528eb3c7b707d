"""`Executor`: runs a model's methods directly, on built-in objects and without recording footprints.

The engine's `Dispatcher` goes through a batch of states, calls the methods, and handles their variables and
choices. It calls back for the rest. Take `timeout(s1)`, which increments `s1.term` and sends a message:

1. The dispatcher calls `prepare` if the tree is new, and then the function that `prepare` gave it.
2. The message goes to the `DirectRun`, which sets `has_effects`. So the dispatcher calls `take_effects`.
3. The dispatcher adds the write of `s1.term`, and undoes it, so that the next tree finds the same state.

A result is a *leaf*, the integer that a tracked run would give: the number of a step's effects, the result
of a predicate, or the number of a refinement mapping's writes to the *abstract* model.

The executor reports no errors itself. If a method raises or breaks a rule of the notation, it *declines*, and
a tracked run repeats the method and reports that. `Unsupported` is raised here for this purpose.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cache, partial
from typing import TYPE_CHECKING, Any, Final, TypeVar, cast

from dscheck._engine import Dispatcher
from dscheck.checker.notation.run import Disabled
from dscheck.checker.rules.direct.cells import Unsupported
from dscheck.checker.rules.direct.direct_run import DirectRun
from dscheck.checker.rules.direct.hooks import wrap_step
from dscheck.checker.rules.direct.returned_guards import FailedGuard, return_from_guards
from dscheck.checker.rules.direct.shared_guards import group_by_guard
from dscheck.checker.rules.instances import STEPS, TRIGGER, Instance
from dscheck.common.errors import recording_raised
from dscheck.common.limits import raise_if_out_of_memory

if TYPE_CHECKING:
    from dscheck._engine import DirectBatch, DirectCall
    from dscheck.checker.rules.compiled_model import CompiledModel
    from dscheck.checker.rules.direct.policy import Method, Policy
    from dscheck.checker.rules.runs.slot_run import Effects
    from dscheck.checker.rules.runs.tracked_run import TrackedRun

T = TypeVar("T")

_NOT_BOOLEAN: Final = frozenset((*STEPS, "refines", "leads_to", "view"))
"""The kinds of methods that do not return a bool."""


class Executor:
    """Runs the instances of one system. After an exception, such as Ctrl-C, it must not be used again."""

    def __init__(self, system: CompiledModel, policy: Policy) -> None:
        self.declined: set[int] = set()
        """The trees whose direct run has failed."""
        self._system, self._policy = system, policy
        self._registrations = 0
        abstract = system.spec.encoding if system.spec else None
        self._run = DirectRun(system.encoding, abstract, system.surroundings)
        self._raised: list[BaseException] = []
        """Each failed guard and `ModelError` of the current run, even if the method has caught it."""
        self._dispatcher = Dispatcher(self._run.cells.state, self._run, self._raised, Disabled, FailedGuard)
        self._bare_actions: dict[int, Callable[..., Any]] = {}
        """By tree, the actions that the dispatcher calls itself, and whose frames nothing inspects. Only for
        these does the bytecode offset of a failed guard show which arguments the guard can depend on."""
        self._return_from_guards = cache(return_from_guards)
        self._guard_groups: dict[tuple[Method, int], dict[int, list[int]]] = {}
        """The result of `group_by_guard` for each method and bytecode offset."""

    def answer(self, batch: DirectBatch, exported: bytes | None, *, uses_memo: bool) -> dict[int, float]:
        """Set the results of a batch, and return the seconds of each tree in a sample."""
        return self._call_installed(partial(self._dispatcher.answer, self, batch, uses_memo, exported))

    def export(self, batch: DirectBatch) -> bytes:
        """In a forked process: run a batch, and return the results for the parent's `answer`."""
        return self._call_installed(partial(self._dispatcher.export, self, batch))

    def _call_installed(self, function: Callable[[], T]) -> T:
        """Call a function, while the model's variables are read from the cells."""
        run, layout = self._run, self._system.model.layout
        for cells in run.all_cells:
            cells.add_new_slots()
        with layout.lock, recording_raised(self._raised):
            result = run.call_installed(function)
        for cells in run.all_cells:
            cells.report_new_values()
        layout.check_sharing()
        return result

    # -- callbacks of the dispatcher

    def prepare(self, tree: int) -> DirectCall:
        """Return how to run a tree: (function, arguments, whether it is a step, the leaf of True).

        The last item is the leaf for the result True if the method returns a bool, and otherwise None.

        Where possible, the function is the model's own method, `source`. That is faster than the instance's
        `perform`, a wrapper that adds what the kind of method needs, such as taking a received message.
        """
        system, instance = self._system, self._system.instances[tree]
        # If nodes can be down, `perform` has to test those among an action's arguments.
        is_plain_action = instance.kind == "action" and not system.model.layout.up
        if is_plain_action or _returns_bool(instance):
            function, arguments = instance.source, (system.model, *instance.args)
        else:
            function, arguments = instance.perform, (self._run,)
        if instance.kind not in STEPS:
            if_true = system.encode_result(instance, 1) if _returns_bool(instance) else None
            return function, arguments, False, if_true
        call = partial(function, *arguments)
        step = wrap_step(system.model, call)
        if step is not call:  # mutation testing has wrapped it
            return step, (), True, None
        if is_plain_action and system.surroundings and not system.surroundings.may_inspect_frames:
            # Exceptions are slow, so the action is recompiled to return a `FailedGuard` instead of raising.
            self._bare_actions[tree] = function = self._return_from_guards(function)
        return function, arguments, True, None

    def list_disabled(self, tree: int, offset: int) -> list[int]:
        """Return the trees that are disabled whenever this one fails a guard at that bytecode offset.

        If `vote(s1, s2)` fails a guard before it uses its second argument, `vote(s1, s3)` fails it too. The
        dispatcher then skips that tree in this state.
        """
        instances = self._system.instances
        if (action := self._bare_actions.get(tree)) is None:
            return []
        method = self._policy.method_of(tree)
        if (method, offset) not in self._guard_groups:
            arguments = {other: instances[other].args for other in method.trees}
            self._guard_groups[method, offset] = group_by_guard(action, offset, arguments)
        return self._guard_groups[method, offset][tree]

    def take_effects(self) -> Effects:
        """End the run of a step, and return its effects on the slots that are in no cell."""
        run = self._run
        writes = run.take_writes(run.cells)
        sent, updates = cast("Effects", ([], []))
        if run.sent or run.taken or run.recorded:
            (sent, updates), may_be_new = run.encode_messages()
            # A message that is sent for the first time needs steps that deliver it, and a slot.
            if may_be_new:
                self._system.register_messages(run.sent)
                self._registrations += 1
                run.cells.add_new_slots()
        run.clear()
        return writes + sent, updates

    def finish_reading(self, tree: int, result: Any) -> int:
        """End the run of a predicate or mapping, and return its leaf."""
        run, instance = self._run, self._system.instances[tree]
        if instance.kind == "refines":
            leaf = self._finish_mapping(tree)
        else:
            if _returns_bool(instance) and type(result) is not bool:  # `perform` converts or rejects it
                result = instance.perform(cast("TrackedRun", run))
            leaf = self._system.encode_result(instance, result)
            # The result of a @leads_to has the bit TRIGGER, its highest, if the first condition holds.
            if leaf >= TRIGGER and not _returns_bool(instance):
                self._policy.method_of(tree).has_trigger = True
        if run.has_effects:
            if run.take_writes(run.cells) or run.sent or run.recorded:
                raise Unsupported
            run.clear()
        return leaf

    def _finish_mapping(self, tree: int) -> int:
        abstract = self._run.abstract
        assert abstract is not None
        writes = sorted(self._run.take_writes(abstract) + abstract.state.take_writes())
        slots = abstract.encoding.slots.all()
        # This raises an error if another tree of the mapping assigns one of the same variables.
        self._system.claim_places(tree, [slots[slot].place for slot, _ in writes])
        return self._system.rules.add_outcome(writes, [])

    def decline(self, tree: int, error: BaseException) -> None:
        """Undo a run that has raised."""
        if isinstance(error, KeyboardInterrupt):
            raise error
        raise_if_out_of_memory(error)
        run = self._run
        run.clear()
        run.cells.state.discard()
        if run.abstract is not None:
            run.abstract.state.discard()
        self._raised.clear()
        self.declined.add(tree)

    def count_facts(self) -> int:
        """Return a number that grows whenever a run shows more than its results, such as a new message."""
        orders, sharing = self._system.encoding.key_orders, self._system.model.layout.sharing
        return self._registrations + orders.count + len(orders.reordered_tables) + sharing.count_facts()


def _returns_bool(instance: Instance) -> bool:
    """Return whether it is a predicate whose method returns a bool, and not a temporal formula."""
    return instance.kind not in _NOT_BOOLEAN and instance.formula is None
