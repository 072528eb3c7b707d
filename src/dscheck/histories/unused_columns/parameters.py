"""Detect unused columns that may be a further argument of some functions.

A condition, an amount or a time to live changes what a call does, so the check must not ignore it. Such a
column usually shows itself by being set for some functions only.
"""

import math
import re
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Final

from dscheck.histories.alternatives import forget_outcomes
from dscheck.histories.unused_columns.correlations import Correlation, format_functions, set_amounts
from dscheck.histories.unused_columns.headers import Topic
from dscheck.histories.unused_columns.redundancy import extract_template
from dscheck.histories.unused_columns.sample import (
    Row,
    Sample,
    collect_cells,
    group_by_case,
    group_rows,
    is_default,
)
from dscheck.histories.unused_columns.versions import is_revision
from dscheck.histories.values import NIL
from dscheck.specifications.functions import ArgumentKind

_QUERY_PARAMETER: Final = re.compile(r"[?&]([a-z][\w-]*)(?:=([^&\s]*))?")
_ENOUGH_ROWS: Final = 5
"""So many rows are evidence of a pattern."""
MAX_OPTIONS: Final = 5
"""A column with more distinct cells is not taken for an option."""
_UNLIKELY: Final = 0.2
"""Fewer than `_ENOUGH_ROWS` rows make a pattern too, if the chance of a coincidence is below this."""
_VARIED: Final = 3
"""With fewer distinct numbers, a count of retries could fit as the amount by coincidence."""


def find_amount(sample: Sample, topic: Topic) -> Iterator[Correlation]:
    """Find numbers beside increments that have no argument, and would each count as 1.

        op    value  step
        inc          5
        read  5

    The read seems to be wrong, but it is right if `step` is the amount.
    """
    # An amount of 1 would change nothing.
    rows = [row for row in sample.filled if _lacks_amount(row) and row.cell != "1"]
    # Reads have no amount. If they set a descriptive column too, it may be a count of retries.
    may_count_retries = topic.is_descriptive and not all(is_default(row.cell) for row in sample.reads)
    if sample.numbers and len(collect_cells(rows)) >= (_VARIED if may_count_retries else 1):
        history = sample.history
        without_amount = history.calls(*{row.call.function for row in rows}) & (history.argument == NIL)
        yield Correlation(
            phrase=f"has numbers for {format_functions(rows)}, which has no argument",
            may_hide=False,
            explained_by=partial(set_amounts, without_amount, sample.column, sample.codes),
        )


def find_parameter(sample: Sample, topic: Topic) -> Iterator[Correlation]:
    """Find a column that only writes set, or only reads. Elsewhere it is empty or has a default.

        op   key  value  keep
        put  x    1      30
        get  x           0

    The write seems to be lost, but `keep` may be a time to live.
    """
    rows = [row for row in sample.filled if not is_default(row.cell)]
    # A read that seems to have found nothing may have failed, and have its cell for that reason. So it does
    # not contradict the pattern that only writes set the column.
    if any(not row.call.is_read for row in rows):
        rows = [row for row in rows if not (row.call.is_read and row.call.is_negative)]
    if topic.is_descriptive or all(row.call.is_negative for row in rows):
        return
    functions = {row.call.function for row in rows}
    is_selective = _is_selective(sample, rows, functions)
    # If the header suggests a parameter, it is enough that some write sets the column, unless it is a flag.
    is_set_on_writes = any(not row.call.is_read for row in rows)
    if not is_selective and not (topic is Topic.PARAMETER and is_set_on_writes and not sample.is_boolean):
        return
    # If the other functions leave the column empty, the logger writes nothing for "not set". A cell of 0 is
    # then a real value, as in "0 rows changed", and only the empty cells are unset.
    is_empty_elsewhere = all(row.call.function in functions for row in sample.filled)
    unset = {""} if is_empty_elsewhere else set(filter(is_default, collect_cells(sample.rows)))
    # a version does not change what a write does, so it cannot explain a violation
    only_constrains = is_revision(sample, topic) and not any(map(_lacks_amount, rows))
    phrase = "is set"
    if is_selective:
        phrase = "is filled only" if is_empty_elsewhere else "is set only"
    yield Correlation(
        phrase=f"{phrase} for {format_functions(rows)}",
        affected=None if only_constrains else ~sample.mark(unset),
    )


def find_options_in_text(sample: Sample, topic: Topic) -> Iterator[Correlation]:
    """Find a URL or a command that restates the operation, and adds options to writes.

        op   key  value  raw
        set  x    1      SET x 1
        set  x    2      SET x 2 NX
        get  x    1      GET x

    The read seems to be stale, but `NX` may have kept the second write from taking effect.
    """
    read_parameters = {name for row in sample.reads for name in _list_query_parameters(row)}
    for rows in group_by_case(row for row in sample.writes if row.cell):
        # In a URL, an option is a query parameter that no read has.
        has_options = any(_list_query_parameters(row) - read_parameters for row in rows)
        # The cells are taken as commands if each has its key as a word after the first.
        if not topic.is_descriptive and all(row.call.key in row.cell.split()[1:] for row in rows):
            forms = {_list_keywords(row) for row in rows}
            most_read_keywords = max((len(_list_keywords(row)) for row in sample.reads), default=0)
            # the writes differ in their keywords, or have several where reads have only the command
            has_options |= len(forms) > 1 or (most_read_keywords == 1 and len(min(forms)) > 1)
        if has_options:
            affected = sample.history.calls(rows[0].call.function)
            yield Correlation(phrase=f"has options for {format_functions(rows)}", affected=affected)


