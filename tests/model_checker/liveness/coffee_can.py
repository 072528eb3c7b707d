"""The coffee can problem: the parity of the white beans determines the colour of the last bean.

Follows CoffeeCan.tla (TLA+ Examples) step by step, with 100 beans.
"""

from __future__ import annotations

from dscheck import Formula, Model, action, choose, enabled, eventually, implies, now, require, temporal, var

BEANS = 100


class CoffeeCan(Model):
    """Each step removes a bean, so fairness of each action is the same as fairness of all together."""

    black: int = var(0)
    white: int = var(0)

    def setup(self) -> None:
        total = choose(range(1, BEANS + 1))
        self.white = choose(range(total + 1))
        self.black = total - self.white

    @action
    def two_black(self) -> None:
        require(self.black >= 2)
        self.black -= 1

    @action
    def two_white(self) -> None:
        require(self.white >= 2)
        self.black, self.white = self.black + 1, self.white - 2

    @action
    def one_of_each(self) -> None:
        require(self.black >= 1 and self.white >= 1)
        self.black -= 1

    @temporal
    def terminates(self) -> Formula:
        return eventually(~(enabled(self.two_black) | enabled(self.two_white) | enabled(self.one_of_each)))

    @temporal
    def parity_decides(self) -> Formula:
        starts_even = now(lambda: self.white % 2 == 0)
        ends_black = eventually(lambda: (self.black, self.white) == (1, 0))
        ends_white = eventually(lambda: (self.black, self.white) == (0, 1))
        return implies(starts_even, ends_black) & implies(~starts_even, ends_white)
