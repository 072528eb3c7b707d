"""The mapping that `dscheck follow` uses for records that have the model's own names.

If the model has `timeout(self, s)` and its nodes have the variable `term`:

    {"event": "timeout", "s": "s1", "term": 2, "host": "a"}
    Reading("timeout", args={"s": "s1"}, after={"term": 2})

The action is taken out of the record first, then the fields named like its parameters, then those of
`_PARTS`. What remains (`rest` in the code) is a fact if the model has such a variable. Any other field, here
`host`, is ignored and listed. If it may matter, as a misspelt `terms` would, the verdict is undecided.

A record names its step, or gives its label as in traces, such as `timeout(s1)`. An object of facts inside a
record, such as the value of `after`, may also give the value of a Python `@property`.

docs/reference/readings.md describes the records for users.
"""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import fields
from difflib import get_close_matches
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.variables import DictVariable, TableVariable, variables_of
from dscheck.common.formatting import with_article
from dscheck.common.lexicon.cells import LOG_LEVELS
from dscheck.trace_validation.inputs.line_records import LineRecord, Prefix
from dscheck.trace_validation.readings import LogError, Reading, Start
from dscheck.trace_validation.semantics.matching import abridge, describe
from dscheck.trace_validation.semantics.steps import describe_unknown_step, get_step_name

if TYPE_CHECKING:
    from dscheck.trace_validation.semantics.interpreter import Interpreter

_ACTION_KEYS: Final = ("action", "event", "step", "name")
_PARTS: Final = {
    "args": (("args", "arguments"), (list, tuple, dict)),
    "choices": (("choices", "chosen"), (list, tuple, dict)),
    "receives": (("receives", "message", "msg"), (dict, list)),
    "sends": (("sends", "sent"), (dict, list)),
    "before": (("before",), (dict,)),
    "after": (("after", "state", "vars", "variables"), (dict,)),
    "clock": (("clock", "vc"), (dict,)),
}
"""For each field of a `Reading`: the keys of a record that give it, and the types of their values."""
_PART_KEYS: Final = frozenset(key for keys, _ in _PARTS.values() for key in keys)
_VARIABLE: Final = re.compile(r"(?:len\()?(?:[^.\[\]]++\.)?(\w++)")
"""Captures the variable's name in a path, after an optional `len(` and an optional owner such as `s1.`."""
_MIN_SIMILARITY: Final = 0.8
_ADVICE: Final = "To read other records, write a mapping."


def _merge_facts(facts: Iterable[tuple[str, Any]]) -> dict[str, Any]:
    merged: dict[str, Any] = {}
    for path, value in facts:
        if merged.setdefault(path, value) != value:
            values = f"{describe(merged[path])} and {describe(value)}"
            raise LogError(f"the record has two values of {abridge(path)}: {values}")
    return merged


def _remove_path(fields: dict[str, Any], path: str) -> None:
    """Remove a field such as `meta.ts`. The enclosing object is replaced by a copy, or removed if empty."""
    outer, _, inner = path.partition(".")
    if path in fields:
        del fields[path]
    elif isinstance(fields.get(outer), dict):
        _remove_path(rest := dict(fields.pop(outer)), inner)
        if rest:
            fields[outer] = rest


def _list_properties(cls: type) -> list[str]:
    names = set(dir(cls)).difference(dir(Model), dir(Node))
    return [name for name in names if isinstance(getattr(cls, name, None), property)]


