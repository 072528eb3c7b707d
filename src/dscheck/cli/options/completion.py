"""Shell completion of the names of models, mutants, properties and parameters.

Completion never runs user code: a model file is parsed, not imported.
"""

import ast
from collections.abc import Iterable, Iterator
from glob import escape, iglob
from pathlib import Path
from typing import Final, NamedTuple

import click
from click.shell_completion import CompletionItem

from dscheck.checker.catalogue import index_classes, names
from dscheck.checker.notation.properties import SELECTABLE
from dscheck.cli.loading import list_properties

MODEL: Final = "dscheck.model"
"""The key in `Context.meta` of the model class. During completion, only catalogue models are loaded."""
REFERENCE: Final = "dscheck.reference"
"""The key in `Context.meta` of the model's name or path, as typed."""

Completions = list["CompletionItem[str]"]  # not generic before click 8.4


class Outline(NamedTuple):
    mutants: list[str]
    properties: list[str]
    parameters: list[str]


def complete_models(_: click.Context, __: click.Parameter, prefix: str) -> Completions:
    """Complete Python files and catalogue models (class names if the prefix is capitalised)."""
    candidates: Iterable[str] = index_classes() if prefix[:1].isupper() else names()
    if "-" in prefix:
        candidates = [name.replace("_", "-") for name in candidates]
    matches = [*_filter_by_prefix(prefix, candidates), *_complete_files(prefix)]
    # For a single folder, the type "dir" makes the shell descend into it and add no space.
    if len(matches) == 1 and matches[0].endswith("/"):
        return [CompletionItem(prefix, type="dir")]
    return list(map(CompletionItem, matches))


def complete_mutants(ctx: click.Context, _: click.Parameter, prefix: str) -> Completions:
    return list(map(CompletionItem, _filter_by_prefix(prefix, _get_outline(ctx).mutants)))


def complete_properties(ctx: click.Context, _: click.Parameter, prefix: str) -> Completions:
    return list(map(CompletionItem, _filter_by_prefix(prefix, _get_outline(ctx).properties)))


def complete_parameters(ctx: click.Context, prefix: str) -> Completions:
    """Complete the parameters of a model file. Those of a loaded model are already options of the command."""
    names = [] if ctx.meta.get(MODEL) else _get_outline(ctx).parameters
    return list(
        map(CompletionItem, _filter_by_prefix(prefix, [f"--{name.replace('_', '-')}" for name in names]))
    )


def _get_outline(ctx: click.Context) -> Outline:
    if model := ctx.meta.get(MODEL):
        return Outline(
            [mutant.__name__ for mutant in model.mutants], list_properties(model), [*model.parameters()]
        )
    # The reference may name a class after the path, as in `file.py:Model`.
    stem, suffix, _ = ctx.meta.get(REFERENCE, "").partition(".py")
    return _parse_outline(Path(f"{stem}{suffix}"))


def _filter_by_prefix(prefix: str, candidates: Iterable[str]) -> Iterator[str]:
    return (name for name in candidates if name.startswith(prefix))


def _complete_files(prefix: str) -> Iterator[str]:
    for path in sorted(iglob(f"{escape(prefix)}*")):
        if Path(path).is_dir() and not path.endswith("__"):  # not __pycache__
            yield f"{path}/"
        elif path.endswith(".py"):
            yield path


def _parse_outline(file: Path) -> Outline:
    """The outline is empty if the file cannot be parsed."""
    outline = Outline([], [], [])
    try:
        classes = [node for node in ast.parse(file.read_bytes()).body if isinstance(node, ast.ClassDef)]
    except OSError, SyntaxError, ValueError, RecursionError:
        return outline
    for node in classes:
        if "mutant" in _iter_callee_names(*node.decorator_list):
            outline.mutants.append(node.name)
        for member in node.body:
            match member:
                case ast.FunctionDef() if any(
                    decorator in SELECTABLE for decorator in _iter_callee_names(*member.decorator_list)
                ):
                    outline.properties.append(member.name)
                case ast.AnnAssign(target=ast.Name(id=name), value=ast.Call() as value):
                    if not {"param", "budget"}.isdisjoint(_iter_callee_names(value)):
                        outline.parameters.append(name)
    return outline


def _iter_callee_names(*nodes: ast.expr) -> Iterator[str]:
    """Yield the unqualified name of each decorator or called function: `always` for `@dscheck.always`."""
    for node in nodes:
        function = node.func if isinstance(node, ast.Call) else node
        yield ast.unparse(function).rpartition(".")[2]
