"""The catalogue as Markdown: a page for each model, with a diagram of each mutant's counterexample."""

from __future__ import annotations

import inspect
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from importlib import import_module
from pathlib import Path
from typing import Any, Final

import pictures

from dscheck import Model, models
from dscheck.checker.catalogue import text_of
from dscheck.checker.notation.marks import Declared, declared_in
from dscheck.checker.notation.pinned import Count
from dscheck.cli.loading import load

OVERVIEW_MARKER: Final = "<!-- the catalogue -->"
"""The marker that is replaced with the overview of all models."""

_INCIDENTS: Final = Path(__file__).parents[1] / "catalogue" / "incidents.md"
_SMALL: Final = 40
"""A state graph with more states is not drawn."""
_STEPS: Final = ("action", "receive")
_KINDS: Final = {
    "always": "in every state",
    "every_step": "of every step",
    "refines": "in every step",
    "linearizable": "of all operations",
    "sequentially_consistent": "of all operations",
    "lemma": "in every state (a lemma)",
    "sometimes": "in some state",
    "recoverable": "reachable from every state",
    "eventually": "at some time in every run",
    "leads_to": "the second follows the first",
    "always_eventually": "infinitely often in every run",
    "eventually_always": "from some time on in every run",
    "ends": "in terminal states",
    "bound": "as far as the search goes",
}
"""The scope of each kind of property."""
_SPELLED: Final = {
    "abd_register": "ABD register",
    "cqrs_projection": "CQRS projection",
    "crdt_counter": "CRDT counter",
    "crdt_set": "CRDT set",
    "dns_enactors": "DNS enactors",
    "dns_failover": "DNS failover",
    "dynamo_transactions": "DynamoDB transactions",
    "id_generator": "ID generator",
    "multi_paxos": "Multi-Paxos",
    "multi_region_failover": "Multi-region failover",
    "raft_prevote": "Raft with pre-votes",
    "three_phase_commit": "Three-phase commit",
    "truetime_commit_wait": "TrueTime commit wait",
    "two_phase_commit": "Two-phase commit",
    "url_frontier": "URL frontier",
    "xa_recovery": "XA recovery",
}


def navigation() -> list[dict[str, list[dict[str, str]]]]:
    """Return the MkDocs navigation of the model pages, by topic."""
    return [
        {_words(topic): [{_title(name): f"catalogue/{topic}/{name}.md"} for name in names]}
        for topic, names in _topics()
    ]


def overview() -> str:
    """Return a table of the models of each topic."""
    return "\n\n".join(part for topic, names in _topics() for part in _topic(topic, names))


def pages(show_progress: Callable[[str], None]) -> Mapping[str, str]:
    """Return the content of each generated file by its path. Searching all mutants takes minutes."""
    topics = {name: topic for topic, names in _topics() for name in names}
    files: dict[str, str] = {}
    for number, (name, topic) in enumerate(topics.items(), start=1):
        show_progress(f"Searching the mutants of {name} (model {number} of {len(topics)})")
        files.update(_files(f"catalogue/{topic}", name))
    return files


def list_inputs() -> list[Path]:
    """Return the files that decide `pages`: dscheck with its engine, this generator, and the incidents."""
    package = Path(models.__file__).parents[1]
    files = [*package.rglob("*"), *Path(__file__).parent.glob("*.py"), _INCIDENTS]
    return [file for file in files if file.is_file() and "__pycache__" not in file.parts]


def _topics() -> list[tuple[str, list[str]]]:
    return [(topic, names) for topic, names in models.topics().items() if names]


def _topic(topic: str, names: list[str]) -> Iterator[str]:
    about = inspect.cleandoc(import_module(f"dscheck.models.{topic}").__doc__ or "")
    yield f"### {_words(topic)}"
    yield _plain(about)
    found = {name: load(name) for name in names}
    rows = (
        [
            f"[{_title(name)}]({topic}/{name}.md)",
            _plain(_doc(model).partition("\n\n")[0]),
            str(len(model.mutants)),
        ]
        for name, model in found.items()
    )
    yield _table(("model", "what must hold", "mutants"), rows)


def _files(folder: str, name: str) -> Iterator[tuple[str, str]]:
    """Yield the page of a model, and its diagrams."""
    model = load(name)
    drawn = {mutant: pictures.counterexample(mutant) for mutant in model.mutants}
    graph = _smallest(model)
    yield f"{folder}/{name}.md", "\n\n".join(_page(name, model, drawn, graph))
    for mutant, picture in drawn.items():
        yield f"{folder}/{name}/{mutant.__name__}.html", picture.page
    if graph is not None:
        yield f"{folder}/{name}/graph.svg", pictures.graph(model(**graph.params))


def _page(
    name: str, model: type[Model], drawn: Mapping[type[Model], pictures.Counterexample], graph: Count | None
) -> Iterator[str]:
    module = import_module(model.__module__)
    yield f"# {_title(name)}"
    yield from _paragraphs(inspect.cleandoc(module.__doc__ or ""))
    about = "\n\n".join(_paragraphs(_doc(model)))
    yield f'!!! abstract "{model.__name__}"\n\n{_indented(about)}'
    commands = (f"explore {name}{_depth(model.pinned[-1])}", f"models {name}", f"new mine.py --from {name}")
    yield "\n".join(("```console", *(f"$ dscheck {command}" for command in commands), "```"))
    yield from _incidents(name)
    yield from _parameters(model)
    yield from _declared(model)
    yield from _sizes(name, model, graph)
    yield from _mutants(name, drawn)
    place = model.__module__.replace("dscheck.", "", 1).replace(".", "/")
    source = _indented(f"```python\n{text_of(name)}```")
    yield f'## Source\n\n??? quote "{place}.py"\n\n{source}'


