"""The syntax that the engine interprets, and the prover translates."""

from collections.abc import Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import Any, Final, NamedTuple

RAISES: Final = "it raises an exception"
ASSERTION_FAILS: Final = "an assertion fails"
"""The arguments of `Unsupported` for the statements that always end a run."""


class NodeOp(StrEnum):
    """The operations. `Op` in engine/model/src/compiled/code.rs has the same ones, by these values.

    A docstring gives the node's argument in parentheses, and then its children. The operators have the names
    of Python's `ast`, and their operands as children.
    """

    CONSTANT = "Constant"
    """(value)"""
    LOCAL = "Local"
    """(position in the frame); also a target"""
    CAPTURED = "Captured"
    """(position in the frame); a target that a generator or closure reads"""
    OUTER = "Outer"
    """(position in the frame) a constant with the number of enclosing frames to go up"""
    ATTRIBUTE = "Attribute"
    """(name) object; also a target"""
    ITEM = "Item"
    """object, index; also a target"""
    SLICE = "Slice"
    """object, start, stop, step; also a target"""
    CALL = "Call"
    """function, arguments"""
    CALL_METHOD = "CallMethod"
    """(name) object, arguments"""
    STAR = "Star"
    """iterable; only among arguments, items and targets"""
    KEYWORD = "Keyword"
    """(name) value; only among arguments. Without a name, the value is a dict, as in `f(**value)`."""
    LAMBDA = "Lambda"
    """(number of the function) the position of a parameter and its default, alternating"""
    RECORD = "Record"
    """(class) fields"""
    TUPLE = "Tuple"
    """items; also a target"""
    LIST = "List"
    SET = "Set"
    DICT = "Dict"
    """each a `STAR`, or a `TUPLE` of key and value"""
    LIST_OF = "ListOf"
    """the first clause: `FOR`, whose body is a `FOR`, an `IF` or a `YIELD`"""
    SET_OF = "SetOf"
    DICT_OF = "DictOf"
    GENERATOR = "Generator"
    YIELD = "Yield"
    """item"""
    BIND = "Bind"
    """(position in the frame) value; for a temporary"""
    WALRUS = "Walrus"
    """(position in the frame) value"""
    IS_INSTANCE = "IsInstance"
    """value, classes; a frequent call"""
    IS_SEQUENCE = "IsSequence"
    """value; as for a sequence pattern"""
    IN_PLACE = "InPlace"
    """an operator; as in `a += b`"""
    NOT = "Not"
    NEGATIVE = "USub"
    POSITIVE = "UAdd"
    INVERT = "Invert"
    AND = "And"
    OR = "Or"
    ADD = "Add"
    SUB = "Sub"
    MULT = "Mult"
    DIV = "Div"
    FLOOR_DIV = "FloorDiv"
    MOD = "Mod"
    POW = "Pow"
    LSHIFT = "LShift"
    RSHIFT = "RShift"
    BIT_OR = "BitOr"
    BIT_XOR = "BitXor"
    BIT_AND = "BitAnd"
    EQ = "Eq"
    NOT_EQ = "NotEq"
    LT = "Lt"
    LT_E = "LtE"
    GT = "Gt"
    GT_E = "GtE"
    IS = "Is"
    IS_NOT = "IsNot"
    IN = "In"
    NOT_IN = "NotIn"
    IF = "If"
    """condition, then, else; a statement or an expression"""
    BLOCK = "Block"
    """statements"""
    ASSIGN = "Assign"
    """value, targets"""
    DELETE = "Delete"
    """target"""
    FOR = "For"
    """target, iterable, body, else"""
    WHILE = "While"
    """condition, body, else"""
    TRY = "Try"
    """body, which must not fail a guard"""
    RETURN = "Return"
    """value"""
    BREAK = "Break"
    CONTINUE = "Continue"
    UNSUPPORTED = "Unsupported"
    """(reason)"""


@dataclass(slots=True)
class Node:
    op: NodeOp
    children: Sequence[Node] = ()
    argument: Any = None
    location: int = 0
    """For a statement: the number of its line in `Locations`."""


class Function(NamedTuple):
    parameters: Sequence[str]
    """Without `*args` and `**keywords`."""
    positional_only: int
    positional: int
    defaults: dict[str, Any]
    frame_size: int
    body: Node
    has_star: bool = False
    has_keywords: bool = False


def constant(value: Any) -> Node:
    return Node(NodeOp.CONSTANT, (), value)


def call(function: Any, *arguments: Node) -> Node:
    if (
        function is isinstance
        and len(arguments) == 2
        and not {NodeOp.STAR, NodeOp.KEYWORD} & {one.op for one in arguments}
    ):
        return Node(NodeOp.IS_INSTANCE, arguments)
    return Node(NodeOp.CALL, (constant(function), *arguments))


class Locations:
    """Numbers the lines of compiled code, from 1."""

    def __init__(self) -> None:
        self.lines: list[tuple[str, int]] = [("", 0)]
        self._numbers: dict[tuple[str, int], int] = {}

    def number(self, file: str, line: int) -> int:
        number = self._numbers.setdefault((file, line), len(self.lines))
        if number == len(self.lines):
            self.lines.append((file, line))
        return number
