"""Small random histories: runs of the simulated store, with fields left out, and then perturbed."""

from __future__ import annotations

from copy import deepcopy
from itertools import chain, pairwise
from math import inf
from random import Random
from typing import Any, NamedTuple

import pytest

from history_checker.brute.versioned_kv import SECOND, Map, Options, iter_maps
from support.source_tree import ROOT

with pytest.MonkeyPatch.context() as patch:
    patch.syspath_prepend(ROOT)
    from benchmarks.versioned_kv.simulation import Simulation, format_lines
    from benchmarks.versioned_kv.workload import NEED_REVISIONS, PARTS, Settings

TICK = SECOND // 4
OPTIONAL = ("value", "version", "created", "writes", "revision", "previous", "count", "more", "results")
NUMBERS = ("revision", "created", "writes", "at", "from", "progress", "limit", "ttl")
VARIANTS = [
    (part, versions)
    for part in (*PARTS, "mixed")
    for versions in ("none", "tags", "reusable", "revisions", "consecutive")
    if part not in NEED_REVISIONS or versions in ("revisions", "consecutive")
]


class Example(NamedTuple):
    operations: list[Map]
    options: Options
    is_known_correct: bool
    text: str


def generate(
    part: str, versions: str, seed: int, *, unknown_initial: bool, hides_refusals: bool = False
) -> Example:
    random = Random(f"{part} {versions} {seed} {unknown_initial}")
    others = [name for name in PARTS if (name, versions) in VARIANTS]
    parts = random.sample(others, 4) if part == "mixed" else [part]
    parts += random.choice([[], [], ["previous"], ["conditions"]])
    size = random.randint(3, 6 if unknown_initial else 8)
    if part == "watches" or (part == "leases" and not unknown_initial):
        size += 2
    settings = Settings(
        operations=size,
        clients=random.randint(1, 3),
        keys=random.choice([1, 1, 2] if unknown_initial else [1, 2, 2, 3]),
        parts=tuple(parts),
        versions=versions,
        timeouts=random.choice([0, 0.15, 0.4]),
        values=random.choice([0, 2, 2]),
        unlogged=random.randint(1, 4) if unknown_initial else 0,
        tick=TICK,
        seed=random.getrandbits(32),
    )
    operations = [deepcopy(operation) for operation in Simulation(settings).run()]
    omit_fields(operations, random)
    shows_expiry = any("ttl" in fields or "lease" in fields for fields in iter_maps(operations))
    hides_expiry = unknown_initial and not shows_expiry and ("expiry" in parts or "leases" in parts)
    edits = random.choice([0, 1, 2, 3, 4])
    for _ in range(edits):
        perturb(operations, random)
    for operation in operations if hides_refusals else ():
        is_refusable = operation["f"] in ("put", "delete", "expire", "renew", "revoke")
        if is_refusable and operation.get("result") is not None and random.random() < 0.6:
            operation["result"] = {"succeeded": "unknown"}
    tolerance, late = random.choice([(0, 0), (0, 0), (0.5, 0.5), (1, 1), (0.25, inf)])
    options = Options("tags" if versions == "none" else versions, tolerance, late, unknown_initial)
    written = [shorten(operation) if random.random() < 0.5 else operation for operation in operations]
    limits = {"tolerance": tolerance, "late": {"$float": "inf"} if late == inf else late}
    return Example(
        operations,
        options,
        not (edits or hides_expiry),
        "".join(format_lines(written, versions=versions, **limits)),
    )


def generate_ties(seed: int) -> list[Map]:
    """Return calls that all touch one instant. Each key executes them in a process order of its own."""
    random = Random(seed)
    keys = ["x", "y", "z"][: random.choice([2, 2, 3])]
    sessions = [draw_tied_calls(process, keys, random) for process in range(3)]
    for key in keys:
        value = None
        for operation in chain(*random.sample(sessions, len(sessions))):
            function, argument, result = operation["f"], operation["argument"], operation["result"]
            if function == "range" and value:
                result["entries"].append({"key": key, "value": value})
            elif argument.get("key") == key and function == "get":
                result["value"] = value
            elif argument.get("key") == key:
                result["previous"] = {"value": value}
                value = argument.get("value")
    for *_, last in sessions:
        if random.random() < 0.2:
            del last["result"], last["return"]
    operations = list(chain(*sessions))
    omit_fields(operations, random)
    return operations


def draw_tied_calls(process: int, keys: list[str], random: Random) -> list[Map]:
    times = [random.randint(3, 5), *[5] * random.choice([1, 2, 2]), random.randint(5, 7)]
    calls = []
    for start, end in pairwise(times):
        function = random.choice(["put", "put", "put", "get", "get", "delete", "range"])
        argument, result = {"key": random.choice(keys)}, {}
        if function == "put":
            argument["value"] = random.choice(["v1", "v2", "v3"])
        elif function == "range":
            argument, result = {"keys": keys, "atomic": False}, {"entries": []}
        call = {"process": process, "f": function, "argument": argument, "result": result}
        calls.append(call | {"call": start, "return": end})
    return calls


