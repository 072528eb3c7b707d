"""Let the correlations of unused columns affect the verdict.

If a column `flag` may be the outcome, the history gets a doubt, and an alternative reading in which `flag`
has that meaning. The fields of the `Correlation` decide which.
"""

from collections.abc import Iterator, Mapping, Sequence
from functools import partial

from dscheck.common.account import Omission, name_doubt
from dscheck.histories.alternatives import with_alternatives, with_doubts
from dscheck.histories.errors import shorten_input
from dscheck.histories.history import Alternative, History
from dscheck.histories.unused_columns.advice import advise_mapping, advise_table, choose_interval
from dscheck.histories.unused_columns.correlations import Correlation


def with_correlations(history: History, by_header: Mapping[str, Sequence[Correlation]], noun: str) -> History:
    """Add the doubts and the alternative readings. `noun` is "column", or "field" for a mapping."""
    advise = advise_mapping if noun == "field" else partial(advise_table, history, choose_interval(by_header))
    for header, correlations in by_header.items():
        name = f"{noun} {shorten_input(header)}"
        doubt_name = name_doubt(f"unused-{noun}", header)
        for correlation in correlations:
            cause = f"the unused {name}, which {correlation.phrase}"
            explanations = _iter_explanations(
                history, correlation, cause, advise(header, correlation), doubt_name
            )
            history = with_alternatives(history, *explanations)
        if hiding := [correlation for correlation in correlations if correlation.may_hide]:
            reason, remedy = f"not used, but {hiding[0].phrase}", advise(header, hiding[0])
            field_names = (header,) if noun == "field" else ()
            doubt = Omission(
                name, 1, reason, remedy, may_hide_violation=True, field_names=field_names, name=doubt_name
            )
            # the doubt can be cleared only if each of its reasons has a reading to check
            clearing = [correlation.cleared_by for correlation in hiding if correlation.cleared_by]
            history = with_doubts(history, [doubt], *(clearing if len(clearing) == len(hiding) else ()))
    return history


def _iter_explanations(
    history: History, correlation: Correlation, cause: str, remedy: str, name: str
) -> Iterator[Alternative]:
    if correlation.affected is not None:
        # None stands for all keys, since a transaction has no single key.
        keys = frozenset(history.key[correlation.affected].tolist()) if history.micro is None else None
        yield Alternative(cause, remedy, keys, name=name)
    if correlation.explained_by is not None:
        yield Alternative(cause, remedy, change=correlation.explained_by, name=name)
