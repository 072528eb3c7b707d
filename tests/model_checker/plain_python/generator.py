"""A small finite model for each seed. `python -m model_checker.plain_python --show SEED` prints one.

A model has a few features, and a few variables that all can hold values of one shape, the *focus*. Its steps
create, copy, move, change and read such values. The reference search then finds what is reachable, and the
property forbids a reachable value, or a nearly reachable one, or all that are not reachable. It prefers a
value about which a search without sharing and order would be wrong.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass
from functools import lru_cache
from random import Random
from textwrap import indent
from typing import Any

from model_checker.plain_python.imitation import Imitation, sort_keys, unshare
from model_checker.plain_python.notation import Node
from model_checker.plain_python.reference import TEMPLATE, Outcome, Reference, TooManyStatesError
from model_checker.plain_python.shapes import (
    CLASSES,
    CONTAINERS,
    DICTS,
    IMMUTABLE,
    INT,
    KEYS,
    MAPPINGS,
    SEQUENCES,
    Shape,
    list_parts,
    wrap_shape,
    write_annotation,
    write_container,
    write_new,
    write_value,
)
from model_checker.plain_python.statements import Body, Place, Usage

MIN_STATES = 6
MAX_STATES = 200
MAX_LISTED_VALUES = 16
MAX_ATTEMPTS_FOR_EFFECT = 6
"""How many drafts to try for one in which sharing or order changes what is reachable."""

FEATURES = {
    "changes": 0.7,
    "aliases": 0.45,
    "shallow copies": 0.25,
    "moves": 0.25,
    "order": 0.25,
    "identity": 0.1,
    "choose": 0.25,
    "late guards": 0.2,
    "library": 0.15,
    "exceptions": 0.06,
    "setup": 0.2,
    "declared sharing": 0.12,
    "simple": 0.25,
    "nodes": 0.35,
    "messages": 0.55,
    "crashes": 0.35,
    "helpers": 0.4,
    "template": 0.2,
}
"""The probability of each feature. "messages" and "crashes" need nodes. A "simple" model shares nothing,
and has only flat containers and dicts of them, which are the variables with the finest footprints. A
"template" is a global that a step stores."""

SHARING_FEATURES = {"aliases", "shallow copies", "declared sharing", "setup", "identity", "template"}

IMPORTS = """\
import heapq
import json
from collections import Counter, OrderedDict, defaultdict, deque
from copy import copy, deepcopy
from dataclasses import dataclass, replace
from typing import Literal, NamedTuple

from dscheck import Message, Model, Node, action, always, before, budget, choose, durable, each
from dscheck import every_step, receive, require, sometimes, var, volatile

