"""Beam stack search for a behaviour of the model through all events of a log.

A log rarely determines the behaviour. If it twice says "a vote arrived", without the senders, then:

    after line 1    votes = {s2}  or  votes = {s3}     two states
    after line 2    votes = {s2, s3}                   one again

So a few states, the beam, go through the log together, and merge when they become equal. Further alternatives
wait on a stack, and are tried when all current states have failed. These are more states, other orders of the
events, and hidden steps. So a log that determines its states needs constant memory, a behaviour that fits is
found early, and a refutation is exhaustive.

Here is the search with a beam of width 1, if line 1 has the successors A and B, and only B fits line 2:

    1. `_list_beams` yields A. B remains, so `run` pushes that iterator on the stack, with `base.mark()`.
    2. `_advance` moves A's delta into the base (`absorb`), and the base logs the old values.
    3. Line 2 gives no successor. `run` pops the iterator, undoes the base to the mark, and gets B.
    4. B is the last alternative, so the stack stays empty. `_advance` discards the undo log (`forget`).
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from dscheck.trace_validation.following.ignored_fields import IgnoredFields
from dscheck.trace_validation.inputs.events import Event
from dscheck.trace_validation.inputs.streams import Stream, get_clock_sum, get_time, is_before
from dscheck.trace_validation.semantics.execution import Execution
from dscheck.trace_validation.semantics.guesses import GuessKind, add_guess
from dscheck.trace_validation.semantics.mismatch import Mismatch
from dscheck.trace_validation.semantics.observer import Dependencies
from dscheck.trace_validation.semantics.sends import list_unshown
from dscheck.trace_validation.semantics.state import Cells, Location, State, Violation, is_variable

if TYPE_CHECKING:
    from dscheck.checker.notation.messages import Message
    from dscheck.trace_validation.request import Request
    from dscheck.trace_validation.semantics.interpreter import Interpreter

_BEAM_WIDTH: Final = 32
_MAX_DIAGNOSES: Final = 10
"""The number of dead ends at one line whose reasons are compared."""
KEPT_MOVES: Final = 20
"""The number of last steps that are kept for the report."""
_CUT_INTERVAL: Final = 64
"""Old events and moves are freed after this many events."""

Position = tuple[int, ...]
"""The number of consumed events of each stream."""


class _Beam(NamedTuple):
    """States at one position in the logs, from which the search can go on."""

    position: Position
    states: list[State]
    is_last: bool
    """Whether no alternative follows it, so that the search need not be able to come back."""


@dataclass(frozen=True, slots=True)
class Snapshot:
    """A state with a copy of all its variables, which stays valid when the shared base changes."""

    variables: Cells
    state: State
    in_flight: Sequence[Message] = ()
    """The messages in flight; filled in only for the goals of a search with `until`."""
    unshown: Sequence[Message] = ()
    """The messages of the nodes' last steps that the log has not shown."""


@dataclass(frozen=True, slots=True)
class DeadEnd:
    progress: int
    """The number of events that were explained before it."""
    event: Event | None
    """None if the initial states fail."""
    mismatch: Mismatch
    snapshot: Snapshot


