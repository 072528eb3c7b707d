"""A mutant, and the two ways to rewrite a file for it: with the mutation, or with a probe at its place."""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass


@dataclass(frozen=True)
class Mutant:
    """The replacement of the text `old` at an offset of a file in the package."""

    area: str
    operator: str
    file: str
    line: int
    offset: int
    old: str
    new: str

    @classmethod
    def from_texts(cls, area: str, operator: str, file: str, original: str, mutated: str) -> Mutant:
        start = _measure_common_prefix(original, mutated)
        old, new = original[start:], mutated[start:]
        shared = _measure_common_prefix(old[::-1], new[::-1])
        line = original.count("\n", 0, start) + 1
        return cls(area, operator, file, line, start, old[: len(old) - shared], new[: len(new) - shared])

    def overlaps(self, other: Mutant) -> bool:
        first, second = sorted((self, other), key=lambda mutant: mutant.offset)
        return self.file == other.file and second.offset <= first.offset + len(first.old)


def _measure_common_prefix(first: str, second: str) -> int:
    differences = (at for at, (one, other) in enumerate(zip(first, second, strict=False)) if one != other)
    return next(differences, min(len(first), len(second)))


def apply_mutants(text: str, mutants: Iterable[Mutant]) -> str:
    """Return the text of a file with these mutants, which must not overlap."""
    for mutant in sorted(mutants, key=lambda mutant: -mutant.offset):
        text = text[: mutant.offset] + mutant.new + text[mutant.offset + len(mutant.old) :]
    return text


def insert_probes(text: str, probes: Mapping[str, int]) -> str:
    """Return a module in which each probe, a statement, runs just before the statement at its line.

    A line outside functions runs once, at the import, so its probe goes into every function of the module.
    """
    tree = ast.parse(text)
    blocks = list(_find_function_blocks(tree))
    insertions = []
    for probe, line in probes.items():
        around = [
            (block, each) for block in blocks for each in block if each.lineno <= line <= each.end_lineno
        ]
        places = around[-1:] or [
            (node.body, node.body[ast.get_docstring(node) is not None and len(node.body) > 1])
            for node in ast.walk(tree)
            if isinstance(node, ast.FunctionDef)
        ]
        insertions += [(block, statement, probe) for block, statement in places]
    for block, statement, probe in insertions:
        block.insert(block.index(statement), ast.parse(probe).body[0])
    return ast.unparse(tree)


def _find_function_blocks(node: ast.AST, is_in_function: bool = False) -> Iterator[list[ast.stmt]]:
    """Yield the lists of statements within functions, each before those that it contains."""
    is_in_function = is_in_function or isinstance(node, ast.FunctionDef)
    for name in ("body", "orelse", "finalbody"):
        if is_in_function and isinstance(block := getattr(node, name, None), list):
            yield block
    for child in ast.iter_child_nodes(node):
        yield from _find_function_blocks(child, is_in_function)
