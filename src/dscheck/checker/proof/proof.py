"""`Proof`: the verdict and statistics of `prove`, with a counterexample to induction if there is one.

The JSON still uses the names that fields had in earlier releases.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import asdict, astuple, dataclass, replace
from typing import Annotated, Any, Final

from dscheck.checker.proof import inference_report
from dscheck.checker.proof.all_sizes.result import Inference
from dscheck.checker.proof.one_size.bounded_search import BaseCaseStats
from dscheck.checker.search.outcome import ModelOutcome
from dscheck.checker.traces.finding import Finding
from dscheck.checker.traces.terminal import format_finding, format_raising_step, format_start, format_step
from dscheck.checker.traces.trace import Trace, TraceMessage
from dscheck.common.account import check_strictness
from dscheck.common.formatting import format_duration, join_with_and, plural
from dscheck.common.limits import STOP_REASONS
from dscheck.common.option_names import format_option
from dscheck.common.options import Option, require_positive
from dscheck.common.outcome import to_plain_json
from dscheck.common.report.tree import Block, Fact, Figure, Paragraph, Preformatted
from dscheck.common.shared_options import ACCEPT, ALLOW_VACUOUS, MEMORY, PROPERTIES, STRICT, TIME
from dscheck.common.stored import PROOF
from dscheck.common.text import Line
from dscheck.common.verdict import Verdict

_SMALL_STATE: Final = 12
"""With at most this many variables, a report shows all of the first state of a CTI."""

DEFAULT_SEARCH_STATES: Final = 20_000
"""The size of the base-case search. This takes a second or two."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ProofRequest:
    """The arguments of `prove` that determine the result. None means no limit."""

    k: Annotated[int, Option("Proof", "integer", "Depth of k-induction.")] = 1
    houdini: Annotated[
        bool,
        Option("Proof", "flag", "Drop lemmas that are not inductive, and try again with the rest (Houdini)."),
    ] = False
    properties: Annotated[
        tuple[str, ...] | None, PROPERTIES.adapt("It must be an @always. No other property is then searched.")
    ] = None
    time: Annotated[float | None, TIME] = None
    memory: Annotated[int | None, MEMORY] = None
    search: Annotated[
        int,
        Option(
            "Proof", "integer", "Before the inductive step, check the invariants in up to N reachable states."
        ),
    ] = DEFAULT_SEARCH_STATES
    accept: Annotated[tuple[str, ...], ACCEPT] = ()
    allow_vacuous: Annotated[bool, ALLOW_VACUOUS] = False
    strict: Annotated[bool, STRICT] = False
    infer: Annotated[
        bool,
        Option(
            "Proof",
            "switch",
            "Infer lemmas, try all sizes, and accept a complete search. Off with --k, --houdini "
            "or a lower --search.",
            default_text="on",
        ),
    ] = True

    def __post_init__(self) -> None:
        require_positive(self, "k", "search", "time", "memory")
        check_strictness(strict=self.strict, allow_vacuous=self.allow_vacuous)

    @property
    def infers(self) -> bool:
        """`k` and `houdini` ask for an induction with the user's lemmas alone. Inference searches
        many more states than a lowered `search` allows."""
        return self.infer and self.k == 1 and not self.houdini and self.search >= DEFAULT_SEARCH_STATES


@dataclass(frozen=True, slots=True)
class Cti:
    """A counterexample to induction: states that satisfy all invariants, and a step that violates one."""

    finding: Finding
    """The violation after the last step, or its exception."""
    trace: Trace
    """The trace starts in a state that need not be reachable."""
    in_flight: tuple[TraceMessage, ...]
    """The messages in flight before the first step."""
    label: str
    """The last step as a trace prints it, such as `read(c1)`."""

    @property
    def has_raised(self) -> bool:
        """Whether the last step itself raised, and so is not in the trace.

        Otherwise, a fault comes from a method that was evaluated after that step, such as an invariant.
        """
        return self.finding.kind == "fault" and self.finding.name == self.label

    def to_json(self) -> dict[str, Any]:
        """Return the counterexample as JSON-compatible data."""
        return {
            "finding": self.finding.to_json(),
            "trace": self.trace.to_json(),
            "in_flight": [list(astuple(message)) for message in self.in_flight],
            "step": self.label,
        }


@dataclass(frozen=True, slots=True)
class ProofStats:
    """The size and progress of a proof."""

    footprints: int
    """Runs of the model's methods. Each covers all states that agree on what it read."""
    rules: int
    """The footprints that are steps and change the state, and so may violate an invariant."""
    checked: int
    """The rules that were shown to preserve all invariants; all of them if the proof succeeded."""
    slots: int
    """The parts of the state (variables, members of sets, messages) with more than one possible value."""
    values: int
    """The total number of possible values of these slots."""


