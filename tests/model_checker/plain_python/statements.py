"""Random statements for the steps of a generated model, with the guards that they need.

To change a set in a variable of the shape ("list", "dict", "set"), a `Body` may get these lines:

    require(self.x)
    require(key in self.x[-1])
    self.x[-1][key].add(1)

Numbers stay below 3 and containers have at most two items, so every model is finite.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from random import Random

from model_checker.plain_python.shapes import (
    DICTS,
    IMMUTABLE,
    INT,
    JSON_KINDS,
    KEYS,
    MAPPINGS,
    PAIRS,
    SEQUENCES,
    Shape,
    list_parts,
    write_container,
    write_new,
)


@dataclass
class Usage:
    """What the statements of a model may do. It errs on the side of too much."""

    shared: set[Shape] = field(default_factory=set)
    changed: set[Shape] = field(default_factory=set)
    reads_order: bool = False
    reads_identity: bool = False

    def share(self, shape: Shape) -> None:
        self.shared.update(list_parts(shape))

    @property
    def depends_only_on_contents(self) -> bool:
        return not (self.reads_order or self.reads_identity or self.shared & self.changed)


@dataclass(frozen=True)
class Place:
    text: str
    shape: Shape
    is_assignable: bool = True
    container: Shape | None = None
    """The shape of the object that an assignment changes. A variable has none."""


@dataclass
class Body:
    """The lines of one method."""

    rng: Random
    features: set[str]
    usage: Usage
    variables: list[Place]
    keys: tuple[str, ...] = (*KEYS, "key", "key", "key")
    lines: list[str] = field(default_factory=list)

    def add(self, *lines: str) -> None:
        self.lines += lines

    def guard(self, condition: str) -> None:
        if "exceptions" not in self.features or self.rng.random() < 0.7:
            self.add(f"require({condition})")

    def bind(self, expression: str) -> str:
        name = f"v{len(self.lines)}"
        self.add(f"{name} = {expression}")
        return name

    def list_shapes(self) -> list[Shape]:
        return [part for variable in self.variables for part in list_parts(variable.shape)]

    def find(self, shape: Shape, avoid: str = "") -> Place:
        """Return a place of this shape, if possible in another variable than that of the text `avoid`."""
        roots = [root for root in self.variables if shape in list_parts(root.shape)]
        others = [root for root in roots if not avoid.startswith(root.text)]
        place = self.rng.choice(others if others and self.rng.random() < 0.85 else roots)
        return self.descend(place, shape)

    def descend(self, place: Place, shape: Shape) -> Place:
        while place.shape != shape:
            place = self.enter(place)
        return place

    def enter(self, place: Place) -> Place:
        """Return the place of an item of a container."""
        rng, text, kind, inner = self.rng, place.text, place.shape[0], place.shape[1:]
        if kind == "optional":
            self.guard(f"{text} is not None")
            return Place(text, inner, place.is_assignable, place.container)
        if kind in PAIRS:
            return Place(text + PAIRS[kind][1], inner, kind not in IMMUTABLE, place.shape)
        if "choose" in self.features and inner != INT and rng.random() < 0.5:
            options = rng.choice([text, f"list({text})"]) if kind in SEQUENCES else f"list({text}.values())"
            return Place(self.bind(f"choose({options})"), inner, is_assignable=False)
        if kind in SEQUENCES:
            self.guard(text)
            return Place(f"{text}[{rng.choice([0, -1])}]", inner, container=place.shape)
        key = rng.choice(self.keys)
        if "order" in self.features and rng.random() < 0.3:
            self.usage.reads_order = True
            self.guard(text)
            key = self.bind(f"next(iter({text}))")
        elif kind == "defaultdict" and "changes" in self.features:
            self.usage.changed.add(place.shape)
        elif kind == "dict" and "changes" in self.features and rng.random() < 0.25:
            self.usage.changed.add(place.shape)
            self.add(f"{text}.setdefault({key}, {write_new(rng, inner)})")
        elif kind != "table":
            self.guard(f"{key} in {text}")
            if kind == "defaultdict" and "exceptions" in self.features:
                self.usage.changed.add(place.shape)
        return Place(f"{text}[{key}]", inner, container=place.shape)

    def store(self, value: str, shape: Shape, avoid: str = "") -> None:
        """Put a value into a variable: in place, or by assigning a new container around it."""
        roots = [root for root in self.variables if shape in list_parts(root.shape)]
        root = self.rng.choice([root for root in roots if not avoid.startswith(root.text)] or roots)
        holders = [part for part in list_parts(root.shape) if len(part) > len(shape)]
        if not ("changes" in self.features or self.rng.random() < 0.5) or self.rng.random() < 0.15:
            target = None
        elif "changes" in self.features:
            target = next((part for part in reversed(holders) if part[0] not in IMMUTABLE), None)
        else:
            target = root.shape if holders and root.shape[0] not in IMMUTABLE else None
        for part in reversed(holders):
            if part == target:
                self.insert(self.descend(root, target), value)
                return
            others = [write_new(self.rng, part[1:])] if part[0] == "table" else []
            value = write_container(self.rng, part, [value, *others])
        self.add(f"{root.text} = {value}")

    def insert(self, place: Place, value: str) -> None:
        text, kind = place.text, place.shape[0]
        self.usage.changed.add(place.shape)
        if kind in PAIRS:
            self.add(f"{text}{PAIRS[kind][1]} = {value}")
        elif kind in SEQUENCES:
            forms = ["{}.append({})", "{}.append({})", "{}.extend([{}])"]
            forms.append("{}.insert(0, {})" if kind == "list" else "{}.appendleft({})")
            if place.is_assignable and place.container is None:
                forms.append("{} += [{}]")
            change = self.rng.choice(forms).format(text, value)
            if kind == "ring":
                self.add(change)
            elif "late guards" in self.features:
                self.add(change, f"require(len({text}) <= 2)")
            else:
                self.add(f"require(len({text}) < 2)", change)
        else:
            forms = ["{}[{}] = {}", "{}[{}] = {}"]
            if kind != "counter":
                forms.append("{}.update({{{}: {}}})")
            self.add(self.rng.choice(forms).format(text, self.rng.choice(self.keys), value))

    def take_out(self, place: Place) -> str:
        """Remove an item of a sequence or mapping, and return its name."""
        text, kind = place.text, place.shape[0]
        self.usage.changed.add(place.shape)
        if kind in SEQUENCES:
            self.guard(text)
            return self.bind(
                text + self.rng.choice([".pop()", ".pop(0)" if kind == "list" else ".popleft()"])
            )
        if (kind == "ordered" or "order" in self.features) and self.rng.random() < 0.6:
            self.usage.reads_order |= kind != "ordered"
            self.guard(text)
            return self.bind(f"{text}.popitem()[1]")
        key = self.rng.choice(self.keys)
        self.guard(f"{key} in {text}")
        return self.bind(f"{text}.pop({key})")

    def change(self, place: Place) -> None:
        """Change the object at this place, or the first mutable one in it."""
        while place.shape[0] in IMMUTABLE:
            if place.shape == INT:
                return
            place = self.enter(place)
        rng, text, kind, inner = self.rng, place.text, place.shape[0], place.shape[1:]
        key, number = rng.choice(self.keys), rng.randrange(2)
        self.usage.changed.add(place.shape)
        options = []
        if kind == "set":
            options = [f"{text}.add({number})", f"{text}.symmetric_difference_update({{{number}}})"]
            options.append(f"{text} ^= {{{number}}}" if place.is_assignable else f"{text}.discard({number})")
        elif kind in PAIRS:
            options = [f"{text}{PAIRS[kind][0]} = 1 - {text}{PAIRS[kind][0]}"]
        elif kind in SEQUENCES:
            options = [f"{text}.reverse()" if kind == "list" else f"{text}.rotate()", f"{text}.clear()"]
        elif kind == "ordered":
            options = [f"if {key} in {text}: {text}.move_to_end({key})"]
        elif kind in ("counter", "defaultdict", "table") and inner == INT:
            options = [f"{text}[{key}] = ({text}[{key}] + 1) % 2"]
        elif kind in MAPPINGS:
            options = [f"if {key} in {text}: {text}[{key}] = {text}.pop({key})"]
        if "library" in self.features and place.shape == ("list", "int"):
            push = f"heapq.heappush({text}, {rng.randrange(3)})"
            self.add(f"heapq.heapify({text})", f"{push} if len({text}) < 2 else heapq.heappop({text})")
        elif kind == "set" or (options and rng.random() < (0.7 if kind in PAIRS else 0.3)):
            self.add(rng.choice(options))
        elif kind in SEQUENCES | MAPPINGS and rng.random() < 0.25:
            self.take_out(place)
        else:
            self.insert(place, write_new(rng, inner))

    def copy(self, place: Place) -> str:
        """Return the name of an alias of the value, or of a shallow or deep copy."""
        ways = [way for way in ("aliases", "shallow copies") if way in self.features]
        way = self.rng.choice([*ways, *ways, *ways, "deep copies"])
        text, kind = place.text, place.shape[0]
        if way == "aliases":
            self.usage.share(place.shape)
            return self.bind(text)
        if way == "deep copies":
            return self.bind(f"deepcopy({text})")
        self.usage.share(place.shape if kind in IMMUTABLE else place.shape[1:])
        forms = {
            "list": ["list({})", "{}[:]", "{} + []"],
            "set": ["set({})", "{} | set()"],
            "mutable": ["replace({})"],
            "frozen": ["replace({}, n=1)"],
            "named": ["{}._replace(n=1)"],
        }.get(kind, [])
        if kind in ("dict", "table", "record"):
            forms = ["dict({})", "{{**{}}}", "{}.copy()"]
        return self.bind(self.rng.choice([*forms, "copy({})"]).format(text))

    def read(self, place: Place) -> str:
        """Return an expression with an immutable value, which cannot raise."""
        text, shape, kind = place.text, place.shape, place.shape[0]
        if "library" in self.features and JSON_KINDS.issuperset(shape) and kind not in ("int", "optional"):
            is_sorted = "order" not in self.features
            self.usage.reads_order |= not is_sorted and not DICTS.isdisjoint(shape)
            return f"json.dumps({text}, sort_keys={is_sorted})"
        if kind in DICTS and "order" in self.features:
            self.usage.reads_order = True
            forms = ["next(iter({0}), None)", "tuple(list({0}))", "next(reversed({0}), None)", '"".join({0})']
            if kind != "record" and shape[1:] == INT:
                forms += ["max({0}, key={0}.get, default=None)"] * 3 + ["tuple({0}.values())"]
            if kind == "counter":
                forms.append("tuple({0}.most_common(1))")
            return self.rng.choice(forms).format(text)
        forms = [f"{{0}} == {write_new(self.rng, shape).replace('{', '{{').replace('}', '}}')}"]
        if kind in MAPPINGS:
            forms += ["len({0})", "tuple(sorted({0}))", '"a" in {0}', "min({0}, default=None)"]
        if kind in MAPPINGS | {"table"}:
            forms.append("sum({0}.values())" if shape[1:] == INT else "sum(1 for v in {0}.values() if v)")
        if kind in SEQUENCES:
            forms.append("tuple({0})" if shape[1:] == INT else "len({0})")
        if kind == "set":
            forms += ["tuple(sorted({0}))", "1 in {0}"]
        return self.rng.choice(forms).format(text)
