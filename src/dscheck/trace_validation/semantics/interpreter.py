"""The successors of a state under a reading, or the reasons why it has none.

For `Reading("timeout", after={"term": 2})`, `Interpreter.apply` does this:

1. `StepFinder` lists the steps that it may mean: `timeout(s1)`, `timeout(s2)` and `timeout(s3)`.
2. `StepRunner` runs each, once for every combination of its choices, and drops the disabled runs.
3. `LogComparison` compares the sent messages and the facts with the log, here that the node's `term` is 2.
4. `Invariants` checks the properties.

Each run that remains is a successor. What the log left open, here the node, is counted in its `guesses`. The
reasons why the other runs fail go to the `Observer`.
"""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import fields, replace
from functools import partial
from typing import TYPE_CHECKING, Any, Final, cast

from dscheck.checker.notation.codec import copy_value
from dscheck.checker.notation.run import running
from dscheck.checker.notation.variables import variables_of
from dscheck.trace_validation.readings import Facts, LogError, Reading
from dscheck.trace_validation.semantics.candidates import SavedStep, StepFinder
from dscheck.trace_validation.semantics.comparison import LogComparison
from dscheck.trace_validation.semantics.execution import Context, Execution
from dscheck.trace_validation.semantics.facts import Variables
from dscheck.trace_validation.semantics.guesses import GuessCounts, GuessKind, add_guess
from dscheck.trace_validation.semantics.invariants import Invariants
from dscheck.trace_validation.semantics.matching import (
    ATOMS,
    matches_in_any_order,
)
from dscheck.trace_validation.semantics.mismatch import (
    Mismatch,
    Stage,
)
from dscheck.trace_validation.semantics.network import Envelope
from dscheck.trace_validation.semantics.observer import Observer
from dscheck.trace_validation.semantics.sends import (
    forget_sends,
    list_senders,
    note_sends,
)
from dscheck.trace_validation.semantics.state import Cells, Location, Move, Path, State, Violation
from dscheck.trace_validation.semantics.step_runner import StepRunner
from dscheck.trace_validation.semantics.steps import (
    Steps,
    get_actor,
    list_guessed_parameters,
)

if TYPE_CHECKING:
    from dscheck.checker.notation.nodes import Node
    from dscheck.checker.rules.instances import Instance

_ANY_STEP: Final = Reading()
"""The reading of a hidden step, which constrains nothing."""


