"""What the user can do about an undecided level.

>>> find_remedy("8 was never removed, but the queue was not drained")
'stop the producers, and then dequeue until the queue is empty'

The checkers give their reasons as text, so a remedy is found by a phrase of the reason. A test checks that
each phrase still occurs in a checker. Doubts and questions have remedies of their own.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from dscheck.common.option_names import format_option
from dscheck.common.report.tree import Fact
from dscheck.consistency.level_result import LevelResult

REMEDIES: Final = {
    ("time limit", "needs more time"): "verify the history with a larger {time}, or record a shorter one",
    ("memory limit",): "verify the history with a larger {memory}, or record a shorter one",
    ("interrupted",): "verify the history again, and let the check finish",
    ("not drained", "no dequeue succeeded"): "stop the producers, and then dequeue until the queue is empty",
    (
        "no record was polled",
        "a replica is behind",
    ): "let the system heal, and poll every partition to its end",
    ("of the history is missing", "of the history are missing"): "verify the complete files of all clients",
    ("no real-time order", "no timestamps"): "record when each call began and ended, by one clock",
    ("without timestamps", "equal timestamps"): "record a distinct commit timestamp for every transaction",
    ("at the same instant", "at the instant"): "record the times with a finer resolution",
    ("must be in nanoseconds",): "convert the times to nanoseconds",
    ("needs known initial values", "likeliest initial values", "from before the log", "the first read of"): (
        "give the initial value with {initial}, or use a log that begins with the empty system"
    ),
    ("were never written", "no possible state", "version order is contradictory", "no version order is"): (
        "see which read is impossible with {linearizable}"
    ),
    ("ambiguous reads", "repeated value", "which of several", "no unique sender"): (
        "record a run in which every written value is unique"
    ),
    ("the reads converge", "no key was read", "no set was read", "no process ended", "unread writes"): (
        "stop the writes, wait for the system to settle, and then read every key"
    ),
    ("needs final reads",): "record a run that ends by reading every key, as `dscheck record` does",
    ("account that a read omits",): "record the balance of every account in each read, even if it is 0",
    ("mixes kinds of objects",): "request {serializable}, or record one kind of object in each run",
    ("too many", "found neither", "more concurrent operations"): (
        "record a shorter run, or one with fewer clients and timeouts for each key"
    ),
    ("whose effect is unknown",): "rename them with {functions}, or remove them from the history",
}
"""By the phrases of reasons, the remedy. The first that fits is chosen."""
_OTHER_REMEDY: Final = "request another level with {consistency}: `dscheck verify --levels` lists them"


def list_next_steps(undecided: Iterable[LevelResult]) -> list[Fact]:
    remedies = dict.fromkeys(_choose_remedy(result) for result in undecided)
    return [Fact("next", remedy) for remedy in remedies if remedy]


def _choose_remedy(result: LevelResult) -> str:
    if result.question and (own := result.covered.partition(f"{result.question}; ")[2]):
        return own
    if result.question:
        return f"to accept the violation anyway, use {format_option('allow_vacuous', 'True')}"
    has_own_remedy = "; " in result.undecided_reason
    return find_remedy(result.undecided_reason) or ("" if has_own_remedy else _fill(_OTHER_REMEDY))


def find_remedy(reason: str) -> str:
    """Return the remedy for a reason; empty if none is known."""
    fitting = (remedy for phrases, remedy in REMEDIES.items() if any(phrase in reason for phrase in phrases))
    return _fill(next(fitting, ""))


def _fill(remedy: str) -> str:
    """Spell the options in a remedy for the command line or for Python."""
    options = {
        name: format_option(name) for name in ("time", "memory", "initial", "functions", "consistency")
    }
    levels = {name: format_option("consistency", name) for name in ("linearizable", "serializable")}
    return remedy.format(**options, **levels)
