"""Writes random expressions and statements, by filling in templates.

In a table of templates, a line break or `¦` separates two of them, and `... ` continues one on a new line.

    `list[T]`                  an expression of this type; kinds.py lists the types
    `bool; $x:T, $y:int`       the same, which may use these names, and may be evaluated many times
    `block`, `block; $x:T`     some statements
    `$a:T`                     a new local, which later statements may use
    $x                         a fresh name
    ? at the start             the template is drawn rarely, because it leaves most runs to CPython

Each block ends by appending its locals to the list `log`, which the step then stores in a variable.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from functools import cache
from itertools import count
from random import Random
from typing import NamedTuple

from model_checker.compiler import expressions, statements
from model_checker.compiler.kinds import DOMAINS, Kind, match, parse_kind, write_snapshot

RARE_WEIGHT = 0.15
MAX_CHOICES = 1
"""The number of calls of `choose` in one step."""


class Template(NamedTuple):
    pattern: Kind
    text: str
    weight: float


def split_templates(table: str) -> list[str]:
    templates: list[str] = []
    for line in map(str.strip, table.strip().splitlines()):
        if line.startswith("... "):
            templates[-1] += "\n" + line.removeprefix("... ")
        else:
            templates += line.split(" ¦ ")
    return templates


def read_templates(tables: dict[str, str]) -> tuple[Template, ...]:
    return tuple(
        Template(parse_kind(pattern), text.removeprefix("? "), RARE_WEIGHT if text.startswith("? ") else 1)
        for pattern, table in tables.items()
        for text in split_templates(table)
    )


TEMPLATES = {
    "literals": read_templates(expressions.LITERALS),
    "operations": read_templates(expressions.OPERATIONS),
    "effects": read_templates(expressions.EFFECTS),
    "choices": read_templates(expressions.CHOICES),
}
CHANGES = read_templates(statements.CHANGES)
STATEMENTS = read_templates({"statement": statements.STATEMENTS})
SIMPLE_STATEMENTS = [template for template in STATEMENTS if "`block" not in template.text]


@cache
def find_templates(table: str, kind: Kind) -> list[Template]:
    return [template for template in TEMPLATES[table] if match(template.pattern, kind, {})]


@dataclass(frozen=True)
class Scope:
    readable: dict[str, Kind] = field(default_factory=dict)
    """The locals and variables, as expressions."""
    assignable: dict[str, Kind] = field(default_factory=dict)
    is_pure: bool = False
    is_repeated: bool = False

    def with_places(self, places: dict[str, Kind]) -> Scope:
        return replace(self, readable=self.readable | places, assignable=self.assignable | places)


class Writer:
    """Writes the code of one method."""

    def __init__(self, rng: Random) -> None:
        self._rng = rng
        self._numbers = count()
        self._choices = 0

    def write_expression(self, kind: Kind, scope: Scope, depth: int) -> str:
        rng = self._rng
        is_leaf = depth <= 0 or rng.random() < 0.2
        names = [name for name, other in scope.readable.items() if other == kind]
        if names and rng.random() < (0.75 if is_leaf else 0.1):
            return rng.choice(names[-2:] if rng.random() < 0.5 else names)  # the last ones are the innermost
        table = "literals" if is_leaf else self._draw_table(scope)
        templates = find_templates(table, kind) or find_templates("literals", kind)
        self._choices += table == "choices"
        template, bindings = self._draw(templates), {}
        match(template.pattern, kind, bindings)
        # A template that only selects a more specific type adds no operation.
        is_selection = re.fullmatch(r"`[^`]*`", template.text)
        return f"({self._fill(template.text, bindings, scope, depth if is_selection else depth - 1)[0]})"

    def write_block(self, scope: Scope, length: int, depth: int) -> str:
        lines, declared = [], {}
        for _ in range(length):
            text, new = self._write_statement(scope.with_places(declared), depth)
            lines.append(text)
            declared |= new
        snapshots = ", ".join(write_snapshot(kind, name) for name, kind in declared.items())
        return "\n".join([*lines, f"log.append([{snapshots}])"])

    def write_template(self, text: str, scope: Scope) -> str:
        return self._fill(text, {}, scope, 1)[0]

    def _draw(self, templates: Sequence[Template]) -> Template:
        return self._rng.choices(templates, [template.weight for template in templates])[0]

    def _draw_table(self, scope: Scope) -> str:
        draw = self._rng.random()
        if draw < 0.12 and not scope.is_pure:
            return "effects"
        if draw < 0.16 and not (scope.is_pure or scope.is_repeated) and self._choices < MAX_CHOICES:
            return "choices"
        return "operations"

    def _write_statement(self, scope: Scope, depth: int) -> tuple[str, dict[str, Kind]]:
        draw = self._rng.random()
        if draw < 0.4:
            return self._write_calculation(scope, depth)
        if draw < 0.75:
            return self._write_change(scope, depth)
        return self._fill(self._draw(STATEMENTS if depth > 1 else SIMPLE_STATEMENTS).text, {}, scope, depth)

    def _write_calculation(self, scope: Scope, depth: int) -> tuple[str, dict[str, Kind]]:
        """Draw the operation before its type, so that those of rare types are tested as often as any."""
        templates = [template for template in TEMPLATES["operations"] if template.pattern.name != "bag"]
        template, bindings = self._draw(templates), {}
        kind = self._instantiate(template.pattern, bindings, scope)
        name = self._make_name("a")
        return f"{name} = {self._fill(template.text, bindings, scope, depth - 1)[0]}", {name: kind}

    def _write_change(self, scope: Scope, depth: int) -> tuple[str, dict[str, Kind]]:
        template, bindings = self._draw(CHANGES), {}
        places = [name for name, kind in scope.assignable.items() if match(template.pattern, kind, {})]
        if places and self._rng.random() < 0.65:
            place = self._rng.choice(places[-2:] if self._rng.random() < 0.5 else places)
            match(template.pattern, scope.assignable[place], bindings)
            return self._fill(template.text.replace("$p", place), bindings, scope, depth - 1)
        place, kind = self._make_name("p"), self._instantiate(template.pattern, bindings, scope)
        value = self.write_expression(kind, scope, depth - 1)
        inner = scope.with_places({place: kind})
        text, declared = self._fill(template.text.replace("$p", place), bindings, inner, depth - 1)
        return f"{place} = {value}\n{text}", {place: kind} | declared

    def _make_name(self, letter: str) -> str:
        return f"{letter}{next(self._numbers)}"

    def _instantiate(self, pattern: Kind, bindings: dict[str, Kind], scope: Scope) -> Kind:
        """Replace the type variables. A free one often becomes the type of the innermost name."""
        name = pattern.name
        if name not in DOMAINS:
            return Kind(name, tuple(self._instantiate(part, bindings, scope) for part in pattern.arguments))
        if name not in bindings:
            innermost = next(reversed(scope.readable.values()))
            is_usable = innermost in DOMAINS[name] and self._rng.random() < 0.2
            bindings[name] = innermost if is_usable else self._rng.choice(DOMAINS[name])
        return bindings[name]

    def _fill(
        self, text: str, bindings: dict[str, Kind], scope: Scope, depth: int
    ) -> tuple[str, dict[str, Kind]]:
        """Return the code for a template, and the locals that it declares."""
        declared: dict[str, Kind] = {}
        suffix = next(self._numbers)
        text = re.sub(r"\$(\w)", rf"\g<1>{suffix}", text)

        def read_kind(pattern: str) -> Kind:
            return self._instantiate(parse_kind(pattern), bindings, scope)

        def fill_hole(hole: re.Match[str]) -> str:
            indentation, (wanted, _, names) = hole[1], hole[2].partition("; ")
            if ":" in wanted:
                name, pattern = wanted.split(":")
                declared[name] = read_kind(pattern)
                return indentation + name
            pairs = (entry.split(":") for entry in names.split(", ") if entry)
            bound = {name: read_kind(pattern) for name, pattern in pairs}
            is_repeated = scope.is_repeated or bool(bound) or text.startswith("for") or "\nwhile" in text
            inner = replace(scope, readable=scope.readable | bound, is_repeated=is_repeated)
            if wanted == "block":
                block = self.write_block(inner, self._rng.randint(1, 2), depth - 1)
                return indentation + block.replace("\n", "\n" + indentation)
            return indentation + self.write_expression(read_kind(wanted), inner, depth)

        return re.sub(r"( *)`([^`]*)`", fill_hole, text), declared
