"""Turn the engine's proof that a weak level, up to causal consistency, is violated into an anomaly.

The proof is a cycle in the commit order. A read returns the latest write that is visible to it. So if a
transaction read B's write although A's write of that key was visible to it, A committed before B. That is a
"version" edge from A to B. If several transactions wrote the value that a read returned, there is a cycle for
each choice of writers.
"""

from dataclasses import replace
from typing import NamedTuple

from dscheck import _engine
from dscheck.common.formatting import join_with_and
from dscheck.consistency.definitions.isolation_levels import Level, Order, get_order_suffix
from dscheck.consistency.isolation.registers.cycles import (
    CONTRADICTION,
    build_anomaly_from_cases,
    choose_mildest_name,
    describe_writer_choices,
    to_links,
)
from dscheck.consistency.isolation.registers.explanations import Link, LinkExplainer
from dscheck.consistency.level_result import Anomaly, Witness

_ANOMALY_NAMES = {
    "monotonic-atomic-view": ("OTV", "observed transaction vanishes"),
    "read-atomic": ("fractured reads", "only part of a transaction was seen"),
    "causal": ("causality violation", "an effect without its cause"),
}


class CommitEdge(NamedTuple):
    link: Link
    path: list[Link]
    """For a "version" edge, the path that made the source's write visible to the reader."""


CommitCycle = list[CommitEdge]


def list_commit_cycles(report: _engine.WeakLevelReport) -> list[CommitCycle]:
    return [[CommitEdge(Link(*link), to_links(path)) for link, path in cycle] for _, cycle in report.cases]


def build_weak_level_anomaly(
    explainer: LinkExplainer, level: Level, report: _engine.WeakLevelReport
) -> Anomaly:
    """Build the anomaly for a weak level: the simplest choice of writers is the witness, all are details."""
    if not report.cases:
        return build_anomaly_from_cases(explainer, report)
    cases = [
        _build_commit_anomaly(explainer, level, cycle, minimal=report.minimal)
        for cycle in list_commit_cycles(report)
    ]
    simplest = min(cases, key=lambda case: len(case.witness.edges))
    name, everyday = choose_mildest_name([(case.name, case.everyday) for case in cases], report)
    details = simplest.witness.details
    if len(cases) > 1:
        assumed = (" and ".join(describe_writer_choices(explainer, writers)) for writers, _ in report.cases)
        conclusions = (
            " ".join((witness.sentence, *(edge.sentence for edge in witness.edges), *witness.details))
            for witness in (case.witness for case in cases)
        )
        details = tuple(
            f"Suppose that {assumption}: {conclusion}"
            for assumption, conclusion in zip(assumed, conclusions, strict=True)
        )
    witness = replace(
        simplest.witness,
        operations=tuple(sorted(map(explainer.get_row, report.core))),
        details=(*details, *explainer.explain_excluded_writers(report.excluded_writers)),
    )
    return replace(simplest, name=name, everyday=everyday, witness=witness)


