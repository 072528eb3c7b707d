"""What a data type declares about its checks.

A subclass overrides only what differs from the defaults. Here is a complete one, for a type that has a faster
algorithm than the general search:

    class SequenceType(DataType):
        specification = Sequence
        near_linear = IdAlgorithm(is_sequence=True)
"""

from collections.abc import Callable, Sequence
from enum import Enum, auto
from typing import NamedTuple

import numpy as np

from dscheck.common.account import Doubt
from dscheck.common.limits import Budget, Limits
from dscheck.consistency.groups import Rows
from dscheck.consistency.level_result import LevelResult
from dscheck.consistency.type_interface import prelude
from dscheck.consistency.type_interface.algorithm import Algorithm
from dscheck.histories.history import History
from dscheck.histories.values import Codes
from dscheck.specifications.specification import Specification


class MinimalTest(Enum):
    """The least that a history needs in order to test anything.

    `simulate` requires it of every run. Of these, `verify` uses only TWO_IDS; it has its own rules for reads.
    """

    ANY_RESULT = auto()
    """One successful call."""
    READ_AFTER_WRITE = auto()
    """A successful read after a write."""
    TWO_IDS = auto()
    """Two generated ids, since one cannot be a duplicate."""


class UncheckedResults(NamedTuple):
    """What the results of an update may mean, although they are read as mere acknowledgements."""

    note: str = ""
    """A clause for the row that says that they are not checked."""
    doubt: Doubt | None = None
    """Why they suggest a violation, if they do. The verdict is then not "holds"."""


class Rival(NamedTuple):
    """Another data type that the calls may belong to."""

    name: str
    reason: str
    """Why the history does not rule it out."""


class PartitionObstacle(NamedTuple):
    """Why a history cannot be checked one partition at a time."""

    problem: str
    fix: str = ""
    """What the user can change. Empty if only a check in memory helps."""


class DataType:
    specification: type[Specification] | None = None
    """None for a type of transactions."""

    # The kind of object
    #
    # A user's subclass of a built-in specification inherits its name. This section, "Levels" and "Vacuity"
    # apply to such a subclass too.

    is_register = False
    """Whether each key holds the value that was written last.

    If so, the session guarantees, such as read-your-writes, are checked too.
    """
    returns_written_values = False
    """Whether a result is the argument of an earlier write, so that a witness should show that write."""
    limiting_updates: tuple[str, ...] = ()
    """The functions whose calls together bound a result at every level, so that a witness should show them.

    For example, a counter cannot exceed the sum of all its increments.
    """
    is_transactional = False
    """Whether each call is a transaction, so that a history of the detected type has isolation levels."""
    needs_order = True
    """Whether the order of operations matters, and with it the resolution of the clock."""
    violation = ""
    """A plainer name for what is not linearizable, such as "a duplicate id"."""

    def list_look_alikes(self, history: History) -> list[str]:
        """Return other types that fit the calls, as a queue fits a stack's `push` and `pop`.

        If this type was only guessed, a violation counts only if the others have one too.
        """
        return []

    def find_faulty_rival(self, history: History) -> Rival | None:
        """Return a type whose faulty instance may have produced a history that passes as this type.

        If this type was only guessed, the history must pass as that one too.
        """
        return None

    def add_advice(self, history: History, results: list[LevelResult]) -> list[LevelResult]:
        """Add to each witness a sentence that suggests an option, if the calls may have been misread."""
        return results

    # Levels

    default_level = ""
    """The level that determines the verdict if none is requested, in place of linearizability."""
    guarantees: tuple[str, ...] = ()
    """The levels of delivery and replication that apply, and that `check_guarantees` decides."""
    counts_before_search = False
    """Whether a history with final reads is first checked for lost and duplicated elements.

    Counting them can refute linearizability where the search would take too long.
    """
    final_read_level = "eventual"
    """The level that is added to the default one for a history with final reads, but without real time.

    Without real time, the default level could order a final read before all writes, and so miss a lost one.
    """
    places_final_reads = True
    """Whether such a history must be reordered for the checkers, so that its final reads come last."""

    def check_guarantees(self, history: History, levels: Sequence[str], limits: Limits) -> list[LevelResult]:
        """Return a result for each of these levels, which are among `guarantees` and share one checker.

        A type that sets `guarantees` must override it.
        """
        raise NotImplementedError

    def mark_used(self, history: History) -> Rows | None:
        """Return the operations that `check_guarantees` looks at; None for all. The rest is left out."""
        return None

    def validate_session_level(self, history: History, level: str) -> None:
        """Raise DscheckError, naming a level that fits, if session guarantees and staleness do not apply."""

    def list_further_levels(self, requested: str) -> tuple[str, ...]:
        """Return the levels that `record` also checks, because `requested` would overlook lost data."""
        return ()

    # Vacuity: whether a history tests anything

    minimal_test = MinimalTest.ANY_RESULT
    has_relative_updates = False
    """Whether updates are relative, as increments are, so an unknown value stays unknown after one."""

    def explain_untested(self, history: History) -> str:
        """Return why the calls cannot violate linearizability despite their results; empty if they can."""
        return ""

    def correct_accesses(self, history: History, rows: Codes, reads: Rows, writes: Rows) -> tuple[Rows, Rows]:
        """Return which of `rows` read and which write.

        `reads` and `writes` say so by the declarations of the functions. A type overrides it where those
        mislead.
        """
        return reads, writes

    # Linearizability. This section and the next rely on the built-in `step`, so they do not apply to a user's
    # subclass of `specification`.

    near_linear: Algorithm | None = None
    """A fast algorithm for linearizability. The general search takes the keys that it cannot decide."""
    relaxation = "relaxation:Relaxation"
    """A simpler view of the type, in which a violation is sought where the general search has stalled.

    It names a module of `linearizability/refutation/` and a class, which few checks need to import.
    """
    supports_unknown_initial = False
    """Whether `check_order`, or else `find_preludes`, can deal with unknown initial values."""

    def check_order(
        self,
        history: History,
        specification: Specification,
        level: str,
        budget: Budget,
        *,
        is_initial_unknown: bool,
    ) -> LevelResult | None:
        """Decide linearizability or a weaker order for the whole history; None leaves it to the search."""
        return None

    def find_preludes(self, history: History, specification: Specification) -> prelude.Preludes:
        """Return calls before the history that write the candidates for unknown initial values.

        For example, if the first call is `read() -> 7`, and nothing writes 7, the prelude is `write(7)`.

        A type that sets `supports_unknown_initial` must override this or `check_order`.
        """
        raise NotImplementedError

    def find_partition_obstacle(self, sample: History, *, is_guessed: bool) -> PartitionObstacle | None:
        """Return why the history cannot be checked a few keys at a time, as with `--disk`; None if it can.

        `sample` has a few of its operations. `is_guessed` says that the data type was detected, and not
        given.
        """
        return None

    # The results of updates

    def interpret_results(self, history: History, *, is_initial_unknown: bool) -> tuple[History, Codes]:
        """Interpret the results of updates that say more than success or failure, such as a counter's value.

        Returns the history, and the rows of those results. The results of other updates get the general
        rules.
        """
        return history, np.empty(0, np.int64)

    def explain_unchecked(self, history: History, function: str, rows: Codes) -> UncheckedResults:
        """Say what else these results of a function may mean, which were taken for acknowledgements."""
        return UncheckedResults()

    def recheck(
        self, result: LevelResult, history: History, run: Callable[[History], LevelResult]
    ) -> LevelResult:
        """After a violation, check the history under other meanings of the results, by calling `run`."""
        return result
