"""The doubts of a recorded run whose setup may have caused its node failures and findings.

If a worker lacks a package, for example, the node that calls it may exit, and an assertion may fail. The
history keeps all of these. They are undecided until the user accepts the doubt, and then they are violations.
"""

from typing import Final

from dscheck.common.account import Account, Doubt

MISSING_PACKAGE: Final = "missing-package"
DENIED_WRITE: Final = "denied-write"


def find_setup_doubt(account: Account) -> Doubt | None:
    """Return the first such doubt that the user has not accepted."""
    names = (MISSING_PACKAGE, DENIED_WRITE)
    return next((doubt for doubt in account.open_doubts if doubt.name in names), None)
