"""What the audits of one system add to the account of its verdict.

A sample may look for something of which there is no sign. What it leaves out is then an `Omission`. Once the
source or a run shows a use that can matter, the audit must be complete, or else the omission may hide a
violation, and so is a doubt.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from dscheck.common.account import Account

if TYPE_CHECKING:
    from dscheck.checker.rules.system import System


def build_audit_account(system: System) -> Account:
    """It includes the abstract model of a refinement."""
    account = Account(assumptions=tuple(system.list_assumptions()))
    for audited in filter(None, (system, system.spec)):
        account += Account(
            left_out=(*audited.dict_order_audit.list_omissions(), *audited.identity_audit.list_omissions()),
            assumptions=tuple(audited.model.layout.type_substitutes.list_assumptions()),
        )
        account += audited.set_orders.build_account()
        if audited.surroundings is not None:
            account += audited.surroundings.build_account()
    return account
