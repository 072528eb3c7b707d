"""The workloads of Jepsen's library, and of its suites for CockroachDB, Dgraph, etcd, TiDB and YugabyteDB.

A history is taken for the first workload that it fits. The manual's table is generated from this list.
"""

from typing import TYPE_CHECKING, Final

from dscheck.common.lazy import LazyModule
from dscheck.consistency.definitions.isolation_levels import BANK_LEVELS
from dscheck.consistency.workloads import signs, translations
from dscheck.consistency.workloads.counts import count_anomalies, count_ids
from dscheck.consistency.workloads.forms import (
    ANY,
    COLLECTION,
    INTEGER,
    LOG_STEPS,
    NOTHING,
    SCALAR,
    UNUSED,
    list_of,
    map_to,
    pair,
    with_numbers,
)
from dscheck.consistency.workloads.versioned_register import VersionedRegister
from dscheck.consistency.workloads.workload import Scope, Signature, Workload
from dscheck.histories.history import APPEND, READ, WRITE

# A rule is imported only when it runs, so the declarations call it through a lambda.
if TYPE_CHECKING:
    from dscheck.consistency.workloads.rules import (
        causal,
        counters,
        inserts,
        long_forks,
        monotonic,
        monotonic_rows,
        queues,
        sequential,
        sets,
    )
else:
    causal = LazyModule("dscheck.consistency.workloads.rules.causal")
    counters = LazyModule("dscheck.consistency.workloads.rules.counters")
    inserts = LazyModule("dscheck.consistency.workloads.rules.inserts")
    long_forks = LazyModule("dscheck.consistency.workloads.rules.long_forks")
    monotonic = LazyModule("dscheck.consistency.workloads.rules.monotonic")
    monotonic_rows = LazyModule("dscheck.consistency.workloads.rules.monotonic_rows")
    queues = LazyModule("dscheck.consistency.workloads.rules.queues")
    sequential = LazyModule("dscheck.consistency.workloads.rules.sequential")
    sets = LazyModule("dscheck.consistency.workloads.rules.sets")

READ_ALL: Final = Signature("read", result=COLLECTION.or_nil())
_SET_CALLS: Final = (READ_ALL, Signature("add", ANY, NOTHING), Signature("write", SCALAR, NOTHING))
_TRANSACTIONS: Final = (Signature("txn"), Signature("read"), Signature("write"))
_ROW: Final = with_numbers("val", "sts")
_NO_VERSION: Final = NOTHING.called("nil")
_VERSIONED: Final = pair(INTEGER.called("version").or_nil(), ANY).or_nil()

