"""The alternative readings in which a store's versions promise more than the first check has required.

    put(k, a) -> version 7     put(k, b) -> version 8     put(k, c) -> version 7

If the user names no rule for versions, and they look like counters, the check assumes the weakest rule,
`reusable`. This history then passes, although it is a bug if the versions are ETags. So a pass stands only if
it also holds under the stricter rules that may be meant; otherwise it is undecided:

    tags        a version never stands for two values of a key
    revisions   versions rise with each write to the store
"""

import re
from collections.abc import Iterator, Sequence
from copy import copy
from dataclasses import replace
from functools import partial
from typing import Any, Final

from dscheck.common.account import Account, Omission
from dscheck.common.option_names import format_option
from dscheck.consistency.groups import number_groups
from dscheck.consistency.interpret import Decisions, Interpretation
from dscheck.consistency.level_result import LevelResult
from dscheck.consistency.readings import AlternativeReading
from dscheck.consistency.versioned_kv.version_zero import read_zero_as_absent
from dscheck.histories.history import FAIL, OK, History
from dscheck.histories.values import NIL
from dscheck.specifications.versioned_kv import VersionedKeyValue

_SAMPLE: Final = 1000
"""The number of calls that show whether there is a `ttl`, and how versions are counted."""
_MAX_STEP: Final = 10
"""Versions that rise by more than this for each call, on average, are not taken for revisions."""


def iter_version_readings(
    interpretation: Interpretation, results: Sequence[LevelResult]
) -> Iterator[AlternativeReading]:
    """Yield the stricter readings that fit the history. Each has a doubt, which it clears if it passes."""
    source, decisions = interpretation.source, interpretation.decisions
    # A report of etcd's own tests has revisions and conditions, but the first check may have used only its
    # values. `source.versioned` then reads the whole report. `decisions.model` is None unless the user has
    # chosen a data type.
    if source.format == "etcd" and source.versioned is not None and decisions.model is None:
        whole, plain = format_option("model", "versioned-kv"), format_option("model", "kv")
        remedy = f"check linearizability with {whole}, or only the values with {plain}"
        reason = "no linearization was found that explains them"
        doubt = Omission(
            "revisions and conditions",
            len(source),
            reason,
            remedy,
            may_hide_violation=True,
            name="unchecked-revisions",
        )
        yield AlternativeReading(reason, remedy, _with_revisions, (doubt,))
    store = decisions.specification
    is_rule_guessed = isinstance(store, VersionedKeyValue) and store.versions == VersionedKeyValue().versions
    if is_rule_guessed and read_zero_as_absent(interpretation.history) is not None:
        reason = "no linearization was found in which it means that the key is absent"
        remedy = f"if it does, record if_absent; if entries begin at 0, use {_format_rule('reusable')}"
        doubt = Omission(
            "the expected version 0", 1, reason, remedy, may_hide_violation=True, name="version-zero"
        )
        yield AlternativeReading(reason, remedy, _with_zero_as_absent, (doubt,))
    guesses = (guess for result in results for guess in result.account.guesses)
    if not any((guess.name, guess.value) == ("versions", "reusable") for guess in guesses):
        return
    # `tags` is not tried in two cases. If no version was written twice, it requires nothing more. If the
    # versions are counters that restart after a deletion, their reuse is expected.
    if not (_has_distinct_versions(interpretation) or _may_restart(interpretation.history)):
        tags, reusable = _format_rule("tags"), _format_rule("reusable")
        remedy = f"if it must, use {tags}; if a version may come back, use {reusable}"
        reason = "no linearization was found in which each stands for one value of its key"
        doubt = Omission(
            "the reuse of versions", 1, reason, remedy, may_hide_violation=True, name="reused-versions"
        )
        yield AlternativeReading(reason, remedy, partial(_with_versions, "tags"), (doubt,))
    # `revisions` is tried only for a history that a user's mapping function has produced.
    if source.format == "mapping" and _may_be_revisions(interpretation.history):
        revisions, tags = _format_rule("revisions"), _format_rule("tags")
        remedy = f"if they must, use {revisions}; if they are only compared, use {tags}"
        reason = "no linearization was found in which they rise with each write to the store"
        doubt = Omission(
            "the order of versions", 1, reason, remedy, may_hide_violation=True, name="version-order"
        )
        yield AlternativeReading(reason, remedy, partial(_with_versions, "revisions"), (doubt,))


