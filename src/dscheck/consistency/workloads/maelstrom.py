"""The workloads of Maelstrom, whose rules depend on the options of a run.

Maelstrom's `g-counter` need not be linearizable: its own checker requires only that the final reads converge,
and that each function succeeds at some time. So its rule consists of `convergent` and `available`.

The calls of these workloads are those of Jepsen's, so the reader of the log identifies them, mostly from the
files beside the history. It describes the run in `history.hints["maelstrom"]`. That has the test's options
`workload`, `consistency-models` and `availability`, as far as they are known. Its `source` says where the
reader found the workload: in a file such as "jepsen.log", in the name of the "folder", or only from the
"operations".
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from dscheck.common.account import Guess
from dscheck.common.errors import DscheckError
from dscheck.common.option_names import format_option
from dscheck.consistency.definitions import isolation_levels
from dscheck.consistency.level_result import Anomaly
from dscheck.consistency.workloads.catalogue import JEPSEN_WORKLOADS, READ_ALL
from dscheck.consistency.workloads.forms import ANY
from dscheck.consistency.workloads.workload import Scope, Signature, Workload
from dscheck.histories.history import History

PREFIX: Final = "maelstrom-"


def _count_elements(history: History, anomalies: Sequence[Anomaly]) -> Mapping[str, int]:
    rule = JEPSEN_WORKLOADS["set-full"].rule
    assert rule is not None
    return rule(history).measures


def _declare(name: str, like: str, *levels: str, **changes: Any) -> Workload:
    """Declare a workload with the calls of one of Jepsen's. Without levels, the run's options give them."""
    own: dict[str, Any] = {"name": PREFIX + name, "summary": "", "scope": Scope.RULE, "levels": levels}
    return replace(JEPSEN_WORKLOADS[like], rule=None, **(own | changes))


_DECLARATIONS: Final = (
    _declare(
        "broadcast",
        "set-full",
        "lossless",
        calls=(READ_ALL, Signature("broadcast", ANY)),
        count=_count_elements,
    ),
    _declare("g-set", "set-full", "lossless", count=_count_elements),
    _declare("g-counter", "counter", "convergent"),
    _declare("pn-counter", "counter", "convergent"),
    _declare("unique-ids", "unique-ids", "linearizable"),
    _declare("kafka", "kafka", "lossless", "at-most-once", "session-ordered", splits_keys=False),
    _declare("lin-kv", "register", "linearizable"),
    _declare("txn-list-append", "append"),
    _declare("txn-rw-register", "wr"),
)
MAELSTROM_WORKLOADS: Final = {workload.name: workload for workload in _DECLARATIONS}
_SOURCES: Final = {"folder": "the folder's name", "operations": "the operations"}
"""From what the reader has inferred the workload, in words."""


def get_run(history: History) -> Mapping[str, Any]:
    """Return the reader's description of a Maelstrom run; empty for any other history."""
    run = history.hints.get("maelstrom")
    return run if isinstance(run, Mapping) else {}


def describe_guess(history: History, workload: Workload) -> Guess:
    source = str(get_run(history).get("source"))
    text = f"Maelstrom's {workload.name.removeprefix(PREFIX)}, inferred from {_SOURCES.get(source, source)}"
    # A folder's name does not show the test's options, so the default model was assumed.
    if source == "folder" and not workload.levels:
        text += ", with its default --consistency-models"
    return Guess("workload", text, "--consistency")


def list_levels(history: History, workload: Workload, *, is_named: bool) -> tuple[str, ...]:
    """Return the rule. Raises DscheckError if the run requested a consistency model that dscheck lacks."""
    run = get_run(history)
    levels = workload.levels or _translate_models(history, run.get("consistency-models"))
    if run.get("source") == "operations" and levels == ("lossless",) and not is_named:
        # The operations alone do not prove that this is a run of Maelstrom. Only Maelstrom's checker accepts
        # an incomplete final read, so the stricter level `convergent` is checked too.
        levels = ("convergent", *levels)
    return (*levels, f"available:{run['availability']}" if "availability" in run else "available")


def _translate_models(history: History, models: object) -> tuple[str, ...]:
    """Return the isolation levels for Elle's comma-separated consistency models."""
    names = str(models or "strict-serializable").lower().replace(",", " ").split()
    levels = tuple(isolation_levels.canonicalize(name) for name in names)
    for name, level in zip(names, levels, strict=True):
        if level not in isolation_levels.LEVELS:
            raise DscheckError(
                f"{history.name} was run with --consistency-models {name}, which dscheck does not check: "
                f"choose a level with {format_option('consistency')}"
            )
    return levels
