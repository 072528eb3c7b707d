"""One-hot Boolean encoding of states for Z3, and of observations on them.

A state slot with the domain (0, 1, 2) gets three Boolean variables, of which exactly one is true. A slot with
two values needs one variable, and one with a single value none. A slot without a domain always has the value
0.

A count is encoded as a *unary counter*: a list whose item n is the formula "the count is at least n". Its
first item is True, and its last is False.

Constant formulas are Python's `True` and `False`, so that most of a formula is simplified away before it
reaches Z3:

    >>> conjoin([True, disjoin([False, negate(True)])])
    False
"""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from itertools import combinations, pairwise
from typing import Any, Final, Protocol

import z3

from dscheck.checker.proof.solving import Solver
from dscheck.checker.rules.slot import Group, Observation, Slot

Formula = Any

Cube = tuple[tuple[Observation, int], ...]

_ZERO: Final = (0,)
"""The domain of a slot that was never written."""
_MAX_PAIRWISE: Final = 8
"""Up to this many formulas, "exactly one" is encoded pairwise."""


class StateFormulas(Protocol):
    """Formulas over a symbolic state or its successor."""

    observed: dict[tuple[int, int], Formula]
    """The cache of `encode_cube`, by the number of an observation and its result."""

    def holds(self, slot: int, numbers: Collection[int]) -> Formula:
        """Encode that a slot holds one of these values."""

    def at_least(self, slots: Sequence[int]) -> list[Formula]:
        """Return a list whose item n encodes that at least n of these slots are non-zero."""


class SymbolicState:
    """An arbitrary state within the domains. `name` is a prefix for the names of Z3's variables."""

    def __init__(self, solver: Solver, domains: Mapping[int, Sequence[int]], name: str = "") -> None:
        self._solver, self._domains = solver, domains
        self.observed: dict[tuple[int, int], Formula] = {}
        self._literals: dict[tuple[int, int], Formula] = {}
        """For each (slot, value), the formula that the slot has that value."""
        self._membership_cache: dict[tuple[int, tuple[int, ...]], Formula] = {}
        self._count_cache: dict[tuple[int, ...], list[Formula]] = {}
        self._bits: list[tuple[int, int]] = []
        """The (slot, value) pairs that have a variable of their own."""
        self._packed: Any = None
        """These variables as one bit vector, so that `decode` needs only one evaluation."""
        for slot, numbers in domains.items():
            self._declare(slot, numbers, name)

    def _declare(self, slot: int, numbers: Sequence[int], name: str) -> None:
        if len(numbers) == 1:
            return
        others = [self._solver.declare_bool(f"{name}{slot}={number}") for number in numbers[1:]]
        self._bits += ((slot, number) for number in numbers[1:])
        if len(numbers) == 2:
            first = z3.Not(others[0])
        else:
            first = self._solver.declare_bool(f"{name}{slot}={numbers[0]}")
            self._bits.append((slot, numbers[0]))
            self._solver.require(exactly_one([first, *others]))
        self._literals |= zip(((slot, number) for number in numbers), (first, *others), strict=True)

    def holds(self, slot: int, numbers: Collection[int]) -> Formula:
        domain = self._domains.get(slot, _ZERO)
        inside = tuple(number for number in domain if number in numbers)
        if not inside or len(inside) == len(domain):
            return bool(inside)
        if len(inside) == 1:
            return self._literals[slot, inside[0]]
        if (slot, inside) not in self._membership_cache:
            # The slot has exactly one value, so "one of inside" equals "none of outside". Use the shorter.
            outside = [number for number in domain if number not in numbers]
            smaller = min(inside, outside, key=len)
            any_of = disjoin(self._literals[slot, number] for number in smaller)
            self._membership_cache[slot, inside] = any_of if smaller is inside else negate(any_of)
        return self._membership_cache[slot, inside]

    def at_least(self, slots: Sequence[int]) -> list[Formula]:
        members = tuple(slot for slot in slots if slot in self._domains)
        if members not in self._count_cache:
            are_present = [_encode_nonzero(self, slot) for slot in members]
            self._count_cache[members] = build_counter(are_present, self._solver.define)
        return self._count_cache[members]

    def decode(self, model: Any, slots: int) -> list[int]:
        """Return the concrete state in a solution of Z3, as the values of the first `slots` slots."""
        # A slot keeps the first value of its domain unless the variable of another value is true.
        state = [self._domains.get(slot, _ZERO)[0] for slot in range(slots)]
        if not self._bits:
            return state
        if self._packed is None:  # evaluating each variable separately would dominate the proof's time
            bits = [self._literals[bit] for bit in self._bits]
            one, zero = z3.BitVecVal(1, 1, self._solver.context), z3.BitVecVal(0, 1, self._solver.context)
            words = [z3.If(bit, one, zero) for bit in reversed(bits)]
            self._packed = z3.Concat(*words) if len(words) > 1 else words[0]
        packed = model.eval(self._packed, model_completion=True).as_long()
        for index, (slot, number) in enumerate(self._bits):
            if packed >> index & 1:
                state[slot] = number
        return state


