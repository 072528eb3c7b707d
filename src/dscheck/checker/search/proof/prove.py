"""`prove`: proves the invariants of a model. docs/design/provers.md has the order of its phases.

The base case and the inductive step are repeated with fewer invariants if one fails that may be dropped:

* With `houdini=True`, any @lemma. So the user can offer guesses, and the proof keeps those that are inductive
  together.
* An advisory property.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from dscheck._compat.translation import translate_names
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.precision import Precision, with_precision
from dscheck.checker.notation.properties import LEMMAS, LIVENESS, MONITORED, SAFETY
from dscheck.checker.rules.audits.set_dependences import warn_of_order
from dscheck.checker.rules.audits.set_order import audit_set_order
from dscheck.checker.rules.audits.surroundings import Surroundings, run_precisely
from dscheck.checker.rules.system import System
from dscheck.checker.search.counterexample import build_counterexample
from dscheck.checker.search.diagnostics.accounting import (
    describe_bounds,
    describe_model,
    find_unaudited,
)
from dscheck.checker.search.interrupts import raise_if_interrupted
from dscheck.checker.search.lint.mistakes import find_mistakes_in_source
from dscheck.checker.search.omissions import FAILED_ADVISORY, may_fail
from dscheck.checker.search.outcome import find_origin
from dscheck.checker.search.proof.automatic import AutomaticPhases
from dscheck.checker.search.proof.bounded_search import BaseCaseStats, BoundedSearch
from dscheck.checker.search.proof.domains import Domains
from dscheck.checker.search.proof.further_searches import is_conclusive, search_invariants
from dscheck.checker.search.proof.induction import EncodedCti, Induction, InductionCounters
from dscheck.checker.search.proof.known_footprints import KnownFootprints
from dscheck.checker.search.proof.proof import DEFAULT_SEARCH_STATES, Cti, Proof, ProofRequest, ProofStats
from dscheck.checker.search.proof.solving import ProofAborted
from dscheck.checker.search.proof.trace import build_cti_finding, build_cti_trace, list_in_flight
from dscheck.checker.search.request import model_parameters_first, resolve_model
from dscheck.checker.traces.finding import Finding
from dscheck.checker.traces.trace import Trace
from dscheck.common.account import Account, Doubt, Exercise, Omission
from dscheck.common.errors import ModelError
from dscheck.common.interrupts import interruptible
from dscheck.common.limits import Budget, LimitReached, Limits, Progress, enforce_limits
from dscheck.common.options import from_arguments
from dscheck.common.resources import default_memory
from dscheck.common.verdict import Verdict

if TYPE_CHECKING:
    from dscheck._engine import Report


_AUDIT_SAMPLE_SIZE: Final = 200
"""This many runs of methods are repeated after a proof, to detect hidden state."""
_MIN_QUERIES: Final = 1_000
_QUERIES_PER_STATE: Final = 5
"""If the search is a proof already, the inductive step may make the larger of these numbers of Z3 calls.

A method that reads whole containers has one footprint for each combination of their values, reachable or not,
and each costs a call. That can take minutes for a model with a few hundred states.
"""
_MANY_NODES: Final = 12
"""With more, even the base case is slow. So it follows the proof, and then has the initial states only."""
_PROGRESS_INTERVAL_SECONDS: Final = 0.2
_RESERVED: Final = ("k", "houdini", "properties", "time", "memory", "search", "progress")
"""A keyword that is both one of these options and a parameter of the model is a TypeError.