class Interpreter:
    def __init__(
        self,
        context: Context,
        properties: Collection[str],
        poll: Callable[[], None],
        *,
        complete_sends: bool,
        counts_copies: bool,
        sends_are_inline: bool,
    ) -> None:
        """`poll` is called before each run of a step.

        With `complete_sends`, the log must show every sent message before its sender's next step. The other
        two flags are those of `Request`.
        """
        self.context, self._complete_sends = context, complete_sends
        self._counts_copies, self._sends_are_inline = counts_copies, sends_are_inline
        if counts_copies:
            context.network.count_equal_messages()
        self.variables = Variables(context)
        self.steps = Steps(context, self.variables)
        self.invariants = Invariants(context, properties)
        self.observer = Observer(context)
        self.finder = StepFinder(context, self.variables, self.steps, self.observer)
        self._runner = StepRunner(context, self.observer, poll)
        self.comparison = LogComparison(context, self.variables, self.steps, self.observer)
        self.first_violation: tuple[str, Location] | None = None
        """The first property that any attempted run violated."""
        self.is_tolerant = False
        """Whether a state that violates a property is a successor too."""
        self.violations = 0
        """The number of attempted steps that were dropped because they violated a property."""
        self.dropped: set[tuple[str, Location, int]] = set()
        """The distinct states that were dropped so: the property, the line, and the hash of each."""
        self.taken: set[str] = set()
        """The names of the steps that gave a successor, even if the search later dropped that state."""
        self.assigned: dict[str, Location] = {}
        """The variables that got values from the log, and where they last did."""

    def list_names(self) -> set[str]:
        model, steps = self.context.model, self.steps
        return {
            *(name for owner in (model, *model.layout.nodes) for name in variables_of(type(owner))),
            *(name for step in steps.names for name in steps.list_parameters(step)),
            *(field.name for cls in steps.message_classes for field in fields(cls)),
        }

    def list_initial_states(self) -> list[State]:
        states = []
        for start in self.context.model.layout.starts:
            run = Execution(self.context, {})
            for place, value in start.values.items():
                run.write(place, value)
            for collection, keys in start.orders:
                run.reorder(collection, list(keys))
            for message in start.sent:
                run.send(message)
            note_sends(run, None)
            state = State(run.delta)
            if self._admit(self.invariants.check_start(run.delta), None, state, Location("", 0)):
                states.append(state)
        return states

    def apply(self, state: State, reading: Reading, where: Location) -> list[State]:
        self.observer.where = where
        if self._complete_sends and isinstance(reading, SavedStep):
            # A saved step lists no sends, so `complete_sends` must not demand them before or after it.
            successors = self._apply_one(forget_sends(self.context, state), reading, where)
            return [forget_sends(self.context, after) for after in successors]
        if reading.previous is None:
            return self._apply_one(state, reading, where)
        starts = self.apply(state, reading.previous, where)
        return [after for start in starts for after in self._apply_one(start, reading, where)]

    def apply_hidden(self, state: State, names: Collection[str], where: Location) -> Iterator[State]:
        view, classes = Execution(self.context, state.delta), self.steps.message_classes
        for name in names:
            if name in self.steps.fixed:
                steps = self.steps.select_hidden(name)
            else:
                steps = list(self.steps.list_deliveries(view, name, classes, {}))
            for step in steps:
                yield from self._take(state, step, _ANY_STEP, get_actor(step), where)

    def _apply_one(self, state: State, reading: Reading, where: Location) -> list[State]:
        """Apply a reading, without the `previous` ones that it is chained to.

        A fact such as `term` names a variable of the reading's node. If the reading has no node, the fact is
        about the actor. The facts from `before` are then compared separately for each candidate step.
        """
        self.observer.reading, self.observer.step = reading, None
        node = None if reading.node is None else self.variables.get_node(reading.node)
        if reading.assign:
            state = self._assign(state, node, reading.assign, where)
            changed = state.path.move.changed if state.path else ()
            if not self._admit_change(None, state, changed, where):
                return []
        if reading.action is None and reading.receives is None:
            return self._apply_facts(state, reading, node)
        if node is not None and reading.before:
            state = state.copy()
            if not self.comparison.matches_facts(state, node, reading.before, Stage.BEFORE):
                return []
        if isinstance(reading.receives, (list, tuple)):
            return self._apply_batch(state, reading, node, where)
        successors: list[State] = []
        if len(steps := self.finder.find_steps(state, reading, node)) > 1:
            state = replace(state, guesses=self._count_guessed_step(state.guesses, steps))
        for step in steps:
            self.observer.step = step
            owner, start = node or get_actor(step), state
            if node is None and reading.before:
                start = state.copy()
                if not self.comparison.matches_facts(start, owner, reading.before, Stage.BEFORE):
                    continue
            successors += self._take(start, step, reading, owner, where)
        return successors

    def _count_guessed_step(self, guesses: GuessCounts, candidates: Collection[Instance]) -> GuessCounts:
        first = next(iter(candidates))
        if first.name not in self.steps.fixed:
            return add_guess(guesses, GuessKind.GUESSED_MESSAGES, type(first.args[-1]).__name__)
        for name in list_guessed_parameters(self.steps.list_parameters(first.name), candidates).values():
            guesses = add_guess(guesses, GuessKind.GUESSED_ARGUMENTS, f"{name} of {first.name}")
        return guesses

    def _assign(self, state: State, node: Node | None, values: Facts, where: Location) -> State:
        with running(run := Execution(self.context, dict(state.delta))):
            for path, value in values.items():
                owner, name = self.variables.find_variable(node, path)
                setattr(owner, name, copy_value(value))  # several states may get this value
                self.assigned[name] = where
        move = Move(None, where, False, run.old, changed=_list_changed(run), entries=[*run.changed_entries])
        self.observer.note_owners(run)
        return State(run.delta, Path(move, state.path), state.guesses, state.violation)

    def _apply_facts(self, state: State, reading: Reading, node: Node | None) -> list[State]:
        """Apply a reading without a step. Its `sends` must be unshown messages of earlier steps.

        Both `before` and `after` describe this one state, so a mismatch in either has the stage BEFORE.
        """
        delta = dict(state.delta) if reading.sends else state.delta
        after = State(delta, state.path, state.guesses, state.violation)
        if not self.comparison.matches_facts(after, node, reading.before, Stage.BEFORE):
            return []
        senders = [node] if node else [None, *self.context.model.layout.nodes]
        if reading.sends and not self.comparison.match_sends(
            state, after.delta, reading.sends, senders, None
        ):
            return []
        return [after] if self.comparison.matches_facts(after, node, reading.after, Stage.BEFORE) else []

    def _apply_batch(self, state: State, reading: Reading, node: Node | None, where: Location) -> list[State]:
        """Apply a reading that lists the messages of a batch handler.

        Such a handler is a fixed step, which begins with `batch = choose(...)` among the messages in flight.
        So `receives=[a, b]` is replaced by a logged choice: a predicate that accepts a batch if its messages
        match a and b in any order. `assign` is dropped, because `_apply_one` has applied it already.
        """
        patterns = cast("Sequence[Facts]", reading.receives)
        for pattern in patterns:
            self.steps.resolve_pattern(pattern)
        names = [name for name in self.steps.handlers if name in self.steps.fixed]
        if not names or reading.action not in (None, *names):
            raise LogError("receives is a list, which needs a handler of batches; give one message instead")
        is_batch = partial(matches_in_any_order, logged=patterns)
        given = reading.choices
        choices = {**given, "batch": is_batch} if isinstance(given, Mapping) else (is_batch, *given)
        if self.observer.dependencies is not None:
            self.observer.dependencies.has_open_receipt = True
        return [
            after
            for name in ([reading.action] if reading.action else names)
            for after in self._apply_one(
                state, replace(reading, action=name, receives=None, choices=choices, assign=None), where
            )
        ]

    # -- taking a step

    def _take(
        self, state: State, step: Instance, reading: Reading, owner: Node | None, where: Location
    ) -> Iterator[State]:
        """Yield the successors by one step that agree with the reading, whose facts are about `owner`.

        With `complete_sends`, suppose that `timeout(s1)` sends requests to s2 and s3, and that its record
        shows only the first:

        1. `has_shown_sends` requires that nothing is unshown from the previous step of s1.
        2. `note_sends` makes both requests unshown, and `match_sends` removes the one to s2.
        3. With `sends_are_inline`, `omits_a_send` rejects the run because of the request to s3. Otherwise a
           later record must show that request, or the next step of s1 fails at 1.

        Faults are exempt from 1. Hidden and saved steps are exempt from 3, since no record lists their sends.
        """
        actor = get_actor(step)
        checks_sends = self._complete_sends and step.kind != "fault"
        if checks_sends and not self.comparison.has_shown_sends(state, [actor]):
            return
        for run in self._runner.execute(state, step, reading.choices):
            note_sends(run, actor)
            if checks_sends or reading.sends:
                senders = list_senders(run, actor)
                # After the actor, `senders` has the other nodes in whose name the step has sent messages.
                if checks_sends and not self.comparison.has_shown_sends(state, senders[1:]):
                    continue
                if not self.comparison.match_sends(state, run.delta, reading.sends, [owner, *senders], step):
                    continue
                is_logged = reading is not _ANY_STEP and not isinstance(reading, SavedStep)
                if (
                    self._sends_are_inline
                    and is_logged
                    and self.comparison.omits_a_send(state, step, run, senders)
                ):
                    continue
            changed = _list_changed(run)
            is_hidden = reading is _ANY_STEP
            copies = {cell: run.delta[cell] for cell in changed if type(cell) is Envelope}
            move = Move(step, where, is_hidden, run.old, run.picks, run.chosen, copies, run.recorded, changed)
            move.entries = tuple(run.changed_entries)
            guesses = self._count_guesses_of_move(state, move, run)
            after = State(run.delta, Path(move, state.path), guesses, state.violation)
            if not self.comparison.matches_facts(
                after, owner, reading.after, Stage.AFTER, (state, step, run)
            ):
                continue
            if self._admit_change(state.delta, after, changed, where):
                self.taken.add(step.name)
                yield after

    def _count_guesses_of_move(self, state: State, move: Move, run: Execution) -> GuessCounts:
        guesses, step, network = state.guesses, cast("Instance", move.step), self.context.network
        if move.is_hidden:
            guesses = add_guess(guesses, GuessKind.HIDDEN_STEPS, step.name)
        elif run.picks and run.has_guessed:
            guesses = add_guess(guesses, GuessKind.GUESSED_CHOICES, step.name)
        # A repeated delivery is a guess, unless the step is the fault `duplicate` itself.
        if run.skipped is None and step.kind != "fault":
            guesses = add_guess(guesses, GuessKind.DUPLICATED_MESSAGES, type(step.args[-1]).__name__)
        elif run.skipped:
            guesses = add_guess(guesses, GuessKind.SKIPPED_MESSAGES, count=run.skipped)
        if self._counts_copies:
            for message in run.sent:
                if network.count(run, network.intern(message)) > 1:
                    guesses = add_guess(guesses, GuessKind.UNMERGED_MESSAGES, type(message).__name__)
        return guesses

    # -- properties

    def _admit_change(
        self, before: Cells | None, after: State, changed: Sequence[Any], where: Location
    ) -> bool:
        """Check the properties after a change, unless the run has violated one already."""
        if after.violation:
            return True
        return self._admit(self.invariants.check_change(before, after.delta, changed), before, after, where)

    def _admit(self, violated: Instance | None, before: Cells | None, after: State, where: Location) -> bool:
        """Record the violation, if there is one, and return whether the search may go on from `after`."""
        if violated is None:
            return True
        self.first_violation = self.first_violation or (violated.name, where)
        violation = Violation(violated, before, after.copy())
        if self.is_tolerant:
            after.violation = violation
            return True
        self.violations += 1
        self.dropped.add((violated.name, where, self.context.base.fingerprint(after.delta)))
        if self.observer.mismatches is not None:
            self.observer.reject(after, self.explain_violation(violation))
        return False

    def explain_violation(self, violation: Violation) -> Mismatch:
        instance, after = violation.instance, violation.after
        finding = self.invariants.explain(instance, violation.before, after.delta)
        return Mismatch(Stage.PROPERTY, f"{instance.name} is violated", finding=finding, state=after)


def _list_changed(run: Execution) -> list[Any]:
    """Return the cells that a run may have changed.

    Only None, bools, ints and strings (`ATOMS`) are compared by value. Any other new object is a change.
    """
    delta = run.delta
    return [
        cell
        for cell, old in run.old.items()
        if (new := delta[cell]) is not old
        and not (type(new) is type(old) and type(new) in ATOMS and new == old)
    ]
