"""The settings of an out-of-core check, fixed once so that all partitions are interpreted alike.

A *partition* has the operations of a few keys. One with only `read` and `write` would look like a register,
although the whole history has `delete` too. So the data type is decided on a *sample*, which has each
function with each of its outcomes. `PartitionPlan.from_sample` also refuses a history whose verdict
partitions could change, such as that of a bank, whose keys are not independent.

A key that is too large for one partition is *cut* at a write that overlaps no other call, and that replaces
the whole value: what came before it cannot matter afterwards.

Terms:

* To *interpret* a history is to decide its data type, its function names and the like. The `Decisions` of the
  sample are reused for each partition. An `Interpretation` has the history as it was `recorded`, and the
  normalised `history` that checkers get.
* *Watched* calls were recorded by wrapping a Python client. They keep their further arguments: *options* such
  as `ttl`, and `extras` that a built-in data type would misread, such as the index in `pop(0)`.
* `is_own` says whether the user wrote the specification.
* A *workload* is one of Maelstrom's standard tests. It implies the levels to check, unless the user gives
  `consistency`. Partitions can decide only linearizability.
* `hints` are notes that travel with a history from the reader to the checker.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.common.formatting import join_with_and, with_article
from dscheck.consistency.data_types.registry import get_data_type
from dscheck.consistency.doubts.guesses import has_keyless_functions
from dscheck.consistency.interpretation import datatypes
from dscheck.consistency.interpretation.acknowledgements import OtherPartitionResults
from dscheck.consistency.interpretation.passes import Decisions, Interpretation, interpret
from dscheck.consistency.replication import availability
from dscheck.consistency.request import Request
from dscheck.histories.capture.option_effects import Effect, classify_options
from dscheck.histories.capture.watched_calls import KEY, with_watched
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.jepsen.maelstrom import UNDETECTED
from dscheck.histories.history import OK, History
from dscheck.histories.partitioning import Partition, PartitionedHistory, PartitionMetadata
from dscheck.histories.values import NIL
from dscheck.specifications.catalogue import by_name, is_own
from dscheck.specifications.specification import Specification

LEVEL: Final = "linearizable"
IN_MEMORY_FIX: Final = "leave out {disk=} and {cluster=}"
"""In the fix of an error, an option in braces is printed as a flag, or as a keyword in Python."""
WORKLOAD_FIX: Final = f"{IN_MEMORY_FIX}, or check only {{consistency={LEVEL}}}"
ALL_ARGUMENTS: Final = "the specification may take all arguments of the watched calls"


@dataclass(frozen=True, slots=True)
class PartitionPlan:
    """How each partition of one history is checked."""

    metadata: PartitionMetadata
    decisions: Decisions
    specification: Specification
    has_ties: bool
    """Whether some process moved on to another key at the very instant at which its call completed.

    Real time does not order such calls, but the process does, and that order connects different keys.
    """
    may_cut: bool
    """Whether a key may be cut at a write. An option such as `ttl` can act across the cut."""
    may_have_workload: bool
    """Whether a partition may still reveal a Maelstrom workload, which needs more than linearizability."""

    @classmethod
    def from_sample(cls, partitioned: PartitionedHistory, request: Request) -> PartitionPlan:
        """Interpret the sample. Raises DscheckError if the history cannot be checked in partitions."""
        # A name with `.py` refers to a user's specification in a file. Load it.
        if isinstance(request.model, str) and ".py" in request.model:
            request = replace(request, model=by_name(request.model))
        interpretation = interpret(partitioned.sample, request)
        sample, calls = interpretation.history, partitioned.watched.calls
        if not request.consistency:
            _check_levels(sample, interpretation.decisions.levels)
        model = interpretation.decisions.specification or datatypes.build_specification(sample)
        if obstacle := _find_obstacle(interpretation, model):
            raise refuse(sample, *obstacle)
        # `KEY` marks an argument that was recorded as the operation's key. If other calls have no key, the
        # user's specification may be one object that takes those keys as ordinary arguments.
        if is_own(model) and (sample.key == NIL).any() and any(KEY in call.arguments for call in calls):
            raise refuse(sample, ALL_ARGUMENTS, IN_MEMORY_FIX)
        if is_own(model) and has_keyless_functions(sample):
            raise refuse(sample, "its calls without a key may concern all keys", IN_MEMORY_FIX)
        effects = {effect for call in calls for effect in classify_options(call).values()}
        if Effect.SPREADS in effects:
            raise refuse(sample, "an option may change other keys", IN_MEMORY_FIX)
        # What a result means can depend on the function's other results: `true` may be a mere acknowledgement
        # if `false` never occurs. So each partition gets the results of the sample, in the hint "elsewhere".
        other_results = OtherPartitionResults(
            {name: _list_results(sample, name) for name in sample.functions}
        )
        return cls(
            replace(
                partitioned.metadata, hints={**interpretation.recorded.hints, "elsewhere": other_results}
            ),
            interpretation.decisions,
            model,
            partitioned.has_ties,
            may_cut=not is_own(model) and not any(call.extras for call in calls) and effects <= {Effect.NONE},
            may_have_workload=not request.consistency and sample.hints.get(UNDETECTED) is True,
        )

    def restore(self, partition: Partition) -> tuple[History, npt.NDArray[np.int64]]:
        """Return a partition as it was recorded, and the lines of its *back-to-back* calls.

        Those are the calls that begin at the instant at which the previous call of their process ends.
        """
        history, back_to_back = self.metadata.restore(partition.records)
        # A partition that `continues` a key begins at a cut. `alternatives` are other readings of ambiguous
        # input, each with a `change` that rewrites the history. One without `doubts` is tried after a
        # violation, to see whether it explains that. But its change could undo the write at the cut, and then
        # the earlier partition would matter. So the change is removed, which means that anything may have
        # happened on its keys.
        if partition.continues:
            history = replace(
                history,
                alternatives=tuple(
                    alternative if alternative.doubts else replace(alternative, change=None)
                    for alternative in history.alternatives
                ),
            )
        return with_watched(history, partition.watched), back_to_back

    def list_cut_functions(self) -> tuple[list[int], list[int]]:
        """Return the numbers of the functions that overwrite the state (blind), and that only read it (pure).

        They determine where a key can be cut. Both lists are empty unless `may_cut`. That excludes a user's
        specification, whose declarations no single partition could verify.
        """
        names = [*(self.decisions.names or {}).values()] if self.may_cut else []
        blind = [number for number, name in enumerate(names) if name in self.specification.blind]
        return blind, [number for number, name in enumerate(names) if name in self.specification.pure]


def refuse(history: History, problem: str, fix: str) -> HistoryError:
    """Return the error for a history that cannot be checked in partitions."""
    return HistoryError(f"cannot be checked in partitions, as {problem}", file=history.name, fix=fix)


def _check_levels(sample: History, levels: Sequence[str]) -> None:
    """Raise HistoryError if the levels of a workload are more than partitions can decide."""
    others = [level for level in levels if level != LEVEL]
    # Availability requires that each function succeeds at least once. The sample has each function with each
    # of its outcomes, so if the sample is available, the whole history is.
    if others == [availability.LEVEL] and not availability.check_availability(sample, others[0]).anomalies:
        return
    if others:
        raise refuse(sample, f"its workload must be {join_with_and(levels)}", WORKLOAD_FIX)


def _find_obstacle(interpretation: Interpretation, specification: Specification) -> tuple[str, str] | None:
    """Return why partitioning could change the verdict, and the fix; None if it cannot."""
    sample, normalised = interpretation.recorded, interpretation.history
    name, initial = "" if is_own(specification) else specification.name, normalised.metadata.initial
    if not sample.ordered_in_time:
        return "it does not record real time, without which keys are not independent", IN_MEMORY_FIX
    if obstacle := get_data_type(name).find_partition_obstacle(
        sample, is_guessed=interpretation.decisions.is_guessed
    ):
        return obstacle.problem, obstacle.fix or IN_MEMORY_FIX
    if not specification.keyed:
        return f"{with_article(specification.name)} is one object for all keys", IN_MEMORY_FIX
    # Partitions are made by the recorded key, so the interpretation must not derive other keys.
    if not np.array_equal(sample.key, normalised.key):
        return "its objects are named by arguments", f"record them as `key`, or {IN_MEMORY_FIX}"
    # A map may be the initial value of every key, or list one value for each key. For a sorted set, it is the
    # members with their scores.
    if isinstance(initial, dict) and initial and name != "sorted-set":
        return "`initial` may be a map with one value per key", "record writes of it as the first operations"
    return None


def _list_results(history: History, function: str) -> list[object]:
    codes = np.unique(history.result[history.calls(function) & (history.outcome == OK)])
    return [history.values.value(code) for code in codes.tolist()]
