"""The evidence in a text report: the anomalies, with the operations of their witnesses.

ann (line 1) and bob (line 2) read the same version of key x, and both overwrote it.
  line 1       ann          r(x) = nil; w(x, 1)
  line 2       bob          r(x) = nil; w(x, 2)
  lost update: violates repeatable-read, snapshot-isolation and 8 stronger levels
  also found: G1a (aborted read); 2 more of the same kind
"""

from collections.abc import Iterator, Sequence

from dscheck.common.formatting import join_first, join_with_and, plural, shorten
from dscheck.common.text import Line
from dscheck.consistency.level_result import Unexplained, Witness
from dscheck.consistency.linearizability import explanations
from dscheck.consistency.operation_formatting import cite, format_location, format_value
from dscheck.consistency.reports.anomaly_groups import AnomalyGroup
from dscheck.consistency.reports.witness_formatting import WitnessFormatter, elide_middle
from dscheck.histories.errors import shorten_words
from dscheck.histories.history import NEVER, Event, History

_MAX_EXPLAINED_GROUPS = 3
"""With `verbose`, so many other groups get their witnesses, as many again a sentence, and the rest a name."""
_WITNESS_END_OPERATIONS = 10
"""The number of operations shown at each end of a long witness."""


def format_evidence(
    history: History, evidence: Sequence[AnomalyGroup], further: Sequence[AnomalyGroup]
) -> list[Line]:
    """Show the `evidence` with its witnesses, and name the `further` groups in one line."""
    paragraphs = [list(_explain_group(history, group)) for group in evidence]
    if further:
        paragraphs[-1].append(Line("plain", f"  {summarise_further(evidence, further)}"))
    return _join_paragraphs(paragraphs)


def summarise_further(evidence: Sequence[AnomalyGroup], further: Sequence[AnomalyGroup]) -> str:
    shown = set(map(format_title, evidence))
    repeats = [group for group in further if format_title(group) in shown]
    parts = list(dict.fromkeys(format_title(group) for group in further if group not in repeats))
    if repeats:
        parts.append(_summarise_repeats(repeats))
    return f"also found: {'; '.join(parts)}"


def format_all_anomalies(
    history: History, evidence: Sequence[AnomalyGroup], groups: Sequence[AnomalyGroup]
) -> list[Line]:
    """Show the `evidence` and the groups that violate a new level, and one line for each other kind."""
    distinct, repeats = split_repeats([*evidence, *(group for group in groups if group not in evidence)])
    new = [group for group in distinct if group.breaks_new_level and group not in evidence]
    explained = [*evidence, *new[:_MAX_EXPLAINED_GROUPS]]
    paragraphs = [list(_explain_group(history, group)) for group in explained]
    others, repeats = ([group for group in part if group not in explained] for part in (distinct, repeats))
    return _join_paragraphs([*paragraphs, list(_list_other_groups(others, repeats))])


def _join_paragraphs(paragraphs: Sequence[Sequence[Line]]) -> list[Line]:
    lines: list[Line] = []
    for paragraph in paragraphs:
        if lines and paragraph:
            lines.append(Line("plain", ""))
        lines += (Line(line.role, shorten_words(line.text)) for line in paragraph)
    return lines


def _list_other_groups(others: Sequence[AnomalyGroup], repeats: Sequence[AnomalyGroup]) -> Iterator[Line]:
    for group in others[:_MAX_EXPLAINED_GROUPS]:
        yield Line("plain", f"also {format_title(group)}: {group.primary.witness.sentence}")
    if more := others[_MAX_EXPLAINED_GROUPS:]:
        yield Line("plain", f"also {join_with_and(map(format_title, more))}")
    if repeats:
        yield Line("plain", f"and {_summarise_repeats(repeats)}")


def split_repeats(groups: Sequence[AnomalyGroup]) -> tuple[list[AnomalyGroup], list[AnomalyGroup]]:
    """Split off the repeats: the groups that violate no new level and are not the first of their kind."""
    first_of_kind = {format_title(group): group for group in reversed(groups)}
    distinct = [
        group for group in groups if group.breaks_new_level or first_of_kind[format_title(group)] is group
    ]
    return distinct, [group for group in groups if group not in distinct]


def _summarise_repeats(repeats: Sequence[AnomalyGroup]) -> str:
    first = repeats[0].primary
    is_reported_by_key = _is_named_after_level(first.name) and first.key is not None
    if not is_reported_by_key:
        return f"{len(repeats):,} more of the same kind"
    # One group may count the violations on several keys, but names only one. The list of keys is then
    # partial.
    count = sum(group.primary.count for group in repeats)
    keys = join_with_and(f"key {format_value(group.primary.key)}" for group in repeats)
    return f"{count:,} more of the same kind, {'on' if count == len(repeats) else 'such as on'} {keys}"


def _is_named_after_level(name: str) -> bool:
    """Whether an anomaly's name only negates a level, like "not linearizable" and unlike "G2-item"."""
    return name.startswith("not ")


