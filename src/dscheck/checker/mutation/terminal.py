"""Text for one mutant: its source location, its status, and the runs that it gains or loses.

The HTML page uses the same phrases.
"""

from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final

from dscheck.checker.traces.terminal import format_trace
from dscheck.checker.traces.trace import format_shown
from dscheck.common.text import Line, escape_unprintable, wrap_words

if TYPE_CHECKING:
    from dscheck.checker.mutation.outcome import Mutant
    from dscheck.checker.traces.trace import Trace

_WIDTH: Final = 80
_INDENT: Final = " " * 4


def explain(mutant: Mutant) -> str:
    """Return a mutant's explanation, preceded by its status unless the explanation makes that clear."""
    if mutant.is_accepted:
        return f"accepted: {mutant.mutation.reason}"
    prefix = {"survived": "", "unchanged": "changes nothing: ", "raises": "", "loops": ""}
    return prefix.get(mutant.status, f"{mutant.status}: ") + mutant.explanation


def describe_runs(mutant: Mutant) -> Iterator[tuple[str, list[str]]]:
    if mutant.trace is not None:
        yield "new run:", _list_steps(mutant.trace)
    if mutant.contrast:
        yield "", [mutant.contrast]
    if mutant.lost_state:
        yield "lost state:", _punctuate(mutant.lost_state, ",")
    if mutant.lost_trace is not None:
        yield "reached by:" if mutant.lost_state else "lost run:", _list_steps(mutant.lost_trace)


def _list_steps(trace: Trace) -> list[str]:
    """Return the start of a run, if there is anything to say about it, and the steps with their choices.

    The start has the initial messages, and the `free` variables: those that differ between initial states.
    """
    chosen = [f"{name} = {format_shown(value, '; ')}" for name, value in trace.shown_setup.items()]
    chosen += [f"{message} in flight" for message in trace.in_flight]
    start = [f"start with {', '.join(chosen)}"] if chosen else []
    steps = (
        f"{step.label} choosing {', '.join(step.chosen)}" if step.chosen else step.label
        for step in trace.steps
    )
    return _punctuate([*start, *steps], ";")


def _punctuate(phrases: Sequence[str], mark: str) -> list[str]:
    return [*(phrase + mark for phrase in phrases[:-1]), *phrases[-1:]]


def format_mutant(mutant: Mutant, verbose: bool) -> Iterator[Line]:
    # Only a survivor without an accepted reason stands out, since it shows what the properties miss.
    role = "plain" if mutant.status == "survived" and not mutant.is_accepted else "note"
    place = f"{Path(mutant.mutation.file).name}:{mutant.mutation.line} in {mutant.mutation.scope}"
    yield from _format_row(role, "  ", [place])
    yield from _format_row(role, _INDENT, [mutant.mutation.description])
    yield from _format_row(role, _INDENT, [explain(mutant)])
    traces = {"new run:": mutant.trace, "reached by:": mutant.lost_trace, "lost run:": mutant.lost_trace}
    for title, phrases in describe_runs(mutant):
        if verbose and (trace := traces.get(title)) is not None:
            yield Line("note", f"{_INDENT}{title}")
            for line in format_trace(trace):
                text = line.text.lstrip()
                yield from _format_row(line.role, _INDENT + line.text.removesuffix(text), [text])
        else:
            yield from _format_row("note", f"{_INDENT}{title:<12}", phrases)


def _format_row(role: str, start: str, phrases: Iterable[str]) -> Iterator[Line]:
    """Yield the phrases after `start`, with a hanging indent. Lines break between phrases where possible."""
    width, lines = max(_WIDTH - len(start), _WIDTH // 2), list[str]()
    for phrase in map(escape_unprintable, phrases):
        if lines and len(lines[-1]) + 1 + len(phrase) <= width:
            lines[-1] += f" {phrase}"
        else:
            lines += wrap_words(phrase, width)
    for number, text in enumerate(lines):
        yield Line(role, (" " * len(start) if number else start) + text)