def _build_commit_anomaly(
    explainer: LinkExplainer, level: Level, cycle: CommitCycle, *, minimal: bool
) -> Anomaly:
    """Explain a commit-order cycle. If a single read causes it, show the cycle through that read.

        ann: w(x, 1); w(y, 1)
        bob: r(y) = 1; r(x) = nil

    Bob read ann's y, so her write of x was visible to him, yet he read the initial x. That gives a "version"
    edge from ann (`newer`) to the initial state (`older`), which precedes every transaction. This cycle does
    not even contain bob. So the witness shows another one: rw from bob to ann, and wr from ann back to bob.

    A cycle with no "version" edge, or with several, is shown as it is.
    """
    version_edges = [edge for edge in cycle if edge.link.kind == "version"]
    if len(version_edges) != 1:
        links = [link for link, _ in cycle]
        name, everyday = ("G1c", "circular information flow")
        if version_edges:
            name, everyday = _ANOMALY_NAMES[level.base]
        reasons = [link for _, path in version_edges for link in path]
        name += get_order_suffix({link.kind for link in (*links, *reasons)})
        path_transactions = [end for link in reasons for end in (link.source, link.target)]
        names = join_with_and(explainer.format_name(link.source) for link in links)
        sentence = explainer.explain_fractured_read(links) or f"{names} form a cycle in the commit order."
        witness = _build_witness(explainer, links, sentence, path_transactions, minimal=minimal)
        return Anomaly(name=name, everyday=everyday, witness=witness)
    # The reader returned the write of `older`, although that of `newer` was visible to it through `path`. The
    # other edges of the cycle, `between`, show that `older` is indeed older.
    [(stale, path)] = version_edges
    newer, older, key, reader = stale.source, stale.target, stale.key, stale.reader
    index = [link for link, _ in cycle].index(stale)
    between = [link for link, _ in cycle[index + 1 :] + cycle[:index]]
    links = [Link(reader, newer, "rw", key), *path]
    name, everyday = _classify_stale_read(level, links, key)
    name += get_order_suffix({link.kind for link in (*links, *between)})
    sentence = explainer.explain_stale_read(reader, older, newer, key)
    details = tuple(explainer.explain(link) for link in between)
    if older != 0 and details:
        details = (f"{explainer.format_name(older)} wrote the older version:", *details)
    others = [end for link in between for end in (link.source, link.target)]
    witness = replace(_build_witness(explainer, links, sentence, others, minimal=minimal), details=details)
    return Anomaly(name=name, everyday=everyday, witness=witness, key=explainer.get_key(key))


def _classify_stale_read(level: Level, links: list[Link], key: int) -> tuple[str, str]:
    """Name a stale read by `links`: its rw edge, then the path that made the newer write visible.

        path from the newer write to the reader    name
        one wr edge, on the same key               non-repeatable read
        one wr edge, on another key                the level's anomaly; fractured reads if the level is causal
        only session or only real-time edges       G-single, if the level includes that order
        any other                                  the level's anomaly, from `_ANOMALY_NAMES`

    One wr edge needs no chain of causes, so under causal consistency it gets the name for read atomicity.
    """
    kinds = {link.kind for link in links[1:]}
    if kinds == {"wr"} and len(links) == 2:
        if links[1].key == key:
            return "non-repeatable read", "two versions of one key in one transaction"
        return _ANOMALY_NAMES[level.base if level.base != "causal" else "read-atomic"]
    if kinds == {"session"} and level.order is not Order.NONE:
        return "G-single", "stale read of the session's own write"
    if kinds == {"real-time"}:
        return "G-single", "stale read"
    return _ANOMALY_NAMES[level.base]


def _build_witness(
    explainer: LinkExplainer, links: list[Link], sentence: str, others: list[int], *, minimal: bool
) -> Witness:
    numbers = {end for link in links for end in (link.source, link.target, link.reader)} | set(others)
    return Witness(
        operations=tuple(sorted(explainer.get_row(number) for number in numbers if number > 0)),
        sentence=sentence,
        edges=tuple(explainer.build_edge(link) for link in links),
        minimal=minimal,
    )


def build_unexplained_anomaly(explainer: LinkExplainer, cycle: CommitCycle) -> Anomaly:
    """Build an anomaly from the bare cycle, when there is no time to explain its edges."""
    names = map(
        explainer.format_name, dict.fromkeys(end for link, _ in cycle for end in (link.source, link.target))
    )
    numbers = {
        end
        for link, path in cycle
        for edge in (link, *path)
        for end in (edge.source, edge.target, edge.reader)
    }
    witness = Witness(
        operations=tuple(sorted(explainer.get_row(number) for number in numbers if number > 0)),
        sentence=f"{join_with_and(names)} form a cycle in the commit order.",
        details=("The check stopped before it could explain the cycle.",),
    )
    name, everyday = CONTRADICTION
    return Anomaly(name=name, everyday=everyday, witness=witness)
