"""What a function's code shows without being run: the names that it accesses, its loops, and how it may end.

>>> def put(self, key):
...     self.items[key] = 1
...     self.log.append(key)
>>> outline = build_outline(put.__code__)
>>> list(outline.mutations.values()), outline.returns_value
(['items', 'log'], False)

An outline comes from the instructions if `bytecode` knows them, and otherwise from the syntax tree, whose
nodes are matched with instructions by their positions. Without a source either, it has the defaults.
"""

import ast
import inspect
import linecache
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import groupby
from types import CodeType
from typing import Final

from dscheck.common.syntax import is_definition_of, parse_text
from dscheck.testing.scheduling.bytecode import Instruction, Kind, Position, list_instructions

MUTATORS: Final = frozenset(
    name
    for mutable, immutable in ((list, tuple), (set, frozenset))
    for name in set(vars(mutable)) - set(vars(immutable)) - {"copy"}
    if not name.startswith("__")
) | {"setdefault", "popitem", "appendleft", "popleft", "move_to_end"}
_OPAQUE_BUILTINS: Final = frozenset({"open", "eval", "exec", "globals", "__import__"})
_GENERATOR_FLAGS: Final = inspect.CO_GENERATOR | inspect.CO_ASYNC_GENERATOR
_EXPRESSIONS: Final = ("<lambda>", "<genexpr>", "<listcomp>", "<setcomp>", "<dictcomp>")
"""The names of the functions that have no statements."""
_DEFINITIONS: Final = (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef, ast.Lambda)


@dataclass
class Outline:
    instructions: Sequence[Instruction]
    has_known_bytecode: bool = False
    has_accesses: bool = False
    """Whether `reads`, `writes` and `mutations` are known."""
    reads: dict[int, str] = field(default_factory=dict)
    """By offset, the attribute or non-local variable that an instruction reads."""
    writes: dict[int, str] = field(default_factory=dict)
    """By offset, the attribute or non-local variable that an instruction assigns or deletes."""
    mutations: dict[int, str] = field(default_factory=dict)
    """By offset, the name that holds the container which an item store or one of `MUTATORS` changes."""
    loop_heads: set[int] = field(default_factory=set)
    """The offsets at which the rounds of `while` loops begin.

    Those of generators are left out: a generator may repeat its state while its consumer makes progress.
    """
    keeping_gil: set[int] = field(default_factory=set)
    """The offsets of the instructions that are known not to hand over the GIL."""
    hides_state: bool = True
    """Whether it may reach state that none of its variables holds, as `import` and `open` do."""
    only_raises: bool = False
    returns_value: bool = True
    """Whether it may return or yield anything but None."""
    raises: bool | None = None
    """Whether it has a `raise` or an `assert`; None if that is unknown."""


def build_outline(code: CodeType) -> Outline:
    outline = Outline(list_instructions(code))
    if all(instruction.kind is not Kind.UNKNOWN for instruction in outline.instructions):
        _add_instructions(outline)
    elif (tree := _find_syntax(code)) is not None:
        _add_accesses(outline, list(ast.walk(tree)), set(code.co_varnames) - set(code.co_cellvars))
        if isinstance(tree, ast.FunctionDef | ast.AsyncFunctionDef):
            _add_statements(outline, tree)
        else:
            outline.hides_state = outline.raises = False
        outline.hides_state |= not _OPAQUE_BUILTINS.isdisjoint(code.co_names)
    if code.co_flags & _GENERATOR_FLAGS:
        outline.returns_value, outline.loop_heads = True, set()
    return outline


def _add_instructions(outline: Outline) -> None:
    kinds = {instruction.kind for instruction in outline.instructions}
    outline.has_known_bytecode = outline.has_accesses = True
    outline.hides_state = Kind.IMPORT in kinds
    outline.only_raises = kinds.isdisjoint((Kind.RETURN, Kind.RETURN_NONE))
    outline.returns_value, outline.raises = Kind.RETURN in kinds, Kind.RAISE in kinds
    outline.keeping_gil = {
        instruction.offset for instruction in outline.instructions if instruction.keeps_gil
    }
    # The instructions for `self.log`, `self.log.append` and `self.log.append(key)` all begin at one line and
    # column. So `chains` collects the names loaded at each position, here ["log", "append"]. The container is
    # the last name for an item store, and the name before the method for a call.
    chains: defaultdict[Position, list[str]] = defaultdict(list)
    for instruction in outline.instructions:
        offset, kind, names = instruction.offset, instruction.kind, chains[instruction.start]
        if kind is Kind.READ:
            outline.reads[offset] = instruction.name
            outline.hides_state |= not instruction.is_attribute and instruction.name in _OPAQUE_BUILTINS
            names.append(instruction.name)
        elif kind is Kind.WRITE:
            outline.writes[offset] = instruction.name
        elif kind is Kind.ITEM_WRITE and names:
            outline.mutations[offset] = names[-1]
        elif kind is Kind.CALL and len(names) > 1 and names[-1] in MUTATORS:
            outline.mutations[offset] = names[-2]
        elif instruction.loop_head is not None:
            outline.loop_heads.add(instruction.loop_head)


