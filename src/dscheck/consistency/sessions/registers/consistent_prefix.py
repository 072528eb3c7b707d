"""Check consistent prefix: every read returns the state after some prefix of one order of all writes.

(Terry: Replicated data consistency explained through baseball, CACM 56(12), 2013.) That order must respect
each session's order of writes, and what is known of each key's order of versions. Here bob's transaction saw
ann's second write without her first, which is no prefix:

    ann: write(x, 1); write(y, 1)
    bob: one transaction with r(x) = nil; r(y) = 1

A read of one key is easy to satisfy, by the prefix that ends with the write that it saw. So only transactions
that read several keys constrain the order. The engine searches for it, and this module explains the result.
"""

from collections.abc import Iterable
from typing import Final

import numpy as np

from dscheck import _engine
from dscheck.common.limits import Limits
from dscheck.consistency.definitions.bounds import BoundedLevel
from dscheck.consistency.level_result import Anomaly, Finding
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.consistency.sessions.accesses import SHADOWED, Sources
from dscheck.consistency.sessions.explanations import AccessExplainer
from dscheck.consistency.sessions.registers import contradictions

ALGORITHM: Final = (
    "acyclicity if the version orders of keys that are read together are known, O(n log n); otherwise "
    "saturation to refute, an order close to real time to prove, and exhaustive search up to 64 operations "
    "(the problem is NP-complete: Biswas and Enea 2019)"
)


def check_level(
    engine_accesses: _engine.Accesses, explainer: AccessExplainer, _level: BoundedLevel, limits: Limits
) -> Finding:
    if (read := _find_intermediate_read(engine_accesses, explainer)) is not None:
        return Finding((read,))
    # `holds` is None if the search is undecided. `cycle` lists the accesses that refute the level.
    holds, cycle, stop = engine_accesses.prefix(seconds=limits.seconds, memory=limits.memory)
    if stop:
        return Finding(stop=stop)
    # A contradictory key rules out a pass.
    if holds is None:
        contradictory = contradictions.check_version_orders(engine_accesses, explainer)
        return contradictory or Finding(
            inconclusive=Reason(
                "the search found neither a valid order of the writes nor a proof that none exists",
                Remedy.SMALLER_RUN,
            )
        )
    if holds:
        return contradictions.check_version_orders(engine_accesses, explainer) or Finding()
    if not cycle:  # an exhaustive search refuted the level, so there is no small witness
        all_accesses = range(len(explainer.accesses))
        count = len(set(map(explainer.get_row, all_accesses)))
        return _report_violation(
            explainer,
            all_accesses,
            f"these {count:,} operations have no order in which every read sees a prefix of the writes",
        )
    sentence = (
        f"{explainer.describe(cycle[0])}: the writes have no order in which every read sees a prefix, "
        f"because {explainer.describe_cycle(cycle)}"
    )
    return _report_violation(explainer, cycle, sentence)


def _report_violation(explainer: AccessExplainer, shown: Iterable[int], sentence: str) -> Finding:
    witness, everyday = explainer.build_witness(shown, sentence), "writes were seen out of order"
    return Finding((Anomaly(name="not a prefix", everyday=everyday, witness=witness),))


def _find_intermediate_read(engine_accesses: _engine.Accesses, explainer: AccessExplainer) -> Anomaly | None:
    """Find a read of a value that its writer overwrote before committing. No prefix produces it."""
    columns = explainer.accesses.columns
    access, source = Sources.of(engine_accesses)
    reads = np.flatnonzero(source >= 0)
    row, flags = columns["row"], columns["flags"].astype(np.int64)
    # Only a write's own transaction may read it if that transaction overwrote it.
    is_intermediate = (flags[source[reads]] & SHADOWED != 0) & (row[source[reads]] != row[access[reads]])
    if not is_intermediate.any():
        return None
    index = int(np.flatnonzero(is_intermediate)[0])
    read, write = int(access[reads[index]]), int(source[reads[index]])
    sentence = (
        f"{explainer.describe(read)}, but the writing transaction overwrote that value before committing"
    )
    witness = explainer.build_witness([write, read], sentence, minimal=True)
    everyday, count = "intermediate read", int(is_intermediate.sum())
    return Anomaly(
        name="not a prefix", everyday=everyday, witness=witness, key=explainer.get_key(read), count=count
    )
