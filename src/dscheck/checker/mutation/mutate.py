"""`mutate`: checks the original and then every mutant of a model, and builds the report."""

from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import closing
from dataclasses import dataclass, replace
from os import PathLike
from time import monotonic
from typing import Annotated, Any

from dscheck.checker.mutation.outcome import Mutant, Mutation
from dscheck.checker.mutation.parallel import Results, check_locally, check_on_cluster
from dscheck.checker.mutation.report import MutationReport
from dscheck.checker.mutation.trial import Task, Trial
from dscheck.checker.notation.model import Model
from dscheck.checker.search.request import (
    Audit,
    Engine,
    Symmetry,
    build_request,
    collect_names,
    model_parameters_first,
    resolve_model,
)
from dscheck.common.account import Omission, check_strictness, parse_accepted
from dscheck.common.cluster import Cluster, connected
from dscheck.common.formatting import plural
from dscheck.common.interrupts import interruptible
from dscheck.common.jobs import require_importable
from dscheck.common.limits import Progress
from dscheck.common.options import require_positive
from dscheck.common.resources import default_workers
from dscheck.common.shared_options import (
    ACCEPT,
    ALLOW_VACUOUS,
    AUDIT,
    CLUSTER,
    DEADLOCK,
    DEPTH,
    DISK,
    ENGINE,
    LAYERS,
    MEMORY,
    PROPERTIES,
    STATES,
    STRICT,
    SYMMETRY,
    TIME,
    WORKERS,
)


@dataclass(frozen=True, kw_only=True)
class MutationRequest:
    """The options of `mutate`."""

    properties: Annotated[tuple[str, ...] | None, PROPERTIES] = None
    deadlock: Annotated[bool | None, DEADLOCK] = None
    audit: Annotated[Audit, AUDIT] = "sample"
    accept: Annotated[tuple[str, ...], ACCEPT] = ()
    allow_vacuous: Annotated[bool, ALLOW_VACUOUS] = False
    strict: Annotated[bool, STRICT] = False
    engine: Annotated[Engine, ENGINE] = "explicit"
    layers: Annotated[bool | None, LAYERS] = None
    symmetry: Annotated[Symmetry, SYMMETRY] = "off"
    depth: Annotated[int | None, DEPTH] = None
    states: Annotated[
        int | None,
        STATES.adapt(
            "This limits each search.", default_text="10 times the states of the unchanged model, plus 1,000"
        ),
    ] = None
    time: Annotated[float | None, TIME] = None
    memory: Annotated[int | None, MEMORY] = None
    disk: Annotated[str | PathLike[str] | None, DISK] = None
    workers: Annotated[int | None, WORKERS] = None
    cluster: Annotated[str | Cluster | None, CLUSTER] = None

    def __post_init__(self) -> None:
        check_strictness(strict=self.strict, allow_vacuous=self.allow_vacuous)
        require_positive(self, "workers")

    @property
    def search_options(self) -> dict[str, Any]:
        return {
            name: value for name, value in vars(self).items() if name not in ("strict", "workers", "cluster")
        }


@interruptible
@model_parameters_first(())
def mutate(
    model: Model | type[Model] | str,
    *,
    depth: int | None = None,
    states: int | None = None,
    time: float | None = None,
    memory: int | None = None,
    workers: int | None = None,
    audit: Audit = "sample",
    deadlock: bool | None = None,
    properties: Collection[str] | None = None,
    engine: Engine = "explicit",
    layers: bool | None = None,
    symmetry: Symmetry = "off",
    disk: str | PathLike[str] | None = None,
    cluster: str | Cluster | None = None,
    accept: str | Iterable[str] = (),
    allow_vacuous: bool = False,
    strict: bool = False,
    select: Callable[[Mutation], bool] | None = None,
    raise_on_interrupt: bool = False,
    progress: Progress | None = None,
    **params: Any,
) -> MutationReport:
    """Put small bugs into the steps of a model, one at a time, and report those that no property catches.

    The model must hold first. No file is changed. The arguments that are not listed here are as for
    `explore`, and apply to each search. Ctrl-C returns the results so far, unless `raise_on_interrupt`.

    Args:
        model: a name or class, as in ``mutate("lease_lock", leases=3)``, or an instance.
        states: the state limit of each search. Default for a mutant: 10 times the original's, plus 1,000.
        time: the time limit of each search. Default for a mutant: 100 times the original's, at least 120 s.
        workers: the number of mutants that are checked at once. Default: one per core.
        audit: applies only to the original.
        engine: a mutant that no property catches is compared with the original, to see whether it behaves
            differently. With "explicit", their runs are compared; otherwise only their numbers of states.
        symmetry: that comparison of runs also needs a search without symmetry reduction.
        cluster: check the mutants on a Ray cluster; the model must be defined in a file of its own.
        strict: applies only to the original, and to comments that accept no mutant.
        select: check only the mutations for which this returns True.
        progress: called with the counters of the original's search; then, after each mutant, with `mutants`,
            `checked`, `survived` and `seconds`.
        params: the parameters of a model that is given by name or class.

    Returns:
        A report with the status of each mutant. It is true if every mutant that survives or is undecided has
        a comment that gives a reason.

    Raises:
        TypeError: `model` is not a model, or a keyword is neither an option nor a parameter.
        ValueError: an option is out of range, or conflicts with another.
        DscheckError: the model is invalid or has no source, or the cluster cannot be used.
        KeyboardInterrupt: on Ctrl-C, if `raise_on_interrupt` is set.
    """
    request = MutationRequest(
        properties=collect_names(properties),
        deadlock=deadlock,
        audit=audit,
        accept=parse_accepted(accept),
        allow_vacuous=allow_vacuous,
        strict=strict,
        engine=engine,
        layers=layers,
        symmetry=symmetry,
        depth=depth,
        states=states,
        time=time,
        memory=memory,
        disk=disk,
        workers=workers,
        cluster=cluster,
    )
    start = monotonic()
    instance = resolve_model(model, params, mutate)
    options = request.search_options
    build_request(type(instance), options)  # refuses conflicting options before a cluster starts
    if cluster is not None:
        require_importable(type(instance))
    with connected(cluster) as machines:
        trial = Trial(
            instance,
            options,
            strict=strict,
            workers=workers,
            progress=progress,
            raise_on_interrupt=raise_on_interrupt,
        )
        # A result is true only if the model holds. If the original does not, mutants would show nothing.
        original = trial.original
        if not original:
            return MutationReport(original=original, seconds=monotonic() - start)

        def check(tasks: Iterable[Task]) -> Results:
            if machines is not None:
                return check_on_cluster(trial, tasks, machines)
            return check_locally(trial, tasks, workers or default_workers())

        campaign = _Campaign(trial, check, select, progress, start)
        try:
            campaign.run()
        except KeyboardInterrupt:
            if raise_on_interrupt:
                raise
    return campaign.build_report()


