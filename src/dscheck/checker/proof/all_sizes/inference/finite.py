"""Finds counterexamples to induction in one small instance, where all quantifiers are expanded.

Terms:

    failure       the condition under which a step breaks an invariant
    cell          the value of one symbol for one combination of arguments, such as `term(node)` of one node
    don't-care    a cell that got random values, and with each of them the failure still held
    variant       the state of a counterexample, with random values in its don't-care cells
    unsat core    some of the assumed invariants, which together exclude the failure in this instance

Z3 gives every cell a value, although few of them matter. The variants show which do, so that a lemma can be
about those.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import product
from math import prod
from typing import TYPE_CHECKING, Final

import numpy as np

from dscheck.checker.proof.all_sizes.logic.smtlib import Script, Signature, format_call
from dscheck.checker.proof.all_sizes.logic.solver import TextSolver, parse_value
from dscheck.checker.proof.all_sizes.logic.tables import Array, Tables
from dscheck.checker.proof.all_sizes.logic.terms import (
    BOOL,
    INT,
    Op,
    SortKind,
    Term,
    both,
    constant,
    eq,
    forall,
    in_order,
    le,
    substitute,
    symbol,
    variable,
)
from dscheck.checker.proof.all_sizes.samples.instances import count_nodes
from dscheck.checker.proof.all_sizes.samples.states import read_state, tabulate

if TYPE_CHECKING:
    from dscheck.checker.proof.all_sizes.inference.lemmas import Invariant
    from dscheck.checker.proof.all_sizes.translation.system import Step, TransitionSystem

_SECONDS_PER_QUERY: Final = 5
_VARIANTS: Final = 32
_CELLS_PER_WORK: Final = 300
_WORK_PER_ROOT: Final = 200
"""The cost of one variable of a successor. A variable of nodes counts once for each node."""


class TooHard(Exception):  # noqa: N818 - an outcome of the proof, not an error
    """Z3 has not decided a query."""


@dataclass(frozen=True)
class UnsatCore:
    """The answer that there is no counterexample."""

    invariants: Sequence[Invariant] = ()
    """The assumed invariants that Z3 has needed to show that."""


@dataclass(frozen=True)
class Counterexample:
    """A state that satisfies the assumed invariants, and a step from it that breaks an invariant."""

    system: TransitionSystem
    step: Step
    failure: Term
    """The condition under which the step breaks an invariant."""
    state: Tables
    positions: Mapping[Term, int]
    """For each choice of the step and each variable of `failure`: the position of its value in its sort."""
    signatures: Mapping[str, Signature]

    @property
    def parameters(self) -> dict[str, int]:
        return {name: self.state.read(term, {}) for name, term in self.system.parameters.items()}

    def find_successor(self) -> Tables:
        system = self.system
        after = read_state(system.shapes, self.step.store, self.state, self.positions)
        system.program.work.spend(_WORK_PER_ROOT * len(after))
        return tabulate(system, [after], count_nodes(system, self.parameters), self.parameters)

    def list_variants(self, random: np.random.Generator) -> Tables:
        """Return the state, and others with random values wherever the failure does not need its own."""
        state, parameters = self.state, {term.data for term in self.system.parameters.values()}
        exact = {
            one: constant(state.list_values(one.sort)[at].item(), one.sort)
            for one, at in self.positions.items()
        }
        failure = substitute(self.failure, exact)
        random_values: dict[str, Array] = {}
        is_dont_care: dict[str, Array] = {}
        symbols: dict[str, Array] = {}

        def update(name: str) -> None:
            symbols[name] = np.where(is_dont_care[name], random_values[name], state.symbols[name])

        for name, table in state.symbols.items():
            random_values[name] = random.choice(
                state.list_values(self.signatures[name].result), [_VARIANTS, *table.shape[1:]]
            )
            random_values[name][0] = table[0]
            is_dont_care[name] = np.full(table.shape, name not in failure.symbols and name not in parameters)
            update(name)

        def set_dont_care(cells: Sequence[tuple[str, int]], value: bool) -> None:
            for name, cell in cells:
                is_dont_care[name].flat[cell] = value
            for name in {name for name, _ in cells}:
                update(name)

        def generalize(cells: Sequence[tuple[str, int]]) -> None:
            """Make all these cells don't-cares if every variant still fails, or else try each half."""
            set_dont_care(cells, True)
            variants = Tables(symbols, _VARIANTS, state.sizes, state.ints)
            is_failing = variants.evaluate(failure).all()
            self.system.program.work.spend(variants.cells / _CELLS_PER_WORK)
            if not is_failing:
                set_dont_care(cells, False)
                if len(cells) > 1:
                    generalize(cells[: len(cells) // 2])
                    generalize(cells[len(cells) // 2 :])

        names = [name for name in state.symbols if name in failure.symbols and name not in parameters]
        generalize([(name, cell) for name in names for cell in range(is_dont_care[name].size)])
        return Tables(symbols, _VARIANTS, state.sizes, state.ints)


class FiniteInstance:
    """The transition system at one size, in a solver that keeps the invariants between queries."""

    def __init__(self, system: TransitionSystem, size: Mapping[str, int], entries: int, ints: range) -> None:
        """`size` has the values of the size parameters. Each set of records has at most `entries` members."""
        self._system, self._ints = system, ints
        self._sizes = count_nodes(system, size)
        self._sizes |= {term.sort: entries for term in system.terms if term.sort.kind is SortKind.ENTRY}
        self._script, self._solver = Script(self._sizes, ints), TextSolver(system.program.work)
        self._labels: dict[Invariant, str] = {}
        facts = [
            system.assumption,
            *(eq(system.parameters[name], constant(value)) for name, value in size.items()),
        ]
        for term in (*system.terms, *system.parameters.values()):
            if term.op is Op.SYMBOL and term.data not in self._script.symbols:
                self._script.write(term)
                if term.sort is INT:
                    arguments = [variable(one.sort) for one in term.args]
                    facts.append(forall(arguments, self._is_small(symbol(term.data, arguments, INT))))
        self._solver.send(["(set-option :produce-unsat-cores true)"])
        self._send(f"(assert {self._script.write(both(*facts))})")

    def _is_small(self, number: Term) -> Term:
        """The successor of the number must be among the integers too."""
        return both(le(constant(self._ints[1]), number), le(number, constant(self._ints[-2])))

    def _send(self, *commands: str) -> list[list[list[str]]]:
        return self._solver.send([*self._script.take_lines(), *commands])

    def find_counterexample(
        self, step: Step, failure: Term, assumed: Sequence[Invariant]
    ) -> Counterexample | UnsatCore:
        """Look for a state that satisfies the failure and the `assumed` invariants. Raises TooHard."""
        script = self._script
        self._system.program.work.spend()
        for invariant in assumed:
            if invariant not in self._labels:
                label = self._labels[invariant] = f"assumed{len(self._labels)}"
                self._send(
                    f"(declare-const {label} Bool)", f"(assert (=> {label} {script.write(invariant.term)}))"
                )
        chosen = in_order({*failure.free, *step.choices})
        limits = [
            both(le(constant(self._ints[0]), one), le(one, constant(self._ints[-1])))
            for one in chosen
            if one.sort is INT
        ]
        goal, names = script.write_closed(both(failure, *limits)), list(map(script.write_closed, chosen))
        self._send("(push)", f"(assert {goal})")
        labels = " ".join(self._labels[one] for one in assumed)
        is_satisfiable = self._solver.check(_SECONDS_PER_QUERY, f"(check-sat-assuming ({labels}))")
        if is_satisfiable is None:
            raise TooHard
        if not is_satisfiable:
            [core] = self._solver.send(["(get-unsat-core)", "(pop)"])
            return UnsatCore([one for one in assumed if self._labels[one] in core])
        cells = [
            format_call(name, arguments)
            for name, signature in script.symbols.items()
            for arguments in product(*map(script.list_elements, signature.arguments))
        ]
        [pairs] = self._solver.send([f"(get-value (true {' '.join([*cells, *names])}))", "(pop)"])
        values = [parse_value(value) for _, value in pairs[1:]]
        positions = {
            one: int(value) - (self._ints.start if one.sort is INT else 0)
            for one, value in zip(chosen, values[len(cells) :], strict=True)
        }
        return Counterexample(
            self._system, step, failure, self._build_state(values), positions, script.symbols
        )

    def _build_state(self, values: list[int]) -> Tables:
        state, start = Tables({}, 1, self._sizes, self._ints), 0
        for name, (arguments, result) in self._script.symbols.items():
            shape = [1, *map(state.count_values, arguments)]
            table: Array = np.array(values[start : start + prod(shape)], bool if result is BOOL else np.int32)
            state.symbols[name], start = table.reshape(shape), start + prod(shape)
        return state
