"""`verify`, the entry point of the history checker, and its chain of stages.

Take a history in which `set(k, 1)` returns, and a later `get(k)` finds nothing. `run` reads the file into a
`History`. `_check` then

1. interprets it: these are calls of a key-value store, whose own name for `set` is `put`;
2. checks the levels: it is not linearizable, and these two calls are the witness;
3. checks it again under each alternative reading, if there is any;
4. builds the account, which can turn "holds" into undecided.
"""

import os
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from math import inf
from pathlib import Path
from threading import current_thread, main_thread
from typing import TYPE_CHECKING, Any, Final

from dscheck.common.account import Account, parse_accepted
from dscheck.common.cluster import Cluster
from dscheck.common.errors import DscheckError
from dscheck.common.interrupts import interruptible, reraise_interrupt
from dscheck.common.lazy import LazyModule
from dscheck.common.limits import Budget, LimitReached, Limits, enforce_limits
from dscheck.common.option_names import format_option
from dscheck.common.resources import default_memory_to_check
from dscheck.common.verdict import Verdict
from dscheck.consistency.assertions import check_assertions, has_only_assertions
from dscheck.consistency.calling_conventions import (
    CallingConvention,
    check_with_convention,
    detect_convention,
)
from dscheck.consistency.checked_results import check_with_needed_results
from dscheck.consistency.checks import HistoryChecks
from dscheck.consistency.definitions import databases
from dscheck.consistency.definitions.implications import propagate_verdicts
from dscheck.consistency.doubts.clock_resolution import qualify_by_resolution
from dscheck.consistency.doubts.guesses import iter_readings
from dscheck.consistency.doubts.vacuity import build_account
from dscheck.consistency.interpret import Interpretation, has_undeclared_functions, interpret
from dscheck.consistency.interpretation.initial_values import UNKNOWN_INITIAL
from dscheck.consistency.level_result import (
    ABORT_EXCEPTIONS,
    INTERRUPT_REASON,
    LevelResult,
    describe_abort,
)
from dscheck.consistency.levels import (
    MEASURING_LEVELS,
    resolve,
    select_strongest,
    select_weakest,
    split_levels,
)
from dscheck.consistency.open_orders import check_in_some_order
from dscheck.consistency.readings import check_readings
from dscheck.consistency.request import Request
from dscheck.consistency.type_interface.registry import get_data_type
from dscheck.consistency.unknown_initial.advice import add_advice
from dscheck.consistency.verification import Verification, build_aborted, build_unread
from dscheck.consistency.work_limit import WorkLimit
from dscheck.histories.history import History
from dscheck.histories.normalize.size_limits import size_limits
from dscheck.histories.python_objects import to_history
from dscheck.histories.reading import Source
from dscheck.histories.vocabulary import FunctionNames, function_names
from dscheck.specifications.catalogue import SPECIFICATIONS, by_name, canonical, is_own
from dscheck.specifications.specification import Specification

if TYPE_CHECKING:
    from dscheck.consistency import workload_checks as workloads
    from dscheck.consistency.durability import check as durability
    from dscheck.consistency.out_of_core import verify as out_of_core
else:
    workloads = LazyModule("dscheck.consistency.workload_checks")
    out_of_core = LazyModule("dscheck.consistency.out_of_core.verify")
    durability = LazyModule("dscheck.consistency.durability.check")

_SMALL_HISTORY_OPERATIONS: Final = 5_000
"""A shorter history is checked without a thread that watches the memory: see `_enforce_limits`."""
_BYTES_PER_OPERATION: Final = 100
_SECONDS_WITHOUT_VERDICT: Final = 10
"""The default limit on the work of a check that cannot give a verdict. It only shows what else is wrong."""