class Search:
    """One search. The attributes describe how far it got, also if an exception stopped it.

    `has_clocks` says that the events have vector clocks. With `request.until`, the search is *partial*: it
    finds all possible states at the end of the first stream, instead of one at the end of all.
    """

    def __init__(
        self,
        interpreter: Interpreter,
        streams: Sequence[Stream],
        request: Request,
        *,
        has_clocks: bool,
    ) -> None:
        hidden, tries_all_orders = request.hidden or (), request.tries_all_orders
        self._interpreter, self._base = interpreter, interpreter.context.base
        self._streams, self.has_clocks, self._tries_all_orders = streams, has_clocks, tries_all_orders
        self._hidden, self._max_hidden = hidden, request.max_hidden if hidden else 0
        self._keeps_run, self._last_event = request.keep_run, request.last_event
        self._follows_time, self._tolerant_from = request.follows_time, request.tolerant_from
        self._is_partial = request.until is not None
        self._width = 1 if hidden or tries_all_orders else _BEAM_WIDTH
        self._is_linear = len(streams) == 1 and not hidden
        """Whether the only alternatives are other states: there is one stream, and no hidden step."""
        self._stack: list[tuple[Iterator[_Beam], int, int]] = []
        """The untried alternatives, each with the mark to which the base must be undone, and `_progress`."""
        self._progress = -1
        """The number of events before the states that are being expanded; -1 before the initial states."""
        self._visited: set[tuple[Position, int]] = set()
        """The position and state hash of what has been tried since the search last had no alternative."""
        self._stream_of: dict[Any, int] = {}
        """For each node, the first stream with an event that accessed its variables."""
        self._current_stream = self._diagnoses = 0
        self.goals: list[Snapshot] = []
        self.furthest = 0
        """The largest number of events that some run explains."""
        self.frontier_event: Event | None = None
        """An event that follows such a run."""
        self.where = Location("", 0)
        self.dead_end: DeadEnd | None = None
        self._violations: dict[Violation, DeadEnd] = {}
        """With `tolerant_from`, where each violation happened, and its explanation."""
        self.violation: DeadEnd | None = None
        """With `tolerant_from`, the first violation of a run that explains the most events."""
        self.order_matters = len(streams) > 1 and bool(hidden)
        """Whether another order of the streams' events could give other states.

        Hidden steps are not tested for that, so with them it is assumed from the start.
        """
        self.uncertain: Counter[Any] = Counter()
        """How often each variable differed between alternative states."""
        self.hidden_tried: Counter[str] = Counter()
        self.needs_more_hidden = False
        """Whether the limit on hidden steps kept the search from some state."""
        self.ignored_fields = IgnoredFields(interpreter)

    def run(self) -> None:
        beams = self._start()
        while True:
            while (beam := next(beams, None)) is None:
                if not self._stack:
                    return
                beams, mark, progress = self._stack.pop()
                self._base.undo(mark)
                self._set_progress(progress)
            position, states, is_last = beam
            if not is_last:
                self._stack.append((beams, self._base.mark(), self._progress))
            self._advance(position, states)
            if self._is_linear and not self._stack and position[0] == self.furthest:
                position, states = self._follow_stream(position[0], states)
            if self.furthest == self._last_event:
                self.goals.append(self._take_snapshot(states[0]))
                return
            heads = [stream.get(index) for stream, index in zip(self._streams, position, strict=True)]
            if any(heads[:1] if self._is_partial else heads):
                beams = self._list_beams(position, states, heads)
                continue
            self.goals += (self._take_snapshot(state, with_messages=self._is_partial) for state in states)
            if not self._is_partial:
                return
            beams = iter(())

    def _follow_stream(self, index: int, states: list[State]) -> tuple[Position, list[State]]:
        """Apply events while their successors fit in one beam: the fast path of `run`.

        It stops before an event that fails or leaves alternatives. `run` applies that event again, with the
        stack.
        """
        [stream] = self._streams
        while index != self._last_event and (event := stream.get(index)):
            self.frontier_event = event
            successors = self._apply_without_repeats(states, event)
            if self._interpreter.finder.has_deferred_repeats or not 0 < len(successors) <= self._width:
                break
            index, states = index + 1, successors
            self._advance((index,), states)
        return (index,), states

    def _start(self) -> Iterator[_Beam]:
        position = (0,) * len(self._streams)
        self._set_progress(-1)
        with self._interpreter.observer.collect_mismatches() as mismatches:
            states = self._interpreter.list_initial_states()
        if not states:
            self._note_dead_end(0, None, mismatches[0])
        self._note_violations(states, None)
        return self._split_into_beams(position, states, is_last=True)

    def _set_progress(self, progress: int) -> None:
        self._progress = progress
        self._interpreter.is_tolerant = self._tolerant_from is not None and progress >= self._tolerant_from

    def _advance(self, position: Position, states: list[State]) -> None:
        """Make the states current, and free what no alternative needs."""
        self._set_progress(progress := sum(position))
        if progress > self.furthest:
            self.furthest, self._diagnoses = progress, 0
            if violation := states[0].violation:
                self.violation = self._violations[violation]
        if self._stack or progress < self.furthest:
            self._base.absorb(states)
            return
        # The search can never come back to an earlier position, so what it needed for that can go.
        self._base.forget()
        self._visited.clear()
        absorbed = self._base.absorb(states)
        if len(states) == 1:
            # Forget the messages that are gone. With several states, another one might still have them.
            self._interpreter.context.network.release(self._base.cells, absorbed)
        if progress % _CUT_INTERVAL == 0:
            for stream, index in zip(self._streams, position, strict=True):
                stream.trim(index)
            for state in states:
                if state.path and not self._keeps_run:
                    state.path.cut(KEPT_MOVES)

    # -- successors

    def _list_beams(
        self, position: Position, states: list[State], heads: Sequence[Event | None]
    ) -> Iterator[_Beam]:
        """Yield the states after one more event, those with the fewest hidden steps before it first.

        `layer` has the states after `hidden_count` hidden steps. The enabled events are applied to each layer
        in turn. This is a generator, so a later layer is computed only if the search backtracks to it.
        """
        enabled = self._list_enabled(heads)
        _, first_event = enabled[0]
        last_stream, _ = enabled[-1]
        if sum(position) == self.furthest:
            self.frontier_event = first_event
        # The repeated receipt of a message is unlikely. So the successors without one come first. If they all
        # fail, the loop below applies the event again with repeats, and `_visited` filters out the states
        # that were tried.
        if self._is_linear and self._interpreter.context.network.may_duplicate:
            successors = self._apply_without_repeats(states, first_event)
            if self._interpreter.finder.has_deferred_repeats:
                yield from self._split_into_beams((position[0] + 1,), successors, is_last=False)
        layer, seen, is_dead_end = states, set[int](), True
        for hidden_count in range(self._max_hidden + 1):
            if hidden_count:
                layer = self._take_hidden_steps(layer, seen, first_event.where)
            if not layer:
                break
            if self._hidden and hidden_count == self._max_hidden and not self.needs_more_hidden:
                self.needs_more_hidden = self._has_new_successor(layer, seen, first_event.where)
            violations = self._interpreter.violations
            for index, successors in self._apply_events(layer, enabled):
                is_dead_end, self._current_stream = False, index
                if len(enabled) > 1:
                    self._count_guessed_order(successors, heads[index], enabled)
                after = (*position[:index], position[index] + 1, *position[index + 1 :])
                is_last = hidden_count == self._max_hidden and (
                    not self._tries_all_orders or index == last_stream
                )
                yield from self._split_into_beams(after, successors, is_last=is_last)
            if is_dead_end and self._interpreter.violations > violations:
                self._diagnose_violation(sum(position), layer, enabled)
        if is_dead_end and sum(position) == self.furthest and self._diagnoses < _MAX_DIAGNOSES:
            self._diagnoses += 1
            self._diagnose(sum(position), states, enabled)

    def _list_enabled(self, heads: Sequence[Event | None]) -> list[tuple[int, Event]]:
        """Return the events that may come next, each with its stream, the most promising first.

        With vector clocks, these are the heads that no other head precedes. Without, the current stream goes
        on for as long as it can.
        """
        events = [(index, head) for index, head in enumerate(heads) if head]
        if len(events) == 1:
            return events
        if self.has_clocks:
            # An event's clock has a greater sum than those of its predecessors. So after sorting, each event
            # need only be compared with the ones before it.
            events.sort(key=lambda pair: get_clock_sum(pair[1]))
            events = [
                (index, event)
                for count, (index, event) in enumerate(events)
                if not any(is_before(earlier, event) for _, earlier in events[:count])
            ]
        else:
            events.sort(key=lambda pair: pair[0] != self._current_stream)
        if self._follows_time:
            earliest = min(get_time(event) for _, event in events)
            return [(index, event) for index, event in events if get_time(event) == earliest]
        return events

    def _count_guessed_order(
        self, states: list[State], taken: Event | None, enabled: list[tuple[int, Event]]
    ) -> None:
        """Count a guess in `states` if the time stamps did not force `taken` to come next."""
        assert taken is not None
        others = [get_time(event) for _, event in enabled if event is not taken]
        if min(others) > get_time(taken):
            return
        kind = GuessKind.REORDERED_EVENTS if min(others) < get_time(taken) else GuessKind.INTERLEAVED_EVENTS
        for state in states:
            state.guesses = add_guess(state.guesses, kind)

    def _apply_events(
        self, states: list[State], enabled: Sequence[tuple[int, Event]]
    ) -> Iterator[tuple[int, list[State]]]:
        """Yield the successors by the first event that has some, or by each if all orders are tried.

        Taking only the first is a partial-order reduction. It loses no run if events of different streams
        commute. If that is in doubt, `order_matters` is set, so that a failed search is repeated in all
        orders.
        """
        if len(self._streams) == 1 or self._tries_all_orders:
            for index, event in enabled:
                if successors := self._apply(states, event):
                    yield index, successors
            return
        observer, fallback = self._interpreter.observer, None
        for index, event in enabled:
            observer.dependencies = dependencies = Dependencies()
            successors = self._apply(states, event)
            observer.dependencies = None
            self.order_matters |= not self._is_local(index, dependencies)
            if successors and dependencies.lacks_message and not self.has_clocks:
                # The event fits some states or readings, but another lacked its message. An event of another
                # stream may still send that message, so this event is taken only if no other fits.
                fallback = fallback or (index, successors)
            elif successors:
                yield index, successors
                return
        if fallback:
            self.order_matters = True
            yield fallback

    def _is_local(self, stream: int, dependencies: Dependencies) -> bool:
        """Return whether the event just applied commutes with the events of all other streams.

        It may not commute in these cases:

        * It accessed several nodes, or a variable that belongs to no node.
        * The network has merged two equal messages in flight. In another order, both could have been
          received.
        * Another stream has accessed the same node.
        * The log does not determine the message that it received. Another order could offer other messages.

        The last two do not apply with vector clocks, which already order the events of one node, and put each
        send before its receipt.
        """
        context, owners = self._interpreter.context, dependencies.owners
        if len(owners) > 1 or None in owners or context.model in owners or context.network.has_merged:
            return False
        if self.has_clocks:
            return True
        is_own = all(self._stream_of.setdefault(owner, stream) == stream for owner in owners)
        return is_own and not dependencies.has_open_receipt

    def _apply(self, states: Iterable[State], event: Event) -> list[State]:
        self.where = where = event.where
        apply = self._interpreter.apply
        successors = [
            after for state in states for reading in event.readings for after in apply(state, reading, where)
        ]
        if event.ignored:
            self.ignored_fields.observe(event, successors)
        if len(event.readings) > 1:
            for state in successors:
                state.guesses = add_guess(state.guesses, GuessKind.CHOSEN_READINGS)
        if len(successors) > 1:
            # Of equal states, keep the first.
            distinct = {self._base.fingerprint(state.delta): state for state in reversed(successors)}
            successors = list(reversed(distinct.values()))
            self._note_differences(successors)
        if self._interpreter.is_tolerant:
            self._note_violations(successors, event)
        return successors

    def _apply_without_repeats(self, states: Iterable[State], event: Event) -> list[State]:
        """Apply an event. If it fits a message in flight, do not try a duplicate of a delivered one."""
        finder = self._interpreter.finder
        finder.defers_repeats, finder.has_deferred_repeats = True, False
        successors = self._apply(states, event)
        finder.defers_repeats = False
        return successors

    def _take_hidden_steps(self, states: list[State], seen: set[int], where: Location) -> list[State]:
        self.where, layer = where, []
        seen.update(self._base.fingerprint(state.delta) for state in states)
        for state in states:
            for after in self._interpreter.apply_hidden(state, self._hidden, where):
                if (fingerprint := self._base.fingerprint(after.delta)) not in seen:
                    seen.add(fingerprint)
                    layer.append(after)
                    if after.path and after.path.move.step:
                        self.hidden_tried[after.path.move.step.name] += 1
        return layer

    def _has_new_successor(self, states: list[State], seen: set[int], where: Location) -> bool:
        known = seen | {self._base.fingerprint(state.delta) for state in states}
        apply_hidden = self._interpreter.apply_hidden
        successors = (after for state in states for after in apply_hidden(state, self._hidden, where))
        try:
            return any(self._base.fingerprint(after.delta) not in known for after in successors)
        except Exception:  # an error of the model beyond the limit is no part of this search
            return True

    def _split_into_beams(self, position: Position, states: list[State], *, is_last: bool) -> Iterator[_Beam]:
        """Yield the states that were not visited yet, a beam at a time."""
        for start in range(0, len(states), self._width):
            beam = states[start : start + self._width]
            is_final = is_last and start + self._width >= len(states)
            # Hashing is skipped for a final beam if the base keeps no undo log. The search then has no other
            # alternative, and so cannot reach these states twice.
            if self._base.is_undoable or not is_final:
                visits = {(position, self._base.fingerprint(state.delta)): state for state in beam}
                beam = [state for visit, state in visits.items() if visit not in self._visited]
                self._visited.update(visits)
            if beam:
                yield _Beam(position, beam, is_final)

    def _note_differences(self, states: Sequence[State]) -> None:
        first, base = states[0], self._base
        for other in states[1:_BEAM_WIDTH]:
            cells = filter(is_variable, first.delta.keys() | other.delta.keys())
            self.uncertain.update(cell for cell in cells if base.get(first, cell) != base.get(other, cell))

    # -- dead ends

    def _diagnose(self, progress: int, states: list[State], enabled: Sequence[tuple[int, Event]]) -> None:
        """Apply the events again to learn why they fail, and keep the reading that got furthest."""
        for _, event in enabled:
            with self._interpreter.observer.collect_mismatches() as mismatches:
                self._apply(states, event)
            if mismatches:
                self._note_dead_end(progress, event, max(mismatches, key=lambda mismatch: mismatch.rank))

    def _diagnose_violation(
        self, progress: int, states: list[State], enabled: Sequence[tuple[int, Event]]
    ) -> None:
        """Diagnose states in which an event fits, but violates a property.

        That explains the failure better than any mismatch. So `_MAX_DIAGNOSES` does not apply, and the states
        may be those after hidden steps.
        """
        best = self.dead_end
        if progress == self.furthest and not (best and best.progress == progress and best.mismatch.finding):
            self._diagnose(progress, states, enabled)

    def _note_dead_end(self, progress: int, event: Event | None, mismatch: Mismatch) -> None:
        """Keep the best dead end: the one after the most events, and then the one with the highest `rank`."""
        best = self.dead_end
        if best is None or (progress, mismatch.rank) > (best.progress, best.mismatch.rank):
            assert mismatch.state is not None
            self.dead_end = DeadEnd(progress, event, mismatch, self._take_snapshot(mismatch.state))

    def _note_violations(self, states: list[State], event: Event | None) -> None:
        """Explain the violations at this event or the hidden steps before it, before the base changes."""
        for state in states:
            if (violation := state.violation) and violation not in self._violations:
                mismatch = self._interpreter.explain_violation(violation)
                snapshot = self._take_snapshot(violation.after)
                self._violations[violation] = DeadEnd(self._progress, event, mismatch, snapshot)

    def _take_snapshot(self, state: State, *, with_messages: bool = False) -> Snapshot:
        context = self._interpreter.context
        view = Execution(context, state.delta)
        messages = context.network.list_in_flight(view) if with_messages else ()
        unshown = list_unshown(context, state.delta, (None, *context.model.layout.nodes))
        return Snapshot({cell: view.get(cell) for cell in context.variable_cells}, state, messages, unshown)
