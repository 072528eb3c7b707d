"""The settings of an out-of-core check, fixed once so that all partitions are interpreted alike.

A partition with only `read` and `write` would look like a register, although the whole history has `delete`
too. So the data type is decided on the sample. A history is refused if partitioning could change its verdict,
as with a bank, whose keys are not independent.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.common.formatting import join_with_and, with_article
from dscheck.consistency.definitions import replication_levels
from dscheck.consistency.doubts.guesses import has_keyless_functions
from dscheck.consistency.interpret import Decisions, Interpretation, interpret
from dscheck.consistency.interpretation import datatypes
from dscheck.consistency.interpretation.acknowledgements import OtherPartitionResults
from dscheck.consistency.interpretation.locks import OWNER_GUESS
from dscheck.consistency.replication import availability
from dscheck.consistency.request import Request
from dscheck.consistency.type_interface.registry import get_data_type
from dscheck.consistency.workloads.workload import Scope
from dscheck.histories.absent_words import apply_declared_words
from dscheck.histories.capture.option_effects import Effect, classify_options
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.jepsen.maelstrom import UNDETECTED
from dscheck.histories.history import OK, History
from dscheck.histories.keyed_triples import may_have_keyed_triples
from dscheck.histories.partitioning import Partition, PartitionedHistory, PartitionMetadata
from dscheck.histories.unwritten_values import has_mixed_reads
from dscheck.histories.values import NIL
from dscheck.histories.watched_calls import KEY, with_watched
from dscheck.specifications.catalogue import by_name, is_own
from dscheck.specifications.specification import Specification

LEVEL: Final = "linearizable"
IN_MEMORY_FIX: Final = "leave out {disk=} and {cluster=}"
"""In the fix of an error, an option in braces is printed as a flag, or as a keyword in Python."""
WORKLOAD_FIX: Final = f"{IN_MEMORY_FIX}, or check only {{consistency={LEVEL}}}"
ALL_ARGUMENTS: Final = "the specification may take all arguments of the watched calls"


@dataclass(frozen=True, slots=True)
class PartitionPlan:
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
        """Raises DscheckError if the history cannot be checked in partitions."""
        if isinstance(request.model, str) and ".py" in request.model:
            request = replace(request, model=by_name(request.model))
        is_own_type, vocabulary = is_own(request.model), partitioned.metadata.vocabulary
        if not is_own_type and may_have_keyed_triples(partitioned.sample):
            raise refuse(
                partitioned.sample, "its cas has three items, the first of which may be a key", IN_MEMORY_FIX
            )
        interpretation = interpret(
            apply_declared_words(partitioned.sample, vocabulary, is_own_type=is_own_type), request
        )
        sample, calls = interpretation.history, partitioned.watched.calls
        interpretation = _request_workload_levels(interpretation)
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
            replace(interpretation.decisions, has_plain_reads=has_mixed_reads(interpretation.source)),
            model,
            partitioned.has_ties,
            may_cut=not is_own(model) and not any(call.extras for call in calls) and effects <= {Effect.NONE},
            may_have_workload=not request.consistency and sample.hints.get(UNDETECTED) is True,
        )

    def restore(self, partition: Partition) -> tuple[History, npt.NDArray[np.int64]]:
        """Return a partition as it was recorded, and the lines of its back-to-back calls."""
        history, back_to_back = self.metadata.restore(partition.records)
        history = apply_declared_words(
            history, self.metadata.vocabulary, is_own_type=is_own(self.specification)
        )
        # An alternative reading without doubts is tried after a violation, to see whether it explains that.
        # But its `change` could undo the write at the cut, and then the earlier partition would matter. So
        # the change is removed, which means that anything may have happened on its keys.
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
    return HistoryError(f"cannot be checked in partitions, as {problem}", file=history.name, fix=fix)


def _request_workload_levels(interpretation: Interpretation) -> Interpretation:
    """Turn a workload's rule into requested levels, unless linearizability is checked in its place."""
    sample, decisions = interpretation.history, interpretation.decisions
    if (found := decisions.workload) is None:
        return interpretation
    if found.has_pairs or not found.workload.has_data_type:
        raise refuse(sample, f"it has the workload {found.name}", IN_MEMORY_FIX)
    if not found.is_named and (decisions.levels or found.workload.scope is not Scope.RULE):
        return interpretation
    levels = found.list_levels(sample)
    _check_levels(sample, levels)
    return interpretation.decide(levels=levels)


def _check_levels(sample: History, levels: Sequence[str]) -> None:
    others = [level for level in levels if level != LEVEL]
    # Availability requires that each function succeeds at least once. The sample has each function with each
    # of its outcomes, so if the sample is available, the whole history is.
    if (
        others == [replication_levels.AVAILABLE]
        and not availability.check_availability(sample, others[0]).anomalies
    ):
        return
    if others:
        raise refuse(sample, f"its workload must be {join_with_and(levels)}", WORKLOAD_FIX)


def _find_obstacle(interpretation: Interpretation, specification: Specification) -> tuple[str, str] | None:
    """Return why partitioning could change the verdict, and the fix; None if it cannot."""
    sample, normalised = interpretation.recorded, interpretation.history
    name, initial = "" if is_own(specification) else specification.name, normalised.metadata.initial
    if not sample.ordered_in_time:
        return "it does not record real time, without which keys are not independent", IN_MEMORY_FIX
    if sample.metadata.is_excerpt:
        return "it is an excerpt", IN_MEMORY_FIX
    if OWNER_GUESS in sample.account.guesses:
        return "only the whole history shows whether the arguments are the owners", IN_MEMORY_FIX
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
