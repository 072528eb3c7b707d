"""Makes the order of each set a choice, in a step that is known to depend on it.

    self.primary = self.candidates.pop()      is searched as if `choose` had selected the member

The step runs with instrumented code (instrumenting.py). A member is chosen only when the code asks for the
next one, so `next(iter(s))` has a branch for each member, and only a whole loop has one for each order. A set
keeps its order within a step. No state records it, so each step chooses again.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.notation.run import Disabled, Run
from dscheck.checker.notation.values import format_value
from dscheck.checker.rules.audits.instrumenting import Instrumentation
from dscheck.checker.rules.audits.set_iteration import SetOrders, Site, current_orders, identify_set
from dscheck.checker.rules.audits.surroundings import running_alone

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.rules.audits.set_dependences import SetOrderFindings
    from dscheck.checker.rules.instances import Instance

_MAX_ORDERS: Final = 1_000
"""The most combinations in one run. Six members have 720 orders."""


@dataclass(frozen=True, slots=True)
class NextMember:
    """An option of a choice, as traces show it."""

    member: str
    position: int

    def __repr__(self) -> str:
        return f"{self.member} as member {self.position} of a set"


class _Order:
    """The members of a set. It chooses each one when it is first needed."""

    def __init__(self, members: list[Any], choose: Callable[[list[Any], int], int]) -> None:
        self._taken: list[Any] = []
        self._left, self._choose, self._size = members, choose, len(members)

    def __iter__(self) -> Iterator[Any]:
        for position in range(self._size):
            if position == len(self._taken):
                self._taken.append(self._left.pop(self._choose(self._left, position)))
            yield self._taken[position]

    def fix_first(self) -> list[Any]:
        next(iter(self))
        return self._taken + self._left


class _ChosenOrders(SetOrders):
    """The orders in one run."""

    def __init__(self, run: Run) -> None:
        super().__init__({})
        self._chooser = run
        self._orders: dict[Hashable, tuple[_Order, object]] = {}
        """By the id and the members of each set. Holding the set keeps the id valid."""
        self.combinations = 1
        self.has_skipped = False

    def arrange(self, members: Any, site: Site, *, only_first: bool = False) -> Iterable[Any]:
        if len(listed := self.list_canonically(members)) < 2:
            return listed
        identity = identify_set(members)
        key = id(identity), frozenset(listed)
        order, _ = self._orders.setdefault(key, (_Order(listed, self._choose), identity))
        return order.fix_first() if only_first else order

    def _choose(self, members: list[Any], position: int) -> int:
        if len(members) == 1:
            return 0
        if position and self.combinations * len(members) > _MAX_ORDERS:
            self.has_skipped = True
            return 0
        self.combinations *= len(members)
        options = [NextMember(format_value(member), position + 1) for member in members]
        chosen = self._chooser.choose(options)
        return next(index for index, option in enumerate(options) if option is chosen)


class OrderChooser:
    def __init__(self, model: Model, findings: SetOrderFindings) -> None:
        self._model, self._findings = model, findings
        self._instrumentation = Instrumentation(model.layout)

    def wrap(self, instance: Instance) -> Instance:
        def perform(run: Run) -> Any:
            return self._perform(instance, run)

        return replace(instance, perform=perform, chooses_orders=True)

    def _perform(self, instance: Instance, run: Any) -> Any:
        orders, findings = _ChosenOrders(run), self._findings
        try:
            with running_alone(), self._instrumentation.applied(), current_orders.set(orders):
                for root in (self._model, *self._model.layout.nodes, instance.source):
                    self._instrumentation.add(root)
                return instance.perform(run)
        except Disabled:
            if orders.combinations > 1:
                findings.disabled.add(instance.name)
            raise
        finally:
            if orders.combinations > 1:
                findings.chosen.add(instance.name)
            if orders.has_skipped:
                findings.too_many.add(instance.name)
            if orders.has_fixed_order:
                findings.opaque.add(instance.name)
