"""Parallel checks of mutants: in forked processes, or on a cluster.

A forked process inherits the `Trial`. A machine of a cluster gets a shard of the tasks with the model's
source files, and builds its own trial.
"""

from collections.abc import Generator, Iterable, Mapping
from dataclasses import dataclass, replace
from importlib import import_module
from typing import Any, Final

from dscheck._engine import resident_bytes
from dscheck.checker.catalogue import load_class
from dscheck.checker.mutation.outcome import Mutant
from dscheck.checker.mutation.trial import Task, Trial
from dscheck.checker.notation.model import Model
from dscheck.common.cluster import Cluster, ClusterError
from dscheck.common.jobs import ProcessPool, Sources, can_fork, temporary_imports
from dscheck.common.resources import default_memory

Results = Generator[Mutant | None]
"""One result for each task, in any order.

It is None if the mutation does not apply, or if the task is limited to some properties and those do not catch
the mutant.
"""

_SHARDS_PER_CORE: Final = 2
"""Each shard searches the original again, so there are few."""


def check_locally(trial: Trial, tasks: Iterable[Task], jobs: int) -> Results:
    """Run the tasks in up to `jobs` processes, which inherit the model and the original's state graph."""
    if jobs == 1 or not can_fork():
        return (trial.check(task, jobs) for task in tasks)
    free = default_memory()
    # Each process gets a share of the free memory, on top of what it inherits.
    memory = None if free is None else free // jobs + (resident_bytes() or 0)

    def check(task: Task) -> Mutant | None:
        return trial.check(task, 1, memory)

    def report_crash(task: Task, status: int | None) -> Mutant | None:
        explanation = f"its process ended with status {status}"
        return Mutant(mutation=trial.patches[task.key].mutation, status="undecided", explanation=explanation)

    return ProcessPool(check, jobs, report_crash).run(tasks)


@dataclass(frozen=True)
class _Shard:
    module: str
    name: str
    sources: Sources | None
    """None for a catalogue model, which every machine has."""
    params: Mapping[str, Any]
    options: Mapping[str, Any]
    tasks: list[Task]


def check_on_cluster(trial: Trial, tasks: Iterable[Task], cluster: Cluster) -> Results:
    cls, listed = type(trial.model), list(tasks)
    sources = None if cls.__module__.startswith("dscheck.") else Sources.read(cls)
    whole = _Shard(cls.__module__, cls.__name__, sources, trial.model.params, trial.options, listed)
    count = min(len(listed), _SHARDS_PER_CORE * max(1, cluster.cores))
    shards = [replace(whole, tasks=listed[start::count]) for start in range(count)]
    for mutants in cluster.map(_check_shard, shards):
        for mutant in mutants:  # its mutation has the paths of the other machine, so take the local one
            yield mutant and replace(mutant, mutation=trial.patches[mutant.mutation.key].mutation)


def _check_shard(shard: _Shard) -> list[Mutant | None]:
    if shard.sources is None:
        return _check_tasks(getattr(import_module(shard.module), shard.name), shard)
    with shard.sources.unpack() as (root, file), temporary_imports(root):
        return _check_tasks(load_class(file, shard.name), shard)


def _check_tasks(cls: type[Model], shard: _Shard) -> list[Mutant | None]:
    trial = Trial(cls(**shard.params), shard.options, workers=1)
    if not trial.original:  # a result is true if the model holds
        raise ClusterError(f"on a machine of the cluster, {trial.original.sentence()}")
    return [trial.check(task, 1) for task in shard.tasks]
