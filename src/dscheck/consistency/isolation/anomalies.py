"""Name and describe the anomalies that the engine finds in a dependency graph.

A cycle is named after its edges. This one has a wr edge from ann to bob and an rw edge back. With exactly one
anti-dependency (an rw or predicate edge) it is a G-single, commonly a "fractured read":

    ann: w(x, 1); w(y, 1)
    bob: r(x) = 1; r(y) = nil

The formal names are Adya's (1999; with Liskov and O'Neil, ICDE 2000) and Elle's (VLDB 2020). The engine
searches for these shapes:

    G0                         only ww edges
    G1c                        ww and wr edges
    G-single                   exactly one anti-dependency
    G-nonadjacent              several anti-dependencies, no two of them adjacent
    G2-item                    two adjacent rw edges
    G2                         a predicate edge
    item                       any number of rw edges, but at least one, and no predicate edge
    prefix                     each anti-dependency follows a wr, session or real-time edge
    monotonic, atomic, causal  a read missed a write that the level of this name required it to see
    lost-update                two transactions overwrote the version that both had read
"""

from collections import Counter
from collections.abc import Iterable, Sequence
from itertools import takewhile
from typing import Final, NamedTuple

from dscheck.common.formatting import join_with_and
from dscheck.consistency.definitions.isolation_levels import get_order_suffix
from dscheck.consistency.isolation.explanations import (
    EdgeExplainer,
    Step,
    format_excerpt,
    has_observed,
    is_same,
    iter_external_reads,
    iter_reads,
    iter_writes,
)
from dscheck.consistency.level_result import INTERRUPT_REASON, Anomaly, Edge, Witness
from dscheck.consistency.operation_formatting import explain_look_alike, format_value
from dscheck.histories.history import History
from dscheck.specifications.equality import typed_key


class DirectFinding(NamedTuple):
    """The key and the values are value codes."""

    kind: str
    """A key of DIRECT_ANOMALY_NAMES."""
    key: int
    element: int
    """The value, or the element of a list, that is wrong."""
    value_read: int
    row: int
    """The transaction that read it."""
    other_row: int
    """The other transaction involved, usually the writer."""


class Cycle(NamedTuple):
    steps: list[Step]
    is_shortest: bool
    """Whether its class certainly has no shorter one."""
    edges_on_cycles: int
    """The number of edges that the engine found to be on cycles of this class."""
    interrupted: bool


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
"""The formal and the common name of each kind of finding."""
_LEVEL_SHAPES: Final = ("prefix", "item", "monotonic", "atomic", "causal", "lost-update")
"""The shapes that are not formal names themselves. A cycle of such a shape is named after its edges."""
_EDGE_ORDER: Final = ("wr", "rw", "ww", "session", "real-time")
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
    first: dict[str, DirectFinding] = {}
    counts: Counter[str] = Counter()
    for finding in findings:
        first.setdefault(finding.kind, finding)
        counts[finding.kind] += 1
    return {
        kind: _build_direct_anomaly(history, explainer, finding, counts[kind])
        for kind, finding in first.items()
    }


def _build_direct_anomaly(
    history: History, explainer: EdgeExplainer, finding: DirectFinding, count: int
) -> Anomaly:
    kind, key_code, _, _, row, other_row = finding
    # In a lost update, both transactions read the key before they wrote it. If one of these reads was an
    # unmatched read, the anomaly is a phantom.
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
    kind, row, other_row = finding.kind, finding.row, finding.other_row
    key, element, read = map(history.values.value, (finding.key, finding.element, finding.value_read))
    reader = explainer.format_name(row)
    writer = explainer.format_name(other_row)
    value = format_value(element)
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
    # Two kinds remain, "lost" and "incompatible". Suppose that the other transaction appended 1 and then 2,
    # and that `element` is 2. Its `earlier_appends` are then [1]. A read of [2] has lost 1, and a read of
    # [2, 1] has an incompatible order.
    earlier_appends = list(
        takewhile(lambda value: value != element, iter_writes(history.operation(other_row), key))
    )
    if kind == "lost":
        missing = [format_value(earlier) for earlier in earlier_appends if earlier not in read]
        lack = (
            f"lacks {missing[0]}"
            if missing
            else f"has {format_value(earlier_appends[0])} only from the start"
        )
        return f"{prefix}, which {lack}, although {writer} appended it before {value}."
    # The order is incompatible: with another read, or else with the order of one transaction's appends. In
    # the first case the other transaction is a reader, although its name is in `writer`.
    for other_read in iter_external_reads(history.operation(other_row), key):
        if any(left != right for left, right in zip(read, other_read, strict=False)):
            other_text = f"{writer} read {format_excerpt(other_read, element)}"
            return f"{prefix}, and {other_text}, but neither is a prefix of the other."
    order = f"in which {value} precedes {format_value(earlier_appends[-1])}"
    return f"{prefix}, {order}, but {writer} appended them in the opposite order."


