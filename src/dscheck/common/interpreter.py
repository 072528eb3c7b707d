"""Whether dscheck knows the bytecode of the running Python.

Bytecode is no stable interface: each version adds, renames and reorders instructions. Code that looks for an
instruction would then miss it without an error. So a module that reads bytecode first calls
`is_bytecode_known`, and otherwise takes a path that does not depend on it.

To support a new version, add it and its new opcodes here, review the modules named bytecode.py, and run the
tests on it.
"""

import sys
from functools import cache
from opcode import opmap
from typing import Final

TESTED_VERSIONS: Final = ((3, 14), (3, 15))
KNOWN_OPCODES: Final = """
    BINARY_OP BINARY_SLICE BUILD_INTERPOLATION BUILD_LIST BUILD_MAP BUILD_SET BUILD_SLICE BUILD_STRING
    BUILD_TEMPLATE BUILD_TUPLE CACHE CALL CALL_FUNCTION_EX CALL_INTRINSIC_1 CALL_INTRINSIC_2 CALL_KW
    CHECK_EG_MATCH CHECK_EXC_MATCH CLEANUP_THROW COMPARE_OP CONTAINS_OP CONVERT_VALUE COPY COPY_FREE_VARS
    DELETE_ATTR DELETE_DEREF DELETE_FAST DELETE_GLOBAL DELETE_NAME DELETE_SUBSCR DICT_MERGE DICT_UPDATE
    END_ASYNC_FOR END_FOR END_SEND ENTER_EXECUTOR EXIT_INIT_CHECK EXTENDED_ARG FORMAT_SIMPLE FORMAT_WITH_SPEC
    FOR_ITER GET_AITER GET_ANEXT GET_AWAITABLE GET_ITER GET_LEN GET_YIELD_FROM_ITER IMPORT_FROM IMPORT_NAME
    INTERPRETER_EXIT IS_OP JUMP_BACKWARD JUMP_BACKWARD_NO_INTERRUPT JUMP_FORWARD LIST_APPEND LIST_EXTEND
    LOAD_ATTR LOAD_BUILD_CLASS LOAD_COMMON_CONSTANT LOAD_CONST LOAD_DEREF LOAD_FAST LOAD_FAST_AND_CLEAR
    LOAD_FAST_BORROW LOAD_FAST_BORROW_LOAD_FAST_BORROW LOAD_FAST_CHECK LOAD_FAST_LOAD_FAST
    LOAD_FROM_DICT_OR_DEREF LOAD_FROM_DICT_OR_GLOBALS LOAD_GLOBAL LOAD_LOCALS LOAD_NAME LOAD_SMALL_INT
    LOAD_SPECIAL LOAD_SUPER_ATTR MAKE_CELL MAKE_FUNCTION MAP_ADD MATCH_CLASS MATCH_KEYS MATCH_MAPPING
    MATCH_SEQUENCE NOP NOT_TAKEN POP_EXCEPT POP_ITER POP_JUMP_IF_FALSE POP_JUMP_IF_NONE POP_JUMP_IF_NOT_NONE
    POP_JUMP_IF_TRUE POP_TOP PUSH_EXC_INFO PUSH_NULL RAISE_VARARGS RERAISE RESERVED RESUME RETURN_GENERATOR
    RETURN_VALUE SEND SETUP_ANNOTATIONS SET_ADD SET_FUNCTION_ATTRIBUTE SET_UPDATE STORE_ATTR STORE_DEREF
    STORE_FAST STORE_FAST_LOAD_FAST STORE_FAST_STORE_FAST STORE_GLOBAL STORE_NAME STORE_SLICE STORE_SUBSCR
    SWAP TO_BOOL TRACE_RECORD UNARY_INVERT UNARY_NEGATIVE UNARY_NOT UNPACK_EX UNPACK_SEQUENCE
    WITH_EXCEPT_START YIELD_VALUE
"""
"""The opcodes of all tested versions."""


@cache
def is_bytecode_known() -> bool:
    """Return whether this is a tested version of CPython, whose compiler can emit only known opcodes."""
    version = sys.version_info
    is_frozen = version.releaselevel in ("candidate", "final")  # bytecode still changes in a beta
    if sys.implementation.name != "cpython" or version[:2] not in TESTED_VERSIONS or not is_frozen:
        return False
    # A code object shows neither the compiler's pseudo-instructions, from 256 on, nor instrumented ones.
    emitted = {
        name for name, number in opmap.items() if number < 256 and not name.startswith("INSTRUMENTED_")
    }
    return emitted <= set(KNOWN_OPCODES.split())
