"""The advice for an option of Maelstrom that `simulate` does not have.

>>> explain_maelstrom_option("node_count")
'use nodes'
"""

from collections.abc import Callable
from functools import wraps
from typing import Final

from dscheck.common.option_names import format_option

_KEYWORDS: Final = {
    "availability": 'consistency=["available:total"] or ["available:0.9"]',
    "bin": "command",
    "consistency_models": "consistency",
    "latency_dist": "latency_distribution",
    "nemesis": "faults",
    "node_count": "nodes",
    "test_count": "runs",
    "time_limit": "seconds",
}
"""Maelstrom's names, with the keywords of `simulate()`. Only the command line accepts both."""


def explain_maelstrom_option(name: str) -> str:
    """Return the advice for a keyword such as `log_stderr`, or nothing if it is not known."""
    saving = f"a failure is saved in a folder, and {format_option('into', 'FOLDER')} saves any run"
    match name:
        case "log_stderr":
            return f"{saving}, with each node's standard error in a file such as n0.log"
        case "log_net_send" | "log_net_recv":
            return f"{saving}, with all messages in messages.jsonl"
        case "nemesis_interval":
            return "leave it out, because each run draws the times of its faults"
        case "key_count" | "max_txn_length" | "max_writes_per_key" | "ops_per_key":
            return "leave it out, or choose the keys and calls in a workload of your own, such as ./mine.py"
    return f"use {_KEYWORDS[name]}" if name in _KEYWORDS else ""


def explain_maelstrom_keywords[**Parameters, Result](
    function: Callable[Parameters, Result],
) -> Callable[Parameters, Result]:
    """Add the advice to the TypeError for an unknown keyword."""

    @wraps(function)
    def call(*arguments: Parameters.args, **keywords: Parameters.kwargs) -> Result:
        for name in keywords:
            if advice := explain_maelstrom_option(name):
                raise TypeError(f"{function.__name__}() does not have Maelstrom's option {name}: {advice}")
        return function(*arguments, **keywords)

    return call
