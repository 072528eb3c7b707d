"""Decides whether a verdict depends on the order of a dict's keys.

A state does not record that order, unless its precision says so (notation/precision.py):

    self.waiting = {"b": 1, "a": 2}       in one step
    first = next(iter(self.waiting))      in a later step, this is "a"; in Python, it is "b"

`DictOrderAudit._run_stages` has the sequence of the stages. Each gets the dicts that are still *open*, and
returns an `Answer`. If the model depends on an order, the search starts again with that order in the state.
A dict that no stage decides is a doubt if a line or a run shows a use of its order, and otherwise a row.
"""

from collections.abc import Callable, Container, Iterable, Iterator, Sequence
from itertools import pairwise
from math import inf
from typing import TYPE_CHECKING, Final, NamedTuple

from dscheck.checker.notation.key_order import IDENTITY
from dscheck.checker.notation.precision import HolderName, NeedsPrecision, Precision
from dscheck.checker.rules import phases
from dscheck.checker.rules.audits.allowance import Part
from dscheck.checker.rules.audits.repeated_orders import (
    RepeatedOrders,
    Scope,
    StoredStates,
    list_step_properties,
)
from dscheck.checker.rules.audits.repetition import SMALL_SEARCH, Effort, Subject
from dscheck.checker.rules.audits.shared_containers import may_compare_containers, varies_identity
from dscheck.checker.rules.instances import PREDICATES, STEPS
from dscheck.common.account import Omission, name_doubt
from dscheck.common.formatting import join_with_and
from dscheck.common.limits import enforce_limits
from dscheck.common.option_names import format_option

if TYPE_CHECKING:
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.audits.key_uses.selection import KeyUses
    from dscheck.checker.rules.audits.sampled_runs import SampledRuns
    from dscheck.checker.rules.compiled_model import CompiledModel
    from dscheck.checker.rules.slot import State
    from dscheck.common.limits import Budget

AUDIT_STOPPED: Final = "audit-stopped"
"""The name of the doubt that a limit or Ctrl-C has ended an audit."""
_FOR_SMALL_SEARCH: Final = Effort(20_000, 6_000)
_FOR_LARGE_SEARCH: Final = Effort(1_000, 1_000)
"""The sizes of the sample. Without evidence of a use of an order, the allowance may end it sooner."""
_FOR_EVIDENCE: Final = Effort(60_000, 60_000)
"""For a counterexample or a proof."""
_BY_MODE: Final = {
    "none": Effort(1_000, 1_000),
    "strict": Effort(1_000_000, 200_000),
    "all": Effort(inf, inf),
}
_MAX_EARNED_PROBES: Final = 60_000
"""Up to this limit, a search gets a further probe for each direct run that it has made in CPython."""
_STATES_PER_EARNED_RUN: Final = 2_000


class Independent(NamedTuple):
    """The verdict is the same for all orders."""


class Dependent(NamedTuple):
    need: NeedsPrecision | None
    """Names the dicts that the states must record; None if the stage has already searched with them."""


class Open(NamedTuple):
    labels: frozenset[HolderName]
    """The variables and classes of messages that are undecided. IDENTITY stands for shared containers."""


Answer = Independent | Dependent | Open
Stage = Callable[[frozenset[HolderName]], Answer]


def leave_open(labels: frozenset[HolderName]) -> Answer:
    return Open(labels) if labels else Independent()


class _Question(NamedTuple):
    """The arguments of `DictOrderAudit.run`."""

    states: int
    budget: Budget
    mode: str
    scope: Scope
    work: Part


