"""`assert a, b` is refused if `b` is a condition."""

import pytest

from dscheck import Model, action, always, var
from dscheck.common.errors import ModelError


class Shop(Model):
    stock: int = var(1)

    @action
    def sell(self):
        self.stock = 0


def check_stock(stock):
    assert stock >= 0, stock < 5


class InProperty(Shop):
    @always
    def is_valid(self):
        assert self.stock >= 0, self.stock < 5


class InHelper(Shop):
    @action
    def sell(self):
        check_stock(self.stock)


@pytest.mark.parametrize("cls", [InProperty, InHelper])
def test_a_condition_as_the_message_is_refused(cls):
    with pytest.raises(ModelError, match=r"line \d+: .*stock < 5` is the message of this assert"):
        cls()
