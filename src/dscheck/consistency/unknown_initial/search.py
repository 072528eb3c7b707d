"""Search for initial values under which a level holds, by running the level's checker on each choice.

    ann   r(x) = 1
    ann   w(x, 1)

In a log that begins in mid-run, this is no read from the future: x may have started with 1. `check` first
tries the likeliest value of each key. If the level is then violated, it repeats these rounds:

1. Reduce the violation to a part of the history: a few keys, and few of their reads.
2. Check the part with every choice of initial values for its keys. Leaving out keys or reads never causes a
   violation. So if the part is violated for all choices, the history is too.
3. Otherwise, check the whole history again with the choice that suits the part.

If that takes too many checks, the level is undecided.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import product
from typing import Final

import numpy as np

from dscheck.common.account import Account
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.implications import implies
from dscheck.consistency.definitions.register_functions import READS
from dscheck.consistency.interpret import Interpretation
from dscheck.consistency.isolation.unrecorded_writes import find_repeating_keys, has_lists
from dscheck.consistency.level_result import Anomaly, LevelResult, mark_unchecked, undecided_if_violated
from dscheck.consistency.levels import IMPLICATIONS, Family
from dscheck.consistency.operation_formatting import format_value
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.consistency.type_interface.prelude import UNSEEN, conclude, mark_inferred
from dscheck.consistency.type_interface.registry import get_data_type
from dscheck.consistency.unknown_initial.lists import Lists
from dscheck.consistency.unknown_initial.registers import Registers, can_rename, list_observed
from dscheck.histories.history import (
    OK,
    READ,
    WRITE,
    History,
    renumber_positions,
    select_rows,
)
from dscheck.histories.values import NIL

Check = Callable[[Interpretation, Sequence[str]], list[LevelResult]]
_Choice = Mapping[int, int]
"""The code of the initial value, by the code of the key."""

_MAX_ROUNDS: Final = 20
"""The number of checks of the whole history, for each level."""
_MAX_CHOICES: Final = 500
"""The number of checks of a part, in each round."""
_UNIQUE_VALUES: Final = Account(assumptions=("a value that the log writes once was not written before it",))
_GAVE_UP: Final = Reason(
    "it is violated for the likeliest initial values, but too many others are possible", Remedy.INITIAL_VALUE
)


def check(
    interpretation: Interpretation, family: Family, levels: Sequence[str], run: Check
) -> list[LevelResult]:
    """Check levels of one family. `run` checks a history with known initial values."""
    candidates = propose(interpretation, family)
    if candidates is None:
        reason = Reason(
            f"for this {interpretation.decisions.datatype}, the level needs known initial values",
            Remedy.INITIAL_VALUE,
        )
        return [mark_unchecked(level, reason) for level in levels]
    search = _Search(interpretation, candidates, run)
    results = search.check(interpretation.history, candidates.likely, levels)
    confirmed: list[str] = []
    for index, result in reversed(list(enumerate(results))):  # the weakest levels come last
        if result.verdict is not Verdict.VIOLATED:
            continue
        # A level that implies a violated one is violated too, without another search.
        if any(implies(result.level, weaker, IMPLICATIONS) for weaker in confirmed):
            results[index] = search.explain(result, candidates.likely)
        else:
            results[index] = search.decide(result)
            if results[index].verdict is Verdict.VIOLATED:
                confirmed.append(result.level)
    if candidates.has_unique_values:
        return [replace(result, account=result.account + _UNIQUE_VALUES) for result in results]
    return results


def propose(interpretation: Interpretation, family: Family) -> Registers | Lists | None:
    """Return the candidates for the initial values; None unless the history is of registers or lists."""
    history = interpretation.history
    if family not in (Family.OBJECTS, Family.TRANSACTIONS, Family.SESSIONS):
        return None
    if history.micro is None:
        if not get_data_type(interpretation.decisions.datatype).is_register or not can_rename(history):
            return None
    elif has_lists(history) or interpretation.decisions.datatype == "list-append":
        return None if family is Family.OBJECTS else Lists(history)
    return Registers(history, has_unique_values=_has_unique_values(interpretation))


def _has_unique_values(interpretation: Interpretation) -> bool:
    """Elle's transactions never write a value twice. Other logs may, even if a short one does not show it."""
    history, decisions = interpretation.history, interpretation.decisions
    is_from_elle = history.is_from_jepsen and decisions.datatype == "rw-register"
    if history.micro is None or not is_from_elle or decisions.may_start_as_written:
        return False
    is_write = history.micro.kind != READ
    writes_values = ((history.micro.kind == WRITE) & (history.micro.value != NIL))[is_write].all()
    return bool(writes_values) and not len(find_repeating_keys(history))


