"""SVG timeline: operations as bars, one lane per process. Events are in order, but not to scale.

    ann   [ write 1 ]
    bob                 [ read returned nil ]

It shows the witness and some operations around it, a band for each injected fault, and a gap where operations
are omitted. For linearizability, it also numbers the longest valid order.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np

from dscheck.common.formatting import plural, shorten
from dscheck.common.html.svg import element, text, text_width
from dscheck.consistency.level_result import Witness
from dscheck.consistency.operation_formatting import format_process
from dscheck.consistency.reports.witness_formatting import WitnessFormatter
from dscheck.histories.history import FAIL, NEVER, History, Operation

_ROW_HEIGHT_PX: Final = 30
_BAR_HEIGHT_PX: Final = 22
_GAP_PX: Final = 12
_TOP_MARGIN_PX: Final = 26
_LABEL_CHARS: Final = 44
"""A label may be longer if the explanation mentions many of its values."""
_MAX_NEIGHBOURS: Final = 16
_MAX_ORDERED: Final = 20
"""How many operations at the end of the longest valid order are shown."""
_NAME_CHARS: Final = 24
_MAX_WITNESS_PX: Final = 950
"""The width that a page shows without scrolling."""
MAX_SHOWN_OPERATIONS: Final = 60


def select_rows(history: History, witness: Witness, max_rows: int = MAX_SHOWN_OPERATIONS) -> tuple[int, ...]:
    witness_rows = witness.operations
    if len(witness_rows) > max_rows:  # keep both ends
        witness_rows = (*witness_rows[: max_rows // 2], *witness_rows[-max_rows // 2 :])
    # In order of importance.
    rows = dict.fromkeys(
        [*witness.stuck[: max_rows // 2], *witness_rows, *reversed(witness.order[-_MAX_ORDERED:])]
    )
    rows = dict.fromkeys(list(rows)[:max_rows])
    if rows and len(rows) < max_rows and history.micro is None:
        rows.update(dict.fromkeys(_find_neighbours(history, list(rows), max_rows - len(rows))))
    return tuple(sorted(rows))


def _find_neighbours(history: History, rows: list[int], max_rows: int) -> list[int]:
    same_key = np.isin(history.key, np.unique(history.key[rows])) & (history.outcome != FAIL)
    same_key[rows] = False
    candidates = np.flatnonzero(same_key)
    invoked, completed = history.invoked[candidates], history.returned[candidates]
    distance = np.full(len(candidates), NEVER, np.int64)
    for row in rows:
        begin, end = int(history.invoked[row]), int(history.returned[row])
        end = begin if end == NEVER else end
        # Treat an indeterminate operation as ending at its invocation, or old timeouts would fill the
        # diagram.
        ends = np.where(completed == NEVER, invoked, completed)
        distance = np.minimum(distance, np.maximum(np.maximum(begin - ends, invoked - end), 0))
    nearest = np.argsort(distance, kind="stable")[: min(max_rows, _MAX_NEIGHBOURS)]
    return [int(row) for row in candidates[nearest]]


@dataclass(slots=True)
class _Bar:
    operation: Operation
    label: str
    left: float = 0.0
    right: float = 0.0
    track: int = 0
    """The index of its horizontal line, from the top."""


def render(history: History, witness: Witness, rows: Sequence[int]) -> str:
    formatter = WitnessFormatter(history, witness)
    bars = [_Bar(history.operation(row), formatter.format_call(row, _LABEL_CHARS)) for row in rows]
    names = list(dict.fromkeys(format_process(bar.operation.process) for bar in bars))
    margin = max((text_width(shorten(name, _NAME_CHARS)) for name in names), default=0) + 24
    right, gaps = _lay_out_bars(bars, margin, _count_omitted(history, rows))
    while spare := _find_spare_bar(bars, witness):
        bars.remove(spare)
        omitted = _count_omitted(history, [bar.operation.row for bar in bars])
        right, gaps = _lay_out_bars(bars, margin, omitted)
    names = list(dict.fromkeys(format_process(bar.operation.process) for bar in bars))
    tracks = _assign_tracks(bars, names)
    height = _TOP_MARGIN_PX + _ROW_HEIGHT_PX * len(tracks) + 12
    parts = []
    for x, label in gaps:
        background = element("rect", x=x, y=0, width=text_width(label) + 12, height=height)
        parts.append(element("g", background, text(label, x=x + 6, y=height - 5), class_="gap"))
    parts.append(_render_fault_bands(history, bars, right, height))
    middles = [_TOP_MARGIN_PX + _ROW_HEIGHT_PX * track + _BAR_HEIGHT_PX / 2 for track in range(len(tracks))]
    parts += [element("line", x1=margin, x2=right, y1=y, y2=y, class_="lane") for y in middles]
    numbers = {row: number for number, row in enumerate(witness.order, 1)}
    states_after = dict(zip(witness.order, witness.along, strict=False))
    for bar in bars:
        parts.append(_render_bar(formatter, bar, right, numbers, states_after))
    labels = [
        text(shorten(name, _NAME_CHARS), x=8, y=y + 4, class_="who")
        for name, y in zip(tracks, middles, strict=True)
    ]
    # Drawn over the bars. page.js pins the labels to the left edge during scrolling.
    parts.append(
        element("g", element("rect", x=-12, y=0, width=margin + 6, height=height), *labels, class_="names")
    )
    return element(
        "svg",
        *parts,
        class_="lanes",
        width=right + 20,
        height=height,
        viewBox=f"0 0 {right + 20:.0f} {height}",
        role="img",
        aria_label="operations over time",
    )


def _find_spare_bar(bars: list[_Bar], witness: Witness) -> _Bar | None:
    """If the witness is too wide for a page, return the middle one of the other bars that begin within it."""
    needed = {*witness.operations, *witness.stuck}
    shown = [bar for bar in bars if bar.operation.row in needed]
    left = min((bar.left for bar in shown), default=0)
    right = max((bar.left + text_width(bar.label) for bar in shown), default=0)
    needed.update(witness.order)
    last = max((bar.left for bar in shown), default=0)
    spare = [bar for bar in bars if left < bar.left < last and bar.operation.row not in needed]
    return spare[len(spare) // 2] if spare and right - left > _MAX_WITNESS_PX else None


def _count_omitted(history: History, rows: Sequence[int]) -> dict[int, int]:
    """Count the omitted operations on the same keys that began between each row and the previous one."""
    is_omitted = history.outcome != FAIL
    if history.micro is None:
        is_omitted &= np.isin(history.key, np.unique(history.key[list(rows)]))
    is_omitted[list(rows)] = False
    others = np.sort(history.invoked[is_omitted])
    ordered = sorted(rows, key=lambda row: int(history.invoked[row]))
    # For each shown row, the number of omitted operations that began before it.
    indices = np.searchsorted(others, history.invoked[ordered])
    return {row: int(count) for row, count in zip(ordered[1:], np.diff(indices), strict=True) if count}


def _lay_out_bars(
    bars: list[_Bar], margin: float, omitted: Mapping[int, int]
) -> tuple[float, list[tuple[float, str]]]:
    """Set the x coordinates of the bars, in event order and wide enough for their labels.

    Returns the right edge, and the x coordinate and the label of each gap for omitted operations.
    """
    events = [(bar.operation.invoked, bar, True) for bar in bars]
    events += [(bar.operation.returned, bar, False) for bar in bars if bar.operation.returned is not None]
    gaps: list[tuple[float, str]] = []
    x = margin
    for _, bar, is_invocation in sorted(events, key=lambda event: event[0]):
        x += _GAP_PX
        if is_invocation:
            if count := omitted.get(bar.operation.row):
                label = f"… {plural(count, 'operation')} …"
                gaps.append((x, label))
                x += text_width(label) + 12 + _GAP_PX
            bar.left = x
        else:
            x = max(x, bar.left + text_width(bar.label) + 30)
            bar.right = x
    pending = [bar for bar in bars if bar.operation.returned is None]
    right = max([x, *(bar.left + text_width(bar.label) + 30 for bar in pending)]) + _GAP_PX
    for bar in pending:
        bar.right = right
    return right, gaps


def _assign_tracks(bars: list[_Bar], names: list[str]) -> list[str]:
    """Give each process a track, or several if its bars overlap; return the label of each track."""
    tracks: list[str] = []
    for name in names:
        ends: list[float] = []
        for bar in sorted(
            (bar for bar in bars if format_process(bar.operation.process) == name), key=lambda bar: bar.left
        ):
            free = next((index for index, end in enumerate(ends) if end < bar.left), len(ends))
            if free == len(ends):
                ends.append(bar.right)
            else:
                ends[free] = bar.right
            bar.track = len(tracks) + free
        tracks += [name, *[""] * (len(ends) - 1)]
    return tracks


def _render_bar(
    formatter: WitnessFormatter,
    bar: _Bar,
    right: float,
    numbers: dict[int, int],
    states_after: dict[int, str],
) -> str:
    """Render one operation.

    Args:
        right: the right edge of the diagram, to which an operation without a completion extends.
        numbers: by row, the place of an operation in the longest valid order.
        states_after: by row, the state of the object after it in that order.
    """
    witness, row, top = formatter.witness, bar.operation.row, _TOP_MARGIN_PX + _ROW_HEIGHT_PX * bar.track
    # These are CSS classes. The class `stuck` marks the impossible operation, and not all of `witness.stuck`.
    role = "other"
    if row in witness.impossible:
        role = "stuck"
    elif row in witness.operations:
        role = "proof"
    classes = f"bar {role} {bar.operation.outcome}"
    tooltip = [formatter.format_line(row).strip(), _format_timing(formatter.history, row)]
    if row in states_after:
        tooltip.append(f"state after it: {states_after[row]}")
    elif row in witness.stuck and witness.states:
        tooltip.append(f"possible states before it: {', '.join(witness.states)}")
    parts = [
        element("rect", x=bar.left, y=top, width=bar.right - bar.left, height=_BAR_HEIGHT_PX, rx=5),
        text(bar.label, x=bar.left + (24 if row in numbers else 8), y=top + 15),
    ]
    if row in numbers:
        parts.append(element("circle", cx=bar.left + 12, cy=top + _BAR_HEIGHT_PX / 2, r=8.5, class_="number"))
        parts.append(text(str(numbers[row] % 1000), x=bar.left + 12, y=top + 15, class_="number"))
    if bar.operation.returned is None:
        parts.append(text("?", x=right + 4, y=top + 16, class_="open"))
    return element(
        "g", *parts, class_=classes, data_tip="\n".join(filter(None, tooltip)), tabindex=0, data_row=row
    )


def _format_timing(history: History, row: int) -> str:
    if history.invoke_time is None or history.return_time is None:
        return ""
    begin = int(history.invoke_time[row])
    end = int(history.return_time[row])
    duration = "never completed" if end == NEVER else f"took {(end - begin) / 1e6:.3f} ms"
    return f"at {begin / 1e9:.6f} s, {duration}"


def _render_fault_bands(history: History, bars: list[_Bar], right: float, height: float) -> str:
    moments = sorted(
        [(bar.operation.invoked, bar.left) for bar in bars]
        + [(bar.operation.returned, bar.right) for bar in bars if bar.operation.returned is not None]
    )
    if not moments:
        return ""
    first_position, first_x = moments[0]
    last_position, _ = moments[-1]
    bands = []
    for event in history.events:
        if event.end < first_position or event.begin > last_position:
            continue
        # The axis is not to scale, so a band extends from the first to the last drawn event within the fault.
        left = next((x for position, x in moments if position >= event.begin), first_x)
        last = next((x for position, x in reversed(moments) if position <= event.end), right)
        bands.append((left, max(last - left, 4.0), event))
    parts, labels_end = [], 0.0
    for left, width, event in sorted(bands, key=lambda band: band[0]):
        # A label may be wider than its band. One that would cover another is left to the tooltip.
        name = shorten(event.name, _NAME_CHARS)
        x, label = min(left + 4, right + 16 - text_width(name)), ""
        if x >= labels_end:
            label, labels_end = text(name, x=x, y=14), x + text_width(name) + 6
        band = element("rect", x=left, y=0, width=width, height=height)
        parts.append(
            element("g", band, label, class_="band", data_tip=f"{event.name}\n{event.detail}".strip())
        )
    return "".join(parts)
