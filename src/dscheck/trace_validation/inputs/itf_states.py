"""A trace in the Informal Trace Format (ITF) as a log: one record for each state.

    {"mbt::actionTaken": "timeout", "term": {"#map": [["s1", {"#bigint": "2"}]]}}

`list_itf_states` decodes this state to `{"mbt::actionTaken": "timeout", "term": {"s1": 2}}`, and `ItfMapping`
turns that into `Reading("timeout", after={"s1.term": 2})`.

The format is specified by Apalache's ADR-015. dscheck and Quint name the step that led to each state.
Apalache does not, so there any one step of the model may lead to it.

As in Quint, the *picks* of a state are here the arguments and choices of its step. A trace is *own* if
dscheck wrote it.
"""

import json
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from enum import Enum
from itertools import count, takewhile
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.notation.variables import variables_of
from dscheck.checker.traces.itf import ACTION, IN_FLIGHT, PICKS
from dscheck.common.annotations import read_signature
from dscheck.histories.errors import HistoryError
from dscheck.trace_validation.readings import LogError, Reading, Start
from dscheck.trace_validation.semantics.matching import describe, matches
from dscheck.trace_validation.semantics.steps import MESSAGE_FAULTS

if TYPE_CHECKING:
    from dscheck.trace_validation.inputs.default_mapping import DefaultMapping
    from dscheck.trace_validation.semantics.interpreter import Interpreter

_FIRST_FIELD: Final = re.compile(rb'\s*+\{\s*+"(?:#meta|params|vars|states|loop)"')
_STATES: Final = re.compile(rb'"states"\s*+:\s*+\[')
_DECLARATION: Final = re.compile(rb'"format"\s*+:\s*+"ITF"|"vars"\s*+:\s*+\[|"#meta"')
_OWN_SOURCE: Final = re.compile(rb'"source"\s*+:\s*+"dscheck"')
_INTEGER: Final = re.compile(r"-?[0-9]{1,4000}")
_FIX: Final = "write the trace again, or choose another format with {format=}"


def is_itf(head: bytes) -> bool:
    return bool(_FIRST_FIELD.match(head) and _STATES.search(head) and _DECLARATION.search(head))


def is_own_itf(head: bytes) -> bool:
    return is_itf(head) and bool(_OWN_SOURCE.search(head))


class ItfState(dict[str, Any]):
    index = 0
    is_own = False
    label: str | None = None
    """The step as traces print it."""
    params: Mapping[str, Any] | None = None
    """The parameters of the model. Like `label`, only an own trace has them."""
    repeats_previous = False
    """Whether it equals the state before it, so that it may stand for no step at all."""


class _Record(dict[Any, Any]):
    """A record or map. It is hashable, because ITF has them in sets and as keys."""

    def __hash__(self) -> int:  # type: ignore[override]
        return hash(frozenset(self.items()))


class _Tag(str):
    """A variant without a value. `PreCommit` also matches `PRE_COMMIT` and "pre_commit".

    It is callable because `matches` uses a callable logged value as a predicate.
    """

    __slots__ = ()

    def __call__(self, actual: Any) -> bool:
        name = actual.name if isinstance(actual, Enum) else actual
        return matches(actual, str(self)) or (isinstance(name, str) and _fold(name) == _fold(self))


def _fold(name: str) -> str:
    return name.replace("_", "").lower()


def list_itf_states(document: Any) -> Iterator[tuple[int, ItfState]]:
    states = document.get("states") if isinstance(document, dict) else None
    if not isinstance(states, list) or not states:
        raise HistoryError('the file is no ITF trace, since it has no list of "states"', fix=_FIX)
    meta, previous = _get_meta(document), None
    params = _read_params(meta)
    for index, raw in enumerate(states):
        try:
            if not isinstance(raw, dict):
                raise ValueError(f"{describe(raw)} is not an object")
            state = ItfState({name: _decode(value) for name, value in raw.items() if name != "#meta"})
            state.update(_decode_step(raw))
        except (ValueError, RecursionError) as error:
            raise HistoryError(f"state {index:,} is not valid ITF: {error}", fix=_FIX) from None
        state.index, state.is_own = index, meta.get("source") == "dscheck"
        state.repeats_previous, previous = state == previous, state
        if state.is_own:
            label = _get_meta(raw).get("step")
            state.label, state.params = label if isinstance(label, str) else None, params
        yield index, state


