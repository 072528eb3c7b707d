"""Seeded random formulas, on random models whose steps are listed in a table."""

from __future__ import annotations

from dataclasses import dataclass
from random import Random
from typing import Any

import dscheck
from dscheck import Formula, Model, action, bound, choose, enabled, now, taken, temporal, var, view

STEPS = (("left",), ("right",), ("jump", False), ("jump", True))
"""Each action with its arguments."""
PATTERNS = (*STEPS, ("jump",))
_ARITIES = {
    **dict.fromkeys(("always", "eventually", "always_eventually", "eventually_always", "~"), 1),
    **dict.fromkeys(("until", "leads_to", "implies", "&", "|"), 2),
}

Term = tuple[Any, ...]
"""An operator and its operands; or "in" and some states; or "enabled" or "taken" and one of PATTERNS."""


@dataclass(frozen=True)
class Table:
    """A transition system. Some of its steps stutter, and some have the same effect."""

    size: int
    initial: tuple[int, ...]
    targets: dict[tuple[Any, ...], list[tuple[int, ...]]]
    """For each step, the successors of each state."""
    fairness: dict[str, Any]
    outside: int | None
    """The state that exceeds the bound."""
    has_view: bool
    """Whether `left` also changes a variable that a view hides, so that it never stutters."""


def draw_table(random: Random, *, is_plain: bool = False) -> Table:
    size = random.randint(2, 7)

    def draw_states(*counts: int) -> tuple[int, ...]:
        return tuple(random.sample(range(size), random.choice(counts)))

    initial = draw_states(1, 1, 2)
    outside = random.randrange(size) if not is_plain and random.random() < 0.2 else None
    return Table(
        size,
        initial,
        {step: [draw_states(0, 0, 0, 1, 1, 2) for _ in range(size)] for step in STEPS},
        {name: random.choice((False, "weak", "weak", "strong")) for name in ("left", "right", "jump")},
        None if outside in initial else outside,
        not is_plain and random.random() < 0.1,
    )


def draw_term(random: Random, table: Table, operators: int) -> Term:
    if not operators:
        kind = random.choice(("in", "in", "in", "enabled", "taken"))
        states = tuple(state for state in range(table.size) if random.random() < 0.5)
        return kind, states if kind == "in" else random.choice(PATTERNS)
    operator = random.choice(list(_ARITIES))
    left = random.randrange(operators)
    sizes = (operators - 1,) if _ARITIES[operator] == 1 else (left, operators - 1 - left)
    return operator, *(draw_term(random, table, size) for size in sizes)


def to_formula(model: Any, term: Term) -> Formula:
    operator, *operands = term
    if operator == "in":
        states = operands[0]
        return now(lambda: model.x in states)
    if operator in ("enabled", "taken"):
        name, *args = operands[0]
        return (enabled if operator == "enabled" else taken)(getattr(model, name), *args)
    first, *others = (to_formula(model, operand) for operand in operands)
    match operator:
        case "~":
            return ~first
        case "&":
            return first & others[0]
        case "|":
            return first | others[0]
        case _:
            return getattr(dscheck, operator)(first, *others)  # type: ignore[no-any-return]


def build_model(table: Table, term: Term) -> Model:
    """Return the model of a table, with the formula as its property `claim`."""

    class Tabulated(Model):
        x: int = var(0)

        def setup(self) -> None:
            self.x = choose(table.initial)

        @action(fair=table.fairness["left"])
        def left(self) -> None:
            self.x = choose(table.targets["left",][self.x])

        @action(fair=table.fairness["right"])
        def right(self) -> None:
            self.x = choose(table.targets["right",][self.x])

        @action(fair=table.fairness["jump"])
        def jump(self, far: bool) -> None:
            self.x = choose(table.targets["jump", far][self.x])

        @bound
        def inside(self) -> bool:
            return self.x != table.outside

        @temporal
        def claim(self) -> Formula:
            return to_formula(self, term)

    class Viewed(Tabulated):
        hidden: bool = var(False)

        def left(self) -> None:
            super().left()
            self.hidden = not self.hidden

        @view
        def visible(self) -> int:
            return self.x

    return Viewed() if table.has_view else Tabulated()