def _format_rule(rule: str) -> str:
    return format_option("model", f"versioned-kv:versions={rule}")


def _with_revisions(interpretation: Interpretation) -> list[Interpretation]:
    assert interpretation.source.versioned is not None
    whole = replace(interpretation.source.versioned(), account=Account())
    return [Decisions(account=Account(allow_vacuous=True)).apply_to(whole)]


def _with_zero_as_absent(interpretation: Interpretation) -> list[Interpretation]:
    return [interpretation.change(lambda history: read_zero_as_absent(history) or history)]


def _with_versions(rule: str, interpretation: Interpretation) -> list[Interpretation]:
    store = copy(interpretation.decisions.specification)
    assert isinstance(store, VersionedKeyValue)
    store.versions = rule
    return [interpretation.decide(specification=store)]


def _has_distinct_versions(interpretation: Interpretation) -> bool:
    """Return whether each version of a key comes from one known write, so that none can have been reused.

    The answer is False if some version may be unrecorded: one from before the log, one from another function
    such as `txn`, or one from a write that timed out or returned no version.
    """
    history = interpretation.history
    happened = history.outcome != FAIL
    if (
        interpretation.decisions.is_initial_unknown
        or (happened & ~history.calls("get", "put", "cas", "delete")).any()
    ):
        return False
    puts = happened & history.calls("put", "cas")
    keys, results, false = history.key[puts], history.result[puts], history.values.code(False)
    # A refused write has the result `false`, or `{"succeeded": false}`, and makes no version.
    is_written = (results != false) & (history.values.select_field(results, "succeeded") != false)
    keys, versions = keys[is_written], history.values.select_field(results[is_written], "version")
    if (versions == NIL).any() or (keys == NIL).any() or (history.outcome[puts] != OK).any():
        return False
    distinct_count = number_groups(keys, versions).max(initial=-1) + 1
    return bool(distinct_count == len(keys))


def _may_be_revisions(history: History) -> bool:
    """Return whether the versions look like one counter of the whole store: dense, and each of one key."""
    owners: dict[int, int] = {}  # the key of each version
    for key, code in zip(history.key[:_SAMPLE].tolist(), history.result[:_SAMPLE].tolist(), strict=True):
        result = history.values.value(code)
        if not isinstance(result, dict) or (version := result.get("version")) is None:
            continue
        if version == 0 and result.get("value", True) is None:  # an absent key
            continue
        if type(version) is not int or version < 1 or owners.setdefault(version, key) != key:
            return False
    is_dense = bool(owners) and max(owners) - min(owners) < _MAX_STEP * min(len(history), _SAMPLE)
    # With a single key, the versions may as well be that key's own counter, which restarts after a deletion.
    return is_dense and (len(set(owners.values())) > 1 or not _may_restart(history))


def _may_restart(history: History) -> bool:
    """Return whether the versions may be counters that begin again, at 0 or 1, after a deletion."""
    arguments = map(history.values.value, history.argument[:_SAMPLE].tolist())
    has_expiry = any(isinstance(argument, dict) and "ttl" in argument for argument in arguments)
    if not (has_expiry or history.calls("delete", "txn", "expire", "revoke").any()):
        return False
    results = map(history.values.value, history.result[history.outcome == OK].tolist())
    return any(isinstance(result, dict) and _is_first_number(result.get("version")) for result in results)


def _is_first_number(version: Any) -> bool:
    """Whether the only number in a version is 0 or 1, as in `1` or `W/"v0"`."""
    return re.fullmatch(r"\D*0*[01]\D*", str(version)) is not None
