"""A list variable is shared, and one of its items is changed."""

from dscheck import Model, action, always, require, var


class Rows(Model):
    rows: list[list[int]] = var([[]])
    saved: list[list[list[int]]] = var([])

    @action
    def save(self) -> None:
        require(not self.saved and not self.rows[0])
        self.saved.append(self.rows)

    @action
    def write(self) -> None:
        require(not self.rows[0])
        self.rows[0].append(1)

    @always
    def saved_is_empty(self) -> bool:
        return self.saved in ([], [[[]]])
