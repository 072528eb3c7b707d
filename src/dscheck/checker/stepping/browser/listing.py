"""The source code of a model's processes, with a mark at the next statement of each instance.

      22  self.turn = other
      23  yield
t1    24  me.wants = True

It has the method of every process, and the helpers in which an instance is paused.
"""

import ast
import linecache
from collections import Counter
from pathlib import Path
from textwrap import dedent
from typing import TYPE_CHECKING, Any

from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.source import read_model_file
from dscheck.checker.notation.values import format_value
from dscheck.checker.traces.finding import Location, locate
from dscheck.common.syntax import first_line

if TYPE_CHECKING:
    from dscheck.checker.stepping.positions import Position


def list_process_code(position: Position) -> list[dict[str, Any]]:
    """Return a listing of each function; none if the model has no processes."""
    layout, state = position.system.model.layout, position.system.view(position.state)
    marks: dict[Location, list[str]] = {}
    moved: set[Location] = set()
    changed = {change.variable for change in position.step.changes} if position.step else set()
    callers = [locate(process.function) for process in layout.processes]
    sharing = Counter(place.arguments for place in layout.processes.places)
    for place in layout.processes.places:
        paused = unpack(state.value(place))
        callers += [locate(call.function) for stack in paused.list_stacks() for call in stack.shown_calls]
        for line in paused.list_lines():
            is_clear = place.arguments and sharing[place.arguments] == 1
            name = ", ".join(map(format_value, place.arguments)) if is_clear else str(place)
            marks.setdefault(Location(*line), []).append(name)
            if str(place) in changed:
                moved.add(Location(*line))
    listings = []
    for file, first, last in sorted(set(filter(None, map(_find_function, (*callers, *marks))))):
        texts = dedent("".join(linecache.getlines(file)[first - 1 : last])).split("\n")
        lines = [
            {
                "number": number,
                "text": text.expandtabs(4),
                "marks": marks.get(Location(file, number), []),
                "hasMoved": (file, number) in moved,
            }
            for number, text in zip(range(first, last + 1), texts, strict=False)
        ]
        listings.append({"file": Path(file).name, "lines": lines})
    return listings


def _find_function(location: Location) -> tuple[str, int, int] | None:
    """Return the file, the first and the last line of the innermost function around a line."""
    source = read_model_file(location.file)
    if not source:
        return None
    for node in reversed(source.definitions):
        if not isinstance(node, ast.ClassDef) and first_line(node) <= location.line <= (node.end_lineno or 0):
            return location.file, first_line(node), node.end_lineno or 0
    return None
