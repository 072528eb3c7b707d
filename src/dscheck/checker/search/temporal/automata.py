"""Translation of a temporal formula into a transition-based generalized Büchi automaton, by a tableau.

The automaton accepts the runs that violate the formula, and the engine searches its product with the state
graph. `always(p)` is violated by `eventually(~p)`. If p has the bit mask 1:

    >>> from dscheck.checker.notation.formulas import Condition
    >>> formula = Compound("always", Condition(lambda: True))  # the condition is p
    >>> waiting, violated = translate_negation(formula, number_propositions(formula))
    >>> waiting  # if p is false, move on; if it is true, stay, but not forever
    [Transition(required=0, forbidden=1, target=1, postponed=0),
     Transition(required=1, forbidden=0, target=0, postponed=1)]
    >>> violated  # anything may follow
    [Transition(required=0, forbidden=0, target=1, postponed=0)]

A state is a set of *obligations*: subformulas in negation normal form that the rest of the run must satisfy.
A *cover* is one way to meet them in the current step, and becomes a transition. `a until b` has two: b holds
now; or a holds now, and the same obligation remains for the next step, which *postpones* it. A run is
accepted if it postpones no obligation forever.

The `until` subformulas are the eventualities. Propositions, eventualities and subformulas (nodes) are each
numbered separately, and a set of any of them is a bit mask.
"""

from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple

from dscheck.checker.notation.formulas import Atom, Compound, Formula

MAX_STATES: Final = 1_000
MAX_TRANSITIONS: Final = 20_000
MAX_PROPOSITIONS: Final = 64
MAX_EVENTUALITIES: Final = 32
"""The engine keeps a set of propositions, and one of eventualities, in a machine word."""
_MAX_COMBINATIONS: Final = 25 * MAX_TRANSITIONS
"""Limits the time for transitions that turn out to be contradictory or equal."""


class TooLarge(Exception):  # noqa: N818
    """The automaton exceeds a limit, which the message names."""


class Transition(NamedTuple):
    """A transition as the engine takes it.

    `required` and `forbidden` are bit masks of the propositions that must be true and false. `postponed` is a
    bit mask of the eventualities (`until` subformulas) that the transition leaves unmet.
    """

    required: int
    forbidden: int
    target: int
    postponed: int


Automaton = list[list[Transition]]
"""The transitions of each state; state 0 is the initial one."""


class _Cover(NamedTuple):
    """One way to meet obligations: a `Transition` whose target is the set of remaining obligations."""

    required: int = 0
    forbidden: int = 0
    obligations: int = 0
    postponed: int = 0


class _Node(NamedTuple):
    """A subformula in negation normal form."""

    operator: str
    """One of "and", "or", "until" and "release", or for a literal "true" or "false".

    These two are not constants: "true" means that the proposition holds, and "false" that it does not.
    """
    operands: tuple[int, ...]
    """The numbers of other nodes, or the bit mask of the proposition."""


def number_propositions(formula: Formula) -> dict[Atom, int]:
    """Return the bit mask of each atom. Raises TooLarge."""
    atoms = dict.fromkeys(formula.atoms())
    if len(atoms) > MAX_PROPOSITIONS:
        raise TooLarge(f"{MAX_PROPOSITIONS} conditions")
    return {atom: 1 << number for number, atom in enumerate(atoms)}


def translate_negation(formula: Formula, propositions: Mapping[Atom, int]) -> Automaton:
    """Return an automaton that accepts exactly the runs that violate a formula. Raises TooLarge."""
    tableau = _Tableau(propositions)
    states = [1 << tableau.normalize(formula, is_positive=False)]
    numbers = {states[0]: 0}
    automaton: Automaton = []
    transition_count = 0
    for obligations in states:  # each is a bit mask of nodes; the list grows
        transitions = []
        for cover in tableau.cover_all(obligations):
            target = tableau.drop_implied(cover.obligations)
            if target not in numbers:
                numbers[target] = len(states)
                states.append(target)
            transitions.append(Transition(cover.required, cover.forbidden, numbers[target], cover.postponed))
        automaton.append(transitions)
        transition_count += len(transitions)
        if len(states) > MAX_STATES:
            raise TooLarge(f"{MAX_STATES:,} states")
        if transition_count > MAX_TRANSITIONS:
            raise TooLarge(f"{MAX_TRANSITIONS:,} transitions")
    return automaton


def has_universal_state(automaton: Automaton) -> bool:
    """Return whether some state accepts every continuation, so that a finite path can be a violation."""
    return any(Transition(0, 0, state, 0) in transitions for state, transitions in enumerate(automaton))


def _list_members(mask: int) -> Iterable[int]:
    """Yield the positions of the set bits, lowest first."""
    while mask:
        yield (mask & -mask).bit_length() - 1
        mask &= mask - 1