def _get_meta(raw: dict[str, Any]) -> dict[str, Any]:
    meta = raw.get("#meta")
    return meta if isinstance(meta, dict) else {}


def _read_params(meta: dict[str, Any]) -> dict[str, Any]:
    """Return the model's parameters, which dscheck writes as a string of JSON."""
    with suppress(ValueError, TypeError, RecursionError):
        params = dict(json.loads(meta.get("params", "{}")))
        return {name: value for name, value in params.items() if not isinstance(value, list | dict)}
    return {}


def _decode_step(raw: dict[str, Any]) -> dict[str, Any]:
    """Return the picks that the step made. Quint also lists those of other steps, with the tag None."""
    picks = raw.get(PICKS, {})
    if not isinstance(raw.get(ACTION, ""), str) or not isinstance(picks, dict):
        raise ValueError(f"{ACTION} must be a string, and {PICKS} a record")
    made = {
        name: _decode(pick)
        for name, pick in picks.items()
        if not (isinstance(pick, dict) and pick.get("tag") == "None")
    }
    return {PICKS: made} if PICKS in raw else {}


def _decode(value: Any) -> Any:
    """Return a value in a form that `matches` compares. Raises ValueError.

    >>> _decode({"#map": [["s1", {"#set": [{"#bigint": "2"}]}]]})
    {'s1': frozenset({2})}
    """
    match value:
        case list():
            return tuple(map(_decode, value))
        case {"#bigint": str() as digits} if _INTEGER.fullmatch(digits):
            return int(digits)
        case {"#tup": list() as items}:
            return tuple(map(_decode, items))
        case {"#set": list() as items}:
            return frozenset(map(_decode, items))
        case {"#map": list() as pairs} if all(isinstance(pair, list) and len(pair) == 2 for pair in pairs):
            return _Record((_decode(key), _decode(entry)) for key, entry in pairs)
        case {"#unserializable": str() as text}:
            return text
        case {"tag": str() as tag, "value": content} if len(value) == 2:
            return _decode_variant(tag, content)
        case dict() if any(name.startswith("#") for name in value.keys() - {"#meta"}):
            raise ValueError(f"{describe(value)} is no #bigint, #tup, #set or #map")
        case dict():
            return _Record((name, _decode(part)) for name, part in value.items() if name != "#meta")
    return value


def _decode_variant(tag: str, content: Any) -> Any:
    """Decode a value of a sum type, which ITF writes as {"tag": ..., "value": ...}.

    Some(3)           3
    None              None
    PreCommit         _Tag("PreCommit")
    Vote({term: 2})   {"type": "Vote", "term": 2}
    Ack(3)            {"type": "Ack", "value": 3}
    """
    if tag == "Some":
        return _decode(content)
    if content in ({}, {"#tup": []}, {"tag": "UNIT"}, "U_OF_UNIT"):  # the spellings of "no value"
        return None if tag in ("None", "Null") else _Tag(tag)
    value = _decode(content)
    is_record = isinstance(value, dict) and "#map" not in content
    return _Record({"type": tag, **(value if is_record else {"value": value})})


