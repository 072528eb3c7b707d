"""The out-of-core check: split a file into partitions by key, check each, and merge the results.

With `--disk DIR`, a history of 1,000 keys may become 4 partitions of about 250 keys, of which one at a time
is in memory. It is violated if any partition is, and holds if all do. The report shows the first violation,
and sums the counts of all partitions.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path
from tempfile import TemporaryDirectory, gettempdir
from time import perf_counter
from typing import Final

from dscheck.common.account import Account, Exercise, Omission
from dscheck.common.cluster import Cluster, connected
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import plural
from dscheck.common.limits import Budget, Limits, enforce_limits
from dscheck.common.option_names import current_formatter
from dscheck.common.resources import default_memory_to_check
from dscheck.common.verdict import Verdict
from dscheck.consistency.activity.rules import Activity
from dscheck.consistency.definitions import databases, replication_levels
from dscheck.consistency.doubts.clock_resolution import Resolution
from dscheck.consistency.doubts.vacuity import build_account
from dscheck.consistency.level_result import (
    ABORT_EXCEPTIONS,
    INTERRUPT_REASON,
    LevelResult,
    describe_abort,
    with_remark,
)
from dscheck.consistency.levels import resolve
from dscheck.consistency.linearizability.falsifiability import NO_OBSERVATION
from dscheck.consistency.out_of_core.plan import IN_MEMORY_FIX, LEVEL, PartitionPlan
from dscheck.consistency.out_of_core.worker import PartitionResult, PartitionTask, check_partition
from dscheck.consistency.reasons import reword
from dscheck.consistency.request import Request
from dscheck.consistency.verification import Verification, build_unread
from dscheck.histories.errors import HistoryError, WrongOption
from dscheck.histories.history import History
from dscheck.histories.partitioning import PartitionedHistory

_DEFAULT_MEMORY_BYTES: Final = 2 << 30
"""The memory for which partitions are sized if there is no limit."""


def verify_out_of_core(
    paths: Sequence[Path], request: Request, on_read: Callable[[History], None]
) -> Verification:
    """Check the history in these files. `on_read` is called with the sample, once the files are read.

    The partitions are stored in a temporary folder, within `request.disk` if that is given.
    """
    start, memory = perf_counter(), request.memory
    if not paths:
        raise DscheckError(
            "only a file can be checked out of core: pass its path, or leave out disk and cluster"
        )
    if others := [name for name in request.consistency if resolve(name)[0] != LEVEL]:
        fix = f"request {LEVEL}, which can be checked per key, or {IN_MEMORY_FIX}"
        raise WrongOption(f"{others[0]} cannot be checked in partitions", fix=fix)
    aggregator = None
    max_bytes = default_memory_to_check() if memory is None else memory
    partition_memory = memory or min(max_bytes or _DEFAULT_MEMORY_BYTES, _DEFAULT_MEMORY_BYTES)
    try:
        with (
            connected(request.cluster) as machines,
            _temporary_directory(Path(request.disk or gettempdir())) as folder,
            enforce_limits(request.time, max_bytes) as budget,
        ):
            partitioned = PartitionedHistory(paths, folder, **request.reader_options)
            on_read(partitioned.sample)
            aggregator = _Aggregator(partitioned, PartitionPlan.from_sample(partitioned, request))
            # On a cluster, a task has only the user's limit, since the default is that of the local host.
            aggregator.check_all(
                machines or Cluster(1), budget, partition_memory, memory if machines else max_bytes
            )
    except ABORT_EXCEPTIONS as error:
        if aggregator is None:
            return build_unread(paths, describe_abort(error), [LEVEL])
        aggregator.abort_reason = describe_abort(error)
    return aggregator.build_verification(perf_counter() - start)


def choose_partition_sizes(memory: int | None) -> tuple[int, int]:
    """Return the target size of a partition in bytes, which leaves room for a search, and the maximum."""
    return max((memory or _DEFAULT_MEMORY_BYTES) // 4, 1), memory or _DEFAULT_MEMORY_BYTES


def _sum_accounts(accounts: Sequence[Account]) -> Account:
    """The omissions "2 calls of qsize" and "3 calls of qsize" become "5 calls of qsize"."""
    counts, may_hide_violation = Counter[Omission](), set[Omission]()
    remedies: dict[Omission, str] = {}
    for omission in (omission for account in accounts for omission in account.left_out):
        # With a count of 1 and without the flag and the remedy, omissions of the same kind are equal.
        single = replace(omission.with_count(1), may_hide_violation=False, remedy="")
        remedies.setdefault(single, omission.remedy)
        counts[single] += omission.count
        if omission.may_hide_violation:
            may_hide_violation.add(single)
    return Account(
        guesses=tuple(dict.fromkeys(guess for account in accounts for guess in account.guesses)),
        assumptions=tuple(dict.fromkeys(text for account in accounts for text in account.assumptions)),
        untested=tuple(dict.fromkeys(doubt for account in accounts for doubt in account.untested)),
        left_out=tuple(
            replace(
                single.with_count(count),
                may_hide_violation=single in may_hide_violation,
                remedy=remedies[single],
            )
            for single, count in counts.items()
        ),
    )


@contextmanager
def _temporary_directory(parent: Path) -> Iterator[Path]:
    try:
        parent.mkdir(parents=True, exist_ok=True)
        with TemporaryDirectory(prefix="dscheck-", dir=parent) as folder:
            yield Path(folder)
    except OSError as error:
        problem = f"cannot store partitions there: {error.strerror or error}"
        raise HistoryError(
            problem, file=parent, fix="set {disk=} to a writable directory with enough space"
        ) from error


@dataclass(slots=True)
class _Aggregator:
    partitioned: PartitionedHistory
    plan: PartitionPlan
    results: list[PartitionResult] = field(default_factory=list)
    first_violation: PartitionResult | None = None
    """The first result with a witness. Those in `results` have theirs removed, to save memory."""
    abort_reason: str = "some partitions returned no result"
    """Why some partitions were not checked; empty if all were."""

    def check_all(
        self, cluster: Cluster, budget: Budget, partition_memory: int, task_memory: int | None
    ) -> None:
        """Check all partitions. They are sized for `partition_memory`, and a check may use `task_memory`."""
        submitted = 0

        def generate_tasks() -> Iterator[PartitionTask]:
            nonlocal submitted
            for partition in self.partitioned.partitions(
                *choose_partition_sizes(partition_memory), *self.plan.list_cut_functions()
            ):
                submitted += 1
                yield PartitionTask(
                    self.plan,
                    # the files of the partitions lack the details that `Recorder.watch` records of calls
                    self.partitioned.with_watched_calls(partition),
                    Limits(seconds=budget.seconds_left, memory=task_memory),
                    current_formatter(),
                )

        # The workers may lack the class of a user's specification.
        cluster.ship_class(type(self.plan.specification))
        for result in cluster.map(check_partition, pending := generate_tasks()):
            self.first_violation = self.first_violation or (result if result.witness else None)
            self.results.append(result._replace(witness=None))
            if budget.exhausted_reason or result.level_result.interrupted:
                self.abort_reason = budget.exhausted_reason or INTERRUPT_REASON
                return
        if next(pending, None) is None and submitted == len(self.results):
            self.abort_reason = ""

    def build_verification(self, seconds: float) -> Verification:
        """Merge the results. The history shown is the first violated partition, or else the sample."""
        result = replace(self._merge_results(), seconds=seconds)
        # A clock that is too coarse to order any operations makes a pass doubtful.
        if self.plan.decisions.needs_order:
            result = sum((partition.resolution for partition in self.results), Resolution()).qualify(result)
        results = (result, *self._report_availability())
        witness = self.first_violation.witness if self.first_violation else None
        decisions = self.plan.decisions
        excerpt = self.plan.restore(witness)[0] if witness else self.partitioned.sample
        history = decisions.apply_to(excerpt).recorded
        return Verification(
            history=history,
            omitted_operations=self.partitioned.operations - len(history),
            datatype=self.plan.specification.name,
            requested_levels=tuple(checked.level for checked in results),
            level_results=results,
            strongest_satisfied=tuple(
                checked.level
                for checked in results
                if checked.verdict is Verdict.HOLDS and not checked.vacuous
            ),
            weakest_violated=(LEVEL,) if result.verdict is Verdict.VIOLATED else (),
            seconds=seconds,
            remarks=tuple(filter(None, map(databases.get_remark, decisions.levels))),
            account=self._merge_accounts() + decisions.account,
        )

    def _report_availability(self) -> Iterator[LevelResult]:
        """This needs no check: the plan has refused the history unless the sample satisfies the level."""
        if replication_levels.AVAILABLE in self.plan.decisions.levels:
            covered = plural(self.partitioned.operations, "operation")
            algorithm = "counting of successful operations"
            yield LevelResult(
                level=replication_levels.AVAILABLE,
                verdict=Verdict.HOLDS,
                covered=covered,
                algorithm=algorithm,
            )

    def _merge_accounts(self) -> Account:
        """A partition may test nothing although the history does, so doubts come from the sum of all."""
        sample_account = build_account(self.partitioned.sample, self.plan.decisions)
        activity = sum((result.activity for result in self.results), Activity())
        untested = activity.list_doubts(self.plan.decisions)
        outcomes = self._count_outcomes()
        return replace(
            sample_account,
            exercised=(Exercise("operation", outcomes.total(), dict(outcomes)),),
            untested=(*self.partitioned.sample.account.untested, *untested),
        )

    def _count_outcomes(self) -> Counter[str]:
        outcomes = Counter[str]()
        for result in self.results:
            outcomes.update(result.outcomes)
        return outcomes

    def _merge_results(self) -> LevelResult:
        results, reasons = [result.level_result for result in self.results], self._list_undecided_reasons()
        keys, violated = self._count_keys()
        outcomes = self._count_outcomes()
        operations = plural(outcomes.total() - outcomes["failed"], "operation")
        covered = f"{plural(keys, 'key')}, {operations} in {plural(len(results), 'partition')}"
        violations = f"{violated:,} keys have violations" if violated > 1 else ""
        vacuous = not reasons and all(result.vacuous for result in results)
        others = (result.untested_reason for result in results if result.untested_reason != NO_OBSERVATION)
        untested_reason = next(others, NO_OBSERVATION) if vacuous else ""
        algorithm = "none"
        if results:
            algorithm = f"partitioned by key (Herlihy and Wing 1990); first partition: {results[0].algorithm}"
        questioned = None if self.first_violation else next((one for one in results if one.question), None)
        verdict = Verdict.UNDECIDED if reasons else Verdict.HOLDS
        merged = LevelResult(
            level=LEVEL,
            verdict=Verdict.VIOLATED if self.first_violation else verdict,
            covered=covered,
            algorithm=algorithm,
            anomalies=self.first_violation.level_result.anomalies if self.first_violation else (),
            vacuous=vacuous,
            untested_reason=untested_reason,
            interrupted=self.abort_reason == INTERRUPT_REASON,
            measures={"keys": keys, "broken keys": violated, "pieces": len(results)},
            question=questioned.question if questioned else "",
            question_remedy=questioned.question_remedy if questioned else "",
            account=_sum_accounts([result.account for result in results]),
        )
        return with_remark(merged, violations, *reasons)

    def _count_keys(self) -> tuple[int, int]:
        """Return the numbers of checked and of violated keys. A key that was cut counts once."""
        keys = 0
        violated = [0]  # a count for each partition; those that continue one key share an entry
        for partition in self.results:
            result = partition.level_result
            count = result.measures["broken keys"] if result.anomalies else 0
            if partition.continues:
                violated[-1] = max(violated[-1], count)
            else:
                keys += result.measures["keys"]
                violated.append(count)
        return keys, sum(violated)

    def _list_undecided_reasons(self) -> list[str]:
        reasons = [self.abort_reason]
        results = (result.level_result for result in self.results)
        undecided = [
            result for result in results if result.verdict is not Verdict.HOLDS and not result.anomalies
        ]
        if undecided:
            text = f"{plural(len(undecided), 'partition')} undecided, such as one of {undecided[0].covered}"
            reasons.append(reword(text, *undecided[0].remarks))
        if lines := self.partitioned.too_large:
            large = f"{plural(len(lines), 'key')} that cannot be split to fit a partition"
            reasons.append(f"{large}, such as that of line {lines[0]:,}: allow more memory")
        return list(filter(None, reasons))
