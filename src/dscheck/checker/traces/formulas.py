"""The value of a temporal formula on a lasso or a finite path, and the subformula that makes it false.

The engine finds a violating run with an automaton. `FormulaValues` evaluates the formula on that one run
directly, which confirms the violation and explains it. If a request in step 1 is followed by a cycle without
a grant:

    position                                  0       1       2       and then 1 again
    requested                                 false   true    true
    granted                                   false   false   false
    eventually(granted)                       false   false   false
    implies(requested, eventually(granted))   true    false   false

So `always(implies(...))` is false, and `explain` follows it down: to position 1, to the premise that is true
there, and to the conclusion that is false.
"""

from collections.abc import Callable, Iterator, Sequence
from enum import IntEnum
from typing import TYPE_CHECKING

from dscheck.checker.notation.formulas import Compound, Condition, Formula, StepTest
from dscheck.checker.rules.instances import CONDITION
from dscheck.checker.rules.runs.footprint import DISABLED
from dscheck.checker.rules.slot import State, is_same_state, state_at
from dscheck.checker.traces.conditions import describe_condition, list_condition_values
from dscheck.checker.traces.finding import Reason

if TYPE_CHECKING:
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.system import System

_SYMBOLS = {"and": " & ", "or": " | "}


def find_condition_trees(system: System, tree: int) -> dict[Condition, int]:
    """Return the tree of each condition of a @temporal instance. They are numbered right after `tree`."""
    trees: dict[Condition, int] = {}
    for later in range(tree + 1, len(system.instances)):
        instance = system.instances[later]
        if instance.kind != CONDITION:
            break
        assert isinstance(instance.formula, Condition)
        trees[instance.formula] = later
    return trees


def find_matching_trees(system: System, atom: StepTest) -> list[int]:
    steps = enumerate(system.instances)
    return [tree for tree, step in steps if atom.pattern.matches(step.kind, step.name, step.args)]


def format_formula(formula: Formula, *, is_operand: bool = False) -> str:
    """Return a formula as it could be written, without `lambda:`. An operand may get parentheses."""
    if isinstance(formula, StepTest):
        return f"{formula.test}({formula.pattern})"
    if isinstance(formula, Condition):
        text = describe_condition(formula.function)
        return f"({text})" if is_operand and " " in text else text
    assert isinstance(formula, Compound)
    if formula.operator == "not":
        return f"~{format_formula(formula.operands[0], is_operand=True)}"
    if formula.operator not in _SYMBOLS:
        return f"{formula.operator}({', '.join(map(format_formula, formula.operands))})"
    if not formula.operands:
        return str(formula.operator == "and")
    text = _SYMBOLS[formula.operator].join(format_formula(part, is_operand=True) for part in formula.operands)
    return f"({text})" if is_operand else text


class _Truth(IntEnum):
    """A value of Kleene's three-valued logic, in which `min` is "and", and `max` is "or"."""

    FALSE = -1
    UNKNOWN = 0
    TRUE = 1


