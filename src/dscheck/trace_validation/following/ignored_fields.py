"""Heuristics that find log fields which were ignored only because the model has another name for them.

    record                                              the node's `term` in the model afterwards
    {"node": "s1", "action": "timeout", "epoch": 1}     1
    {"node": "s2", "action": "timeout", "epoch": 1}     1
    {"node": "s1", "action": "timeout", "epoch": 2}     2
    ...
    {"node": "s2", "action": "timeout", "epoch": 3}     4

Unless the user writes a mapping, a record's fields are matched with the model by name. So `epoch` is ignored,
and this log would fit the model although its last line is wrong. But the values of `epoch` mostly follow
`term`. So the field is reported, and the verdict is undecided until the user renames it.

`IgnoredFields.observe` compares each ignored field of an event with the arguments that had to be guessed, and
with the *parts* of the model that the record does not show: variables, choices and message fields. At the
end, `find_relevant` applies these rules:

* A time stamp, a copy of another field, or a field that mostly rises by 1 from line to line is harmless.
* `_find_argument`: a field such as `"who": "s2"` has values that a guessed argument can have.
* `_find_part`: a field mostly equals a part, equals it until some point, or changes by the same amounts.
* `_find_accompanied_variable`: a field occurs only for nodes with some variable, and changes with it.

The rules and their thresholds are heuristic. They can make a verdict undecided, but never violated.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, fields
from itertools import pairwise, takewhile
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.parameters import FaultBudget
from dscheck.checker.notation.values import key
from dscheck.checker.notation.variables import variables_of
from dscheck.trace_validation.inputs.line_records import Prefix
from dscheck.trace_validation.inputs.time_fields import is_time_stamp
from dscheck.trace_validation.readings import LogError, Reading
from dscheck.trace_validation.semantics.matching import matches
from dscheck.trace_validation.semantics.steps import get_actor, list_arguments, list_guessed_parameters

if TYPE_CHECKING:
    from dscheck.trace_validation.inputs.events import Event
    from dscheck.trace_validation.semantics.interpreter import Interpreter
    from dscheck.trace_validation.semantics.state import Location, State

_RECORDS_PER_KIND: Final = 40
"""Only the first records of each kind are examined. A kind is an action and a number of ignored fields."""
_MAX_FIELDS: Final = 40
_MAX_STATES: Final = 64
_MIN_AGREEMENT: Final = 0.8
"""The share of records that counts as "most" in this module."""
_MIN_RECORDS: Final = 4
"""Fewer records than this are too few to show a pattern."""
_MIN_UNUSUAL: Final = 3
"""Numbers and flags often agree by accident, so this many agreements must not be on the commonest value."""
_MIN_EARLY_CHANGES: Final = 5
"""A bug may make a field and its variable diverge for good. The field still counts as that variable if the
two were equal through this many changes before.
"""
_NUMBER_AT_END: Final = re.compile(r"[0-9]{1,9}$")
_INTEGER: Final = re.compile(r"-?[0-9]{1,18}")
_WORD: Final = re.compile(r"[\w-]++")
_PAIR: Final = re.compile(r'\b(\w++)="?([\w.-]++)')
_MAX_DEPTH: Final = 4
_MAX_LIST_LENGTH: Final = 4
"""The items of a longer list are not examined."""


class _Part(NamedTuple):
    """A variable, choice or message field after one step."""

    name: str
    value: Any
    owner: str = ""
    has_changed: bool = False


@dataclass(slots=True)
class _Occurrence:
    """The value of an ignored field in one record, and the parts of the model that may have that value."""

    value: Any
    step: str
    is_redundant: bool
    """Whether the record has the same value as its node or as an argument."""
    arguments: set[str]
    """The arguments that the record leaves open, and that can have the value."""
    parts: dict[str, bool] = field(default_factory=dict)
    """By the name of each part that the record does not show: whether some possible state gives it `value`.
    """
    examples: dict[str, _Part] = field(default_factory=dict)
    """The parts that `parts` names, as they are in the first possible state."""


class IgnoredFields:
    def __init__(self, interpreter: Interpreter) -> None:
        self._interpreter = interpreter
        self._sampled: Counter[tuple[Any, int]] = Counter()
        self._occurrences: defaultdict[str, dict[Location, _Occurrence]] = defaultdict(dict)
        self._domains: dict[tuple[str, str], list[Any]] = {}
        self._parts_by_line: dict[Location, set[str]] = {}
        """For each examined line, the names of the parts that it does not show."""

    def observe(self, event: Event, successors: Sequence[State]) -> None:
        reading = event.readings[0]
        kind = reading.action, len(event.ignored)
        if not successors or self._sampled[kind] >= _RECORDS_PER_KIND:
            return
        self._sampled[kind] += 1
        domains = dict(self._iter_open_arguments(reading))
        parts = [part for state in successors[:_MAX_STATES] for part in self._iter_parts(event, state)]
        given = reading.args.values() if isinstance(reading.args, Mapping) else reading.args
        known = [reading.node, *given]
        self._parts_by_line[event.where] = {part.name for part in parts}
        # A text may mention the node that a guessed argument stands for, as in "vote for s2". So texts are
        # searched for the names of those nodes, except the ones that the record gives anyway.
        nodes = {member.name for domain in domains.values() for member in domain if isinstance(member, Node)}
        for name, value in _iter_values(event.ignored, nodes.difference(map(str, known))):
            if name not in self._occurrences and len(self._occurrences) >= _MAX_FIELDS:
                continue
            arguments = {argument for argument, domain in domains.items() if _is_in_domain(value, domain)}
            occurrence = _Occurrence(value, reading.action or "", value in known, arguments)
            # If this line was observed before, its first occurrence is extended.
            occurrence = self._occurrences[name].setdefault(event.where, occurrence)
            for part in parts:
                occurrence.parts[part.name] = occurrence.parts.get(part.name) or _agrees(part.value, value)
                occurrence.examples.setdefault(part.name, part)

    def find_relevant(self) -> dict[str, str]:
        relevant = {}
        for name, by_line in self._occurrences.items():
            occurrences = [by_line[where] for where in sorted(by_line)]
            if _is_counter(name, occurrences) or _repeats_a_field(occurrences):
                continue
            if argument := _find_argument(occurrences):
                relevant[name] = f"its values fit the argument {argument}, which was guessed"
            elif part := _find_part(occurrences) or self._find_accompanied_variable(by_line):
                relevant[name] = f"its values follow {part}, which was not compared with it"
        return relevant

    def _find_accompanied_variable(self, by_line: Mapping[Location, _Occurrence]) -> str:
        """Return a variable of nodes that a field stands for, although the field hardly changes.

        That is assumed if the field occurs only in the records of nodes with that variable, has the new value
        whenever the variable changes, and agrees with it in most records but not in all. For example, only
        servers have `term`, and only their records have `epoch`, which rises twice along with `term`. That is
        too little variation for `_find_part`. If the two agreed in all records, comparing them would find no
        violation, so there would be nothing to report.
        """
        others = [parts for where, parts in self._parts_by_line.items() if where not in by_line]
        if not others:
            return ""
        occurrences = list(by_line.values())
        for part in occurrences[0].parts:
            if any(part in parts for parts in others):  # some line has the variable, but not the field
                continue
            if not all(part in seen.parts for seen in occurrences):
                continue
            agreement = sum(seen.parts[part] for seen in occurrences) / len(occurrences)
            at_changes = [seen.parts[part] for seen in occurrences if seen.examples[part].has_changed]
            if _MIN_AGREEMENT <= agreement < 1 and len(at_changes) > 1 and all(at_changes):
                return part
        return ""

    def _iter_open_arguments(self, reading: Reading) -> Iterator[tuple[str, list[Any]]]:
        steps, name = self._interpreter.steps, reading.action
        if name is None or name not in steps.fixed or reading.receives is not None:
            return
        node = None if reading.node is None else self._interpreter.variables.get_node(reading.node)
        candidates = steps.select(name, reading.args, node)
        for index, parameter in list_guessed_parameters(steps.list_parameters(name), candidates).items():
            if (name, parameter) not in self._domains:
                values = {key(args[index]): args[index] for args in list_arguments(candidates)}
                self._domains[name, parameter] = list(values.values())
            yield f"{parameter} of {name}", self._domains[name, parameter]

    def _iter_parts(self, event: Event, state: State) -> Iterator[_Part]:
        reading, variables = event.readings[0], self._interpreter.variables
        # `move` is the step that led to this state, provided that this event caused it.
        move = state.path.move if state.path and state.path.move.where == event.where else None
        node = None if reading.node is None else variables.get_node(reading.node)
        if move and (step := move.step):
            node = node or get_actor(step)
            if not reading.choices:
                yield from (_Part(f"a choice of {step.name}", value) for value in move.chosen)
            # A step that receives a message has it as its last argument.
            if step.args and isinstance(message := step.args[-1], Message):
                shown = reading.receives if isinstance(reading.receives, Mapping) else {}
                for name in (member.name for member in fields(message) if member.name not in (*shown, "dst")):
                    yield _Part(f"the field {name} of a message", getattr(message, name))
        # `facts` has the variables that the record shows: "term" for the path "s1.term".
        facts = {path.rpartition(".")[2] for path in reading.after or ()}
        before = {**state.delta, **move.old} if move else state.delta
        for owner in filter(None, (node, self._interpreter.context.model)):
            for name, variable in variables_of(type(owner)).items():
                if name not in facts and not isinstance(variable, FaultBudget):
                    old, new = (variables.peek(owner, name, cells) for cells in (before, state.delta))
                    yield _Part(f"the variable {name}", new, str(owner), has_changed=old != new)


def _iter_values(ignored: Mapping[str, Any], nodes: set[str]) -> Iterator[tuple[str, Any]]:
    """Yield the fields and the values inside them, the outer ones first.

    `{"info": "term=2"}` gives ("info", "term=2") and ("info.term", 2). A `Prefix` is the text before a line's
    JSON, and only the values inside it are yielded.
    """
    level = list(ignored.items())
    for _ in range(_MAX_DEPTH):
        yield from ((name, value) for name, value in level if type(value) is not Prefix)
        level = [
            (f"{name}.{inner}", part)
            for name, value in level
            for inner, part in _iter_inner_values(value, nodes)
        ]


def _iter_inner_values(value: Any, nodes: set[str]) -> Iterator[tuple[Any, Any]]:
    """Yield the items of an object or a short list; of a text, its `name=value` pairs and one of `nodes`."""
    if isinstance(value, dict):
        yield from value.items()
    elif isinstance(value, list) and len(value) <= _MAX_LIST_LENGTH:
        yield from enumerate(value)
    elif type(value) is Prefix or (isinstance(value, str) and value not in nodes):
        for name, text in _PAIR.findall(value):
            yield name, int(text) if _INTEGER.fullmatch(text) else text
        if node := next((word for word in _WORD.findall(value) if word in nodes), None):
            yield "node", node


def _agrees(actual: Any, logged: Any) -> bool:
    with suppress(LogError, TypeError, AttributeError):  # an ignored field can hold anything
        return not callable(logged) and matches(actual, logged)
    return False


def _is_in_domain(logged: Any, domain: Sequence[Any]) -> bool:
    """Return whether a value is in a domain. A node may have another name with its number: "node2" is s2."""
    number = _NUMBER_AT_END.search(str(logged)) if type(logged) in (int, str) else None
    return any(
        _agrees(value, logged)
        or (number and isinstance(value, Node) and _NUMBER_AT_END.findall(value.name) == [number[0]])
        for value in domain
    )


def _is_counter(name: str, occurrences: Sequence[_Occurrence]) -> bool:
    values = [occurrence.value for occurrence in occurrences]
    if len(values) < 2 or not all(type(value) in (int, float) for value in values):
        return False
    rises = [later - earlier for earlier, later in pairwise(values)]
    if is_time_stamp(name, values[0]):
        return all(rise >= 0 for rise in rises) and any(rises)
    return len(rises) > 1 and rises.count(1) >= _MIN_AGREEMENT * len(rises)


def _repeats_a_field(occurrences: Sequence[_Occurrence]) -> bool:
    return all(occurrence.is_redundant for occurrence in occurrences) and _count_changes(occurrences) > 0


def _count_changes(occurrences: Sequence[_Occurrence]) -> int:
    return sum(earlier.value != later.value for earlier, later in pairwise(occurrences))


def _find_argument(occurrences: Sequence[_Occurrence]) -> str:
    """Return a guessed argument that can have the field's value in at least half the records of its step.

    A constant field is weak evidence: `"pid": 1` fits the node s1 by accident. So a constant counts only if
    it fits an argument in every record, and is either a string or occurs in fewer than `_MIN_RECORDS`.
    """
    records = Counter(occurrence.step for occurrence in occurrences)
    fits = Counter(
        (occurrence.step, argument) for occurrence in occurrences for argument in sorted(occurrence.arguments)
    )
    is_frequent_number = len(occurrences) >= _MIN_RECORDS and not isinstance(occurrences[0].value, str)
    if not _count_changes(occurrences) and (
        is_frequent_number or not all(seen.arguments for seen in occurrences)
    ):
        return ""  # a constant, such as the id of the process
    return next(
        (argument for (step, argument), count in fits.most_common() if 2 * count >= records[step]), ""
    )


def _find_part(occurrences: Sequence[_Occurrence]) -> str:
    """Return the name of a part that changes together with the field, or "".

    There are three patterns. In these examples, the part has the values 1 3 5 7 9 11 13 15 17:

        the field                    pattern
        1 3 5 0 9 11 13 15 17        it mostly agrees: a bug has spoiled one record
        1 3 5 7 9 11  0  0  0        it agrees through its `early` changes: a bug has spoiled the rest
        1 3 3 5 7  9 11 13 15        it agrees at first, and mostly changes equally: an update was lost
    """
    for part in dict.fromkeys(part for occurrence in occurrences for part in occurrence.parts):
        relevant = [occurrence for occurrence in occurrences if part in occurrence.parts]
        early = list(takewhile(lambda occurrence: occurrence.parts[part], relevant))  # noqa: B023 - used at once
        if _mostly_agrees(relevant, part) or _count_changes(early) >= _MIN_EARLY_CHANGES:
            return part
        if early and _changes_equally(relevant, part):
            return part
    return ""


def _changes_equally(occurrences: Sequence[_Occurrence], part: str) -> bool:
    """Return whether two numbers mostly change by the same amounts, as they do after a lost update."""
    by_owner: defaultdict[str, list[tuple[int, int]]] = defaultdict(list)  # the log's and the model's values
    for occurrence in occurrences:
        example = occurrence.examples[part]
        if (
            type(example.value) is int
            and type(occurrence.value) in (int, str)
            and _INTEGER.fullmatch(str(occurrence.value))
        ):
            by_owner[example.owner].append((int(occurrence.value), example.value))
    are_equal = [
        logged - old_logged == actual - old_actual
        for pairs in by_owner.values()
        for (old_logged, old_actual), (logged, actual) in pairwise(pairs)
        if (logged, actual) != (old_logged, old_actual)
    ]
    return sum(are_equal) >= max(_MIN_RECORDS, _MIN_AGREEMENT * len(are_equal))


def _mostly_agrees(occurrences: Sequence[_Occurrence], part: str) -> bool:
    """Return whether a part has a field's value in most records, and that is unlikely to be an accident.

    Two unrelated flags that are nearly always false agree in most records. So the part must also agree in
    enough of the *unusual* records, where the field does not have its commonest value. Words such as "leader"
    rarely agree by accident, so for them it suffices that the field or the part varies at all.
    """
    agreeing = [seen for seen in occurrences if seen.parts[part]]
    if len(agreeing) < max(_MIN_AGREEMENT * len(occurrences), _MIN_RECORDS):
        return False
    [(usual, _)] = Counter(repr(seen.value) for seen in occurrences).most_common(1)
    unusual = [seen.parts[part] for seen in occurrences if repr(seen.value) != usual]
    are_words = all(isinstance(seen.value, str) and seen.value.isalpha() for seen in agreeing)
    if are_words:  # a constant word counts only if the model's value is not constant too
        return bool(unusual) or len(agreeing) < len(occurrences)
    return sum(unusual) >= max(_MIN_UNUSUAL, 2 * len(unusual) / 3)
