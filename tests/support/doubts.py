"""What tests read of the doubts of a result."""

from dscheck import Verdict

_UNKNOWN_TO_ORACLES = {
    *("no-property", "never-enabled", "vacuous", "unreached"),
    *("unused-budget", "unused-method", "unreached-position"),
    *("stored-copy", "constant-comparison"),
}


def list_doubts(result):
    """Return the text of each doubt, with its remedy."""
    return tuple(map(str, result.account.doubts))


def list_mistakes(result):
    """As `list_doubts`, for only those of the lint."""
    return tuple(map(str, result.lint_account.untested))


def name_doubts(result):
    return tuple(doubt.name for doubt in result.account.doubts)


def decide_without_coverage(result):
    """Return the verdict that an oracle gives, which has no lint and does not know what was exercised."""
    if result.verdict is not Verdict.UNDECIDED:
        return result.verdict
    kinds = {name.partition(":")[0] for name in name_doubts(result)}
    is_complete = result.is_finished and result.states and not result.unchecked_liveness
    return Verdict.HOLDS if is_complete and kinds <= _UNKNOWN_TO_ORACLES else Verdict.UNDECIDED
