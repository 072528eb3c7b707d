"""Records the dependences on the order of a set, which a result does not show once they are searched."""

from contextlib import contextmanager
from unittest.mock import patch

from dscheck.checker.rules.audits import set_order
from dscheck.checker.search import auditing


@contextmanager
def recording_dependences():
    found, original = set(), set_order.require_chosen_orders

    def record(system):
        found.update(system.set_orders.dependences)
        original(system)

    with (
        patch.object(set_order, "require_chosen_orders", record),
        patch.object(auditing, "require_chosen_orders", record),
    ):
        yield found
