"""Traces in the Informal Trace Format (ITF) of Apalache and Quint, as specified by Apalache's ADR-015.

A variable of nodes becomes a map from node names to values, as in TLA+. The step that led to a state is in
the two variables that Quint writes for model-based tests. After `read(c1)`, a state looks like this:

    {"#meta": {"index": 1, "step": "read(c1)"},
     "likes": {"#bigint": "0"},
     "done": {"#map": [["c1", false], ["c2", false]]},
     "network::in_flight": [],
     "mbt::actionTaken": "read",
     "mbt::nondetPicks": {"c": "c1"}}
"""

import json
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.traces.pictures.arrows import iter_in_flight

if TYPE_CHECKING:
    from dscheck.checker.traces.itf_values import Entry
    from dscheck.checker.traces.trace import Step, Trace

IN_FLIGHT: Final = "network::in_flight"
ACTION: Final = "mbt::actionTaken"
PICKS: Final = "mbt::nondetPicks"


def render_itf(
    trace: Trace, description: str, places: Sequence[str] = (), params: Mapping[str, Any] | None = None
) -> str:
    """Return the JSON text of a trace that was decoded from a model, not read from a file.

    For a trace of `follow`, `places` says where each step is in the log. `params` are the model's parameters.
    They are written as a string of JSON, because the Rust crate `itf` accepts only strings as metadata.
    """
    # The variables of processes have no encoding.
    variables = {
        name: trace.encoded.variables[name] for name in trace.start if name in trace.encoded.variables
    }
    messages = dict(trace.encoded.messages)
    # `messages` maps the text of each message to its encoding, and is filled for all steps in advance. A
    # trace of only the last steps of a log starts with messages in flight that only a later step has encoded.
    for later in trace.steps:
        messages |= later.encoded.messages
    states = []
    for index, (step, in_flight) in enumerate(zip((None, *trace.steps), iter_in_flight(trace), strict=True)):
        meta: dict[str, Any] = {"index": index}
        if step is not None:
            changed = (change.variable for change in step.changes if change.variable in variables)
            variables |= {name: step.encoded.variables[name] for name in changed}
            meta["step"] = step.label
            if places and places[index - 1]:
                meta["place"] = places[index - 1]
        states.append(
            {
                "#meta": meta,
                **_group_variables(variables.values()),
                IN_FLIGHT: [messages[text] for text in in_flight],
                ACTION: step.name if step else "init",
                PICKS: _encode_picks(step) if step else {},
            }
        )
    origin = {"format": "ITF", "source": "dscheck", "description": description}
    document: dict[str, Any] = {
        "#meta": origin if params is None else {**origin, "params": json.dumps(dict(params))},
        "vars": [name for name in states[0] if name != "#meta"],
        "states": states,
    }
    if trace.loop is not None:
        document["loop"] = trace.loop
    return json.dumps(document) + "\n"


def _encode_picks(step: Step) -> dict[str, Any]:
    """Return a step's arguments by name, and the results of its `choose` calls as `choice1`, `choice2`, ...

    Quint wraps each such value as an option: `{"tag": "Some", "value": ...}`. The library itf-py cannot read
    that around an integer, and the library quint-connect reads values with or without it. So values are not
    wrapped here. The exception is a value that has the tag "Some" itself, which a reader would unwrap by
    mistake.
    """
    picks = dict(step.encoded.arguments)
    for number, value in enumerate(step.encoded.chosen[: len(step.chosen)], 1):
        name = f"choice{number}"
        while name in picks:  # a parameter has that name
            name += "_"
        picks[name] = value
    for name, value in picks.items():
        if isinstance(value, dict) and value.get("tag") == "Some":
            picks[name] = {"tag": "Some", "value": value}
    return picks


def _group_variables(entries: Iterable[Entry]) -> dict[str, Any]:
    grouped: dict[tuple[bool, str], dict[str | None, list[Entry]]] = {}
    for entry in entries:
        grouped.setdefault((entry.node is not None, entry.name), {}).setdefault(entry.node, []).append(entry)
    state = {}
    for (is_of_nodes, name), by_node in grouped.items():
        values = {node: _join_entries(node_entries) for node, node_entries in by_node.items()}
        is_shadowed = not is_of_nodes and (True, name) in grouped  # nodes have a variable of the same name
        state[f"model::{name}" if is_shadowed else name] = (
            _map(values.items()) if is_of_nodes else values[None]
        )
    return state


def _join_entries(entries: Sequence[Entry]) -> Any:
    return entries[0].value if entries[0].key is None else _map((entry.key, entry.value) for entry in entries)


def _map(pairs: Iterable[tuple[Any, Any]]) -> dict[str, Any]:
    return {"#map": [list(pair) for pair in pairs]}
