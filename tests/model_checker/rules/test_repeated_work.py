"""Coroutines, real classes and many initial states cause no work whose result is known."""

import asyncio
from collections import OrderedDict
from unittest.mock import patch

import pytest

from dscheck import Model, action, choose, explore, process, var
from dscheck.checker.notation import classes, real_objects, variables
from dscheck.checker.notation.code_index import contents
from dscheck.checker.rules.audits import set_order


def spy(module, name):
    return patch.object(module, name, wraps=getattr(module, name))


class Locking(Model):
    lock: asyncio.Lock = var(asyncio.Lock())

    @process
    async def work(self, worker: range(2)):
        async with self.lock:
            await asyncio.sleep(0)


@pytest.mark.slow
def test_a_step_of_a_coroutine_lists_each_variable_once():
    system = explore(Locking(), depth=2, audit="none").graph.system
    with (
        spy(real_objects, "list_containers") as listed,
        spy(real_objects, "list_repeated") as repeated,
        spy(variables, "pack") as validated,
        spy(classes, "is_global_function") as classified,
    ):
        system.run_in(0, system.initial[0])
    assert listed.call_count == 2
    assert (repeated.call_count, validated.call_count, classified.call_count) == (0, 0, 0)


class Expiring(Model):
    leases: OrderedDict = var(OrderedDict(a=1, b=1))

    @action
    def tick(self):
        for name, remaining in list(self.leases.items()):
            self.leases[name] = max(remaining - 1, 0)


def test_subtracting_a_number_beside_a_view_needs_no_audit_of_sets():
    with spy(set_order, "_evaluate") as evaluated:
        assert explore(Expiring()).states == 2
    assert evaluated.call_count == 0


def test_the_code_index_examines_each_item_of_the_initial_lists_once():
    class Rows(Expiring):
        rows: list[dict] = var([])

        def setup(self):
            self.rows = [{"value": choose((0, 1))} for _ in range(5)]

    layout = Rows().layout
    with spy(contents, "list_contents") as listed:
        layout.update_code()
    assert listed.call_count < len(layout.starts)
