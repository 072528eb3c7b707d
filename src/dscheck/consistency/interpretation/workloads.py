"""Choose the levels for the history of a known workload of Maelstrom or Jepsen.

Maelstrom's `g-counter` need not be linearizable: its own checker requires only that the final reads converge,
and that each function succeeds at some time. So without `--consistency`, such a run is checked for
the consistency levels `convergent` and `available`.

The reader of the log describes the run in `history.hints["maelstrom"]`. That has the test's options
`workload`, `consistency-models` and `availability`, as far as they are known. Its `source` says where the
reader found the workload: in a file such as "jepsen.log", in the name of the "folder", or only from the
"operations".
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from dscheck.common.account import Guess
from dscheck.common.errors import DscheckError
from dscheck.common.option_names import format_option
from dscheck.consistency.definitions import isolation_levels
from dscheck.histories.history import History

_MAELSTROM_LEVELS: Final = {
    "broadcast": ("lossless",),
    "g-set": ("lossless",),
    "g-counter": ("convergent",),
    "pn-counter": ("convergent",),
    "unique-ids": ("linearizable",),
    "kafka": ("lossless", "at-most-once", "session-ordered"),
    "lin-kv": ("linearizable",),
}
"""The levels of each workload. The transactional workloads take theirs from `--consistency-models`.

For a set, `lossless` requires that the last read has every acknowledged element. `convergent` requires that
of each final read, and so is stricter.
"""
_SOURCES: Final = {"folder": "the folder's name", "operations": "the operations"}
"""From what the reader has inferred the workload, in words."""


def choose_levels(history: History) -> tuple[tuple[str, ...], tuple[Guess, ...]]:
    """Return the levels of the history's workload, and the guesses behind them; nothing if it is not known.

    Raises DscheckError if a run requested a consistency model that dscheck lacks.
    """
    # Jepsen's causal-reverse test has writes, and reads that return the set of the written values. For such a
    # history, an earlier stage has renamed `write` to `add`, and recorded that as the guess below. The test's
    # requirement is `prefix-closed`: a read that has a write also has the writes that preceded it.
    has_writes_to_set = Guess("add", "write") in history.account.guesses
    if (
        history.format.startswith("jepsen")
        and has_writes_to_set
        and set(history.functions) == {"add", "read"}
    ):
        return ("prefix-closed",), (Guess("workload", "Jepsen's causal-reverse", "--consistency"),)
    run = history.hints.get("maelstrom")
    if not isinstance(run, Mapping):
        return (), ()
    workload, source = str(run.get("workload")), str(run.get("source"))
    guesses = [f"Maelstrom's {workload}, inferred from {_SOURCES.get(source, source)}"]
    levels = _MAELSTROM_LEVELS.get(workload) or _translate_models(history, run.get("consistency-models"))
    # A folder's name does not show the test's options, so the default model was assumed.
    if source == "folder" and workload not in _MAELSTROM_LEVELS:
        guesses.append("with its default --consistency-models")
    if source == "operations" and levels == ("lossless",):
        # The operations alone do not prove that this is a run of Maelstrom. Only Maelstrom's checker accepts
        # an incomplete final read, so the stricter level `convergent` is checked too.
        levels = ("convergent", *levels)
    available = f"available:{run['availability']}" if "availability" in run else "available"
    return (*levels, available), (Guess("workload", ", ".join(guesses), "--consistency"),)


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
