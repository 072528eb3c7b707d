"""All that the model checker reads from bytecode, and the safe answer where it does not know the bytecode.

Some questions are about a running frame. For example, both ``for v in s.votes`` and ``sorted(s.votes)`` call
`__iter__`, but only the first is a loop whose condition may allow a set variable to skip some members. The
others are about what a function may do.

On a Python whose bytecode is not known (common/interpreter.py), no function here looks at an instruction:

    the answer serves to                   it is then
    skip work: elements, guards, helpers   "no", so that nothing is skipped
    select an audit, or what it watches    "it may", for every name in the code
    give a proxy Python's meaning          read from the source; without source, the model gets no proxies
"""

import ast
import dis
import sys
from collections.abc import Callable, Hashable, Iterator
from functools import lru_cache, wraps
from itertools import pairwise
from types import CodeType, FrameType
from typing import Final, Literal, NamedTuple

from dscheck.common.errors import ModelError
from dscheck.common.interpreter import is_bytecode_known
from dscheck.common.user_frames import nested_codes

Span = tuple[int | None, ...]
"""The first and last line, and the first and last column, of an expression."""

_COMPREHENSION_PROLOGUE: Final = frozenset(
    ("LOAD_FAST_AND_CLEAR", "MAKE_CELL", "SWAP", "BUILD_LIST", "BUILD_SET", "BUILD_MAP")
)
"""Since Python 3.15, these come between the iterable of an inlined comprehension and its GET_ITER."""
_MAX_REMEMBERED: Final = 10_000
_MAX_IMPORT_LEVEL: Final = 4
"""The most dots that a relative import is taken to have, if the bytecode is not known."""
_ATTRIBUTE_OPCODES: Final = ("LOAD_ATTR", "STORE_ATTR")
_BINDING_OPCODES: Final = {
    "global": "STORE_GLOBAL",
    "nonlocal": "STORE_DEREF",
    "attribute": "STORE_ATTR",
    "module": "IMPORT_NAME",
}


class UnknownOperator(ModelError):  # noqa: N818 - it names a finding
    """Neither bytecode nor source shows a running operator. The model may be valid on another Python."""


@lru_cache(maxsize=256)  # several analyses read each function, and again for each index of a model
def _list_instructions(code: CodeType) -> list[dis.Instruction]:
    return [one for one in dis.get_instructions(code) if one.opname != "EXTENDED_ARG"]


def _iter_having(code: CodeType, opname: str) -> Iterator[list[dis.Instruction]]:
    """Yield the instructions of each nested code object that has the opcode. The others are not decoded."""
    for nested in nested_codes(code):
        if dis.opmap[opname] in nested.co_code[::2]:  # an instruction has two bytes, opcode first
            yield _list_instructions(nested)


# -- running frames


def once_per_instruction[T](function: Callable[[FrameType], T]) -> Callable[[FrameType], T]:
    """Cache a function whose result depends only on the instruction that a frame is executing."""
    answers: dict[tuple[int, int], tuple[T, CodeType]] = {}  # holding the code keeps its id valid

    @wraps(function)
    def answer(frame: FrameType) -> T:
        location = id(frame.f_code), frame.f_lasti
        if (known := answers.get(location)) is None:
            if len(answers) >= _MAX_REMEMBERED:  # `eval` makes new code in every run
                answers.clear()
            known = answers[location] = function(frame), frame.f_code
        return known[0]

    return answer


def _find_running(frame: FrameType) -> list[dis.Instruction]:
    """Return the running instruction, and those after it. `f_lasti` may point into its inline cache."""
    instructions = _list_instructions(frame.f_code)
    return instructions[sum(one.offset <= frame.f_lasti for one in instructions) - 1 :]


def _find_running_node(frame: FrameType, advice: str) -> ast.AST:
    from dscheck.common.syntax import find_running_syntax  # seldom needed

    if (nodes := find_running_syntax(frame)) is None:
        raise UnknownOperator(
            f"{frame.f_code.co_filename}, line {frame.f_lineno}: dscheck does not know the bytecode of "
            f"Python {sys.version.split()[0]}, and finds no source that shows the operator here; {advice}"
        )
    return nodes[0]


