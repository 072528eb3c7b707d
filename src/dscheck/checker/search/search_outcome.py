"""The data of a `Result`, and what follows from it.

The field `stop` says why the search ended:

    exhausted             every reachable state was expanded, except where a @bound is false
    depth                 the same, up to the requested depth
    violation             see `finding` and `trace`
    states, time, memory  that limit was reached
    interrupted           Ctrl-C
    workers               a cluster has lost too many workers
    walks                 all requested random walks were taken
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Final, Literal, Self

from dscheck.checker.rules.profiler import MethodCost
from dscheck.checker.search.diagnostics.coverage import Coverage, Goal
from dscheck.checker.search.diagnostics.fast_paths.lost_path import LostPath
from dscheck.checker.search.diagnostics.properties import EMPTY_RANGE, CheckedProperty
from dscheck.checker.search.graph import StateGraph
from dscheck.checker.search.outcome import ModelOutcome
from dscheck.checker.search.property_verdicts import PropertyVerdict
from dscheck.checker.search.reduction.symmetry import SymmetryStats
from dscheck.checker.search.request import Request
from dscheck.common.account import Account

if TYPE_CHECKING:
    from dscheck.checker.search.invocation import Invocation
    from dscheck.checker.search.worker_pool import ClusterStats

NO_PROPERTY: Final = "no-property"
"""The name of the doubt about a search that checks nothing."""


@dataclass(frozen=True, slots=True, kw_only=True)
class WalkStats:
    """The random walks that have accompanied an exhaustive search."""

    walks: int = 0
    steps: int = 0
    depth: int = 0
    """The steps of the longest walk."""
    reached: tuple[str, ...] = ()
    """The @sometimes properties that they have reached."""
    has_found_trace: bool = False
    """Whether the result's counterexample is theirs, and so need not be a shortest one."""
    error: str = ""
    """What has stopped them, such as an error in the model; usually empty."""
    is_error_suspect: bool = False
    """Whether `error` may be a bug in the model, and so is a doubt. The walks' own limits are none."""