def build_cycle_anomaly(explainer: EdgeExplainer, shape: str, cycle: Cycle) -> Anomaly:
    steps, is_shortest, edges_on_cycles, interrupted = cycle
    if interrupted:
        explainer.abort_reason = INTERRUPT_REASON
    edges = tuple(explainer.build_edge(step) for step in steps)
    name, everyday = classify_cycle(shape, edges)
    # A third transaction may be the evidence for an edge, as a read of [1, 2] is for a ww edge.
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
    """Return a cycle's name in the literature (with any session or real-time suffix) and its common name.

    The shapes "prefix" and "item" allow any number of anti-dependencies. With one, the cycle is a G-single.
    With more, a "prefix" cycle is a G-nonadjacent, and an "item" cycle a G2-item. For example, the edges rw
    and session under the shape "prefix" give ("G-single-session", "stale read within a session").

    The common name comes from a familiar pattern of edges, if there is one. Otherwise it is that of the
    formal name, except that "causal" and "prefix" have their own.
    """
    kinds = [edge.kind for edge in edges]
    anti_dependencies = sum(kind in ("rw", "predicate") for kind in kinds)
    if anti_dependencies == 1 and shape in _LEVEL_SHAPES:
        name = "G-single"
    else:
        name = {"prefix": "G-nonadjacent", "item": "G2-item"}.get(shape, shape)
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
    # In a long fork, two readers see two writes in opposite orders, so wr and rw edges alternate. Under the
    # shape "G2-item" the two rw edges are adjacent instead.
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


def describe_cycle(explainer: EdgeExplainer, edges: Sequence[Edge]) -> str:
    if len(edges) == 2:
        names = [explainer.format_name(edge.source) for edge in edges]
        return _describe_two_cycle(explainer, edges) or f"{join_with_and(names)} form a dependency cycle."
    names = [explainer.format_name(edge.source) for edge in edges[:4]]
    match [edge.kind for edge in edges]:
        case ["rw", "wr", "rw", "wr"]:
            first_reader, missed, second_reader, seen = names
        case ["wr", "rw", "wr", "rw"]:
            seen, first_reader, missed, second_reader = names
        case _:
            members = join_with_and(names) if len(edges) <= len(names) else f"{len(edges):,} transactions"
            return f"{members} form a dependency cycle."
    return (
        f"{first_reader} saw the write of {seen} but not that of {missed}, "
        f"while {second_reader} saw the opposite."
    )


def _describe_two_cycle(explainer: EdgeExplainer, edges: Sequence[Edge]) -> str:
    """Return "" if there is no specific wording for these edges."""
    # In a history of sets, an edge's key is a pair (set, element), which these sentences do not fit.
    if explainer.is_set or any(edge.kind not in _EDGE_ORDER for edge in edges):
        return ""
    for edge in edges:
        if edge.kind == "rw" and _has_seen_on_reread(explainer.history, edge):
            reader, writer = explainer.format_name(edge.source), explainer.format_name(edge.target)
            return f"{reader} read key {format_value(edge.key)} both before and after {writer} wrote to it."
    # `first` leads from source to target, and `second` leads back. Sorting leaves one case for each pair of
    # kinds, and `_` below stands for a session or real-time edge: the target ran before the source.
    first, second = sorted(edges, key=lambda edge: _EDGE_ORDER.index(edge.kind))
    source, target = explainer.format_name(first.source), explainer.format_name(first.target)
    first_key, second_key = (f"key {format_value(edge.key)}" for edge in (first, second))
    is_same_key = is_same(first.key, second.key)
    match first.kind, second.kind:
        case "wr", "wr":
            return f"{source} and {target} each read a write of the other."
        case "wr", "rw":
            return f"{target} saw the write of {source} to {first_key}, but not its write to {second_key}."
        case "wr", "ww":
            return (
                f"{target} saw the write of {source} to {first_key}, "
                f"but wrote to {second_key} before {source} did."
            )
        case "wr", _:
            return f"{target} saw the write of {source} to {first_key}, but completed before {source} began."
        case "rw", "rw" | "ww" if is_same_key and _has_common_read(explainer.history, first):
            return describe_lost_update(explainer, (first.source, first.target), first.key)
        case "rw", "rw":
            return f"{source} and {target} each read a version that the other overwrote."
        case "rw", "ww":
            return (
                f"{source} missed the write of {target} to {first_key}, "
                f"but wrote to {second_key} after {target} did."
            )
        case "rw", _:
            return f"{source} missed the earlier write of {target} to {first_key}."
        case "ww", "ww" if is_same_key:
            return f"{source} wrote to {first_key} both before and after {target} did."
        case "ww", "ww":
            return f"{source} wrote to {first_key} before {target} did, but wrote to {second_key} after it."
    return ""


def describe_lost_update(explainer: EdgeExplainer, rows: tuple[int, int], key: object) -> str:
    names = join_with_and(map(explainer.format_name, sorted(rows)))
    return f"{names} read the same version of key {format_value(key)}, and both overwrote it."


def _has_seen_on_reread(history: History, rw_edge: Edge) -> bool:
    reader, writer = history.operation(rw_edge.source), history.operation(rw_edge.target)
    written = list(iter_writes(writer, rw_edge.key))
    return any(has_observed(read, value) for _, read in iter_reads(reader, rw_edge.key) for value in written)


def _has_common_read(history: History, edge: Edge) -> bool:
    source_reads, target_reads = (
        [None if read == () else read for _, read in iter_reads(history.operation(row), edge.key)]
        for row in (edge.source, edge.target)
    )
    return any(is_same(read, other_read) for read in source_reads for other_read in target_reads)
