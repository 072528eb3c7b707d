"""`Executor`: runs instances directly on states, and returns the leaves that tracked runs would.

It reports no errors. If a method raises, or breaks a rule of the notation, it declines, and a tracked run
takes over.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from time import perf_counter
from typing import TYPE_CHECKING, Any, Final, NamedTuple, cast

from dscheck.checker.notation.run import Disabled
from dscheck.checker.plain.containers import Unsupported
from dscheck.checker.rules.direct.encoded_run import Changes, EncodedRun
from dscheck.checker.rules.direct.shared_guards import SharedGuards
from dscheck.checker.rules.instances import STEPS, TRIGGER
from dscheck.checker.rules.runs.footprint import DISABLED
from dscheck.common.errors import recording_raised
from dscheck.common.limits import raise_if_out_of_memory

if TYPE_CHECKING:
    from dscheck._engine import DirectQuery, DirectReply
    from dscheck.checker.rules.compiled_model import CompiledModel
    from dscheck.checker.rules.direct.policy import Method, Policy
    from dscheck.checker.rules.runs.tracked_run import TrackedRun

_TIMING_STRIDE: Final = 32
"""One query in this many is timed for the profiler."""


class _Evaluator(NamedTuple):
    """How to run one tree's instance on the current state."""

    call: Callable[[], Any]
    is_step: bool = False
    """Whether `call` only runs the method. Otherwise it returns the reply."""
    shared_guards: SharedGuards | None = None


