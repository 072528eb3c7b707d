"""A second family of generated models, whose variables hold objects or constants (object_shapes.py).

`python -m model_checker.plain_python --objects --show SEED` prints one. Its steps create, move, change, link
and compare the values in two or three holders. The property is chosen as in generator.py.
"""

from __future__ import annotations

from functools import lru_cache
from random import Random
from textwrap import indent
from typing import NamedTuple

from model_checker.plain_python.generator import (
    MIN_STATES,
    Program,
    search_if_small,
    write_method,
    write_property,
)
from model_checker.plain_python.graphs import copy_graph
from model_checker.plain_python.imitation import Imitation
from model_checker.plain_python.object_shapes import (
    CLASSES,
    FORMS,
    HASHABLE_ITEMS,
    HASHING_FORMS,
    ITEMS,
    LINKS,
)
from model_checker.plain_python.reference import TEMPLATE, Reference, TooManyStatesError

FEATURES = {
    "constants": 0.3,
    "identity": 0.6,
    "links": 0.5,
    "shallow copies": 0.2,
    "setup": 0.25,
    "template": 0.15,
    "declared global": 0.1,
    "nodes": 0.4,
    "messages": 0.55,
    "crashes": 0.4,
}
"""The probability of each feature. With "constants", the holders have constants, and no step changes an item.
A "template" is a global item that steps store and change. A "declared global" is an initial value that they
change. Only with "identity" does a model compare items."""

IMPORTS = """\
from collections import OrderedDict, deque
from contextlib import suppress
from copy import copy
from dataclasses import dataclass, field
from functools import cached_property, partial
from logging import getLogger
from threading import Lock, RLock
from typing import Literal

from dscheck import Message, Model, Node, action, always, before, budget, choose, durable, each
from dscheck import every_step, receive, require, sometimes, var, volatile

Key = Literal["a", "b"]"""

BUILT_IN_CONSTANTS = {"object": "object()", "global list": "[0]", "global dict": "dict(n=0)"}


@lru_cache(maxsize=64)
def generate_with_objects(seed: int) -> Program:
    rng = Random(seed)
    features = draw_features(rng)
    while True:
        draft = Draft(rng, features)
        for max_steps in (3, 2) if "nodes" in features else (5, 3):
            source = draft.write(max_steps)
            reference = Reference(source)
            if outcome := search_if_small(reference):
                break
        else:
            continue
        assert outcome.verdict == "holds", source
        unshared = search_if_small(Imitation(reference, copy_graph))
        check = write_property(rng, draft.draw_observations, reference, outcome, unshared)
        with_property = f"{source}\n{indent(check, '    ')}\n"
        try:
            Reference(with_property).search(MIN_STATES)
        except TooManyStatesError:  # so the model is neither too small nor violated at once
            features.add(draft.kind)
            return Program(with_property, source, frozenset(features), depends_only_on_contents=False)


def draw_features(rng: Random) -> set[str]:
    features = {name for name, probability in FEATURES.items() if rng.random() < probability}
    if "nodes" not in features:
        features -= {"messages", "crashes"}
    if "constants" in features:
        features -= {"links", "shallow copies", "template", "declared global"}
        features.add("identity")
    # Whether a message or a declaration copies a global depends on whether any step changes it.
    if "messages" in features:
        features.discard("template")
    if "declared global" in features:
        features.discard("identity")
    return features


class Holder(NamedTuple):
    text: str
    kind: str
    declaration: str

    def fill(self, code: str, value: str = "", key: str = "") -> str:
        return code.format(h=self.text, v=value, k=key)

    @property
    def values(self) -> str:
        return self.fill(FORMS[self.kind].values)