@interruptible
def verify(
    history: History | Source | Iterable[Any],
    *,
    model: str | Specification | None = None,
    consistency: Sequence[str] = (),
    workload: str | None = None,
    initial: Any = None,
    time: float | None = None,
    memory: int | None = None,
    disk: Source | None = None,
    cluster: str | Cluster | None = None,
    max_line: int | None = None,
    max_size: int | None = None,
    accept: str | Iterable[str] = (),
    allow_vacuous: bool = False,
    strict: bool = False,
    raise_on_interrupt: bool = False,
    **options: Any,
) -> Verification:
    """Check a history against consistency levels.

    Ctrl-C during a check ends it like a limit: the result keeps the levels that were decided, and the others
    are undecided. Set `raise_on_interrupt` to get the exception instead, for example in a loop over files.

    Args:
        history: a result of `read`, a file, or a list of operations as dicts, tuples or dataclasses.
        model: the data type, by name or as a specification. It is detected by default.
        consistency: the levels that determine the verdict. The default for operations on objects is
            linearizability. For transactions every level is checked, and the verdict is about the strongest
            one that the history can decide: strict serializability if it records real time. By default, a
            violation of any other checked level also counts.
        workload: the name of a workload of Jepsen or Maelstrom. Only the rule of its own checker is then
            checked, and the levels in `consistency`. By default it is recognised in Jepsen's formats, and
            its rule is checked before the default levels.
        initial: the value of every key before the history began, in place of the one that the input declares.
            With "unknown", for a log that begins in mid-run, a level holds if it does for some initial value
            of each key.
        time: the time limit in seconds. Levels that are not decided by then are undecided.
        memory: the memory limit of the process in bytes; by default its current use plus 80 % of the
            available memory.
        disk: a directory for the partitions of a file that does not fit in memory. Only linearizability is
            then checked.
        cluster: a Ray cluster on which to check the partitions, as for `explore`.
        max_line: the limit on a line of a file, in bytes, as for `read`.
        max_size: the limit on the decompressed size of a file, as for `read`.
        accept: the names of doubts, as the report gives them, that do not make the verdict undecided.
        allow_vacuous: accept all doubts, even that nothing was tested.
        strict: report undecided instead of "holds" if any input was neither used nor explicitly ignored.
        raise_on_interrupt: on Ctrl-C, raise KeyboardInterrupt instead of returning. A time or memory limit
            still gives a result.
        **options: for a file, the options of `read`, such as `format`, `columns`, `functions` and `outcomes`.

    Returns:
        The verdict, one result per level, and a witness of each anomaly.

    Raises:
        DscheckError: the data type is not recognised, a level is unknown or does not apply to these
            operations, or the history is invalid.
        KeyboardInterrupt: on Ctrl-C, if `raise_on_interrupt` is set, or while a file is read into memory.
    """
    request = Request(
        model=model,
        consistency=split_levels(consistency),
        workload=workload,
        initial=initial,
        time=time,
        memory=memory,
        disk=disk,
        cluster=cluster,
        accept=parse_accepted(accept),
        allow_vacuous=allow_vacuous,
        strict=strict,
        reader_options={name: value for name, value in options.items() if value is not None},
    )
    with size_limits(max_line, max_size):
        if raise_on_interrupt:
            return reraise_interrupt(lambda: run(history, request), _was_thread_interrupted)
        return run(history, request)


def _ignore(_: History) -> None:
    pass


@interruptible
def run(
    source: History | Source | Iterable[Any],
    request: Request,
    on_read: Callable[[History], None] = _ignore,
) -> Verification:
    """Run the stages of `verify`. `on_read` gets the history (out of core, a sample) before its check."""
    clock, paths = Budget(Limits(seconds=request.time)), _list_paths(source)
    if request.is_partitioned:
        return _check_in_partitions(paths, request, on_read)
    try:
        with _enforce_limits(clock, request, is_small=all(map(_is_small, paths))):
            history = _read(source, request)
    except (LimitReached, MemoryError) as reached:
        return build_unread(paths, describe_abort(reached), request.consistency)
    on_read(history)
    if has_only_assertions(history, request):
        return check_assertions(history, request)
    # If the verdict will be undecided in any case, a long search is not worth its time.
    is_limited = request.time is None and _is_undecidable(history, request.account)
    work_limit = WorkLimit(_SECONDS_WITHOUT_VERDICT if is_limited else inf)
    try:
        request, convention = _load_model(history, request, clock)
    except LimitReached as reached:
        return _build_unchecked(history, request, reached)

    # A user's specification does not declare which arguments and results it expects, so two wrappers may
    # repeat a check that finds a violation. For a built-in data type, there is a single check.
    def check(attempt: Request) -> Verification:
        def check_ordered(ordered: History) -> Verification:
            return check_with_convention(convention, partial(_check, ordered, attempt, clock))

        return check_in_some_order(history, check_ordered)

    with work_limit:
        return replace(check_with_needed_results(check, request), seconds=clock.elapsed())