@dataclass(frozen=True, kw_only=True, repr=False)
class Proof(ModelOutcome):
    """The outcome of `prove`.

    `stop` is one of:

    * proved: the invariants are inductive;
    * exhausted: they hold in all reachable states, and no induction has shown that;
    * violation: a run violates a property, with the given parameters or with `changed_params`;
    * gap: there is a `cti`;
    * domains: no counterexample was found, but some variable has too many values, or unboundedly many;
    * time, memory, interrupted, or Z3's reason for giving up.
    """

    request: ProofRequest

    properties: tuple[str, ...]
    """The @always properties to prove."""
    lemmas: tuple[str, ...]
    """The @lemma methods that were assumed and proved together with them."""
    dropped: tuple[str, ...]
    """The lemmas that `houdini=True` has removed, because they are not inductive."""
    unchecked_properties: tuple[tuple[str, str], ...]
    """(name, kind) of the model's other properties, which neither the proof nor a search covers."""
    searched_properties: tuple[tuple[str, str], ...] = ()
    """(name, kind) of those that cannot be proved, and that a search has checked with these parameters."""
    search_sentence: str = ""
    """What a search has found, if that decides: a violation, or why it did not finish those properties."""
    changed_params: tuple[str, ...] = ()
    """If there is a violation at another size than the given one: the names of the `params` that differ."""
    is_bounded: bool
    """Whether a @bound limits what is proved."""
    is_closed: bool
    """Whether all values that steps can write were considered. If not, only those of the base case were."""

    has_searched_all: bool = False
    """Whether the base case has visited all reachable states without a violation, and passed the audits."""

    cti: Cti | None
    """The counterexample to induction, if there is one."""
    base_case: BaseCaseStats | None
    """The extent of the base-case search; None if it was aborted."""

    covered: ProofStats
    solver_queries: int
    """The number of calls to Z3."""
    inference: Inference | None = None
    """The outcome of the search for lemmas; None if there was none."""

    @property
    def free_parameters(self) -> tuple[str, ...]:
        """The parameters for all of whose values the invariants are proved."""
        return tuple(self.inference.free) if self.inference is not None and self else ()

    @property
    def inferred_lemmas(self) -> tuple[str, ...]:
        """The source of each lemma that the proof has found."""
        return () if self.inference is None else self.inference.lemmas

    def to_certificate(self) -> str | None:
        """Return an SMT-LIB script whose every answer is `unsat`; None without a proof by inference."""
        return self.inference.certificate if self.inference is not None and self.inference.is_proved else None

    @property
    def holds_by_search(self) -> bool:
        """Whether the search alone shows that the invariants hold, whatever became of the induction."""
        return self.has_searched_all and not self.account.obstacle

    @property
    def evidence(self) -> tuple[Finding | None, Trace | None]:
        return super().evidence if self.cti is None else (self.cti.finding, self.cti.trace)

    def sentence(self) -> str:
        return _format_headline(self)

    def summary_rows(self, *, verbose: bool = False) -> Iterator[tuple[str, str]]:
        return _format_summary(self, verbose)

    def _describe_finding(self) -> list[Fact]:
        advice = (Fact("" if number else "next", text) for number, text in enumerate(_advise(self)))
        return [*super()._describe_finding(), *advice]

    def account_rows(self) -> Iterator[tuple[str, str]]:
        """Yield the rows of the account, unless the proof has failed."""
        if self.stop in ("proved", "exhausted") or self.has_searched_all:
            yield from super().account_rows()

    def summary_lines(self) -> Iterator[str]:
        yield from super().summary_lines()
        if in_flight := self._describe_in_flight():
            yield in_flight

    def _describe_in_flight(self) -> str:
        if self.cti is None or not self.cti.in_flight:
            return ""
        return f"in flight before the first step: {', '.join(map(str, self.cti.in_flight))}"

    def _build_details(self) -> Iterator[Block]:
        if self.cti is None:
            yield from super()._build_details()
        else:
            yield Figure(self._draw_evidence, fallback=[Preformatted(list(_format_cti(self.cti)))])
        if self.inference is not None and self.finding is None:
            yield from inference_report.build_details(self.inference)

    def _draw_evidence(self) -> str:
        from dscheck.common.report.html import render_block  # slow to import, and seldom needed

        return render_block(Paragraph(self._describe_in_flight())) + super()._draw_evidence()

    def to_json(self) -> dict[str, Any]:
        """Return the proof as JSON-compatible data, as described in docs/reference/json.md#prove."""
        data = {
            **self._header_json(PROOF),
            "properties": list(self.properties),
            "lemmas": list(self.lemmas),
            "dropped": list(self.dropped),
            "searched": dict(self.searched_properties),
            "unseen": dict(self.unchecked_properties),
            "is_bounded": self.is_bounded,
            "is_closed": self.is_closed,
            "holds_by_search": self.holds_by_search,
            "gap": None if self.cti is None else self.cti.to_json(),
            **self._evidence_json(),
            "reach": None if self.base_case is None else asdict(self.base_case),
            "inference": None if self.inference is None else inference_report.to_json(self.inference),
            "covered": asdict(self.covered),
            "cost": {
                "seconds": round(self.seconds, 3),
                "python_calls": self.python_calls,
                "questions": self.solver_queries,
                "audited": self.audited,
            },
        }
        return to_plain_json(data)


