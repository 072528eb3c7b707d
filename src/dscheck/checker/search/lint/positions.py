"""Positions that `at` tests, but that no process reaches. A property may hold for that reason alone."""

from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING

from dscheck.checker.notation.codec import unpack
from dscheck.common.account import Doubt, name_doubt

if TYPE_CHECKING:
    from dscheck.checker.notation.processes.instances import Process
    from dscheck.checker.notation.processes.positions import Paused
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.diagnostics.coverage import StateStore


def find_unreached_positions(system: System, store: StateStore, scope: str) -> Iterator[Doubt]:
    """`scope` qualifies the doubt, if `store` has only some of the reachable states."""
    unreached = {one: set(one.tested_names) for one in system.model.layout.processes if one.tested_names}
    for process, paused in list_reached_values(system, store, unreached):
        unreached[process].discard(paused.position.name or "")
    for process, names in unreached.items():
        for name in sorted(names):
            reason = f"at({name!r}, ...) is false in every state{scope}: "
            reason += f"no instance of {process.name} gets there"
            yield Doubt(reason, name=name_doubt("unreached-position", process.name, name))


def list_known_values(system: System) -> Iterator[tuple[Process, Paused]]:
    """Yield the reached values of all processes, and perhaps others. This needs no scan of the states."""
    for place, process in system.model.layout.processes.places.items():
        yield from ((process, unpack(value)) for value in system.encoding.slots[place].values)


def list_reached_values(
    system: System, store: StateStore, processes: Collection[Process]
) -> Iterator[tuple[Process, Paused]]:
    codes = store.values() if processes else []
    for place, process in system.model.layout.processes.places.items():
        if process in processes:
            slot = system.encoding.slots[place]
            yield from ((process, unpack(slot.values[code])) for code in codes[slot.number])