@once_per_instruction
def is_starting_loop(frame: FrameType) -> bool:
    """Return whether the iterator that the frame is creating goes straight to a comprehension or `for`."""
    return is_bytecode_known() and _starts_loop(_find_running(frame)[0], frame.f_code)


@once_per_instruction
def is_result_iterated(frame: FrameType) -> bool:
    """Return whether the result of the frame's current call goes straight to a comprehension or `for`."""
    if not is_bytecode_known():
        return False
    call, *later = _find_running(frame)
    user = next((one for one in later if one.opname not in _COMPREHENSION_PROLOGUE), None)
    if call.opname != "CALL" or user is None or not _starts_loop(user, frame.f_code):
        return False
    return user is later[0] or (_has_columns(call) and user.positions == call.positions)


def _starts_loop(instruction: dis.Instruction, code: CodeType) -> bool:
    if instruction.opname != "CALL":
        return instruction.opname == "GET_ITER"
    # Since Python 3.15, a generator expression creates its first iterator before its own frame is visible.
    # The visible frame is then in the call of that expression's code, which has the position of its load.
    return _has_columns(instruction) and any(
        isinstance(one.argval, CodeType)
        and one.argval.co_name == "<genexpr>"
        and one.positions == instruction.positions
        for one in _list_instructions(code)
    )


def _has_columns(instruction: dis.Instruction) -> bool:
    return instruction.positions is not None and None not in instruction.positions


def find_target_span(frame: FrameType) -> Span | None:
    """If the frame is getting the next element of a loop, return the position of the loop's target."""
    if not is_bytecode_known():
        return None
    running, *later = _find_running(frame)
    return tuple(later[0].positions or ()) if running.opname == "FOR_ITER" else None


@once_per_instruction
def is_testing_membership(frame: FrameType) -> bool:
    if is_bytecode_known():
        return _find_running(frame)[0].opname == "CONTAINS_OP"
    node = _find_running_node(frame, "write frozenset(...) around the set")
    return isinstance(node, ast.Compare) and any(isinstance(one, ast.In | ast.NotIn) for one in node.ops)


@once_per_instruction
def is_augmented_assignment(frame: FrameType) -> bool:
    """Return whether the frame is executing an augmented assignment, such as `+=` or `|=`.

    Python calls the same reflected method for ``x | s.votes`` and ``x |= s.votes``. Only the second must
    mutate `x`, which may have aliases.
    """
    if is_bytecode_known():
        running = _find_running(frame)[0]
        return running.opname == "BINARY_OP" and running.argrepr.endswith("=")
    node = _find_running_node(frame, "write set(...) or list(...) around the right operand")
    return isinstance(node, ast.AugAssign)


# -- what a function, with the functions in it, may do


def once_per_code[T](function: Callable[[CodeType], T]) -> Callable[[CodeType], T]:
    """Cache a function by the identity of a code object, whose hash is slow."""
    answers: dict[int, tuple[T, CodeType]] = {}  # holding the code keeps its id valid

    @wraps(function)
    def answer(code: CodeType) -> T:
        if (known := answers.get(id(code))) is None:
            if len(answers) >= _MAX_REMEMBERED:
                answers.clear()
            known = answers[id(code)] = function(code), code
        return known[0]

    return answer


def list_bound_names(code: CodeType, kind: Literal["global", "nonlocal", "attribute", "module"]) -> set[str]:
    """Return the names of one kind that a function may assign, or the modules that it may import."""
    if not is_bytecode_known():
        if kind == "nonlocal":
            return set(code.co_freevars)
        return {name for nested in nested_codes(code) for name in nested.co_names}
    opname = _BINDING_OPCODES[kind]
    return {one.argval for steps in _iter_having(code, opname) for one in steps if one.opname == opname}


class Import(NamedTuple):
    module: str
    local: str | None = None
    """The name that the statement binds; None if that is not known."""
    member: str | None = None
    """What `from` takes of the module."""


