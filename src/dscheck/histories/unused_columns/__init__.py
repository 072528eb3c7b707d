"""Account for the columns of a table, or the fields of a log, that no operation was built from.

Most unused columns are harmless, such as a host name. But one may be the real outcome, a condition or a part
of the key. Detectors therefore look for *ties*: patterns by which a column's cells depend on the operations.

A tied column may hide a violation, so it becomes a doubt in the account. If it may change what an operation
means, it may also explain a violation. Where the column's possible role is known, the checker settles both
questions by checking an `Alternative`: the history that this role would give.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import partial
from itertools import pairwise
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Omission
from dscheck.common.lexicon.options import GUARANTEE_OPTIONS
from dscheck.common.lexicon.outcomes import COMMON_OUTCOME_WORDS
from dscheck.common.lexicon.words import split_name
from dscheck.common.option_names import format_option
from dscheck.histories.accounting import name_omission, with_account
from dscheck.histories.alternatives import with_alternatives, with_doubts
from dscheck.histories.errors import shorten_input
from dscheck.histories.history import Alternative, History
from dscheck.histories.sources.column import Column
from dscheck.histories.unused_columns import clocks, flags, parameters, request_ids, versions
from dscheck.histories.unused_columns.headers import Topic, guess_topic
from dscheck.histories.unused_columns.redundancy import is_redundant, is_row_number
from dscheck.histories.unused_columns.sample import MAX_EPOCH_RATIO, MIN_EPOCH, Sample, Sampler, parse_boolean
from dscheck.histories.unused_columns.steps import Rows, StepSampler
from dscheck.histories.unused_columns.ties import Tie
from dscheck.histories.vocabulary import current_vocabulary

_DETECTORS: Final = (
    clocks.find_time,
    clocks.find_real_time,
    clocks.find_other_order,
    parameters.find_result,
    flags.find_outcome,
    flags.find_status_codes,
    flags.find_errors,
    flags.find_misses,
    flags.find_hits,
    versions.find_repeated_keys,
    parameters.find_parameter,
    parameters.find_options_in_text,
    versions.find_version,
    versions.find_repeated_values,
    flags.find_unread_writes,
    parameters.find_variation,
    parameters.find_write_options,
    parameters.find_default,
    parameters.find_amount,
    versions.find_key_part,
    flags.find_remarks,
    request_ids.find_retries,
)
"""Each yields the ties of one kind. The first tie of a column describes it."""
_DETECTORS_OF_DERIVED: Final = (
    clocks.find_time,
    parameters.find_result,
    parameters.find_options_in_text,
    parameters.find_default,
)
"""The detectors that apply even if the column follows from the operations or their order."""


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
        named: the option `columns`. No column is suspected of a role that it declares absent, nor of
            being a namespace of a key that it confirms.
        is_mapped: whether they are the fields that a mapping never read.
    """
    noun = "field" if is_mapped else "column"
    declared = {*ignored, *current_vocabulary().ignored}
    skipped = [header for header in columns if _is_covered(header, declared)]
    examined = {header: cells for header, cells in columns.items() if header not in skipped}
    settled = {role for role, header in (named or {}).items() if not header or role == "key"}
    ties = _find_all_ties(history, examined, lines, settled) if examined and len(history) else {}
    doubted = [header for header, found in ties.items() if any(tie.may_hide for tie in found)]
    harmless = [header for header in examined if header not in doubted]
    remedy = f"use {format_option('ignore', ','.join(harmless))}"
    listed = [
        name_omission(noun, harmless, remedy=remedy),
        name_omission(noun, skipped, "ignored", ignored=True),
    ]
    return with_account(_apply_ties(history, ties, noun), left_out=listed)


def _is_covered(header: str, declared: Collection[str]) -> bool:
    return any(header == name or header.startswith(f"{name}.") for name in declared)