def _check_in_partitions(
    paths: Sequence[Path], request: Request, on_read: Callable[[History], None]
) -> Verification:
    """Check a file that is split by key into partitions on disk. `on_read` is called only once."""

    def check(attempt: Request) -> Verification:
        is_second_attempt = attempt.keeps_acknowledgements
        return out_of_core.verify_out_of_core(paths, attempt, _ignore if is_second_attempt else on_read)

    return check_with_needed_results(check, request)


def _read(source: History | Source | Iterable[Any], request: Request) -> History:
    names = FunctionNames.USUAL
    if has_undeclared_functions(request.model):
        names = FunctionNames.UNDECLARED
    elif is_own(request.model):
        names = FunctionNames.DECLARED
    with function_names.set(names):
        return _choose_plain_or_versioned(to_history(source, **request.reader_options), request)


def _is_undecidable(history: History, options: Account) -> bool:
    """Return whether the history can be neither accepted nor refuted, whatever the checkers find.

    "Holds" is out of reach if the reader has a doubt that no alternative reading can clear. "Violated" is out
    of reach if no operations are ordered, or if an alternative reading allows anything on every key, as for a
    draft mapping with open questions.
    """
    account = history.account + options
    alternatives = [one for one in history.alternatives if one.doubts or not account.accepts(one.name)]
    clearable = {doubt for alternative in alternatives for doubt in alternative.doubts}
    omissions = (omission for omission in account.left_out if not account.accepts(omission.name))
    if not any(omission.may_hide_violation and omission not in clearable for omission in omissions):
        return False
    if not history.ordered_in_time and len(set(history.process.tolist())) == len(history):
        return True  # there is no real time, and each process has a single operation
    return any(alternative.change is None and alternative.keys is None for alternative in alternatives)


def _choose_plain_or_versioned(history: History, request: Request) -> History:
    """Return the history as it was read, or with its versions and conditions, as a `versioned-kv`.

    A table with a column of versions can be read in both ways. The second is preferred unless the request
    names another type, or has a level or an initial value that only the first supports.
    """
    model = request.model
    name = canonical(model.name if isinstance(model, Specification) else str(model).partition(":")[0])
    if history.versioned is None:
        is_other_type = name in SPECIFICATIONS and name != "versioned-kv" and not is_own(model)
        if is_other_type and history.metadata.datatype == "versioned-kv":
            problem = f"{history.name} is a versioned-kv, whose arguments and results {name} would misread"
            raise DscheckError(f"{problem}: leave {format_option('model')} out")
        return history
    if model is None:
        initial = history.metadata.initial if request.initial is None else request.initial
        is_linearizability = all(resolve(level)[0] == "linearizable" for level in request.consistency)
        is_wanted = is_linearizability and initial in (None, UNKNOWN_INITIAL)
    else:
        is_wanted = name == "versioned-kv"
    return history.versioned() if is_wanted else history


def _check(history: History, request: Request, clock: Budget, *, all_arguments: bool) -> Verification:
    """`all_arguments` says whether a user's `step` gets the key and the options of a call too."""
    try:
        with _enforce_limits(clock, request, is_small=len(history) < _SMALL_HISTORY_OPERATIONS) as budget:
            interpretation = interpret(history, request, all_arguments=all_arguments)
            checks_class = workloads.WorkloadChecks if interpretation.decisions.workload else HistoryChecks
            checks = checks_class(interpretation, budget)
            results = checks.check()
    except ABORT_EXCEPTIONS as error:
        return _build_unchecked(history, request, error)
    readings = list(iter_readings(interpretation, results))
    interpretation, results = check_readings(interpretation, results, readings, checks.check_variant)
    results = add_advice(interpretation, results)
    results = get_data_type(interpretation.decisions.datatype).add_advice(interpretation.history, results)
    account = build_account(
        interpretation.recorded, interpretation.decisions, checks.check_without, checks.left_out
    )
    result = _build_result(interpretation, checks, results, account)
    if interpretation.history.metadata.has_whole_final_reads:
        return durability.include_durability(interpretation, result)
    return result