def omit_fields(operations: list[Map], random: Random) -> None:
    """Leave out some fields everywhere, and others here and there. The history stays correct."""
    share = random.choice([0, 0.2, 0.5])
    shares = {name: 1 if random.random() < share / 2 else share for name in OPTIONAL}
    for operation in operations:
        if operation["f"] == "put" and random.random() < share / 4:
            del operation["argument"]["value"]
        for fields in list(iter_maps(operation.get("result"))):
            is_event = operation["f"] == "watch" and "key" in fields
            for name in OPTIONAL:
                if name in fields and random.random() < shares[name] and not (is_event and name == "version"):
                    value = fields.pop(name)
                    if name == "value":
                        fields["exists"] = value is not None
            if "entries" in fields:
                random.shuffle(fields["entries"])
                if "count" in fields and "more" not in fields and random.random() < share:
                    del fields["entries"]


def perturb(operations: list[Map], random: Random) -> None:
    """Make one edit that keeps the history well-formed. It may or may not stay correct."""
    operation = random.choice(operations)
    kind = random.choice(["field"] * 4 + ["move", "move", "drop", "outcome", "request", "request"])
    if kind == "field":
        for _ in range(20):
            operation = random.choice(operations)
            fields = random.choice(list(iter_maps([operation["argument"], operation.get("result")])))
            if fields and edit_field(fields, random.choice(list(fields)), operations, random):
                return
    elif kind == "move":
        start = random.randint(0, max(it["call"] for it in operations) // TICK + 12) * TICK
        operation |= {"process": f"m{random.getrandbits(24)}", "call": start}
        if "return" in operation:
            operation["return"] = start + random.randint(0, 3) * TICK
    elif kind == "request":
        edit_request(operation, operations, random)
    elif kind == "drop" and len(operations) > 2:
        operations.remove(operation)
    elif "result" in operation:
        flip_outcome(operation, random)


def edit_request(operation: Map, operations: list[Map], random: Random) -> None:
    """Make a request of a form that the simulated clients never send."""
    function, argument = operation["f"], operation["argument"]
    if function == "range" and "start" in argument:
        argument.pop(random.choice(["start", "end"]) if "end" in argument else "limit", None)
    elif function in ("put", "delete") and "key" in argument and "lease" not in argument:
        argument |= random.choice([{"if_present": True}, {"if_value": "v1"}, {"if_value": None}])
    elif function == "txn" and all(it["f"] != "watch" for it in operations):
        step = random.choice([{"f": "put", "value": "v1"}, {"f": "delete"}])
        argument["then"].insert(random.randint(0, len(argument["then"])), step | {"key": "app/0/k0"})
        operation.get("result", {}).pop("results", None)


def flip_outcome(operation: Map, random: Random) -> None:
    function, argument, result = operation["f"], operation["argument"], operation["result"]
    is_conditional = any(name.startswith("if") and value != [] for name, value in argument.items())
    if "at" in argument:
        operation["result"] = {"error": random.choice(["compacted", "future"])}
    elif function == "put" and "lease" in argument:
        operation["result"] = {"succeeded": True} if "error" in result else {"error": "no-lease"}
    elif is_conditional or function == "expire" or "lease" in argument:
        operation["result"] = {"succeeded": not result["succeeded"]}
    elif function == "get":
        operation["result"] = {"exists": not result.get("exists", result.get("value"))}


def edit_field(fields: Map, name: str, operations: list[Map], random: Random) -> bool:
    """Try to give a field another value, and return whether it has changed."""
    old = new = fields[name]
    if name in ("value", "if_value", "version", "if_version") and isinstance(old, str):
        seen = [it.get(name.removeprefix("if_")) for it in iter_maps(operations)]
        new = random.choice([*filter(None, seen), "never"])
    elif name in (*NUMBERS, "version", "if_version"):
        new = max(1, old + random.choice([-2, -1, -1, 1, 1, 2]))
    elif name == "count" and fields.get("succeeded", True):
        new = abs(old + random.choice([-1, 1]))
    elif name == "more" and fields.get("entries"):
        new = not old
    elif name == "previous":
        new = None if old else {"exists": True}
    elif name in ("entries", "events") and old:
        new = random.choice([old[1:], old[:-1], old[::-1], [*old, deepcopy(old[-1])]])
    fields[name] = new
    return new != old


def shorten(operation: Map) -> Map:
    """Return an equivalent operation in the short forms."""
    function, argument = operation["f"], operation["argument"]
    short: dict[str, Any] = {}
    if function == "put" and argument.keys() == {"key", "value"}:
        short = {"key": argument["key"], "argument": argument["value"]}
    elif function == "put" and argument.keys() == {"key", "value", "if_value"}:
        short = {"f": "cas", "key": argument["key"], "argument": [argument["if_value"], argument["value"]]}
    result = operation.get("result", {})
    for name in ("value", "succeeded", "entries", "events"):
        if result.keys() == {name} and function != "delete" and result != {"succeeded": "unknown"}:
            short["result"] = result[name]
    return operation | short
