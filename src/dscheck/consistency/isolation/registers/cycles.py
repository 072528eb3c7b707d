"""Turn the engine's proof that no order of the writes satisfies an isolation level into an anomaly.

If the order of the writes is unknown, one cycle of dependencies may not be a proof: each possible order must
lead to one.

    ann: r(x) = nil; w(x, 1)
    bob: r(x) = nil; w(x, 2)

If ann wrote first (a ww edge from ann to bob), then bob read a value that ann overwrote (an rw edge back to
ann). The opposite order gives the opposite cycle. For a strong level, the proof is a list of such `Case`s.
"""

from collections.abc import Sequence
from typing import Final, NamedTuple

from dscheck import _engine
from dscheck.common.formatting import join_with_and
from dscheck.consistency.definitions.implications import collect_implied
from dscheck.consistency.definitions.isolation_levels import (
    IMPLICATIONS,
    LEVELS,
    find_violated_levels,
    get_order_suffix,
)
from dscheck.consistency.isolation.registers.explanations import ExcludedWriters, Link, LinkExplainer
from dscheck.consistency.level_result import Anomaly, Witness

CONTRADICTION: Final = ("no commit order", "contradictory reads")
"""The names of an anomaly whose class depends on the version order or on the choice of writers."""
_LOST_UPDATE: Final = ("lost update", "two transactions replaced the same version")
"""A special case of G-single."""

WriteOrder = tuple[int, int, int]
"""The earlier writer, the later writer and the key."""
WriterChoices = Sequence[tuple[int, int, int]]
"""The reader, the key and the assumed writer of each read that has several possible writers."""


class Case(NamedTuple):
    """One case of a proof: if the reads have these writers, and the writes these orders, there is a cycle."""

    writers: WriterChoices
    orders: list[WriteOrder]
    lemmas: list[tuple[WriteOrder, list[Link]]]
    """The write orders that follow, each with the cycle that the opposite order would close."""
    cycle: list[Link]


def list_cases(report: _engine.StrongLevelReport) -> list[Case]:
    return [
        Case(writers, orders, [(order, to_links(opposite)) for order, opposite in lemmas], to_links(cycle))
        for writers, orders, lemmas, cycle in report.cases
    ]


def to_links(edges: Sequence[tuple[int, int, str, int, int]]) -> list[Link]:
    return [Link(*edge) for edge in edges]


def build_anomaly_from_cases(
    explainer: LinkExplainer,
    report: _engine.StrongLevelReport | _engine.WeakLevelReport,
    cases: Sequence[Case] = (),
) -> Anomaly:
    """Build an anomaly with the cycle of the simplest case as its witness, and the proof as details.

    Without cases, it only lists `report.core`: transactions that violate the level by themselves.
    """
    rows = tuple(sorted(map(explainer.get_row, report.core)))
    if not cases:
        sentence = "No order of these transactions explains what they read."
        witness = Witness(operations=rows, sentence=sentence, minimal=report.minimal)
        name, everyday = CONTRADICTION
        return Anomaly(name=name, everyday=everyday, witness=witness)
    cycle = min(cases, key=lambda case: (len(case.lemmas), len(case.cycle))).cycle
    cycles = []
    for case in cases:
        cycles += [case.cycle, *(opposite for _, opposite in case.lemmas)]
    name, everyday = choose_mildest_name([classify_cycle(explainer, cycle) for cycle in cycles], report)
    names = [explainer.format_name(link.source) for link in cycle]
    sentence = f"{join_with_and(names)} form a dependency cycle."
    if len(cases) > 1:
        sentence += f" This is one of {len(cases)} cases, each of which leads to a cycle."
    keys = {link.key for link in cycle if link.key >= 0}
    witness = Witness(
        operations=rows,
        sentence=sentence,
        edges=tuple(explainer.build_edge(link) for link in cycle),
        details=(
            *_format_proof(explainer, cases),
            *explainer.explain_excluded_writers(report.excluded_writers),
        ),
        minimal=report.minimal,
    )
    key = explainer.get_key(keys.pop()) if len(keys) == 1 else None
    return Anomaly(name=name, everyday=everyday, witness=witness, key=key)


