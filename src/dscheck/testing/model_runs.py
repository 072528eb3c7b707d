"""A Hypothesis strategy for runs of a model: random walks, with the state after each step."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from hypothesis import note
from hypothesis import strategies as st

from dscheck.checker.notation.model import Model
from dscheck.checker.notation.precision import Precision, with_precision
from dscheck.checker.rules.audits.surroundings import run_precisely
from dscheck.checker.traces.terminal import format_trace
from dscheck.common.formatting import plural
from dscheck.testing.model_based.walker import ModelWalker, Walk, to_plain

if TYPE_CHECKING:
    from dscheck.checker.traces.trace import Trace


@dataclass(frozen=True)
class RunStep:
    """One step: an action, the delivery of a message, or a fault."""

    name: str
    """The name of the model's method, or of the fault: crash, restart, lose, duplicate, partition or heal."""
    args: tuple[Any, ...]
    """The arguments, with nodes as their names, followed by the value of each `choose`."""
    state: Mapping[str, Any]
    """Every variable after the step, named as in traces (`s1.log`), with nodes as their names."""


@dataclass(frozen=True, repr=False)
class Run:
    """A sequence of steps of a model, from an initial state."""

    start: Mapping[str, Any]
    """Every variable in the initial state."""
    steps: tuple[RunStep, ...]
    trace: Trace
    """The run as a trace."""

    def __str__(self) -> str:
        return "\n".join(line.text for line in format_trace(self.trace))

    def __repr__(self) -> str:
        return f"<a run of {plural(len(self.steps), 'step')}>"

    def _repr_pretty_(self, printer: Any, cycle: bool) -> None:
        """Print the short repr in Hypothesis and IPython, which would otherwise show every field."""
        printer.text(repr(self))


def runs(
    model: Model | type[Model], *, steps: int = 20, faults: Collection[str] | None = None
) -> st.SearchStrategy[Run]:
    """Return a Hypothesis strategy for runs of a model. A failing run shrinks to a few steps.

    Args:
        model: A model instance, or a model class to use with its default parameters.
        steps: The maximum number of steps. A run ends earlier if no step is enabled.
        faults: The faults that may occur, among those that the model enables. None allows all of them.

    Raises:
        ModelError: While a run is generated, if a step of the model raises an exception.
    """
    instance = model if isinstance(model, Model) else model()
    walkers = [ModelWalker(with_precision(instance, Precision(keeps_all_orders=True)), faults)]
    return _draw_run(walkers, steps)


@st.composite
def _draw_run(draw: st.DrawFn, walkers: list[ModelWalker], max_steps: int) -> Run:
    """Draw a run, and note it so that Hypothesis prints it if the test fails.

    It uses the last of `walkers`, and appends one for a more precise model if that is needed.
    """
    walker = walkers[-1]
    start = draw(st.integers(0, len(walker.initial) - 1))
    numbers = draw(st.lists(st.integers(0, 2**16 - 1), max_size=max_steps))

    def take_walk(model: Model) -> Walk:
        if model is not walkers[-1].model:
            walkers.append(ModelWalker(model, walker.faults))
        return walkers[-1].walk(start, numbers)

    walk, walker = run_precisely(take_walk, walker.model), walkers[-1]
    first, *states = (to_plain(walker.decode_variables(state)) for state in walk.states)
    steps = (
        RunStep(call.name, call.plain_args, state) for call, state in zip(walk.calls, states, strict=True)
    )
    run = Run(first, tuple(steps), walker.build_trace(walk))
    note(f"{walker.model}:\n{run}")
    return run
