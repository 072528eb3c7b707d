"""The options of `crash`, each declared once with its flag and its help."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from os import PathLike
from typing import Annotated, Final

from dscheck.common.account import check_strictness, parse_accepted
from dscheck.common.options import Option, OptionError, require_positive
from dscheck.common.shared_options import ACCEPT, ALLOW_VACUOUS, CHECKPOINT, FAULT, STRICT, TIME, WORKERS
from dscheck.common.spelling import suggest

KILL: Final = "kill"
POWER: Final = "power"
DISK_FULL: Final = "disk-full"
SYNC_ERROR: Final = "sync-error"
FAULTS: Final = (KILL, POWER, DISK_FULL, SYNC_ERROR)

_FAULTS: Final = FAULT.adapt(
    f"One of: {', '.join(FAULTS)}.", section="Checks", choices=FAULTS, default_text="all"
)
_POINTS: Final = Option(
    "Limits", "integer", "Most points for each fault. If the command has more, a pass is undecided."
)
_TIMEOUT: Final = Option("Limits", "duration", "Simulated time for one run of the command, or of the check.")


@dataclass(frozen=True, kw_only=True)
class CrashRequest:
    """Invalid values raise OptionError."""

    faults: Annotated[Sequence[str], _FAULTS] = ()
    accept: Annotated[str | Iterable[str], ACCEPT] = ()
    allow_vacuous: Annotated[bool, ALLOW_VACUOUS] = False
    strict: Annotated[bool, STRICT] = False
    points: Annotated[int, _POINTS] = 200
    run_timeout: Annotated[float, _TIMEOUT] = 300
    seconds: Annotated[float | None, TIME] = None
    workers: Annotated[int | None, WORKERS] = None
    checkpoint: Annotated[str | PathLike[str] | None, CHECKPOINT] = None

    def __post_init__(self) -> None:
        require_positive(self, "points", "run_timeout", "seconds", "workers")
        check_strictness(strict=self.strict, allow_vacuous=self.allow_vacuous)
        object.__setattr__(self, "accept", parse_accepted(self.accept))
        if isinstance(self.faults, str):
            raise OptionError(f"faults={self.faults!r}: write a list, as in [{self.faults!r}]")
        for fault in self.faults:
            if fault not in FAULTS:
                raise OptionError(f"there is no fault {fault!r}. {suggest(fault, FAULTS)}")

    def list_faults(self) -> list[str]:
        return [fault for fault in FAULTS if fault in self.faults or not self.faults]