def _build_result(
    interpretation: Interpretation, checks: HistoryChecks, results: Sequence[LevelResult], account: Account
) -> Verification:
    decisions, implications = interpretation.decisions, checks.implications
    results = propagate_verdicts(results, implications)
    levels = checks.choose_verdict_levels(results)
    # A clock that is too coarse makes calls seem concurrent, and so weakens a pass of a level with real time.
    if decisions.needs_order:
        results = qualify_by_resolution(interpretation.history, results, levels, is_keyed=decisions.is_keyed)
    # A vacuous pass tested nothing, and a measuring level has no bound to violate. Neither is listed.
    satisfied = (result.level for result in results if result.verdict is Verdict.HOLDS and not result.vacuous)
    return Verification(
        history=interpretation.recorded,
        datatype=decisions.specification.name if decisions.specification else decisions.datatype,
        requested_levels=levels,
        level_results=tuple(results),
        strongest_satisfied=select_strongest(
            (level for level in satisfied if level not in MEASURING_LEVELS), implications
        ),
        weakest_violated=select_weakest(
            (result.level for result in results if result.verdict is Verdict.VIOLATED), implications
        ),
        remarks=tuple(filter(None, map(databases.get_remark, decisions.levels))),
        account=account,
        workload=checks.summarise_workload(results),
    )


def _build_unchecked(
    history: History, request: Request, error: KeyboardInterrupt | MemoryError
) -> Verification:
    return build_aborted(history, describe_abort(error), "before anything was checked", request.consistency)


def _load_model(history: History, request: Request, clock: Budget) -> tuple[Request, CallingConvention]:
    if not is_own(request.model) and ".py" not in str(request.model):
        return request, CallingConvention.WITHOUT_OPTIONS
    with _enforce_limits(clock, request, is_small=True):
        model = request.model if isinstance(request.model, Specification) else by_name(str(request.model))
        convention = detect_convention(history, model) if is_own(model) else CallingConvention.WITHOUT_OPTIONS
    return replace(request, model=model), convention


def _was_thread_interrupted(result: Verification) -> bool:
    """Whether a check was interrupted in a thread that receives no signals.

    `raise_on_interrupt` needs to know whether Ctrl-C was pressed. In the main thread, `reraise_interrupt`
    sees the signal itself. The flags in the result are not used there, because the thread that enforces a
    time or memory limit interrupts a check in the same way. In any other thread, they are the only evidence.
    """
    is_flagged = any(entry.interrupted for entry in result.level_results)
    is_flagged |= result.abort_cause == INTERRUPT_REASON
    return is_flagged and current_thread() is not main_thread()


@contextmanager
def _enforce_limits(clock: Budget, request: Request, *, is_small: bool) -> Iterator[Budget]:
    """Limit the block to the time that is left, and to the requested or the default memory.

    Limits are enforced in two ways: a watchdog thread interrupts the block, and the searches test the budget
    that is yielded. For small input, starting the thread would take longer than most checks. So the default
    memory limit is then only put in the budget, and the thread gets just the limits that the user set.
    """
    max_bytes = default_memory_to_check() if request.memory is None else request.memory
    with enforce_limits(clock.seconds_left, request.memory if is_small else max_bytes) as budget:
        budget.memory = max_bytes
        yield budget


def _is_small(file: Path) -> bool:
    return file.is_file() and file.stat().st_size < _BYTES_PER_OPERATION * _SMALL_HISTORY_OPERATIONS


def _list_paths(source: object) -> list[Path]:
    """Return the files of a source; none if it is a history or its operations."""
    items: Sequence[Any] = source if isinstance(source, list | tuple) else [source]
    return list(map(Path, items)) if all(isinstance(item, str | os.PathLike) for item in items) else []
