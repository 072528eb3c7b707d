"""The statistics of a search as rows of its report, and the result for each property.

covered   288 states, 1,145 transitions, 10 steps deep
visited   80 of them; the others differ only by a renaming of rm1, rm2, rm3
checked   consistent, transaction_commit
reached   all_commit after 10 steps, all_abort after 3 steps
cost      0.6 s
"""

from collections.abc import Iterator
from itertools import islice
from shlex import quote

from dscheck.checker.search.diagnostics.profile import format_summary_rows, is_mostly_python
from dscheck.checker.search.diagnostics.properties import CheckedProperty
from dscheck.checker.search.reduction.symmetry import SymmetryStats
from dscheck.checker.search.reports.headline import (
    checks_nothing,
    format_range,
    format_scope,
    format_states,
)
from dscheck.checker.search.search_outcome import SearchOutcome
from dscheck.common.formatting import format_duration, plural
from dscheck.common.report.tree import Row
from dscheck.common.text import escape_unprintable
from dscheck.common.verdict import Verdict


def format_summary(result: SearchOutcome, *, verbose: bool) -> Iterator[tuple[str, str]]:
    yield from _format_covered(result)
    if result.verdict is Verdict.HOLDS and (checked := _list_checked(result)):
        yield "checked", ", ".join(checked)
    if result.is_finished and checks_nothing(result) and result.terminal_states:
        states = plural(result.terminal_states, "state")
        yield "terminal", f"{states} with no enabled step; --deadlock shows a run to the nearest"
    if result.stuck:
        yield "stuck", f"{plural(result.stuck, 'state')} cannot reach the goal"
    if result.verdict in (Verdict.HOLDS, Verdict.UNDECIDED):
        yield from _format_skipped(result)
        yield from _format_goals(result)
        yield from _format_counts(result)
    yield from _format_cost(result, verbose)
    if stats := result.cluster:
        lost = f"; {plural(stats.losses, 'round')} repeated after losing a worker" if stats.losses else ""
        yield "cluster", f"{plural(stats.workers, 'worker')}{lost}" if stats.workers else "not used"
    if result.request.accept_walks and result.walks is not None and result.finding is None:
        yield "accepted", _format_acceptance(result)
    if result.race:
        yield "engines", result.race
    yield from _format_resume(result)


def format_remainder(result: SearchOutcome) -> Iterator[tuple[str, str]]:
    """Yield the rows of the last search of `keep_going`, apart from those about single properties."""
    yield from _format_covered(result)
    yield from _format_skipped(result)
    yield from _format_counts(result)
    yield from _format_resume(result)


def _format_resume(result: SearchOutcome) -> Iterator[tuple[str, str]]:
    if result.checkpoint and result.verdict is Verdict.UNDECIDED and not result.is_finished:
        yield "resume", f"dscheck resume {quote(result.checkpoint)}"


def _format_covered(result: SearchOutcome) -> Iterator[tuple[str, str]]:
    covered = [format_states(result)]
    if result.transitions is not None:
        covered.append(plural(result.transitions, "transition"))
    if result.is_finished and result.depth is not None:
        covered.append(f"{plural(result.depth, 'step')} deep")
    if result.walks is not None:
        covered.append(f"{plural(result.walks, 'walk')} with seed {result.request.seed}")
    elif _is_cut_short(result):
        covered.append(f"complete up to depth {result.depth}")
    yield "covered", ", ".join(covered)
    if result.walks and result.finding is None and result.transitions:
        taken = sorted((count, name) for name, count in result.actions.items() if count)
        yield "taken", ", ".join(f"{name} {count:,}" for count, name in reversed(taken))
    if result.symmetry is not None:
        qualifier = "including those past the bound" if result.pruned else "of them"
        yield from _format_symmetry(result.symmetry, qualifier)
    if result.has_merged_steps:
        yield "reduced", _format_merging(result)
    if result.merged:
        yield "merged", f"{plural(result.merged, 'more state')} with the view of an earlier one"
    yield from _format_auto_walks(result)


def _is_cut_short(result: SearchOutcome) -> bool:
    """Return whether a search has checked some levels, and then ended without a violation of its own."""
    has_levels = result.depth is not None and result.depth >= 0
    return has_levels and not result.is_finished and (result.finding is None or result.auto_walks is not None)


def _format_auto_walks(result: SearchOutcome) -> Iterator[tuple[str, str]]:
    stats = result.auto_walks
    if stats is None or result.stop == "exhausted":
        return
    walks = f"{plural(stats.walks, 'random walk')} of up to {plural(stats.depth, 'step')}"
    if stats.has_found_trace and _is_beyond_depth(result):
        yield "walked", f"{walks} found this trace, which is longer than --depth"
    elif stats.has_found_trace:
        yield (
            "walked",
            f"{walks} found this trace; a shorter one may exist (see --no-auto-walks)",
        )
    elif stats.error:
        if not stats.is_error_suspect:  # otherwise it is a doubt
            yield "walked", f"deeper random walks were stopped: {stats.error}"
    elif stats.walks:
        yield "walked", f"{walks} found no violation"


