"""A model in the notation whose methods interpret a generated program."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, ClassVar

from dscheck import (
    Model,
    Node,
    action,
    always,
    before,
    bound,
    budget,
    choose,
    counted,
    ends,
    every_step,
    linearizable,
    param,
    receive,
    refines,
    require,
    sequentially_consistent,
    sometimes,
    var,
)
from dscheck.specifications.register import Register
from model_checker.differential.cells import Cell, Digit, Hint, Loud, Ping, Pong
from model_checker.differential.language import Block, run
from model_checker.differential.terms import Scope, Truth


@dataclass(frozen=True)
class Program:
    """The generated description of a model."""

    cells: int
    network: str
    budgets: Mapping[str, int]
    starts: tuple[int, ...]
    """The possible initial values of the first cell."""
    sent: tuple[int, ...]
    """The values of the messages that are initially in flight."""
    bodies: Mapping[str, Block]
    """The body of each action and handler; one without a body is never enabled."""
    unsafe: Truth
    leaves: Truth
    """No step leads from a state where this holds ..."""
    arrives: Truth
    """... to one where this does."""
    looks_back_first: bool
    goal: Truth
    beyond: Truth
    """The states outside the bound."""
    invalid_end: Truth
    """The states that are not valid terminal states."""
    deadlock: bool
    allowed: int | None
    """The allowed changes of an abstract cell, as bits ``3 * before + after``; None for no refinement."""
    crowds: int
    """The numbers of raised cells at which a change is allowed, as bits."""
    in_turn: bool
    """Whether only the first of the raised cells may change."""
    monitored: str | None
    """The kind of property that is checked on the operations of one register."""
    gathers: bool
    """Whether hints are received in batches."""
    unmapped: Truth
    """The states in which the mapping leaves a cell's abstract variables at their defaults."""


class Machine(Model):
    """A model with one of each kind of action and property."""

    program: ClassVar[Program]
    turn: int = var(0)

    def setup(self) -> None:
        self.domain(Digit, range(3))
        self.cells = self.make(Cell, self.program.cells, "c")
        if self.program.starts:
            self.cells[0].kept = choose(self.program.starts)
        for value in self.program.sent:
            self.cells[0].send(self.cells[-1], Ping(value=value))
            self.cells[-1].send(self.cells[0], Hint(value=choose((value, 1))))

    def perform(self, name: str, *nodes: Cell, numbers: tuple[int, ...] = ()) -> None:
        require(name in self.program.bodies)
        run(self.program.bodies[name], Scope(self, nodes, list(numbers)))

    @action
    def alone(self, a: Cell) -> None:
        self.perform("alone", a)

    @action
    def together(self, a: Cell, b: Cell) -> None:
        self.perform("together", a, b)

    @action
    def with_digit(self, a: Cell, d: Digit) -> None:
        self.perform("with_digit", a, numbers=(d,))

    @action
    def everywhere(self) -> None:
        self.perform("everywhere", *self.cells)

    @receive
    def on_ping(self, a: Cell, m: Ping) -> None:
        self.perform("on_ping", a, m.src, numbers=(m.value, type(m) is Loud))

    @receive
    def on_pong(self, a: Cell, m: Pong) -> None:
        self.perform("on_pong", a, m.src, numbers=(m.value,))

    @receive
    def on_hint(self, a: Cell, m: Hint) -> None:
        self.perform("on_hint", a, numbers=(m.value,))

    @always
    def safe(self, a: Cell, b: Cell) -> bool:
        return not self.program.unsafe(Scope(self, (a, b)))

    @every_step
    def steady(self, a: Cell) -> bool:
        scope = Scope(self, (a,))

        def leaves() -> bool:
            """Mentions a variable without reading it, because `before` rejects code that names none."""
            return self.program.leaves(scope) if scope else bool(a.total)

        if self.program.looks_back_first and not before(leaves):
            return True
        return not (self.program.arrives(scope) and before(leaves))

    @counted
    def goals(self, a: Cell, d: Digit) -> bool:
        return self.program.goal(Scope(self, (a,), [d]))

    @sometimes
    def goal(self, a: Cell, d: Digit) -> bool:
        return self.program.goal(Scope(self, (a,), [d]))

    @bound
    def small(self, a: Cell) -> bool:
        return not self.program.beyond(Scope(self, (a,)))

    @ends
    def at_rest(self, a: Cell) -> bool:
        return not self.program.invalid_end(Scope(self, (a,)))


class AbstractCell(Node):
    value: int = var(0)


class Abstract(Model):
    """One number per cell, which may change in some ways only; the cell is raised where it is not 0."""

    cells: int = param(1)
    allowed: int = param(0)
    crowds: int = param(0)
    in_turn: bool = param(False)
    raised: set[AbstractCell] = var(set())

    def setup(self) -> None:
        self.domain(Digit, range(3))
        self.members = self.make(AbstractCell, self.cells, "a")
        self.put(self.members[0], choose((0, 1)))

    def put(self, a: AbstractCell, value: int) -> None:
        a.value = value
        if value:
            self.raised.add(a)
        else:
            self.raised.discard(a)

    @action
    def change(self, a: AbstractCell, d: Digit) -> None:
        require(self.allowed >> (3 * a.value + d) & 1)
        require(self.crowds >> len(self.raised) & 1)
        require(not self.in_turn or not a.value or a == next(iter(self.raised)))
        self.put(a, d)


class Refining(Machine):
    """A machine that must change `kept` only as the abstract model allows."""

    @refines(
        lambda self: Abstract(
            cells=self.program.cells,
            allowed=self.program.allowed,
            crowds=self.program.crowds,
            in_turn=self.program.in_turn,
        )
    )
    def changes(self, spec: Abstract, a: Cell) -> None:
        member = spec.members[self.cells.index(a)]
        if not self.program.unmapped(Scope(self, (a,))):
            member.value = a.kept
            if a.kept:
                spec.raised.add(member)


def make_monitored_property(kind: str) -> Any:
    property = linearizable if kind == "linearizable" else sequentially_consistent

    @property(Register(0))
    def makes_sense(self: Machine) -> None: ...

    return makes_sense


class Gathering(Machine):
    """A machine that receives hints in batches."""

    @receive
    def on_hint(self, a: Cell, hints: tuple[Hint, ...]) -> None:  # type: ignore[override]
        self.perform("on_hint", a, numbers=(len(hints) % 3, *(hint.value for hint in hints)))


def build(program: Program) -> Machine:
    """Return the model that interprets a program."""
    bases = () if program.allowed is None else (Refining,)
    if program.gathers and program.network != "fifo" and "duplicate" not in program.budgets:
        bases = (*bases, Gathering)
    faults = {f"{kind}s": budget(kind, limit) for kind, limit in program.budgets.items()}
    body: dict[str, Any] = {"program": program, "network": program.network, **faults}
    if program.monitored:
        body["watched"] = make_monitored_property(program.monitored)
    cls: type[Machine] = type("Generated", bases or (Machine,), body)
    return cls()