class _Tableau:
    """The numbered subformulas of one formula, each with its covers."""

    def __init__(self, propositions: Mapping[Atom, int]) -> None:
        self._propositions = propositions
        self._numbers: dict[_Node, int] = {}
        self._nodes: list[_Node] = []
        self._covers: list[list[_Cover]] = []
        self._implied: list[int] = []
        """For each node, a bit mask of the other nodes that are met whenever it is met."""
        self._eventualities = 0
        self._combinations = 0

    def normalize(self, formula: Formula, *, is_positive: bool) -> int:
        """Return the node of a formula, or of its negation."""
        if isinstance(formula, Atom):
            return self._add("true" if is_positive else "false", self._propositions[formula])
        assert isinstance(formula, Compound)
        # A negation is pushed down to the propositions. On its way, it turns each operator into its dual.
        conjunction, disjunction = ("and", "or") if is_positive else ("or", "and")
        if formula.operator == "not":
            return self.normalize(formula.operands[0], is_positive=not is_positive)
        if formula.operator == "implies":
            premise = self.normalize(formula.operands[0], is_positive=not is_positive)
            return self._add(
                disjunction, premise, self.normalize(formula.operands[1], is_positive=is_positive)
            )
        operands = [self.normalize(operand, is_positive=is_positive) for operand in formula.operands]
        until, release = ("until", "release") if is_positive else ("release", "until")
        match formula.operator:
            case "and":
                return self._add(conjunction, *operands)
            case "or":
                return self._add(disjunction, *operands)
            case "until":
                return self._add(until, *operands)
            case "eventually":  # `true until f`; an empty conjunction is true
                return self._add(until, self._add(conjunction), *operands)
            case _:  # always: `false release f`; an empty disjunction is false
                return self._add(release, self._add(disjunction), *operands)

    def _add(self, operator: str, *operands: int) -> int:
        """Return the number of a node. For a new one, compute its covers and the nodes that it implies."""
        node = _Node(operator, operands)
        if node not in self._numbers:
            number = self._numbers[node] = len(self._nodes)
            self._nodes.append(node)
            self._covers.append(self._cover(node, 1 << number))
            implied = 0  # `a and b` implies both operands, and `a release b` implies b
            for operand in {"and": operands, "release": operands[1:]}.get(operator, ()):
                implied |= 1 << operand | self._implied[operand]
            self._implied.append(implied)
        return self._numbers[node]

    def _cover(self, node: _Node, itself: int) -> list[_Cover]:
        """Return the ways to meet a node. `itself` is its bit mask as an obligation.

        With the propositions a and b, the temporal operators have these covers:

            node          required   forbidden   remaining obligation   postponed
            a until b     b
                          a          b           a until b              a until b
            a release b   a, b
                          b          a           a release b

        A release may remain forever, so it never counts as postponed.
        """
        match node:
            case _Node("true", (proposition,)):
                return [_Cover(required=proposition)]
            case _Node("false", (proposition,)):
                return [_Cover(forbidden=proposition)]
            case _Node("and", operands):
                return self._conjoin(self._covers[operand] for operand in operands)
            case _Node("or", operands):
                # `p or f` becomes `p or (~p and f)`, so that the two transitions exclude each other.
                # Only a literal can be negated here, so the literals go first.
                covers: list[_Cover] = []
                earlier_fail = [_Cover()]
                for operand in sorted(operands, key=lambda operand: not self._is_literal(operand)):
                    covers += self._conjoin([earlier_fail, self._covers[operand]])
                    earlier_fail = self._conjoin([earlier_fail, self._exclude(operand)])
                return covers
            case _Node("until", (meanwhile, goal)):
                if self._eventualities == MAX_EVENTUALITIES:
                    raise TooLarge(f"{MAX_EVENTUALITIES} acceptance sets")
                later = [_Cover(obligations=itself, postponed=1 << self._eventualities)]
                self._eventualities += 1
                return self._covers[goal] + self._conjoin(
                    [self._exclude(goal), self._covers[meanwhile], later]
                )
            case _:  # `end release invariant`: the invariant holds up to and including `end`, or forever
                end, invariant = node.operands
                later = self._conjoin([self._exclude(end), [_Cover(obligations=itself)]])
                return self._conjoin([self._covers[invariant], self._covers[end] + later])

    def _is_literal(self, number: int) -> bool:
        return self._nodes[number].operator in ("true", "false")

    def _exclude(self, number: int) -> list[_Cover]:
        """Return the covers of a literal's negation; for another node, one cover without any condition.

        This is optional, but transitions that exclude each other keep the product small.
        """
        if not self._is_literal(number):
            return [_Cover()]
        (cover,) = self._covers[number]
        return [_Cover(required=cover.forbidden, forbidden=cover.required)]

    def _conjoin(self, factors: Iterable[list[_Cover]]) -> list[_Cover]:
        """Return the consistent unions of one cover of each factor."""
        covers = [_Cover()]
        for factor in factors:
            self._combinations += len(covers) * len(factor)
            if self._combinations > _MAX_COMBINATIONS or len(covers) > MAX_TRANSITIONS:
                raise TooLarge(f"{MAX_TRANSITIONS:,} transitions")
            unions = (
                _Cover(
                    first.required | second.required,
                    first.forbidden | second.forbidden,
                    first.obligations | second.obligations,
                    first.postponed | second.postponed,
                )
                for first in covers
                for second in factor
                if not (first.required & second.forbidden or first.forbidden & second.required)
            )
            covers = list(dict.fromkeys(unions))
        return covers

    def cover_all(self, obligations: int) -> list[_Cover]:
        return self._conjoin(self._covers[number] for number in _list_members(obligations))

    def drop_implied(self, obligations: int) -> int:
        """Remove the obligations that others imply, as `always(f)` implies `f`. That saves states.

        A removed obligation is still enforced, because each cover of `always(f)` includes a cover of `f`. If
        `f` is an eventuality, that cover also says whether it is postponed.
        """
        remaining = obligations
        for number in _list_members(obligations):
            remaining &= ~self._implied[number]
        return remaining