class DefaultMapping:
    def __init__(self, interpreter: Interpreter, used_fields: Collection[str]) -> None:
        """`used_fields` hold the time stamp or the id of the run. They are never listed as unused."""
        self._used_fields = used_fields
        self._model, self._steps = interpreter.context.model, interpreter.steps
        self._nodes = interpreter.variables.nodes
        owners = {type(owner) for owner in (self._model, *self._nodes.values())}
        self._variables = {name: variable for cls in owners for name, variable in variables_of(cls).items()}
        of_nodes = {name for node in self._nodes.values() for name in variables_of(type(node))}
        self._shared_names = of_nodes.intersection(variables_of(type(self._model)))
        self._properties = {name for cls in owners for name in _list_properties(cls)}
        layout = self._model.layout
        self._names = {*self._variables, "in_flight"}
        """All names that a fact can have.

        Three are built in: `in_flight` for the messages in the network and, if the model has such faults,
        `up` for whether a node is running, and `partition` for the partition of the network.
        """
        if layout.up:
            self._names.add("up")
        if layout.partition:
            self._names.add("partition")
        levels = [layout.default(place) for place in layout.places if place.name == "level"]
        self._has_numeric_level = bool(levels) and all(type(level) is int for level in levels)
        """Whether the model has a numeric variable `level`. If so, `"level": "info"` is not that variable."""
        self.unused: dict[str, str] = {}
        """The ignored fields of all records so far, each with the reason why it may matter, or ""."""
        self.ignored: dict[str, Any] = {}
        """The ignored fields of the current record, with their values. The caller reads this afterwards."""

    def __call__(self, record: Any) -> Reading | Start:
        if not isinstance(record, Mapping):
            raise LogError(f'the record is {describe(record)}, not an object such as {{"action": "timeout"}}')
        rest, self.ignored = dict(record), {}
        # A record such as `{"params": {"nodes": 5}}` is no step, but gives the parameters of the model.
        if isinstance(rest.get("params"), dict) and not any(key in rest for key in _ACTION_KEYS):
            return Start(**rest["params"])
        action = self._pop_action(rest) or self._find_action_in_prefix(record)
        name = None if action is None else get_step_name(action)
        parameters = self._steps.list_parameters(name) if name else []
        named = {parameter: rest.pop(parameter) for parameter in parameters if parameter in rest}
        parts = dict(self._pop_parts(rest))
        if named:
            parts["args"] = self._merge_arguments(str(name), parts.get("args", ()), named, rest)
        if self._has_numeric_level and str(rest.get("level")).lower() in LOG_LEVELS:
            self.ignored["level"] = rest.pop("level")
            self.unused.setdefault("level", "")
        node = rest.pop("node", None)
        # The fields of a handler's message may be at the top level of the record. That does not apply to the
        # `fixed` steps, such as the handler of a whole batch, which take no single message.
        if name in self._steps.handlers and name not in self._steps.fixed:
            message = parts.get("receives", {})
            parts["receives"] = {**self._pop_message_fields(str(name), rest, message), **message}
        if "before" in parts:
            parts["before"] = self._qualify_shared_names(dict(self._flatten(parts["before"])))
        if rest or "after" in parts:
            facts = _merge_facts(
                [*self._flatten(rest, is_state=False), *self._flatten(parts.get("after", {}))]
            )
            parts["after"] = self._qualify_shared_names(facts)
        # A missing argument may also be given by `node`, or inside a label. A label differs from its `name`.
        has_open_argument = node is None and len(parts.get("args", ())) < len(parameters) and action == name
        self._note_ignored(
            parameters, is_open=has_open_argument, has_step=bool(action or parts.get("receives"))
        )
        if action is None and not any(parts.get(part) for part in ("receives", "sends", "before", "after")):
            raise LogError(f'the record has no field "action", and no variable of {self._model}. {_ADVICE}')
        # The caller searches the ignored fields for values such as node names, and the prefix may have some.
        if type(record) is LineRecord:
            self.ignored.setdefault("prefix", Prefix(record.extras.get("prefix", "")))
        return Reading(action, node=node, **parts)

    def _merge_arguments(
        self, step: str, listed: Any, named: dict[str, Any], rest: dict[str, Any]
    ) -> dict[str, Any]:
        """Merge the arguments in the record's `args` (`listed`) with those in fields of their own (`named`).

        If the two disagree on a name that is also a variable, the field means the variable, and is put back
        into `rest`. In `{"action": "vote", "args": {"term": 2}, "term": 3}`, the argument is 2, and the
        variable `term` is 3 after the step. An argument `...` is unknown.
        """
        given = self._steps.order_arguments(step, listed)
        arguments = dict(zip(self._steps.list_parameters(step), given, strict=False))
        for name, value in named.items():
            other = arguments.get(name, ...)
            if other is ... or other == value or str(other) == str(value):
                arguments[name] = value
            elif name in self._variables:
                rest[name] = value
            else:
                values = f'{describe(other)} in "args", but {describe(value)} in "{name}"'
                raise LogError(f"the argument {name} of {step} is {values}. {_ADVICE}")
        return arguments

    def _note_ignored(self, parameters: Sequence[str], *, is_open: bool, has_step: bool) -> None:
        """Add the ignored fields of a record to `unused`, each with the reason why it may matter, if any.

        `is_open` means that the record leaves an argument unknown, which an ignored node name may have been
        meant to give. `has_step` means that the record gives an action or a received message. If it gives
        neither, an ignored field that names a step is an error, because that step would go unchecked.
        """
        for path in self._used_fields:
            _remove_path(self.ignored, path)
        for field, value in self.ignored.items():
            if not has_step and isinstance(value, str) and self._names_a_step(value):
                problem = f'the record names the step {abridge(value)} in "{abridge(field)}"'
                raise LogError(f'{problem}, not in "action". {_ADVICE}')
            if field not in self.unused:
                self.unused[field] = self._find_misspelling(field, value, parameters)
            if self._has_variables(value):
                self.unused[field] = "it has variables of the model"
            elif is_open and isinstance(value, str) and value in self._nodes:
                self.unused[field] = f"it names a node, but the step's parameters are {', '.join(parameters)}"

    def _names_a_step(self, text: str) -> bool:
        return get_step_name(text) in self._steps.names

    def _find_misspelling(self, field: str, value: Any, parameters: Sequence[str]) -> str:
        """Return a text such as "it looks like term" if a field resembles a known name; else ""."""
        parts = [part for part, (_, types) in _PARTS.items() if isinstance(value, types) or part == field]
        known = {name.lower(): name for name in (*self._variables, *parameters, *parts, "action", "node")}
        similar = get_close_matches(field.rpartition(".")[2].lower(), known, n=1, cutoff=_MIN_SIMILARITY)
        return f"it looks like {known[similar[0]]}" if similar else ""

    def _pop_action(self, rest: dict[str, Any]) -> str | None:
        keys = [key for key in _ACTION_KEYS if isinstance(rest.get(key), str)]
        for key in keys:
            action = str(rest[key])
            if get_step_name(action) in self._steps.names:
                del rest[key]
                return action
        # No key names a step. That is an error, unless the key is a variable, such as one called `name`.
        for key in keys:
            if key not in self._variables:
                raise LogError(f"{describe_unknown_step(self._model, rest[key])} {_ADVICE}")
        if rest.get("action") is not None:
            raise LogError(f"the action is {describe(rest['action'])}, which is not a name. {_ADVICE}")
        return None

    def _find_action_in_prefix(self, record: Mapping[str, Any]) -> str | None:
        """Return the word before a JSON object if it is a step, as in `INFO enter {"client": "c1"}`."""
        words = record.extras.get("prefix", "").split() if type(record) is LineRecord else ()
        name = words[-1].rstrip(":") if words else None
        return name if name in self._steps.names else None

    def _pop_parts(self, rest: dict[str, Any]) -> Iterator[tuple[str, Any]]:
        """Remove and yield the fields of `_PARTS`.

        A key that is also the name of a variable stays in `rest`, and becomes a fact. The exception is a key
        of `after` whose value contains variables. If the model has the variables `state` and `term`:

            "state": "leader"       stays, and is the variable
            "state": {"term": 2}    is the part `after`

        A value of the wrong type stays too. It is an error only under the part's own name, other than
        `clock`.
        """
        present = _PART_KEYS.intersection(rest)
        if not present:
            return
        for part, (keys, types) in _PARTS.items():
            for key in filter(present.__contains__, keys):
                value = rest.get(key)
                is_variable = key in self._variables and not (part == "after" and self._has_variables(value))
                if isinstance(value, types) and not is_variable:
                    yield part, rest.pop(key)
                    break
                if key == part and part != "clock" and value is not None and not is_variable:
                    raise LogError(
                        f'"{key}" is {describe(value)}, but must be {with_article(types[0].__name__)}'
                    )

    def _has_variables(self, value: Any) -> bool:
        return isinstance(value, dict) and any(
            self._is_variable(name) or (name in self._nodes and self._has_variables(part))
            for name, part in value.items()
        )

    def _is_variable(self, path: str) -> bool:
        match = _VARIABLE.match(str(path))
        return (
            match is not None
            and match[1] in self._names
            and match.string[match.end() :][:1] in ("", "[", ")")
        )

    def _pop_message_fields(self, handler: str, rest: dict[str, Any], message: Any) -> dict[str, Any]:
        classes = self._model._behaviour.list_received(handler)
        names = {field.name for cls in classes for field in fields(cls)}
        # If the message has the field already, the same name beside the message means the variable.
        names -= {name for name in self._variables if name in message}
        if ambiguous := names & rest.keys() & self._variables.keys():
            name = min(ambiguous)
            raise LogError(
                f'{name} may be a field of the message or a variable; put it in "message" or "state"'
            )
        return {name: rest.pop(name) for name in sorted(names & rest.keys())}

    def _flatten(
        self, facts: Mapping[str, Any], prefix: str = "", *, is_state: bool = True
    ) -> Iterator[tuple[str, Any]]:
        """Yield the facts by path, also from `{"s1": {"term": 2}}` and `{"term": {"s1": 2}}`.

        Both give `("s1.term", 2)`. Other names are added to `ignored`. `prefix` is a node's name with a dot.
        `is_state` is false for the top-level fields of a record, among which Python properties do not count.
        """
        for name, value in facts.items():
            if isinstance(value, dict) and name in self._nodes and not prefix:
                yield from self._flatten(value, f"{name}.")
            elif not (self._is_variable(name) or (is_state and name in self._properties)):
                self.ignored[str(name)] = value
            elif not prefix and self._is_by_node(name, value):
                yield from ((f"{node}.{name}", part) for node, part in value.items())
            else:
                yield f"{prefix}{name}", value

    def _qualify_shared_names(self, facts: dict[str, Any]) -> dict[str, Any]:
        """Resolve the names that the model and a node both have.

        If some fact names its node, as `s1.x` does, a plain `x` is taken to be the model's, `self.x`.
        Otherwise a plain `x` could be either, which is an error.
        """
        for name in self._shared_names.intersection(facts):
            if not any("." in path for path in facts):
                raise LogError(
                    f"{name} is a variable of the model and of nodes; write self.{name} or NODE.{name}"
                )
            facts[f"self.{name}"] = facts.pop(name)
        return facts

    def _is_by_node(self, name: str, value: Any) -> bool:
        """Return whether a value lists a variable for several nodes, as in `{"term": {"s1": 2}}`."""
        if not (isinstance(value, dict) and value and value.keys() <= self._nodes.keys()):
            return False
        # A variable of the model itself has one value, so its keys are just keys, even if they name nodes.
        if not (name in self._variables or name in self._properties) or hasattr(type(self._model), name):
            return False
        if isinstance(self._variables.get(name), TableVariable | DictVariable):
            # `{"match": {"s2": 5}}` is one node's table, and `{"match": {"s1": {"s2": 5}}}` is by node.
            return all(type(part) is dict for part in value.values())
        return True