class DictOrderAudit:
    def __init__(self, system: CompiledModel, sampled: SampledRuns) -> None:
        self._system, self._sampled, self._orders = system, sampled, system.encoding.key_orders
        self._open: frozenset[HolderName] = frozenset()
        self._open_on_path: frozenset[HolderName] = frozenset()
        """The dicts that have had too many orders along a counterexample."""
        self._can_search_again = False
        self._repeated: RepeatedOrders | None = None
        """The last pass over the runs of the search."""
        self._is_cut_short = False
        """Whether Ctrl-C or a limit has ended the audit."""

    @property
    def open_labels(self) -> frozenset[HolderName]:
        """The dicts on whose order the verdict may depend."""
        return (self._open | self._open_on_path) - {IDENTITY}

    @property
    def has_evidence(self) -> bool:
        """Whether a run, or a line of the source, observes an order that the states do not record.

        The line counts because it may run too rarely for any sample.
        """
        return self._has_met_alternatives or (self._repeated is not None and self._uses.is_use_located)

    @property
    def _has_met_alternatives(self) -> bool:
        return self._repeated is not None and self._repeated.has_met_alternatives

    @property
    def listing_lines(self) -> set[tuple[str, int]]:
        """The lines at which a probe has listed a dict whose order may matter."""
        return self._repeated.listing_lines if self._repeated else set()

    @property
    def is_open(self) -> bool:
        return bool(self._open or self._open_on_path or self._is_cut_short)

    @property
    def may_compare_shared(self) -> bool:
        """Whether a run has got a container that may be shared, and the source may apply `is` to one."""
        return IDENTITY in self._open and self._has_met_alternatives and may_compare_containers(self._system)

    def list_omissions(self) -> Iterator[Omission]:
        if self._is_cut_short and not self._has_met_alternatives:
            what = "other orders of keys, and `is` between containers"
            remedy = f"raise {format_option('time')}"
            yield Omission(what, 1, "not tested", remedy, may_hide_violation=True, name=AUDIT_STOPPED)
            return
        reason, more = "tested on a sample", format_option("audit", "all")
        is_used = self.has_evidence or bool(self._open_on_path)
        for label in sorted(self.open_labels):
            what, name = f"other orders of the keys in {label}", name_doubt("key-order", label)
            remedy = f"iterate over sorted(...) of the dict, or use {more}"
            yield Omission(what, 1, reason, remedy, may_hide_violation=is_used, name=name)
        if IDENTITY in self._open:
            what, remedy = "`is` between shared containers", f"compare them with ==, or use {more}"
            yield Omission(what, 1, reason, remedy, self.may_compare_shared, name="shared-containers")

    def run(
        self,
        path: Sequence[EngineStep],
        states: int,
        budget: Budget,
        *,
        mode: str = "sample",
        scope: Scope = "reachable",
        work: Part | None = None,
    ) -> None:
        """Audit a counterexample, and run the stages before the second search. `finish` runs the others.

        `mode` is that of the option `audit`, or "strict". With "none", a few runs show what is assumed.

        Raises:
            NeedsPrecision: A method depends on what the states do not record.
        """
        self._question = _Question(states, budget, mode, scope, work or Part())
        if not self._may_matter():
            return
        self._is_cut_short, self._repeated = True, None
        self.note_path(path)
        self._run_stages(None)
        self._is_cut_short = bool(self._open) and budget.is_expired

    def finish(self, search_again: Stage | None = None) -> None:
        """Run the remaining stages, and raise as `run` does.

        A second search is compared with the result of the first, so it cannot be part of `run`. A caller
        that has none leaves it out.
        """
        self._can_search_again = search_again is not None
        if search_again is None:
            _require_all_orders(self._open_on_path)
        self._open, self._open_on_path = self._open | self._open_on_path, frozenset()
        if self._open and not self._is_cut_short:
            self._run_stages(search_again or Open)

    def close(self) -> None:
        """Drop the open dicts, because the caller knows that their order does not matter."""
        self._open, self._open_on_path = self._open & {IDENTITY}, frozenset()

    # -- the stages

    def _run_stages(self, search_again: Stage | None) -> None:
        """Run the stages until nothing is open: from `search_again` on, or without it those before it."""
        stages = (
            self._analyze_source,  # key_uses/
            self._vary_narrowed_runs,  # narrowed_orders.py
            self._vary_sample,  # repeated_orders.py
            search_again,  # search/ordered_search.py
            self._vary_at_length,
        )
        for stage in stages[stages.index(search_again) :] if search_again else stages:
            if stage is None:
                return
            self._accept(stage(self._open))
            if not self._open:
                return

    def _accept(self, answer: Answer) -> None:
        if isinstance(answer, Dependent) and answer.need is not None:
            raise answer.need
        self._open = answer.labels if isinstance(answer, Open) else frozenset()

    def _analyze_source(self, _: frozenset[HolderName]) -> Answer:
        """Leave out the methods whose footprints show that no order matters, whatever their source does."""
        if self._has_footprints_of_orders():
            self._uses = self._find_uses(self._sampled.list_methods_without_order())
        self._has_all_footprints = self._has_footprints_of_orders() and not self._uses.may_spread()
        if not self._has_all_footprints:
            self._uses = self._find_uses()
        return self._list_open()

    def _vary_narrowed_runs(self, labels: frozenset[HolderName]) -> Answer:
        scope, uses = self._question.scope, self._uses
        if not (self._has_all_footprints and isinstance(scope, StoredStates)) or self._orders.count:
            return Open(labels)
        if uses.observers and scope.search and scope.expanded:
            from dscheck.checker.rules.audits.narrowed_orders import NarrowedOrders

            orders = NarrowedOrders(self._system, scope.search, scope.expanded, self._question.budget)
            tracked = uses.observers & self._sampled.list_tracked_methods()
            uses.leave_out(filter(orders.is_independent, sorted(tracked)))
        return self._list_open()

    def _vary_sample(self, labels: frozenset[HolderName]) -> Answer:
        _, _, mode, scope, work = self._question
        if mode == "strict" and scope == "any":  # no search can decide a proof, so the long audit follows
            return Open(labels)
        if self._uses.is_use_located:
            work.lift()
        return self._vary_search("sample" if mode == "strict" else mode, work, is_long=False)

    def _vary_at_length(self, labels: frozenset[HolderName]) -> Answer:
        """Try many more runs and orders. A second search is usually much faster, so this comes last."""
        mode, budget = self._question.mode, self._question.budget
        has_skipped = self._repeated is not None and self._repeated.has_skipped_orders
        is_used = self.may_compare_shared or (self.has_evidence and bool(self.open_labels))
        # Orders that were too many for the second search are too many for this stage.
        is_needed = not self._can_search_again if has_skipped else is_used and mode != "none"
        if budget.is_expired or not (mode == "strict" or is_needed):
            return Open(labels)
        with phases.auditing("the order of keys"), enforce_limits(budget.seconds_left, budget.memory):
            return self._vary_search("strict" if mode == "sample" else mode, Part(), is_long=True)

    def _vary_search(self, mode: str, work: Part, *, is_long: bool) -> Answer:
        states, budget, _, scope, _ = self._question
        probes, runs = _FOR_SMALL_SEARCH if states <= SMALL_SEARCH else _FOR_LARGE_SEARCH
        probes += min(self._sampled.uncompiled_runs, _MAX_EARNED_PROBES)
        usual = Effort(probes, runs + states // _STATES_PER_EARNED_RUN)
        effort = _BY_MODE.get(mode, _FOR_EVIDENCE if scope == "any" else usual)
        self._repeated = RepeatedOrders(self._system, self._sampled, self._uses, budget, effort, work)
        try:
            is_complete = self._repeated.vary_search(states, scope, is_long=is_long)
        except NeedsPrecision as need:
            return Dependent(need)
        return Independent() if is_complete else self._list_open()

    def _list_open(self) -> Answer:
        """Return what the analysis of the source leaves open. Repeated runs may have lost further orders."""
        sharing = {IDENTITY} if varies_identity(self._system) else set()
        return leave_open(self._uses.list_lost() | sharing)

    def _has_footprints_of_orders(self) -> bool:
        """Return whether each tracked run has noted if it met a dict with a lost order."""
        is_stored = isinstance(self._question.scope, StoredStates)
        return is_stored and not (self._orders.reordered_tables or varies_identity(self._system))

    def _find_uses(self, skipped: Container[str] = ()) -> KeyUses:
        from dscheck.checker.rules.audits.key_uses.selection import KeyUses  # most models lose no order

        return KeyUses(self._system, skipped)

    def _may_matter(self) -> bool:
        layout = self._system.model.layout
        if layout.precision.keeps_sharing:
            return varies_identity(self._system)
        has_dicts = any(collection.loses_order for collection in layout.collections)
        has_listed_keys = has_dicts and self._sampled.may_have_met_order
        has_lost_order = bool(has_listed_keys or self._orders.count or self._orders.reordered_tables)
        return has_lost_order or varies_identity(self._system)

    # -- single runs and paths

    def check(self, runs: Iterable[Subject | tuple[int, State]]) -> None:
        """Raise NeedsPrecision unless it is certain that these runs depend on no order."""
        _require_all_orders(self._vary_runs(Subject(*run) for run in runs))

    def check_path(self, path: Sequence[EngineStep]) -> None:
        self.check(self._list_along(path))

    def note_path(self, path: Sequence[EngineStep]) -> None:
        """As `check_path`, but dicts with too many orders are left open for `finish`."""
        self._open_on_path |= self._vary_runs(self._list_along(path))

    def may_depend(self, path: Sequence[EngineStep], budget: Budget) -> bool:
        """Audit a counterexample, or else a few runs, again, without a change of what the verdict assumes."""
        trial = DictOrderAudit(self._system, self._sampled)
        try:
            if path:
                trial.note_path(path)
            else:
                trial.run((), SMALL_SEARCH, budget, mode="none")
        except NeedsPrecision:
            return True
        return bool(trial.open_labels)

    def is_independent(self, path: Sequence[EngineStep]) -> bool:
        """Return whether it is certain that no method depends on an order in any state of a path."""
        system, states = self._system, [state for _, _, state in path]
        trees = sorted({*system.trees(*STEPS, *PREDICATES, "refines")} - {*system.trees("every_step")})
        subjects = [Subject(tree, state) for state in states for tree in trees]
        for before, after in pairwise(states):
            subjects += list_step_properties(system, before, after)
        try:
            self.check(subjects)
        except NeedsPrecision:
            return False
        return True

    def _vary_runs(self, subjects: Iterable[Subject]) -> frozenset[HolderName]:
        """Return the dicts that remain open.

        All dicts are varied, since even an order that no method observes may decide how an invariant fails.
        """
        if not self._may_matter():
            return frozenset()
        repeated = RepeatedOrders(self._system, self._sampled, None, None, _FOR_EVIDENCE, Part())
        return frozenset() if repeated.vary_runs(subjects) else self._find_uses().list_lost()

    def _list_along(self, path: Sequence[EngineStep]) -> Iterator[Subject]:
        runs = self._system.list_runs_along(path)
        steps = [run for run in runs if self._system.instances[run[0]].kind in STEPS]
        for tree, state in [*steps, *(run for run in runs if run not in steps)]:
            if self._system.instances[tree].step_observations is None:
                yield Subject(tree, state)
        if len(path) > 1:
            (_, _, before), (_, _, after) = path[-2:]
            yield from list_step_properties(self._system, before, after)


def _require_all_orders(open_labels: frozenset[HolderName]) -> None:
    if open_labels:
        names = join_with_and(sorted(open_labels))
        reason = f"the keys in {names} have too many orders to try; use an OrderedDict"
        raise NeedsPrecision(reason, Precision(open_labels))
