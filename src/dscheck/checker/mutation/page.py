"""The figures on the page of a mutation report: the mutants that were not caught, and the source.

The first figure lists the mutants that were not caught. The second shows each file, with the mutants of each
line below it.
"""

from collections.abc import Iterator, Mapping, Sequence
from html import escape
from pathlib import Path
from typing import TYPE_CHECKING, Final

from dscheck.checker.mutation.outcome import OPEN, Mutant
from dscheck.checker.mutation.terminal import describe_runs, explain
from dscheck.checker.traces.terminal import format_trace
from dscheck.common.text import escape_unprintable

if TYPE_CHECKING:
    from dscheck.checker.traces.trace import Trace

_SEVERITY: Final = ("survived", "undecided", "accepted", "unchanged", "loops", "raises", "caught")
"""A line takes the colour of the first of these among its mutants."""


def render_index(mutants: Sequence[Mutant], files: Sequence[str]) -> str:
    """Return a table of `mutants`, which the caller has selected as not caught.

    Each row links to its line in `render_sources`, by the anchor `f<index of the file>-<line>`. So `files`
    must be in the order of that function's `sources`.
    """
    if not mutants:
        return ""
    rows = []
    for mutant in mutants:
        file, line = mutant.mutation.file, mutant.mutation.line
        link = f'<a href="#f{files.index(file)}-{line}">{escape(Path(file).name)}:{line}</a>'
        change, explanation = _mark_code(mutant.mutation.description), _mark_code(explain(mutant))
        place = f"{link} in {escape(mutant.mutation.scope)}"
        rows.append(f"<tr><td>{place}<td>{change}<td>{explanation}{_render_runs(mutant)}</tr>")
    return f'<section><h2>Not caught</h2><div class="wide"><table>{"".join(rows)}</table></div></section>'


def render_sources(sources: Mapping[str, str], mutants: Sequence[Mutant]) -> str:
    parts: list[str] = []
    for number, (file, text) in enumerate(sources.items()):
        if in_file := [mutant for mutant in mutants if mutant.mutation.file == file]:
            parts += _render_file(number, file, text, in_file)
    return "\n".join(parts)


def _mark_code(text: str) -> str:
    parts = escape(text).split("`")
    if len(parts) % 2 == 0:  # a backtick has no partner
        return escape(text)
    return "".join(f"<code>{part}</code>" if index % 2 else part for index, part in enumerate(parts))


def _status(mutant: Mutant) -> str:
    return "accepted" if mutant.is_accepted else mutant.status


def _render_runs(mutant: Mutant) -> str:
    rows = (
        (title, escape(escape_unprintable(" ".join(phrases)))) for title, phrases in describe_runs(mutant)
    )
    items = "".join(f"<dt>{title.removesuffix(':')}<dd>{text}" for title, text in rows)
    return f'<dl class="runs">{items}</dl>' if items else ""


def _render_trace(title: str, trace: Trace | None, ending: str) -> str:
    if trace is None:
        return ""
    lines = [*(line.text for line in format_trace(trace)), "", escape_unprintable(ending)]
    text = escape("\n".join(lines).rstrip())
    return f"<details><summary>{title}</summary><pre>{text}</pre></details>"


def _render_file(number: int, file: str, text: str, mutants: Sequence[Mutant]) -> Iterator[str]:
    yield f'<section class="source"><h2>{escape(Path(file).name)}</h2>'
    yield '<p class="key">Click a coloured line to show or hide its mutants.</p>'
    for line, content in enumerate(text.removesuffix("\n").split("\n"), 1):
        here = [mutant for mutant in mutants if mutant.mutation.line == line]
        here.sort(key=lambda mutant: _SEVERITY.index(_status(mutant)))
        cells = f'<span class="number">{line}</span><code>{escape(content.expandtabs())}</code>'
        if not here:
            yield f'<div class="line">{cells}</div>'
            continue
        status = _status(here[0])
        count = sum(_status(mutant) == status for mutant in here)
        yield f'<details id="f{number}-{line}" class="{status}"{" open" if status in OPEN else ""}>'
        tally = f'<span class="count">{count} of {len(here)} {status}</span>'
        yield f'<summary class="line">{cells}{tally}</summary>'
        yield f"<ul>{''.join(map(_render_mutant, here))}</ul></details>"
    yield "</section>"


def _render_mutant(mutant: Mutant) -> str:
    explanation = mutant.mutation.reason if mutant.is_accepted else mutant.explanation
    run = _render_trace("a shortest new run", mutant.trace, mutant.contrast)
    if mutant.lost_state:
        ending = f"the mutant has no state in which {', '.join(mutant.lost_state)}"
        run += _render_trace("a shortest run to a lost state", mutant.lost_trace, ending)
    else:
        run += _render_trace("a shortest lost run", mutant.lost_trace, "")
    return (
        f'<li class="{_status(mutant)}"><b>{_status(mutant)}</b> {_mark_code(mutant.mutation.description)}'
        f'<div class="note">{_mark_code(explanation)}</div>{run}</li>'
    )
