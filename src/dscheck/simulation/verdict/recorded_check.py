"""Checks a run of `record` against the guarantee that was requested from the system.

A system's level, such as PostgreSQL's "repeatable-read", stands for a consistency level, here snapshot
isolation. The default levels are those that `verify` checks if none is requested.

  1. If the run has final reads, they must show every acknowledged write.
  2. The history is checked at the requested consistency levels, if there are any. Otherwise it is checked at
     that of the system's level, which decides the verdict. The default levels are then checked too, with
     little work, so that the report can say which of them hold. One that needs more is given up.
  3. In that second case, replicas whose final reads differ after a fault are a violation too.
"""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from math import inf
from pathlib import Path
from typing import Final, NamedTuple

from dscheck.common import spelling
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import join_first, join_with_and
from dscheck.common.option_names import format_option
from dscheck.common.verdict import Verdict
from dscheck.consistency.assertions import check_assertions, has_only_assertions
from dscheck.consistency.definitions import databases
from dscheck.consistency.definitions.implications import propagate_verdicts
from dscheck.consistency.durability.check import Durability, check_durability
from dscheck.consistency.findings import CRASH_FREE
from dscheck.consistency.interpret import interpret
from dscheck.consistency.interpretation.datatypes import TRANSACTIONS, UnknownTypeError
from dscheck.consistency.level_result import INTERRUPT_REASON, LevelResult, mark_unchecked
from dscheck.consistency.levels import (
    DURABLE,
    IMPLICATIONS,
    resolve,
    select_strongest,
    select_weakest,
    split_levels,
)
from dscheck.consistency.request import Request
from dscheck.consistency.type_interface.registry import get_data_type
from dscheck.consistency.verification import Verification
from dscheck.consistency.verify import run as run_request
from dscheck.consistency.work_limit import WorkLimit
from dscheck.histories.assertion_names import ASSERTIONS
from dscheck.histories.history import WHOLE_FINAL_READS, History
from dscheck.histories.reading import read
from dscheck.recording.systems.system import System
from dscheck.specifications.catalogue import by_name, canonical, is_own
from dscheck.specifications.specification import Specification

_BASE_SECONDS: Final = 30.0
_SECONDS_PER_OPERATION: Final = 0.01
"""The default limit on work allows for far more than any check needs, except for an exponential search."""
_SIDE_SECONDS: Final = 5.0
_SIDE_SECONDS_PER_OPERATION: Final = 0.001
"""The separate limit on the work for the levels that do not determine the verdict."""

Model = str | Specification | None
"""The data type that the user has named, as for `verify`."""


class Claim(NamedTuple):
    """The consistency level that a system claims in the mode in which it ran."""

    name: str | None
    absence: str = ""
    """If there is none, a sentence that says so."""


@dataclass
class _Checker:
    """Checks a history at different levels, each time with the same options and limits."""

    request: Request
    work: float
    """In nominal seconds."""
    reached_limit: str = ""
    """The limit that has cut a check short, for a message; empty if none has."""

    def check(self, history: History, levels: Sequence[str] = ()) -> Verification:
        with WorkLimit(self.work) as work_limit:
            result = run_request(history, replace(self.request, consistency=split_levels(levels)))
        if (seconds := self.request.time) is not None and result.seconds >= seconds:
            self.reached_limit = f"the time limit of {round(seconds, 2):g} s"
        elif work_limit.is_reached:
            self.reached_limit = f"the default limit of {self.work:.0f} s of work"
        return result

    def with_side_limit(self, history: History) -> _Checker:
        """Return a checker for levels that do not determine the verdict."""
        return _Checker(self.request, _SIDE_SECONDS + _SIDE_SECONDS_PER_OPERATION * len(history))


def validate_model(model: Model) -> None:
    """Raise DscheckError for an unknown data type, or a file that has none. Call this before the run."""
    if isinstance(model, str) and canonical(model.partition(":")[0]) not in TRANSACTIONS:
        by_name(model)


def validate_level_names(system: type[System], workload_level: str) -> None:
    """Reject a misspelt consistency level. Call this before the run. `workload_level` may be empty."""
    # a subclass may drop levels and still inherit their names
    levels = list(dict.fromkeys(level for cls in system.__mro__ for level in getattr(cls, "levels", ())))
    where = f"consistency_names of {system.name}"
    for level, name in system.consistency_names.items():
        if level not in levels:
            raise DscheckError(f"{where}: it has no level {level!r}. {spelling.suggest(level, levels)}")
        _validate_name(name, where)
    if workload_level:
        _validate_name(workload_level, "verify_level of the workload")


