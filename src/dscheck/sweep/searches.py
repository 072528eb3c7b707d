"""The entry point of a sweep: lists its searches, and runs them in parallel.

One model with the values 2 and 3 for `nodes`, and 0 and 1 for `crashes`, gives four sweep cells. With
mutants, each of them gets four more. The table rows are yielded as they become known.
"""

import sys
from collections.abc import Iterator, Mapping
from contextlib import closing
from dataclasses import dataclass
from decimal import Decimal
from itertools import product
from pathlib import Path
from typing import Annotated, Any

from dscheck.checker.catalogue import model_class
from dscheck.checker.notation.model import Model
from dscheck.common.cluster import connected
from dscheck.common.jobs import Sources, ThreadPool
from dscheck.common.option_names import qualify_flag
from dscheck.common.options import Option
from dscheck.common.resources import default_workers
from dscheck.common.shared_options import (
    ACCEPT,
    ALLOW_VACUOUS,
    CLUSTER,
    DEPTH,
    INTO,
    MEMORY,
    STRICT,
    TIME,
    WORKERS,
)
from dscheck.common.text import Line
from dscheck.sweep.cache import load_or_run
from dscheck.sweep.runner import ClusterRunner, Job, LocalRunner
from dscheck.sweep.table import SweepCell, SweepTable


@dataclass(frozen=True, kw_only=True)
class SweepRequest:
    """The options of a sweep. The limits apply to each search."""

    mutants: Annotated[bool, Option("Checks", "flag", "Also check every mutant of each model.")] = False
    accept: Annotated[tuple[str, ...], ACCEPT] = ()
    allow_vacuous: Annotated[bool, ALLOW_VACUOUS] = False
    strict: Annotated[bool, STRICT] = False
    depth: Annotated[int | None, DEPTH] = None
    time: Annotated[float | None, TIME] = None
    memory: Annotated[int | None, MEMORY] = None
    workers: Annotated[int | None, WORKERS] = None
    cluster: Annotated[str | None, CLUSTER] = None
    into: Annotated[
        Path | None,
        INTO.adapt("A later sweep skips a search whose inputs are unchanged."),
    ] = None


def build_cells(
    reference: str, model: type[Model], value_lists: Mapping[str, list[Any]], with_mutants: bool
) -> Iterator[SweepCell]:
    """Yield a cell for the model, and perhaps each mutant, with each combination of its parameters' values.

    `reference` is the model's name or path, as typed.
    """
    applicable = {name: values for name, values in value_lists.items() if name in model.parameters()}
    variants = [model, *model.mutants] if with_mutants else [model]
    for variant, values in product(variants, product(*applicable.values())):
        yield SweepCell(reference, model, variant, dict(zip(applicable, values, strict=True)))


def run_searches(table: SweepTable, request: SweepRequest) -> Iterator[Line]:
    if request.into is not None:
        request.into.mkdir(parents=True, exist_ok=True)
    models = {cell.reference: cell.model for cell in table.cells}
    sources = {reference: _read_sources(reference, model) for reference, model in models.items()}
    with connected(request.cluster) as cluster:
        cores = cluster.cores if cluster else default_workers()
        workers = min(request.workers or cores, len(table.cells))
        runner = ClusterRunner(cluster) if cluster else LocalRunner(workers)

        def search(index: int) -> tuple[int, dict[str, Any], bool]:
            cell = table.cells[index]
            job = Job([*cell.arguments, *_list_flags(request, cell)], sources[cell.reference])
            file = None if request.into is None else request.into / f"{cell.name}-{job.digest}.json"
            result, is_reused = load_or_run(job, runner, file)
            return index, result, is_reused

        yield table.format_heading()
        pool = ThreadPool(search, workers, cancel=runner.close)
        # A row is printed only after all rows above it. `len(table.results)` is the index of the next one.
        waiting = {}
        with closing(pool.run(range(len(table.cells)))) as finished:
            for index, result, is_reused in finished:
                waiting[index] = (result, is_reused)
                while len(table.results) in waiting:
                    next_result, is_next_reused = waiting.pop(len(table.results))
                    yield table.add(next_result, is_reused=is_next_reused)


def _read_sources(reference: str, model: type[Model]) -> Sources:
    """Loading a second model from one file imports it again, which unloads the module of the first."""
    is_loaded = getattr(sys.modules.get(model.__module__), model.__name__, None) is model
    return Sources.read(model if is_loaded else model_class(reference))


def _list_flags(request: SweepRequest, cell: SweepCell) -> list[str]:
    """Return the flags of `explore`.

    The name of a stored result has a hash of them, so their spelling and order must not change.
    """
    limits = {"depth": request.depth, "time": request.time, "memory": request.memory}
    # Decimal avoids exponents such as 1e-05, which `--time` does not accept.
    flags = [f"--{name}={Decimal(str(value)):f}" for name, value in limits.items() if value is not None]
    flags += (f"{qualify_flag('--accept')}={name}" for name in request.accept)
    # A mutant that no property catches must fail the sweep, so no doubt may leave it undecided.
    if request.allow_vacuous or cell.is_mutant:
        flags.append(qualify_flag("--allow-vacuous"))
    if request.strict and not cell.is_mutant:
        flags.append(qualify_flag("--strict"))
    return flags