@dataclass(frozen=True, slots=True)
class _Search:
    interpretation: Interpretation
    candidates: Registers | Lists
    run: Check

    def check(self, history: History, chosen: _Choice, levels: Sequence[str]) -> list[LevelResult]:
        known = mark_inferred(self.candidates.apply(history, chosen))
        specification = self.interpretation.decisions.specification
        if specification is not None:
            specification = type(specification)(initial=self.candidates.initial)  # type: ignore[call-arg]
        interpretation = replace(self.interpretation, history=known, recorded=known)
        return self.run(interpretation.decide(specification=specification, initial=None), levels)

    def decide(self, result: LevelResult) -> LevelResult:
        """Decide a level that is violated for the likeliest values."""
        history, chosen = self.interpretation.history, dict(self.candidates.likely)
        earlier_keys, earlier_values = set[int](), set[int]()
        for _ in range(_MAX_ROUNDS):
            keys, values = self._isolate(result, chosen)
            # Suppose that an earlier round changed x to remove a violation on x and y, and this violation is
            # on x and z. A choice that suits only x and z could change x back, and the rounds would
            # alternate. So a part that shares a key with earlier parts includes them all.
            if keys & earlier_keys:
                keys, values = keys | earlier_keys, values | earlier_values
            earlier_keys, earlier_values = earlier_keys | keys, earlier_values | values
            verdict, better = self._try_choices(
                _select_part(history, keys, values), keys, chosen, result.level
            )
            if verdict is Verdict.VIOLATED:
                return self.explain(result, chosen)
            if verdict is not Verdict.HOLDS:
                break
            chosen |= better
            [result] = self.check(history, chosen, [result.level])
            if result.verdict is not Verdict.VIOLATED:
                return result
        return undecided_if_violated(result, _GAVE_UP)

    def _isolate(self, result: LevelResult, chosen: _Choice) -> tuple[set[int], set[int]]:
        """Return the keys and the observed values of a small part that is violated too.

        A witness may lack reads that the violation depends on. So up to three parts are considered: the
        witness's keys with its values and the chosen ones, then the same keys with all values, and finally
        the whole history.
        """
        history = self.interpretation.history

        def is_violated(part: History) -> bool:
            return self.check(part, chosen, [result.level])[0].verdict is Verdict.VIOLATED

        witness = select_rows(history, _list_rows(result.anomalies[0]))
        keys = _list_keys(witness)
        values = {*list_observed(witness).value.tolist(), *(chosen[key] for key in keys & chosen.keys())}
        if not is_violated(part := _select_part(history, keys, values)):
            values = set(list_observed(history).value.tolist())
            if not is_violated(part := _select_part(history, keys, values)):
                return _list_keys(history), values
        for key in sorted(keys):
            if len(keys) > 1 and is_violated(_select_part(part, keys - {key}, values)):
                keys.remove(key)
        return keys, values

    def _try_choices(
        self, part: History, keys: Collection[int], chosen: _Choice, level: str
    ) -> tuple[Verdict, _Choice]:
        """Try each choice of initial values on the part.

        Return HOLDS with the first choice that suits it. Otherwise return `chosen`, with VIOLATED if every
        choice was refuted, and with UNDECIDED if one was not decided or there were too many.
        """
        ordered, verdict = sorted(keys), Verdict.VIOLATED
        choices = product(*(self.candidates.list_choices(part, key) for key in ordered))
        for count, values in enumerate(choices):
            if count == _MAX_CHOICES:
                return Verdict.UNDECIDED, chosen
            choice = dict(zip(ordered, values, strict=True))
            [result] = self.check(part, choice, [level])
            if result.verdict is Verdict.HOLDS:
                return Verdict.HOLDS, choice
            if result.verdict is not Verdict.VIOLATED:
                verdict = Verdict.UNDECIDED
        return verdict, chosen

    def explain(self, result: LevelResult, chosen: _Choice) -> LevelResult:
        return replace(
            result, anomalies=tuple(self._explain(anomaly, chosen) for anomaly in result.anomalies)
        )

    def _explain(self, anomaly: Anomaly, chosen: _Choice) -> Anomaly:
        """Put the chosen values in place of UNSEEN, the placeholder under which the checker saw them."""
        history, witness = self.interpretation.history, anomaly.witness
        keys = sorted(_list_keys(select_rows(history, _list_rows(anomaly))) & chosen.keys())
        texts = {key: format_value(history.values.value(chosen[key])) for key in keys}
        texts = {key: text for key, text in texts.items() if text != UNSEEN}
        # UNSEEN in a sentence does not show its key, so it can be replaced only if all keys have one value.
        if len(set(texts.values())) == 1:
            [text] = set(texts.values())
            edges = tuple(
                replace(edge, sentence=edge.sentence.replace(UNSEEN, text)) for edge in witness.edges
            )
            witness = replace(witness, sentence=witness.sentence.replace(UNSEEN, text), edges=edges)
        # The key is NIL in a history of a single register.
        starts = ", ".join(
            text if key == NIL else f"{text} for key {format_value(history.values.value(key))}"
            for key, text in texts.items()
        )
        details = (
            (*witness.details, f"the initial value is taken to be {starts}") if starts else witness.details
        )
        return replace(anomaly, witness=conclude(replace(witness, details=details)))