def _explain_group(history: History, group: AnomalyGroup) -> Iterator[Line]:
    witness = group.primary.witness
    yield Line("bad", f"{witness.sentence.removesuffix('.')}.")
    first, rest = group.operations[:_WITNESS_END_OPERATIONS], group.operations[_WITNESS_END_OPERATIONS:]
    formatter = WitnessFormatter(history, witness, group.primary.key)
    yield from (Line("step", f"  {formatter.format_line(row)}") for row in first)
    if len(rest) > _WITNESS_END_OPERATIONS:
        yield Line("note", f"  then {plural(len(rest) - _WITNESS_END_OPERATIONS, 'operation')}, not shown")
    yield from (Line("step", f"  {formatter.format_line(row)}") for row in rest[-_WITNESS_END_OPERATIONS:])
    # The sentence above covers a single edge.
    edges = witness.edges if len(witness.edges) > 1 else ()
    for _, edge in elide_middle(list(enumerate(edges))):
        yield Line("plain", f"    {'...' if edge is None else edge.sentence}")
    yield from (Line("plain", f"  {text}") for text in witness.details)
    is_known = len(witness.states) == 1 and witness.states[0] in witness.sentence
    if witness.impossible and not is_known and (states := describe_states(history, witness)):
        yield Line("plain", f"  {states}")
    if not repeats_headline(group):
        yield Line("plain", f"  {format_title(group)}: {format_consequences(group)}")


def describe_unexplained(history: History, unexplained: Unexplained) -> str:
    return (
        f"No violation was proved. The search stopped before it found an order for "
        f"{cite(history, unexplained.operation)}. That result may be right, and an earlier one may be wrong."
    )


def list_unexplained_rows(history: History, unexplained: Unexplained) -> list[int]:
    return sorted((unexplained.operation, *unexplained.neighbours), key=lambda row: int(history.invoked[row]))


def format_unexplained(history: History, unexplained: Unexplained) -> Iterator[Line]:
    """Show the call at which an undecided search stopped, marked with `?` among its neighbours."""
    yield Line("plain", shorten_words(describe_unexplained(history, unexplained)))
    formatter = WitnessFormatter(history, Witness(operations=(), sentence=""))
    for row in list_unexplained_rows(history, unexplained):
        mark = "?" if row == unexplained.operation else " "
        yield Line("step", shorten_words(f"{mark} {formatter.format_line(row)}"))


def describe_nearby_events(history: History, rows: Sequence[int]) -> str:
    """Name the faults and other events that overlap the period of a witness, and the last one before it."""
    if not (history.events and history.ordered_in_time and rows):
        return ""
    # An event's position is that of the next invocation or completion.
    positions = [int(column[row]) for column in (history.invoked, history.returned) for row in rows]
    first, last = min(positions), max(position for position in positions if position != NEVER)
    during = [_format_event(event) for event in history.events if event.begin <= last and event.end > first]
    parts = [f"during the witness: {join_first(list(dict.fromkeys(during)))}"] if during else []
    if before := [event for event in history.events if event.end <= first]:
        latest = max(reversed(before), key=lambda event: event.end)
        parts.append(f"last before the witness: {_format_event(latest)}")
    return "; ".join(parts)


def _format_event(event: Event) -> str:
    return f"{event.name} ({shorten(event.detail, 60)})" if event.detail else event.name


def describe_states(history: History, witness: Witness) -> str:
    """Say what the object can have held during the stuck operation, unless the witness's sentence does.

    Unless that operation is `impossible`, another result may be the wrong one, so the text is conditional.
    """
    if not witness.states or (states := explanations.describe_states(history, witness)) in witness.sentence:
        return ""
    condition = "" if witness.impossible else "if the other results are right, then "
    return f"{condition}while {format_location(history, witness.stuck[0])} ran, {states}"


def repeats_headline(group: AnomalyGroup) -> bool:
    """Whether a line with the group's levels would only restate the headline, such as "not linearizable"."""
    return group.levels == [group.primary.name.removeprefix("not ")]


def format_consequences(group: AnomalyGroup) -> str:
    violated = [*group.weakest_levels]
    if stronger_count := len(group.levels) - len(violated):
        violated.append(plural(stronger_count, "stronger level"))
    count = f"; {group.primary.count:,} occurrences found" if group.primary.count > 1 else ""
    others = "; there are more such cycles" if group.primary.has_others else ""
    return f"violates {join_with_and(violated)}{count}{others}"


def format_title(group: AnomalyGroup) -> str:
    """Return a title such as `G2-item (write skew)`, followed by the names of the group's other anomalies.

    If the formal name only names a violated level, the title is the everyday name alone.
    """
    name, everyday = group.primary.name, group.primary.everyday
    if name.removeprefix("not ") in group.levels:
        return everyday
    others = dict.fromkeys(
        anomaly.name
        for anomaly in group.anomalies
        if not _is_named_after_level(anomaly.name) and not anomaly.name.startswith(name)
    )
    return ", ".join([name if everyday in ("", name) else f"{name} ({everyday})", *others])