class SuccessorState:
    """A symbolic state after a step. Implements `StateFormulas`, without new variables.

    `writes` has the new value of some slots, and `updates` a table from old to new values for others.
    """

    def __init__(
        self, before: SymbolicState, writes: Mapping[int, int], updates: Mapping[int, Mapping[int, int]]
    ) -> None:
        self._before, self._writes, self._updates = before, writes, updates
        self.observed: dict[tuple[int, int], Formula] = {}
        self._count_cache: dict[tuple[int, ...], list[Formula]] = {}

    def holds(self, slot: int, numbers: Collection[int]) -> Formula:
        if slot in self._writes:
            return self._writes[slot] in numbers
        if slot in self._updates:
            numbers = [before for before, after in self._updates[slot].items() if after in numbers]
        return self._before.holds(slot, numbers)

    def at_least(self, slots: Sequence[int]) -> list[Formula]:
        """The previous count is adjusted, so that Z3 need not relate two independent circuits."""
        if tuple(slots) not in self._count_cache:
            self._count_cache[tuple(slots)] = self._count(slots)
        return self._count_cache[tuple(slots)]

    def _count(self, slots: Sequence[int]) -> list[Formula]:
        before = self._before.at_least(slots)
        changed = [slot for slot in slots if slot in self._writes or slot in self._updates]
        if not changed:
            return before
        # Four counters of non-zero slots are involved. For example, if 3 of 5 slots are non-zero, and the
        # step writes 1 to one of these and to one other slot:
        #
        #     before     all slots, before the step            3
        #     old        the changed slots, before the step    1
        #     unchanged  the other slots: before - old         2
        #     new        the changed slots, after the step     2
        #
        # The result is unchanged + new, here 4. That sum is at least `count` exactly if, for some `added`,
        # new >= added and unchanged >= count - added.
        old = self._before.at_least(changed)
        new = build_counter([_encode_nonzero(self, slot) for slot in changed])
        unchanged = [_encode_difference(before, old, count) for count in range(len(slots) - len(changed) + 2)]
        at_least: list[Formula] = [True]
        for count in range(1, len(slots) + 2):
            splits = [added for added in range(len(new)) if 0 <= count - added < len(unchanged)]
            at_least.append(disjoin(conjoin([unchanged[count - added], new[added]]) for added in splits))
        return at_least


def _encode_difference(total: Sequence[Formula], part: Sequence[Formula], count: int) -> Formula:
    """Encode total - part >= count, for unary counters where `part` counts a subset of what `total` counts.

    There is one case for each `size`: part is exactly `size`, and total is at least `size + count`.
    """
    if count == 0:
        return True
    return disjoin(
        conjoin(
            [part[size], negate(part[size + 1]), total[size + count] if size + count < len(total) else False]
        )
        for size in range(len(part) - 1)
    )


def encode_observation(state: StateFormulas, observation: Observation, answer: int) -> Formula:
    subject = observation.subject
    if isinstance(subject, Slot):
        return state.holds(subject.number, (answer,))
    if isinstance(subject, Group):
        return _encode_group(state, subject, observation.after, answer)
    # The subject is a view: a function of one slot, with a result for each value.
    numbers = {number for number in range(len(subject.slot.values)) if subject.result(number) == answer}
    return state.holds(subject.slot.number, numbers)


