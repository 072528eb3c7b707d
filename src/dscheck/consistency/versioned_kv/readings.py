"""The readings in which versions promise more than the check of a history has required of them."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from copy import copy
from dataclasses import replace
from typing import Any, Final

from dscheck.common.account import Account, Omission
from dscheck.common.option_names import format_option
from dscheck.consistency.interpretation.passes import Decisions, Interpretation
from dscheck.consistency.level_result import LevelResult
from dscheck.consistency.readings import Reading
from dscheck.histories.history import OK, History
from dscheck.specifications.versioned_kv import VersionedKeyValue

_SAMPLE: Final = 1000
"""The number of arguments in which a `ttl` is looked for."""


def iter_version_readings(state: Interpretation, results: Sequence[LevelResult]) -> Iterator[Reading]:
    source, decisions = state.source, state.decisions
    if source.format == "etcd" and source.versioned is not None and decisions.model is None:
        whole, plain = format_option("model", "versioned-kv"), format_option("model", "kv")
        remedy = f"check linearizability with {whole}, or only the values with {plain}"
        reason = "no linearization was found that explains them"
        doubt = Omission("revisions and conditions", len(source), reason, remedy, may_hide_violation=True)
        yield Reading(reason, remedy, _with_revisions, (doubt,))
    guesses = (guess for result in results for guess in result.account.guesses)
    is_reusable = any((guess.name, guess.value) == ("versions", "reusable") for guess in guesses)
    if is_reusable and not _may_restart(state.history):
        unique, counter = (
            format_option("model", f"versioned-kv:versions={one}") for one in ("tags", "reusable")
        )
        remedy = f"if it must, use {unique}; if a version may come back, use {counter}"
        reason = "no linearization was found in which each stands for one value of its key"
        doubt = Omission("the reuse of versions", 1, reason, remedy, may_hide_violation=True)
        yield Reading(reason, remedy, _with_unique_tags, (doubt,))


def _with_revisions(state: Interpretation) -> list[Interpretation]:
    """Read the whole of an etcd report, of which only the values were checked."""
    assert state.source.versioned is not None
    whole = replace(state.source.versioned(), account=Account())
    return [Decisions(account=Account(allow_vacuous=True)).apply_to(whole)]


def _with_unique_tags(state: Interpretation) -> list[Interpretation]:
    store = copy(state.decisions.specification)
    assert isinstance(store, VersionedKeyValue)
    store.versions = "tags"
    return [state.decide(specification=store)]


def _may_restart(history: History) -> bool:
    """Return whether the versions may be counters that begin again, at 0 or 1, after a deletion."""
    arguments = map(history.values.value, history.argument[:_SAMPLE].tolist())
    has_expiry = any(isinstance(one, dict) and "ttl" in one for one in arguments)
    if not (has_expiry or history.calls("delete", "txn", "expire", "revoke").any()):
        return False
    results = map(history.values.value, history.result[history.outcome == OK].tolist())
    return any(isinstance(one, dict) and _is_first_number(one.get("version")) for one in results)


def _is_first_number(version: Any) -> bool:
    return re.fullmatch(r"\D*0*[01]\D*", str(version)) is not None
