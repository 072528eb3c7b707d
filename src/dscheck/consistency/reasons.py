"""Why a level is undecided, together with what the user can do about it.

>>> reason = Reason("8 was never removed, but the queue was not drained", Remedy.DRAIN)
>>> print(reason)
8 was never removed, but the queue was not drained
>>> choose_remedy(["the writer is unknown", reason]).value
'stop the producers, and then dequeue until the queue is empty'

A plain string is a reason without a remedy of its own. Formatting a `Reason` into a longer text gives a
plain string, so use `reword` for that.
"""

from collections.abc import Iterable
from enum import Enum
from typing import Final

from dscheck.common.limits import STOP_REASONS


class Remedy(Enum):
    """Of the remedies for one level, a report gives the earliest. Braces stand for options."""

    MORE_TIME = "verify the history with a larger {time}, or record a shorter one"
    SET_TIME = "verify the history with a {time}, which replaces that limit, or record a shorter one"
    MORE_MEMORY = "verify the history with a larger {memory}, or record a shorter one"
    LET_FINISH = "verify the history again, and let the check finish"
    DRAIN = "stop the producers, and then dequeue until the queue is empty"
    POLL_TO_END = "let the system heal, and poll every partition to its end"
    COMPLETE_FILES = "verify the complete files of all clients"
    RECORD_TIMES = "record when each call began and ended, by one clock"
    DISTINCT_TIMESTAMPS = "record a distinct commit timestamp for every transaction"
    FINER_TIMES = "record the times with a finer resolution"
    NANOSECONDS = "convert the times to nanoseconds"
    INITIAL_VALUE = "give the initial value with {initial}, or use a log that begins with the empty system"
    FIND_IMPOSSIBLE_READ = "see which read is impossible with {linearizable}"
    UNIQUE_VALUES = "record a run in which every written value is unique"
    READ_WHEN_SETTLED = "stop the writes, wait for the system to settle, and then read every key"
    FINAL_READS = "record a run that ends by reading every key, as `dscheck record` does"
    ALL_BALANCES = "record the balance of every account in each read, even if it is 0"
    ONE_KIND = "request {serializable}, or record one kind of object in each run"
    SMALLER_RUN = "record a shorter run, or one with fewer clients and timeouts for each key"
    RENAME_FUNCTIONS = "rename them with {functions}, or remove them from the history"
    NONE = ""
    """The reason itself says all that is known."""
    OTHER_LEVEL = "request another level with {consistency}: `dscheck verify --levels` lists them"


class Reason(str):
    """The text of a reason, with its remedy."""

    remedy: Remedy

    # `copy` and `pickle` pass only the text, and restore the remedy afterwards.
    def __new__(cls, text: str, remedy: Remedy = Remedy.OTHER_LEVEL) -> Reason:
        reason = super().__new__(cls, text)
        reason.remedy = remedy
        return reason


_REMEDY_BY_STOP: Final = {
    STOP_REASONS["time"]: Remedy.MORE_TIME,
    STOP_REASONS["work"]: Remedy.SET_TIME,
    STOP_REASONS["memory"]: Remedy.MORE_MEMORY,
    STOP_REASONS["interrupted"]: Remedy.LET_FINISH,
}
"""These constants are shared with the model checker, and so are plain strings."""


def choose_remedy(reasons: Iterable[str]) -> Remedy:
    own = {one.remedy if isinstance(one, Reason) else _REMEDY_BY_STOP.get(one) for one in reasons}
    return next((remedy for remedy in Remedy if remedy in own), Remedy.OTHER_LEVEL)


def reword(text: str, *reasons: str) -> Reason:
    """Return a text that quotes or joins these reasons, with their remedy."""
    return Reason(text, choose_remedy(reasons))
