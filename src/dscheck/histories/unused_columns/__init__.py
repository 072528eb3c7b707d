"""Decide whether the columns of a log that no operation was built from may matter to the verdict.

    op   key  value  host  only_new
    put  x    1      h1    *
    put  x    2      h2    *
    get  x    2      h1

Neither `host` nor `only_new` has a column role. `host` is harmless, and is only listed in the report. But
`only_new` is filled only for `put`, so it may be a condition that both writes claim to have met. It becomes a
doubt.

`with_unused_columns` is the entry point. For each column:

    sample         pairs some successful operations with their cells, in a `Sample`
    headers        guesses the `Topic` of the column from its header
    redundancy     recognises a column that only repeats a part of the operation
    correlations   `Correlation`: a reason why the column may matter
    effects        turns each into a doubt, an alternative reading, or both; `advice` words the remedy

A *detector* gets the sample and the topic, and yields the correlations of one kind. The column may be:

    clocks                 the real time
    flags, status_codes    the outcome
    presence               whether a read found something
    reads                  the result, the default or an option of reads
    parameters             a further argument
    versions               a version, or the previous value
    key_parts              a part of the key; `steps` adapts that to transactions
    request_ids            the id of a retried request

A *hit* is a read that returned a real value, and so has certainly succeeded. A call is *negative* if it
returned false or found nothing. A *default* is a cell that loggers write for a field that was not set, such
as "", 0 or false.

The thresholds of the detectors are empirical. `benchmarks/detection` measures the effect of a change.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from dscheck.common.option_names import format_option
from dscheck.histories.accounting import name_omission, with_account
from dscheck.histories.history import History
from dscheck.histories.remedies import ColumnRemedy
from dscheck.histories.sources.column import Column
from dscheck.histories.unused_columns import (
    clocks,
    flags,
    key_parts,
    parameters,
    presence,
    reads,
    request_ids,
    status_codes,
    versions,
)
from dscheck.histories.unused_columns.correlations import Correlation
from dscheck.histories.unused_columns.effects import with_correlations
from dscheck.histories.unused_columns.headers import Topic, guess_topic
from dscheck.histories.unused_columns.redundancy import is_redundant, is_row_number
from dscheck.histories.unused_columns.sample import Sample, Sampler
from dscheck.histories.unused_columns.steps import Rows, StepSampler
from dscheck.histories.vocabulary import current_vocabulary

_DETECTORS: Final = (
    clocks.find_time,
    clocks.find_real_time,
    clocks.find_other_order,
    reads.find_result,
    flags.find_outcome,
    status_codes.find_status_codes,
    flags.find_errors,
    presence.find_misses,
    presence.find_hits,
    key_parts.find_repeated_keys,
    parameters.find_parameter,
    parameters.find_options_in_text,
    versions.find_version,
    versions.find_repeated_values,
    flags.find_unread_writes,
    parameters.find_variation,
    parameters.find_write_options,
    reads.find_default,
    parameters.find_amount,
    key_parts.find_key_part,
    flags.find_remarks,
    request_ids.find_retries,
)
"""Each yields the correlations of one kind. The order matters: the report describes a column by its first."""
_DETECTORS_OF_DERIVED: Final = (
    clocks.find_time,
    reads.find_result,
    parameters.find_options_in_text,
    reads.find_default,
)
"""The only detectors for a column that follows from the operations or their order, such as a row number."""


def with_unused_columns(
    history: History,
    columns: Mapping[str, Sequence[Any]],
    lines: Sequence[int] | npt.NDArray[np.int64] | None,
    *,
    ignored: Collection[str] = (),
    named: Mapping[str, str] | None = None,
    is_mapped: bool = False,
) -> History:
    """Return the history with its unused columns in the account, and with their alternative readings.

    Args:
        columns: the cells of each unused column, one for each row of the input.
        lines: for each row of the input, the `History.line` of the operation that it belongs to. None if
            the rows are those of the history.
        ignored: the headers that the user declared harmless, besides those of the option `ignore`. The
            header `a` covers `a.b`.
        named: the option `columns`, as the header for each role. If the user has declared a role absent
            (`outcome=`), or has named the key, then no unused column is taken to have that role.
        is_mapped: whether they are the fields that a mapping never read.
    """
    noun = "field" if is_mapped else "column"
    declared = {*ignored, *current_vocabulary().apply_ignored()}
    skipped = [header for header in columns if _is_covered(header, declared)]
    examined = {header: cells for header, cells in columns.items() if header not in skipped}
    settled_roles = {role for role, header in (named or {}).items() if not header or role == "key"}
    by_header = _examine_columns(history, examined, lines, settled_roles) if examined and len(history) else {}
    doubted = [
        header for header in by_header if any(correlation.may_hide for correlation in by_header[header])
    ]
    harmless = [header for header in examined if header not in doubted]
    remedy = ColumnRemedy(f"use {format_option('ignore', ','.join(harmless))}")
    listed = [
        name_omission(noun, harmless, remedy=remedy),
        name_omission(noun, skipped, "ignored", ignored=True),
    ]
    return with_account(with_correlations(history, by_header, noun), left_out=listed)


def _is_covered(header: str, declared: Collection[str]) -> bool:
    return any(header == name or header.startswith(f"{name}.") for name in declared)


def _examine_columns(
    history: History,
    columns: Mapping[str, Sequence[Any]],
    lines: Sequence[int] | npt.NDArray[np.int64] | None,
    settled_roles: Collection[str],
) -> dict[str, list[Correlation]]:
    order, first, last = _locate_rows(history, lines)
    # An operation may span several input rows, such as its call and its return, and any of them may have the
    # cell. An alignment picks one row for each operation: the first, the last or the middle one. If no
    # operation has more than one or two rows, that many alignments are enough.
    most_rows = int((last - first).max()) + 1
    positions = (first, last, (first + last) // 2)
    alignments = [order[position] for position in positions[:most_rows]]
    sampler = Sampler(history)
    steps = None if history.micro is None else StepSampler(history, order, first, last)
    by_header = {}
    for header, cells in columns.items():
        column = Column.of(cells)
        samples = (sampler.take(column, column.codes[rows]) for rows in alignments)
        correlations = [correlation for sample in samples for correlation in _run_detectors(header, sample)]
        if steps:
            correlations += steps.find_key_part(header, column)
        by_header[header] = [
            correlation for correlation in correlations if correlation.role not in settled_roles
        ]
    return by_header


def _locate_rows(
    history: History, lines: Sequence[int] | npt.NDArray[np.int64] | None
) -> tuple[Rows, Rows, Rows]:
    """Return the input rows sorted by operation, and each operation's first and last index in that order.

    If two calls overlap, and the input has the rows call A, call B, return A, return B, then the order is
    [0, 2, 1, 3], the first indices are [0, 2], and the last are [1, 3].
    """
    if lines is None:
        rows = np.arange(len(history))
        return rows, rows, rows
    numbers = np.asarray(lines, np.int64)
    order = np.argsort(numbers, kind="stable")
    first = np.searchsorted(numbers[order], history.line).clip(max=len(order) - 1)
    return order, first, np.maximum(np.searchsorted(numbers[order], history.line, "right") - 1, first)


def _run_detectors(header: str, sample: Sample) -> Iterator[Correlation]:
    if not sample.cells:
        return
    topic = guess_topic(header, sample)
    # A column is *derived* if it only numbers the rows or repeats a part of the operation. That is tested
    # only if its header has no known topic, or a merely descriptive one such as a location. Under a header
    # such as `version`, numbers that count up like the rows still matter.
    may_be_harmless = topic is Topic.UNKNOWN or topic.is_descriptive
    is_derived = may_be_harmless and (is_row_number(sample) or is_redundant(sample))
    for detect in _DETECTORS_OF_DERIVED if is_derived else _DETECTORS:
        yield from detect(sample, topic)
    yield from key_parts.find_whole_key(sample, topic, header)
    if not is_derived:
        yield from reads.find_read_options(sample, topic, header)
