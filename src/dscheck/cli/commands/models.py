"""The `models` command: list the catalogue, search it, or describe a model from its docstrings."""

import inspect
from collections.abc import Iterator
from typing import Final

import click

from dscheck import models as catalogue
from dscheck.checker.notation.marks import Declared, declared_in
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.pinned import Count
from dscheck.checker.notation.properties import LEMMAS, LIVENESS, SAFETY
from dscheck.cli.loading import is_in_catalogue, load
from dscheck.cli.options import completion
from dscheck.cli.output.console import show
from dscheck.common.annotations import read_signature
from dscheck.common.report.text import format_table
from dscheck.common.report.tree import Row, Table
from dscheck.common.text import Line

_BULLETS: Final = ("* ", "- ")
_CODE_INDENT: Final = "    "


@click.command()
@click.argument("model", nargs=-1, shell_complete=completion.complete_models)
@click.option("--search", metavar="WORDS", help="Search the models and their mutants by keyword.")
def models(model: tuple[str, ...], search: str | None) -> None:
    """List the models of the catalogue, or describe MODEL (a name, or a file such as ./mine.py)."""
    if search is not None:
        show(_format_matches(" ".join((search, *model))))
    elif model:
        for reference in model:
            show(_format_details(load(reference), reference))
    else:
        show(_format_catalogue())


def _format_catalogue() -> Iterator[Line]:
    for topic, names in catalogue.topics().items():
        yield Line("heading", topic)
        summaries = [(name, _get_summary(load(name))) for name in names]
        yield from _format_rows("  ", summaries)
        yield Line("plain", "")
    yield Line("note", "`dscheck models NAME` describes a model; `dscheck explore NAME` checks it")


def _format_matches(query: str) -> Iterator[Line]:
    from dscheck.cli.manual_search.index import has_fts5  # only a search needs SQLite
    from dscheck.cli.model_search import search_models

    if not has_fts5():
        raise click.UsageError("a search needs a Python whose SQLite has FTS5; `dscheck models` lists all")
    matches = search_models(query)
    if not matches:
        message = (
            f"no model matches {query!r}. Try other words, list all models with `dscheck models`, "
            "or start your own with `dscheck new`"
        )
        raise click.BadParameter(message, param_hint="--search")
    rows = []
    for match in matches:
        rows.append((match.name, _get_summary(match.model)))
        if match.mutant:
            rows.append((f"  {match.mutant.__name__}", _get_summary(match.mutant)))
    yield from _format_rows("", rows)
    yield Line("plain", "")
    yield Line("note", "`dscheck explore NAME` checks a model; add --mutant NAME to check one of its mutants")


def _format_details(model: type[Model], reference: str) -> Iterator[Line]:
    yield Line("heading", model.__name__)
    module_doc = inspect.getdoc(inspect.getmodule(model)) if is_in_catalogue(reference) else None
    text = "\n\n".join(filter(None, (module_doc, _get_doc(model))))
    yield from _format_docstring(text)
    parameters = [(f"{key} {param.default}", param.help) for key, param in model.parameters().items()]
    yield from _format_section("parameters", parameters)
    for title, kinds in (
        ("actions", ("action", "receive")),
        ("properties", SAFETY),
        ("liveness", LIVENESS),
        ("lemmas", LEMMAS),
        ("goals", ("sometimes",)),
        ("bounds", ("bound",)),
        ("views", ("view",)),
        ("terminal states", ("ends",)),
    ):
        yield from _format_section(
            title, [_describe_method(method) for method in declared_in(model) if method.kind in kinds]
        )
    mutants = [
        (mutant.__name__, f"{_get_summary(mutant)} Breaks {mutant.breaks}.") for mutant in model.mutants
    ]
    yield from _format_section("mutants", mutants)
    yield from _format_section("states", [_describe_count(count) for count in model.pinned])
    yield Line("plain", "")
    yield Line("note", f"`dscheck explore {reference} --help` lists the options")


def _format_docstring(text: str) -> Iterator[Line]:
    """Yield each paragraph or list item as one line, which the console wraps to its own width."""
    lines: list[str] = []
    for line in text.split("\n"):
        is_prose = line and not line.startswith((_CODE_INDENT, *_BULLETS))
        follows_text = lines and lines[-1] and not lines[-1].startswith(_CODE_INDENT)
        if is_prose and follows_text:
            lines[-1] += " " + line.strip()
        else:
            lines.append(line)
    for line in lines:
        yield Line("plain", f"  {line}".rstrip(), hanging_indent=4 if line.startswith(_BULLETS) else 2)


def _format_section(title: str, rows: list[tuple[str, str]]) -> Iterator[Line]:
    if rows:
        yield Line("plain", "")
        yield Line("heading", f"  {title}")
        yield from _format_rows("    ", rows)


def _format_rows(margin: str, rows: list[tuple[str, str]]) -> Iterator[Line]:
    return format_table(Table((), [Row(cells) for cells in rows]), margin)


def _describe_method(declared: Declared) -> tuple[str, str]:
    _, *parameters = read_signature(declared.function).parameters
    text = inspect.getdoc(declared.function) or ""
    return f"{declared.name}({', '.join(parameters)})", text.partition("\n\n")[0].replace("\n", " ")


def _describe_count(count: Count) -> tuple[str, str]:
    params = " ".join(f"{name} {value}" for name, value in count.params.items())
    depth_limit = f", up to depth {count.depth}" if count.depth else ""
    return params or "defaults", f"{count.states:,}{depth_limit}"


def _get_doc(model: type[Model]) -> str:
    """Return the class's own docstring. `inspect.getdoc` would fall back to that of `Model`."""
    return inspect.cleandoc(model.__doc__ or "")


def _get_summary(model: type[Model]) -> str:
    return _get_doc(model).partition("\n\n")[0].replace("\n", " ")
