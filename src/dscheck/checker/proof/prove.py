"""`prove`: proves the invariants of a model. docs/design/provers.md has the order of its phases.

With `houdini=True`, the base case and the inductive step are repeated without a @lemma that fails. So the
user can offer guesses, and the proof keeps those that are inductive together.

Only invariants are proved. The other properties are searched at the given size, as by `explore`.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from math import isinf
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.notation.model import Model
from dscheck.checker.notation.precision import Precision, with_precision
from dscheck.checker.notation.properties import LEMMAS, LIVENESS, MONITORED, PROPERTIES
from dscheck.checker.proof import further_searches
from dscheck.checker.proof.automatic import AutomaticPhases
from dscheck.checker.proof.inference_report import format_other_violation
from dscheck.checker.proof.one_size.bounded_search import BaseCaseStats, BoundedSearch
from dscheck.checker.proof.one_size.domains import Domains
from dscheck.checker.proof.one_size.induction import EncodedCti, Induction, InductionCounters
from dscheck.checker.proof.one_size.known_footprints import KnownFootprints
from dscheck.checker.proof.one_size.trace import build_cti_finding, build_cti_trace, list_in_flight
from dscheck.checker.proof.proof import DEFAULT_SEARCH_STATES, Cti, Proof, ProofRequest, ProofStats
from dscheck.checker.proof.solving import ProofAborted
from dscheck.checker.rules.audits.set_order import audit_set_order
from dscheck.checker.rules.audits.surroundings import Surroundings, run_precisely
from dscheck.checker.rules.system import System
from dscheck.checker.search.accounting import describe_bounds, describe_model
from dscheck.checker.search.counterexample import build_counterexample
from dscheck.checker.search.interrupts import raise_if_interrupted
from dscheck.checker.search.lint.mistakes import find_mistakes_in_source
from dscheck.checker.search.outcome import find_origin
from dscheck.checker.search.reports.headline import explain_undecided
from dscheck.checker.search.request import collect_names, model_parameters_first, resolve_model
from dscheck.checker.traces.finding import Finding
from dscheck.checker.traces.trace import Trace
from dscheck.common.account import Account, Doubt, Exercise, Omission, parse_accepted
from dscheck.common.errors import ModelError
from dscheck.common.interrupts import interruptible
from dscheck.common.limits import Budget, LimitReached, Limits, Progress, enforce_limits
from dscheck.common.resources import default_memory
from dscheck.common.spelling import suggest
from dscheck.common.verdict import Verdict

if TYPE_CHECKING:
    from dscheck._engine import Report
    from dscheck.checker.search.result import Result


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
_LAST_SEARCH_SHARE: Final = 0.9
"""Of the remaining time. The search must stop by itself, or the proof before it would be lost."""
_PROGRESS_INTERVAL_SECONDS: Final = 0.2
_OPEN_DOMAINS: Final = (
    "the proof covers only the values seen in the base case: "
    "limit unbounded variables with a @lemma or a @bound"
)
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
    accept: str | Iterable[str] = (),
    allow_vacuous: bool = False,
    strict: bool = False,
    infer: bool = True,
    fixed: Collection[str] | None = None,
    raise_on_interrupt: bool = False,
    progress: Progress | None = None,
    **params: Any,
) -> Proof:
    """Prove the @always properties of a model, for all sizes if possible.

    It infers lemmas, and tries all values of the integer parameters, then the given values, then a search.
    `free_parameters` lists those for which any value is covered. After a proof by a complete search, `stop`
    is "exhausted". The model's other properties are searched with the given values.

    Ctrl-C stops the proof and returns an undecided result whose `stop` is "interrupted", unless
    `raise_on_interrupt` is set.

    Args:
        model: a name or class, as in ``prove("two_phase_commit", nodes=12)``, or an instance.
        k: the depth of k-induction: the invariants are assumed in this many consecutive states.
        houdini: remove non-inductive lemmas until the rest are inductive.
        properties: prove only these @always properties, and search no others. Lemmas are always used.
        time: stop, undecided, after this many seconds.
        memory: stop, undecided, before the process exceeds this many bytes. Default: 80 % of the available.
        search: the state limit of the base case. A CTI is a real violation if this search reaches it.
        accept: the names of the doubts that do not prevent "holds", besides the model's `accepted_doubts`.
        allow_vacuous: accept all doubts.
        strict: report "undecided" instead of "holds" if an audit has only tested a sample.
        infer: if False, or with `k`, `houdini` or a lower `search`, use only the model's lemmas and the given
            parameters. A counterexample to induction then leaves it undecided, even after a complete search.
        fixed: a violation with other values of these parameters does not count. Default: those that were
            passed. A violation with other values of the rest is returned with these values as its `params`.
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
    request = ProofRequest(
        k=k,
        houdini=houdini,
        properties=None if properties is None else tuple(properties),
        time=time,
        memory=default_memory() if memory is None else memory,
        search=search,
        accept=parse_accepted(accept),
        allow_vacuous=allow_vacuous,
        strict=strict,
        infer=infer,
    )
    budget = Budget(Limits(seconds=request.time, memory=request.memory))
    kept = _select_fixed(resolved, fixed)

    def run() -> Proof:
        return run_precisely(lambda model: _Prover(model, request, kept, budget, progress).run(), resolved)

    return raise_if_interrupted(run) if raise_on_interrupt else run()


