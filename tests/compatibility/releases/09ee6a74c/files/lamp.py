"""A small model for the stored files of each release."""

from dscheck import Model, action, always, choose, eventually, param, require, var


class Lamp(Model):
    most: int = param(3, "brightness")
    level: int = var(0)
    colour: str = var("white")

    @action
    def brighten(self) -> None:
        require(self.level < self.most)
        self.level += 1
        self.colour = choose(["white", "yellow"])

    @action
    def switch_off(self) -> None:
        self.level = 0

    @always
    def in_range(self) -> bool:
        return self.level <= 3


class Overheats(Lamp):
    most: int = param(4, "brightness")


class Raises(Lamp):
    @action
    def switch_off(self) -> None:
        self.level //= 2 - self.level


class Flickers(Lamp):
    @eventually
    def gets_bright(self) -> bool:
        return self.level == 3
