"""Positions that `at` tests, but that no process reaches. A property may hold for that reason alone."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from dscheck.checker.notation.codec import unpack

if TYPE_CHECKING:
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.diagnostics.coverage import StateStore


def find_unreached_positions(system: System, store: StateStore) -> Iterator[str]:
    """`store` must have all reachable states."""
    layout, slots = system.model.layout, system.encoding.slots
    processes = [process for process in layout.processes if process.tested_names]
    codes = store.values() if processes else []
    for process in processes:
        own = (slots[place] for place in layout.process_places if place.name == process.variable.name)
        values = (slot.values[code] for slot in own for code in codes[slot.number])
        for name in sorted(process.tested_names - {unpack(value).position.name for value in values}):
            yield f"at({name!r}, ...) is false in every state: no instance of {process.name} gets there"
