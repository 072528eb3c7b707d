"""`explore`: the public function that searches a model."""

from __future__ import annotations

from collections.abc import Callable, Collection
from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from functools import partial
from os import PathLike
from pathlib import Path
from typing import Any, Final

from dscheck._compat import aliases
from dscheck.checker.notation.model import Model
from dscheck.checker.rules.direct.policy import Direct
from dscheck.checker.search.checkpoint import (
    DEFAULT_INTERVAL_SECONDS,
    Checkpoint,
    open_checkpoint,
)
from dscheck.checker.search.exploration import Exploration, Progress
from dscheck.checker.search.interrupts import raise_if_interrupted
from dscheck.checker.search.omissions import find_failed, omit_properties
from dscheck.checker.search.race import race
from dscheck.checker.search.reduction.view import resolve_engine
from dscheck.checker.search.request import (
    Audit,
    Engine,
    Request,
    Symmetry,
    model_parameters_first,
    resolve_model,
)
from dscheck.checker.search.result import Result
from dscheck.checker.search.temporal.formulas import fit_engine_to_formulas
from dscheck.checker.search.worker_pool import WorkerPool
from dscheck.common.account import check_strictness
from dscheck.common.cluster import Cluster, connected
from dscheck.common.garbage import collect_garbage_rarely
from dscheck.common.interrupts import interruptible
from dscheck.common.limits import Budget, Limits
from dscheck.common.resources import default_memory, default_workers

_RESERVED: Final = (
    *("depth", "states", "time", "memory", "workers", "walks", "length", "seed", "audit", "deadlock"),
    *("properties", "coverage", "engine", "layers", "progress"),
)
"""The original options. Never add one: that would break models with a parameter of its name."""


@interruptible
@model_parameters_first(_RESERVED)
@aliases.keywords({"every": "checkpoint_interval"})
def explore(
    model: Model | type[Model] | str,
    *,
    depth: int | None = None,
    states: int | None = None,
    time: float | None = None,
    memory: int | None = None,
    workers: int | None = None,
    walks: int | None = None,
    length: int = 100,
    seed: int = 0,
    audit: Audit = "sample",
    deadlock: bool | None = None,
    properties: Collection[str] | None = None,
    coverage: bool = False,
    engine: Engine = "explicit",
    layers: bool | None = None,
    symmetry: Symmetry = "auto",
    direct: Direct = "auto",
    checkpoint: str | PathLike[str] | None = None,
    checkpoint_interval: float = DEFAULT_INTERVAL_SECONDS,
    disk: str | PathLike[str] | None = None,
    cluster: str | Cluster | None = None,
    allow_vacuous: bool = False,
    strict: bool = False,
    profile: bool = False,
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
        time: stop, undecided, after this many seconds, including the audit.
        memory: stop, undecided, before the process exceeds this many bytes. Default: 80 % of the available.
        workers: threads, or processes on a cluster. Default: one per core. Results do not depend on it.
        walks: take this many random walks instead of searching exhaustively.
        length: the maximum number of steps of a random walk.
        seed: the random seed of the walks and of the audit's sample.
        audit: how many recorded runs of the model's methods to repeat, to detect hidden state.
        deadlock: report a state without an enabled action, unless @ends allows it. Default: only for a
            model that has @ends, or a mutant with breaks="deadlock".
        properties: check only these properties.
        coverage: also report action counts, the values of variables, and a trace to each goal.
        engine: "explicit" enumerates states; "symbolic" uses decision diagrams; "auto" runs both in
            parallel and returns the first conclusive verdict.
        layers: whether a symbolic search is breadth-first, which gives depths, or uses saturation.
            Default: breadth-first with `depth`, `states`, `coverage` or a @bound.
        symmetry: symmetry reduction over nodes, whose soundness is verified during the search. "auto"
            uses it, if possible, once there are many states; "on" uses it from the start, or raises.
        direct: whether an exhaustive explicit search runs methods on each state instead of learning
            their footprints. "auto" does so for the methods whose footprints are rarely reused.
        checkpoint: a folder in which to save progress. The same call in a later process resumes from it.
        checkpoint_interval: seconds between checkpoints. Only a killed process loses the work since then.
        disk: a folder for temporary files, for states that do not fit in `memory`.
        cluster: distribute the search over a Ray cluster: "auto" for this machine's cluster, the
            "host:port" of its head, or "local" for a new one. `memory` then applies to each process.
        allow_vacuous: report "holds" even if a @bound kept a property from being tested.
        strict: report "undecided" instead of "holds" after any warning, or if a property was left out.
        profile: print the time of each method with the result, and include it in the JSON.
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
    check_strictness(strict=strict, allow_vacuous=allow_vacuous)
    model = resolve_model(model, params, explore)
    request = Request(
        depth=depth,
        states=states,
        time=time,
        memory=default_memory() if memory is None else memory,
        walks=walks,
        length=length,
        seed=seed,
        audit=audit,
        deadlock=_checks_deadlock_by_default(model) if deadlock is None else deadlock,
        properties=None if properties is None else tuple(properties),
        coverage=coverage,
        engine=engine,
        layers=layers,
        symmetry=symmetry,
        direct=direct,
        disk=None if disk is None else str(disk),
        cluster=cluster is not None,
        allow_vacuous=allow_vacuous,
        strict=strict,
    )
    request = resolve_engine(model, request, has_checkpoint=checkpoint is not None)
    request = fit_engine_to_formulas(model, request)
    opener = None if checkpoint is None else partial(open_checkpoint, Path(checkpoint), checkpoint_interval)
    with connected(cluster) as machines, collect_garbage_rarely():
        pool, threads = (WorkerPool(machines, workers, memory), None) if machines else (None, workers)
        run = partial(_explore, workers=threads or default_workers(), checkpoint_opener=opener, pool=pool)
        search = partial(race, explore=run) if request.engine == "auto" else run
        start = partial(search, model, request, progress=progress)
        result = raise_if_interrupted(start) if raise_on_interrupt else start()
    return replace(result.with_warnings_accounted(strict=strict), shows_profile=profile)


def _checks_deadlock_by_default(model: Model) -> bool:
    return bool(model.declared("ends")) or model.breaks == "deadlock"


def _explore(
    model: Model,
    request: Request,
    progress: Progress | None,
    *,
    workers: int,
    checkpoint_opener: Callable[[Model, Request], AbstractContextManager[Checkpoint]] | None,
    pool: WorkerPool | None,
) -> Result:
    """Search with one engine. If an advisory property fails, search again without it.

    A model that applies `is` to values is searched again without direct runs.
    """
    with checkpoint_opener(model, request) if checkpoint_opener else nullcontext() as checkpoint:
        model = checkpoint.model if checkpoint else model
        failed = checkpoint.failed_properties if checkpoint else []
        budget = Budget(Limits(seconds=request.time, memory=request.memory))
        while True:
            current = omit_properties(model, request, failed)
            exploration = Exploration(model, current, budget, workers, checkpoint, pool)
            result = exploration.run(progress)
            if exploration.needs_tracked_runs:
                request = replace(request, direct="off")
            elif (name := find_failed(model, request, result.finding)) is not None:
                failed = [*failed, name]
            else:
                return result
            if checkpoint is not None:
                checkpoint.restart_without(failed)
