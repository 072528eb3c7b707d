"""Keys by which the states of two searches can be compared: those of a model and of a mutant of it.

Each search numbers state slots and values in the order in which it meets them, so "s1.term is 2" may be value
1 of slot 4 in one, and value 2 of slot 7 in the other. Each such pair is therefore translated into a `Cell`,
whose number both searches share, and a state into the numbers of its cells. Value 0 of a slot is its default.

Two parts of a state need more work. A search expands only the first state with each @view. The two searches
may keep different ones, so states are then compared by their views. And a monitor has states that only its
own search understands; see `_translate_monitor`.
"""

from collections.abc import Hashable, Sequence
from itertools import compress
from typing import Any, NamedTuple

from dscheck._engine import Search
from dscheck.checker.notation.messages import Message, format_route
from dscheck.checker.notation.run import Place
from dscheck.checker.notation.values import format_value, key
from dscheck.checker.notation.views import VIEW
from dscheck.checker.rules.monitors.monitor import MonitorState
from dscheck.checker.rules.networks import Queue
from dscheck.checker.rules.reduction.quotient import Quotient
from dscheck.checker.rules.system import System

StateKey = tuple[int, ...]
"""A state as the sorted numbers of its cells, without default values."""
Step = tuple[int, list[int], int]
"""A transition, as (tree, picks, index of the next state)."""


class Cell(NamedTuple):
    part: Hashable
    """Identifies the variable, set member, message, channel, monitor or view, in all searches."""
    text: str
    """The statement that the part has this value; empty for a monitor or a view."""
    default_text: str
    """The statement that it has its default value."""


class StateKeys:
    def __init__(self, system: System, search: Search, original: StateKeys | None) -> None:
        """For a mutant's search, `original` belongs to the original's; for that search itself, it is None."""
        self._system, self._search, self._original = system, search, original
        self._slots = system.encoding.slots.all()
        self._numbers: dict[Hashable, int] = {} if original is None else original._numbers
        """The number of each cell, by its part and content. All searches share it, and `cells`."""
        self.cells: list[Cell] = [] if original is None else original.cells
        self.quotient = Quotient(system) if system.model.declared(VIEW) else None
        self._translated: dict[tuple[int, int], int] = {}
        self._monitors = {
            system.encoding.slots[monitored.place].number: position
            for position, monitored in enumerate(system.encoding.monitored)
        }
        """For the slot of each monitor, its position among the monitors."""
        self._counterparts: dict[tuple[int, int], MonitorState] = {}
        """For each (slot, value) of a monitor, the state of the original's monitor after the same events."""

    def compute(self, source: int, step: Step) -> StateKey:
        _, _, target = step
        state = self._search.state(target)
        pairs: Sequence[tuple[int, int]] = list(compress(enumerate(state), state))  # without defaults (0)
        numbers = []
        if self.quotient is not None:
            # The views of the variables and messages become one cell. `pairs` keeps only the slots that no
            # view replaces, such as those of monitors.
            variables, pairs, messages = self.quotient.view_of(state)
            numbers.append(self._number_cell(Cell(VIEW, "", ""), (variables, messages)))
        for pair in pairs:
            if pair not in self._translated:
                self._translated[pair] = self._translate_pair(pair, source, step)
        return tuple(sorted([*numbers, *map(self._translated.__getitem__, pairs)]))

    def _translate_pair(self, pair: tuple[int, int], source: int, step: Step) -> int:
        """Return the number that both searches have for a (slot, value code) pair."""
        slot_number, value_number = pair
        if slot_number in self._monitors:
            monitor = Cell(self._monitors[slot_number], "", "")
            return self._number_cell(monitor, self._translate_monitor(pair, source, step).number)
        slot = self._slots[slot_number]
        place, value = slot.place, slot.values[value_number]
        is_network = self._system.encoding.network.has(place)
        texts = (_describe_value(place, shown, is_network=is_network) for shown in (value, slot.values[0]))
        # Each search has its own `Queue` objects for the channels, so only their messages are compared.
        content = tuple(value) if isinstance(value, Queue) else value
        return self._number_cell(
            Cell((place.owner, place.name, place.within, key(place.key)), *texts), key(content)
        )

    def _number_cell(self, cell: Cell, content: Hashable) -> int:
        number = self._numbers.setdefault((cell.part, content), len(self._numbers))
        if number == len(self.cells):
            self.cells.append(cell)
        return number

    def _translate_monitor(self, pair: tuple[int, int], source: int, step: Step) -> MonitorState:
        """Return the state of the original's monitor that corresponds to a (slot, value) after a step.

        The original's search can look that up. The mutant's monitor has numbered its states differently, so
        the step is run again, and its events (invocations and responses) are given to the original's monitor.

        Suppose that a step invokes `write(1)`, and takes the mutant's monitor from value 3 to value 5. Value
        3 is in the step's source, so it was translated earlier, say to the state m. Then value 5 corresponds
        to the state of the original's monitor after m and that invocation. Value 0 corresponds to its start.
        """
        slot, number = pair
        monitored = (self._original or self)._system.encoding.monitored[self._monitors[slot]]
        if self._original is None:
            return monitored.monitor.values[number]
        before = self._search.state(source)
        state = self._counterparts[slot, before[slot]] if before[slot] else monitored.monitor.start
        tree, picks, _ = step
        for event in self._system.run_in(tree, before, picks).run.recorded:
            state = monitored.monitor.after(state, event) if monitored.covers(event) else state
        self._counterparts[pair] = state
        return state


def _describe_value(place: Place, value: Any, *, is_network: bool) -> str:
    """Return the statement that a place has a value.

        place                              its value                          statement
        an ordered channel                 a `Queue` of messages              s1->s2 holds [Vote()]
        a message                          the number of its copies           ... is in flight 2 times
        a present key of a dict            a tuple with the key's value       s1.next[s2] is 3
        a set's member, or an absent key   whether it is present              s1.votes lacks s2
        a variable                         its value                          s1.term is 2

    `place.within` is the set or dict that has `place.key`, and its `empty` is None for a set.
    """
    if isinstance(value, Queue):
        return f"{format_route(*place.key)} holds {format_value(list(value))}"  # type: ignore[misc]
    if is_network and isinstance(place.key, Message):
        copies = f" {value} times" if value > 1 else ""
        return f"{place.key!r} is {'' if value else 'not '}in flight{copies}"
    if place.within is not None and place.within.empty is not None and value:  # an entry of a dict
        return f"{place} is {format_value(value[0])}"
    if place.within is not None:
        return f"{place.within} {'has' if value else 'lacks'} {format_value(place.key)}"
    return f"{place} is {format_value(value)}"
