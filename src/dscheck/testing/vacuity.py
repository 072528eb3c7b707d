"""The vacuity check: a test without a violation passes only if it could have found one."""

from __future__ import annotations

from dscheck.common.account import Account
from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict


def require_nonvacuous(name: str, account: Account) -> None:
    """Raise DscheckError, listing what was checked and skipped, unless the test could have failed."""
    if account.verdict(complete=True) is not Verdict.HOLDS:
        details = [f"  {title:<9} {text}" for title, text in account.rows()]
        prefix = f"{name}:" if account.strict else f"{name}: nothing was tested:"
        reasons = [f"{prefix} {doubt}" for doubt in account.doubts]
        advice = "leave out strict=True" if account.strict else "pass allow_vacuous=True"
        raise DscheckError("\n".join([*reasons, *details, f"  to accept such a test anyway, {advice}"]))
