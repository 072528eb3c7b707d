"""Finds the steps of a counterexample on which the violation depends: a dynamic slice (Korel and Laski 1988).

The slice starts with the state slots that the violated property reads. Going backwards, a step that writes
one of them is needed, and its reads replace the slots that it has overwritten. If `x <= 1` is false after
these steps:

    step          needed after it
    y = 2         y
    z = 5         y                  z is not needed, so neither is this step
    x = y         x

A blind update such as `x += 1` has no recorded read, but depends on the old x, so x stays needed.
"""

from collections.abc import Sequence
from itertools import pairwise
from typing import TYPE_CHECKING

from dscheck.checker.rules.instances import EngineFinding
from dscheck.checker.rules.slot import state_at

if TYPE_CHECKING:
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.system import System


def compute_slice(
    system: System, path: Sequence[EngineStep], engine_finding: EngineFinding
) -> list[set[int]] | None:
    """Return, after each step of a path, the slots on which the violation depends; None for all slots."""
    kind, tree, picks = engine_finding
    if kind not in ("always", "fault"):  # deadlocks and disallowed steps depend on the whole state
        return None
    needed = find_read_slots(system, system.run_in(tree, state_at(path, -1), picks).path)
    needed_by_step = []
    for (_, _, before), (tree, picks, _) in reversed(list(pairwise(path))):
        needed_by_step.append(needed)
        footprint = system.run_in(tree, before, picks)
        writes, operators = footprint.effects
        written = {slot for slot, _ in writes}
        updated = {system.encoding.slots.updated_slot(operator) for operator in operators}
        if not needed.isdisjoint(written | updated):
            needed = (needed - written) | find_read_slots(system, footprint.path)
    return needed_by_step[::-1]


def find_read_slots(system: System, path: Sequence[tuple[int, int]]) -> set[int]:
    """Return the state slots that a method run has read, given the `path` of its footprint."""
    observations = [number for number, _ in path if number >= 0]  # the others are choices
    return {slot for number in observations for slot in system.encoding.slots.observed_slots(number)}