Key = Literal["a", "b"]"""


@dataclass(frozen=True)
class Program:
    source: str
    source_without_property: str
    features: frozenset[str]
    depends_only_on_contents: bool
    """Whether it is certain that neither the order of dicts nor sharing has an effect."""


@lru_cache(maxsize=64)
def generate(seed: int) -> Program:
    rng = Random(seed)
    features = {name for name, probability in FEATURES.items() if rng.random() < probability}
    if "nodes" not in features:
        features -= {"messages", "crashes"}
    if "simple" in features:
        features -= SHARING_FEATURES
    wants_effect = "order" in features or ("changes" in features and bool(features & SHARING_FEATURES))
    attempts = 0
    while True:
        attempts += 1
        draft = Draft(rng, features)
        is_plain = draft.usage.depends_only_on_contents
        insists = wants_effect and attempts <= MAX_ATTEMPTS_FOR_EFFECT
        if insists and is_plain:
            continue
        for max_steps in rng.choice([(None, 3), (4, 2), (3, 2)]):
            source = draft.write(max_steps)
            reference = Reference(source)
            if outcome := search_if_small(reference):
                break
        else:
            continue
        if outcome.verdict == "exception":
            assert "exceptions" in features, source
            check = write_method("always", "check", ["return self.seen != -1"])
        elif len(outcome.states) < MIN_STATES:
            continue
        else:
            imitated = None
            if not is_plain:
                imitated = search_if_small(Imitation(reference, lambda value: sort_keys(unshare(value))))
            if insists and imitated and imitated.collect_contents() == outcome.collect_contents():
                continue
            check = write_property(rng, draft.draw_observations, reference, outcome, imitated)
        with_property = f"{source}\n{indent(check, '    ')}\n"
        # The two fields of a message are one object, and only a simple handler copies them.
        is_plain = draft.usage.depends_only_on_contents and ("simple" in features or not draft.handler)
        return Program(with_property, source, frozenset(features), is_plain)


def search_if_small(reference: Reference) -> Outcome | None:
    try:
        return reference.search(MAX_STATES)
    except TooManyStatesError:
        return None


def write_method(decorator: str, name: str, lines: list[str]) -> str:
    """Return a method whose parameters are those of `p`, `q` and `key` that its lines use."""
    body = "\n".join(lines)
    types = {"p": "Peer", "q": "Peer", "key": "Key"}
    used = [f"{word}: {cls}" for word, cls in types.items() if re.search(rf"\b{word}\b(?!=)", body)]
    parameters = ["p: Peer", "m: Note"] if decorator == "receive" else used
    return f"@{decorator}\ndef {name}({', '.join(['self', *parameters])}):\n{indent(body, '    ')}"


class Draft:
    """The variables and steps of a model that may turn out too small or too large."""

    def __init__(self, rng: Random, features: set[str]) -> None:
        self.rng, self.features, self.usage = rng, features, Usage()
        self.kinds = ["list", "dict", *rng.sample(CONTAINERS, 3)]
        if "simple" in features:
            self.kinds = ["dict", "dict", "table", "defaultdict", "ordered"]
        self.focus = self.draw_focus()
        self.variables = []
        for name in "xyz"[: rng.choice([2, 2, 3])]:
            is_of_node = "nodes" in features and (name == "x" or rng.random() < 0.4)
            shape = self.wrap(self.focus, rng.choice([0, 0, 1, 1, 1, 2]))
            self.variables.append(Place(f"{'p' if is_of_node else 'self'}.{name}", shape))
        self.declarations = {variable.text: self.declare(variable) for variable in self.variables}
        self.setup = self.write_setup()
        self.actions = [self.write_action(operation) for operation in self.draw_operations()]
        self.handler = self.write_handler() if "messages" in features else None
        self.template = self.add_template() if "template" in features else []
        self.helpers: list[str] = []
        if "helpers" in features:
            self.actions = [list(map(self.extract_helper, lines)) for lines in self.actions]

    def add_template(self) -> list[str]:
        """Add a step that stores a global. Return the definition in the module, and that in the class."""
        rng, body = self.rng, self.start_body()
        definition = f"{TEMPLATE} = {write_new(rng, self.focus)}"
        where = rng.choice(["module", "class", "setup"])
        text = TEMPLATE if where == "module" else f"self.{TEMPLATE}"
        body.features = self.features | {rng.choice(["aliases", "shallow copies"])}
        body.store(body.copy(Place(text, self.focus)), self.focus)
        self.actions[-1] = body.lines
        if where == "setup":
            self.setup.append(f"self.{definition}")
        return [definition if where == "module" else "", definition if where == "class" else ""]

    def extract_helper(self, line: str) -> str:
        """Move the expression of a guard or an observation to a method of its own."""
        match = re.fullmatch(r"require\((.*)\)|self\.seen = (.*)", line)
        if match is None or re.search(r"\bv\d", expression := match[1] or match[2]):
            return line
        arguments = ", ".join(
            word for word in ("p", "q", "key") if re.search(rf"\b{word}\b(?!=)", expression)
        )
        name, result = f"read{len(self.helpers)}", f"bool({expression})" if match[1] else expression
        self.helpers.append(f"def {name}(self, {arguments}):\n    return {result}")
        return line.replace(expression, f"self.{name}({arguments})")

    def wrap(self, shape: Shape, times: int) -> Shape:
        for _ in range(times):
            shape = wrap_shape(self.rng.choice(self.kinds), shape)
        return shape

    def draw_focus(self) -> Shape:
        inner = [("dict", "int"), ("dict", "int"), ("counter", "int"), ("table", "int")]
        if "simple" in self.features:
            if not self.features & {"order", "messages"}:
                inner += [("set",), ("list", "int"), ("deque", "int")] * 2
            return self.rng.choice(inner)
        if "order" not in self.features:
            inner += [
                ("set",),
                ("set",),
                ("list", "int"),
                ("list", "int"),
                self.wrap(INT, 1),
                self.wrap(INT, 1),
            ]
        if "library" in self.features:
            inner += [("list", "int")] * 4
        is_nested = "shallow copies" in self.features or self.rng.random() < 0.3
        return self.wrap(self.rng.choice(inner), int(is_nested))

    def declare(self, variable: Place) -> str:
        rng, shape, kind = self.rng, variable.shape, variable.shape[0]
        owner, name = variable.text.split(".")
        initial = write_new(rng, shape)
        if "declared sharing" in self.features and kind in ("list", "deque", "dict", "table"):
            self.usage.share(shape[1:])
            item = write_new(rng, shape[1:])
            repeated = f"[{item}] * 2"
            initial = {"list": repeated, "deque": f"deque({repeated})"}.get(
                kind, f'dict.fromkeys("ba", {item})'
            )
        elif kind == "table" and shape[1] not in ("table", "record") and rng.random() < 0.5:
            initial = f"each({'{}' if shape[1] == 'dict' else write_new(rng, shape[1:])})"
        elif kind == "optional":
            initial = "None"
        if kind == "dict" and initial != "{}":
            initial += ", fixed_keys=False"
        function = "var"
        if owner == "p" and "crashes" in self.features:
            function = "volatile" if name == "x" else rng.choice(["volatile", "durable", "durable"])
        return f"{name}: {write_annotation(shape)} = {function}({initial})"

    def start_body(self, *, has_parameters: bool = True) -> Body:
        body = Body(self.rng, self.features, self.usage, list(self.variables))
        if not has_parameters:
            body.keys = KEYS
        return body

    def write_setup(self) -> list[str]:
        lines = ['peers = self.make(Peer, 2, "p")'] if "nodes" in self.features else []
        if "setup" not in self.features:
            return lines
        # No line may fail, so the value is stored by assigning whole variables.
        lines.append(f"item = {write_new(self.rng, self.focus)}")
        if self.rng.random() < 0.3:
            lines.append(f"item = choose([item, {write_new(self.rng, self.focus)}])")
        self.usage.share(self.focus)
        for variable in self.rng.sample(self.variables, 2):
            value = "item"
            for part in reversed(list_parts(variable.shape)[: len(variable.shape) - len(self.focus)]):
                others = [write_new(self.rng, part[1:])] if part[0] == "table" else []
                value = write_container(self.rng, part, [value, *others])
            loop = self.rng.choice(["for p in peers: "] * 3 + ["for p in peers[:1]: "])
            lines.append(f"{loop if variable.text.startswith('p.') else ''}{variable.text} = {value}")
        return lines

    def draw_operations(self) -> list[str]:
        features = self.features
        operations = ["send" if "messages" in features else "copy"]
        operations.append("change" if "changes" in features else "create")
        operations += [name for name in ("moves", "identity") if name in features]
        if features & {"order", "library"}:
            operations.append("read")
        extras = ["create", "create", "copy", "read", operations[1]]
        return operations + self.rng.sample(extras, max(1, self.rng.choice([3, 4]) - len(operations)))

    def write_action(self, operation: str) -> list[str]:
        rng, body = self.rng, self.start_body()
        self.write_operation(body, operation)
        if rng.random() < 0.25:
            self.write_operation(
                body, rng.choice(["read", "change" if "changes" in self.features else "copy"])
            )
        if "late guards" in self.features and rng.random() < 0.4:
            body.add(f"require({body.read(body.find(self.focus))})")
        if "helpers" in self.features and rng.random() < 0.5:  # it reads the second only in some states
            first, second = map(body.read, rng.sample(body.variables, 2))
            body.add(f"self.seen = bool({first}) {rng.choice(['and', 'or'])} bool({second})")
        return body.lines or ["pass"]

    def write_operation(self, body: Body, operation: str) -> None:
        rng, focus = self.rng, self.focus
        mutable = [part for part in list_parts(focus) if part[0] not in IMMUTABLE]
        if operation == "create":
            body.store(write_new(rng, focus), focus)
        elif operation == "change":
            others = [part for part in body.list_shapes() if part != INT]
            body.change(body.find(rng.choice(mutable * 4 + others)))
        elif operation == "copy":
            self.write_copy(body)
        elif operation == "moves":
            holders = [part for part in body.list_shapes() if part[0] in SEQUENCES | MAPPINGS]
            holders = [part for part in holders if part[1:] != INT] or holders
            if not holders:
                self.write_copy(body)
                return
            source = body.find(rng.choice(holders))
            item = Place(body.take_out(source), source.shape[1:], is_assignable=False)
            if "changes" in self.features and rng.random() < 0.6:
                body.change(item)
            body.store(item.text, item.shape, avoid=source.text)
        elif operation == "identity" and mutable:
            self.usage.reads_identity = True
            first = body.find(rng.choice(mutable))
            body.add(f"self.seen = {first.text} is {body.find(first.shape, avoid=first.text).text}")
        elif operation == "send":
            body.add("require(self.sent < 2)", "self.sent += 1")
            source = body.find(focus)
            note = body.bind(f"Note(number=self.sent, first={source.text}, second={source.text})")
            lines = [f"p.broadcast({note})", f"p.send(p.peers[0], {note})", f"p.send(p, {note})"]
            when = rng.choice(["before", "after", "never"]) if "changes" in self.features else "never"
            if when == "before":
                body.change(source)
            body.add(rng.choices(lines, [4, 1, 1])[0])
            if when == "after":
                body.change(source)
        else:
            dicts = [part for part in body.list_shapes() if part[0] in DICTS and "order" in self.features]
            body.add(f"self.seen = {body.read(body.find(rng.choice(dicts or list_parts(focus))))}")

    def write_copy(self, body: Body) -> None:
        shapes = body.list_shapes()
        repeated = [shape for shape in shapes if shapes.count(shape) > 1 and shape != INT]
        shape = self.rng.choice([self.focus] * 6 + repeated)
        source = body.find(shape)
        item = body.copy(source)
        if "changes" in self.features and self.rng.random() < 0.15:
            body.change(Place(item, shape, is_assignable=False))
        if "nodes" in self.features and source.text.startswith("p.") and self.rng.random() < 0.3:
            body.variables = [Place(v.text.replace("p.", "q."), v.shape) for v in body.variables]
        body.store(item, shape, avoid=source.text if self.rng.random() < 0.8 else "")

    def write_handler(self) -> list[str]:
        body = self.start_body(has_parameters=False)
        if "changes" in self.features and self.rng.random() < 0.3:
            body.change(Place("m.first", self.focus, is_assignable=False))
        for text in self.rng.sample(["m.first", "m.second"], self.rng.choice([1, 1, 2])):
            body.store(f"deepcopy({text})" if "simple" in self.features else text, self.focus)
        return body.lines or ["pass"]

    def write(self, max_steps: int | None) -> str:
        """Return the source without a property. The actions can be taken at most `max_steps` times in all."""

        def declared_by(owner: str) -> list[str]:
            return [line for text, line in self.declarations.items() if text.startswith(owner)]

        kinds = {kind for variable in self.variables for kind in variable.shape}
        parts = [IMPORTS, *(text for kind, text in CLASSES.items() if kind in kinds)]
        lines = [*declared_by("self."), "seen: object = var(None)"]
        methods = ["def setup(self):\n" + indent("\n".join(self.setup), "    ")] if self.setup else []
        counting = [f"require(self.steps < {max_steps})", "self.steps += 1"] if max_steps else []
        methods += [write_method("action", f"act{n}", counting + body) for n, body in enumerate(self.actions)]
        methods += self.helpers
        if self.template:
            parts.append(self.template[0])
            lines.append(self.template[1])
        if max_steps:
            lines.append("steps: int = var(0)")
        if self.handler:
            content = write_annotation(self.focus)
            parts.append(
                f"class Note(Message):\n    number: int\n    first: {content}\n    second: {content}"
            )
            lines.append("sent: int = var(0)")
            methods.append(write_method("receive", "on_note", self.handler))
        if "nodes" in self.features:
            parts.append("class Peer(Node):\n" + indent("\n".join(declared_by("p.")), "    "))
        if "crashes" in self.features:
            lines.append('crashes: int = budget("crash", 1)')
        parts.append("class Generated(Model):\n" + indent("\n\n".join(["\n".join(lines), *methods]), "    "))
        return "\n\n\n".join(parts) + "\n"

    def draw_observations(self, role: str) -> list[str]:
        """Return expressions that a property of this role can evaluate in every state."""
        rng, body = self.rng, self.start_body(has_parameters=False)
        variables = rng.sample(self.variables, 2)
        texts = [body.read(variable) if rng.random() < 0.25 else variable.text for variable in variables]
        first, second = variables
        is_comparable = first.shape == second.shape and first.shape[0] not in IMMUTABLE
        if "identity" in self.features and is_comparable and rng.random() < 0.5:
            self.usage.reads_identity = True
            texts[0] = f"{first.text} is {second.text}"
        if any("self.seen =" in line for lines in self.actions for line in lines) and rng.random() < 0.75:
            texts[1] = "self.seen"
        if role == "every_step":
            texts[0] = f"before(lambda: {rng.choice(texts)})"
        return texts


def write_property(
    rng: Random,
    draw_observations: Callable[[str], list[str]],
    reference: Reference,
    outcome: Outcome,
    imitated: Outcome | None,
) -> str:
    role = rng.choices(["always", "every_step", "sometimes"], [8, 2, 1])[0]
    for _ in range(5):
        first, second = draw_observations(role)
        observed = f"({first}, {second})"
        reached = list_values(observed, role, reference, outcome)
        wrongly_reached = list_values(observed, role, reference, imitated) if imitated else reached
        missed = [pair for pair in reached if pair not in wrongly_reached]
        invented = [pair for pair in wrongly_reached if pair not in reached]
        if missed or invented or (len(reached) > 3 and not imitated):
            break
    mixed = [(rng.choice(reached)[0], rng.choice(reached)[1]) for _ in range(20)]
    unreached = invented or [pair for pair in mixed if pair not in reached]
    late = rng.choice(missed or reached[len(reached) * 2 // 3 :])
    should_hold = rng.random() < 0.5
    if role == "sometimes":
        goal = write_value(unreached[0] if unreached and not should_hold else late)
        lines = ["p = self.all(Peer)[0]"] if reference.model.all(Node) else []
        return "@sometimes\ndef check(self):\n" + indent(
            "\n".join([*lines, f"return {observed} == {goal}"]), "    "
        )
    if should_hold and len(reached) <= MAX_LISTED_VALUES:
        allowed = [f"    {write_value(pair)}," for pair in reached]
        return write_method(role, "check", [f"return {observed} in [", *allowed, "]"])
    forbidden = unreached[0] if should_hold and unreached else late
    return write_method(role, "check", [f"return {observed} != {write_value(forbidden)}"])


def list_values(expression: str, role: str, reference: Reference, outcome: Outcome) -> list[Any]:
    """Return the values that an expression in a property of this role takes, in the order of the search."""
    points = outcome.transitions if role == "every_step" else [(None, state) for state in outcome.states]
    nodes = reference.model.all(Node) or [None]
    scopes = [reference.names | {"self": reference.model, "p": node} for node in nodes]
    observers = [eval(f"lambda: {expression}", scope) for scope in scopes]
    values = []
    for previous, state in points:
        for observe in observers[:1] if role == "sometimes" else observers:
            if (value := reference.evaluate(observe, state, previous)) not in values:
                values.append(value)
    return values
