"""Each step changes one field of a record, and the invariant calls a helper."""

from dataclasses import dataclass, replace

from dscheck import Model, action, always, require, var


@dataclass(frozen=True)
class Transfer:
    source: str = "checking"
    target: str = "savings"
    amount: int = 5
    attempt: int = 1
    phase: str = "new"


class Bank(Model):
    transfer: Transfer = var(Transfer())
    balances: dict[str, int] = var({"checking": 7, "savings": 10})

    def total(self):
        return sum(self.balances.values())

    @action
    def debit(self):
        require(self.transfer.phase == "new")
        self.balances[self.transfer.source] -= self.transfer.amount
        self.transfer = replace(self.transfer, phase="debited")

    @always
    def money_is_kept(self):
        return self.total() == 17
