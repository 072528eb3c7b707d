"""Guard against a time bound that holds only because the timestamps are in an unexpected unit.

Times must be in nanoseconds. If they are in milliseconds, an hour seems to last 3.6 ms, so every read meets
`bounded-staleness:t=100ms`. The reader notes when the times look like another unit since 1970.
"""

from dataclasses import replace

import numpy as np

from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions import bounds
from dscheck.consistency.level_result import LevelResult, with_remark
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.histories.formats.columns.parsing.times import UNIT_NAMES
from dscheck.histories.history import NEVER, History


def undecided_if_unit_looks_wrong(history: History, result: LevelResult) -> LevelResult:
    """Make "holds" undecided if the unit looks wrong, and the whole history fits within the time bound."""
    bound, unit = bounds.parse(result.level).time, history.metadata.suspected_time_unit
    if result.verdict is not Verdict.HOLDS or bound is None or unit in (None, "ns"):
        return result
    assert history.invoke_time is not None
    assert history.return_time is not None
    moments = np.concatenate([history.invoke_time, history.return_time[history.return_time != NEVER]])
    if moments.max() - moments.min() > bound:
        return result
    reason = f"the timestamps look like {UNIT_NAMES[unit]} since 1970, but must be in nanoseconds"
    return with_remark(replace(result, verdict=Verdict.UNDECIDED), Reason(reason, Remedy.NANOSECONDS))
