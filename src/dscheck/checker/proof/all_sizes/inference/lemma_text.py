"""Writes a cube as the source of a lemma.

True literals become premises, and false ones conclusions:

    a.leads and not self.is_majority(a.votes, Peer)       not a.leads or self.is_majority(a.votes, Peer)
    a Vote `m` is in flight, and not m.src.has_voted      all(m.src.has_voted for m in self.in_flight(Vote))
"""

import keyword
import re
from collections.abc import Container, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, NamedTuple

from dscheck.checker.proof.all_sizes.inference.objects import FRAME, ObjectKind

if TYPE_CHECKING:
    from dscheck.checker.proof.all_sizes.inference.atoms import Grammar
    from dscheck.checker.proof.all_sizes.inference.separation import Cube

_WIDTH: Final = 96
_INDENT: Final = "    "
_PLACEHOLDER: Final = re.compile(r"\x00(\d)")
_IDENTITY: Final = re.compile(r"\w (is|==) \w")


@dataclass(frozen=True)
class LemmaText:
    title: str
    parameters: dict[str, str]
    """The annotation of each."""
    function: str
    """Such as `all`, if the expression is a call."""
    pieces: Sequence[str]
    """The expression, or the argument of that call. A line may break between two."""

    @property
    def expression(self) -> str:
        joined = " ".join(self.pieces)
        return f"{self.function}({joined})" if self.function else joined

    @property
    def reads_frames(self) -> bool:
        """Whether it is about the line or the locals of a process, which no method can read."""
        return re.search(rf"(?<![\w.]){FRAME}\(", self.expression) is not None

    def choose_name(self, taken: Container[str]) -> str:
        names = (self.title if number == 1 else f"{self.title}_{number}" for number in range(1, 1_000))
        return next(name for name in names if name not in taken)

    def format(self, name: str) -> str:
        parameters = ", ".join(["self", *(f"{one}: {cls}" for one, cls in self.parameters.items())])
        body = [f"return {self.expression}"]
        if len(body[0]) > _WIDTH and len(self.pieces) > 1:
            body = [f"return {self.function}(", *(_INDENT + piece for piece in self.pieces), ")"]
        lines = ["@lemma", f"def {name}({parameters}) -> bool:", *(_INDENT + line for line in body)]
        return "\n".join(f"# {line}" if self.reads_frames else line for line in lines)


class _Condition(NamedTuple):
    text: str
    negation: str = ""
    word: str = ""


def write_lemma(grammar: Grammar, cube: Cube) -> LemmaText:
    kinds = [grammar.kinds[kind] for kind in cube.signature]
    names = _name_objects(kinds)
    mentioned = {position for literal in cube.literals for position in literal.positions}

    def fill(text: str, positions: Sequence[int]) -> str:
        return _PLACEHOLDER.sub(lambda found: names[positions[int(found[1])]], text)

    premises, conclusions, clauses = list[_Condition](), list[_Condition](), list[str]()
    for position, kind in enumerate(kinds):
        if kind.network and position not in mentioned and not kind.filters:
            premises.append(_make_premise(f"self.in_flight({kind.network})"))
        elif kind.clauses:
            clauses.append(fill(kind.clauses, [position]))
        premises += [_make_premise(fill(test, [position])) for test in kind.filters]
    tests = []
    for positions, atom, is_true in cube.literals:
        guards = [fill(guard, positions) for guard in atom.guards]
        text, negation = fill(atom.text, positions), fill(atom.negation, positions)
        if text.endswith(" is None") and not guards:  # "has a value" reads better on either side
            text, negation, is_true = negation, text, not is_true
        tests.append((not is_true, guards, _Condition(text, negation, atom.word), atom.is_bool))
    for is_conclusion, guards, test, is_bool in sorted(tests, key=lambda one: (one[0], len(one[1]))):
        needed = [guard for guard in guards if all(guard != one.text for one in premises)]
        if is_conclusion:
            text = " and ".join([*needed, test.text if is_bool else f"bool({test.text})"])
            conclusions.append(test._replace(text=f"({text})" if needed else text))
        elif all(test.text != one.text for one in premises):
            premises += [*map(_make_premise, needed), test]
    parameters = {name: kind.annotation for name, kind in zip(names, kinds, strict=True) if not kind.clauses}
    title = _make_title([*(kind.word for kind in kinds), *(one.word for one in premises)], conclusions)
    if clauses:
        return LemmaText(title, parameters, *_join_loops(premises, conclusions, clauses))
    return LemmaText(title, parameters, "", _join_options(premises, conclusions))


def _name_objects(kinds: Sequence[ObjectKind]) -> list[str]:
    nodes, numbers, messages, members = (iter(letters) for letters in ("abcd", "ijkl", "mnpq", "xyzw"))
    names = []
    for kind in kinds:
        if kind.clauses:
            names.append(next(messages if kind.network else members))
        else:
            names.append(next(numbers if kind.variable.sort.count is None else nodes))
    return names


def _make_premise(text: str) -> _Condition:
    if text.endswith(" is not None"):
        return _Condition(text, f"{text.removesuffix('not None')}None")
    return _Condition(text, f"not {text}")


def _join_options(premises: list[_Condition], conclusions: list[_Condition]) -> list[str]:
    if len(premises) > 1:
        denied = [f"not ({' and '.join(one.text for one in premises)})"]
    else:
        denied = [one.negation for one in premises]
    identities = [one.text for one in conclusions if _IDENTITY.fullmatch(one.text)]
    first, *others = [*identities, *denied, *(one.text for one in conclusions if one.text not in identities)]
    return [first, *(f"or {option}" for option in others)]


def _join_loops(
    premises: list[_Condition], conclusions: list[_Condition], clauses: list[str]
) -> tuple[str, list[str]]:
    premise = " and ".join(one.text for one in premises)
    if conclusions:
        claim = " or ".join(one.text for one in conclusions)
        return "all", [claim, *clauses, *([f"if {premise}"] if premise else [])]
    if len(premises) == 1:
        return "all", [premises[0].negation, *clauses]
    return "not any", [premise or "True", *clauses]


def _make_title(premises: list[str], conclusions: list[_Condition]) -> str:
    first = [*dict.fromkeys(filter(None, map(_to_word, premises)))]
    claims = [one.word for one in conclusions if not _IDENTITY.fullmatch(one.text)]
    then = [word for word in map(_to_word, claims) if word and word not in first[:1]]
    if first and then:
        title = f"{first[0]}_implies_{then[0]}"
    elif first and len(claims) < len(conclusions):
        title = f"{first[0]}_is_unique"
    elif len(first) > 1 and not conclusions:
        title = f"{first[0]}_excludes_{first[1]}"
    else:
        title = f"{next(iter(first + then), 'state')}_is_valid"
    return title if title.isidentifier() and not keyword.iskeyword(title) else f"lemma_{title}"


def _to_word(text: str) -> str:
    return re.sub(r"[^a-z0-9]+", "_", text.lower()).strip("_")
