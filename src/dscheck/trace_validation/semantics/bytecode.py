"""Finds the name by which a log refers to a choice: `x` for ``x = choose(...)`` or ``s.x = choose(...)``.

It is read from the caller's bytecode if that is known, and otherwise from its source.
"""

import ast
import dis
import sys
from itertools import pairwise
from types import CodeType, FrameType

from dscheck.checker.notation.bytecode import once_per_instruction
from dscheck.common.errors import ModelError
from dscheck.common.interpreter import is_bytecode_known


@once_per_instruction
def find_assigned_name(frame: FrameType) -> str:
    """Return the name that gets the result of the frame's running call; "" if it is not assigned."""
    return _read_bytecode(frame.f_code, frame.f_lasti) if is_bytecode_known() else _read_source(frame)


def _read_bytecode(code: CodeType, offset: int) -> str:
    # Find the store that follows the call. Loads may come in between, as that of `s` in `s.x = choose(...)`.
    for instruction in dis.get_instructions(code):
        if instruction.offset > offset and instruction.opname.startswith("STORE_"):
            name = instruction.argval
            return str(name[0] if isinstance(name, tuple) else name)  # a superinstruction has two names
        if instruction.offset > offset and not instruction.opname.startswith(("LOAD_", "COPY", "EXTENDED")):
            break
    return ""


def _read_source(frame: FrameType) -> str:
    from dscheck.common.syntax import find_running_syntax  # seldom needed

    if (nodes := find_running_syntax(frame)) is None:
        raise ModelError(
            f"{frame.f_code.co_filename}, line {frame.f_lineno}: dscheck does not know the bytecode of "
            f"Python {sys.version.split()[0]}, and finds no source that shows the name of this choice; give "
            "the step's `choices` as a list"
        )
    # The last operand of `a or choose(...)`, or of `a if b else choose(...)`, is assigned too.
    for child, parent in pairwise(nodes):
        match parent:
            case (
                ast.Assign(targets=[target, *_]) | ast.AnnAssign(target=target) | ast.NamedExpr(target=target)
            ):
                name = getattr(target, "id", None) or getattr(target, "attr", "")
                return str(name) if child is parent.value else ""
            case ast.BoolOp(values=[*_, last]) | ast.IfExp(orelse=last) if last is child:
                continue
        break
    return ""
