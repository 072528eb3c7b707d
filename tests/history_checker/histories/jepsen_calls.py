"""Write sequential calls as events, in each of Jepsen's syntaxes and in dscheck's own format."""

import json
from typing import Any, NamedTuple

FORMS = ("jepsen-edn", "jepsen-json", "jepsen-log", "jsonl")


class Call(NamedTuple):
    function: str
    argument: Any
    result: Any = ...
    """By default the argument, which Jepsen repeats in the completion."""
    type: str = "ok"
    error: str | None = None


def format_edn(value):
    """A text becomes a keyword if it can."""
    if isinstance(value, list):
        return f"[{' '.join(map(format_edn, value))}]"
    if isinstance(value, str) and value.replace("-", "").isalpha():
        return f":{value}"
    return "nil" if value is None else json.dumps(value)


def format_event(event, form):
    if form == "jepsen-edn":
        return "{" + ", ".join(f":{name} {format_edn(value)}" for name, value in event.items()) + "}"
    return "\t".join(map(format_edn, event.values())) if form == "jepsen-log" else json.dumps(event)


def save(folder, calls, form="jepsen-edn"):
    lines = []
    for process, call in enumerate(calls):
        event = {"process": process, "type": "invoke", "f": call.function, "value": call.argument}
        completion = {"type": call.type, "value": call.argument if call.result is ... else call.result}
        if call.error:
            completion["error"] = call.error
        lines += [format_event(event, form), format_event(event | completion, form)]
    path = folder / "history"
    path.write_text(f"[{','.join(lines)}]" if form == "jepsen-json" else "\n".join(lines) + "\n")
    return path