Any other such keyword goes to the model. Never add a name: that would break calls for models with such a
parameter.
"""


@interruptible
@model_parameters_first(_RESERVED)
def prove(
    model: Model | type[Model] | str,
    *,
    k: int = 1,
    houdini: bool = False,
    properties: Collection[str] | None = None,
    time: float | None = None,
    memory: int | None = None,
    search: int = DEFAULT_SEARCH_STATES,
    strict: bool = False,
    infer: bool = True,
    raise_on_interrupt: bool = False,
    progress: Progress | None = None,
    **params: Any,
) -> Proof:
    """Prove the @always properties of a model, for all sizes if possible.

    It infers lemmas, and tries all values of the integer parameters, then the given values, then a search.
    `free_parameters` lists those for which any value is covered. After a proof by a complete search, `stop`
    is "exhausted".

    Ctrl-C stops the proof and returns an undecided result whose `stop` is "interrupted", unless
    `raise_on_interrupt` is set.

    Args:
        model: a name or class, as in ``prove("two_phase_commit", nodes=12)``, or an instance.
        k: the depth of k-induction: the invariants are assumed in this many consecutive states.
        houdini: remove non-inductive lemmas until the rest are inductive.
        properties: prove only these @always properties. Lemmas are always used.
        time: stop, undecided, after this many seconds.
        memory: stop, undecided, before the process exceeds this many bytes. Default: 80 % of the available.
        search: the state limit of the base case. A CTI is a real violation if this search reaches it.
        strict: report "undecided" instead of "holds" after any warning, or if a property was left out.
        infer: if False, or with `k`, `houdini` or a lower `search`, use only the model's lemmas and the given
            parameters. A counterexample to induction then leaves it undecided, even after a complete search.
        raise_on_interrupt: on Ctrl-C, raise KeyboardInterrupt instead of returning. A reached limit still
            returns a result.
        progress: called periodically with the statistics so far.
        params: the parameters of a model that is given by name or class.

    Returns:
        The verdict, with a counterexample or a counterexample to induction if there is one.

    Raises:
        TypeError: `model` is not a model, or a keyword is neither an option nor a parameter.
        ValueError: an option is out of range.
        ModelError: the model is invalid, has no @always property, or lacks one of `properties`.
        KeyboardInterrupt: on Ctrl-C, if `raise_on_interrupt` is set.
    """
    resolved = resolve_model(model, params, prove)
    request = from_arguments(
        ProofRequest,
        locals(),
        properties=None if properties is None else tuple(properties),
        memory=default_memory() if memory is None else memory,
    )
    budget = Budget(Limits(seconds=request.time, memory=request.memory))

    def run() -> Proof:
        return run_precisely(lambda model: _Prover(model, request, budget, progress).run(), resolved)

    return raise_if_interrupted(run) if raise_on_interrupt else run()


class _Prover:
    def __init__(
        self, model: Model, request: ProofRequest, budget: Budget, progress: Progress | None
    ) -> None:
        self._last_report_seconds = float("-inf")
        self._model, self._request, self._progress = model, request, progress
        self._budget = budget
        self._properties = _select_properties(model, translate_names(type(model), request.properties))
        self._lemmas = [declared.name for declared in model.declared("lemma")]
        self._dropped_lemmas: list[str] = []
        self._failed: dict[str, str] = {}
        """The advisory properties that were dropped, each with the reason."""
        self._surroundings = Surroundings(model)
        self._counters = InductionCounters()
        self._discarded_calls = 0
        """The Python calls of the systems that `_prepare` has replaced."""
        self._audited = 0
        self._base: BoundedSearch | None = None
        self._base_stats: BaseCaseStats | None = None
        self._domains: Domains | None = None
        self._automatic = AutomaticPhases(model, request, self._report_progress)
        self._has_searched_all = False
        self._is_set_order_audited = False
        self._is_prepared = False
        """Whether `_system` and `_footprints` exist. A limit or Ctrl-C can prevent that."""

    def _prepare(self) -> None:
        self._system = System(
            self._model, properties=[*self._properties, *self._lemmas], surroundings=self._surroundings
        )
        self._footprints = KnownFootprints(self._system)
        self._is_prepared = True

    def run(self) -> Proof:
        """Run the proof within its limits.

        The outcome is built afterwards, so that a limit cannot interrupt its construction.
        """
        try:
            with enforce_limits(self._budget.seconds_left, self._request.memory) as enforced:
                build_outcome = self._run_phases()
        except ProofAborted as aborted:
            return self._build_proof(str(aborted.args[0]))
        except LimitReached as reached:
            return self._build_proof(reached.limit)
        except KeyboardInterrupt:  # or a limit that was reached while the engine ran
            return self._build_proof(enforced.resolve_stop("interrupted"))
        return build_outcome()

    def _run_phases(self) -> Callable[[], Proof]:
        """Run the base case and the inductive step. Return a function that builds the outcome."""
        self._prepare()
        may_infer = self._request.infers and bool(self._properties)
        is_large = len(self._model.layout.nodes) > _MANY_NODES
        is_proved = may_infer and is_large and self._automatic.try_all_sizes(self._properties)
        report = self._check_base_case(1 if is_proved else self._request.search)
        if is_proved and report.finding is None:
            return partial(self._build_proof, "proved")
        # This tests the runs of the base case, and further down those of the inductive step too.
        mode = "strict" if self._request.strict else "sample"
        self._system.audit_precision(report.trace, report.states, self._budget, mode)
        if report.finding is not None:
            audit_set_order(self._system, report, None, self._budget)
            return partial(self._report_violation, report)
        self._has_searched_all = self._audit_complete_search()
        if self._has_searched_all and (violation := self._search_open_orders()):
            return violation
        if may_infer and self._properties and (outcome := self._run_automatic_phases()):
            return outcome
        has_open_orders = (
            self._automatic.complete_search is None and self._system.dict_order_audit.open_labels
        )
        has_exact_search = self._has_searched_all and not has_open_orders
        try:
            cti = self._check_inductive_step()
        except ProofAborted:  # the search may still serve as the proof
            if self._has_searched_all:  # the induction may have used up the time; the watchdog still applies
                self._audit_set_order(report, Budget(Limits()))
            raise
        self._system.audit_precision((), report.states, self._budget, mode, scope="any")
        if has_exact_search:  # the open orders then concern only unreachable states
            self._system.dict_order_audit.close()
        elif cti is None and not self._has_searched_all and (violation := self._search_open_orders()):
            return violation
        if cti is None:
            self._audited = self._system.audit(_AUDIT_SAMPLE_SIZE, self._budget.seconds_left)
        self._audit_set_order(report, self._budget)
        if cti is not None:
            return partial(self._report_cti, cti)
        if self._budget.is_expired:  # the audits may have left out some runs
            raise ProofAborted("time")
        return partial(self._build_proof, "proved" if self._is_closed else "domains")

    def _run_automatic_phases(self) -> Callable[[], Proof] | None:
        """Try all sizes, a longer search, and the given size. Return the outcome, if one of them decides."""
        automatic = self._automatic
        if automatic.try_all_sizes(self._properties):
            return partial(self._build_proof, "proved")
        while not self._has_searched_all:
            result = automatic.search_longer(self._properties)
            if (finding := result.finding) is None:
                self._has_searched_all = automatic.complete_search is not None
                break
            if not self._drop_advisory([finding.name], FAILED_ADVISORY, has_raised=finding.kind == "fault"):
                self._base_stats = BaseCaseStats(result.states, result.depth or 0, is_complete=False)
                return partial(self._build_proof, "violation", finding=finding, trace=result.trace)
            if not self._properties:
                return None
        automatic.search_larger_sizes(self._properties)
        if not self._has_searched_all and automatic.try_given_size(self._properties):
            return partial(self._build_proof, "proved")
        return None

    def _search_open_orders(self) -> Callable[[], Proof] | None:
        """Look for a violation with the orders of keys that the audit has not tried."""
        audit, seconds = self._system.dict_order_audit, self._budget.seconds_left
        if not audit.open_labels or not self._properties or seconds == 0:
            return None
        from dscheck.checker.search.ordered_search import MIN_STATES, is_message_label

        model, limit = self._model, None
        if not self._has_searched_all:  # `explore` decides the orders only after a complete search
            variables = frozenset(label for label in audit.open_labels if not is_message_label(label))
            model, limit = with_precision(model, Precision(variables)), MIN_STATES
        limits = {"states": limit, "time": seconds, "memory": self._request.memory}
        result = search_invariants(model, self._properties, auto_walks=False, **limits)
        if result.finding is not None:
            return partial(self._build_proof, "violation", finding=result.finding, trace=result.trace)
        if is_conclusive(result, model):
            audit.close()
        return None

    def _audit_set_order(self, report: Report, budget: Budget) -> None:
        mode = "strict" if self._request.strict else "sample"
        self._system.set_order_undecided = audit_set_order(self._system, report, None, budget, mode)
        self._is_set_order_audited = not budget.is_expired

    def _check_base_case(self, states: int) -> Report:
        """Run the bounded search. Search again after dropping a violated lemma or advisory property."""
        request = self._request
        while True:
            # k-induction assumes k consecutive valid states, so the search covers at least k - 1 steps.
            self._base = BoundedSearch(self._system, states, request.k - 1, self._budget)
            self._base_stats = self._base.stats
            report = self._base.report
            if report.finding is None:
                return report
            kind, tree, _ = report.finding
            names = [self._system.instances[tree].name]
            has_raised = kind == "fault"
            has_dropped = kind == "always" and self._drop_lemmas(names)
            if not (has_dropped or self._drop_advisory(names, FAILED_ADVISORY, has_raised=has_raised)):
                return report
            self._discarded_calls += self._system.python_calls
            self._prepare()

    def _audit_complete_search(self) -> bool:
        """Return whether the base case is a proof: it is complete, took a step, and passes the audits."""
        if self._base_stats is None or not (self._base_stats.is_complete and self._base_stats.depth):
            return False
        self._audited = self._system.audit(_AUDIT_SAMPLE_SIZE, self._budget.seconds_left)
        depends_on_identity = self._system.identity_audit.find_dependent_method((), self._budget)
        return not (depends_on_identity or self._budget.is_expired)

    @property
    def _accepts_search(self) -> bool:
        """Whether the search may replace the inductive step. Lemmas and `k` ask for induction itself."""
        return self._has_searched_all and not self._model.declared("lemma") and self._request.k == 1

    def _on_query(self) -> None:
        if self._accepts_search and self._request.time is None:
            assert self._base_stats is not None
            if self._counters.queries > max(_MIN_QUERIES, _QUERIES_PER_STATE * self._base_stats.states):
                raise ProofAborted("exhausted")
        self._report_progress()

    def _drop_lemmas(self, names: Collection[str]) -> bool:
        """With Houdini, drop the lemmas among `names`. Return whether there were any."""
        lemmas = [name for name in self._lemmas if name in names and self._request.houdini]
        self._dropped_lemmas += lemmas
        self._lemmas = [name for name in self._lemmas if name not in lemmas]
        return bool(lemmas)

    def _drop_advisory(self, names: Collection[str], reason: str, *, has_raised: bool = False) -> bool:
        """Drop the advisory properties among `names`. Return whether there were any.

        Properties that the user has selected are never dropped. With `has_raised`, the property has raised an
        exception instead of being false; then any inherited property that a later revision added is dropped.
        """
        if self._request.properties is not None:
            return False
        failed = (name for name in self._properties if name in names)
        dropped = [name for name in failed if may_fail(self._model, name, has_raised=has_raised)]
        self._failed |= dict.fromkeys(dropped, reason)
        self._properties = [name for name in self._properties if name not in dropped]
        return bool(dropped)

    def _check_inductive_step(self) -> EncodedCti | None:
        """Return a CTI, if there is one. Try again after dropping violated lemmas or advisory properties.

        A dropped invariant is no longer assumed either, so others may fail in the next attempt. The base case
        need not be repeated: it holds for any subset of the invariants.
        """
        assert self._base is not None, "the base case comes first"
        self._domains = Domains(self._base.values())
        while True:
            names = {*self._properties, *self._lemmas}
            instances = self._system.instances
            invariants = [tree for tree, method in enumerate(instances) if method.name in names]
            cti = Induction(
                self._footprints,
                self._domains,
                invariants,
                self._request.k,
                self._budget,
                self._counters,
                self._on_query,
            ).run()
            violated = {instances[tree].name for tree in cti.violated} if cti is not None else set()
            has_dropped = self._drop_lemmas(violated)
            if not (self._drop_advisory(violated, "advisory, and not inductive") or has_dropped):
                return cti

    def _report_violation(self, report: Report) -> Proof:
        counterexample = build_counterexample(
            self._system, report, seconds=self._budget.seconds_left, minimize=False
        )
        return self._build_proof("violation", finding=counterexample.finding, trace=counterexample.trace)

    def _report_cti(self, cti: EncodedCti) -> Proof:
        """Report a CTI, or a real violation if the base case reached its first state."""
        assert self._base is not None, "the base case comes first"
        finding = build_cti_finding(self._footprints, cti)
        prefix = self._base.find_path(cti.states[0])
        if prefix is not None:
            return self._build_proof(
                "violation", finding=finding, trace=build_cti_trace(self._footprints, cti, prefix)
            )
        label = self._system.instances[cti.rules[-1].tree].label()
        messages = list_in_flight(self._system, cti.states[0])
        return self._build_proof(
            "gap", cti=Cti(finding, build_cti_trace(self._footprints, cti), messages, label)
        )

    def _build_proof(
        self, stop: str, *, cti: Cti | None = None, finding: Finding | None = None, trace: Trace | None = None
    ) -> Proof:
        """`stop` is as in `Proof`. A limit becomes "exhausted" if the search is accepted as the proof."""
        if self._accepts_search and stop not in ("proved", "violation", "gap", "interrupted"):
            stop = "exhausted"
        is_open = stop not in ("proved", "violation", "interrupted")
        if is_open and self._request.infers and self._has_searched_all:
            stop = "exhausted"
            cti = cti if self._lemmas else None  # it shows what the user's lemmas lack
        inferred = self._automatic.proof
        domains = self._domains if self._domains is not None else Domains(())
        account = self._build_account()
        verdict = _decide_verdict(stop, finding, account)
        selected = (*self._properties, *self._lemmas)
        has_searched_all = self._has_searched_all and finding is None
        lemmas = (
            self._lemmas if inferred is None else [one for one in self._lemmas if one in inferred.own_lemmas]
        )
        is_proved = verdict is Verdict.HOLDS or has_searched_all
        mistakes = find_mistakes_in_source(self._system, selected, is_complete=False) if is_proved else ()
        of_order = list(warn_of_order(self._system.set_order_dependences)) if self._is_prepared else []
        if verdict is Verdict.HOLDS and not self._is_set_order_audited and inferred is None:
            of_order.append("the audit stopped early, before it had tested the order of sets")
        doubts = [*(Doubt(text, name="set-order") for text in of_order), *mistakes]
        if not (self._is_closed or has_searched_all):
            reason = "the proof covers only the values seen in the base case"
            doubts.append(
                Doubt(reason, "limit unbounded variables with a @lemma or a @bound", name="open-domains")
            )
        if finding is None:
            account += Account(untested=tuple(doubts), strict=self._request.strict) + describe_model(
                self._model
            )
        return Proof(
            verdict=verdict,
            account=account,
            origin=find_origin(type(self._model)),
            params=self._model.params,
            request=self._request,
            stop=stop,
            properties=tuple(self._properties),
            lemmas=tuple(lemmas),
            dropped=tuple(self._dropped_lemmas),
            failed_advisory=tuple(self._failed),
            unchecked_properties=tuple(_list_unchecked(self._model, self._properties)),
            is_bounded=bool(self._model.declared("bound")) and inferred is None,
            is_closed=self._is_closed,
            has_searched_all=has_searched_all,
            cti=cti,
            finding=finding,
            trace=trace,
            base_case=self._automatic.complete_search or self._base_stats,
            inference=self._automatic.inference,
            covered=ProofStats(
                footprints=self._footprints.count if self._is_prepared else 0,
                rules=self._counters.rules,
                checked=self._counters.checked,
                slots=sum(len(values) > 1 for values in domains.values()),
                values=sum(len(values) for values in domains.values() if len(values) > 1),
            ),
            python_calls=self._discarded_calls + (self._system.python_calls if self._is_prepared else 0),
            solver_queries=self._counters.queries + self._automatic.queries,
            audited=self._audited,
            seconds=self._budget.elapsed(),
        )

    def _build_account(self) -> Account:
        """If the base case has no state within the model's @bound, the proof is vacuous: nothing counts as
        checked."""
        states = self._base_stats.states if self._base_stats is not None else 0
        unchecked = _list_unchecked(self._model, [*self._properties, *self._failed])
        names = [f"{name} ({kind})" for name, kind in unchecked]
        remedy = "name the invariants to prove with --property, and check the rest with explore"
        is_selection = self._request.properties is not None
        omission = Omission(
            ", ".join(names), len(names), "not part of the proof", remedy, ignored=is_selection
        )
        left_out = [omission] if names else []
        for name, reason in self._failed.items():
            left_out.append(Omission(name, 1, reason, f"see the counterexample with --property {name}"))
        inferred = self._automatic.proof
        # The translation accepts no hidden state, and covers every order of a set or dict.
        needs_audits = self._is_prepared and inferred is None
        unaudited = tuple(find_unaudited(self._system)) if self._request.strict and needs_audits else ()
        checked = self._counters.checked if inferred is None else inferred.rules
        assumptions = (
            *(describe_bounds(self._model) if inferred is None else inferred.provisos),
            *(self._system.list_assumptions() if needs_audits else ()),
        )
        return Account(
            exercised=(Exercise("state", states), Exercise("rule", checked)) if states else (),
            left_out=tuple(left_out),
            untested=unaudited
            if self._properties
            else (Doubt("all its invariants are advisory, and failed"),),
            assumptions=(
                *assumptions,
                *(one for one in self._automatic.assumptions if one not in assumptions),
            ),
        )

    @property
    def _is_closed(self) -> bool:
        return self._domains is None or self._domains.is_closed

    def _report_progress(self) -> None:
        now = self._budget.elapsed()
        if self._progress is not None and now - self._last_report_seconds > _PROGRESS_INTERVAL_SECONDS:
            self._last_report_seconds = now
            self._progress(
                {
                    "footprints": self._footprints.count,
                    "rules": self._counters.rules,
                    "checked": self._counters.checked,
                    "questions": self._counters.queries,
                    "python_calls": self._system.python_calls,
                    "seconds": now,
                }
            )


def _select_properties(model: Model, selected: Collection[str] | None) -> list[str]:
    invariants = [declared.name for declared in model.declared("always")]
    if not invariants:
        raise ModelError(f"{model} has no property marked @always, so there is nothing to prove")
    others = {
        declared.name: kind
        for kind in ("sometimes", "every_step", "refines", *LEMMAS, *MONITORED, *LIVENESS)
        for declared in model.declared(kind)
    }
    for name in selected or ():
        if name in others:
            raise ModelError(
                f"{model}.{name} is marked @{others[name]}, but only @always properties can be proved; "
                f"write one of {', '.join(invariants)}"
            )
        if name not in invariants:
            raise ModelError(
                f"{model} has no property {name!r} marked @always; it has {', '.join(invariants)}"
            )
    return invariants if selected is None else [name for name in invariants if name in selected]


def _list_unchecked(model: Model, properties: Collection[str]) -> list[tuple[str, str]]:
    """Return (name, kind) of the properties that the proof does not cover."""
    kinds = (*SAFETY, *LIVENESS)
    declared = [(method.name, f"@{kind}") for kind in kinds for method in model.declared(kind)]
    ends = [("no deadlock", "@ends")] if any(not end.is_implicit for end in model.declared("ends")) else []
    return [(name, kind) for name, kind in declared if name not in properties] + ends


def _decide_verdict(stop: str, finding: Finding | None, account: Account) -> Verdict:
    if finding is not None:
        return Verdict.INVALID if finding.kind == "fault" else Verdict.VIOLATED
    return account.verdict(complete=stop in ("proved", "exhausted"))