def find_variation(sample: Sample, topic: Topic) -> Iterator[Correlation]:
    """Find a column that varies among the writes, but has one cell on all hits, which may be its default.

        op   key  value  mode
        put  x    1      normal
        put  x    2      create
        get  x    1      normal

    `create` may change what the second write does. With few hits, as here, their agreement may be chance.
    Then the column may explain a violation, but leaves a pass as it is.
    """
    usual = collect_cells(sample.hits)
    if topic.is_descriptive or sample.is_boolean or len(usual) != 1 or all(map(is_default, usual)):
        return
    groups = group_by_case(row for row in sample.rows if not row.call.is_read or row.call.is_negative)
    varied = [row for rows in groups if len(collect_cells(rows) - {""}) > 1 for row in rows]
    # A cell that occurs only once is no default.
    if not varied or sum(row.cell in usual for row in sample.rows) < 2:
        return
    phrase = f"varies only for {format_functions(varied)}"
    unusual = ~sample.mark(usual)
    is_evident = (
        len(sample.hits) >= _ENOUGH_ROWS or _estimate_agreement(sample, usual, len(sample.hits)) < _UNLIKELY
    )
    # A version may reveal a violation, but cannot explain one. An option may do both. With weak evidence, it
    # matters only if a violation is gone once the calls with unusual cells have unknown outcomes.
    if is_revision(sample, topic):
        yield Correlation(phrase=phrase)
    elif is_evident or topic is Topic.PARAMETER:
        yield Correlation(phrase=phrase, affected=unusual)
    else:
        yield Correlation(phrase=phrase, may_hide=False, explained_by=partial(forget_outcomes, unusual))


def find_write_options(sample: Sample, topic: Topic) -> Iterator[Correlation]:
    """Find a few words that some writes of a function have and others lack, while reads have other words.

        op   key  value  mode
        put  x    1
        put  x    2      create
        get  x    2      strong

    `create` may be a condition of the second write.
    """
    if topic.is_descriptive or sample.numbers or sample.is_boolean or len(sample.cells) > MAX_OPTIONS:
        return
    of_reads = collect_cells(sample.reads)
    for rows in group_by_case(sample.writes):
        cells = collect_cells(rows)
        options = {cell for cell in cells if not is_default(cell)}
        if options and options != cells and not options & of_reads and not rows[0].call.is_negative:
            yield Correlation(
                phrase=f"is set for some calls of {format_functions(rows)}", affected=sample.mark(options)
            )


def _estimate_agreement(sample: Sample, usual: set[str], reads: int) -> float:
    """Return the chance that, with shuffled cells, so many reads would all share the first one's cell.

    If 3 of 5 rows have the `usual` cell, the chance for 3 reads is 2/4 * 1/3.
    """
    rows, matches = len(sample.rows), sum(row.cell in usual for row in sample.rows)
    return math.prod((matches - drawn) / (rows - drawn) for drawn in range(1, reads))


def _is_selective(sample: Sample, rows: Sequence[Row], functions: set[str]) -> bool:
    """Return whether the column is set selectively. `rows` are those that set it, and have these `functions`.

    the rows are             it is selective if
    both reads and writes    never
    read-only calls          it has digits, is neither a flag nor the size of the result, and the writes
                             that lack it are several or all have empty cells
    other calls              a row of another function has a default cell; or, if the sample has only one
                             function, some of its cells are empty
    """
    if len({row.call.is_read for row in rows}) > 1:
        return False
    if all(row.call.meaning and row.call.meaning.is_read_only for row in rows):
        # a word, such as the replica that answered, neither restricts nor changes the result of a read
        has_digits = any(character.isdigit() for cell in sample.cells for character in cell)
        writes_lack_it = len(sample.writes) >= _ENOUGH_ROWS or collect_cells(sample.writes) == {""}
        # The column may be the size of the result if results of equal length have equal cells.
        by_length = group_rows(rows, lambda row: len(row.call.value))
        is_size = len(by_length) < len(rows) and all(len(collect_cells(same)) == 1 for same in by_length)
        return has_digits and not is_size and not sample.is_boolean and writes_lack_it
    if others := [row for row in sample.rows if row.call.function not in functions]:
        return any(is_default(row.cell) for row in others)
    return len(functions) == 1 and len(sample.filled) < len(sample.rows)


def _list_keywords(row: Row) -> tuple[str, ...]:
    return tuple(filter(str.isalpha, extract_template(row)))


def _list_query_parameters(row: Row) -> set[str]:
    """Return the names of a URL's parameters, except those that carry the operation's key or value."""
    own = {row.call.key, row.call.value} - {""}
    return {name for name, value in _QUERY_PARAMETER.findall(row.cell) if value not in own}


def _lacks_amount(row: Row) -> bool:
    meaning = row.call.meaning
    return meaning is not None and meaning.argument is ArgumentKind.AMOUNT and not row.call.value
