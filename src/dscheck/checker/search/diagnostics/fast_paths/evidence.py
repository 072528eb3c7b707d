"""What the searches of one call of `explore` leave behind for the diagnosis. It is cheap to collect."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from traceback import walk_tb
from typing import TYPE_CHECKING, NamedTuple

from dscheck.checker.notation.precision import CannotSplit, HolderName, NeedsPrecision, Precision
from dscheck.common.user_frames import is_service_file, is_user_code

if TYPE_CHECKING:
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.reduction.symmetry import SymmetryReduction
    from dscheck.checker.search.request import Request

Line = tuple[str, int]
"""A file, and the number of a line."""


class SearchSoFar(NamedTuple):
    """A search that is running, or has ended."""

    system: System
    request: Request
    reduction: SymmetryReduction
    states: int
    seconds: float
    """The time of the whole call."""


class Restart(NamedTuple):
    """Why a search had to start again."""

    precision: Precision
    unsplit: frozenset[str]
    lines: Sequence[Line]
    """The user's lines that may have caused it."""
    method: str
    """The method whose tracked run has noticed it; otherwise empty."""


class OpenOrder(NamedTuple):
    """The dicts whose order of keys may matter according to the source, and the lines that list them."""

    labels: frozenset[HolderName]
    lines: Sequence[Line]


@dataclass
class Evidence:
    restarts: list[Restart] = field(default_factory=list)
    identity_method: str = ""
    """The method whose `is` has turned direct runs off."""
    open_order: OpenOrder | None = None

    def add_restart(self, error: NeedsPrecision) -> None:
        unsplit = error.labels if isinstance(error, CannotSplit) else frozenset()
        lines = error.lines or list(_list_user_lines(error.__cause__ or error))[-1:]
        self.restarts.append(Restart(error.precision, unsplit, lines, error.method))


def _list_user_lines(error: BaseException) -> Iterator[Line]:
    for frame, line in walk_tb(error.__traceback__):
        file = frame.f_code.co_filename
        if is_user_code(file) and not is_service_file(file):
            yield file, line
