"""The readings in which versions promise more than the check of a history has required of them."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from copy import copy
from dataclasses import replace
from functools import partial
from typing import Any, Final

from dscheck.common.account import Account, Omission
from dscheck.common.option_names import format_option
from dscheck.consistency.groups import number_groups
from dscheck.consistency.interpretation.passes import Decisions, Interpretation
from dscheck.consistency.level_result import LevelResult
from dscheck.consistency.readings import Reading
from dscheck.histories.history import FAIL, OK, History
from dscheck.histories.values import NIL
from dscheck.specifications.versioned_kv import VersionedKeyValue

_SAMPLE: Final = 1000
"""The number of calls that show whether there is a `ttl`, and how versions are counted."""
_MAX_STEP: Final = 10
"""The most by which a store's revision rises for each call, on average."""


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
    if is_reusable and not (_has_distinct_versions(state) or _may_restart(state.history)):
        unique, counter = (
            format_option("model", f"versioned-kv:versions={one}") for one in ("tags", "reusable")
        )
        remedy = f"if it must, use {unique}; if a version may come back, use {counter}"
        reason = "no linearization was found in which each stands for one value of its key"
        doubt = Omission("the reuse of versions", 1, reason, remedy, may_hide_violation=True)
        yield Reading(reason, remedy, partial(_with_versions, "tags"), (doubt,))
    if is_reusable and source.format == "mapping" and _may_be_revisions(state.history):
        rising, opaque = (
            format_option("model", f"versioned-kv:versions={one}") for one in ("revisions", "tags")
        )
        remedy = f"if they must, use {rising}; if they are only compared, use {opaque}"
        reason = "no linearization was found in which they rise with each write to the store"
        doubt = Omission("the order of versions", 1, reason, remedy, may_hide_violation=True)
        yield Reading(reason, remedy, partial(_with_versions, "revisions"), (doubt,))


def _with_revisions(state: Interpretation) -> list[Interpretation]:
    """Read the whole of an etcd report, of which only the values were checked."""
    assert state.source.versioned is not None
    whole = replace(state.source.versioned(), account=Account())
    return [Decisions(account=Account(allow_vacuous=True)).apply_to(whole)]


def _with_versions(rule: str, state: Interpretation) -> list[Interpretation]:
    store = copy(state.decisions.specification)
    assert isinstance(store, VersionedKeyValue)
    store.versions = rule
    return [state.decide(specification=store)]


def _has_distinct_versions(state: Interpretation) -> bool:
    """Return whether each version of a key comes from one known write, so that none can have been reused."""
    history = state.history
    happened = history.outcome != FAIL
    if state.decisions.is_initial_unknown or (happened & ~history.calls("get", "put", "cas", "delete")).any():
        return False
    puts = happened & history.calls("put", "cas")
    keys, results, false = history.key[puts], history.result[puts], history.values.code(False)
    is_written = (results != false) & (history.values.select_field(results, "succeeded") != false)
    keys, versions = keys[is_written], history.values.select_field(results[is_written], "version")
    if (versions == NIL).any() or (keys == NIL).any() or (history.outcome[puts] != OK).any():
        return False
    return bool(number_groups(keys, versions).max(initial=-1) + 1 == len(keys))


def _may_be_revisions(history: History) -> bool:
    """Return whether the versions look like one counter of the whole store: dense, and each of one key."""
    owners: dict[int, int] = {}
    for key, code in zip(history.key[:_SAMPLE].tolist(), history.result[:_SAMPLE].tolist(), strict=True):
        result = history.values.value(code)
        if not isinstance(result, dict) or (version := result.get("version")) is None:
            continue
        if version == 0 and result.get("value", True) is None:  # an absent key
            continue
        if type(version) is not int or version < 1 or owners.setdefault(version, key) != key:
            return False
    is_dense = bool(owners) and max(owners) - min(owners) < _MAX_STEP * min(len(history), _SAMPLE)
    return is_dense and (len(set(owners.values())) > 1 or not _may_restart(history))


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
