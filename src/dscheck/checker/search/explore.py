"""`explore`: the public function that searches a model.

It starts the attempts of each engine (attempts.py). With `keep_going`, it does so once more after each
violation; see keep_going.py.
"""

from collections.abc import Collection, Iterable, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from os import PathLike
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.notation.model import Model
from dscheck.checker.notation.parameters import resolve_parameters
from dscheck.checker.notation.precision import with_precision
from dscheck.checker.notation.properties import TEMPORAL
from dscheck.checker.notation.views import VIEW
from dscheck.checker.rules import phases
from dscheck.checker.rules.compiler import Compile
from dscheck.checker.rules.direct.policy import Direct
from dscheck.checker.search.attempts import Attempts
from dscheck.checker.search.checkpoint import Checkpoint, open_checkpoint
from dscheck.checker.search.diagnostics.fast_paths.diagnosis import Diagnosis, current_diagnosis
from dscheck.checker.search.interrupts import raise_if_interrupted
from dscheck.checker.search.request import (
    DEFAULT_INTERVAL_SECONDS,
    Audit,
    DeferredModel,
    Engine,
    MergeSteps,
    Request,
    RunOptions,
    Symmetry,
    check_layers,
    collect_names,
    fill_in_defaults,
    model_parameters_first,
    resolve_model,
)
from dscheck.checker.search.result import Result, build_empty_result
from dscheck.common.account import parse_accepted
from dscheck.common.cluster import Cluster, connected
from dscheck.common.interrupts import interruptible
from dscheck.common.limits import Budget, LimitReached, Limits, Progress, enforce_limits
from dscheck.common.phases import Phase
from dscheck.common.resources import collect_garbage_rarely, default_workers, earlier_searches

if TYPE_CHECKING:
    from dscheck.checker.search.worker_pool import WorkerPool

_RESERVED: Final = [
    "depth",
    "states",
    "time",
    "memory",
    "workers",
    "walks",
    "length",
    "seed",
    "audit",
    "deadlock",
    "properties",
    "coverage",
    "engine",
    "layers",
    "progress",
]
"""A keyword that is both one of these options and a parameter of the model is a TypeError.

For any later option, `model_parameters_first` passes such a keyword to the model, so that a new option breaks
no existing call. So never add a name here.
"""


