"""Finds the dicts that a run *lists*: iterates over, prints or copies. Only their order can matter to it.

A *probe* is a run on dicts that report such a use. It stores nothing, so it is cheaper than a tracked run.
"""

from typing import TYPE_CHECKING

from dscheck.checker.notation.key_order import Variation, current_variation
from dscheck.checker.notation.run import Disabled, running
from dscheck.checker.rules.decoded_run import DecodedRun
from dscheck.checker.rules.instances import STEPS
from dscheck.checker.rules.runs.footprint import find_next_picks
from dscheck.checker.rules.slot import State
from dscheck.common.limits import raise_if_out_of_memory

if TYPE_CHECKING:
    from dscheck.checker.rules.compiled_model import CompiledModel


def probe_listings(system: CompiledModel, tree: int, state: State, variation: Variation) -> int:
    """Add the listed dicts to the decisions of a variation, and return the number of runs.

    Unless it then `has_all_decisions`, any dict may matter.
    """
    instance, layout, count = system.instances[tree], system.model.layout, 0
    # A dict also shows its order by being stored in a variable that keeps it.
    if instance.kind == "refines" or (layout.precision.ordered and instance.kind in STEPS):
        return 1
    picks: list[int] | None = []
    variation.watches_dicts = is_complete = True
    with layout.lock, current_variation.set(variation):
        while picks is not None and is_complete:
            run, count = DecodedRun(system.encoding, state, picks), count + 1
            try:
                with running(run):
                    instance.perform(run)
                    raise Disabled  # skips the commit
            except Disabled:
                is_complete = not run.recorded
            except (Exception, SystemExit) as error:
                raise_if_out_of_memory(error)
                is_complete = False
            picks = find_next_picks(run.path, 0)
    variation.watches_dicts, variation.has_all_decisions = False, is_complete
    return count