class _Prover:
    """One call of `prove`: runs its phases in order, and builds the result."""

    def __init__(
        self,
        model: Model,
        request: ProofRequest,
        fixed: Collection[str],
        budget: Budget,
        progress: Progress | None,
    ) -> None:
        self._last_report_seconds = float("-inf")
        self._model, self._request, self._progress = model, request, progress
        self._budget = budget
        self._properties = _select_properties(model, collect_names(request.properties))
        self._lemmas = [declared.name for declared in model.declared("lemma")]
        self._dropped_lemmas: list[str] = []
        self._others = [] if request.properties is not None else _list_unproved(model, self._properties)
        """The (name, kind) of the properties that only a search can check."""
        self._surroundings = Surroundings(model)
        self._counters = InductionCounters()
        self._discarded_calls = 0
        """The Python calls of the systems that `_prepare` has replaced."""
        self._audited = 0
        self._base: BoundedSearch | None = None
        self._base_stats: BaseCaseStats | None = None
        self._domains: Domains | None = None
        self._automatic = AutomaticPhases(model, request, fixed, self._report_progress)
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
        """Run the base case, the searches and the induction. Return a function that builds the outcome."""
        self._prepare()
        automatic, infers = self._automatic, self._request.infers
        is_large = len(self._model.layout.nodes) > _MANY_NODES
        is_proved = infers and is_large and automatic.try_all_sizes(self._properties)
        report = self._check_base_case(1 if is_proved else self._request.search)
        if is_proved and report.finding is None:
            return self._search_beside_inference()
        # This tests the runs of the base case, and further down those of the inductive step too.
        mode = "strict" if self._request.strict else "sample"
        self._system.audit_precision(report.trace, report.states, self._budget, mode)
        if report.finding is not None:
            audit_set_order(self._system, report, None, self._budget)
            return partial(self._report_violation, report)
        self._has_searched_all = self._audit_complete_search()
        if self._has_searched_all and (violation := self._search_open_orders()):
            return violation
        # A small model is searched first: the later phases may use up the time, and still leave a proof.
        if self._has_searched_all and (violation := self._search_given_size()):
            return violation
        if infers and (outcome := self._run_automatic_phases()):
            return outcome
        has_open_orders = automatic.complete_search is None and self._system.dict_order_audit.open_labels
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
        if not self._is_closed:
            return partial(self._build_proof, "domains")
        return self._search_others() or partial(self._build_proof, "proved")

    def _run_automatic_phases(self) -> Callable[[], Proof] | None:
        """Try all sizes, a longer search, and the given size. Return the outcome, if one of them decides."""
        automatic = self._automatic
        if automatic.try_all_sizes(self._properties):
            return self._search_beside_inference()
        if violation := self._search_given_size():
            return violation
        self._has_searched_all |= automatic.complete_search is not None
        if violation := self._search_other_sizes():
            return violation
        if not self._has_searched_all and automatic.try_given_size(self._properties):
            return self._search_others() or partial(self._build_proof, "proved")
        return None

    def _search_beside_inference(self) -> Callable[[], Proof]:
        """Search what such a proof leaves open: other properties, and parameters that are not free."""
        return self._search_others() or self._search_other_sizes() or partial(self._build_proof, "proved")

    def _search_given_size(self) -> Callable[[], Proof] | None:
        """Search once, as `explore` does, and return the outcome if there is a violation."""
        if self._automatic.search is not None:
            return None
        return self._adopt_violation(self._automatic.search_given_size(self._properties))

    def _search_others(self) -> Callable[[], Proof] | None:
        """Search the properties that cannot be proved. With a time limit, all of the rest is for them."""
        if not _need_search(self._others) or self._has_searched_others:
            return None
        if not (seconds := self._budget.seconds_left) or isinf(seconds):
            return self._search_given_size()
        return self._adopt_violation(
            self._automatic.search_given_size(self._properties, _LAST_SEARCH_SHARE * seconds)
        )

    @property
    def _has_searched_others(self) -> bool:
        result = self._automatic.search
        return result is not None and result.is_finished and not result.unchecked_liveness

    def _search_other_sizes(self) -> Callable[[], Proof] | None:
        result = self._automatic.search_other_sizes(self._properties)
        return None if result is None else self._adopt_violation(result)

    def _adopt_violation(self, result: Result) -> Callable[[], Proof] | None:
        return None if result.finding is None else partial(self._report_search, result)

    def _search_open_orders(self) -> Callable[[], Proof] | None:
        """Look for a violation with the orders of keys that the audit has not tried."""
        audit, seconds = self._system.dict_order_audit, self._budget.seconds_left
        if not audit.open_labels or seconds == 0:
            return None
        from dscheck.checker.search.ordered_search import MIN_STATES, is_message_label

        model, limit = self._model, None
        if not self._has_searched_all:  # `explore` decides the orders only after a complete search
            variables = frozenset(label for label in audit.open_labels if not is_message_label(label))
            model, limit = with_precision(model, Precision(variables)), MIN_STATES
        result = further_searches.search(
            model, self._properties, auto_walks=False, states=limit, time=seconds, memory=self._request.memory
        )
        if result.finding is None and further_searches.is_conclusive(result):
            audit.close()
        return self._adopt_violation(result)

    def _audit_set_order(self, report: Report, budget: Budget) -> None:
        mode = "strict" if self._request.strict else "sample"
        audit_set_order(self._system, report, None, budget, mode)
        self._is_set_order_audited = not budget.is_expired

    def _check_base_case(self, states: int) -> Report:
        """Run the bounded search. Search again after dropping a violated lemma."""
        request = self._request
        while True:
            # k-induction assumes k consecutive valid states, so the search covers at least k - 1 steps.
            self._base = BoundedSearch(self._system, states, request.k - 1, self._budget)
            self._base_stats = self._base.stats
            report = self._base.report
            if report.finding is None:
                return report
            kind, tree, _ = report.finding
            if not (kind == "always" and self._drop_lemmas([self._system.instances[tree].name])):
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

    def _check_inductive_step(self) -> EncodedCti | None:
        """Return a CTI, if there is one. Try again after dropping violated lemmas.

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
            if not self._drop_lemmas(violated):
                return cti

    def _report_violation(self, report: Report) -> Proof:
        counterexample = build_counterexample(
            self._system, report, seconds=self._budget.seconds_left, minimize=False
        )
        return self._build_proof("violation", finding=counterexample.finding, trace=counterexample.trace)

    def _report_search(self, result: Result) -> Proof:
        """Report the violation that a search has found, with the parameters of that search."""
        return replace(
            self._build_proof("violation", finding=result.finding, trace=result.trace),
            params=result.params,
            changed_params=tuple(
                name for name, value in result.params.items() if value != self._model.params.get(name)
            ),
            search_sentence=result.sentence(),
            base_case=BaseCaseStats(result.states, result.depth or 0, is_complete=False),
            notes=result.notes,
            folds_rounds=result.folds_rounds,
        )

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
        has_searched_all = self._has_searched_all and finding is None
        searched = self._others if self._has_searched_others else []
        unchecked = [one for one in _list_unproved(self._model, self._properties) if one not in searched]
        search_sentence = ""
        if stop in ("proved", "exhausted") and _need_search(self._others) and not searched:
            search = self._automatic.search
            search_sentence = (
                "there was no time for a search" if search is None else explain_undecided(search)
            )
        account = self._build_account(unchecked)
        if finding is None and (stop in ("proved", "exhausted") or has_searched_all):
            account += self._account_for_proof(searched)
        is_complete = stop in ("proved", "exhausted") and not search_sentence
        lemmas = (
            self._lemmas if inferred is None else [one for one in self._lemmas if one in inferred.own_lemmas]
        )
        is_open_ended = finding is None and not (self._is_closed or has_searched_all)
        return Proof(
            verdict=_decide_verdict(finding, account, is_complete=is_complete),
            notes=(_OPEN_DOMAINS,) if is_open_ended else (),
            account=account,
            origin=find_origin(type(self._model)),
            params=self._model.params,
            request=self._request,
            stop=stop,
            properties=tuple(self._properties),
            lemmas=tuple(lemmas),
            dropped=tuple(self._dropped_lemmas),
            searched_properties=tuple(searched),
            unchecked_properties=tuple(unchecked),
            search_sentence=search_sentence,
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

    def _build_account(self, unchecked: Sequence[tuple[str, str]]) -> Account:
        """If the base case has no state within the model's @bound, nothing counts as checked."""
        request, inferred = self._request, self._automatic.proof
        states = self._base_stats.states if self._base_stats is not None else 0
        checked = self._counters.checked if inferred is None else inferred.rules
        names = ", ".join(f"{name} ({kind})" for name, kind in unchecked)
        reason = "not searched" if request.properties is None else "not selected"
        return Account(
            exercised=(Exercise("state", states), Exercise("rule", checked)) if states else (),
            left_out=(Omission(names, len(unchecked), reason, ignored=True),) if unchecked else (),
            assumptions=tuple(describe_bounds(self._model)) if inferred is None else inferred.provisos,
            accepted=request.accept,
            allow_vacuous=request.allow_vacuous,
            strict=request.strict,
        )

    def _account_for_proof(self, searched: Sequence[tuple[str, str]]) -> Account:
        """Return the doubts and the assumptions that matter if there is no violation."""
        automatic = self._automatic
        account = describe_model(self._model) + Account(untested=tuple(self._find_doubts()))
        # The translation accepts no hidden state, and covers every order of a set or dict.
        if automatic.proof is None:
            account += self._system.build_audit_account()
        if (search := automatic.search) is None or not search.is_finished:
            return account
        # A proof by induction does not rest on the search, which then only shows slips in the model.
        is_needed = bool(searched) or (automatic.proof is None and automatic.complete_search is not None)
        if not is_needed:
            return account + Account(untested=tuple(_list_model_doubts(search)))
        known = {omission.name for omission in account.left_out}
        if (
            self._request.properties is not None
        ):  # the proof itself lists the properties that are not selected
            known.add("")
        return account + Account(
            left_out=tuple(one for one in search.account.left_out if one.name not in known),
            assumptions=search.account.assumptions,
            untested=search.account.untested,
        )

    def _find_doubts(self) -> Iterator[Doubt]:
        automatic = self._automatic
        has_searched = automatic.search is not None and automatic.search.is_finished
        if not has_searched:
            selected = (*self._properties, *self._lemmas)
            yield from find_mistakes_in_source(self._system, selected, is_complete=False)
        if not (self._is_set_order_audited or automatic.proof or has_searched):
            reason = "the audit stopped early, before it had tested the order of sets"
            yield Doubt(reason, "raise the limits", name="audit-stopped")
        if violation := automatic.unconfirmed:
            reason = f"{format_other_violation(violation)}, but no search has found that run in time"
            yield Doubt(reason, "explore that size, or fix the parameters", name="other-size")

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


