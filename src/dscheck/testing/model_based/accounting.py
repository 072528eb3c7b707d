"""Builds the account of a conformance test: what its runs covered, and what they left out.

    covered   all 2 actions; all 12 paths; all 4 transitions
    left out  the guards of release (the adapter never said whether it allows them)
    checked   101 runs; 2,004 steps; 6,012 comparisons

An action or a path that may be reachable but was not taken is a doubt. The other omissions are only listed.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from dscheck.checker.notation.lost_marks import find_renamed_methods
from dscheck.checker.notation.properties import LIVENESS
from dscheck.common.account import Account, Doubt, Exercise, Omission, name_doubt
from dscheck.common.formatting import join_first, plural
from dscheck.common.option_names import format_option
from dscheck.testing.model_based.cover import Cover
from dscheck.testing.model_based.driver import SENT, Comparison
from dscheck.testing.model_based.walker import FAULTS, ModelWalker

_LISTED_NAMES: Final = 8


@dataclass(frozen=True)
class Share:
    kind: str
    covered: int
    total: int
    is_total_exact: bool
    """If not, the search was cut, and the model may have more."""

    def __str__(self) -> str:
        total = plural(self.total, self.kind.removesuffix("s"))
        if not self.is_total_exact:
            return f"{self.covered:,} of at least {total}"
        if self.covered == self.total:
            return f"all {total}" if self.total > 1 else total
        return f"{self.covered:,} of {total} ({100 * self.covered // self.total}%)"


def measure_shares(walker: ModelWalker, cover: Cover) -> tuple[Share, ...]:
    search = cover.search
    actions = cover.actions.keys() | cover.taken_actions
    faults = [fault for fault in list_possible_faults(walker) if fault in walker.faults]
    # Even a search that was cut has found all actions, if it has found every one that the model declares.
    has_all_actions = search.is_exhaustive or actions.issuperset([*walker.methods, *faults])
    transitions = len(cover.taken_transitions)
    known_transitions = max(transitions, search.first.report.transitions)  # runs may go beyond the search
    paths = len(cover.taken_paths.intersection(cover.paths))
    return (
        Share("actions", len(cover.taken_actions), len(actions), has_all_actions),
        Share("paths", paths, len(cover.paths), search.is_complete),
        Share("transitions", transitions, known_transitions, search.is_complete),
    )


def account_for_cover(walker: ModelWalker, cover: Cover) -> Account:
    depth = cover.options.depth
    omissions = (
        *_find_missed_actions(walker, cover),
        *_find_missed_paths(cover),
        *_find_missed_transitions(cover),
    )
    return Account(
        left_out=(*omissions, *_find_unused_parts(walker)),
        assumptions=() if depth is None else (f"runs of at most {plural(depth, 'step')}",),
        untested=tuple(find_renamed_methods(walker.model)),
        declared=walker.model.accepted_doubts,
    )


def _find_missed_actions(walker: ModelWalker, cover: Cover) -> Iterator[Omission]:
    """Yield the actions that no run took."""
    options, search = cover.options, cover.search
    # A run needs the steps to the witness of the action's nearest path, and one more for the action.
    for name, call in cover.actions.items():
        if name not in cover.taken_actions:
            length = len(search.witnesses[call].walk().calls) + 1
            remedy = _advise_more_budget()
            # `options.depth` is a firm limit, so a larger budget would not help.
            if options.depth is not None and length > options.depth:
                remedy = f"raise {format_option(options.depth_option)} to {length}"
            reason = f"the model reaches it in {plural(length, 'step')}, but no run took it"
            yield _doubt_action(name, reason, remedy)
    if unseen := [name for name in walker.methods if name not in {*cover.actions, *cover.taken_actions}]:
        if search.is_exhaustive:
            yield Omission(_join(unseen), len(unseen), "never enabled in the model", ignored=True)
        else:
            for name in unseen:
                yield _doubt_action(name, "not reached before the search was cut", _advise_more_budget())


def _doubt_action(name: str, reason: str, remedy: str) -> Omission:
    return Omission(name, 1, reason, remedy, may_hide_violation=True, name=name_doubt("missed-action", name))


def _find_missed_paths(cover: Cover) -> Iterator[Omission]:
    options, search = cover.options, cover.search
    if options.kind == "actions":
        return
    missed = [call for call in cover.paths if call not in cover.taken_paths]
    wanted = sum(cover.is_within_length(call) for call in missed)
    if deeper := len(missed) - wanted:
        yield Omission(plural(deeper, "path"), deeper, _describe_length(cover), ignored=True)
    advice = f"ask for less with {format_option('cover', 'actions')}"
    if not search.has_all_paths:
        what, reason = "further paths", "the search still found new ones when it was cut"
        remedy = (
            f"give the model a @bound, limit the runs with {format_option(options.depth_option)}, or {advice}"
        )
    elif wanted:
        what, reason = plural(wanted, "path"), _describe_budget(cover)
        remedy = f"{_advise_more_budget()}, use a smaller model, or {advice}"
    else:
        return
    yield Omission(what, max(1, wanted), reason, remedy, may_hide_violation=True, name="missed-paths")


def _find_missed_transitions(cover: Cover) -> Iterator[Omission]:
    options, report = cover.options, cover.search.first.report
    if options.kind == "transitions" and (missed := report.transitions - len(cover.taken_transitions)) > 0:
        what = plural(missed, "transition")
        # If budget was left, the cause is `options.length`, the limit on the steps of one run.
        if not cover.is_out_of_budget and options.length is not None:
            yield Omission(what, missed, _describe_length(cover), ignored=True)
        else:
            yield Omission(
                what, missed, _describe_budget(cover), _advise_more_budget(), name="missed-transitions"
            )
    if options.kind != "actions" and not cover.search.is_complete:
        reason = f"the search was cut at {plural(report.states, 'state')} and depth {report.depth}"
        if error := cover.search.first.error:
            reason += f", where {error}"
        remedy = f"{_advise_more_budget()}, or use a smaller model"
        yield Omission("the rest of the state space", 1, reason, remedy, name="unsearched-states")


def _describe_length(cover: Cover) -> str:
    return f"more than {plural(cover.options.length or 0, 'step')} deep"


def _describe_budget(cover: Cover) -> str:
    return f"beyond the budget of {plural(cover.budget, 'step')}"


def _find_unused_parts(walker: ModelWalker) -> Iterator[Omission]:
    if faults := [fault for fault in list_possible_faults(walker) if fault not in walker.faults]:
        yield Omission(_join(faults), len(faults), "faults that the adapter does not inject", ignored=True)
    if names := [declared.name for kind in LIVENESS for declared in walker.model.declared(kind)]:
        reason = "liveness and temporal formulas are not checked by finite runs"
        yield Omission(_join(names), len(names), reason, ignored=True)


def list_possible_faults(walker: ModelWalker) -> list[str]:
    layout = walker.model.layout
    return [fault for fault in FAULTS if layout.can_happen("partition" if fault == "heal" else fault)]


def account_for_comparison(comparison: Comparison) -> Account:
    walker, counts = comparison.walker, comparison.counts
    # A model counts its faults in variables, in order to bound them. An implementation has no such variables.
    # Nor does it have those that record sharing and the order of keys.
    layout = walker.model.layout
    built_in = set(map(str, (*layout.budgets.values(), *layout.table_orders.values(), layout.links)))
    uncompared = [
        name
        for name in walker.decode_variables(walker.initial[0])
        if name not in {*comparison.compared, *built_in}
    ]
    if walker.model.declared("receive") and SENT not in comparison.compared:
        uncompared.insert(0, SENT)
    left_out = (
        [Omission(_join(uncompared), len(uncompared), "not in the adapter's state", ignored=True)]
        if uncompared
        else []
    )
    if sometimes_missing := [name for name, count in comparison.compared.items() if count < counts["step"]]:
        missing = counts["step"] - min(comparison.compared.values())
        reason = (
            f"missing from the adapter's state after up to {missing:,} of {plural(counts['step'], 'step')}"
        )
        remedy = "return the same variables every time, also if they are null, zero or empty"
        # A JSON encoder may omit an empty value, which is just where the implementation may be wrong.
        is_doubt = comparison.driver.may_drop_variables
        left_out.append(
            Omission(
                _join(sometimes_missing),
                len(sometimes_missing),
                reason,
                remedy,
                may_hide_violation=is_doubt,
                name="missing-variables",
            )
        )
    if not comparison.driver.guards:
        reason = "the adapter is not asked what it allows"
        left_out.append(Omission("steps that the model forbids", 1, reason, ignored=True))
    if unanswered := [name for name, is_answered in comparison.is_answered.items() if not is_answered]:
        reason = "the adapter never said whether it allows them"
        left_out.append(Omission(f"the guards of {_join(unanswered)}", len(unanswered), reason, ignored=True))
    return Account(
        left_out=tuple(left_out),
        exercised=tuple(Exercise(unit, counts[unit]) for unit in ("run", "step", "comparison")),
        untested=tuple(_find_untested(comparison)),
    )


def _find_untested(comparison: Comparison) -> Iterator[Doubt]:
    if not comparison.counts["step"]:
        yield Doubt(
            "no step was taken",
            "no action of the model is enabled at the start, or no step is allowed",
            name="no-step",
            is_vacuity=True,
        )
    elif not comparison.counts["comparison"]:
        yield Doubt(
            "nothing was compared",
            "let the adapter's state have some of the model's variables",
            name="nothing-compared",
            is_vacuity=True,
        )
    elif not comparison.has_seen_change:
        remedy = "let the adapter's state have variables that the model's steps change"
        yield Doubt("nothing that was compared ever changed", remedy, name="nothing-changed", is_vacuity=True)


def _advise_more_budget() -> str:
    return f"raise {format_option('budget')}"


def _join(names: list[str]) -> str:
    return join_first(names, _LISTED_NAMES)
