"""The phases among which `--profile` divides the CPU time of `explore`; see common/phases.py."""

from collections.abc import Mapping
from typing import Final

from dscheck.common.phases import Phase

START_UP: Final = "start-up and imports"
SETUP: Final = "set-up of the model"
ANALYSES: Final = "analyses of the model"
ENGINE: Final = "the engine"
METHODS: Final = "runs of methods"
MACHINE_CODE: Final = "compiling to machine code"
SYMMETRY: Final = "symmetry"
WALKS: Final = "random walks"
FORKED_WALKS: Final = "walks in other processes"
DISCARDED: Final = "discarded searches"
ORDERED_SEARCH: Final = "the search with ordered keys"
LIVENESS: Final = "liveness"
LINT: Final = "lint"
COUNTEREXAMPLE: Final = "the counterexample"
REPORT: Final = "the report"
OTHER: Final = "other"
AUDIT: Final = "audit of "
"""The prefix of the name of each audit."""
KEY_AUDIT: Final = AUDIT + "the order of keys"


def auditing(subject: str) -> Phase:
    return Phase(AUDIT + subject, is_whole=True)


def is_audit(name: str) -> bool:
    """Return whether a phase tests the result of a search that has ended."""
    return name.startswith(AUDIT) or name == ORDERED_SEARCH


def list_serial_seconds(phases: Mapping[str, float], parallel: Mapping[str, float]) -> dict[str, float]:
    """Return the part of each phase that no further core would shorten."""
    return {name: max(seconds - parallel.get(name, 0.0), 0.0) for name, seconds in phases.items()}


def select_audits(phases: Mapping[str, float]) -> dict[str, float]:
    """Return the time of each audit by its subject, and that of the search with ordered keys."""
    return {name.removeprefix(AUDIT): seconds for name, seconds in phases.items() if is_audit(name)}