def _encode_group(state: StateFormulas, group: Group, after: int | None, answer: int) -> Formula:
    """Encode an observation of a group: its size if `after` is None, or else its next member.

    A loop over a set observes one next member after another. The answer is the index + 1 of the first present
    member from index `after` on, or 0 for none. For the slot values [1, 0, 1], `after` = 0 gives 1,
    `after` = 1 gives 3, and `after` = 3 gives 0.
    """
    if after is None:
        at_least = state.at_least(group.slots)
        if answer + 1 >= len(at_least):  # more than the group can have
            return False
        return conjoin([at_least[answer], negate(at_least[answer + 1])])
    members = [_encode_nonzero(state, slot) for slot in group.slots]
    if answer == 0:
        return negate(disjoin(members[after:]))
    return conjoin([members[answer - 1], negate(disjoin(members[after : answer - 1]))])


def _encode_nonzero(state: StateFormulas, slot: int) -> Formula:
    return negate(state.holds(slot, _ZERO))


def encode_cube(state: StateFormulas, cube: Cube) -> Formula:
    parts = []
    for observation, answer in cube:
        key = observation.number, answer
        if key not in state.observed:
            state.observed[key] = encode_observation(state, observation, answer)
        part = state.observed[key]
        if part is False:
            return False
        parts.append(part)
    return conjoin(parts)


def list_observed_slots(observation: Observation) -> Iterable[int]:
    """Return the slots on which an observation depends. A group may get further slots later."""
    subject = observation.subject
    if isinstance(subject, Slot):
        return (subject.number,)
    return subject.slots if isinstance(subject, Group) else (subject.slot.number,)


def exactly_one(formulas: Sequence[Formula]) -> Formula:
    if len(formulas) > _MAX_PAIRWISE:
        at_least = build_counter(formulas)
        return conjoin([at_least[1], negate(at_least[2])])
    return conjoin([disjoin(formulas), *(negate(conjoin(pair)) for pair in combinations(formulas, 2))])


def negate(formula: Formula) -> Formula:
    if isinstance(formula, bool):
        return not formula
    if z3.is_not(formula):
        return formula.arg(0)
    return z3.BoolRef(z3.Z3_mk_not(formula.ctx_ref(), formula.as_ast()), formula.ctx)


def conjoin(formulas: Iterable[Formula]) -> Formula:
    parts = [formula for formula in formulas if formula is not True]
    if any(part is False for part in parts):
        return False
    if len(parts) < 2:
        return parts[0] if parts else True
    return _apply_raw(z3.Z3_mk_and, parts)


def disjoin(formulas: Iterable[Formula]) -> Formula:
    parts = [formula for formula in formulas if formula is not False]
    if any(part is True for part in parts):
        return True
    if len(parts) < 2:
        return parts[0] if parts else False
    return _apply_raw(z3.Z3_mk_or, parts)


def _apply_raw(make: Any, parts: Sequence[Any]) -> Any:
    """Build a conjunction or disjunction directly. The conversions in `z3.And` take longer than the proof."""
    context = parts[0].ctx
    arguments = (z3.Ast * len(parts))(*(part.as_ast() for part in parts))
    return z3.BoolRef(make(context.ref(), len(parts), arguments), context)


def build_counter(
    formulas: Sequence[Formula], define: Callable[[Formula], Formula] = lambda formula: formula
) -> list[Formula]:
    """Return a unary counter: item n, up to len + 1, encodes that at least n formulas are true.

        >>> build_counter([True, False, True])
        [True, True, True, False, False]

    `define` may replace each intermediate formula by a variable. Z3's own arithmetic is not used, since it
    takes exponential time to show that the count has some value.
    """
    at_least: list[Formula] = [True, False]
    for formula in formulas:
        # At least n are true if n were already, or if n - 1 were and this one is.
        grown = [define(disjoin([more, conjoin([less, formula])])) for less, more in pairwise(at_least)]
        at_least = [True, *grown, False]
    return at_least
