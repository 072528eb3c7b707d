"""Chooses the function that the dispatcher calls for an instance.

Where possible, the function is the model's own method, `source`. That is faster than the instance's
`perform`, a wrapper that adds what the kind of method needs:

    timeout(s1)                   Raft.timeout(model, s1)
    on_vote(s1) Vote() s2->s1     perform(run), which first takes the message from the network
"""

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any

from dscheck.checker.rules.direct.hooks import wrap_step
from dscheck.checker.rules.instance_methods import find_function, returns_bool
from dscheck.checker.rules.instances import STEPS, Instance

if TYPE_CHECKING:
    from dscheck._engine import DirectCall
    from dscheck.checker.notation.singleton_watch import SingletonWatch
    from dscheck.checker.rules.audits.surroundings import Surroundings
    from dscheck.checker.rules.compiled_model import CompiledModel
    from dscheck.checker.rules.direct.direct_run import DirectRun
    from dscheck.checker.rules.direct.policy import Method, Policy


def prepare_call(system: CompiledModel, policy: Policy, run: DirectRun, tree: int) -> DirectCall:
    instance = system.instances[tree]
    # If nodes can be down, `perform` has to test those among an action's arguments.
    if (instance.kind == "action" and not system.model.layout.up) or returns_bool(instance):
        function, arguments = find_function(system.model, instance), (system.model, *instance.args)
    else:
        function, arguments = instance.perform, (run,)
    function = partial(_count_and_call, policy.method_of(tree), function)
    if (layout := system.model.layout).precision.modules or layout.precision.singletons:
        function = partial(_call_and_check, layout.singletons, function)
    if instance.kind in STEPS:
        if system.surroundings is not None and system.surroundings.wants_step(instance):
            function = partial(_step_and_check, system.surroundings, instance, function)
        return wrap_step(system.model, partial(function, *arguments)), (), True, None, True
    if_true = system.encode_result(instance, 1) if returns_bool(instance) else None
    return function, arguments, False, if_true, instance.conjunct is None


def _count_and_call(method: Method, function: Callable[..., Any], *arguments: Any) -> Any:
    method.python_calls += 1
    return function(*arguments)


def _call_and_check(singletons: SingletonWatch, function: Callable[..., Any], *arguments: Any) -> Any:
    """A check after the batch would miss a change to a singleton that a later run reverses."""
    try:
        return function(*arguments)
    finally:
        singletons.check_stored()


def _step_and_check(
    surroundings: Surroundings, instance: Instance, function: Callable[..., Any], *arguments: Any
) -> Any:
    result = function(*arguments)
    surroundings.check_step(instance)
    return result
