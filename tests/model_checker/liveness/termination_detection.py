"""Token-based termination detection on a ring, where messages can reactivate nodes behind the token.

After Dijkstra, Feijen and van Gasteren, "Derivation of a termination detection algorithm for distributed
computations" (EWD840, 1983). Follows EWD840.tla (Merz, TLA+ Examples) step by step.
"""

from __future__ import annotations

from dscheck import (
    Formula,
    Model,
    Node,
    action,
    all_of,
    always,
    always_eventually,
    any_of,
    choose,
    enabled,
    eventually,
    eventually_always,
    implies,
    leads_to,
    require,
    taken,
    temporal,
    var,
)


class Machine(Node):
    is_active: bool = var(False)
    is_black: bool = var(False)
    """It has activated a machine that the token has already passed."""


class TerminationDetection(Model):
    """Token passing is weakly fair; the machines' own steps are not."""

    token: Machine | None = var(None)
    token_is_black: bool = var(True)

    def setup(self) -> None:
        self.ring = self.make(Machine, 3, "m")
        for m in self.ring:
            m.is_active, m.is_black = choose((False, True)), choose((False, True))
        self.token = choose(self.ring)

    @action
    def start_round(self) -> None:
        first = self.ring[0]
        require(self.token is first and (self.token_is_black or first.is_black))
        self.token, self.token_is_black, first.is_black = self.ring[-1], False, False

    @action
    def pass_on(self, m: Machine) -> None:
        require(self.token is m and m is not self.ring[0])
        require(not m.is_active or m.is_black or self.token_is_black)
        self.token = self.ring[self.ring.index(m) - 1]
        self.token_is_black |= m.is_black
        m.is_black = False

    @action(fair=False)
    def wake(self, m: Machine, other: Machine) -> None:
        require(m.is_active and m is not other)
        other.is_active = True
        m.is_black |= other > m

    @action(fair=False)
    def rest(self, m: Machine) -> None:
        require(m.is_active)
        m.is_active = False

    def is_terminated(self) -> bool:
        return not any(m.is_active for m in self.ring)

    def is_detected(self) -> bool:
        first = self.ring[0]
        return self.token is first and not (self.token_is_black or first.is_black or first.is_active)

    @always
    def detection_is_sound(self) -> bool:
        return not self.is_detected() or self.is_terminated()

    @leads_to
    def detection_is_live(self) -> tuple[bool, bool]:
        return self.is_terminated(), self.is_detected()


class FalseLiveness(TerminationDetection):
    """The two temporal formulas that the specification states in order to refute them."""

    @temporal
    def passive_machines_are_detected(self) -> Formula:
        """FalseLiveness: machines can wake each other forever, although each is often passive."""
        each_is_often_passive = all_of(always_eventually(lambda m=m: not m.is_active) for m in self.ring)
        return leads_to(each_is_often_passive, self.is_detected)

    @temporal
    def silence_terminates(self) -> Formula:
        """AllNodesTerminateIfNoMessages: a machine may stay active without sending anything."""
        return implies(eventually_always(~taken(self.wake)), eventually(self.is_terminated))


class FairMachines(FalseLiveness):
    """With weak fairness of all steps together, which is written here as a premise, silence terminates."""

    @temporal
    def silence_terminates(self) -> Formula:
        steps = (self.start_round, self.pass_on, self.wake, self.rest)
        is_fair = always_eventually(all_of(~enabled(step) for step in steps) | any_of(map(taken, steps)))
        return implies(is_fair, super().silence_terminates())


class RestlessMachines(TerminationDetection):
    """Every machine is passive infinitely often, but perhaps never all at once."""

    @action(fair="strong")
    def rest(self, m: Machine) -> None:
        super().rest(m)

    @always_eventually
    def ends(self) -> bool:
        return self.is_detected()
