"""Random small models of guarded commands, with many unreachable states.

These are the hard cases for induction: an invariant may hold in all reachable states and not be inductive.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, ClassVar, Literal, NewType

from hypothesis import strategies as st

from dscheck import (
    Counter,
    Message,
    Model,
    Node,
    action,
    always,
    choose,
    counter,
    lemma,
    receive,
    require,
    var,
)

Digit = NewType("Digit", int)
Name = Literal["a", "b", "marks", "tally", "size", "word"]


class Word(Message):
    value: int


class Box(Node):
    """One variable of each kind."""

    a: int = var(0)
    b: int = var(0)
    marks: set[Digit] = var(set())
    tally: Counter = var(counter(0))


@dataclass(frozen=True)
class Fact:
    """A literal: a condition on the state, or its negation."""

    name: Name
    value: int
    is_positive: bool

    def __call__(self, model: Guarded) -> bool:
        box = model.box
        match self.name:
            case "a" | "b":
                is_true = getattr(box, self.name) == self.value
            case "marks":
                is_true = Digit(self.value) in box.marks
            case "tally":
                is_true = box.tally >= self.value
            case "size":
                is_true = len(box.marks) == self.value
            case "word":
                is_true = Word(value=self.value, src=box, dst=box) in model.in_flight(Word)
        return bool(is_true) == self.is_positive

    def apply(self, model: Guarded) -> None:
        """Apply the effect that corresponds to this literal."""
        box = model.box
        match self.name:
            case "a" | "b":
                setattr(box, self.name, self.value if self.is_positive else choose((0, self.value)))
            case "marks" | "size":
                (box.marks.add if self.is_positive else box.marks.discard)(Digit(self.value))
            case "tally":
                require(box.tally < 2)
                box.tally += 1
            case "word":
                box.send(box, Word(value=self.value))


@dataclass(frozen=True)
class Command:
    """A guarded command."""

    guard: tuple[Fact, ...]
    effects: tuple[Fact, ...]

    def __call__(self, model: Guarded) -> None:
        require(all(fact(model) for fact in self.guard))
        for effect in self.effects:
            effect.apply(model)


@dataclass(frozen=True)
class Program:
    """The definition of a model."""

    commands: tuple[Command, ...]
    handler: Command
    """Runs when a message arrives."""
    never: tuple[Fact, ...]
    """The conjunction that the invariant forbids."""
    helps: tuple[Fact, ...]
    """The conjunction that the lemma forbids."""
    network: str


class Guarded(Model):
    """Interprets its program."""

    program: ClassVar[Program]

    def setup(self) -> None:
        self.domain(Digit, range(3))
        self.domain(Command, range(len(self.program.commands)))
        [self.box] = self.make(Box, 1, "box")

    @action
    def take(self, turn: Command) -> None:
        self.program.commands[turn](self)  # type: ignore[call-overload]

    @receive
    def on_word(self, box: Box, word: Word) -> None:
        self.program.handler(self)

    @always
    def safe(self) -> bool:
        return not all(fact(self) for fact in self.program.never)

    @lemma
    def helps(self) -> bool:
        return not all(fact(self) for fact in self.program.helps)


NAMES = st.sampled_from(("a", "b", "marks", "tally", "size", "word"))
FACTS = st.builds(Fact, NAMES, st.integers(0, 2), st.booleans())
INITIALLY_FALSE = st.builds(Fact, NAMES, st.integers(1, 2), st.just(True))
COMMANDS = st.builds(
    Command,
    st.lists(FACTS, min_size=1, max_size=3).map(tuple),
    st.lists(FACTS, min_size=1, max_size=3).map(tuple),
)
CONJUNCTIONS = st.lists(INITIALLY_FALSE, min_size=2, max_size=3, unique_by=lambda fact: fact.name).map(tuple)
GUARDED = st.builds(
    Program,
    st.lists(COMMANDS, min_size=2, max_size=6).map(tuple),
    COMMANDS,
    CONJUNCTIONS,
    CONJUNCTIONS,
    st.sampled_from(("set", "persistent", "bag", "fifo")),
)


def build(program: Program) -> Guarded:
    cls: Any = type("Drawn", (Guarded,), {"program": program, "network": program.network})
    model: Guarded = cls()
    return model