class ItfMapping:
    """Maps ITF states to readings. Names are matched ignoring case, underscores and a `module::` prefix.

    It rewrites each state as a record such as `{"action": "timeout", "args": {...}, "after": {...}}`, from
    which the default mapping makes the reading.
    """

    def __init__(self, interpreter: Interpreter, default: DefaultMapping) -> None:
        self._model, self._steps, self._default = interpreter.context.model, interpreter.steps, default
        self._nodes, layout = interpreter.variables.nodes, self._model.layout
        # Faults add variables to the state: counters for their budgets, `partition`, and `up` for each node.
        self._budgets = {place.name for place in layout.budgets.values()}
        self._of_model = list(variables_of(type(self._model)))
        if layout.partition:
            self._of_model.append("partition")
        self._of_nodes = list({name: None for node in layout.nodes for name in variables_of(type(node))})
        if layout.up:
            self._of_nodes.append("up")
        self._first_paths: set[str] = set()

    def __call__(self, state: ItfState) -> Reading | Start | list[Reading]:
        """Return what a state says about the run of the model.

            the state                             result
            has other parameters than the model   `Start`, which begins again with those
            is the first                          a reading with its facts, and no step
            is a later one, and names its step    a reading with that step and its facts
            is a later one, and names no step     a list of alternatives: one for each step of the model

        In the last case, a state that repeats the previous one may also stand for no step. If the first state
        has no variable of the model, it shows nothing. The result is then an empty list, which skips it,
        provided that the trace names its steps. If it does not, there is nothing to check, and LogError is
        raised.
        """
        params = {name: value for name, value in (state.params or {}).items() if name in self._model.params}
        if any(self._model.params[name] != value for name, value in params.items()):
            return Start(**params)
        facts = dict(self._list_facts(state))
        paths = {path for path in facts if "." in path}
        if not state.index:
            self._first_paths = paths
        # A state in ITF is complete, unlike a line of a log. So all states should have the same variables.
        for path in sorted(paths ^ self._first_paths):
            self._default.unused[path] = "only some states have it"
        if state.index and ACTION in state:
            return self._default({**self._describe_step(state), "after": facts})
        # The state is the first, or names no step. A path has a dot if the model has that variable.
        if not any("." in path or path == "in_flight" for path in facts):
            if ACTION in state:
                return []
            raise LogError(
                f"the trace names no steps, and none of its variables is one of {self._model}; "
                "write a mapping, which gets each state as a dict"
            )
        reading = self._default({"after": facts})
        assert isinstance(reading, Reading)
        if not state.index:
            return reading
        steps = [replace(reading, action=name) for name in self._steps.names]
        return [reading, *steps] if state.repeats_previous else steps

    def _list_facts(self, state: ItfState) -> Iterator[tuple[str, Any]]:
        """Yield the values by path. A variable that the model lacks keeps its name, and is reported later."""
        for written, value in state.items():
            name = written.rpartition("::")[2]
            of_model, of_nodes = _find_name(name, self._of_model), _find_name(name, self._of_nodes)
            is_by_node = isinstance(value, dict) and value.keys() <= self._nodes.keys()
            if written in (ACTION, PICKS) or (state.is_own and name in self._budgets):
                continue
            # A variable of nodes is written as a map from their names. If the model itself has a variable of
            # the same name, dscheck writes that one with the prefix `model::`.
            if written == IN_FLIGHT and isinstance(value, tuple):
                yield "in_flight", frozenset(value)
            elif of_nodes and is_by_node and not (of_model and written.startswith("model::")):
                yield from ((f"{node}.{of_nodes}", part) for node, part in value.items())
            elif of_model:
                yield f"self.{of_model}", value
            elif of_nodes:
                raise LogError(
                    f"{of_nodes} is a variable of each node, but the trace has {describe(value)}; "
                    f"it must be a map from {', '.join(self._nodes)}, or else write a mapping"
                )
            else:
                yield written, value

    def _describe_step(self, state: ItfState) -> dict[str, Any]:
        """Return the step as the fields of a record for the default mapping.

        Picks that are named like a parameter of the step become its arguments. In an own trace, `choice1`,
        `choice2`, ... are the results of `choose`, and the parameter for a message has the message that was
        received. Any other pick becomes a field such as "pick x", which the default mapping lists as unused.
        """
        written = state[ACTION].rpartition("::")[2]
        name = _find_name(written, self._steps.names) or state[ACTION]
        # `follow` writes a step "assign" where a mapping has set variables from a log. The model lacks it.
        if state.is_own and name == "assign" and name not in self._steps.names:
            raise LogError("this state has values that a mapping took from a log; follow that log instead")
        picks, parameters = dict(state.get(PICKS, {})), self._steps.list_parameters(name)
        step: dict[str, Any] = {"action": state.label or name, "args": {}}
        for parameter in parameters:
            if pick := _find_name(parameter, list(picks)):
                step["args"][parameter] = picks.pop(pick)
        if state.is_own:
            numbered = takewhile(picks.__contains__, (f"choice{number}" for number in count(1)))
            step["choices"] = [picks.pop(pick) for pick in numbered]
            if isinstance(message := picks.pop(self._find_message_parameter(name), None), dict):
                step["receives"] = dict(message)
        return step | {f"pick {pick}": value for pick, value in picks.items()}

    def _find_message_parameter(self, step: str) -> str | None:
        if handler := self._steps.handlers.get(step):
            return list(read_signature(handler.function).parameters)[-1]
        return "message" if step in MESSAGE_FAULTS else None


def _find_name(written: str, names: list[str]) -> str | None:
    """Return `written` if it is in `names`, or else the only name equal to it up to case and underscores."""
    similar = [written] if written in names else [name for name in names if _fold(name) == _fold(written)]
    return similar[0] if len(similar) == 1 else None