class Executor:
    """Runs the instances of one system. After an exception, such as Ctrl-C, it must not be used again."""

    def __init__(self, system: CompiledModel, policy: Policy) -> None:
        self.declined: set[int] = set()
        """The trees whose direct run has failed."""
        self.timings: defaultdict[int, float] = defaultdict(float)
        """The seconds of each tree in a sample of the last batch."""
        self._system, self._policy = system, policy
        self._run = EncodedRun(system.encoding, system.spec.encoding if system.spec else None)
        self._state = self._run.state
        self._evaluators: dict[int, _Evaluator] = {}
        self._shared_guards: dict[Method, SharedGuards] = {}
        self._raised: list[BaseException] = []

    @property
    def state(self) -> Changes:
        """The non-zero slots of the last state."""
        return [(slot, number) for slot, number in enumerate(self._run.encoded.numbers) if number]

    def answer(self, queries: list[DirectQuery]) -> list[DirectReply]:
        """Return the reply for each tree of each query.

        A query is (the slot changes from the previous query's state, the trees to run there, steps). Each
        step is (its slot changes, the step properties to check on it). A reply is a leaf, or a list of
        (picks, leaf) for a step with choices. An empty list declines.
        """
        run = self._run
        self.timings.clear()
        run.encoded.add_new_slots()
        run.load([(slot, 0) for slot, _ in self.state])
        if run.abstract is not None:
            run.abstract.add_new_slots()
        with self._system.model.layout.lock, recording_raised(self._raised):
            replies = run.call_installed(partial(self._answer_installed, queries))
        run.encoded.report_new_values()
        if run.abstract is not None:
            run.abstract.report_new_values()
        return replies

    def _answer_installed(self, queries: list[DirectQuery]) -> list[DirectReply]:
        run, numbers = self._run, self._run.encoded.numbers
        replies: list[DirectReply] = []
        for index, (changes, trees, steps) in enumerate(queries):
            evaluate = self._evaluate_all if index % _TIMING_STRIDE else self._evaluate_timed
            run.load(changes)
            evaluate(trees, replies)
            for forward, properties in steps:
                backward = [(slot, numbers[slot]) for slot, _ in forward]
                run.load(forward)
                run.step = backward, forward
                evaluate(properties, replies)
                run.step = None
                run.load(backward)
        return replies

    def _evaluate_timed(self, trees: Iterable[int], replies: list[DirectReply]) -> None:
        self._evaluate_all(self._time_each(trees), replies)

    def _time_each(self, trees: Iterable[int]) -> Iterator[int]:
        for tree in trees:
            started = perf_counter()
            yield tree
            self.timings[tree] += perf_counter() - started

    def _evaluate_all(self, trees: Iterable[int], replies: list[DirectReply]) -> None:
        """Run instances on the current state. For speed, the common ends of a step are handled inline."""
        evaluators, raised, state, written = self._evaluators, self._raised, self._state, self._state.written
        codec = self._run.encoded.codec
        disabled: set[int] = set()
        for tree in trees:
            if tree in disabled:
                replies.append(DISABLED)
                continue
            call, is_step, shared_guards = evaluators.get(tree) or self._add_evaluator(tree)
            try:
                try:
                    reply = call()
                except Disabled as failure:
                    if not is_step:
                        raise
                    if raised:  # an instance's `perform` has its own list
                        raised.pop()
                    reply = DISABLED
                    if written or state.needs_finish:
                        self._discard()
                        reply = self._enumerate_branches(call, DISABLED)
                    elif shared_guards is not None and not raised:
                        disabled |= shared_guards.find_disabled(tree, failure)
                else:
                    if is_step and reply is not None:
                        raise Unsupported
                    if is_step and (state.needs_finish or (reply := codec.take_outcome(written)) is None):
                        reply = self._enumerate_branches(call, self._commit())
                if raised:  # the method has caught it
                    raise Unsupported
            except KeyboardInterrupt:
                raise
            except BaseException as error:
                raise_if_out_of_memory(error)
                reply = self._decline(tree)
            replies.append(reply)

    def _decline(self, tree: int) -> DirectReply:
        self._discard()
        self._run.arities.clear()
        self._run.picks = ()
        self._raised.clear()
        self.declined.add(tree)
        return []

    def _add_evaluator(self, tree: int) -> _Evaluator:
        system, instance = self._system, self._system.instances[tree]
        perform = partial(instance.perform, cast("TrackedRun", self._run))
        call = partial(instance.source, system.model, *instance.args)  # `perform` without its checks
        if instance.kind == "action" and not system.model.layout.up:
            evaluator = _Evaluator(call, is_step=True, shared_guards=self._find_shared_guards(tree))
        elif instance.kind in STEPS:
            evaluator = _Evaluator(perform, is_step=True)
        elif instance.kind == "refines":
            evaluator = _Evaluator(partial(self._map, tree, perform))
        else:
            evaluator = _Evaluator(self._build_predicate(tree, call, perform))
        self._evaluators[tree] = evaluator
        return evaluator

    def _find_shared_guards(self, tree: int) -> SharedGuards | None:
        instances, surroundings = self._system.instances, self._system.surroundings
        if surroundings is None or surroundings.may_inspect_frames:
            return None
        method = self._policy.method_of(tree)
        if method not in self._shared_guards:
            arguments = {other: instances[other].args for other in method.trees}
            self._shared_guards[method] = SharedGuards(arguments)
        return self._shared_guards[method]

    def _build_predicate(
        self, tree: int, call: Callable[[], Any], perform: Callable[[], Any]
    ) -> Callable[[], int]:
        system, instance = self._system, self._system.instances[tree]
        state, if_true = self._state, system.encode_result(instance, 1)
        method = self._policy.method_of(tree)
        is_bool = instance.kind != "leads_to" and instance.formula is None

        def evaluate() -> int:
            result = call() if is_bool else None
            if result is True:
                leaf = if_true
            elif result is False:
                leaf = 0
            else:
                leaf = system.encode_result(instance, perform())
                method.has_trigger |= leaf >= TRIGGER
            if state.written or state.needs_finish:
                self._finish_reading()
                if state.written:
                    raise Unsupported
            return leaf

        return evaluate

    def _enumerate_branches(self, call: Callable[[], Any], leaf: int) -> DirectReply:
        """Run a step with all other combinations of choices, if any; `leaf` is the result of the first."""
        if not self._run.arities:
            return leaf
        run, branches = self._run, []
        picks: list[int] = []
        while True:
            if len(run.arities) < len(picks):
                raise Unsupported
            picks += [0] * (len(run.arities) - len(picks))
            if leaf != DISABLED:
                branches.append((picks.copy(), leaf))
            while picks and picks[-1] + 1 == run.arities[len(picks) - 1]:
                picks.pop()
            run.arities.clear()
            if not picks:
                run.picks = ()
                return branches or DISABLED
            picks[-1] += 1
            run.picks = picks
            leaf = self._run_branch(call)

    def _run_branch(self, call: Callable[[], Any]) -> int:
        try:
            if call() is not None:
                raise Unsupported
        except Disabled:
            del self._raised[-1:]
            self._discard()
            return DISABLED
        return self._commit()

    def _commit(self) -> int:
        """Finish an enabled step, undo it, and return its outcome."""
        run = self._run
        self._state.finish()
        if not (run.sent or run.taken or run.recorded):
            return run.encoded.take_outcome()
        effects, may_be_new = run.encode_messages()
        if may_be_new:
            self._system.register_messages(run.sent)
            run.encoded.add_new_slots()
        self._clear_messages()
        return run.encoded.take_outcome(effects)

    def _map(self, tree: int, perform: Callable[[], Any]) -> int:
        """Run a refinement mapping, and return its outcome."""
        assert self._run.abstract is not None
        perform()
        if self._state.needs_finish:
            self._finish_reading()
        self._system.claim_places(tree, self._state.written)
        return self._run.abstract.take_outcome()

    def _finish_reading(self) -> None:
        run = self._run
        if run.arities or run.sent or run.recorded:
            raise Unsupported
        self._state.finish()

    def _discard(self) -> None:
        """Undo everything that a run has done."""
        self._state.abandon()
        self._run.encoded.undo()
        if self._run.abstract is not None:
            self._run.abstract.undo()
        self._state.written.clear()
        self._clear_messages()

    def _clear_messages(self) -> None:
        self._run.sent.clear()
        self._run.taken.clear()
        self._run.recorded.clear()
