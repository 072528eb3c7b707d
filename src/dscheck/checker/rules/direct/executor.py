"""`Executor`: performs a batch of direct runs with the engine's `Dispatcher`.

The dispatcher goes through the batch's states, and passes each run to the compiler. If that cannot make it,
the dispatcher calls the method, and handles its variables and choices. It calls back for the rest. Take
`timeout(s1)`, which increments `s1.term` and sends a message:

1. The dispatcher calls `prepare` if the tree is new, and then the function that `prepare` gave it.
2. The message goes to the `DirectRun`, which sets `has_effects`. So the dispatcher calls `take_effects`.
3. The dispatcher adds the write of `s1.term`, and undoes it, so that the next tree finds the same state.

If the method or a callback raises, the dispatcher calls `decline` instead.
"""

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Final

from dscheck._engine import Dispatcher, NeedsTracking
from dscheck.checker.notation.precision import CannotSplit
from dscheck.checker.notation.run import Disabled
from dscheck.checker.rules.compiler import Compile, CompilerBug
from dscheck.checker.rules.compiler.linker import Linker
from dscheck.checker.rules.direct.calls import prepare_call
from dscheck.checker.rules.direct.cells import Unsupported
from dscheck.checker.rules.direct.direct_run import DirectRun
from dscheck.checker.rules.direct.hooks import step_wrapper
from dscheck.checker.rules.direct.results import Results
from dscheck.checker.rules.divergence import hidden_state_error
from dscheck.common.errors import recording_raised
from dscheck.common.limits import raise_if_out_of_memory
from dscheck.common.option_names import format_option

if TYPE_CHECKING:
    from dscheck._engine import DirectBatch
    from dscheck.checker.rules.compiled_model import CompiledModel
    from dscheck.checker.rules.direct.policy import Policy


_FREE_JOINS: Final = 512
_STATES_PER_JOIN: Final = 16
"""Beyond the free ones, a resizable list may be joined once in this many states."""


class _DifferenceError(Exception):
    """Ends a batch. The cause is examined afterwards, when the model has its own attributes again."""

    def __init__(self, tree: int, error: BaseException | None) -> None:
        self.tree, self.error = tree, error


class Executor:
    """Runs the instances of one system. After an exception, such as Ctrl-C, it must not be used again."""

    def __init__(self, system: CompiledModel, policy: Policy, compile_mode: Compile) -> None:
        self.declined: set[int] = set()
        """The trees whose direct run has failed."""
        self._system = system
        abstract = system.spec.encoding if system.spec else None
        self._run = run = DirectRun(system.encoding, abstract, system.surroundings)
        self._raised: list[BaseException] = []
        """Each failed guard and `ModelError` of the current run, even if the method has caught it."""
        self._dispatcher = Dispatcher(run.cells.state, run, self._raised, Disabled)
        # The dispatcher's callbacks, besides `decline`. Methods that forward would cost a call in each run.
        results, self.prepare = Results(system, policy, run), partial(prepare_call, system, policy, run)
        self.take_effects, self.finish_reading = results.take_effects, results.finish_reading
        self._error: BaseException | None = None
        """The exception of the last declined run."""
        self._compares_all = compile_mode == "check"
        self.linker = None
        # The steps of `mutate` must run in its wrapper.
        if compile_mode != "off" and step_wrapper.get() is None:
            self.linker = Linker(system, run, results, compares_all=self._compares_all)

    def answer(self, batch: DirectBatch, *, is_audit: bool) -> dict[int, float]:
        """Set the results of a batch, and return the seconds of each tree in a sample.

        An audit makes every run in CPython, and uses no cached result.
        """
        compiler = None if is_audit or self.linker is None else self.linker.compiler
        try:
            return self._call_installed(partial(self._dispatcher.answer, self, batch, not is_audit, compiler))
        except _DifferenceError as difference:
            raise self._explain(difference.tree, difference.error) from None

    def limit_joins(self, states: int) -> None:
        """Raise CannotSplit for a resizable list that runs in CPython keep reading: one slot is faster."""
        for slot in self._run.cells.split_slots:
            slot.limit_joins(_FREE_JOINS + states // _STATES_PER_JOIN)

    def _call_installed[T](self, function: Callable[[], T]) -> T:
        """Call a function, while the model's variables are read from the cells."""
        run, layout = self._run, self._system.model.layout
        for cells in run.all_cells:
            cells.add_new_slots()
        try:
            with layout.lock, recording_raised(self._raised):
                result = run.call_installed(function)
        finally:
            if self.linker is not None:
                self.linker.report_new_values()
        for cells in run.all_cells:
            cells.report_new_values()
        layout.check_sharing()
        return result

    def decline(self, tree: int, error: BaseException) -> None:
        """Undo a run that has raised."""
        if isinstance(error, KeyboardInterrupt | CannotSplit):
            raise error
        raise_if_out_of_memory(error)
        run = self._run
        run.clear()
        run.cells.state.discard()
        if run.abstract is not None:
            run.abstract.state.discard()
        self._raised.clear()
        self.declined.add(tree)
        self._error = error

    def report_difference(self, tree: int, is_declined: bool) -> None:
        """Raise an error for a compiled run whose result CPython has not confirmed."""
        # The method may be one that cannot run directly at all. From here on, it has only tracked runs.
        excused = Unsupported if self._compares_all else Unsupported | NeedsTracking
        if is_declined and isinstance(self._error, excused):
            return
        raise _DifferenceError(tree, self._error if is_declined else None)

    def _explain(self, tree: int, error: BaseException | None) -> Exception:
        instance, surroundings = self._system.instances[tree], self._system.surroundings
        # Compiled code has a copy of each constant, which a run in CPython may have changed since.
        self._system.model.layout.check_sharing()
        if surroundings is not None:
            surroundings.check()
            if surroundings.changed:
                return hidden_state_error(instance, "it had a different outcome", surroundings)
        found = "has another result" if error is None else f"raises {error!r}"
        return CompilerBug(
            f"the compiled {instance.label()} is wrong: in CPython, it {found}. "
            f"Until that is fixed, search with {format_option('compile', 'off')}"
        )
