"""Describes the instructions of a function in terms that do not depend on the version of Python.

No other module of `testing` reads bytecode or names an opcode. For `self.count += 1`:

    LOAD_FAST self      LOCAL, loads the variable `self`
    COPY 1              COPY
    LOAD_ATTR count     READ of the attribute `count`
    LOAD_CONST 1        LOCAL
    BINARY_OP +=        OPERATOR
    SWAP 2              LOCAL
    STORE_ATTR count    WRITE of the attribute `count`

On a Python that has not been tested, and in a function with an unknown opcode, every instruction is UNKNOWN,
because even a familiar name may then have another meaning. Such an instruction may do anything.
"""

import dis
from collections.abc import Iterator, Sequence
from enum import Enum, auto
from types import CodeType
from typing import Final, NamedTuple

from dscheck.common import interpreter

Position = tuple[int | None, int | None]
"""A line and a column."""


class Kind(Enum):
    LOCAL = auto()
    """The instruction accesses only its own frame, as do the next four."""
    COPY = auto()
    """The instruction duplicates the value on top of the stack."""
    RAISE = auto()
    RETURN = auto()
    RETURN_NONE = auto()
    TRUTH_TEST = auto()
    """For a shared container, that reads whether it is empty."""
    READ = auto()
    """The instruction only reads an attribute or a non-local variable."""
    WRITE = auto()
    """The instruction assigns or deletes an attribute or a non-local variable."""
    ITEM_WRITE = auto()
    """The instruction assigns or deletes an item or a slice."""
    CALL = auto()
    OPERATOR = auto()
    """Any other instruction that may change its operands."""
    IMPORT = auto()
    OTHER = auto()
    """The instruction may read shared objects, or run any code."""
    UNKNOWN = auto()


class Instruction(NamedTuple):
    offset: int
    """The frame's `f_lasti` when a tracer gets the event for this instruction."""
    kind: Kind
    start: Position
    """Where its source text begins."""
    end: Position
    name: str = ""
    """The attribute or variable of a READ or WRITE. If the kind is UNKNOWN, any string in its argument."""
    is_attribute: bool = False
    stores: tuple[str, ...] = ()
    """The local variables that it assigns."""
    loads: tuple[str, ...] = ()
    """The local variables that it reads, after any that it assigns."""
    keeps_gil: bool = False
    """Whether CPython certainly does not hand over the GIL in it, unless an operand runs further code."""
    loop_head: int | None = None
    """If it jumps back to repeat a `while` loop, the offset at which the next round begins."""


def _split(names: str) -> frozenset[str]:
    return frozenset(names.split())


_LOCAL_LOADS: Final = _split(
    """LOAD_FAST LOAD_FAST_AND_CLEAR LOAD_FAST_BORROW LOAD_FAST_CHECK LOAD_FAST_LOAD_FAST
    LOAD_FAST_BORROW_LOAD_FAST_BORROW"""
)
_LOCAL_STORES: Final = {"STORE_FAST": 1, "STORE_FAST_LOAD_FAST": 1, "STORE_FAST_STORE_FAST": 2}
"""With the number of variables that each assigns. It reads any further one in its argument."""
_CONSTANTS: Final = _split("LOAD_CONST LOAD_COMMON_CONSTANT LOAD_SMALL_INT")
_STACK_OPERATIONS: Final = _split("IS_OP NOP NOT_TAKEN POP_TOP PUSH_NULL SWAP")
_FORWARD_JUMPS: Final = _split("JUMP_FORWARD POP_JUMP_IF_NONE POP_JUMP_IF_NOT_NONE")
_TESTS: Final = _split("TO_BOOL UNARY_NOT POP_JUMP_IF_FALSE POP_JUMP_IF_TRUE")
_BACKWARD_JUMPS: Final = _split("JUMP_BACKWARD JUMP_BACKWARD_NO_INTERRUPT")
_ITERATIONS: Final = _split("FOR_ITER GET_ANEXT SEND")
"""A backward jump to one of these belongs to `for`, `async for` or `await`."""
_ATTRIBUTE_ACCESSES: Final = _split("LOAD_ATTR LOAD_SUPER_ATTR STORE_ATTR DELETE_ATTR")
_OTHER_LOCAL: Final = _split(
    """BUILD_LIST BUILD_MAP BUILD_STRING BUILD_TUPLE CHECK_EXC_MATCH COPY_FREE_VARS DELETE_FAST LOAD_SPECIAL
    MAKE_CELL MAKE_FUNCTION POP_EXCEPT PUSH_EXC_INFO RERAISE RESUME RETURN_GENERATOR"""
)
_SIMPLE_LOCAL: Final = _LOCAL_LOADS.union(_LOCAL_STORES, _CONSTANTS, _STACK_OPERATIONS, _FORWARD_JUMPS)

