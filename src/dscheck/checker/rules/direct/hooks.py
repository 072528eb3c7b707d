"""A hook around the direct runs of steps, for `dscheck mutate`.

The code of a mutant must know whether it is running in a step or a property, and where each step begins. A
tracked run is a new object for each call, which shows both. But all direct runs share one object, so mutation
testing wraps each step.
"""

from collections.abc import Callable
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model

Step = Callable[[], Any]
StepWrapper = Callable[["Model", Step], Step]

step_wrapper: ContextVar[StepWrapper | None] = ContextVar("the wrapper of direct steps", default=None)


def wrap_step(model: Model, step: Step) -> Step:
    """Return the function to call for a direct run of a model's step."""
    wrapper = step_wrapper.get()
    return step if wrapper is None else wrapper(model, step)