class Draft:
    """The variables and steps of a model that may turn out too small or too large."""

    def __init__(self, rng: Random, features: set[str]) -> None:
        self.rng, self.features = rng, features
        self.kind = self.draw_kind()
        self.globals = [ITEMS[self.kind]] if self.kind in ITEMS else []
        self.attributes = ["seen: object = var(None)", "steps: int = var(0)"]
        self.link = self.draw_link() if "links" in features else None
        self.constants = self.define_constants() if "constants" in features or self.link == "constant" else []
        if "declared global" in features:
            self.globals.append("START = Item(n=0)")
        self.holders = [self.declare(name) for name in "xyz"[: rng.choice([2, 2, 3])]]
        self.link_class = rng.choice(LINKS)
        self.lines: list[str] = []
        self.keys = ['"a"', '"b"']
        self.methods = self.write_setup()
        if "messages" in features:
            self.methods.append(self.write_handler())
        self.keys.append("key")
        for number, operation in enumerate(self.draw_operations()):
            self.lines = ["require(self.steps < MAX_STEPS)", "self.steps += 1"]
            self.write_operation(operation)
            if rng.random() < 0.25:
                self.write_operation("read")
            self.methods.append(write_method("action", f"act{number}", self.lines))

    def draw_kind(self) -> str:
        if "constants" not in self.features:
            return self.rng.choice([*ITEMS, "plain", "hashable", "dataclass", "dataclass"])
        kinds = [
            "object",
            "object",
            "plain",
            "plain",
            "dataclass",
            "dataclass",
            "dataclass",
            "hashable",
            "slots",
        ]
        return self.rng.choice(
            kinds if "messages" in self.features else [*kinds, "global list", "global dict"]
        )

    def draw_link(self) -> str:
        """Return what the links of this model's items refer to."""
        targets = ["item", "item", "callback", "callback", "model"]
        if "nodes" in self.features:
            targets += ["node"] * 3
        if "identity" in self.features:
            targets += ["holder", "holder", "constant"]
        return self.rng.choice(targets)

    def define_constants(self) -> list[str]:
        """Define two constants, often with equal contents, and return the expressions for them."""
        first, second = (
            BUILT_IN_CONSTANTS.get(self.kind, f"Item(n={n})") for n in (0, self.rng.randrange(2))
        )
        definitions = [f"ROLE_A = {first}", f"ROLE_B = {second}"]
        where = self.rng.choice(["module", "module", "dict", "class", "model"])
        if where == "dict":
            self.globals.append(f'ROLES = {{"a": {first}, "b": {second}}}')
            return ['ROLES["a"]', 'ROLES["b"]']
        if where == "class":
            self.globals.append("class Roles:\n" + indent("\n".join(definitions), "    "))
        else:
            (self.globals if where == "module" else self.attributes).extend(definitions)
        prefix = {"module": "", "class": "Roles.", "model": "self."}[where]
        return [f"{prefix}ROLE_A", f"{prefix}ROLE_B"]

    def write_new(self) -> str:
        new = f"Item(n={self.rng.randrange(2)})"
        if "constants" not in self.features:
            return new
        other = BUILT_IN_CONSTANTS.get(self.kind, new) if self.kind != "object" else "None"
        return self.rng.choice([*self.constants, *self.constants, other])

    def write_initial(self, is_of_node: bool) -> str:
        if "declared global" in self.features:
            return "START"
        new = self.write_new()
        if self.kind.startswith("global") or (is_of_node and new.startswith("self.")):
            return "None"  # a declaration copies a list or dict, and that of a node cannot name the model
        return new.removeprefix("self.")

    def declare(self, name: str) -> Holder:
        rng, features = self.rng, self.features
        kinds = ["single", "single", "list", "list", "tuple", "dict", "table", "chain"]
        if name != "x" and "identity" in features and self.kind in (*HASHABLE_ITEMS, "object"):
            kinds += HASHING_FORMS * 3
        kind = rng.choice(kinds)
        form, is_of_node = FORMS[kind], "nodes" in features and (name == "x" or rng.random() < 0.4)
        text, value = f"{'p' if is_of_node else 'self'}.{name}", self.write_initial(is_of_node)
        annotation = form.annotation.format(v="object" if "constants" in features else "Item")
        initial = form.initial.format(v=value)
        if form.subclass and name != "x" and rng.random() < 0.5:
            initial = "[]" if kind == "list" else "set()" if kind == "set" else "{}"
        wrapper = rng.choice(["", "", "", "", "Shelf", "Box", form.subclass])
        if wrapper:
            annotation, initial = wrapper, f"{wrapper}({initial})"
            text += "" if wrapper == form.subclass else ".part"
        elif kind == "table" and rng.random() < 0.5:
            initial = f"each({value})"
        elif kind in ("dict", "keys") and initial != "{}":
            initial += ", fixed_keys=False"
        function = "var"
        if is_of_node and "crashes" in features:
            function = "volatile" if name == "x" else rng.choice(["volatile", "durable"])
        return Holder(text, kind, f"{name}: {annotation} = {function}({initial})")

    def write_setup(self) -> list[str]:
        lines = ['peers = self.make(Peer, 2, "p")'] if "nodes" in self.features else []
        if "setup" in self.features:
            lines.append(f"item = {self.write_new()}")
            for holder in self.rng.sample(self.holders, 2):
                loop = "for p in peers: " if holder.text.startswith("p.") else ""
                lines.append(loop + holder.fill(FORMS[holder.kind].put, "item", self.rng.choice(self.keys)))
        return ["def setup(self):\n" + indent("\n".join(lines), "    ")] if lines else []

    def write_handler(self) -> str:
        if "constants" not in self.features and self.rng.random() < 0.3:
            self.lines.append("m.first.bump()")
        if "identity" in self.features and self.rng.random() < 0.5:
            self.lines.append(f"self.seen = m.first is {self.rng.choice(['m.second', *self.constants])}")
        for text in self.rng.sample(["m.first", "m.second"], self.rng.choice([1, 1, 2])):
            self.put(text)
        return write_method("receive", "on_note", self.lines)

    def draw_operations(self) -> list[str]:
        by_feature = {
            "identity": ["compare"],
            "links": ["link", "follow link"],
            "template": ["template"],
            "declared global": ["change first"],
        }
        operations = ["send" if "messages" in self.features else "copy"]
        operations.append("create" if "constants" in self.features else "change")
        operations += [one for name, ones in by_feature.items() if name in self.features for one in ones]
        extras = ["create", "copy", "read"]
        return operations + self.rng.sample(extras, max(0, 4 - len(operations)))

    def bind(self, expression: str) -> str:
        name = f"v{len(self.lines)}"
        self.lines.append(f"{name} = {expression}")
        return name

    def get(self, *, may_remove: bool = False) -> str:
        """Write the lines that find a value in some holder, and return its name."""
        holder = self.rng.choice([holder for holder in self.holders if FORMS[holder.kind].gets])
        form, key = FORMS[holder.kind], self.rng.choice(self.keys)
        if form.can_get:
            self.lines.append(f"require({holder.fill(form.can_get, key=key)})")
        removes = may_remove and form.pop and self.rng.random() < 0.3
        return self.bind(holder.fill(form.pop if removes else self.rng.choice(form.gets), key=key))

    def put(self, value: str) -> None:
        holder = self.rng.choice([*self.holders, *self.holders[1:]])
        if holder.kind not in ("single", "dict", "table"):
            self.lines.append(f"require(len({holder.text}) < 3)")
        self.lines.append(holder.fill(FORMS[holder.kind].put, value, self.rng.choice(self.keys)))

    def write_operation(self, operation: str) -> None:
        rng, add = self.rng, self.lines.append
        if operation == "create":
            self.put(self.write_new())
        elif operation == "copy":
            value = self.get(may_remove=True)
            self.put(f"copy({value})" if "shallow copies" in self.features else value)
        elif operation == "change" and rng.random() < 0.75:
            add(f"{self.get()}.bump()")
        elif operation == "change":
            add(f"for v in {rng.choice(self.holders).values}: v.bump()")
        elif operation == "change first":
            add(f"for v in list({self.holders[0].values})[:1]: v.bump()")
        elif operation == "template":
            is_global = rng.random() < 0.6
            (self.globals if is_global else self.attributes).append(f"{TEMPLATE} = Item(n=0)")
            self.put(TEMPLATE if is_global else f"self.{TEMPLATE}")
        elif operation == "compare":
            self.write_comparison()
        elif operation == "link":
            add(f"{self.get()}.link = {self.write_target()}")
        elif operation == "follow link":
            self.write_use_of_link()
        elif operation == "send":
            first = self.get(may_remove=True)
            second = rng.choice([first, first, self.write_new()])
            note = f"Note(number=self.steps, first={first}, second={second})"
            add(rng.choice([f"p.broadcast({note})", f"p.broadcast({note})", f"p.send(p, {note})"]))
            if "constants" not in self.features and rng.random() < 0.4:
                add(f"{first}.bump()")
        else:
            add(f"self.seen = tuple({self.write_observation()})")

    def write_comparison(self) -> None:
        rng, add = self.rng, self.lines.append
        value = (
            rng.choice(self.constants) if "constants" in self.features and rng.random() < 0.6 else self.get()
        )
        holder = rng.choice(self.holders)
        if (remove := FORMS[holder.kind].remove) and rng.random() < 0.6:
            add(f"require({value} in {holder.text})")
            add(holder.fill(remove, value))
        elif rng.random() < 0.3:
            add(f"self.seen = {value} in {holder.values}")
        else:
            add(f"self.seen = {self.get()} {rng.choice(['is', 'is', '=='])} {value}")

    def write_target(self) -> str:
        if self.link == "item":
            return self.get()
        if self.link == "callback":
            return self.rng.choice(["{}.bump", "partial(Item.bump, {})", "lambda: {}.bump()"]).format(
                self.get()
            )
        if self.link == "holder":
            return self.holders[0].text.removesuffix(".part")
        return (
            self.rng.choice(self.constants)
            if self.link == "constant"
            else {"model": "self", "node": "p"}[self.link]
        )

    def write_use_of_link(self) -> None:
        link = f"{self.get()}.link"
        uses = {"item": f"{link}.bump()", "callback": f"{link}()", "model": f"{link}.flag ^= True"}
        uses["node"] = uses["model"]
        self.lines.append(f"require({link} is not None)")
        self.lines.append(uses.get(self.link) or f"self.seen = {link} is {self.write_target()}")

    def write_observation(self, *, is_before: bool = False) -> str:
        """Return an expression for a list of numbers or Booleans, which can be evaluated in every state."""
        rng = self.rng
        holder, other = rng.sample(self.holders, 2)
        loops = f"for v in {holder.values}"
        if "constants" in self.features:
            terms = [
                f"v {operator} {constant}" for operator in ("is", "is", "==") for constant in self.constants
            ]
        else:
            terms = ["v.read()"] * 3
        if self.link == "item":
            terms += ["-1 if v.link is None else v.link.read()"] * 2
        elif self.link not in (None, "callback"):
            terms += [f"v.link is {self.write_target()}"] * 2
        term = rng.choice(terms)
        if is_before and "constants" in self.features and not self.kind.startswith("global"):
            loops, is_before = f"for v in before(lambda: list({holder.values}))", False
        elif "identity" in self.features and rng.random() < 0.3:
            term = rng.choice(["v is w", "v == w", "v.link is w" if self.link == "item" else "v is w"])
            loops += f" for w in {other.values}"
        text = f"sorted({term} {loops})" if "set" in (holder.kind, other.kind) else f"[{term} {loops}]"
        return f"before(lambda: {text})" if is_before else text

    def draw_observations(self, role: str) -> list[str]:
        first = self.write_observation(is_before=role == "every_step")
        others = [self.write_observation(), self.write_observation(), "self.seen"]
        if self.link in ("model", "node"):
            others.append(f"{self.write_target()}.flag")
        return [first, self.rng.choice([other for other in others if other != first])]

    def write(self, max_steps: int) -> str:
        """Return the source without a property. The actions can be taken at most `max_steps` times in all."""

        def declared_by(owner: str, link: str) -> list[str]:
            lines = [holder.declaration for holder in self.holders if holder.text.startswith(owner)]
            return [*lines, "flag: bool = var(False)"] if self.link == link else lines

        declarations = " ".join(holder.declaration for holder in self.holders)
        parts = [IMPORTS, f"MAX_STEPS = {max_steps}", *self.globals]
        if "Chain" in declarations:
            parts.append(self.link_class)
        parts += [text for name, text in CLASSES.items() if name in declarations]
        lines = [*self.attributes, *declared_by("self.", "model")]
        if "messages" in self.features:
            parts.append("class Note(Message):\n    number: int\n    first: object\n    second: object")
        if "nodes" in self.features:
            parts.append("class Peer(Node):\n" + indent("\n".join(declared_by("p.", "node")), "    "))
        if "crashes" in self.features:
            lines.append('crashes: int = budget("crash", 1)')
        body = "\n\n".join(["\n".join(lines), *self.methods])
        return "\n\n\n".join([*parts, f"class Generated(Model):\n{indent(body, '    ')}"]) + "\n"