@interruptible
@model_parameters_first(_RESERVED)
def explore(
    model: Model | type[Model] | str,
    *,
    depth: int | None = None,
    states: int | None = None,
    time: float | None = None,
    memory: int | None = None,
    workers: int | None = None,
    walks: int | None = None,
    auto_walks: bool = True,
    length: int = 100,
    seed: int = 0,
    accept_walks: bool = False,
    audit: Audit = "sample",
    deadlock: bool | None = None,
    properties: Collection[str] | None = None,
    keep_going: bool = False,
    coverage: bool = False,
    engine: Engine = "explicit",
    layers: bool | None = None,
    symmetry: Symmetry = "auto",
    merge_steps: MergeSteps = "auto",
    direct: Direct = "auto",
    compile: Compile = "on",
    checkpoint: str | PathLike[str] | None = None,
    checkpoint_interval: float = DEFAULT_INTERVAL_SECONDS,
    disk: str | PathLike[str] | None = None,
    cluster: str | Cluster | None = None,
    accept: str | Iterable[str] = (),
    allow_vacuous: bool = False,
    strict: bool = False,
    profile: bool = False,
    verbose: bool = False,
    all_steps: bool = False,
    hide: Collection[str] = (),
    raise_on_interrupt: bool = False,
    progress: Progress | None = None,
    **params: Any,
) -> Result:
    """Search the reachable states of a model, and check its properties.

    Ctrl-C stops the search and returns an undecided result whose `stop` is "interrupted", unless
    `raise_on_interrupt` is set.

    Args:
        model: a name or class, as in ``explore("raft", nodes=3)``, or an instance: ``explore(Mine())``.
        depth: the maximum number of steps from an initial state.
        states: stop, undecided, after this many distinct states.
        time: stop, undecided, after this many seconds, including the audit, and the set-up of a model that
            is given by name or class.
        memory: stop, undecided, before the process exceeds this many bytes. Default: 80 % of the available.
        workers: threads, or processes on a cluster and for walks that are bound by Python. Default: one per
            core. Results do not depend on it.
        walks: take this many random walks instead of searching exhaustively. To walk for a given `time`,
            pass a number that is out of reach, such as ``10**15``.
        auto_walks: also take random walks while the levels of an explicit search grow, and beyond its
            `depth`. Their violation is the result, unless the search finds one too.
        length: the maximum number of steps of a random walk.
        seed: the random seed of the walks and of the audit's sample.
        accept_walks: make the result true, with the exit code 0, if the walks end without a violation. Its
            verdict stays undecided.
        audit: how many recorded runs of the model's methods to repeat, to detect hidden state.
        deadlock: report a state without an enabled action, unless @ends allows it. Default: only for a
            model that has @ends, or a mutant with breaks="deadlock". A process that can never go on is a
            violation too, unless this is False.
        properties: check only these properties.
        keep_going: after a violation, search again without that property. The result then has a
            counterexample for each violated property in `violations`, and all `verdicts`. The limits apply
            to the searches together.
        coverage: also report action counts, the values of variables, and a trace to each goal.
        engine: "explicit" enumerates states; "symbolic" uses decision diagrams; "auto" runs both in
            parallel and returns the first conclusive verdict.
        layers: whether a symbolic search is breadth-first, which gives depths, or uses saturation.
            Default: breadth-first with `depth`, `states`, `coverage` or a @bound.
        symmetry: symmetry reduction over nodes, whose soundness is verified during the search. "auto"
            uses it, if possible, once there are many states; "on" uses it from the start, or raises.
        merge_steps: whether a step that touches only its own process is merged with the step before it. That
            keeps the verdict, but not the counts or the shortest trace. "auto" does so, if possible, once a
            model with remote calls has many states; "on" does so from the start, or raises.
        direct: whether an explicit search runs methods on each state instead of learning
            their footprints. "auto" does so for the methods whose footprints are rarely reused.
        compile: whether the engine runs those methods itself, which is faster. With "check", Python
            repeats every such run, and not only a sample, to compare the results.
        checkpoint: a folder in which to save progress. The same call in a later process resumes from it.
        checkpoint_interval: seconds between checkpoints. Only a killed process loses the work since then.
        disk: a folder for temporary files, for states that do not fit in `memory`.
        cluster: distribute the search over a Ray cluster: "auto" for this machine's cluster, the
            "host:port" of its head, or "local" for a new one. `memory` then applies to each process.
        accept: the names of the doubts that do not prevent "holds", besides the model's `accepted_doubts`.
        allow_vacuous: accept all doubts.
        strict: report "undecided" instead of "holds" if an audit has tested only a sample.
        profile: print the CPU time of each phase and method with the result, and include it in the JSON.
        verbose: also report the first and last state, every failing guard, and internal statistics.
        all_steps: print a long counterexample without folding its repeated rounds.
        hide: the variables and processes whose changes the printed trace leaves out.
        raise_on_interrupt: on Ctrl-C, save the checkpoint and raise KeyboardInterrupt instead of returning.
            A reached limit still returns a result.
        progress: called periodically with the statistics so far.
        params: the parameters of a model that is given by name or class.

    Returns:
        The verdict, the statistics, and a counterexample if there is one.

    Raises:
        TypeError: `model` is not a model, or a keyword is neither an option nor a parameter.
        ValueError: an option is out of range, or conflicts with another.
        DscheckError: the model is invalid, or the checkpoint, cluster or symmetry cannot be used.
        KeyboardInterrupt: on Ctrl-C, if `raise_on_interrupt` is set.
    """
    source = model if isinstance(model, DeferredModel) else resolve_model(model, params, explore)
    request = Request(
        depth=depth,
        states=states,
        time=time,
        memory=memory,
        walks=walks,
        auto_walks=auto_walks,
        length=length,
        seed=seed,
        accept_walks=accept_walks,
        audit=audit,
        properties=collect_names(properties),
        keep_going=keep_going,
        coverage=coverage,
        engine=engine,
        layers=layers,
        symmetry=symmetry,
        merge_steps=merge_steps,
        direct=direct,
        compile=compile,
        disk=None if disk is None else str(disk),
        cluster=cluster is not None,
        accept=parse_accepted(accept),
        allow_vacuous=allow_vacuous,
        strict=strict,
    )
    request = fill_in_defaults(
        request, source.cls if isinstance(source, DeferredModel) else type(source), deadlock
    )
    options = RunOptions(
        workers=workers,
        checkpoint=checkpoint,
        checkpoint_interval=checkpoint_interval,
        cluster=cluster,
        profile=profile,
        verbose=verbose,
        all_steps=all_steps,
        hide=hide,
        worker_memory=memory,
    )
    earlier_searches.free()
    diagnosis = Diagnosis(is_requested=profile)
    with Phase(phases.OTHER) as whole, current_diagnosis.set(diagnosis):
        result = _set_up_and_search(source, request, options, progress, raise_on_interrupt=raise_on_interrupt)
    earlier_searches.bytes += result.store_bytes
    lost_paths = diagnosis.list_lost(result.seconds, whole.seconds)
    return replace(
        result,
        phases=whole.seconds,
        parallel_phases=whole.parallel_seconds,
        audit_seconds=phases.select_audits(whole.seconds),
        lost_paths=lost_paths,
        diagnosis_failure=diagnosis.failure,
    )


