"""`Trial`: checks the original model, then searches and classifies one mutant at a time.

`Trial.check` gives a mutant the first status that fits:

    loops       a step exceeds the limit of loop iterations
    raises      the model raises an exception
    caught      a property fails
    undecided   the search reached a limit, or cannot run the mutant on this version of Python
    unchanged   the mutated code never ran, or the state graph is the original's
    survived    the state graph differs, although no property fails

A mutant may have infinitely many states, so its limits are multiples of what the original needed. Without
state graphs, as after a symbolic search, only the numbers of states are compared.
"""

from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from typing import Any, Final, NamedTuple

from dscheck.checker.mutation.comparison import Difference, Graph
from dscheck.checker.mutation.mutations import Mutations, Patch
from dscheck.checker.mutation.outcome import PROGRESS, Mutant
from dscheck.checker.mutation.switch import EndlessLoop, NotApplicable
from dscheck.checker.notation.bytecode import UnknownOperator
from dscheck.checker.notation.model import Model
from dscheck.checker.search.auditing import is_mutating
from dscheck.checker.search.counterexample import plain_counterexamples
from dscheck.checker.search.diagnostics.growth import find_outgrown
from dscheck.checker.search.explore import explore
from dscheck.checker.search.lint.mistakes import are_mistakes_skipped
from dscheck.checker.search.reduction.symmetry import NotSymmetric
from dscheck.checker.search.reports.headline import explain_undecided
from dscheck.checker.search.result import Result
from dscheck.common.errors import ModelError
from dscheck.common.formatting import plural
from dscheck.common.user_frames import frames_of, is_dscheck
from dscheck.common.verdict import Verdict

STATE_FACTOR: Final = 10
EXTRA_STATES: Final = 1_000
"""By default a mutant may have STATE_FACTOR times the original's states, and this many more."""
_ITERATION_FACTOR: Final = 10
_MIN_ITERATIONS: Final = 10_000
"""A step may loop `_ITERATION_FACTOR` times as often as any of the original's, and at least this often."""
_TIME_FACTOR: Final = 100
_MIN_SECONDS: Final = 120
"""The default time limit is only a last resort, for a step that hangs outside the user's loops."""
_MAX_COMPARED_STATES: Final = 2_000_000
"""The comparison keeps about a kilobyte for each state of the original."""


class Task(NamedTuple):
    key: str
    properties: tuple[str, ...] | None = None
    """If given, find out only whether one of these properties, or "deadlock", catches it."""


