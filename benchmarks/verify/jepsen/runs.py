"""Runs a store with ten overlapping clients, and writes the history as Jepsen does."""

from __future__ import annotations

from pathlib import Path
from random import Random
from typing import Any, Final

from benchmarks.verify.general.runs import Call, Timing, Workload, schedule
from benchmarks.verify.jepsen.stores import STORES, Reply

_FINAL_PROCESS: Final = 10**6


def _format_edn(value: Any) -> str:
    if isinstance(value, dict):
        return "{" + ", ".join(f"{_format_edn(key)} {_format_edn(one)}" for key, one in value.items()) + "}"
    if isinstance(value, list | tuple):
        return "[" + " ".join(map(_format_edn, value)) + "]"
    if isinstance(value, str):
        return f":{value}" if value[0].isalpha() else f'"{value}"'
    return "nil" if value is None else str(value)


def _list_events(call: Call, reply: Reply) -> list[dict[str, Any]]:
    invocation = {
        "time": call.start,
        "type": "invoke",
        "process": call.process,
        "f": reply.function,
        "value": reply.argument,
    }
    if call.end is None:
        return [invocation, invocation | {"time": call.start + 1, "type": "info"}]
    value = reply.argument if reply.result is ... or reply.type != "ok" else reply.result
    return [invocation, invocation | {"time": call.end, "type": reply.type, "value": value}]


def write_run(file: Path, workload: str, length: int, seed: int, *, is_wrong: bool) -> None:
    """3 % of the calls time out, in bursts. A wrong run has its fault after 70 % of them."""
    rng = Random(seed)
    store, events = STORES[workload](rng), []
    calls = schedule(rng, Workload(10, length, 0.03, Timing(has_faults=True)))
    for number, call in enumerate(sorted(calls, key=lambda call: call.effect or call.start)):
        store.is_fault_due = is_wrong and call.end is not None and number > 0.7 * length
        events += _list_events(call, store.serve(call, number))
    events.sort(key=lambda event: event["time"])
    for reply in store.finish():
        now = events[-1]["time"] + 1
        events += _list_events(Call(_FINAL_PROCESS, 0, 0, now, now + 1, now), reply)
    lines = (_format_edn({"index": index} | event) + "\n" for index, event in enumerate(events))
    file.write_text("".join(lines), encoding="utf-8")
