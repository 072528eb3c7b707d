"""A transaction locks several keys at once."""

from dscheck import Model, action, require, var


class Locks(Model):
    holder: dict[str, int] = var({})

    @action
    def lock(self, txn: int, keys: list[str]) -> None:
        require(not any(key in self.holder for key in keys))
        self.holder.update(dict.fromkeys(keys, txn))