def _format_headline(proof: Proof) -> str:
    verb = "holds" if len(proof.properties) == 1 else "hold"
    claim = f"{join_with_and(proof.properties)} {verb}"
    if proof.finding is not None:
        return _format_violation(proof)
    if proof.search_sentence:
        unfinished = join_with_and(name for name, _ in proof.unchecked_properties)
        return f"{proof.model} is undecided: {claim}, but the search of {unfinished} did not finish"
    if proof.stop in ("proved", "exhausted") and proof.account.exercised and proof.account.open_doubts:
        return f"{proof.model} is undecided: {proof.account.obstacle}"
    if proof.inference is not None and proof.free_parameters:
        scope = inference_report.format_scope(proof.inference)
        return f"{proof.model} is proved for {scope}: {claim} in every state"
    size = ", for these parameters" if proof.inference is not None and proof.inference.obstacle else ""
    if proof.verdict is Verdict.HOLDS and proof.stop == "proved":
        scope = " within its bound" if proof.is_bounded else ""
        return f"{proof.model} is proved by induction{size}: {claim} in every state{scope}"
    if proof.holds_by_search:
        assert proof.base_case is not None
        searched = f"{claim} in all its {plural(proof.base_case.states, 'state')}"
        if proof.verdict is Verdict.HOLDS:
            return f"{proof.model} is proved by search{size}: {searched}"
        reason = _format_stop(proof)
        if proof.cti is not None:
            reason = f"from an unreachable state, {_summarize_cti(proof.cti)}"
        return f"{proof.model} is not proved by induction, although {searched}: {reason}"
    if proof.cti is not None:
        return f"{proof.model} is not proved: {_summarize_cti(proof.cti)}"
    return f"{proof.model} is undecided: {_format_stop(proof)}"


def _summarize_cti(cti: Cti) -> str:
    finding = cti.finding
    suffix = f" for {finding.arguments_text}" if finding.arguments_text else ""
    if finding.kind == "fault":
        raised = finding.failure.kind if finding.failure else "an exception"
        if cti.has_raised:
            return f"{cti.label} raises {raised} in a state that satisfies all invariants"
        return f"{finding.name} raises {raised} after {cti.label}"
    kind = "lemma " if finding.kind == "lemma" else ""
    return f"a step violates {kind}{finding.name}{suffix}"


def _format_violation(proof: Proof) -> str:
    finding, trace = proof.finding, proof.trace
    assert finding is not None
    if changed := {name: proof.params[name] for name in proof.changed_params}:
        return f"{proof.search_sentence}, with {inference_report.format_parameters(changed)}"
    if proof.search_sentence:
        return proof.search_sentence
    steps = len(trace.steps) if trace is not None else 0
    after = f"after {plural(steps, 'step')}" if steps else "at the start"
    if finding.kind == "fault":
        raised = finding.failure.kind if finding.failure else "an exception"
        return f"{proof.model} is invalid: the model raised {raised} in {finding.name}, {after}"
    kind = "lemma " if finding.kind == "lemma" else ""
    suffix = f" for {finding.arguments_text}" if finding.arguments_text else ""
    return f"{proof.model} violates {kind}{finding.name}{suffix}, {after}"


def _format_stop(proof: Proof) -> str:
    """Return why a proof without a counterexample is undecided."""
    match proof.stop:
        case "domains":
            assert proof.base_case is not None, "domains come from a search"
            names = join_with_and(proof.properties)
            seen = f"the values seen in {plural(proof.base_case.states, 'state')}"
            return f"some variables are unbounded; from {seen}, no step violates {names}"
        # The proof succeeded, but the verdict is not "holds". Without an exercised state, it is vacuous.
        case "proved" | "exhausted" if proof.account.exercised:
            return proof.account.obstacle
        case "proved":
            return "no initial state is within its bound"
        case "time":
            return f"the time limit of {format_duration(proof.request.time or 0)} was reached"
        case "memory":
            return STOP_REASONS["memory"]
        case "interrupted":
            return "it was interrupted"
    return f"Z3 gave up: {proof.stop}"