def _set_up_and_search(
    source: Model | DeferredModel,
    request: Request,
    options: RunOptions,
    progress: Progress | None,
    *,
    raise_on_interrupt: bool,
) -> Result:
    setup = _Setup(request)
    try:
        with Phase(phases.SETUP):
            model = setup.run(source) if isinstance(source, DeferredModel) else source
            request = _fit_engine(model, request, has_checkpoint=options.checkpoint is not None)
            # Engines that run at the same time each need their own instance.
            models = [setup.copy(model), setup.copy(model)] if request.engine == "auto" else [model]
    except _SetupLimitError as stopped:
        return replace(stopped.result, shows_profile=options.profile)
    if options.hide:  # a wrong name is refused before the search
        from dscheck.checker.traces.trace import select_variables

        places = (place for place in model.layout.places if place.within is None)
        select_variables(options.hide, list(map(str, (*places, *model.layout.collections))))
    with connected(options.cluster) as machines, collect_garbage_rarely():
        pool = None
        if machines:
            from dscheck.checker.search.worker_pool import WorkerPool

            pool = WorkerPool(machines, options.workers, options.worker_memory)
        search = _Search(options, pool, setup.seconds)
        if request.keep_going:
            return search.keep_going(models, request, progress, raise_on_interrupt=raise_on_interrupt)
        if raise_on_interrupt:
            return raise_if_interrupted(lambda: search.run(models, request, progress))
        return search.run(models, request, progress)


def _fit_engine(model: Model, request: Request, *, has_checkpoint: bool) -> Request:
    """Return the request with an engine that supports the model's @view and temporal formulas."""
    check_layers(type(model), model.layout.declared, request)  # again, with the bounds of nodes
    if model.declared(VIEW):
        from dscheck.checker.search.reduction.view import resolve_engine

        request = resolve_engine(model, request, has_checkpoint=has_checkpoint)
    if model.declared(TEMPORAL):
        from dscheck.checker.search.temporal.formulas import fit_engine_to_formulas

        request = fit_engine_to_formulas(model, request)
    return request


class _SetupLimitError(Exception):
    """A limit was reached in the set-up of a model."""

    def __init__(self, result: Result) -> None:
        self.result = result


