"""Actions, message handlers, guards and nondeterministic choice.

    @action
    def vote(self, s: Server) -> None:           one step for each server
        require(s.choice is None)                if this is false, the step is disabled
        s.choice = choose(("commit", "abort"))   one successor state for each option

The decorators only mark a method; the checker calls it. A failed `require` ends the call by raising
`Disabled`. For `choose`, the checker calls the method again for each option.
"""

from collections.abc import Callable, Iterable
from typing import Any, Literal, overload

from dscheck.checker.notation.conditions import is_met
from dscheck.checker.notation.marks import mark
from dscheck.checker.notation.run import Disabled, current_run, require_run
from dscheck.checker.notation.values import in_order
from dscheck.common.errors import ModelError

Fair = Literal["weak", "strong"] | bool
"""Fairness of a step: "weak" or True (it is taken if it stays enabled), "strong" (it is taken if it is
enabled infinitely often), or False (it need never be taken).
"""


@overload
def action[Step: Callable[..., None]](function: Step) -> Step: ...
@overload
def action[Step: Callable[..., None]](*, fair: Fair) -> Callable[[Step], Step]: ...
def action(function: Any = None, *, fair: Fair = True) -> Any:
    """Mark a method as an action: an atomic step that may be taken whenever its guards hold.

    Its annotated parameters are existentially quantified. Write `@action` or `@action(fair=...)`.

    Args:
        function: The method, which must return None.
        fair: "weak" (or True), "strong" or False. Only liveness properties depend on it.

    Raises:
        ModelError: `fair` is invalid, or `function` is not a plain method.
    """
    return _mark_step(function, "action", fair)


@overload
def receive[Step: Callable[..., None]](function: Step) -> Step: ...
@overload
def receive[Step: Callable[..., None]](*, fair: Fair) -> Callable[[Step], Step]: ...
def receive(function: Any = None, *, fair: Fair = True) -> Any:
    """Mark a method as a message handler: ``def on_vote(self, s: Server, m: Vote)``.

    The annotations select the receiving nodes and the messages. With `tuple[Vote, ...]`, it receives a batch.

    Args:
        function: The method, which must return None.
        fair: Fairness of the delivery, as for `action`.

    Raises:
        ModelError: `fair` is invalid, or `function` is not a plain method.
    """
    return _mark_step(function, "receive", fair)


def check_fairness(function: Any, decorator: str, fair: object) -> None:
    if isinstance(function, str):
        raise ModelError(f"@{decorator}({function!r}): write @{decorator}(fair={function!r})")
    if fair not in (True, False, "weak", "strong"):
        raise ModelError(f'@{decorator}(fair={fair!r}): write "weak" (the default), "strong" or False')


def _mark_step(function: Any, kind: str, fair: object) -> Any:
    check_fairness(function, kind, fair)
    if function is None:
        return lambda function: mark(function, kind, fair=fair)
    return mark(function, kind, fair=fair)


def require(condition: object) -> None:
    """Guard a step: it is enabled only in states where `condition` is true.

    Raises:
        ModelError: The condition can never be false, such as a generator or a method that was not called.
    """
    # Guards run very often, so a bool is tested without a call.
    if condition is not True and (condition is False or not is_met(condition)):
        raise Disabled


def choose[T](options: Iterable[T]) -> T:
    """Return one of `options` nondeterministically; the checker explores every option.

    Without any option, the step is disabled.

    Raises:
        ModelError: `options` is a string or not iterable, or the caller is a property.
    """
    run = current_run()
    if run is None or run.cached:
        run = require_run("choose(...)")
    # A tuple or range is not copied. A range may be huge, since `dscheck follow` can take the choice from a
    # log without trying every option.
    chosen: T
    if type(options) is tuple or type(options) is range:
        chosen = run.choose(options)
    elif type(options) is list:
        chosen = run.choose(tuple(options))
    elif type(options) is not set and (isinstance(options, str) or not isinstance(options, Iterable)):
        raise ModelError(f"choose({options!r}): write the options as a tuple, such as choose((1, 2, 3))")
    else:  # `in_order` sorts a set, so that an option has the same index in every call and in every process
        chosen = run.choose(tuple(in_order(options)))
    return chosen
