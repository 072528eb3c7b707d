"""Turns a finished direct run into what a tracked run would give: a step's effects, or a leaf.

The dispatcher itself handles the writes to cells, and a predicate that has only returned a bool. This module
handles the rest: messages, counters and client operations, other results, and refinement mappings.
"""

from typing import TYPE_CHECKING, Any, cast

from dscheck.checker.rules.direct.cells import Unsupported
from dscheck.checker.rules.instance_methods import returns_bool
from dscheck.checker.rules.instances import TRIGGER

if TYPE_CHECKING:
    from dscheck.checker.rules.compiled_model import CompiledModel
    from dscheck.checker.rules.direct.direct_run import DirectRun
    from dscheck.checker.rules.direct.policy import Policy
    from dscheck.checker.rules.runs.slot_run import Effects
    from dscheck.checker.rules.runs.tracked_run import TrackedRun


class Results:
    def __init__(self, system: CompiledModel, policy: Policy, run: DirectRun) -> None:
        self._system, self._policy, self._run = system, policy, run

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
                run.cells.add_new_slots()
        run.clear()
        return writes + sent, updates

    def finish_reading(self, tree: int, result: Any) -> int:
        """End the run of a predicate or mapping, and return its leaf."""
        run, instance = self._run, self._system.instances[tree]
        if instance.kind == "refines":
            leaf = self._finish_mapping(tree)
        else:
            if returns_bool(instance) and type(result) is not bool:  # `perform` converts or rejects it
                result = instance.perform(cast("TrackedRun", run))
            leaf = self._system.encode_result(instance, result)
            # The result of a @leads_to has the bit TRIGGER, its highest, if the first condition holds.
            if leaf >= TRIGGER and not returns_bool(instance):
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
