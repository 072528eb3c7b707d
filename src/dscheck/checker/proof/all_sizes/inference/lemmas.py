"""Properties and lemmas as terms.

An inferred lemma is written as a method first, and that method is then translated like one of the user's. So
the printed text is exactly what was proved.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from dscheck.checker.notation.assertions import only_asserts
from dscheck.checker.notation.node_methods import generate_function
from dscheck.checker.proof.all_sizes.inference.lemma_text import LemmaText, write_lemma
from dscheck.checker.proof.all_sizes.logic.terms import FALSE, Term, both, neg, skolemize
from dscheck.checker.proof.all_sizes.translation.world import multiply

if TYPE_CHECKING:
    from dscheck.checker.notation.marks import Declared
    from dscheck.checker.proof.all_sizes.inference.atoms import Grammar
    from dscheck.checker.proof.all_sizes.inference.separation import Cube
    from dscheck.checker.proof.all_sizes.translation.system import Step, Store, TransitionSystem


@dataclass(eq=False)
class Invariant:
    """A property, a lemma, or the claim that no step raises."""

    name: str
    """Empty for an inferred lemma, which is named when it is printed."""
    term: Term
    evaluate: Callable[[Store], Term] | None
    """None for the claim that no step raises."""
    source: LemmaText | None = None
    _failures: dict[Step, Term] = field(default_factory=dict)

    def find_failure(self, system: TransitionSystem, step: Step) -> Term:
        """Return the condition under which a step is enabled, and breaks the invariant."""
        if step not in self._failures:
            if self.evaluate is None:
                failure = step.error
            elif step is not system.initial and self.term.symbols.isdisjoint(system.list_written(step)):
                failure = FALSE
            else:
                failure = both(step.guard, neg(self.evaluate(step.store)))
            self._failures[step] = skolemize(failure)
        return self._failures[step]


def translate_declared(system: TransitionSystem, declared: Declared) -> Invariant:
    instances = system.list_instances(declared)

    def evaluate(store: Store) -> Term:
        return system.evaluate_property(
            declared.function, instances, store, only_asserts=only_asserts(declared, system.model)
        )

    return Invariant(declared.name, evaluate(system.state), evaluate)


def translate_cube(system: TransitionSystem, grammar: Grammar, cube: Cube) -> Invariant:
    """Return the lemma that no objects satisfy a cube."""
    text, names = write_lemma(grammar, cube), grammar.objects.names
    source = f"def lemma({', '.join(['self', *text.parameters])}): return {text.expression}"
    neighbour = system.model.declared("always")[0].method
    function = generate_function(source, neighbour, **names)
    instances = multiply([system.world.list_values(names[one]) for one in text.parameters.values()]).parts

    def evaluate(store: Store) -> Term:
        return system.evaluate_property(function, instances, store)

    return Invariant("", evaluate(system.state), evaluate, text)
