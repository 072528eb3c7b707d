"""Compares a state of the model with what a record shows: its facts, and the messages that were sent.

the record                   the comparison
after={"term": 2}            `matches_facts`: the node's `term` must be 2
sends=[{"type": "Vote"}]     `match_sends`: the node must have an unshown `Vote`
"""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, cast

from dscheck.trace_validation.readings import Facts
from dscheck.trace_validation.semantics.execution import Context, Execution
from dscheck.trace_validation.semantics.facts import Variables
from dscheck.trace_validation.semantics.guesses import GuessKind, add_guess
from dscheck.trace_validation.semantics.matching import (
    TableEntries,
    describe,
    matches,
)
from dscheck.trace_validation.semantics.mismatch import (
    Mismatch,
    Stage,
    describe_reads,
    explain_fact,
)
from dscheck.trace_validation.semantics.observer import Observer
from dscheck.trace_validation.semantics.sends import (
    explain_unsent,
    list_unshown,
    show_send,
)
from dscheck.trace_validation.semantics.state import Cells, Location, State
from dscheck.trace_validation.semantics.steps import (
    Steps,
)

if TYPE_CHECKING:
    from dscheck.checker.notation.nodes import Node
    from dscheck.checker.rules.instances import Instance
    from dscheck.trace_validation.semantics.facts import Accessor


class LogComparison:
    def __init__(self, context: Context, variables: Variables, steps: Steps, observer: Observer) -> None:
        self._context, self._variables, self._steps, self._observer = context, variables, steps, observer
        self._declared_values = dict(context.base.cells)
        """The initial values of the variables, copied because the base changes along the log."""
        self.omitted_entries: dict[str, Location] = {}
        """The tables that the log showed without an entry that had changed, and where it first did."""

    def matches_facts(
        self,
        state: State,
        node: Node | None,
        facts: Facts | None,
        stage: Stage,
        cause: tuple[State, Instance, Execution] | None = None,
    ) -> bool:
        """Return whether a state has the logged values.

        `cause` is the (previous state, step, run) that led to it, for the explanation. Table entries that the
        log omits are added to `state.guesses`, so the caller must pass a `State` object of its own.
        """
        if not facts:
            return True
        delta, shared, plain = state.delta, self._context.base.cells, self._variables.plain_cells[node]
        dependencies = self._observer.dependencies
        for matched, (path, logged) in enumerate(facts.items()):
            if (cell := plain.get(path)) is not None and dependencies is None:  # a fast path for equal values
                actual = delta[cell] if cell in delta else shared[cell]
                if actual is logged or (type(actual) is type(logged) is int and actual == logged):
                    continue
            accessor = self._variables.find(node, path)
            if dependencies is not None:
                dependencies.owners.add(accessor.owner)
            if (actual := accessor.read(delta)) is not logged and not matches(actual, logged):
                if self._observer.mismatches is not None:
                    shown, when, details = state, "", tuple[str, ...]()
                    if cause:
                        shown, step, run = cause
                        when, details = f"after {step.label()}, ", describe_reads(step, run)
                    text, cells = explain_fact(accessor, actual, logged, when)
                    self._observer.reject(shown, Mismatch(stage, text, details, cells, matched=matched))
                return False
            if type(actual) is TableEntries and isinstance(logged, Mapping) and len(logged) < len(actual):
                self._note_partial_table(state, accessor, actual, logged)
        return True

    def _note_partial_table(
        self, state: State, table: Accessor, actual: dict[Any, Any], logged: Facts
    ) -> None:
        """Count the entries that the log omits from a table, since they are not compared.

        If an omitted entry no longer has its declared initial value, the table is noted for the account.
        `table.cells` is empty for a computed Python property, which has no declared value.
        """
        count = len(actual) - len(logged)
        state.guesses = add_guess(state.guesses, GuessKind.UNSHOWN_ENTRIES, table.name, count)
        if table.cells and table.name not in self.omitted_entries:
            declared = table.read(self._declared_values)
            changed = (name for name, value in actual.items() if value != declared.get(name))
            if any(not any(matches(name, shown) for shown in logged) for name in changed):
                self.omitted_entries[table.name] = self._observer.where

    def match_sends(
        self,
        state: State,
        delta: Cells,
        sends: Facts | Sequence[Facts],
        senders: Sequence[Node | None],
        step: Instance | None,
    ) -> bool:
        """Remove the logged messages from the unshown ones in `delta`, and return whether all were there.

        A pattern without `src` may mean a message of any of `senders`. None stands for steps without a node.
        """
        if not sends:
            return True
        # The most specific pattern goes first, so that a vague one does not take its message.
        for pattern in sorted(sends, key=len, reverse=True) if isinstance(sends, list | tuple) else [sends]:
            self._steps.resolve_pattern(pattern := cast("Facts", pattern))
            is_named = pattern.get("src") not in (None, ...)
            meant = [self._variables.get_node(pattern["src"])] if is_named else list(dict.fromkeys(senders))
            if not show_send(self._context, delta, pattern, meant):
                subject = step.label() if step else f"the last step of {meant[0] or 'any node'}"
                unshown = list_unshown(self._context, delta, meant)
                self._observer.reject(state, explain_unsent(subject, pattern, unshown))
                return False
        return True

    def has_shown_sends(self, state: State, senders: Sequence[Node | None]) -> bool:
        for sender in senders:
            if unshown := list_unshown(self._context, state.delta, [sender]):
                text = f"{sender} sent {describe(unshown[0])} in the model"
                self._observer.reject(
                    state, Mismatch(Stage.SENDS, f"{text}, but the log goes on without showing it")
                )
                return False
        return True

    def omits_a_send(self, state: State, step: Instance, run: Execution, senders: list[Node | None]) -> bool:
        """Return whether a step has sent a message that its own record should show, but does not."""
        unshown = list_unshown(self._context, run.delta, senders) if run.sent else []
        if unshown:
            text = f"{step.label()} sends {describe(unshown[0])} in the model, but the log does not show it"
            self._observer.reject(state, Mismatch(Stage.SENDS, text))
        return bool(unshown)
