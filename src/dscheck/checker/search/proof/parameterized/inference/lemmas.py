"""Invariants as terms, and lemmas as Python.

A lemma is written as a method first, and that method is then translated like one of the user's. So the printed
text is exactly what was proved.
"""

from __future__ import annotations

import keyword
import re
from collections.abc import Callable, Container, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.notation.node_methods import generate_function
from dscheck.checker.search.proof.parameterized.inference.objects import FRAME
from dscheck.checker.search.proof.parameterized.logic.terms import FALSE, Term, both, neg, skolemize
from dscheck.checker.search.proof.parameterized.translation.world import multiply

if TYPE_CHECKING:
    from dscheck.checker.notation.marks import Declared
    from dscheck.checker.search.proof.parameterized.inference.atoms import Grammar
    from dscheck.checker.search.proof.parameterized.inference.separation import Cube, Literal
    from dscheck.checker.search.proof.parameterized.translation.system import Step, Store, TransitionSystem

_WIDTH: Final = 100
_INDENT: Final = "    "
_PLACEHOLDER: Final = re.compile(r"\x00(\d)")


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
        return system.evaluate_property(declared.function, instances, store)

    return Invariant(declared.name, evaluate(system.state), evaluate)


def translate_cube(system: TransitionSystem, grammar: Grammar, cube: Cube) -> Invariant:
    """Return the lemma that no objects satisfy a cube."""
    text, names = _write_lemma(grammar, cube), grammar.objects.names
    source = f"def lemma({', '.join(['self', *text.parameters])}): return {' '.join(text.body)}"
    neighbour = system.model.declared("always")[0].method
    function = generate_function(source, neighbour, **names)
    instances = multiply([system.world.list_values(names[one]) for one in text.parameters.values()]).parts

    def evaluate(store: Store) -> Term:
        return system.evaluate_property(function, instances, store)

    return Invariant("", evaluate(system.state), evaluate, text)


@dataclass(frozen=True)
class LemmaText:
    title: str
    parameters: dict[str, str]
    """The annotation of each."""
    body: Sequence[str]
    """The expression, in the pieces between which a line may break."""

    @property
    def reads_frames(self) -> bool:
        """Whether it is about the line or the locals of a process, which no method can read."""
        return any(re.search(rf"(?<![\w.]){FRAME}\(", piece) for piece in self.body)

    def choose_name(self, taken: Container[str]) -> str:
        names = (self.title if number == 1 else f"{self.title}_{number}" for number in range(1, 1_000))
        return next(name for name in names if name not in taken)

    def format(self, name: str) -> str:
        parameters = ", ".join(["self", *(f"{one}: {cls}" for one, cls in self.parameters.items())])
        lines = ["@lemma", f"def {name}({parameters}) -> bool:", f"{_INDENT}return {' '.join(self.body)}"]
        if len(_INDENT + lines[-1]) > _WIDTH and len(self.body) > 1:
            lines[-1:] = [f"{_INDENT}return (", *(2 * _INDENT + piece for piece in self.body), f"{_INDENT})"]
        return "\n".join(f"# {line}" if self.reads_frames else line for line in lines)


@dataclass
class _Condition:
    text: str
    negation: str
    word: str = ""


def _write_lemma(grammar: Grammar, cube: Cube) -> LemmaText:
    kinds = [grammar.kinds[kind] for kind in cube.signature]
    names = _name_objects(kinds)
    mentioned = {position for literal in cube.literals for position in literal.positions}

    def fill(text: str, positions: Sequence[int]) -> str:
        return _PLACEHOLDER.sub(lambda found: names[positions[int(found[1])]], text)

    premises: list[_Condition] = []
    clauses = []
    for position, kind in enumerate(kinds):
        if kind.network and position not in mentioned and not kind.filters:
            text = f"self.in_flight({kind.network})"
            premises.append(_Condition(text, f"not {text}", kind.word))
            continue
        if kind.clauses:
            clauses.append(fill(kind.clauses, [position]))
        premises += [_make_condition(fill(test, [position])) for test in kind.filters]
    conclusions = []
    for literal in sorted(cube.literals, key=lambda one: (not one.is_true, len(one.atom.guards))):
        guards = [fill(guard, literal.positions) for guard in literal.atom.guards]
        guards = [guard for guard in guards if all(guard != one.text for one in premises)]
        text, negation = (fill(one, literal.positions) for one in (literal.atom.text, literal.atom.negation))
        if literal.is_true:
            premises += [*map(_make_condition, guards), _Condition(text, negation, literal.atom.word)]
        else:
            conclusions.append(_conclude(literal, guards, text))
    parameters = {name: kind.annotation for name, kind in zip(names, kinds, strict=True) if not kind.clauses}
    words = (
        [kind.word for kind in kinds if kind.network],
        [one.word for one in premises],
        [one.word for one in conclusions],
    )
    body = _join_loops(premises, conclusions, clauses) if clauses else _join_plain(premises, conclusions)
    return LemmaText(_make_title([*words[0], *words[1]], words[2]), parameters, body)


def _name_objects(kinds: Sequence[Any]) -> list[str]:
    nodes, numbers, messages, members = (iter(letters) for letters in ("abcd", "ijkl", "mnpq", "xyzw"))

    def choose_letters(kind: Any) -> Any:
        if kind.clauses:
            return messages if kind.network else members
        return numbers if kind.variable.sort.count is None else nodes

    return [next(choose_letters(kind)) for kind in kinds]


def _make_condition(text: str) -> _Condition:
    return _Condition(
        text, f"{text.removesuffix('not None')}None" if text.endswith(" is not None") else f"not {text}"
    )


def _conclude(literal: Literal, guards: list[str], text: str) -> _Condition:
    text = text if literal.atom.is_bool else f"bool({text})"
    return _Condition(f"({' and '.join([*guards, text])})" if guards else text, "", literal.atom.word)


def _join_plain(premises: list[_Condition], conclusions: list[_Condition]) -> list[str]:
    if len(premises) == 1:
        denied = [premises[0].negation]
    else:
        denied = [f"not ({' and '.join(one.text for one in premises)})"] if premises else []
    texts = [one.text for one in conclusions]
    identities = [text for text in texts if re.fullmatch(r"\w is \w", text)]
    options = [*identities, *denied, *(text for text in texts if text not in identities)] or ["False"]
    return [options[0], *(f"or {option}" for option in options[1:])]


def _join_loops(premises: list[_Condition], conclusions: list[_Condition], clauses: list[str]) -> list[str]:
    premise = " and ".join(one.text for one in premises)
    if not conclusions and len(premises) != 1:
        return [f"not any({premise or True}", *clauses[:-1], f"{clauses[-1]})"]
    claim = " or ".join(one.text for one in conclusions) or premises[0].negation
    *first, last = [f"all({claim}", *clauses, *([f"if {premise}"] if premise and conclusions else [])]
    return [*first, f"{last})"]


def _make_title(premises: list[str], conclusions: list[str]) -> str:
    first, then = ([*dict.fromkeys(filter(None, map(_to_word, words)))] for words in (premises, conclusions))
    if first and then:
        title = f"{first[0]}_implies_{then[0]}"
    elif len(first) > 1:
        title = f"{first[0]}_excludes_{first[1]}"
    else:
        title = f"{next(iter(first + then), 'state')}_is_{'unique' if conclusions and first else 'valid'}"
    return title if title.isidentifier() and not keyword.iskeyword(title) else f"lemma_{title}"


def _to_word(text: str) -> str:
    return re.sub(r"[^a-z0-9]+", "_", text.lower()).strip("_")
