"""Check PRAM and the three variants of causal consistency, by searching for bad patterns.

    causal-consistency   CC: each read is explained by some order of its causal past
    causal-convergence   CCv: CC, and all reads agree on one order of the writes
    causal-memory        CM: CC, and one order of each session's past explains all its reads
    pram                 each session's reads fit an order of all writes that respects every session order

The causal past of an operation is what leads to it through session order and through reads of writes. A level
holds if none of a few patterns occurs. For example, bob's last read here is a WriteCOInitRead: it returns the
initial value, although a write of x is in its causal past.

    ann: write(x, 1); write(y, 1)
    bob: read(y) -> 1; read(x) -> nil

The engine returns a pattern as a path or cycle of accesses, and this module explains it. All four levels are
decided exactly if the source of each read is known. All but CC must respect the recorded version order.

For CM and PRAM, the view of a session is the order of writes that its reads imply: if it reads w2 while w1 of
the same key is visible to it, w1 must precede w2. Saturation adds such orders until no more follow. The costs
below are for n accesses in k sessions.

(Bouajjani, Enea, Guerraoui, Hamza: On verifying causal consistency, POPL 2017; PRAM: Lipton and Sandberg
1988; causal memory: Ahamad, Neiger, Burns, Kohli, Hutto 1995.)
"""

from collections.abc import Sequence
from typing import Final, NamedTuple

from dscheck import _engine
from dscheck.common.limits import Limits
from dscheck.consistency.definitions.bounds import BoundedLevel
from dscheck.consistency.level_result import Anomaly, Edge, Finding
from dscheck.consistency.sessions.explanations import AccessExplainer

_PATTERNS: Final = "bad patterns (Bouajjani, Enea, Guerraoui, Hamza, POPL 2017)"
ALGORITHMS: Final = {
    "causal-memory": f"{_PATTERNS}: saturation of each session's view, O(k n) if few steps repeat, "
    "O(k n r) at worst",
    "causal-convergence": f"{_PATTERNS}: vector clocks and one acyclicity test, O(n k log n)",
    "causal-consistency": f"{_PATTERNS}: vector clocks, O(n k log n)",
    "pram": "saturation of each session's view, as for causal memory without others' reads (Lipton and "
    "Sandberg 1988), O(k n) if few steps repeat, O(k n r) at worst",
}
_COMMON_NAMES: Final = {
    "CyclicCO": "an effect before its cause",
    "WriteCOInitRead": "a read missed a causally earlier write",
    "WriteCORead": "a read returned a causally overwritten value",
    "CyclicCF": "readers disagree on which write came last",
    "WriteHBInitRead": "a read missed a write in its session's view",
    "CyclicHB": "one session's reads fit no order of the writes",
}
"""By the pattern's name in the paper. CO is causal order, CF conflict order, and HB happens-before."""


class _Step(NamedTuple):
    """An edge of a pattern: two ordered accesses."""

    earlier: int
    later: int
    read: int = -1
    """The read that shows their order; -1 if no read is needed to show it."""


def check_level(
    engine_accesses: _engine.Accesses, explainer: AccessExplainer, level: BoundedLevel, limits: Limits
) -> Finding:
    pattern, stop = engine_accesses.pattern(level.name, seconds=limits.seconds, memory=limits.memory)
    if stop:
        return Finding(stop=stop)
    if pattern is None:
        return Finding()
    if level.name == "causal-memory" and "HB" in pattern[0]:
        # One causally stale read reorders writes in its session's view, and so can make that session's
        # correct reads look wrong. A pattern of the causal order names the stale read itself.
        causal, _ = engine_accesses.pattern(
            "causal-consistency", seconds=limits.seconds, memory=limits.memory
        )
        pattern = causal or pattern
    return Finding((_build_anomaly(explainer, *pattern),))


