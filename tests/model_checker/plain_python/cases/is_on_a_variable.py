"""An item is compared with a list variable by identity."""

from dscheck import Model, action, always, var


class Lanes(Model):
    current: list[int] = var([0])
    lanes: list[list[int]] = var([[1]])
    is_first: bool = var(False)

    @action
    def look(self) -> None:
        self.is_first = self.lanes[0] is self.current

    @action
    def select(self) -> None:
        self.current = self.lanes[0]

    @always
    def never_first(self) -> bool:
        return not self.is_first