class _Campaign:
    def __init__(
        self,
        trial: Trial,
        check: Callable[[Iterable[Task]], Results],
        select: Callable[[Mutation], bool] | None,
        progress: Progress | None,
        start: float,
    ) -> None:
        self._trial, self._check, self._progress, self._start = trial, check, progress, start
        self._is_selection = select is not None
        self._keys = [key for key, patch in trial.patches.items() if select is None or select(patch.mutation)]
        self._mutants: dict[str, Mutant] = {}
        self._checked = self._survived = 0
        self._idle: tuple[str, ...] | None = None
        """The properties that catch no mutant; None until all mutants are checked."""

    def run(self) -> None:
        with closing(self._check(map(Task, self._keys))) as results:
            for mutant in results:
                self._checked += 1
                if mutant is not None:  # otherwise the mutation made no sense for the values at run time
                    self._mutants[mutant.mutation.key] = mutant
                    self._survived += mutant.status == "survived" and not mutant.is_accepted
                self._report_progress()
        # A property that catches none of the selected mutants might catch another one.
        if not self._is_selection:
            self._idle = self._find_idle_properties()

    def _report_progress(self) -> None:
        if self._progress is not None:
            counts = {"mutants": len(self._keys), "checked": self._checked, "survived": self._survived}
            self._progress({**counts, "seconds": monotonic() - self._start})

    def _find_idle_properties(self) -> tuple[str, ...]:
        """Return the properties that catch no mutant.

        A search stops at the first failing property, which may hide others. So the caught mutants are
        searched again with only the properties that have caught nothing yet.

        Suppose that a mutant violates A, B and C, and that A caught it. The first round searches it with B
        and C, and finds B. The second searches it with C. A mutant that is not caught in a round satisfies
        all remaining properties, so the later rounds leave it out.
        """
        report = self.build_report()
        idle = [name for name, count in report.catches.items() if not count]
        caught = [mutant.mutation.key for mutant in report.mutants if mutant.status == "caught"]
        while idle and caught:
            tasks = (Task(key, tuple(idle)) for key in caught if idle)  # lazy: `idle` shrinks meanwhile
            with closing(self._check(tasks)) as results:
                caught = []
                for mutant in results:
                    if mutant is not None and mutant.status == "caught":
                        idle[:] = [name for name in idle if name != mutant.caught_by]
                        caught.append(mutant.mutation.key)
                    self._report_progress()
        return tuple(idle)

    def build_report(self) -> MutationReport:
        mutations = self._trial.mutations
        skipped = len(self._trial.patches) - len(self._keys)
        omission = Omission(plural(skipped, "mutant"), skipped, "not selected", ignored=True)
        unselected = [omission] if skipped else []
        # Code that cannot be mutated is no part of a selection of mutants.
        unmutated = [replace(one, may_hide_violation=False, ignored=True) for one in mutations.left_out]
        report = MutationReport(
            original=self._trial.original,
            mutants=tuple(self._mutants[key] for key in self._keys if key in self._mutants),
            unchecked=len(self._keys) - self._checked,
            idle_properties=self._idle,
            left_out=(*(unmutated if self._is_selection else mutations.left_out), *unselected),
            max_states=self._trial.max_states,
            seconds=monotonic() - self._start,
            sources={name: file.text for name, file in mutations.files.items()},
        )
        # A comment can be called unused only if all mutants were checked.
        is_whole = not (skipped or report.unchecked)
        return replace(report, stale_comments=tuple(self._find_stale_comments()) if is_whole else ())

    def _find_stale_comments(self) -> Iterator[tuple[str, int]]:
        accepted = (mutant.mutation for mutant in self._mutants.values() if mutant.is_accepted)
        used = {(mutation.file, mutation.comment_line) for mutation in accepted}
        for name, file in self._trial.mutations.files.items():
            yield from ((name, line) for line in file.reasons if (name, line) not in used)