def _build_anomaly(
    explainer: AccessExplainer,
    name: str,
    accesses: list[int],
    step_reads: list[int],
    session: int,
    supporting: list[int],
) -> Anomaly:
    """Explain a bad pattern.

    Args:
        name: a key of `_COMMON_NAMES`.
        accesses: a cycle, or a path from a write to the wrong read; each must precede the next. For
            WriteCORead, the path starts at the write that was read, and passes one that overwrote it. For
            the patterns that end in InitRead, it starts at the write that the read missed.
        step_reads: for each access, the read that shows that it precedes the next one, or -1.
        session: the session in whose view the pattern occurs, or -1 if it does in all.
        supporting: further accesses from which the steps follow.
    """
    is_cyclic = name.startswith("Cyclic")
    successors = [*accesses[1:], accesses[0]]
    steps = [_Step(*step) for step in zip(accesses, successors, step_reads, strict=True)]
    if not is_cyclic:
        steps.pop()
    newer = _find_overwrite(explainer, accesses) if name == "WriteCORead" else -1
    steps = _merge_session_steps(explainer, steps, keep=newer)
    edges = tuple(_build_edge(explainer, *step) for step in steps)
    view = f" in the view of {explainer.format_session(session)}" if session >= 0 else ""
    first, last = explainer.describe(accesses[0]), explainer.describe(accesses[-1])
    if is_cyclic:
        sentence = explainer.describe_cycle(step.earlier for step in steps) + view
    elif name == "WriteCORead":
        write = f": {explainer.describe(newer)}" if newer >= 0 else ""
        sentence = f"{last}, although that value was overwritten in its causal past{view}{write}"
    else:
        sentence = f"{last}, although an earlier write was visible to it{view}: {first}"
    if name == "WriteHBInitRead" and any(step.read >= 0 for step in steps):
        sentence += (
            "; that order follows from the session's other reads, so one of those may be wrong instead"
        )
    shown = [*supporting, *(access for step in steps for access in step if access >= 0)]
    witness = explainer.build_witness(shown, sentence, edges=edges)
    return Anomaly(
        name=name, everyday=_COMMON_NAMES[name], witness=witness, key=explainer.get_key(accesses[-1])
    )


def _find_overwrite(explainer: AccessExplainer, accesses: Sequence[int]) -> int:
    """Return the first write to the same key on the path from a write to its read, or -1."""
    key = explainer.accesses.columns["key"]
    between = (
        access for access in accesses[1:-1] if explainer.is_write(access) and key[access] == key[accesses[-1]]
    )
    return next(between, -1)


def _merge_session_steps(explainer: AccessExplainer, steps: Sequence[_Step], keep: int) -> list[_Step]:
    """Merge consecutive steps within a session, but keep the access `keep` as an end point.

    If a, b and c are in one session, a -> b and b -> c become a -> c, which shortens the explanation. `keep`
    is the overwriting write, which the explanation must show, or -1.
    """
    merged: list[_Step] = []
    for step in steps:
        is_mergeable = _is_session_step(explainer, step) and step.earlier != keep
        if merged and is_mergeable and _is_session_step(explainer, merged[-1]):
            merged[-1] = _Step(merged[-1].earlier, step.later)
        else:
            merged.append(step)
    # In a cycle, the last step and the first are consecutive too. At least two steps must remain.
    if len(merged) > 2:
        first, last = merged[0], merged[-1]
        is_cycle = last.later == first.earlier
        if is_cycle and _is_session_step(explainer, first) and _is_session_step(explainer, last):
            merged[0] = _Step(last.earlier, first.later)
            del merged[-1]
    return merged


def _is_session_step(explainer: AccessExplainer, step: _Step) -> bool:
    earlier, later, read = step
    return read < 0 and explainer.is_session_ordered(earlier, later)


def _build_edge(explainer: AccessExplainer, source: int, target: int, read: int) -> Edge:
    """With a `read`, both accesses are writes of one key. It returned the value of `target` although `source`
    was visible to it, so `target` is the newer one."""
    if read >= 0:
        reason = f"{explainer.describe(read)} although the first write was visible to it"
        return explainer.build_edge(source, target, "version", reason)
    return explainer.build_edge(source, target, *explainer.explain_order(source, target))
