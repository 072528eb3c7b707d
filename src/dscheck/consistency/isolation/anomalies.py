"""Classification and explanation of the anomalies in a dependency graph.

The names are Adya's (1999; with Liskov and O'Neil, ICDE 2000) and Elle's (VLDB 2020).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from itertools import takewhile
from typing import Final

from dscheck.consistency.isolation.cycle_summaries import describe_cycle, describe_lost_update
from dscheck.consistency.isolation.explanations import (
    EdgeExplainer,
    Step,
    format_excerpt,
    iter_external_reads,
    iter_writes,
)
from dscheck.consistency.isolation.levels import get_order_suffix
from dscheck.consistency.level_result import INTERRUPT_REASON, Anomaly, Edge, Witness
from dscheck.consistency.look_alikes import explain_look_alike
from dscheck.consistency.operation_formatting import format_value
from dscheck.histories.history import History
from dscheck.specifications.equality import typed_key

DirectFinding = tuple[str, int, int, int, int, int]
"""An anomaly without a cycle: its kind; the codes of the key, the element and the value read; the reader's
row; the other transaction's row.
"""
CycleResult = tuple[list[Step], bool, int, bool]
"""The steps of a cycle, whether it is certainly a shortest one, the number of edges on cycles of this class,
and whether the search was interrupted.
"""

DIRECT_ANOMALY_NAMES: Final = {
    "aborted-read": ("G1a", "aborted read"),
    "dirty-update": ("dirty update", "write on top of an aborted write"),
    "intermediate-read": ("G1b", "intermediate read"),
    "internal": ("internal", "own write not seen"),
    "future-read": ("future read", "own write seen before it was made"),
    "duplicate": ("duplicate elements", "one write took effect twice"),
    "lost": ("lost element", "an acknowledged element is missing"),
    "incompatible": ("incompatible order", "reads disagree on the order of elements"),
    "garbage": ("garbage read", "value that was never written"),
    "lost-update": ("lost update", "lost update"),
    "cyclic-versions": ("cyclic versions", "contradictory version order"),
}
_COMMON_CYCLE_NAMES: Final = {
    "G0": "dirty write",
    "G1c": "circular information flow",
    "G-single": "read skew",
    "G-nonadjacent": "conflicting snapshots",
    "prefix": "no common prefix",
    "G2-item": "write skew",
    "item": "write skew",
    "G2": "phantom",
    "causal": "effect without its cause",
}


def build_direct_anomalies(
    history: History, explainer: EdgeExplainer, findings: Iterable[DirectFinding]
) -> dict[str, Anomaly]:
    """Return one anomaly for each kind of finding, with the first finding as its witness."""
    first: dict[str, DirectFinding] = {}
    counts: Counter[str] = Counter()
    for finding in findings:
        first.setdefault(finding[0], finding)
        counts[finding[0]] += 1
    return {
        kind: _build_direct_anomaly(history, explainer, finding, counts[kind])
        for kind, finding in first.items()
    }


def _build_direct_anomaly(
    history: History, explainer: EdgeExplainer, finding: DirectFinding, count: int
) -> Anomaly:
    kind, key_code, _, _, row, other_row = finding
    by_predicate = (
        kind == "lost-update" and {(row, key_code), (other_row, key_code)} & explainer.unmatched_reads
    )
    name, everyday = ("G-single-predicate", "phantom") if by_predicate else DIRECT_ANOMALY_NAMES[kind]
    witness = Witness(
        operations=tuple(sorted({row, other_row})),
        sentence=_explain_finding(history, explainer, finding),
        minimal=True,
    )
    key = history.values.value(key_code)
    return Anomaly(name=name, everyday=everyday, witness=witness, key=key, count=count)


def _explain_finding(history: History, explainer: EdgeExplainer, finding: DirectFinding) -> str:
    kind, *codes, row, other_row = finding
    key, element, read = (history.values.value(code) for code in codes)
    reader, writer, value = (
        explainer.format_name(row),
        explainer.format_name(other_row),
        format_value(element),
    )
    read_text = format_excerpt(read, element) if isinstance(read, tuple | frozenset) else format_value(read)
    prefix = f"{reader} read {read_text} from key {format_value(key)}"
    match kind:
        case "aborted-read" if read.count(element) > 1:
            return f"{prefix}, which contains {value} twice. One was written by {writer}, which aborted."
        case "aborted-read":
            return f"{prefix}, but {value} was written by {writer}, which aborted."
        case "dirty-update":
            return f"{prefix}, in which {value} follows an element written by {writer}, which aborted."
        case "intermediate-read":
            return f"{prefix}, but {value} was not the final write of {writer} to that key."
        case "internal":
            return f"{reader} wrote {value} to key {format_value(key)}, but then read {read_text} from it."
        case "future-read":
            return f"{prefix}, but wrote {value} only later in the same transaction."
        case "duplicate":
            return f"{prefix}, which contains {value} twice, although it was written only once."
        case "garbage":
            hint = explain_look_alike(history, element)
            return f"{prefix}, but no transaction wrote {value}{f': {hint}' if hint else ''}."
        case "lost-update":
            return describe_lost_update(explainer, (row, other_row), key)
        case "cyclic-versions":
            return (
                f"{reader} and {writer} overwrote versions of key {format_value(key)} newer than their own."
            )
    earlier_appends = list(
        takewhile(lambda value: value != element, iter_writes(history.operation(other_row), key))
    )
    if kind == "lost":
        missing = next(value for value in earlier_appends if value not in read)
        return f"{prefix}, which lacks {format_value(missing)}, although {writer} appended it before {value}."
    for other_read in iter_external_reads(history.operation(other_row), key):
        if any(left != right for left, right in zip(read, other_read, strict=False)):
            other_text = f"{writer} read {format_excerpt(other_read, element)}"
            return f"{prefix}, and {other_text}, but neither is a prefix of the other."
    order = f"in which {value} precedes {format_value(earlier_appends[-1])}"
    return f"{prefix}, {order}, but {writer} appended them in the opposite order."


def build_cycle_anomaly(explainer: EdgeExplainer, shape: str, cycle: CycleResult) -> Anomaly:
    steps, is_shortest, edges_on_cycles, interrupted = cycle
    if interrupted:
        explainer.abort_reason = INTERRUPT_REASON
    edges = tuple(explainer.build_edge(step) for step in steps)
    name, everyday = classify_cycle(shape, edges)
    readers = {edge.shown_by for edge in edges if edge.shown_by is not None}
    return Anomaly(
        name=name,
        everyday=everyday,
        witness=Witness(
            operations=tuple(sorted({edge.source for edge in edges} | readers)),
            sentence=describe_cycle(explainer, edges),
            edges=edges,
            minimal=is_shortest,
        ),
        key=edges[0].key if len({typed_key(edge.key) for edge in edges}) == 1 else None,
        has_others=edges_on_cycles > len(steps),
    )


def classify_cycle(shape: str, edges: Sequence[Edge]) -> tuple[str, str]:
    """Return a cycle's name in the literature (with any session or real-time suffix) and its common name."""
    kinds = [edge.kind for edge in edges]
    anti_dependencies = sum(kind in ("rw", "predicate") for kind in kinds)
    shape_names = {"prefix": "G-nonadjacent", "item": "G2-item"}
    is_single = anti_dependencies == 1 and shape in (
        "prefix",
        "item",
        "monotonic",
        "atomic",
        "causal",
        "lost-update",
    )
    name = "G-single" if is_single else shape_names.get(shape, shape)
    everyday = (
        _find_common_name(shape, edges, kinds)
        or _COMMON_CYCLE_NAMES[shape if shape in ("causal", "prefix") else name]
    )
    if name in ("G-single", "G-nonadjacent") and "predicate" in kinds:
        name += "-predicate"
    return name + get_order_suffix(kinds), everyday


def _find_common_name(shape: str, edges: Sequence[Edge], kinds: list[str]) -> str | None:
    keys = {typed_key(edge.key) for edge in edges}
    sorted_kinds = sorted(kinds)
    if sorted_kinds == ["rw", "rw", "wr", "wr"] and shape != "G2-item":
        return "long fork"
    if len(edges) != 2:
        return "phantom" if "predicate" in kinds else None
    match sorted_kinds:
        case ["rw", "wr"]:
            return "non-repeatable read" if len(keys) == 1 else "fractured read"
        case ["rw", "ww"] if len(keys) == 1:
            return "lost update"
        case ["rw", "session"]:
            return "stale read within a session"
        case ["real-time", "rw"]:
            return "stale read"
        case ["real-time", "wr"]:
            return "read of the future"
        case ["rw", "rw"]:
            return "lost update" if len(keys) == 1 else "write skew"
    return "phantom" if "predicate" in kinds else None