class FormulaValues:
    """The values of the subformulas of one @temporal instance at the positions of a lasso or a finite path.

    Position `n` is the state after `n` steps, with the step that follows. Positions with a stuttering step
    are skipped. A finite path counts as a lasso whose loop is one more position, at which nothing is known.
    So the formula is false on it only if it is false on every continuation. For three steps:

        run                                     _positions        _loop
        the steps 2 and 3 are a cycle           [0, 1, 2]         1
        the same, but step 1 stutters           [1, 2]            0
        step 3 stutters, and is the cycle       [0, 1, 3]         2
        finite                                  [0, 1, 2, 3, 4]   4

    The last state of a cycle is also its first, so it normally has no position of its own.
    """

    def __init__(
        self,
        system: System,
        tree: int,
        path: Sequence[EngineStep],
        loop: int | None,
        is_enabled: Callable[[int, State], bool],
    ) -> None:
        """`loop` is the number of steps before the cycle, if any. `is_enabled` tests a step in a state."""
        self._system, self._is_enabled = system, is_enabled
        self._path, self._is_finite = path, loop is None
        self._conditions = find_condition_trees(system, tree)
        formula = system.instances[tree].formula
        assert formula is not None
        self._formula = formula
        last = len(self._path) - 1
        self._positions = [position for position in range(last) if self._is_change(position)]
        """The positions that count. An `index` in this class is an index of this list."""
        if loop is None:
            self._positions += [last, last + 1]
            loop = last + 1
        self._loop = sum(position < loop for position in self._positions)
        """The index in `_positions` to which the last one leads."""
        if self._loop == len(self._positions):  # the cycle changes nothing: the last state repeats forever
            self._positions.append(last)
        self._values: dict[Formula, list[_Truth]] = {}

    def _is_change(self, position: int) -> bool:
        (_, _, before), (_, _, after) = self._path[position : position + 2]
        return not is_same_state(before, after)

    @property
    def is_violated(self) -> bool:
        return self._evaluate(self._formula)[0] is _Truth.FALSE

    def _evaluate(self, formula: Formula) -> list[_Truth]:
        """Return the value of a formula for each index of `_positions`."""
        if formula not in self._values:
            if isinstance(formula, Compound):
                self._values[formula] = self._evaluate_compound(formula)
            else:
                self._values[formula] = [self._evaluate_atom(formula, at) for at in self._positions]
        return self._values[formula]

    def _evaluate_atom(self, atom: Formula, position: int) -> _Truth:
        if isinstance(atom, StepTest) and atom.test == "taken":
            # No step follows. A finite path may continue in any way, but a lasso stutters here forever.
            if position + 1 >= len(self._path):
                return _Truth.UNKNOWN if self._is_finite else _Truth.FALSE
            tree, _, _ = self._path[position + 1]
            step = self._system.instances[tree]
            is_true = atom.pattern.matches(step.kind, step.name, step.args)
        elif position == len(self._path):  # the position beyond a finite path
            return _Truth.UNKNOWN
        else:
            is_true = self._test_state(atom, state_at(self._path, position))
        return _Truth.TRUE if is_true else _Truth.FALSE

    def _test_state(self, atom: Formula, state: State) -> bool:
        if isinstance(atom, Condition):
            return bool(self._system.run_in(self._conditions[atom], state).result)
        assert isinstance(atom, StepTest)
        return any(self._is_enabled(tree, state) for tree in find_matching_trees(self._system, atom))

    def _evaluate_compound(self, formula: Compound) -> list[_Truth]:
        operands = [self._evaluate(operand) for operand in formula.operands]
        indices, everywhere = range(len(self._positions)), [_Truth.TRUE] * len(self._positions)
        match formula.operator:
            case "not":
                return _negate(operands[0])
            case "and":
                return [min((values[i] for values in operands), default=_Truth.TRUE) for i in indices]
            case "or":
                return [max((values[i] for values in operands), default=_Truth.FALSE) for i in indices]
            case "implies":
                return list(map(max, _negate(operands[0]), operands[1]))
            case "until":
                return self._until(*operands)
            case "eventually":
                return self._until(everywhere, operands[0])
            case "always":
                return _negate(self._until(everywhere, _negate(operands[0])))

    def _until(self, meanwhile: list[_Truth], goal: list[_Truth]) -> list[_Truth]:
        """Evaluate `until` backwards: it is true if the goal is, or if `meanwhile` is and it is true next.

        After the last position comes the start of the cycle, whose value is not known yet. So a first pass
        over the cycle assumes false after its end. That gives the right value at the cycle's start, because a
        goal that is ever reached from there is reached within one lap. The second pass begins with that
        value, and covers all positions.
        """
        values, following = [_Truth.FALSE] * len(goal), _Truth.FALSE
        for index in [*reversed(range(self._loop, len(goal))), *reversed(range(len(goal)))]:
            values[index] = following = max(goal[index], min(meanwhile[index], following))
        return values

    def explain(self) -> Iterator[Reason]:
        """Yield the subformula that makes the formula false, and then the parts that decide that one."""
        return self._explain(self._formula, 0)

    def _explain(self, formula: Formula, index: int) -> Iterator[Reason]:
        """Yield the reasons for the value of a formula at an index. That value must be true or false.

        Where one operand or one position decides the value, the explanation continues there. A false
        `eventually` has no such position, since its operand is false from here on, so one position in the
        cycle serves as an example. A false `until(a, b)` is explained at the first position at which `a` is
        false, where `b` is false too. If there is none, `b` never holds, and it is treated like `eventually`.
        """
        value = self._evaluate(formula)[index]
        if not isinstance(formula, Compound) or not formula.operands:
            yield self._describe(formula, index)
            return
        first, last = formula.operands[0], formula.operands[-1]
        match formula.operator, value is _Truth.TRUE:
            case "not", _:
                yield from self._explain(first, index)
            case ("and", False) | ("or", True):
                deciding = (part for part in formula.operands if self._evaluate(part)[index] == value)
                yield from self._explain(next(deciding), index)
            case ("and", True) | ("or", False):
                for part in formula.operands:
                    yield from self._explain(part, index)
            case ("always", False) | ("eventually", True):
                yield from self._explain(first, next(self._find(first, value, index)))
            case "implies", False:
                yield self._describe(first, index)
                yield from self._explain(last, index)
            case "eventually", False:
                yield self._describe(formula, index)
                yield from self._explain(first, max(index, self._loop))
            case "until", False:
                yield self._describe(formula, index)
                broken = next(self._find(first, _Truth.FALSE, index), None)
                if broken is not None:
                    yield from self._explain(first, broken)
                yield from self._explain(last, max(index, self._loop) if broken is None else broken)
            case _:
                yield self._describe(formula, index)

    def _find(self, formula: Formula, value: _Truth, start: int) -> Iterator[int]:
        """Yield the indices at which a formula has a value, in the order of the run from `start`."""
        values = self._evaluate(formula)
        indices = (*range(start, len(values)), *range(self._loop, start))
        return (index for index in indices if values[index] == value)

    def _describe(self, formula: Formula, index: int) -> Reason:
        """Return the sentence that a formula is true or false at an index, with the values in a condition."""
        position = min(self._positions[index], len(self._path) - 1)  # only constants are known beyond it
        value = self._evaluate(formula)[index] is _Truth.TRUE
        where = f"after step {position}" if position else "at the start"
        if isinstance(formula, StepTest) and formula.test == "taken":
            where = f"in step {position + 1}" if position + 1 < len(self._path) else "while the run stutters"
        text = f"{format_formula(formula)} is {str(value).lower()} {where}"
        if not value and (step := self._find_idle_step(formula, position)):
            return Reason(f"{text}: {step} passes its guards, but changes nothing")
        if not isinstance(formula, Condition):
            return Reason(text)
        with self._system.reading(state_at(self._path, position)):
            return Reason(text, list_condition_values(formula.function, value=value))

    def _find_idle_step(self, atom: Formula, position: int) -> str:
        """Return the label of a matching step that is not enabled only because it would stutter, if any."""
        if not isinstance(atom, StepTest) or atom.test != "enabled":
            return ""
        _, _, state = self._path[position]
        for tree in find_matching_trees(self._system, atom):
            passes = any(run.leaf != DISABLED for run in self._system.runs(tree, state))
            if passes and not self._is_enabled(tree, state):
                return self._system.instances[tree].label()
        return ""


def _negate(values: list[_Truth]) -> list[_Truth]:
    return [_Truth(-value) for value in values]