def _incidents(name: str) -> Iterator[str]:
    """Yield the incidents whose commands name the model."""
    incidents = _INCIDENTS.read_text("utf-8")
    lines = [line for line in incidents.splitlines() if f"`dscheck explore {name} " in line]
    if rows := [line.strip("| ").split(" | ") for line in lines]:
        yield "## Incidents"
        yield from (f"{where}: {what}" for where, what, _ in rows)


def _parameters(model: type[Model]) -> Iterator[str]:
    rows = (
        [f"`{_option(name)}`", f"`{param.default}`", _plain(param.help)]
        for name, param in model.parameters().items()
    )
    if table := _table(("option", "default", ""), rows):
        yield f"## Parameters\n\n{table}"


def _declared(model: type[Model]) -> Iterator[str]:
    found = declared_in(model)
    steps = ([_signature(each), _text(each)] for each in found if each.kind in _STEPS)
    yield f"## Actions\n\n{_table(('step', ''), steps)}"
    held = ([_signature(each), _KINDS[each.kind], _text(each)] for each in found if each.kind in _KINDS)
    yield f"## Properties\n\n{_table(('property', '', ''), held)}"


def _sizes(name: str, model: type[Model], graph: Count | None) -> Iterator[str]:
    yield "## State counts"
    yield "The tests pin these numbers."
    rows = (
        [
            f"`dscheck explore {name}{_options(count.params)}{_depth(count)}`",
            f"{count.states:,}",
            "" if count.transitions is None else f"{count.transitions:,}",
        ]
        for count in model.pinned
    )
    yield _table(("", "states", "transitions"), rows, right=2)
    if graph is not None:
        yield (
            f"The {graph.states} states of the smallest one. Point at a state or a step to see what it is. "
            "Initial states are thick, and terminal states dashed."
        )
        yield (
            f'<div class="graph"><object type="image/svg+xml" data="{name}/graph.svg">'
            f'<img src="{name}/graph.svg" alt="the state graph"></object></div>'
        )


def _mutants(name: str, drawn: Mapping[type[Model], pictures.Counterexample]) -> Iterator[str]:
    yield "## Mutants"
    yield (
        "Deliberately wrong variants, each with a shortest counterexample. In the diagrams time runs "
        "downwards; what the violation does not depend on is pale."
    )
    for at, (mutant, picture) in enumerate(drawn.items()):
        yield f"### {mutant.__name__}"
        yield from _paragraphs(_doc(mutant))
        command = f"dscheck explore {name} --mutant {mutant.__name__}"
        yield f"```console\n$ {command}\n{picture.sentence}\n```"
        code = _indented(f"```python\n{inspect.getsource(mutant).strip()}\n```")
        yield f'??? note "The change"\n\n{code}'
        figure = (
            f'<div class="drawing" markdown="0">{picture.drawing}</div>\n\n'
            f"[Step through it]({name}/{mutant.__name__}.html){{ .stepping }}"
        )
        yield figure if at == 0 else f'??? example "The counterexample"\n\n{_indented(figure)}'


def _smallest(model: type[Model]) -> Count | None:
    """Return the pinned size whose state graph is small enough to draw, if any."""
    small = [count for count in model.pinned if count.depth is None and count.states <= _SMALL]
    return min(small, key=lambda count: count.states, default=None)


# -- words


def _signature(declared: Declared) -> str:
    _, *parameters = inspect.signature(declared.function).parameters.values()
    return f"`{declared.name}({', '.join(f'{each.name}: {each.annotation}' for each in parameters)})`"


def _text(declared: Declared) -> str:
    return _plain(inspect.getdoc(declared.function) or "")


def _doc(model: type[Model]) -> str:
    """Return the class's own docstring; `inspect.getdoc` would fall back to its base's."""
    return inspect.cleandoc(model.__doc__ or "")


def _paragraphs(text: str) -> Iterator[str]:
    """Yield the paragraphs of a docstring as Markdown."""
    yield from (_plain(paragraph) for paragraph in text.split("\n\n"))


def _plain(text: str) -> str:
    """Join a paragraph into one line, and escape Markdown outside backticks."""
    parts = re.split(r"(``?[^`]+``?)", " ".join(text.split()))
    return "".join(
        part if at % 2 else re.sub(r"([\\*_\[\]<>|#])", r"\\\1", part) for at, part in enumerate(parts)
    )


def _table(head: tuple[str, ...], rows: Iterable[list[str]], right: int = 0) -> str:
    """Format a table without its empty columns; the last `right` columns are right-aligned."""
    lines = list(rows)
    if not lines:
        return ""
    kept = [at for at in range(len(head)) if any(line[at] for line in lines)]
    rules = ["--:" if at >= len(head) - right else "---" for at in range(len(head))]
    return "\n".join(f"| {' | '.join(line[at] for at in kept)} |" for line in [list(head), rules, *lines])


def _depth(count: Count) -> str:
    return "" if count.depth is None else f" --depth {count.depth}"


def _options(params: Mapping[str, Any]) -> str:
    """Format parameters as options, each after a space."""
    return "".join(f" {_typed(name, value)}" for name, value in params.items())


def _typed(name: str, value: object) -> str:
    if isinstance(value, bool):
        return _option(name if value else f"no-{name}")
    return f"{_option(name)} {value}"


def _option(name: str) -> str:
    return f"--{name.replace('_', '-')}"


def _title(name: str) -> str:
    """Turn `lease_lock` into `Lease lock`."""
    return _SPELLED.get(name, _words(name))


def _words(name: str) -> str:
    return name.replace("_", " ").capitalize()


def _indented(text: str) -> str:
    return re.sub(r"^(?=.)", "    ", text, flags=re.MULTILINE)
