"""List the metadata that a history loses when it is converted to another format.

A native file may declare that its registers start at 5. Jepsen's EDN has no header, so the converted file
would be checked with registers that start at nil, and could get another verdict.
"""

from collections.abc import Iterator
from typing import Any, Final

from dscheck.histories.assertion_names import ASSERTION_DOUBTS, REACHED_ASSERTIONS
from dscheck.histories.encoding import to_json
from dscheck.histories.history import EXCERPT, FINDINGS, NODE_FAILURES, PARTIAL, TRUNCATED, History
from dscheck.specifications.catalogue import DETECTION_ORDER, SPECIFICATIONS, canonical

_DESCRIPTIONS: Final = {
    "initial": "the initial values of the registers",
    PARTIAL: "the caveat that some writers are missing",
    TRUNCATED: "the caveat that the recording ended early",
    EXCERPT: "the caveat that the history begins in mid-run",
    "looks_like": "the caveat that the times may not be nanoseconds",
    "maelstrom": "the workload of Maelstrom",
    "whole_final_polls": "the declaration that the final polls are complete",
    "one_group": "the declaration that the consumers are one group",
    "values_as_arguments": "the choice whether a value is an argument or a result",
    NODE_FAILURES: "the finding that a node failed",
    FINDINGS: "the findings of the run's clients",
    REACHED_ASSERTIONS: "the number of assertions that the run reached",
    ASSERTION_DOUBTS: "the doubts about the run's assertions",
    **dict.fromkeys(("container", "items", "missing"), "the description of the watched container"),
    **dict.fromkeys(
        (
            "order",
            "total",
            "negative_balances",
            "capacity",
            "rate",
            "permits",
            "versions",
            "tolerance",
            "late",
        ),
        "the data type and its options",
    ),
}
"""The hints that a verdict depends on, and the words for each in "FORMAT would lose ..."."""
_FLAGS: Final = (
    PARTIAL,
    TRUNCATED,
    EXCERPT,
    "whole_final_polls",
    "one_group",
    "negative_balances",
    NODE_FAILURES,
    FINDINGS,
)
"""Hints whose false or empty value means the same as their absence."""
_SHOWN_BY_STEPS: Final = ("list-append", "rw-register", "multi-register", "set", "mixed-objects")
"""The data types that the checker recognises from the micro-operations of transactions."""
_SHOWN_BY_VALUES: Final = {"cas-register": "register", "set": "counter", "lock": "mutex"}
"""For the type that the function names suggest, another one that the checker recognises without a hint.

For example, `add` and `read` suggest a set, but reads that return numbers show a counter.
"""


def list_lost_hints(before: History, after: History) -> Iterator[str]:
    for name, description in _DESCRIPTIONS.items():
        hint = _get_hint(before, name)
        # a copy may gain a guess about the unit of its times, which is no loss
        is_gained = name == "looks_like" and hint is None
        if hint != _get_hint(after, name) and not is_gained:
            yield description
    # The declared data type is no loss if the checker would detect it anyway.
    declared, kept = (canonical(str(history.metadata.datatype or "")) for history in (before, after))
    if declared in SPECIFICATIONS and declared != kept and not _is_evident(before, declared):
        yield "the data type and its options"


def _get_hint(history: History, name: str) -> Any:
    """Return a hint in a form that is equal for both histories if it means the same."""
    hint = history.hints.get(name)
    # `source` only says where the workload's name was found, which may differ for the copy.
    if name == "maelstrom" and isinstance(hint, dict):
        return {option: value for option, value in hint.items() if option != "source"}
    if name in _FLAGS and not hint:
        return None
    return to_json(hint)  # a list is read back as a tuple


def _is_evident(history: History, datatype: str) -> bool:
    if history.micro is not None:
        return datatype in _SHOWN_BY_STEPS
    functions = set(history.functions)
    fitting = (name for name in DETECTION_ORDER if functions <= set(SPECIFICATIONS[name].functions))
    # The first type that has all the functions is the likeliest. If there is none, assume a Kafka-like log:
    # Jepsen's histories of that type have functions that its specification lacks, such as `subscribe`.
    likeliest = next(fitting, "log")
    return datatype in (likeliest, _SHOWN_BY_VALUES.get(likeliest))