def _find_all_ties(
    history: History,
    columns: Mapping[str, Sequence[Any]],
    lines: Sequence[int] | npt.NDArray[np.int64] | None,
    settled: Collection[str],
) -> dict[str, list[Tie]]:
    order, first, last = _locate_rows(history, lines)
    # An operation may span several input rows, any of which may have the cell: try up to three of them.
    most_rows = int((last - first).max()) + 1
    positions = (first, last, (first + last) // 2)
    alignments = [order[position] for position in positions[:most_rows]]
    sampler = Sampler(history)
    steps = None if history.micro is None else StepSampler(history, order, first, last)
    ties = {}
    for header, cells in columns.items():
        column = Column.of(cells)
        samples = (sampler.take(column, column.codes[rows]) for rows in alignments)
        found = [tie for sample in samples for tie in _find_ties(header, sample)]
        if steps:
            found += steps.find_key_part(header, column)
        ties[header] = [tie for tie in found if tie.role not in settled]
    return ties


def _locate_rows(
    history: History, lines: Sequence[int] | npt.NDArray[np.int64] | None
) -> tuple[Rows, Rows, Rows]:
    """Return the input rows sorted by operation, and each operation's first and last index in them."""
    if lines is None:
        rows = np.arange(len(history))
        return rows, rows, rows
    numbers = np.asarray(lines, np.int64)
    order = np.argsort(numbers, kind="stable")
    first = np.searchsorted(numbers[order], history.line).clip(max=len(order) - 1)
    return order, first, np.maximum(np.searchsorted(numbers[order], history.line, "right") - 1, first)


def _find_ties(header: str, sample: Sample) -> Iterator[Tie]:
    if not sample.cells:
        return
    topic = guess_topic(header, sample)
    is_plain = topic is Topic.UNKNOWN or topic.is_descriptive
    is_derived = is_plain and (is_row_number(sample) or is_redundant(sample))
    for detect in _DETECTORS_OF_DERIVED if is_derived else _DETECTORS:
        yield from detect(sample, topic)
    if not is_derived and _may_weaken_reads(header, sample):
        yield from parameters.find_read_options(sample, topic)


def _may_weaken_reads(header: str, sample: Sample) -> bool:
    """Return false for a column that says how a read ended, or that always asks for a guarantee."""
    words = set(split_name(header))
    is_guarantee = words & GUARANTEE_OPTIONS and all(map(parse_boolean, sample.cells))
    return not is_guarantee and words.isdisjoint(COMMON_OUTCOME_WORDS | {"hit", "miss"})


def _apply_ties(history: History, ties: Mapping[str, Sequence[Tie]], noun: str) -> History:
    """Add the doubts and the alternative readings."""
    advise = _advise_mapping if noun == "field" else partial(_advise_table, history, _choose_interval(ties))
    for header, found in ties.items():
        name = f"{noun} {shorten_input(header)}"
        for tie in found:
            cause = f"the unused {name}, which {tie.phrase}"
            history = with_alternatives(
                history, *_iter_explanations(history, tie, cause, advise(header, tie))
            )
        if hiding := [tie for tie in found if tie.may_hide]:
            reason, remedy = f"not used, but {hiding[0].phrase}", advise(header, hiding[0])
            clearing = [tie.cleared_by for tie in hiding if tie.cleared_by]
            doubt = Omission(name, 1, reason, remedy, may_hide_violation=True)
            history = with_doubts(history, [doubt], *(clearing if len(clearing) == len(hiding) else ()))
    return history


def _iter_explanations(history: History, tie: Tie, cause: str, remedy: str) -> Iterator[Alternative]:
    if tie.affected is not None:
        keys = frozenset(history.key[tie.affected].tolist()) if history.micro is None else None
        yield Alternative(cause, remedy, keys)
    if tie.explained_by is not None:
        yield Alternative(cause, remedy, change=tie.explained_by)


def _choose_interval(ties: Mapping[str, Sequence[Tie]]) -> tuple[str, ...]:
    """Return the columns that are most likely the start and the end: two dates, or the closest numbers."""
    examples = {header: tie.example for header in ties for tie in ties[header] if tie.role == "invoked"}
    dates = sorted((cell, header) for header, cell in examples.items() if isinstance(cell, str))
    if len(dates) > 1:
        return tuple(header for _, header in dates[:2])
    numbers = sorted((cell, header) for header, cell in examples.items() if not isinstance(cell, str))
    pairs = [
        ((end - start) / (abs(end) or 1), (start_header, end_header))
        for (start, start_header), (end, end_header) in pairwise(numbers)
        if end < MIN_EPOCH or end < MAX_EPOCH_RATIO * start  # a latency is not the start of a Unix time
    ]
    if not pairs:
        return ()
    _relative_gap, headers = min(pairs)
    return headers


def _advise_mapping(header: str, tie: Tie) -> str:
    return (
        f"read it by name in the mapping or, if it does not matter, add it to @mapping(ignore=[{header!r}])"
    )


def _advise_table(history: History, interval: Sequence[str], header: str, tie: Tie) -> str:
    """Return how to use the column, and how to declare it harmless."""
    ignored = ",".join(interval) if header in interval else header
    if tie.role == "invoked" and interval:
        use = f"use {format_option('columns', f'invoked={interval[0]},returned={interval[1]}')}"
    elif tie.role == "invoked":
        use = (
            f"give {format_option('columns')} the columns of two of the roles invoked, returned and duration"
        )
    elif tie.statuses:
        use = f"use {format_option('columns', f'outcome={header}')} {format_option('outcomes', tie.statuses)}"
    elif tie.role in ("result", "time", "call") or (
        tie.role == "key" and not history.has_keys and history.micro is None
    ):
        use = f"use {format_option('columns', f'{tie.role}={header}')}"
    else:
        use = "read it in a mapping (`dscheck verify --draft-mapping FILE` writes a draft)"
    return f"{use}; if it does not matter, use {format_option('ignore', ignored)}"
