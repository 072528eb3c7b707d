"""The direct runs of one state list the options of a choice in the same order, so each is taken once."""

import pytest

from dscheck import Model, action, choose, explore, require, var


class Pairing(Model):
    pool: set = var(set())
    lost: set = var(set())
    taken: tuple = var(())

    def setup(self):
        self.pool = {0, 8, 16}  # these collide in the hash table, so their order depends on its history

    @action
    def take(self):
        require(not self.taken)
        first = choose(list(self.pool - self.lost))
        second = choose(self.pool - {first})
        self.pool -= {first, second}
        self.taken = (first, second)


@pytest.mark.parametrize("compile_mode", ["off", "on"])
def test_undoing_a_run_keeps_the_order_of_a_difference(compile_mode):
    result = explore(Pairing(), direct="on", compile=compile_mode, audit="none")
    assert (result.states, result.transitions) == (7, 6)
