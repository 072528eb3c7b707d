"""Draws mutants with all of mutmut's operators, uniformly within each area of the source.

Annotations, `raise` statements and modules that only word results are left out. So are f-strings and strings
with a space, which are messages, except in the error tables.
"""

from __future__ import annotations

import random
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple

import libcst as cst
from mutmut.mutation.mutators import mutation_operators

from benchmarks.mutants.mutants import Mutant


class Area(NamedTuple):
    share: float
    patterns: list[str]


_CONTAINERS: Final = "counters dicts entries item_buffer items key_order sequences sets tables"
_PARSERS: Final = "formats/columns/parsing/* sources/plain_times values"
AREAS: Final = {
    "checkers": Area(0.5, ["consistency/**/*.py", "specifications/**/*.py"]),
    "parsers": Area(0.15, [f"histories/{name}.py" for name in _PARSERS.split()]),
    "error tables": Area(0.1, ["recording/systems/**/*.py"]),
    "runs": Area(
        0.25, ["checker/rules/**/*.py", *(f"checker/notation/{name}.py" for name in _CONTAINERS.split())]
    ),
}

_WORDING: Final = re.compile(r"/reports/|/(explanations|advice|operation_formatting|profiler)\.py")
_ERROR_TABLE: Final = re.compile(
    r"refusal|is_refused|conflict|abort_codes|read_only_(codes|error)|^_invalid$|not_leader|^_?errors$|on_error",
    re.IGNORECASE,
)
"""The names that say whether a failed call had no effect. So does any function that names `NoEffect`."""


class _Candidate(NamedTuple):
    file: str
    module: cst.Module
    operator: str
    node: cst.CSTNode
    replacement: cst.CSTNode


def draw_sample(package: Path, areas: dict[str, Area], count: int, seed: int) -> list[Mutant]:
    generator = random.Random(seed)
    mutants = []
    for name, area in areas.items():
        paths = sorted({path for pattern in area.patterns for path in package.glob(pattern)})
        files = [path.relative_to(package).as_posix() for path in paths if not _WORDING.search(str(path))]
        candidates = [each for file in files for each in _list_candidates(package, file, name)]
        generator.shuffle(candidates)
        wanted = len(mutants) + round(count * area.share)
        print(f"{name}: {len(candidates):,} possible mutants in {len(files)} files", flush=True)
        while candidates and len(mutants) < wanted:
            file, module, operator, node, replacement = candidates.pop()
            mutated = module.deep_replace(node, replacement).code
            if _compiles(mutated):
                mutants.append(Mutant.from_texts(name, operator, file, module.code, mutated))
    return mutants


def _list_candidates(package: Path, file: str, area: str) -> Iterator[_Candidate]:
    module = cst.parse_module((package / file).read_text("utf-8"))
    is_table = area == "error tables"
    for root in _find_error_tables(module, module) if is_table else [module]:
        for node in _walk(root, with_messages=is_table):
            for node_type, operator, mutate in mutation_operators:
                if isinstance(node, node_type):
                    yield from (_Candidate(file, module, operator, node, each) for each in mutate(node))


def _find_error_tables(module: cst.Module, node: cst.CSTNode) -> Iterator[cst.CSTNode]:
    match node:
        case cst.FunctionDef(name=cst.Name(name)):
            if _ERROR_TABLE.search(name) or "NoEffect" in module.code_for_node(node):
                yield node
        case cst.AnnAssign(target=cst.Name(name)):
            if _ERROR_TABLE.search(name):
                yield node
        case _:
            for child in node.children:
                yield from _find_error_tables(module, child)


def _walk(node: cst.CSTNode, with_messages: bool) -> Iterator[cst.CSTNode]:
    is_message = isinstance(node, cst.FormattedString) or (
        isinstance(node, cst.SimpleString) and " " in node.value
    )
    is_skipped = isinstance(
        node, cst.Annotation | cst.Raise | cst.ImportFrom | cst.BaseParenthesizableWhitespace
    )
    if not is_skipped and (with_messages or not is_message):
        yield node
        for child in node.children:
            yield from _walk(child, with_messages)


def _compiles(text: str) -> bool:
    try:
        compile(text, "mutant", "exec")
    except SyntaxError:
        return False
    return True