def _format_summary(proof: Proof, verbose: bool) -> Iterator[tuple[str, str]]:
    if proof.lemmas:
        yield "with", f"lemma{'s' if len(proof.lemmas) > 1 else ''} {', '.join(proof.lemmas)}"
    if proof.inference is not None and proof.finding is None:
        yield from inference_report.format_rows(proof.inference, proof.params)
    if proof.dropped:
        yield "dropped", f"{', '.join(proof.dropped)}: not inductive"
    if proof.cti is not None:
        yield "reachable", _format_reachability(proof)
    elif proof.base_case is not None and proof.stop != "proved":
        yield "searched", _format_search(proof, proof.base_case)
    if proof.stop == "proved":
        method = "induction" if proof.request.k == 1 else f"{proof.request.k}-induction"
        yield "covered", f"the initial states, and by {method} every step"
    if proof.stop == "exhausted" and proof.inference is None:
        yield "induction", "not finished: it must also cover the unreachable states, which are too many"
    covered = proof.covered
    if verbose and covered.footprints:
        prefix = "" if proof.stop == "proved" else f"{covered.checked:,} of "
        places = f"{plural(covered.slots, 'slot')} with {plural(covered.values, 'value')}"
        rules = f"{prefix}{plural(covered.rules, 'rule')}"
        yield "size", f"{plural(covered.footprints, 'footprint')}, {rules}; {places}"
    if proof.searched_properties and proof.finding is None:
        names = ", ".join(f"{name} ({kind})" for name, kind in proof.searched_properties)
        yield "unproved", f"{names}: searched with these parameters only, without a violation"
    elif proof.search_sentence and proof.finding is None:
        yield "search", proof.search_sentence
    if verbose:
        calls = f"{plural(proof.python_calls, 'Python call')}, {plural(proof.solver_queries, 'Z3 call')}"
        yield "cost", f"{format_duration(proof.seconds)}, {calls}"


def _format_search(proof: Proof, base_case: BaseCaseStats) -> str:
    states = plural(base_case.states, "state")
    if proof.finding is not None:
        return states
    if base_case.is_complete:
        return f"all {states} that are reachable with these parameters, without a violation"
    return f"{states}, without a violation up to depth {base_case.depth}"


def _advise(proof: Proof) -> Iterator[str]:
    """Yield what the user can do about a proof that has not succeeded by induction."""
    if proof.changed_params:
        options = join_with_and(format_option(name) for name in proof.changed_params)
        yield f"if that size does not matter, give {options} yourself, or limit the values in `param(...)`"
    if proof.finding is None and proof.search_sentence:
        selection = " ".join(f"--property {name}" for name in proof.properties)
        yield f"choose smaller parameters, allow more --time, or prove only the invariants: {selection}"
        return
    if proof.finding is not None or proof.stop in ("proved", "interrupted"):
        return
    if proof.stop == "exhausted":
        if proof.inference is not None:
            if proof.inference.blocker is not None and proof.inference.violation is None:
                yield "for a proof by induction, add a @lemma that is false in the state `before`"
        elif proof.request.time is None:
            yield f"for a proof by induction, allow it more time, as with {format_option('time', '600')}"
        return
    if proof.holds_by_search:
        yield "with these parameters, the search is a proof, and `dscheck explore` is all that you need"
    elif proof.base_case is not None:
        yield "`dscheck explore`, or smaller parameters, may show whether the invariants are true"
    if proof.cti is not None:
        condition = "for a proof by induction" if proof.holds_by_search else "if they are"
        yield f"{condition}, add a @lemma that is false in the state `before`"
    elif proof.stop == "domains":
        yield "for a proof by induction, limit the variables that keep growing with a @lemma"
    else:
        yield "for a proof by induction, raise the limits, or let each method read less of the state"


def _format_reachability(proof: Proof) -> str:
    base_case = proof.base_case
    assert base_case is not None, "the base case precedes any CTI"
    states = plural(base_case.states, "state")
    if base_case.is_complete:
        return f"no: the trace's first state is not among the model's {states}"
    return f"unknown: the trace's first state is not among the {states} searched (depth {base_case.depth})"


def _format_cti(cti: Cti) -> Iterator[Line]:
    if reason := list(format_finding(cti.finding)):
        yield from (*reason, Line("plain", ""))
    yield Line("step", "     before")
    variables = cti.trace.start
    shown = tuple(variables) if len(variables) <= _SMALL_STATE else cti.trace.free
    yield from format_start(replace(cti.trace, free=shown))
    if omitted := len(variables) - len(shown):
        yield Line("note", f"       omitted: {plural(omitted, 'variable')} as in the initial state")
    yield from (Line("sent", f"       in flight: {message}") for message in cti.in_flight)
    for number, step in enumerate(cti.trace.steps, 1):
        yield Line("step" if step.is_needed else "note", f"{number:3}  {step.label}")
        yield from format_step(step)
    yield from format_raising_step(cti.finding, len(cti.trace.steps) + 1)