class Trial:
    def __init__(self, model: Model, options: Mapping[str, Any], **original_options: Any) -> None:
        """Check the original. `options` are those of `explore`; `original_options` apply to it alone."""
        self.model, self.options = model, options
        self.mutations = Mutations(model)
        self.patches = {patch.mutation.key: patch for patch in self.mutations.patches}
        # Without a patch, the switch only counts iterations. `is_mutating` keeps one audit on, even
        # with `audit="none"`: whether the model applies `is` to values, which direct runs may get wrong.
        with self.mutations.apply(None, None) as switch, is_mutating.set(True):
            self.original = original = explore(model, **options, **original_options)
        # States can be compared only at one precision, so the mutants start at that of the original.
        if original.graph and original.graph.system.model.layout.precision != model.layout.precision:
            self.model = original.graph.system.model
        self._max_iterations = max(_MIN_ITERATIONS, _ITERATION_FACTOR * switch.most_iterations)
        self.max_states: int = options["states"] or STATE_FACTOR * original.states + EXTRA_STATES
        self._seconds = options["time"] or max(_MIN_SECONDS, _TIME_FACTOR * original.seconds)
        is_comparable = original.graph is not None and original.states <= _MAX_COMPARED_STATES
        self._graph = Graph(original) if is_comparable and options["engine"] == "explicit" else None

    def check(self, task: Task, workers: int, memory: int | None = None) -> Mutant | None:
        """Classify one mutant.

        Return None if the mutation does not apply to its values, or the task's properties do not catch it.
        """
        patch = self.patches[task.key]
        mutant = Mutant(mutation=patch.mutation, status="undecided", explanation="")
        # A volatile variable makes no difference without crashes. The status is still "survived", so that the
        # user sees that its durability is untested.
        if patch.variable is not None and not self.model.layout.can_happen("crash"):
            explanation = f"no crash happens at this size: {self._suggest_crash()}"
            return replace(mutant, status="survived", explanation=explanation, more=False, fewer=False)
        with self.mutations.apply(patch, self._max_iterations) as switch:
            try:
                result = self._search(task, workers=workers, memory=self.options["memory"] or memory)
            except NotApplicable:
                return None
            except EndlessLoop as error:
                return replace(mutant, status="loops", explanation=str(error))
            except UnknownOperator as error:  # edited code has no source; that is no fault of the mutant
                return replace(mutant, status="undecided", explanation=f"it cannot be run: {error}")
            except Exception as error:  # such as from a specification that gets an unexpected value
                # An unexpected exception that dscheck's own code raised is a bug in dscheck.
                if not isinstance(error, ModelError) and is_dscheck(frames_of(error)[0].filename):
                    raise
                return replace(mutant, status="raises", explanation=f"the model becomes invalid: {error}")
            if result.finding is not None:
                return self._classify_finding(mutant, result)
            if task.properties is not None:
                return None
            # A volatile variable has no edited code, so only the comparison can show that it changes nothing.
            is_reached = switch.was_reached or patch.variable is not None
            return self._classify_uncaught(replace(mutant, states=result.states), patch, result, is_reached)

    def _search(self, task: Task, **resources: Any) -> Result:
        limits = {"states": self.max_states, "time": self._seconds, "audit": "none", "layers": None}
        options = {**self.options, **limits, **resources, "auto_walks": False, "raise_on_interrupt": True}
        options["direct"] = self.original.request.direct  # "off" if the original applies `is` to values
        if task.properties is not None:
            options["deadlock"] = "deadlock" in task.properties and self.original.request.deadlock
            names = [checked.name for checked in self.original.properties]
            options["properties"] = [name for name in task.properties if name in names]
        # Only a counterexample's length is needed, and the lints are pointless for a mutant.
        with (
            plain_counterexamples.set(True),
            are_mistakes_skipped.set(True),
            is_mutating.set(True),
        ):
            try:
                return explore(self.model, **options)
            except NotSymmetric:  # the mutation has broken the symmetry
                return explore(self.model, **{**options, "symmetry": "off"})

    def _classify_finding(self, mutant: Mutant, result: Result) -> Mutant:
        finding = result.finding
        assert finding is not None
        steps = None if result.trace is None else len(result.trace.steps)
        after = "" if steps is None else f" after {plural(steps, 'step')}"
        if finding.kind == "fault":  # an exception of the model, and not a crash or a lost message
            error = finding.failure.error if finding.failure else "an exception"
            return replace(
                mutant, status="raises", explanation=f"{finding.name} raises {error}{after}", steps=steps
            )
        name = PROGRESS if finding.kind == "stuck" else finding.name
        if finding.kind == "sometimes":  # a missed goal counts only if the original reaches it
            name = next((goal for goal in result.unreached if goal not in self.original.unreached), "")
            if not name:
                explanation = f"{finding.name} is never reached, nor is it in the original within --depth"
                return replace(mutant, status="undecided", explanation=explanation, states=result.states)
        texts = {"sometimes": f"{name} is never reached", "deadlock": f"a deadlock{after}"}
        explanation = texts.get(finding.kind, f"{finding.name} fails{after}")
        return replace(mutant, status="caught", explanation=explanation, caught_by=name, steps=steps)

    def _classify_uncaught(self, mutant: Mutant, patch: Patch, result: Result, is_reached: bool) -> Mutant:
        # A doubt, such as an action that is never enabled, makes the verdict undecided. But if the search has
        # finished and decided every property, it is certain that none catches the mutant, so go on.
        is_only_doubted = result.is_finished and not result.undecided
        if result.verdict is not Verdict.HOLDS and not is_only_doubted:
            return replace(mutant, status="undecided", explanation=self._explain_undecided(result))
        if not is_reached and result.stop == "exhausted":
            explanation = "no step runs this code at this size"
            return replace(mutant, status="unchanged", explanation=explanation, more=False, fewer=False)
        if self._graph is None or result.graph is None:
            return self._classify_by_count(mutant, result)
        if not result.graph.system.model.layout.precision.has_same_states(self.model.layout.precision):
            explanation = "no property fails, although it shares a container or uses the order of keys"
            return replace(mutant, status="survived", explanation=explanation)
        difference = self._graph.compare(result, partial(self.mutations.suspend, patch))
        return self._classify_difference(mutant, result, difference)

    def _suggest_crash(self) -> str:
        names = [name for name, param in self.model.parameters().items() if param.fault == "crash"]
        return f"try --{names[0].replace('_', '-')} 1" if names else 'add `crashes: int = budget("crash", 1)`'

    def _explain_undecided(self, result: Result) -> str:
        if result.stop not in ("states", "time", "memory"):
            return explain_undecided(result)
        growing = result.growing
        if not growing and result.graph is not None and self.original.graph is not None:
            growing = find_outgrown(result.graph.system, self.original.graph.system)
        advice = f"raise --{result.stop}"
        if growing:
            advice = f"{', '.join(growing[:2])} may be unbounded; limit that with an @always, or accept it"
        if result.stop == "states":
            return f"no property fails in the first {self.max_states:,} states: {advice}"
        return f"no property fails within the {result.stop} limit: {advice}"

    def _classify_by_count(self, mutant: Mutant, result: Result) -> Mutant:
        """Classify a mutant without state graphs, where equal counts prove nothing."""
        extra = result.states - self.original.states
        if "depth" in (result.stop, self.original.stop):
            return replace(
                mutant,
                status="undecided",
                explanation=f"no property fails up to depth {result.request.depth}",
            )
        if not extra:
            explanation = "as many states, no property fails; the runs of such a search cannot be compared"
            return replace(mutant, status="undecided", explanation=explanation)
        difference = Difference(more=extra > 0, fewer=extra < 0)
        # The count shows one kind of difference, and leaves the other unknown.
        mutant = replace(mutant, more=True) if extra > 0 else replace(mutant, fewer=True)
        return replace(mutant, status="survived", explanation=_explain_survivor(difference, extra))

    def _classify_difference(self, mutant: Mutant, result: Result, difference: Difference) -> Mutant:
        """Classify a mutant by its state graph.

        Two cases are undecided. If the mutant's search stopped at the depth limit, a property may fail in a
        deeper run. If only the original's did, and no difference was found, a deeper run may still differ.
        In both cases a difference that was found is certain, but the absence of one is unknown (None).
        """
        mutant = replace(
            mutant,
            trace=difference.trace,
            contrast=difference.contrast,
            lost_trace=difference.lost_trace,
            lost_state=difference.lost_state,
        )
        is_same = not (difference.more or difference.fewer)
        if result.stop == "depth" or (is_same and self.original.stop == "depth"):
            runs = "the same runs" if is_same else "other runs, but no property fails"
            return replace(
                mutant,
                status="undecided",
                explanation=f"{runs} up to depth {result.request.depth}",
                more=difference.more or None,
                fewer=difference.fewer or None,
            )
        mutant = replace(mutant, more=difference.more, fewer=difference.fewer)
        if is_same:
            return replace(
                mutant, status="unchanged", explanation="the same states and transitions at this size"
            )
        extra = result.states - self.original.states
        return replace(mutant, status="survived", explanation=_explain_survivor(difference, extra))


def _explain_survivor(difference: Difference, extra: int) -> str:
    count = plural(abs(extra), "more state" if extra > 0 else "fewer state")
    if difference.more and difference.fewer:
        return f"other runs ({count if extra else 'as many states'})"
    if extra:
        return count
    return "more transitions" if difference.more else "fewer transitions, but the same states"
