"""The reading in which writes and deletes return the values that they replaced.

    put(a) -> nil, put(b) -> a, put(c) -> a      passes without the results, but b was lost
    put(a), delete() -> nil, put(b), delete() -> b      the first delete found no value

`interpretation.previous_values` and `interpretation.delete_results` guess that the results are such values.
"""

from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from dscheck.common.account import Omission, name_doubt
from dscheck.common.option_names import format_option
from dscheck.consistency.interpret import Interpretation
from dscheck.consistency.interpretation import delete_results, previous_values, swaps
from dscheck.consistency.interpretation.acknowledgements import restore_echoes
from dscheck.consistency.readings import AlternativeReading
from dscheck.specifications.key_value import ABSENT
from dscheck.specifications.specification import Specification


def iter_swap_readings(interpretation: Interpretation) -> Iterator[AlternativeReading]:
    history = interpretation.history
    if previous_values.has_previous_values(history):
        name = previous_values.get_write_name(history)
        reason = "they look like previous values, but the history does not pass with them"
        renaming = format_option("functions", f"{_find_recorded_name(interpretation, name)}=getset")
        remedy = f"if they are, use {renaming} to see why; if they only acknowledge the call, record null"
        count = int(previous_values.mark_writes(history).sum())
        doubt = Omission(
            f"results of {name}",
            count,
            reason,
            remedy,
            may_hide_violation=True,
            name=name_doubt("unchecked-results", name),
        )
        yield AlternativeReading(reason, remedy, _as_swaps, (doubt,))
    if count := int(delete_results.mark_empty_handed(interpretation.recorded, history).sum()):
        reason = "others return the removed value, but the history does not pass if nil means none"
        remedy = "record true and false for whether the key existed, or null for every delete"
        doubt = Omission(
            "the result nil of delete",
            count,
            reason,
            remedy,
            may_hide_violation=True,
            name="unchecked-results:delete",
        )
        yield AlternativeReading(reason, remedy, _with_absent_keys, (doubt,))


def _find_recorded_name(interpretation: Interpretation, name: str) -> str:
    """Return the input's own name for a function, such as `set` for `put`."""
    renamings = (guess for guess in interpretation.history.account.guesses if guess.is_renaming)
    return next((guess.value for guess in renamings if guess.name == name), name)


def _as_swaps(interpretation: Interpretation) -> list[Interpretation]:
    history = interpretation.history
    results = previous_values.replace_absent_words(history, restore_echoes(interpretation.recorded).result)
    # A status such as "OK" among the values is the result of a write that did not ask for one.
    is_swap = previous_values.mark_writes(history) & ~previous_values.mark_acknowledgements(history, results)
    specification = swaps.allow_cas(interpretation.decisions.specification)
    assert isinstance(specification, Specification)
    converted = replace(interpretation, history=swaps.convert_to_cas(history, is_swap, results))
    return [converted.decide(specification=specification, datatype=specification.name)]


def _with_absent_keys(interpretation: Interpretation) -> list[Interpretation]:
    history = interpretation.history
    found_nothing = delete_results.mark_empty_handed(interpretation.recorded, history)
    result = np.where(found_nothing, history.values.code(ABSENT), history.result)
    return [replace(interpretation, history=replace(history, result=result))]