# -- from the syntax tree


def _find_syntax(code: CodeType) -> ast.AST | None:
    """Return a function's definition, or for a lambda or a comprehension its whole module."""
    text = "".join(linecache.getlines(code.co_filename))
    module = parse_text(text) if text else None
    if module is None or code.co_name in _EXPRESSIONS:
        return module
    return next((node for node in ast.walk(module) if is_definition_of(code, node)), None)


def _add_accesses(outline: Outline, nodes: Sequence[ast.AST], local_names: set[str]) -> None:
    """Match the nodes that access a name with the instructions that end where they do.

    In `x += 1`, the target stands for a read and then a write. The compiler may emit a statement repeatedly,
    as in `finally`, so the two alternate.
    """
    by_name: defaultdict[tuple[Position, str], list[int]] = defaultdict(list)
    last_offsets: defaultdict[Position, list[int]] = defaultdict(list)
    for end, group in groupby(outline.instructions, key=lambda instruction: instruction.end):
        for instruction in group:
            by_name[end, instruction.name].append(instruction.offset)
        last_offsets[end].append(instruction.offset)
    updated = {node.target for node in nodes if isinstance(node, ast.AugAssign)}
    for node in nodes:
        if not isinstance(node, ast.expr):
            continue
        end = node.end_lineno, node.end_col_offset
        if isinstance(node, ast.Attribute | ast.Name) and (name := _get_name(node, local_names)):
            offsets = by_name[end, name]
            if node in updated:
                outline.reads |= dict.fromkeys(offsets[::2], name)
                outline.writes |= dict.fromkeys(offsets[1::2], name)
            elif isinstance(node.ctx, ast.Load):
                outline.reads |= dict.fromkeys(offsets, name)
            else:
                outline.writes |= dict.fromkeys(offsets, name)
        elif name := _get_name(_find_changed_container(node), local_names):
            offsets = last_offsets[end]
            outline.mutations |= dict.fromkeys(offsets[1::2] if node in updated else offsets, name)
    outline.has_accesses = any(column is not None for _, column in last_offsets)  # see -X no_debug_ranges


def _get_name(node: ast.expr | None, local_names: set[str]) -> str:
    """Return the last attribute or non-local variable in an expression such as `self.rows[i]`, or ""."""
    if isinstance(node, ast.Subscript):
        return _get_name(node.value, local_names)
    if isinstance(node, ast.Name):
        return "" if node.id in local_names else node.id
    return node.attr if isinstance(node, ast.Attribute) else ""


def _find_changed_container(node: ast.expr) -> ast.expr | None:
    match node:
        case ast.Subscript(value=container, ctx=ast.Store() | ast.Del()):
            return container
        case ast.Call(func=ast.Attribute(value=container, attr=method)) if method in MUTATORS:
            return container
    return None


def _add_statements(outline: Outline, function: ast.FunctionDef | ast.AsyncFunctionDef) -> None:
    nodes = list(_walk_scope(function.body))
    results = [node.value for node in nodes if isinstance(node, ast.Return)]
    outline.hides_state = any(isinstance(node, ast.Import | ast.ImportFrom) for node in nodes)
    outline.only_raises = not results and isinstance(function.body[-1], ast.Raise)
    outline.returns_value = any(
        result and not (isinstance(result, ast.Constant) and result.value is None) for result in results
    )
    outline.raises = any(isinstance(node, ast.Raise | ast.Assert) for node in nodes)
    for loop in nodes:
        if isinstance(loop, ast.While):
            # Depending on the compiler, a round begins with the condition or with the body.
            heads = (_find_first_offset(outline.instructions, node) for node in (loop.test, loop.body[0]))
            outline.loop_heads.update(head for head in heads if head is not None)


def _walk_scope(nodes: Iterable[ast.AST]) -> Iterator[ast.AST]:
    """Like `ast.walk`, but without the content of nested definitions."""
    for node in nodes:
        yield node
        if not isinstance(node, _DEFINITIONS):
            yield from _walk_scope(ast.iter_child_nodes(node))


def _find_first_offset(instructions: Sequence[Instruction], node: ast.expr | ast.stmt) -> int | None:
    start, end = (node.lineno, node.col_offset), (node.end_lineno or 0, node.end_col_offset or 0)
    for instruction in instructions:
        line, column = instruction.start
        if line is not None and column is not None and start <= (line, column) < end:
            return instruction.offset
    return None