def _list_rows(anomaly: Anomaly) -> np.ndarray:
    """Return the rows of the witness, and those of the reads that establish its edges."""
    shown = (edge.shown_by for edge in anomaly.witness.edges if edge.shown_by is not None)
    return np.array([row for row in (*anomaly.witness.operations, *shown) if row >= 0], np.int64)


def _list_keys(history: History) -> set[int]:
    if history.micro is None:
        return set(history.key.tolist())
    # A history row without micro-operations is outside any transaction, and has a key of its own.
    return {*history.micro.key.tolist(), *history.key[np.diff(history.micro.offsets) == 0].tolist()}


def _select_part(history: History, keys: Collection[int], values: Collection[int]) -> History:
    """Return the writes of these keys, and their successful reads of these values."""
    seen, micro = list_observed(history), history.micro
    kept = np.isin(history.key, list(keys)) & ~history.calls(*READS)
    kept[seen.row[np.isin(seen.key, list(keys)) & np.isin(seen.value, list(values))]] = True
    if micro is not None:
        is_seen = np.isin(micro.value, list(values)) & np.repeat(
            history.outcome == OK, np.diff(micro.offsets)
        )
        steps = micro.select(np.isin(micro.key, list(keys)) & ((micro.kind != READ) | is_seen))
        had_steps, has_steps_left = np.diff(micro.offsets) > 0, np.diff(steps.offsets) > 0
        # A transaction stays if one of its micro-operations does. For any other row, the decision above
        # stands.
        kept = np.where(had_steps, has_steps_left, kept)
        history = replace(history, micro=steps)
    return renumber_positions(select_rows(history, kept))