def _validate_name(name: str, where: str) -> None:
    try:
        resolve(name)
    except DscheckError as error:
        raise DscheckError(f"{where}: {error}") from error


def check_run(
    run: Path | History,
    system: type[System],
    level: str,
    requested: str | Sequence[str] = (),
    seconds: float | None = None,
    model: Model = None,
    work: float | None = None,
) -> Verification:
    """Check a run at the `requested` consistency levels if there are any, or else at the system's `level`.

    In the second case the default levels are reported too. They determine the verdict only if `level` cannot
    be checked, and a remark then gives the reason.

    `seconds` and `work` limit the check of the levels that determine the verdict. Without either, the limit
    on work grows with the history.
    """
    history = run if isinstance(run, History) else read(run)
    if work is None:
        work = _BASE_SECONDS + _SECONDS_PER_OPERATION * len(history) if seconds is None else inf
    claim = Claim(find_consistency_name(system, level))
    if claim.name is None:
        mode = "default mode" if level == next(iter(system.levels), None) else "mode"
        claim = Claim(None, f"{system.name} declares no consistency level for its {mode} {level!r}")
    request = Request(model=model, consistency=split_levels(requested or ()), time=seconds)
    return check_claim(history, claim, request, work)


def check_claim(history: History, claim: Claim, request: Request, work: float = inf) -> Verification:
    """Like `check_run`, without the system's class."""
    if has_only_assertions(history, request):
        return check_assertions(history, request)
    try:
        return _check_calls(history, _Checker(request, work), claim)
    except UnknownTypeError:
        raise DscheckError(
            f"no data type has the workload's functions ({join_first(history.functions)}): name one with "
            f"{format_option('model', './mine.py')}, or check no level and let the workload `assert` what "
            "must hold"
        ) from None


def _check_calls(history: History, checker: _Checker, claim: Claim) -> Verification:
    request, names = checker.request, checker.request.consistency
    if any(resolve(name)[0] == DURABLE for name in names):
        return checker.check(history, names)
    levels = names or [claim.name or "linearizable"]
    # A user's type may drop acknowledged writes, as a cache does.
    is_own_type = ".py" in str(request.model) or is_own(request.model)
    durability = Durability() if is_own_type else _check_durability(history, levels)
    if durability.violation:  # it already decides the verdict, so the other checks get little work
        checker = checker.with_side_limit(history)
    # The hint says that the final reads cover all data. If it stayed set, each call of `verify` would repeat
    # the comparison above.
    history = replace(history, hints={**history.hints, WHOLE_FINAL_READS: False})
    result = checker.check(history, names) if names else _check_level(history, checker, claim)
    result = durability.add_to(result)
    if not names and result.verdict is not Verdict.VIOLATED:
        result = _include_divergence(result, history, checker)
    if not names and result.verdict is Verdict.HOLDS:
        result = _give_up_side_levels(result)
    if result.verdict is Verdict.UNDECIDED and checker.reached_limit:
        remark = f"{checker.reached_limit} was reached: raise --time, or use `dscheck verify`"
        result = replace(result, remarks=(*result.remarks, remark))
    return result


def _give_up_side_levels(result: Verification) -> Verification:
    """Mark the strongest of the default levels that their limit has left undecided.

    Its violation would not have failed the run either. So it is no doubt.
    """
    given_up = select_strongest(entry.level for entry in result.level_results if entry.is_stopped_by_limit)
    entries = (
        replace(one, is_given_up=True) if one.level in given_up else one for one in result.level_results
    )
    return replace(result, level_results=tuple(entries))


def _check_durability(history: History, names: Sequence[str]) -> Durability:
    """Compare the final reads with the acknowledged writes. `names` are the consistency levels.

    That needs complete reads, and `record` marks reads as final only if they are.
    """
    if history.final is None:
        return Durability()
    return check_durability(interpret(history, Request()), [resolve(name)[0] for name in names])


def _check_level(history: History, checker: _Checker, claim: Claim) -> Verification:
    """Check the default levels with little work, and then the system's level within the full limits."""
    if (name := claim.name) is None:
        return _explain_substitute(checker.check(history), claim.absence)
    side = checker.with_side_limit(history)
    default = side.check(history)
    is_out_of_memory = any(entry.out_of_memory for entry in default.level_results)
    is_cut_short = bool(side.reached_limit) or is_out_of_memory
    requested, _ = resolve(name)
    try:
        result = _include_level(default, history, checker, requested, is_cut_short=is_cut_short)
    except DscheckError:  # the history itself is valid: the default check accepted it
        # The default levels decide the verdict instead, so they are entitled to the full limits.
        if is_cut_short and default.verdict is Verdict.UNDECIDED:
            default = checker.check(history)
        return _explain_substitute(default, f"{requested} does not apply to this {default.datatype} history")
    # A level may overlook lost data. A log is linearizable even if no poll returns a record, for example, so
    # its data type adds the level at-least-once.
    further = get_data_type(result.datatype).list_further_levels(requested)
    for other in further:
        result = _include_level(result, history, checker, other, is_cut_short=is_cut_short)
    return replace(
        result,
        requested_levels=tuple(dict.fromkeys((requested, *further))),
        remarks=tuple(filter(None, [databases.get_remark(name)])),
    )


