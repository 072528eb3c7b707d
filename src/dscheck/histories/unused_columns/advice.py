"""Advise the user how to use a column that may matter, or to declare it harmless.

use `--columns result=got`; if it does not matter, use `--ignore got`
"""

from collections.abc import Mapping, Sequence
from itertools import pairwise

from dscheck.common.option_names import format_option
from dscheck.histories.history import History
from dscheck.histories.remedies import ColumnAndStatusRemedy, ColumnRemedy
from dscheck.histories.unused_columns.correlations import Correlation
from dscheck.histories.unused_columns.sample import MAX_EPOCH_RATIO, MIN_EPOCH


def advise_mapping(header: str, correlation: Correlation) -> str:
    return ColumnRemedy(
        f"read it by name in the mapping or, if it does not matter, add it to @mapping(ignore=[{header!r}])"
    )


def advise_table(history: History, interval: Sequence[str], header: str, correlation: Correlation) -> str:
    """Return how to use the column, and how to declare it harmless. `interval` is from `choose_interval`."""
    ignored, kind = ",".join(interval) if header in interval else header, ColumnRemedy
    if correlation.role == "invoked" and interval:
        use = f"use {format_option('columns', f'invoked={interval[0]},returned={interval[1]}')}"
    elif correlation.role == "invoked":
        both = "name it for both invoked and returned"
        if isinstance(correlation.example, str):  # a date, whereas a number may be a duration
            both = f"use {format_option('columns', f'invoked={header},returned={header}')}"
        use = (
            f"give {format_option('columns')} the columns of two of the roles invoked, returned and "
            f"duration; if each call took effect at that one time, {both}"
        )
    elif correlation.statuses:
        meanings = format_option("outcomes", correlation.statuses)
        use = f"use {format_option('columns', f'outcome={header}')} {meanings}"
        kind = ColumnAndStatusRemedy
    elif correlation.role in ("result", "time", "call") or (
        correlation.role == "key" and not history.has_keys and history.micro is None
    ):
        use = f"use {format_option('columns', f'{correlation.role}={header}')}"
    else:
        use = "read it in a mapping (`dscheck verify --draft-mapping FILE` writes a draft)"
    return kind(f"{use}; if it does not matter, use {format_option('ignore', ignored)}")


def choose_interval(by_header: Mapping[str, Sequence[Correlation]]) -> tuple[str, ...]:
    """Return the headers of the two columns of times to suggest as the start and the end; () if none fit.

    A column of times has a correlation with the role "invoked", whose `example` is its first cell: a string
    for a date, and otherwise a number. The two earliest dates are chosen, or else the two numbers with the
    least relative difference. Of 3, 1700000000 and 1700000002, these are the last two.
    """
    examples = {
        header: correlation.example
        for header, correlations in by_header.items()
        for correlation in correlations
        if correlation.role == "invoked"
    }
    dates = sorted((cell, header) for header, cell in examples.items() if isinstance(cell, str))
    if len(dates) > 1:
        return tuple(header for _, header in dates[:2])
    numbers = sorted((cell, header) for header, cell in examples.items() if not isinstance(cell, str))
    pairs = [
        ((end - start) / (abs(end) or 1), (start_header, end_header))
        for (start, start_header), (end, end_header) in pairwise(numbers)
        # A number from `MIN_EPOCH` on may be a Unix time. Its start must then be nearly as large, so that a
        # latency is not taken for the start.
        if end < MIN_EPOCH or end < MAX_EPOCH_RATIO * start
    ]
    if not pairs:
        return ()
    _relative_gap, headers = min(pairs)
    return headers
