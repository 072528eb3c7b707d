"""What the audit of `is` between containers varies.

    self.first = self.second = []      in one step
    self.first is self.second          in a later step, this is false; in Python, it is true

A state records which containers are one object only if its precision says so (notation/precision.py). A
method may depend on that and on the order of keys at once, so repeated_orders.py varies both in one run.
"""

from itertools import chain
from typing import TYPE_CHECKING

from dscheck.checker.notation.key_order import Identities
from dscheck.checker.notation.precision import Precision

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout
    from dscheck.checker.rules.compiled_model import CompiledModel


def find_identities(system: CompiledModel) -> Identities | None:
    """Return what else a thawed container may be in Python; None if nothing, or no method can notice."""
    surroundings, layout = system.surroundings, system.model.layout
    if surroundings is not None and not surroundings.may_notice_sharing:
        return None
    may_compare = surroundings is None or surroundings.may_compare_identity
    candidates = layout.singletons.find_candidates() if may_compare else {}
    keeps_sharing = layout.precision.keeps_sharing
    is_shared = layout.sharing.is_used and not keeps_sharing
    return Identities(keeps_sharing, candidates) if candidates or is_shared else None


def varies_identity(system: CompiledModel) -> bool:
    return find_identities(system) is not None


def may_compare_containers(system: CompiledModel) -> bool:
    """Return whether the source has an `is` with neither a node nor a constant on one side, or calls `id`."""
    return system.surroundings is None or system.surroundings.has_open_is()


def find_sharing_precision(layout: Layout) -> Precision:
    """Return the precision whose states record all that `is` could show."""
    needed = Precision(keeps_sharing=layout.sharing.is_used)
    for candidate in chain.from_iterable(layout.singletons.find_candidates().values()):
        needed = needed.join(candidate.precision)
    return needed