def _include_divergence(result: Verification, history: History, checker: _Checker) -> Verification:
    """Add the level `eventual`, that replicas converge, if the final reads violate it after a fault.

    A weak level may hold although the replicas never agree again. The check is skipped if an earlier one was
    aborted, or if the history satisfies a level that allows no stale reads at all. If a limit or Ctrl-C cuts
    the check short, the level is added as undecided.
    """
    if history.final is None or not history.events or result.abort_reason:
        return result
    if {"linearizable", "strict-serializable"}.intersection(result.strongest_satisfied):
        return result
    with suppress(DscheckError):  # `eventual` may not apply to the data type
        extended = _include_level(result, history, checker, "eventual")
        entry = extended.level_result("eventual")
        is_cut_short = any(
            (checker.reached_limit, extended.abort_reason, entry.is_stopped_by_limit, entry.interrupted)
        )
        if entry.verdict is Verdict.VIOLATED or (entry.verdict is Verdict.UNDECIDED and is_cut_short):
            levels = (*result.requested_levels, "eventual")
            return replace(extended, requested_levels=levels, remarks=result.remarks)
    return result


def find_consistency_name(system: type[System], level: str) -> str | None:
    """Return the level's name for `verify`. Try `consistency_names`, `SYSTEM:LEVEL`, then `level` itself."""
    if level in system.consistency_names:
        return system.consistency_names[level]
    qualified = (f"{cls.name}:{level}" for cls in system.__mro__ if hasattr(cls, "name"))
    for name in (*qualified, level):
        with suppress(DscheckError):
            resolve(name)
            return name
    return None


def _include_level(
    default: Verification,
    history: History,
    checker: _Checker,
    level: str,
    *,
    is_cut_short: bool = False,
) -> Verification:
    """Add the result of `level` to the earlier results, `default`. Raises DscheckError if it does not apply.

    `is_cut_short` says that the earlier check ran out of work, time or memory. The cases are:

        the earlier check            `level`
        was cut short                is checked again, unless it is already violated
        was aborted, or got Ctrl-C   keeps its result, or else is listed as unchecked
        ran to its end               keeps its result, or else is checked
    """
    others = [
        entry for entry in default.level_results if entry.level != level or _was_checked(entry, default)
    ]
    if is_cut_short:  # a limit marks results as interrupted, although the user pressed no Ctrl-C
        others = [
            replace(entry, interrupted=False)
            for entry in others
            if entry.level != level or entry.verdict is Verdict.VIOLATED
        ]
    elif default.abort_reason or any(entry.interrupted for entry in default.level_results):
        if all(entry.level != level for entry in others):
            others.append(mark_unchecked(level, default.abort_reason or INTERRUPT_REASON))
        return replace(default, level_results=tuple(others))
    if any(entry.level == level for entry in others):
        return replace(default, level_results=tuple(others))
    result = checker.check(history, [level])
    merged = {entry.level: entry for entry in (*others, *result.level_results)}
    return replace(
        result,
        history=history if result.abort_reason else result.history,  # one that was not read is empty
        level_results=tuple(propagate_verdicts(list(merged.values()), IMPLICATIONS)),
        strongest_satisfied=select_strongest((*default.strongest_satisfied, *result.strongest_satisfied)),
        weakest_violated=select_weakest((*default.weakest_violated, *result.weakest_violated)),
        seconds=default.seconds + result.seconds,
    )


def _was_checked(entry: LevelResult, default: Verification) -> bool:
    """Whether a level was not only listed, or given the little work of one that follows a violation."""
    is_rationed = default.verdict is Verdict.VIOLATED and entry.verdict is Verdict.UNDECIDED
    return entry.algorithm != "none" and (entry.interrupted or not is_rationed)


def _explain_substitute(result: Verification, reason: str) -> Verification:
    """Add a remark that the default levels were checked instead of the requested one, and why."""
    # These two are listed only to report what happened during the run, so they are no substitutes.
    levels = [level for level in result.requested_levels if level not in (CRASH_FREE, ASSERTIONS)]
    remark = f"{reason}; checked {join_with_and(levels)} instead"
    return replace(result, remarks=(*result.remarks, remark))
