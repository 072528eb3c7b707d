"""Runs a conformance test: drives an implementation along runs of a model, and compares their states.

The runs of a cover come first, and random runs follow. A mismatch is shrunk to a short run:

    Adapter differs from Lock after 2 steps
         holder = 'c1' in Adapter, but None in the model
      1  acquire(c1)
      2  release(c1)
"""

from collections.abc import Callable
from dataclasses import replace

from dscheck.checker.traces.terminal import format_trace
from dscheck.common.account import Account
from dscheck.common.formatting import plural
from dscheck.common.limits import Budget, Limits
from dscheck.common.verdict import Verdict
from dscheck.testing.model_based.accounting import account_for_comparison, account_for_cover, measure_shares
from dscheck.testing.model_based.cover import DEFAULT_LENGTH, Cover, CoverOptions
from dscheck.testing.model_based.driver import HANGS, Comparison, Driver, DriverError, Mismatch, ProtocolError
from dscheck.testing.model_based.result import Conformance, build_result
from dscheck.testing.model_based.walker import ModelWalker, Walk

Compare = Callable[[Walk], Mismatch | None]
"""Drives the implementation along a walk, and returns the first mismatch, if any."""
RandomSearch = Callable[[ModelWalker, int, Compare], Mismatch | None]
"""Compares random walks of at most the given length, and returns the first mismatch."""


def check_conformance(
    walker: ModelWalker, driver: Driver, options: CoverOptions, search: RandomSearch, strictness: Account
) -> Conformance:
    """Test an implementation.

    Args:
        search: Generates the random runs: with Hypothesis in `conforms`, or from a seed in the command.
        strictness: An account without entries, which carries `--strict` and the accepted doubts.

    Raises:
        NeedsPrecision: If the caller must repeat the test with a more precise model.
        ProtocolError: If the adapter is invalid. The message ends with the run that showed it.
    """
    cover = Cover(walker, replace(options, guards=driver.guards))
    comparison = Comparison(walker, driver)

    def compare(walk: Walk) -> Mismatch | None:
        cover.add(walk)  # a random run counts towards the coverage too
        return comparison.run(walk)

    length = DEFAULT_LENGTH if cover.max_length is None else cover.max_length
    try:
        mismatch = next(filter(None, map(comparison.run, cover.generate_runs())), None)
        mismatch = mismatch or search(walker, length, compare)
    except ProtocolError as error:
        if not comparison.position.calls:
            raise
        steps = (line.text for line in format_trace(walker.build_trace(comparison.position)))
        raise ProtocolError(*error.format_lines(), "", "the run so far:", *steps) from None
    if mismatch is not None:
        mismatch = _shorten(comparison, mismatch, search)
        _audit_walk(comparison, mismatch.walk)
        return _report_mismatch(comparison, mismatch)

    walker.system.audit_precision((), walker.paths.run_count, Budget(Limits()))
    try:
        account = driver.finish()
    except DriverError as error:
        headline = f"{driver.name} failed after {plural(comparison.counts['run'], 'run')} of {walker.model}"
        return build_result(walker.model, Verdict.VIOLATED, headline, reasons=error.details)

    account += account_for_cover(walker, cover) + account_for_comparison(comparison) + strictness
    account += walker.system.build_audit_account()
    verdict, model = account.verdict(complete=True), walker.model
    headline = account.qualify(
        f"{driver.name} conforms to {model} in {plural(comparison.counts['run'], 'run')}"
    )
    if verdict is not Verdict.HOLDS:
        headline = f"whether {driver.name} conforms to {model} is undecided: {account.obstacle}"
    return build_result(model, verdict, headline, shares=measure_shares(walker, cover), account=account)


def _shorten(comparison: Comparison, mismatch: Mismatch, search: RandomSearch) -> Mismatch:
    """Remove steps from a mismatch, and search for a shorter random one, until neither helps.

    A hang is only undecided, so a shorter run that hangs does not replace a mismatch. Nor does a protocol
    error during the search.
    """
    while (mismatch := comparison.shrink(mismatch)).walk.calls and mismatch.kind != HANGS:
        try:
            shorter = search(comparison.walker, len(mismatch.walk.calls) - 1, comparison.run)
        except ProtocolError:
            break
        if shorter is None or shorter.kind == HANGS:
            break
        mismatch = shorter
    return mismatch


def _report_mismatch(comparison: Comparison, mismatch: Mismatch) -> Conformance:
    """Return the result for a mismatch.

    A hang is undecided, because the adapter may only be slow.
    """
    model, count = comparison.walker.model, plural(len(mismatch.walk.calls), "step")
    headline = f"{comparison.driver.name} {mismatch.kind} {model} after {count}"
    verdict = Verdict.UNDECIDED if mismatch.kind == HANGS else Verdict.VIOLATED
    trace = comparison.walker.build_trace(mismatch.walk)
    return build_result(model, verdict, headline, trace=trace, reasons=tuple(mismatch.details))


def _audit_walk(comparison: Comparison, walk: Walk) -> None:
    """Raise NeedsPrecision if a step of a walk, or a guard at its end, depends on the order of keys."""
    walker, last = comparison.walker, walk.states[-1]
    guarded = walker.list_guarded(last, comparison.driver.guards) if comparison.driver.guards else []
    runs = [(call.tree, state) for call, state in zip(walk.calls, walk.states, strict=False)]
    walker.system.dict_order_audit.check([*runs, *((call.tree, last) for call in guarded)])
