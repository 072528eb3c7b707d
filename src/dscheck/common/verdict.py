"""The verdicts of all checks, and their exit codes."""

from enum import Enum
from typing import Final


class Verdict(Enum):
    """The answer of a check. A search that was cut short never gives HOLDS."""

    HOLDS = "holds"
    """The check was complete, and no property is violated."""
    VIOLATED = "violated"
    """A property is violated, and there is evidence."""
    UNDECIDED = "undecided"
    """No violation was found, but the check was cut short, was a sample, or tested nothing."""
    INVALID = "at fault"
    """The model or the input is invalid, so nothing was checked.  JSON calls it `at fault`."""

    def __str__(self) -> str:
        return self.value

    @property
    def exit_code(self) -> int:
        """The exit status of a command that ends in this verdict."""
        return _EXIT_CODES[self]


_EXIT_CODES: Final = {Verdict.HOLDS: 0, Verdict.VIOLATED: 1, Verdict.UNDECIDED: 3, Verdict.INVALID: 4}

EXIT_USAGE: Final = 2
"""The command line was misused (click's own exit status)."""
EXIT_BUG: Final = 70
"""A bug of dscheck itself (EX_SOFTWARE in sysexits.h)."""