def classify_cycle(explainer: LinkExplainer, cycle: Sequence[Link]) -> tuple[str, str]:
    """Return a cycle's name in Adya's and Elle's terms, and its common name.

        rw edges in the cycle           name
        none                            G0; G1c if there is a wr edge
        one                             G-single
        several, no two adjacent        G-nonadjacent
        several, two of them adjacent   G2-item

    The header's example is a special case: two transactions that conflict on one key, without a wr edge, are
    a lost update. A predicate edge makes a phantom.
    """
    kinds = [link.kind for link in cycle]
    has_predicate = any(explainer.classify(link) == "predicate" for link in cycle)
    rw_count = kinds.count("rw")
    keys = {link.key for link in cycle if link.kind in ("rw", "ww")}
    suffix = get_order_suffix(kinds)
    if rw_count == 0:
        name, everyday = ("G0", "dirty write") if "wr" not in kinds else ("G1c", "circular information flow")
    elif len(cycle) == 2 and len(keys) == 1 and not suffix and "wr" not in kinds:
        return ("G-single-predicate", "phantom") if has_predicate else _LOST_UPDATE
    elif rw_count == 1:
        name, everyday = "G-single", "stale read" if suffix and len(cycle) == 2 else "read skew"
    elif all(kinds[index] != "rw" or kinds[index - 1] != "rw" for index in range(len(kinds))):
        name, everyday = "G-nonadjacent", "long fork" if rw_count == 2 else "forks"
    else:
        name, everyday = "G2-item", "write skew"
    if has_predicate:
        name, everyday = "G2" if name == "G2-item" else f"{name}-predicate", "phantom"
    return name + suffix, everyday


def choose_mildest_name(
    names: Sequence[tuple[str, str]], report: _engine.StrongLevelReport | _engine.WeakLevelReport
) -> tuple[str, str]:
    """Return the formal and the common name of the mildest anomaly that the proof allows.

    The history does not show which case really happened, so the name must not claim more than all of them
    show. A candidate is the mildest if every other candidate violates all the levels that it violates. For
    example, read skew violates snapshot isolation and serializability, but write skew only the latter. So of
    these two, write skew is chosen. If no candidate is the mildest, the result is CONTRADICTION.

    The candidates are `names`, and those from `ExcludedWriters`, since such a writer may still have been the
    real source. If it ran after the read, that would be a read of the future. If it was overwritten before,
    it would be a stale read.
    """
    candidates = dict.fromkeys(names)
    for excluded in map(ExcludedWriters._make, report.excluded_writers):
        order = get_order_suffix(["real-time" if excluded.needs_real_time else "session"])
        future_read = ("G1c" + order, "circular information flow")
        stale_read = ("G-single" + order, "stale read")
        candidates[future_read if excluded.excluded_by == excluded.reader else stale_read] = None
    violated = {candidate: _find_all_violated_levels(*candidate) for candidate in candidates}
    return next(
        (
            candidate
            for candidate in candidates
            if all(violated[candidate] <= others for others in violated.values())
        ),
        CONTRADICTION,
    )


def _find_all_violated_levels(name: str, everyday: str) -> set[str]:
    direct = find_violated_levels(name, everyday)
    return {level for level in LEVELS if direct & {level, *collect_implied(level, IMPLICATIONS)}}


def _format_proof(explainer: LinkExplainer, cases: Sequence[Case]) -> list[str]:
    texts: list[str] = []
    for writers, orders, lemmas, cycle in cases:
        assumed = [
            *describe_writer_choices(explainer, writers),
            *(_describe_write_order(explainer, order) for order in orders),
        ]
        if assumed:
            texts.append(f"Suppose that {' and '.join(assumed)}:")
        for order, opposite in lemmas:
            # The sentence mentions the opposite order itself. But the cycle may have a read in its place.
            earlier, later, key = order
            steps = _explain_path(
                explainer, [one for one in opposite if one != Link(later, earlier, "ww", key)]
            )
            texts.append(
                f"{_describe_write_order(explainer, order)}, since the opposite order would create a cycle: "
                f"{steps}"
            )
        if assumed:
            texts.append(f"Then {_explain_path(explainer, cycle)}")
    return list(dict.fromkeys(texts))


def _explain_path(explainer: LinkExplainer, links: Sequence[Link]) -> str:
    return "; ".join(explainer.explain(link).removesuffix(".") for link in links) + "."


def describe_writer_choices(explainer: LinkExplainer, writers: WriterChoices) -> list[str]:
    links = [Link(writer, reader, "wr", key) for reader, key, writer in writers]
    return [explainer.explain(link).removesuffix(".") for link in links]


def _describe_write_order(explainer: LinkExplainer, order: WriteOrder) -> str:
    earlier, later, key = order
    return explainer.explain(Link(earlier, later, "ww", key)).removesuffix(".")