def _select_fixed(model: Model, names: Collection[str] | None) -> Collection[str]:
    if names is None:
        return model._given_parameters
    listed = [names] if isinstance(names, str) else list(names)
    if unknown := [name for name in listed if name not in model.params]:
        raise ModelError(
            f"fixed: {model} has no parameter {unknown[0]!r}. {suggest(unknown[0], model.params)}"
        )
    return listed


def _list_unproved(model: Model, properties: Collection[str]) -> list[tuple[str, str]]:
    """Return (name, kind) of the properties that the proof does not cover."""
    declared = [(method.name, f"@{kind}") for kind in PROPERTIES for method in model.declared(kind)]
    ends = [("no deadlock", "@ends")] if any(not end.is_implicit for end in model.declared("ends")) else []
    return [(name, kind) for name, kind in declared if name not in properties] + ends


def _need_search(properties: Iterable[tuple[str, str]]) -> bool:
    """A goal only shows that a size is large enough, so a proof for a huge one does not wait for it."""
    return any(kind != "@sometimes" for _, kind in properties)


def _list_model_doubts(search: Result) -> Iterator[Doubt]:
    """Yield the doubts of a search, except those about its own audits."""
    return (doubt for doubt in search.account.untested if doubt not in search.audit_account.untested)


def _decide_verdict(finding: Finding | None, account: Account, *, is_complete: bool) -> Verdict:
    if finding is not None:
        return Verdict.INVALID if finding.kind == "fault" else Verdict.VIOLATED
    return account.verdict(complete=is_complete)
