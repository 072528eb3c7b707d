"""Chooses the function that the dispatcher calls for an instance, and the calls that it can skip.

Where possible, the function is the model's own method, `source`. That is faster than the instance's
`perform`, a wrapper that adds what the kind of method needs:

    timeout(s1)                   Raft.timeout(model, s1), rewritten to return from a failed guard
    safe(s1)                      Raft.safe(model, s1)
    on_vote(s1) Vote() s2->s1     perform(run), which first takes the message from the network
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cache, partial
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.rules.direct.hooks import wrap_step
from dscheck.checker.rules.direct.returned_guards import return_from_guards
from dscheck.checker.rules.direct.shared_guards import group_by_guard
from dscheck.checker.rules.instances import STEPS, Instance

if TYPE_CHECKING:
    from dscheck._engine import DirectCall
    from dscheck.checker.rules.compiled_model import CompiledModel
    from dscheck.checker.rules.direct.direct_run import DirectRun
    from dscheck.checker.rules.direct.policy import Method, Policy

_NOT_BOOLEAN: Final = frozenset((*STEPS, "refines", "leads_to", "view"))
"""The kinds of methods that do not return a bool."""


class Calls:
    def __init__(self, system: CompiledModel, policy: Policy, run: DirectRun) -> None:
        self._system, self._policy, self._run = system, policy, run
        self._bare_actions: dict[int, Callable[..., Any]] = {}
        """By tree, the actions that the dispatcher calls itself, and whose frames nothing inspects. Only for
        these does the bytecode offset of a failed guard show which arguments the guard can depend on."""
        self._return_from_guards = cache(return_from_guards)
        self._guard_groups: dict[tuple[Method, int], dict[int, list[int]]] = {}
        """The result of `group_by_guard` for each method and bytecode offset."""

    def prepare(self, tree: int) -> DirectCall:
        """Return (function, arguments, whether it is a step, the leaf of True if it returns a bool)."""
        system, instance = self._system, self._system.instances[tree]
        # If nodes can be down, `perform` has to test those among an action's arguments.
        is_plain_action = instance.kind == "action" and not system.model.layout.up
        if is_plain_action or returns_bool(instance):
            function, arguments = instance.source, (system.model, *instance.args)
        else:
            function, arguments = instance.perform, (self._run,)
        if instance.kind not in STEPS:
            if_true = system.encode_result(instance, 1) if returns_bool(instance) else None
            return function, arguments, False, if_true
        call = partial(function, *arguments)
        step = wrap_step(system.model, call)
        if step is not call:  # mutation testing has wrapped it
            return step, (), True, None
        if is_plain_action and system.surroundings and not system.surroundings.may_inspect_frames:
            self._bare_actions[tree] = function = self._return_from_guards(function)
        return function, arguments, True, None

    def list_disabled(self, tree: int, offset: int) -> list[int]:
        """Return the trees that are disabled whenever this one fails a guard at that bytecode offset."""
        instances = self._system.instances
        if (action := self._bare_actions.get(tree)) is None:
            return []
        method = self._policy.method_of(tree)
        if (method, offset) not in self._guard_groups:
            arguments = {other: instances[other].args for other in method.trees}
            self._guard_groups[method, offset] = group_by_guard(action, offset, arguments)
        return self._guard_groups[method, offset][tree]


def returns_bool(instance: Instance) -> bool:
    """Return whether it is a predicate whose method returns a bool, and not a temporal formula."""
    return instance.kind not in _NOT_BOOLEAN and instance.formula is None