_DECLARATIONS: Final = (
    Workload(
        name="bank",
        summary="All reads have the same total, and no balance is nil or negative.",
        calls=(Signature("read", result=ANY.called("balances")), Signature("transfer", ANY)),
        sign=signs.has_call("transfer"),
        translate=translations.fill_nil_reads,
        splits_keys=True,
        scope=Scope.STRONGER,
        levels=BANK_LEVELS,
        search_seconds=9.0,  # a bank's `step` is slower than the engine assumes
        count=count_anomalies(
            {
                "wrong-total": "wrong total",
                "nil-balance": "nil balance",
                "negative-value": "negative balance",
                "unexpected-key": "unexpected account",
            }
        ),
    ),
    Workload(
        name="sequential",
        summary="A read that finds a subkey finds all that were written before it.",
        calls=(
            Signature("read", ANY.called("key"), pair(ANY.called("key"), list_of(SCALAR.or_nil()))),
            Signature("write", SCALAR.called("key"), NOTHING),
        ),
        sign=signs.has_subkey_reads,
        scope=Scope.RULE,
        rule=lambda history: sequential.check(history),
    ),
    Workload(
        name="causal-reverse",
        summary="A read that has a write has all that were acknowledged before that write began.",
        calls=(READ_ALL, Signature("write", SCALAR)),
        sign=signs.is_added_and_read,
        translate=translations.rename_writes,
        model="set",
        scope=Scope.RULE,
        levels=("prefix-closed",),
        count=count_anomalies({"reversed": "causal reverse"}),
    ),
    Workload(
        name="monotonic-rows",
        summary="The final read has each added row once, and the values rise with the timestamps.",
        calls=(Signature("add", result=_ROW), Signature("read", result=list_of(_ROW.called("row")))),
        sign=signs.has_result("add"),
        scope=Scope.RULE,
        rule=lambda history: monotonic_rows.check(history),
    ),
    Workload(
        name="set",
        summary="The final read has each acknowledged element once, and none that was not added.",
        calls=_SET_CALLS,
        sign=signs.is_read_at_end,
        translate=translations.rename_writes,
        model="set",
        scope=Scope.STRONGER,
        rule=lambda history: sets.check_final_read(history),
        refutes_linearizability=True,
    ),
    Workload(
        name="set-full",
        summary="The same, also for elements that an earlier read had. Stale elements are counted.",
        calls=_SET_CALLS,
        sign=signs.is_read_during_adds,
        translate=translations.rename_writes,
        model="set",
        scope=Scope.STRONGER,
        rule=lambda history: sets.check_all_reads(history),
        tolerated=("stale",),
        refutes_linearizability=True,
    ),
    Workload(
        name="counter",
        summary="Each read lies between the sums of the acknowledged and of the attempted adds.",
        calls=(Signature("read", result=INTEGER.or_nil()), Signature("add", INTEGER, NOTHING)),
        sign=signs.is_added_and_read,
        model="counter",
        scope=Scope.STRONGER,
        rule=lambda history: counters.check(history),
        refutes_linearizability=True,
    ),
    Workload(
        name="queue",
        summary="Each acknowledged element comes out at least once, and none that was not enqueued.",
        calls=(
            Signature("enqueue", ANY),
            Signature("dequeue", result=ANY),
            Signature("drain", result=COLLECTION),
        ),
        sign=signs.is_drained,
        scope=Scope.STRONGER,
        rule=lambda history: queues.check(history),
        excuse=lambda history, finding: queues.excuse_timeouts(history, finding),
    ),
    Workload(
        name="unique-ids",
        summary="No id is returned twice.",
        calls=(Signature("generate", result=ANY),),
        translate=translations.doubt_nil_ids,
        count=count_ids,
    ),
    Workload(
        name="lock",
        summary="The calls are linearizable.",
        calls=(Signature("acquire"), Signature("release")),
    ),
    Workload(
        name="monotonic",
        summary="The rising values of all keys, and real time, order the calls without a cycle.",
        calls=(
            Signature("inc", SCALAR.called("key"), map_to(INTEGER)),
            Signature("read", UNUSED, map_to(INTEGER.or_nil())),
        ),
        sign=signs.has_increments_by_key,
        scope=Scope.RULE,
        rule=lambda history: monotonic.check(history),
    ),
    Workload(
        name="causal",
        summary="Each read returns the preceding write, and each `:link` is the preceding `:position`.",
        calls=(
            Signature("read-init", result=INTEGER.or_nil()),
            Signature("read", result=INTEGER.or_nil()),
            Signature("write", INTEGER, NOTHING),
        ),
        sign=signs.has_call("read-init"),
        scope=Scope.RULE,
        rule=lambda history: causal.check(history),
    ),
    Workload(
        name="g2",
        summary="At most one insert of each key succeeds.",
        calls=(
            Signature("insert", pair(SCALAR.called("a").or_nil(), SCALAR.called("b").or_nil())),
            Signature("read", UNUSED, COLLECTION.or_nil()),
        ),
        sign=signs.has_competing_inserts,
        scope=Scope.RULE,
        rule=lambda history: inserts.check(history),
    ),
    Workload(
        name="upsert",
        summary="At most one upsert of each key succeeds, and no read finds two records.",
        calls=(Signature("upsert"), READ_ALL),
        sign=signs.has_call("upsert"),
        scope=Scope.RULE,
        rule=lambda history: inserts.check(history),
    ),
    Workload(
        name="versioned-register",
        summary="The calls are linearizable, and each update adds 1 to the version.",
        calls=(
            Signature("read", UNUSED, _VERSIONED),
            Signature("write", pair(_NO_VERSION, ANY), _VERSIONED),
            Signature("cas", pair(_NO_VERSION, pair(ANY.called("old"), ANY.called("new"))), _VERSIONED),
        ),
        sign=signs.has_versions,
        model=VersionedRegister(),
    ),
    Workload(
        name="register",
        summary="The calls are linearizable.",
        calls=(
            Signature("read", result=ANY),
            Signature("write", ANY),
            Signature("cas", ANY.called("[old new]")),
        ),
        sign=signs.has_call("write", "cas"),
    ),
    Workload(
        name="long-fork",
        summary="No two reads of the same keys each have a write that the other lacks.",
        calls=_TRANSACTIONS,
        steps=(READ, WRITE),
        sign=signs.has_single_writes,
        scope=Scope.STRONGER,
        rule=lambda history: long_forks.check(history),
    ),
    Workload(
        name="append",
        summary="The transactions are strictly serializable.",
        calls=_TRANSACTIONS,
        steps=(READ, APPEND),
        sign=signs.has_appends,
    ),
    Workload(
        name="wr",
        summary="The same, on registers with unique values.",
        calls=_TRANSACTIONS,
        steps=(READ, WRITE),
        sign=signs.has_unique_writes,
    ),
    Workload(
        name="multi-register",
        summary="The same, with any values.",
        calls=_TRANSACTIONS,
        steps=(READ, WRITE),
    ),
    Workload(
        name="kafka",
        summary="No record is lost, unseen, duplicated, aborted, skipped or out of order.",
        calls=(
            Signature("send", LOG_STEPS),
            Signature("poll", LOG_STEPS),
            Signature("txn", LOG_STEPS),
            Signature("assign", UNUSED),
            Signature("subscribe", UNUSED),
            Signature("crash", UNUSED),
            Signature("debug-topic-partitions", UNUSED),
        ),
        translate=translations.doubt_rebalances,
        model="log",
        splits_keys=True,
        levels=("exactly-once", "in-order"),
        count=count_anomalies({"lost": "lost-write", "unseen": "unseen", "duplicated": "duplicate"}),
    ),
)
JEPSEN_WORKLOADS: Final = {workload.name: workload for workload in _DECLARATIONS}