def read_imports(code: CodeType) -> list[Import]:
    """Return what the `import` statements of a function may bind.

    >>> [*map(tuple, read_imports(compile("import a.b, c.d as e; from ..f import g as h", "", "exec")))]
    [('a', 'a', None), ('c.d', 'e', None), ('..f', 'h', 'g')]
    """
    if not is_bytecode_known():
        names = sorted(list_bound_names(code, "module"))
        return [Import("." * level + name) for name in names for level in range(_MAX_IMPORT_LEVEL + 1)]
    return _read_known_imports(code)


@once_per_code
def _read_known_imports(code: CodeType) -> list[Import]:
    imports: list[Import] = []
    for steps in _iter_having(code, "IMPORT_NAME"):
        for index, one in enumerate(steps):
            if one.opname == "IMPORT_NAME":
                imports += _read_import(*steps[index - 2 :])
    return imports


def _read_import(
    level: dis.Instruction, members: dis.Instruction, name: dis.Instruction, *later: dis.Instruction
) -> list[Import]:
    module = "." * level.argval + name.argval
    stored = (one.argval for one in later if one.opname.startswith("STORE_"))
    targets = (target[0] if type(target) is tuple else target for target in stored)
    if type(members.argval) is tuple:
        return [Import(module, next(targets), member) for member in members.argval]
    binds_submodule = later[0].opname == "IMPORT_FROM"
    return [Import(module if binds_submodule else module.partition(".")[0], next(targets))]


def may_read_global(code: CodeType, name: str) -> bool:
    """Return whether a function may use one of its names as a global, and not only as an attribute."""
    return not is_bytecode_known() or any(
        one.opname in ("LOAD_GLOBAL", "LOAD_NAME") and one.argval == name
        for nested in nested_codes(code)
        for one in _list_instructions(nested)
    )


def list_passed_paths(code: CodeType) -> set[str] | None:
    """Return the dotted names with which a function does more than to take an attribute; None for any.

    >>> ["a.b" in list_passed_paths(compile(x, "", "eval")) for x in ("a.b.f()", "f(a.b)", "a.b.__dict__")]
    [False, True, True]
    """
    return _read_passed_paths(code) if is_bytecode_known() else None


@once_per_code
def _read_passed_paths(code: CodeType) -> set[str]:
    passed: set[str] = set()
    for nested in nested_codes(code):
        path = ""
        for one in _list_instructions(nested):
            if one.opname in _ATTRIBUTE_OPCODES and one.argval not in ("__dict__", "__getattribute__"):
                path += f".{one.argval}"
                continue
            passed.add(path)
            path = ""
            if "LOAD_" in one.opname and "CONST" not in one.opname:
                # One instruction can load two locals.
                *earlier, path = one.argval if type(one.argval) is tuple else [str(one.argval)]
                passed.update(earlier)
    return passed


def may_build_set(code: CodeType) -> bool:
    """Return whether a function may have a set display or comprehension.

    >>> [may_build_set(compile(x, "", "eval")) for x in ("{a, b}", "[x for x in {1, 2}]", "{a: b}")]
    [True, True, False]
    """
    return not is_bytecode_known() or any(
        dis.opmap["BUILD_SET"] in nested.co_code[::2] or frozenset in map(type, nested.co_consts)
        for nested in nested_codes(code)
    )


def may_use_is(code: CodeType) -> bool:
    """Return whether a function may apply `is`. A test for None in a condition has another opcode.

    >>> [may_use_is(compile(x, "", "eval")) for x in ("a is b", "1 if a is None else 2", "any(x for x in a)")]
    [True, False, False]
    """
    if not is_bytecode_known():
        return True
    # The compiler itself tests whether a name such as `any` is the built-in function.
    return any(
        test.opname == "IS_OP" and (first.opname, second.opname) != ("COPY", "LOAD_COMMON_CONSTANT")
        for steps in _iter_having(code, "IS_OP")
        for first, second, test in zip(steps, steps[1:], steps[2:], strict=False)
    )


def may_call_type(code: CodeType) -> bool:
    """Return whether a function may use the built-in `type`, other than as `type(self)`.

    >>> [may_call_type(compile(f"lambda self: {x}", "", "eval")) for x in ("type(self)", "type(self.log)")]
    [False, True]
    """
    if not is_bytecode_known():
        return True
    for nested in nested_codes(code):
        steps = _list_instructions(nested)
        for index, one in enumerate(steps):
            if one.opname in ("LOAD_GLOBAL", "LOAD_NAME") and one.argval == "type":
                match steps[index + 1 : index + 3]:
                    case [argument, call] if argument.argval == "self" and call.opname == "CALL":
                        continue
                return True
    return False


