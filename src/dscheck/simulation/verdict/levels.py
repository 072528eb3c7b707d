"""Choose the consistency levels at which the histories of a simulation are checked.

The user may request some, as in `--consistency serializable`. Otherwise the workload names its own.
"""

from collections.abc import Sequence
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from tempfile import NamedTemporaryFile
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.consistency.definitions import replication_levels
from dscheck.consistency.levels import DURABLE, resolve, split_levels
from dscheck.consistency.verification import Verification
from dscheck.consistency.verify import verify
from dscheck.histories.formats import native
from dscheck.histories.history import History
from dscheck.simulation.execution.clients import Clients
from dscheck.simulation.execution.workloads import WORKLOADS, WorkloadFactory

_SAMPLE_STEPS: Final = 50
"""The length of the trial history with which `resolve_levels` tests whether a level applies."""


def resolve_levels(workload_factory: WorkloadFactory, consistency: Sequence[str] = ()) -> tuple[str, ...]:
    """Return the canonical levels to check. Raises DscheckError if one is unknown or does not apply."""
    levels = choose_levels(workload_factory, consistency)
    needs_total_order = "linearizable" in levels or "sequentially-consistent" in levels
    if workload_factory.source == "kafka" and needs_total_order:
        raise DscheckError(
            "the workload kafka has polls of several keys, which cannot be checked as linearizable or "
            "sequential: request a delivery guarantee, such as exactly-once"
        )
    # A trial check raises the error for an unsuitable level now, before any run. Its verdict is not used.
    if workload_factory.source in WORKLOADS and levels != choose_levels(workload_factory, ()):
        verify_at_levels(_record_sample(workload_factory), workload_factory, levels, seconds=None)
    return levels


def choose_levels(workload_factory: WorkloadFactory, consistency: Sequence[str]) -> tuple[str, ...]:
    """The requested levels replace the workload's, unless they only concern availability."""
    levels = _parse_levels([consistency] if isinstance(consistency, str) else consistency)
    # This is also true if no level is requested.
    if all(level.startswith(replication_levels.AVAILABLE) for level in levels):
        levels = [*_parse_levels([workload_factory.workload_class.verify_level]), *levels]
    if "eventual" in levels and not workload_factory.needs_settling:
        raise DscheckError(
            f"{workload_factory.name} does not wait for replicas before a final read, which the level "
            "eventual needs: choose another level, or a workload with `finish` and `needs_settling = True`"
        )
    if DURABLE in levels and not (workload_factory.source in WORKLOADS and workload_factory.has_final_read):
        raise DscheckError(
            f"{workload_factory.name} is not known to read all data at the end, which the level durable "
            "needs: choose another level, or a built-in workload with a final read"
        )
    return tuple(dict.fromkeys(levels))


def _parse_levels(texts: Sequence[str]) -> list[str]:
    return [resolve(name)[0] for name in split_levels(filter(None, texts))]


def _record_sample(workload_factory: WorkloadFactory) -> History:
    """Return a history of calls without replies. The checker refuses a level that does not apply to it."""
    clients = Clients(workload_factory, ["n0"], 0, lambda: 0, send=lambda *_: None, schedule=lambda *_: None)
    with closing(clients):
        for number in range(_SAMPLE_STEPS):
            clients.start_step("n0", number)
    return replace(read_history(clients.recorder.to_bytes()), name=f"the workload {workload_factory.name}")


def verify_at_levels(
    history: History, workload_factory: WorkloadFactory, levels: Sequence[str], seconds: float | None
) -> Verification:
    model = getattr(workload_factory.workload_class, "specification", None)
    return verify(history, model=model, consistency=levels, time=seconds, raise_on_interrupt=True)


def read_history(content: bytes) -> History:
    with NamedTemporaryFile(prefix="dscheck-", suffix=".jsonl") as file:  # the engine parses only files
        file.write(content)
        file.flush()
        return replace(native.read(Path(file.name)), name="history.jsonl")