_OPCODES_BY_KIND: Final = {
    Kind.LOCAL: _SIMPLE_LOCAL | _BACKWARD_JUMPS | _OTHER_LOCAL,
    Kind.COPY: _split("COPY"),
    Kind.RAISE: _split("RAISE_VARARGS"),
    Kind.RETURN: _split("RETURN_VALUE"),
    Kind.TRUTH_TEST: _TESTS,
    Kind.READ: _split("LOAD_ATTR LOAD_DEREF LOAD_GLOBAL LOAD_NAME LOAD_SUPER_ATTR"),
    Kind.WRITE: _split(
        "DELETE_ATTR DELETE_DEREF DELETE_GLOBAL DELETE_NAME STORE_ATTR STORE_DEREF STORE_GLOBAL STORE_NAME"
    ),
    Kind.ITEM_WRITE: _split("DELETE_SUBSCR STORE_SLICE STORE_SUBSCR"),
    Kind.CALL: _split("CALL CALL_KW"),
    Kind.OPERATOR: _split(
        "BINARY_OP BINARY_SLICE CALL_FUNCTION_EX CALL_INTRINSIC_1 CALL_INTRINSIC_2 FOR_ITER"
    ),
    Kind.IMPORT: _split("IMPORT_NAME"),
}
_KINDS: Final = dict.fromkeys(interpreter.KNOWN_OPCODES.split(), Kind.OTHER) | {
    opname: kind for kind, opnames in _OPCODES_BY_KIND.items() for opname in opnames
}

_KEEPING_GIL: Final = (_SIMPLE_LOCAL | _TESTS) | _split(
    """BINARY_OP COMPARE_OP CONTAINS_OP COPY DELETE_ATTR DELETE_SUBSCR LOAD_ATTR LOAD_DEREF LOAD_GLOBAL
    STORE_ATTR STORE_DEREF STORE_GLOBAL STORE_SUBSCR UNARY_INVERT UNARY_NEGATIVE"""
)
"""Instructions that do not check the "eval breaker". CPython marks those that do with `HAS_EVAL_BREAK_FLAG`
in its header pycore_opcode_metadata.h. Leaving one out is safe."""


def list_instructions(code: CodeType) -> list[Instruction]:
    originals = list(dis.get_instructions(code))
    if not interpreter.is_bytecode_known() or any(original.opname not in _KINDS for original in originals):
        return list(map(_describe_unknown, originals))
    return list(_describe_known(originals))


def _describe_unknown(original: dis.Instruction) -> Instruction:
    name = original.argval if isinstance(original.argval, str) else ""
    return Instruction(original.offset, Kind.UNKNOWN, *_find_span(original), name)


def _describe_known(originals: Sequence[dis.Instruction]) -> Iterator[Instruction]:
    prefixed = _join_prefixes(originals)
    previous = None
    for original in prefixed.values():
        opname, argument, kind = original.opname, original.argval, _KINDS[original.opname]
        if kind is Kind.RETURN and _returns_none(original, previous):
            kind = Kind.RETURN_NONE
        variables: tuple[str, ...] = ()
        if opname in _LOCAL_LOADS or opname in _LOCAL_STORES:
            variables = argument if isinstance(argument, tuple) else (argument,)
        stored = _LOCAL_STORES.get(opname, 0)
        jumps_back = opname in _BACKWARD_JUMPS
        yield Instruction(
            original.offset,
            kind,
            *_find_span(original),
            name=str(argument) if kind in (Kind.READ, Kind.WRITE) else "",
            is_attribute=opname in _ATTRIBUTE_ACCESSES,
            stores=variables[:stored],
            loads=variables[stored:],
            keeps_gil=opname in _KEEPING_GIL,
            loop_head=argument if jumps_back and not _is_iteration(prefixed.get(argument)) else None,
        )
        previous = original


def _join_prefixes(originals: Sequence[dis.Instruction]) -> dict[int, dis.Instruction]:
    """Return the instructions by the offsets of their first prefixes, which extend a large argument."""
    joined, prefixes = {}, list[int]()
    for original in originals:
        if original.opname == "EXTENDED_ARG":
            prefixes.append(original.offset)
        else:
            joined[min(prefixes, default=original.offset)], prefixes = original, []
    return joined


def _is_iteration(original: dis.Instruction | None) -> bool:
    return original is None or original.opname in _ITERATIONS


def _returns_none(original: dis.Instruction, previous: dis.Instruction | None) -> bool:
    # After `return x if found else None`, a jump may bring another value than the previous instruction's.
    if previous is None or original.is_jump_target:
        return False
    return previous.opname in _CONSTANTS and previous.argval is None


def _find_span(original: dis.Instruction) -> tuple[Position, Position]:
    span = original.positions or dis.Positions()
    return (span.lineno, span.col_offset), (span.end_lineno, span.end_col_offset)