def _is_beyond_depth(result: SearchOutcome) -> bool:
    depth, trace = result.request.depth, result.trace
    return depth is not None and trace is not None and len(trace.steps) > depth


def _format_skipped(result: SearchOutcome) -> Iterator[tuple[str, str]]:
    skipped = []
    if result.frontier and result.stop != "depth":  # at a depth limit, the verdict's scope gives this number
        skipped.append(f"{plural(result.frontier, 'state')} not yet expanded")
    if result.pruned and result.walks is not None:
        skipped.append(f"the states past the bound, which walks entered {plural(result.pruned, 'time')}")
    elif result.pruned:
        skipped.append(f"{plural(result.pruned, 'state')} past the bound")
    if skipped:
        yield "skipped", f"the successors of {' and '.join(skipped)}"


def _format_goals(result: SearchOutcome) -> Iterator[tuple[str, str]]:
    if reached := [goal.name + goal.describe_way() for goal in result.goals if goal.reached]:
        yield "reached", ", ".join(reached)


def _format_counts(result: SearchOutcome) -> Iterator[tuple[str, str]]:
    counted = [
        f"{name} in {plural(states, 'state')}" for name, states in result.counts.items() if states is not None
    ]
    if counted:
        yield "counted", ", ".join(counted)


def _list_checked(result: SearchOutcome) -> list[str]:
    """Return what "holds" is about, except the goals, which have their own row."""
    decided = (checked for checked in result.properties if checked.name not in result.undecided)
    names = [checked.name for checked in decided if checked.kind != "sometimes"]
    return [*names, "no deadlock"] if result.request.deadlock else names


def _format_merging(result: SearchOutcome) -> str:
    effect = "a shorter trace may exist" if result.trace is not None else "each pair counts as one step"
    return f"a step that touches only its process is merged with the one before; {effect} (see --merge-steps)"


def _format_symmetry(stats: SymmetryStats, qualifier: str) -> Iterator[tuple[str, str]]:
    if stats.classes:
        nodes = " and of ".join(map(", ".join, stats.classes))
        yield "visited", f"{stats.visited:,} {qualifier}; the others differ only by a renaming of {nodes}"
    for reason in stats.refused:
        if stats.classes:
            yield "symmetry", f"other nodes are searched separately, since {reason}"
        else:
            yield "symmetry", f"not used, which affects only the speed: {reason}"


def _format_cost(result: SearchOutcome, verbose: bool) -> Iterator[tuple[str, str]]:
    is_slow = is_mostly_python(result.python_seconds, result.seconds)
    cost = format_duration(result.seconds)
    if verbose:
        cost += f", {plural(result.python_calls, 'Python call')}"
        if is_slow:
            cost += f" and {format_duration(result.python_seconds)} in methods"
        if result.nodes is not None:
            cost += f", a diagram of {plural(result.nodes, 'node')} for all states"
        elif result.walks is None:  # walks store no states
            cost += f", {result.bytes_per_state:.1f} bytes per state"
    yield "cost", cost
    if is_slow:
        rows = format_summary_rows(result.profile, result.python_seconds)
        yield from islice(rows, 1) if result.lost_paths else rows  # those name better lines to change
    yield from format_lost_paths(result)


def format_lost_paths(result: SearchOutcome) -> Iterator[tuple[str, str]]:
    yield from (("slow at", str(lost)) for lost in result.lost_paths)
    if failure := escape_unprintable(result.diagnosis_failure):
        yield (
            "note",
            f"the search for slow lines failed with {failure}; this bug of dscheck affects no verdict",
        )


def _format_acceptance(result: SearchOutcome) -> str:
    """Say whether `--accept-walks` gives the exit code 0, and why."""
    if result.has_clean_walks:
        return "yes: the walks found no violation, which proves nothing about other runs"
    if result.stop not in ("walks", "time"):
        return "no: the walks ended early"
    return f"no: {result.account.obstacle}"


def describe_property(result: SearchOutcome, checked: CheckedProperty) -> Row:
    """Return a property's row on the HTML page of a search without a violation."""
    if goal := next((goal for goal in result.goals if goal.name == checked.name and goal.reached), None):
        status, role = "reached by a random walk" if goal.is_only_walked else "reached", "good"
    elif checked.name in result.unreached:
        status, role = f"not reached{format_range(result)}", "warning"
    elif reason := dict(result.vacuous).get(checked.name):
        status, role = f"vacuous: {reason}", "warning"
    elif result.verdict is not Verdict.HOLDS or checked.name in result.undecided:
        status, role = "undecided", "warning"
    elif result.stop == "depth":
        status, role = f"holds up to depth {result.depth}", "good"
    else:
        status, role = f"holds{format_scope(result)}", "good"
    return Row([checked.name, f"@{checked.kind}", status], role)