class _Setup:
    """Sets up models within the limits of a search, and adds up the time that this takes."""

    def __init__(self, request: Request) -> None:
        self._request = request
        self.seconds = 0.0

    def copy(self, model: Model) -> Model:
        """Return another instance with the same parameters. Raises _SetupLimitError."""
        return self.run(DeferredModel(type(model), model.params))

    def run(self, model: DeferredModel) -> Model:
        """Return the instance. Raises _SetupLimitError."""
        request = self._request
        budget = Budget(Limits(seconds=request.time), self.seconds)
        try:
            with enforce_limits(budget.seconds_left, request.memory), collect_garbage_rarely():
                return model.set_up()
        except LimitReached as reached:
            params = resolve_parameters(model.cls, model.params)
            result = build_empty_result(model.cls, params, request, reached.limit, budget.elapsed(), "")
            raise _SetupLimitError(replace(result, stopped_in_setup=True)) from None
        finally:
            self.seconds = budget.elapsed()


class _Search:
    """Runs a request on this machine's threads, or on the `pool` of a cluster."""

    def __init__(self, options: RunOptions, pool: WorkerPool | None, spent_seconds: float) -> None:
        """`spent_seconds` is the part of the time limit that the set-up and earlier searches have used."""
        self._options, self._pool, self._spent_seconds = options, pool, spent_seconds
        # On a cluster, `workers` counts the pool's processes, not this machine's threads.
        self._threads = options.workers if options.workers and pool is None else default_workers()

    def run(self, models: Sequence[Model], request: Request, progress: Progress | None) -> Result:
        """`models` has an instance of the model for each engine."""
        if request.engine == "auto":
            from dscheck.checker.search.race import race

            result = race(models, request, self._start_budget(request), self._run_engine, progress)
        else:
            result = self._run_engine(models[0], request, progress)
        options = self._options
        if result.finding is not None:
            from dscheck.checker.search.invocation import build_invocation

            invocation = build_invocation(models[0], result.request, result.engine)
            result = replace(result, invocation=invocation, folds_rounds=not options.all_steps)
        if options.hide and result.trace is not None:
            result = replace(result, trace=result.trace.hide(options.hide))
        return replace(result, shows_profile=options.profile, shows_states=options.verbose)

    def keep_going(
        self,
        models: Sequence[Model],
        request: Request,
        progress: Progress | None,
        *,
        raise_on_interrupt: bool,
    ) -> Result:
        """As `run`, but search again after each violation."""
        from dscheck.checker.search.keep_going import KeepGoing

        budget = self._start_budget(request)

        def search(request: Request, earlier: Sequence[Result], progress: Progress | None) -> Result:
            if not earlier:
                return self.run(models, request, progress)
            options, first, spent = self._options, earlier[0], budget.elapsed()
            if options.checkpoint is not None:
                options = replace(options, checkpoint=Path(options.checkpoint, f"search-{len(earlier) + 1}"))
            result = _Search(options, self._pool, spent).run(models, request, progress)
            # `dscheck resume` needs the outer folder.
            return replace(result, seconds=max(result.seconds - spent, 0.0), checkpoint=first.checkpoint)

        return KeepGoing(models[0], request, budget, search).run(
            progress, raise_on_interrupt=raise_on_interrupt
        )

    def _start_budget(self, request: Request) -> Budget:
        return Budget(Limits(seconds=request.time, memory=request.memory), self._spent_seconds)

    def _run_engine(self, model: Model, request: Request, progress: Progress | None) -> Result:
        with self._open_checkpoint(model, request) as checkpoint:
            model = with_precision(model, checkpoint.precision) if checkpoint else model
            attempts = Attempts(self._start_budget(request), self._threads, progress, checkpoint, self._pool)
            return attempts.decide(model, request)

    def _open_checkpoint(self, model: Model, request: Request) -> AbstractContextManager[Checkpoint | None]:
        if self._options.checkpoint is None:
            return nullcontext()
        return open_checkpoint(
            Path(self._options.checkpoint), self._options.checkpoint_interval, model, request
        )