def may_need_builtin_classes(code: CodeType) -> bool:
    """Return whether a function may use `vars`, or an unbound method such as `list.sort`.

    >>> [may_need_builtin_classes(compile(x, "", "exec")) for x in ("list.sort(x)", "dict.fromkeys(x)")]
    [True, False]
    """
    if not is_bytecode_known():
        return True
    classes = ("list", "dict", "set", "deque")
    return any(
        (step.opname == "LOAD_GLOBAL" and step.argval == "vars")
        or (step.argval in classes and after.opname == "LOAD_ATTR" and after.argval != "fromkeys")
        for nested in nested_codes(code)
        if _has_any_name(nested, {"vars", *classes})  # decoding is slow
        for step, after in pairwise(_list_instructions(nested))
    )


def _has_any_name(code: CodeType, names: set[str]) -> bool:
    return not names.isdisjoint(code.co_names + code.co_varnames + code.co_cellvars + code.co_freevars)


def may_catch(code: CodeType, errors: frozenset[str]) -> bool:
    """Return whether a function may have a bare `except`, or a handler for one of these classes.

    >>> codes = [compile(f"try: f()\\nexcept {x}: pass", "", "exec") for x in ("KeyError", "TypeError", "")]
    >>> [may_catch(code, frozenset(["TypeError"])) for code in codes]
    [False, True, True]
    """
    if not is_bytecode_known():
        if (nodes := _list_syntax(code)) is None:
            return True
        handlers = [node for node in nodes if isinstance(node, ast.ExceptHandler)]
        is_named = any(not errors.isdisjoint(nested.co_names) for nested in nested_codes(code))
        return any(is_named or handler.type is None for handler in handlers)
    return any(
        ("PUSH_EXC_INFO", "POP_TOP") in pairwise(one.opname for one in steps)
        or any(one.opcode in dis.hasname and one.argval in errors for one in steps)
        for steps in _iter_having(code, "PUSH_EXC_INFO")
    )


def may_have_string(code: CodeType, text: str) -> bool:
    """Return whether a function may have this string as a literal."""
    if not is_bytecode_known():
        nodes = _list_syntax(code)
        return nodes is None or any(isinstance(one, ast.Constant) and one.value == text for one in nodes)
    return any(type(one) is str and one == text for nested in nested_codes(code) for one in nested.co_consts)


def may_pass_keyword(code: CodeType, name: str) -> bool:
    if not is_bytecode_known():
        return True
    constants = (one for nested in nested_codes(code) for one in nested.co_consts)
    return any(type(one) is tuple and name in one for one in constants)  # a call's keywords are one tuple


def _list_syntax(code: CodeType) -> list[ast.AST] | None:
    from dscheck.common.syntax import list_syntax  # seldom needed

    # The methods that `dataclass` generates have no source, but nothing that the callers look for either.
    return [] if code.co_qualname.startswith("__create_fn__.") else list_syntax(code)


# -- comparisons of code


def identify_code(code: CodeType) -> Hashable:
    """Return a key that is equal for functions with the same body. It interprets no instruction."""
    return code.co_code, code.co_names, repr(code.co_consts)


def outline_code(code: CodeType) -> object:
    """Return the names and integers of a function. If they differ, so does its source."""
    outline: list[object] = []
    for nested in nested_codes(code):
        integers = [one for one in nested.co_consts if isinstance(one, int)]
        if not is_bytecode_known():
            outline.append((nested.co_names, nested.co_freevars, integers, nested.co_code))
            continue
        # Some integers are arguments of instructions, and not constants.
        inline = ("LOAD_SMALL_INT", "LOAD_COMMON_CONSTANT")
        arguments = [one.argrepr or one.arg for one in _list_instructions(nested) if one.opname in inline]
        outline.append((nested.co_names, nested.co_freevars, integers, arguments))
    return outline
