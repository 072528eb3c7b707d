"""What the translator knows of a value. Only a `Word` exists when the code runs.

The others become words where one is needed, which is impossible for an iterator or a function. So those must
reach their use on a path that is known, such as a parameter, or a local with a single assignment.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, Final, Literal, NamedTuple

from dscheck.checker.rules.compiler.code import Function, Node
from dscheck.checker.rules.native.builder import Label, Operand
from dscheck.checker.rules.native.frames import Frame, Region

BOOL: Final = frozenset([bool])


@dataclass(frozen=True, eq=False)
class Const:
    value: Any
    is_new: bool = False
    """Whether it stands for a new container with this content, which the run may change."""


@dataclass(frozen=True, eq=False)
class Word:
    operand: Operand
    classes: frozenset[type] | None = None
    """It certainly has one of these classes, unless the run has had a miss."""
    condition: str = ""
    """For a boolean, the register with the bit."""


@dataclass(frozen=True, eq=False)
class Row:
    """A tuple that has not been built."""

    items: Sequence[Value]


@dataclass(frozen=True, eq=False)
class Keywords:
    """The dict of a parameter such as `**options`."""

    values: dict[str, Value]


@dataclass(frozen=True, eq=False)
class Unpacked:
    """An argument `*items` whose length is not known."""

    items: Word


@dataclass(frozen=True, eq=False)
class Range:
    start: Operand
    stop: Operand
    step: int


@dataclass(frozen=True, eq=False)
class View:
    """A view of a dict."""

    holder: Word
    part: Literal["keys", "values", "items"]


@dataclass(frozen=True, eq=False)
class Counts:
    """A `Counter`, of which only the entries can be used."""

    holder: Word


@dataclass(frozen=True, eq=False)
class InFlight:
    """The result of `in_flight`, which shows the network as it is at each use."""

    list_messages: Callable[[], Value]


@dataclass(eq=False)
class Lazy:
    """An iterator. Its loop is emitted where it is consumed, which can happen only once."""

    iterate: Callable[[Consumer], None]
    created_at: tuple[int, int]
    """The depth of loops, and the number of changes to containers, when it was created."""
    is_consumed: bool = False


@dataclass(frozen=True, eq=False)
class Closure:
    function: Function
    parent: Frame
    defaults: dict[str, Value]


@dataclass(frozen=True, eq=False)
class Bound:
    """A method of an object that is only known when the code runs."""

    owner: Value
    name: str


@dataclass(frozen=True, eq=False)
class Super:
    cls: type
    owner: Value


type Value = (
    Const
    | Word
    | Row
    | Keywords
    | Unpacked
    | Range
    | View
    | Counts
    | InFlight
    | Lazy
    | Closure
    | Bound
    | Super
)


class Consumer(NamedTuple):
    """What is done with each item of a loop."""

    take: Callable[[Value], None]
    regions: tuple[Region, ...] = ()
    test: Callable[[Node, Scope], None] | None = None
    """Takes the expression of a generator instead, if only the truth of the items is needed."""


class Goal(NamedTuple):
    """Where to go on, by the truth of a value."""

    if_true: Label
    if_false: Label
    true_check: str = ""
    """The helper that checks the value if it is true, and no boolean."""
    false_check: str = ""


class Scope(NamedTuple):
    """What the statements at one position of a function refer to."""

    frame: Frame
    on_return: Callable[[Node, Scope], None] | None = None
    consumer: Consumer | None = None
    """Takes the items of the comprehension whose clauses these are."""
    loop: tuple[Label, Label] | None = None
    """The targets of `continue` and `break`."""
