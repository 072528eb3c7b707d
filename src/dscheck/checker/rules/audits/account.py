"""What the audits of one system add to the account of its verdict.

A sample may look for something of which there is no sign. What it leaves out is then an `Omission`. Once the
source or a run shows a use that can matter, the audit must be complete, or else the verdict has a `Doubt`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from dscheck.common.account import Account

if TYPE_CHECKING:
    from dscheck.checker.rules.system import System


def build_audit_account(system: System) -> Account:
    return Account(assumptions=tuple(system.list_assumptions()))
