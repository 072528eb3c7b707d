"""Turn the calls of a workload into those of its data type."""

from dataclasses import replace
from functools import partial

import numpy as np

from dscheck.consistency.interpretation.function_names import rename_functions
from dscheck.histories.accounting import count_omission, with_account
from dscheck.histories.alternatives import with_alternatives
from dscheck.histories.formats.jepsen.extra_fields import REBALANCE_LOG, has_extra_fields
from dscheck.histories.history import OK, Alternative, History
from dscheck.histories.values import NIL


def rename_writes(history: History) -> History:
    """A `write` inserts a row of its own, so it adds to a set."""
    return rename_functions(history, {"write": "add"}) if "write" in history.functions else history


def fill_nil_reads(history: History) -> History:
    """A bank's read of nil has found no account, so its total is 0."""
    is_nil = history.calls("read") & (history.outcome == OK) & (history.result == NIL)
    if not is_nil.any():
        return history
    return replace(history, result=np.where(is_nil, history.values.code({}), history.result))


def doubt_nil_ids(history: History) -> History:
    """For the data type, nil is an id that was not recorded. For Jepsen, it is an id like any other."""
    count = int(((history.outcome == OK) & (history.result == NIL)).sum())
    if count < 2:
        return history
    remedy = "record each id, or the type :fail if a call got none"
    doubt = count_omission(
        count, "id", "nil, which Jepsen counts as a duplicate", remedy=remedy, may_hide=True, name="nil-ids"
    )
    return with_account(history, left_out=[doubt])


def doubt_rebalances(history: History) -> History:
    """If the format omits a consumer group's rebalances, add the reading that they happened."""
    if has_extra_fields(history) or not history.calls("subscribe").any():
        return history
    reading = Alternative(
        "a rebalance between two polls of one call",
        f"verify the run's history.edn, which has :{REBALANCE_LOG}",
        change=partial(_assume_rebalances, history),
        name="unrecorded-rebalances",
    )
    return with_alternatives(history, reading)


def _assume_rebalances(translated: History, source: History) -> History:
    """Mark all subscribed partitions as rebalanced in each call with several polls."""
    values = translated.values
    subscriptions = np.unique(translated.argument[translated.calls("subscribe")]).tolist()
    keys = {key for code in subscriptions for key in values.list_items(code)}
    rebalance = values.code({REBALANCE_LOG: [{"keys": [values.value(key) for key in keys]}]})
    poll = values.code("poll")
    poll_counts = [
        sum(poll in values.list_items(step)[:1] for step in values.list_items(code))
        for code in translated.argument.tolist()
    ]
    return replace(source, extra=np.where(np.array(poll_counts) > 1, rebalance, NIL))
