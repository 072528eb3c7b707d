"""The verdict on a recorded run whose calls belong to no data type, so that only its assertions check it.

They were evaluated during the run. The header has a finding if one failed, the number that were reached, and
the doubts that count only here: whether the calls have a data type is not known until they are checked.
"""

from collections.abc import Iterator
from typing import Final

from dscheck.common.account import Account, Doubt, Exercise
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import plural
from dscheck.common.option_names import format_option
from dscheck.common.stored import find_mismatch
from dscheck.common.verdict import Verdict
from dscheck.consistency.interpret import interpret
from dscheck.consistency.interpretation.datatypes import UnknownTypeError
from dscheck.consistency.level_result import LevelResult
from dscheck.consistency.request import Request
from dscheck.consistency.verification import Verification
from dscheck.histories.assertion_names import ASSERTION_DOUBTS, ASSERTIONS, REACHED_ASSERTIONS
from dscheck.histories.history import OK, History

_ALGORITHM: Final = "checks by the workload and the programs during the run"
_DOUBTS_SHAPE: Final = [{"reason": str, "remedy": str, "is_vacuity": bool, "name?": str}]


def has_only_assertions(history: History, request: Request) -> bool:
    """Whether neither the request nor the history has a data type, and the run had assertions instead."""
    if not len(history):
        return bool(history.metadata.findings)
    if request.model is not None or request.consistency or history.micro is not None:
        return False
    if history.metadata.datatype or not (REACHED_ASSERTIONS in history.hints or history.metadata.findings):
        return history.metadata.datatype == ASSERTIONS
    try:
        interpret(history, request)
    except DscheckError as error:
        has_failed = any(finding.level == ASSERTIONS for finding in history.metadata.findings)
        return has_failed or isinstance(error, UnknownTypeError)
    return False


def check_assertions(history: History, request: Request) -> Verification:
    reached = history.hints.get(REACHED_ASSERTIONS)
    count = reached if type(reached) is int and reached > 0 else 0
    account = request.account + history.account + Account(exercised=(Exercise("operation", len(history)),))
    if not history.metadata.findings:
        account += Account(untested=tuple(_list_doubts(history, count)))
    # `Verification` replaces this result if an assertion has failed.
    covered = f"{plural(count, 'assertion')}; the calls were not checked against a data type"
    result = LevelResult(level=ASSERTIONS, verdict=Verdict.HOLDS, covered=covered, algorithm=_ALGORITHM)
    return Verification(
        history=history,
        datatype=ASSERTIONS,
        requested_levels=(ASSERTIONS,),
        level_results=(result,),
        account=account,
    )


def _list_doubts(history: History, reached: int) -> Iterator[Doubt]:
    """Vacuity comes last, since a search passes over a run whose first doubt is that."""
    entries = history.hints.get(ASSERTION_DOUBTS, [])
    if mismatch := find_mismatch(entries, _DOUBTS_SHAPE, ASSERTION_DOUBTS):
        yield Doubt(f"the header is malformed: {mismatch}", "record again", name="malformed-header")
        return
    stored = [
        Doubt(
            entry["reason"], entry["remedy"], entry["is_vacuity"], name=entry.get("name") or "recorded-doubt"
        )
        for entry in entries
    ]
    yield from (doubt for doubt in stored if not doubt.is_vacuity)
    if not reached:
        remedy = (
            "let the workload `assert` a condition (`assert False` and `raise` do not count), "
            f"or name a data type with {format_option('model')}"
        )
        yield Doubt.of_vacuity("no assertion was reached", remedy, name="no-assertion-reached")
    elif not (history.outcome == OK).any():
        yield Doubt.of_vacuity("no call succeeded", name="no-successful-call")
    else:
        yield from (doubt for doubt in stored if doubt.is_vacuity)