@dataclass(frozen=True, kw_only=True, repr=False)
class SearchOutcome(ModelOutcome):
    """What a search has covered and found, and what it has cost."""

    request: Request
    """The options of the search."""

    states: int
    """Distinct states found."""
    states_accuracy: Literal["exact", "estimate", "lower bound"] = "exact"
    """How accurate `states` is. Random walks store no states, and count exactly only up to 65,536."""
    walks: int | None = None
    """The number of random walks that were taken; None for other searches."""
    auto_walks: WalkStats | None = None
    """The random walks besides an exhaustive search, unless there were none or it has its own violation."""
    transitions: int | None
    """Transitions between the states that were found; None if not counted."""
    depth: int | None
    """The deepest BFS level that was checked completely; None if the search had no levels."""
    levels: tuple[int, ...]
    """Distinct states by depth, if the search had levels."""
    frontier: int
    """States found but not expanded."""
    pruned: int
    """States not expanded because a @bound is false there."""
    merged: int = 0
    """States that are not expanded, and not among `states`, because an earlier state has their @view."""
    rests_on_view: bool = False
    """Whether the liveness counterexample is real only if states with the same @view behave alike."""
    terminal_states: int | None
    """Expanded states without a successor; None if not counted."""
    actions: Mapping[str, int | None]
    """The number of transitions of each action, handler and fault; None if it was taken, but not counted."""
    properties: tuple[CheckedProperty, ...]
    """The properties that were checked, including goals."""
    goals: tuple[Goal, ...]
    """The properties marked @sometimes."""
    vacuous: tuple[tuple[str, str], ...]
    """(name, reason) for each property that could not fail, and each @ends that was never needed."""
    growing: tuple[str, ...]
    """Variables that appear unbounded, if the search stopped at a limit."""
    unchecked_liveness: tuple[str, ...]
    """Liveness properties that were not checked on all runs: the search stopped early, or took walks."""
    undecided: Mapping[str, str] = field(default_factory=dict)
    """Liveness properties without a counterexample that `depth` or a @bound leaves undecided, and why."""
    safety_formulas: tuple[str, ...] = ()
    """The @temporal properties whose every violation shows on a finite path, as that of an invariant does."""
    stored_copies: tuple[str, ...] = ()
    """The variables and message classes in which the model has stored a `copy` of a node.

    A state can hold only the node itself, so the copied values were lost, which is a doubt.
    """
    lint_account: Account = field(default_factory=Account)
    """The part of `account` that is about probable mistakes in the model."""
    audit_account: Account = field(default_factory=Account)
    """The part of `account` that the audits have added."""
    stuck: int
    """States from which no state that satisfies the violated @recoverable property is reachable."""
    counts: Mapping[str, int | None]
    """The number of states that satisfy each @counted method; None if not counted."""
    coverage: Coverage | None
    """The covered actions, values and goals, if `coverage=True`."""

    python_seconds: float
    """Time spent in Python: running the model's methods and encoding their values."""
    profile: tuple[MethodCost, ...] = field(default=(), compare=False)
    """That time by method, largest first."""
    has_machine_code: bool = field(default=False, compare=False)
    """Whether the whole model was compiled to machine code."""
    machine_code_obstacle: str = field(default="", compare=False)
    """Why it was not, if that would have paid."""
    audit_seconds: Mapping[str, float] = field(default_factory=dict, compare=False)
    """The CPU time of each audit after the search, by its subject."""
    phases: Mapping[str, float] = field(default_factory=dict, compare=False)
    """The CPU time of the call of `explore`, divided among its phases. It includes all threads."""
    parallel_phases: Mapping[str, float] = field(default_factory=dict, compare=False)
    """The part of each of those times that more cores could share."""
    lost_paths: tuple[LostPath, ...] = field(default=(), compare=False)
    """The optimisations that lines of the model have prevented, if the search was slow or is profiled."""
    diagnosis_failure: str = field(default="", compare=False)
    """The error that has ended the search for `lost_paths`, which is a bug of dscheck; otherwise empty."""
    shows_profile: bool = False
    """Whether the text and the JSON include `profile` and `phases`."""
    audit_is_complete: bool
    """Whether the audit has finished. It repeats runs of methods, to detect their use of globals and the
    like.
    """
    store_bytes: int
    """Memory for the states."""
    value_bytes: int = 0
    """An estimate of the memory for the values of variables, and for the results of direct runs."""
    nodes: int | None = None
    """The size of the decision diagram of all states; None for an explicit search."""
    race: str = ""
    """With `engine="auto"`: which engine won, and how far the other had come."""

    stopped_in_setup: bool = False
    """Whether a limit was reached before the model's `setup` had given all initial states."""

    trace_unminimized: bool = False
    """Whether there was no time to shorten the trace and to remove its irrelevant steps.

    If `trace` is None: whether there is a violation, but there was no time to construct its trace.
    """

    symmetry: SymmetryStats | None = None
    """The effect of symmetry reduction, if it was used or refused."""
    has_merged_steps: bool = False
    """Whether local steps were merged. The counts and depths then leave out the states before these steps."""

    checkpoint: str = ""
    """The folder from which the search can be resumed; empty if there is none."""
    checkpoint_error: str = ""
    """The I/O error that stopped checkpoint writing; empty if there was none."""

    cluster: ClusterStats | None = None
    """The statistics of the cluster, if one was requested."""

    invocation: Invocation | None = field(default=None, compare=False)
    """For a violation: the command or Python call that finds it again. `str` gives its text."""

    graph: StateGraph | None = field(default=None, compare=False)
    """The explored states and transitions.

    None after a symbolic search, random walks, symmetry reduction, or a search on a cluster.
    """

    verdicts: tuple[PropertyVerdict, ...] = ()
    """With `keep_going`: the verdict on each property."""
    found: tuple[Self, ...] = ()
    """With `keep_going`: the value of `violations`."""
    remainder: Self | None = None
    """With `keep_going`, after a violation: the search of the other properties, if one has found no more."""
    unfinished: str = ""
    """With `keep_going`, after a violation: why the searches may have missed others; empty if they cannot."""

    @property
    def violations(self) -> tuple[Self, ...]:
        """A result with its own `finding` and `trace` for each violation or exception, in the order found.

        Without `keep_going`, there is at most one.
        """
        return self.found or (() if self.finding is None else (self,))

    @property
    def total_account(self) -> Account:
        """The account behind the verdicts on the properties that are not violated.

        It differs from `account` only if there is a `remainder`.
        """
        if self.remainder is None:
            return self.account
        # The last search has also left out the violated properties, perhaps all, but those have verdicts.
        account = self.remainder.account
        left_out = (*self.account.left_out, *self.remainder.lint_account.left_out)
        left_out += self.remainder.audit_account.left_out
        untested = tuple(doubt for doubt in account.untested if doubt.name != NO_PROPERTY)
        return replace(account, left_out=tuple(dict.fromkeys(left_out)), untested=untested)

    @property
    def engine(self) -> str:
        """The engine that produced this result: explicit or symbolic."""
        return "explicit" if self.nodes is None else "symbolic"

    @property
    def is_finished(self) -> bool:
        """Whether the search covered all requested states, so that higher limits would not help."""
        return self.stop in ("exhausted", "depth")

    @property
    def is_partial(self) -> bool:
        """Whether the search finished, but `depth` or a @bound cut off some runs."""
        return self.is_finished and (self.stop == "depth" or self.pruned > 0)

    @property
    def has_all_walks(self) -> bool:
        """Whether the request was for random walks, and they ran up to their number or time limit."""
        return self.stop in ("walks", "time") and bool(self.walks)

    @property
    def has_clean_walks(self) -> bool:
        """Whether all random walks were taken, without a violation or a doubt."""
        return self.has_all_walks and self.finding is None and not self.account.obstacle

    @property
    def exit_code(self) -> int:
        return 0 if self else self.verdict.exit_code

    def __bool__(self) -> bool:
        """Whether the verdict is "holds", or the user accepts clean walks (`accept_walks`) as a pass.

        Walks prove nothing, so their verdict stays "undecided". Only this value and the exit code change.
        """
        return super().__bool__() or (self.request.accept_walks and self.has_clean_walks)

    @property
    def undecided_by_depth(self) -> tuple[str, ...]:
        """The `undecided` properties of a search that `depth` cut."""
        return tuple(self.undecided) if self.stop == "depth" else ()

    @property
    def bytes_per_state(self) -> float:
        """Memory for one state, with its share of the values."""
        return (self.store_bytes + self.value_bytes) / max(self.states, 1)

    @property
    def never_enabled(self) -> tuple[str, ...]:
        """Actions and handlers that were never taken, perhaps due to a wrong guard or an unsent message."""
        return tuple(name for name, taken in self.actions.items() if taken == 0)

    @property
    def unreached(self) -> tuple[str, ...]:
        """Goals that no state reached."""
        return tuple(goal.name for goal in self.goals if not goal.reached)

    @property
    def unreached_by_search(self) -> tuple[str, ...]:
        """The `unreached` goals, and those that only `auto_walks` reached."""
        return tuple(goal.name for goal in self.goals if not goal.reached or goal.is_only_walked)

    @property
    def empty(self) -> tuple[str, ...]:
        """The names of the `vacuous` properties whose parameters range over nothing."""
        return tuple(name for name, reason in self.vacuous if reason == EMPTY_RANGE)

    @property
    def is_vacuous(self) -> bool:
        """Whether there are properties, but none of them could fail, and deadlocks were not checked."""
        vacuous = dict(self.vacuous)
        is_untested = all(checked.name in vacuous for checked in self.properties)
        return bool(self.properties) and is_untested and not self.request.deadlock
