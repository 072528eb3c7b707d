"""The atoms of lemmas: tests on the expressions about some objects, each as Python and as a term."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import combinations, islice, product
from typing import Final, NamedTuple

from dscheck.checker.proof.all_sizes.inference.objects import (
    PARAMETER_WEIGHT,
    Expression,
    ObjectKind,
    Objects,
    name_object,
)
from dscheck.checker.proof.all_sizes.inference.units import Template, Units, list_leaves, name_leaf
from dscheck.checker.proof.all_sizes.logic.terms import (
    ARITHMETIC,
    BOOL,
    INT,
    TRUE,
    Op,
    Sort,
    Term,
    add,
    bind,
    both,
    constant,
    either,
    eq,
    exists,
    index,
    le,
    list_subterms,
    lt,
    neg,
    substitute,
    variable,
)
from dscheck.checker.proof.all_sizes.translation.counting import measure
from dscheck.checker.proof.all_sizes.translation.operators import is_node
from dscheck.checker.proof.all_sizes.translation.shapes import list_field_names
from dscheck.checker.proof.all_sizes.translation.system import TransitionSystem
from dscheck.checker.proof.all_sizes.translation.values import (
    SETS,
    Collection,
    Record,
    RecordKind,
    Site,
    Value,
    cases,
    contains,
    equal,
    is_constant,
    is_subset,
    kind_of,
    list_keys,
    put,
    some,
    walk,
)

Signature = tuple[int, ...]
"""Positions in `Objects.kinds`."""

MAX_OBJECTS: Final = 4
HEAVY: Final = 0.7
"""Tier 0 has only the atoms that weigh less."""
_DIRECT: Final = 0.35
"""Only lighter expressions serve as keys, and in other atoms with many variants."""
_MAX_ATOMS: Final = 1_000
_MAX_VARIANTS: Final = 60
_WORK_PER_ATOM: Final = 40
_OPPOSITES: Final = {"==": "!=", "is": "is not", "in": "not in", "<": ">=", ">": "<="}


class Atom(NamedTuple):
    text: str
    negation: str
    guards: tuple[str, ...]
    term: Term
    """Whether the guards and the text are true."""
    weight: float
    word: str
    is_bool: bool = True
    """False if only the truth of the text counts."""


class _Test(NamedTuple):
    text: str
    negation: str
    term: Term
    used: Sequence[Expression]
    weight: float = 0
    is_bool: bool = True


def _compare(left: Expression, operator: str, right: Expression, term: Term, weight: float = 0) -> _Test:
    text = f"{left.text} {operator} {right.text}"
    negation = f"{left.text} {_OPPOSITES[operator]} {right.text}" if operator in _OPPOSITES else f"not {text}"
    return _Test(text, negation, term, (left, right), weight)


def _test_truth(
    text: str, term: Term, used: Sequence[Expression], weight: float = 0, *, is_bool: bool = True
) -> _Test:
    return _Test(text, f"not {text}", term, used, weight, is_bool)


def _is_int(value: Value) -> bool:
    return type(value) is Term and value.sort is INT


def _is_int_tuple(value: Value) -> bool:
    return type(value) is Record and value.is_tuple and bool(value.values) and all(map(_is_int, value.values))


def _is_frame(value: Value) -> bool:
    return any(type(one) is Record and type(one.cls) is Site for one in walk(value))


class Grammar:
    """Lists the atoms that a lemma may have, for each signature and tier."""

    def __init__(self, system: TransitionSystem, properties: Iterable[Term]) -> None:
        self.system = system
        self.objects = Objects(system)
        self.kinds = self.objects.kinds
        self.variables = [[variable(kind.variable.sort) for kind in self.kinds] for _ in range(MAX_OBJECTS)]
        """For each position in a signature, and each kind."""
        terms = list_subterms([*system.terms, *properties])
        self._units = Units(system, terms)
        for position in range(MAX_OBJECTS):
            for kind, axis in zip(self.kinds, self.variables[position], strict=True):
                self._units.add_variable(axis, substitute(kind.exists, {kind.variable: axis}))
        self._quorums = {term.args[0].sort for term in terms if term.op is Op.MAJORITY}
        self._counted = {term.args[0].sort for term in terms if term.op is Op.SUM}
        comparisons = (term.args for term in terms if term.op is Op.LT)
        self._ordered = {left.args[0].sort for left, right in comparisons if left.op is right.op is Op.INDEX}
        self._indexed = set(_list_indexed(terms))
        """The sorts of the nodes whose positions are used as numbers."""
        self._blocks: dict[tuple[Signature, int], list[Atom]] = {}

    def list_axes(self, signature: Signature) -> list[Term]:
        return [self.variables[position][kind] for position, kind in enumerate(signature)]

    def test_objects(self, signature: Signature) -> Term:
        """Return whether each variable of a signature stands for an object."""
        pairs = zip((self.kinds[kind] for kind in signature), self.list_axes(signature), strict=True)
        return both(*(substitute(kind.exists, {kind.variable: axis}) for kind, axis in pairs))

    def list_atoms(self, signature: Signature, tier: int) -> list[Atom]:
        """Return the atoms that mention every object of a signature, the lightest first."""
        if (signature, tier) not in self._blocks:
            atoms: dict[Term, Atom] = {}
            tests = [one for test in self._list_tests(signature, tier) for one in _with_opposite(test)]
            for test in sorted(tests, key=_weigh):
                term = both(test.term, *(one.condition for one in test.used))
                is_new = term.op is not Op.CONSTANT and term not in atoms and neg(term) not in atoms
                if is_new and (tier or _weigh(test) < HEAVY):
                    guards = tuple(dict.fromkeys(guard for one in test.used for guard in one.guards))
                    words = [one.word for one in test.used if one.word]
                    is_constant_test = len(test.used) == 2 and isinstance(test.used[1].value, str)
                    word = next(iter(words[::-1] if is_constant_test else words), "")
                    atoms[term] = Atom(
                        test.text, test.negation, guards, term, _weigh(test), word, test.is_bool
                    )
            self.system.program.work.spend(_WORK_PER_ATOM * len(atoms))
            self._blocks[signature, tier] = list(atoms.values())[:_MAX_ATOMS]
        return self._blocks[signature, tier]

    def _list_expressions(self, signature: Signature, tier: int) -> tuple[list[Expression], list[Expression]]:
        """Return all expressions about some objects, and the direct ones among them."""
        objects, roots = self.objects, []
        for position, (number, axis) in enumerate(zip(signature, self.list_axes(signature), strict=True)):
            kind = self.kinds[number]
            value = put(kind.value, {kind.variable: axis})
            roots.append(Expression(name_object(position), value, kind.word, frozenset([position])))
        found = [one for root in (*roots, *objects.globals) for one in objects.expand(root)]
        keys = [
            one
            for one in found
            if one.weight < _DIRECT and not one.guards and type(one.value) is not Collection
        ]
        tables = [one for one in found if type(one.value) is Collection and one.value.cls is dict]
        found += [entry for table in tables for entry in objects.list_entries(table, keys)]
        found += [size for one in found for size in self._list_sizes(one)]
        found += [position for one in found for position in self._list_positions(one)]
        usable = {(one.text, one.guards): one for one in found if tier or one.weight < HEAVY}
        return list(usable.values()), keys

    def _list_sizes(self, one: Expression) -> Iterator[Expression]:
        if type(one.value) is Collection and len(one.value.parts) == 1:
            [part] = list_keys(one.value).parts
            if part.variables == (part.value,) and part.value.sort in self._counted:
                size = measure(one.value)
                yield Expression(
                    f"len({one.text})",
                    size,
                    one.word,
                    one.objects,
                    one.weight + 0.3,
                    one.guards,
                    one.condition,
                )

    def _list_positions(self, one: Expression) -> Iterator[Expression]:
        if is_node(one.value) and one.value.sort in self._indexed and one.weight < _DIRECT:
            text = f"{self.objects.name_list(one.value.sort)}.index({one.text})"
            yield replace(one, text=text, value=index(one.value), word="position", weight=one.weight + 0.1)

    def _list_tests(self, signature: Signature, tier: int) -> Iterator[_Test]:
        expressions, direct = self._list_expressions(signature, tier)

        def mention_all(*used: Expression) -> bool:
            return len(frozenset().union(*(one.objects for one in used))) == len(signature)

        for one in filter(mention_all, expressions):
            yield from self._test_one(one)
        plain = [one for one in expressions if not _is_frame(one.value)]
        for left, right in combinations(plain, 2):
            if mention_all(left, right) and (tier or left.weight + right.weight < HEAVY):
                yield from self._test_pair(left, right)
        for holder in (one for one in plain if type(one.value) is Collection):
            for member in self._list_possible_members(holder, plain, direct):
                if mention_all(holder, member):
                    yield _compare(member, "in", holder, contains(holder.value, member.value))
        numbers = [one for one in plain if _is_int(one.value)]
        if tier:
            for template in self._units.templates:
                chosen = (
                    one for one in product(*self._list_operands(template, numbers)) if mention_all(*one)
                )
                for operands in islice(chosen, _MAX_VARIANTS * 3):
                    yield from _test_linear(template, operands)
        if tier and len(signature) < 3:
            for kind in (one for one in self.kinds if one.network and not one.filters):
                tests = (
                    one for one in self._test_network(kind.network, kind, direct) if mention_all(*one.used)
                )
                yield from sorted(tests, key=_weigh)[:_MAX_VARIANTS]
        if tier > 1 and len(signature) < 3:
            yield from self._test_some_node(signature)

    def _test_one(self, one: Expression) -> Iterator[_Test]:
        value = one.value
        if _is_frame(value):
            yield from self._test_position(one)
            return
        for condition, option in cases(value):
            if is_constant(option) and (other := self.objects.describe_constant(option)):
                yield _compare(one, "is" if option is None else "==", other, condition)
        if type(value) is Term and value.sort is BOOL:
            yield _test_truth(one.text, value, [one])
        elif _is_int(value):
            for number in sorted(self._units.constants, key=abs)[:4]:
                other = Expression(str(number), constant(number), "")
                yield from _test_order(one, other, value, other.value, 0.3)
        elif type(value) is Collection:
            yield _test_truth(one.text, some(value), [one], HEAVY, is_bool=False)
            if value.cls in SETS and len(value.parts) == 1:
                member = value.parts[0].value
                if is_node(member) and member.sort in self._quorums:
                    node, cls = variable(member.sort), self.system.world.find_group(member.sort).cls
                    text = f"self.is_majority({one.text}, {self.objects.show(cls)})"
                    used = [Expression("", None, "majority"), one]
                    yield _test_truth(text, bind(Op.MAJORITY, node, contains(value, node)), used)

    def _test_position(self, one: Expression) -> Iterator[_Test]:
        sites = [(condition, frame.cls) for condition, frame in cases(one.value) if type(frame.cls) is Site]
        names = [
            (condition, site.position.name) for condition, site in sites if site.position and one.process
        ]
        for name in dict.fromkeys(name for _, name in names if name is not None):
            is_there = either(*(condition for condition, other in names if other == name))
            text = f"at({self.objects.show(name)}, {one.process})"
            yield _test_truth(text, is_there, [one, Expression("", name, name)])
        for line in dict.fromkeys(site.line for _, site in sites):
            is_there = either(*(condition for condition, site in sites if site.line == line))
            yield _Test(f"{one.text}.line == {line}", f"{one.text}.line != {line}", is_there, [one], 0.2)

    def _are_comparable(self, left: Value, right: Value) -> bool:
        return any(
            one is not None
            and kind_of(one) == kind_of(other)
            and not (type(left) is Term and type(right) is Term and left.sort.size == 1)
            and (not _is_int(one) or self._units.are_comparable(one, other))
            for (_, one), (_, other) in product(cases(left), cases(right))
        )

    def _test_pair(self, left: Expression, right: Expression) -> Iterator[_Test]:
        one, other = left.value, right.value
        if (type(one) is Term and one.sort is BOOL) or not self._are_comparable(one, other):
            return
        if _is_int(one) and _is_int(other):
            yield from _test_order(left, right, one, other)
            return
        are_nodes = all(case is None or is_node(case) for value in (one, other) for _, case in cases(value))
        weight = HEAVY if type(one) is Collection else 0
        yield _compare(left, "is" if are_nodes else "==", right, equal(one, other), weight)
        if is_node(one) and is_node(other) and one.sort in self._ordered:
            yield _compare(left, "<", right, lt(index(one), index(other)))
            yield _compare(left, ">", right, lt(index(other), index(one)))
        elif type(one) is Collection and type(other) is Collection and one.cls in SETS:
            yield _compare(left, "<=", right, is_subset(one, other), HEAVY)
            yield _compare(left, ">=", right, is_subset(other, one), HEAVY)
        elif _is_int_tuple(one) and _is_int_tuple(other):
            yield _compare(left, "<", right, _is_less(one.values, other.values), HEAVY)
            yield _compare(left, ">", right, _is_less(other.values, one.values), HEAVY)

    def _list_possible_members(
        self, holder: Expression, expressions: list[Expression], direct: list[Expression]
    ) -> Iterator[Expression]:
        parts = list(list_keys(holder.value).renamed())
        for part in parts:
            for member in part.variables:
                self._units.add_variable(member, part.condition)
        patterns = [part.value for part in parts]
        for one in expressions:
            is_hashable = not any(type(part) is Collection for part in walk(one.value))
            if is_hashable and any(self._are_comparable(pattern, one.value) for pattern in patterns):
                yield one
        for pattern in patterns:
            if type(pattern) is not Term or pattern.op is Op.CONSTANT:
                yield from self.objects.list_keys_like(pattern, direct)[: _MAX_VARIANTS * 3]

    def _list_operands(self, template: Template, numbers: list[Expression]) -> list[list[Expression]]:
        """A parameter, and in a long template any symbol, stands only for itself; others for their unit."""
        parameters = {term.data for term in self.system.parameters.values()}
        variables = [leaf for leaf, _ in template.signs if leaf not in parameters]
        options = []
        for leaf, _ in template.signs:
            if leaf in parameters or len(variables) > 2:
                options.append([one for one in numbers if name_leaf(one.value) == leaf])
            else:
                unit = self._units.find(leaf)
                related = [
                    one for one in numbers if unit in map(self._units.find, list_leaves(one.value) or [leaf])
                ]
                options.append([one for one in related if name_leaf(one.value) not in parameters])
        return options

    def _test_network(self, cls: str, kind: ObjectKind, direct: list[Expression]) -> Iterator[_Test]:
        """Yield tests that some message with certain fields is in flight."""
        message, options = kind.value, []
        for name, field in zip(list_field_names(RecordKind(message.cls, 0)), message.values, strict=True):
            is_bool = type(field) is Term and field.sort is BOOL
            fixed = [constant(True), constant(False)] if is_bool else [one for _, one in cases(field)]
            constants = [
                one for value in fixed if len(fixed) > 1 and (one := self.objects.describe_constant(value))
            ]
            alike = [one for one in direct if not is_bool and self._are_comparable(one.value, field)]
            is_hashable = not any(type(part) is Collection for part in walk(field))
            options.append([None, *((name, field, one) for one in (*constants, *alike) if is_hashable)])
        for chosen in islice(product(*options), 2_000):
            wanted = [one for one in chosen if one is not None]
            text = ", ".join([cls, *(f"{name}={one.text}" for name, _, one in wanted)])
            matches = both(kind.exists, *(equal(field, one.value) for _, field, one in wanted))
            used = [Expression("", None, kind.word), *(one for _, _, one in wanted)]
            yield _test_truth(
                f"self.in_flight({text})", exists([kind.variable], matches), used, HEAVY, is_bool=False
            )

    def _test_some_node(self, signature: Signature) -> Iterator[_Test]:
        """Yield tests that some node, or a majority, satisfies a light atom."""
        every = [Expression("", None, "", frozenset(range(len(signature))))]
        for number, kind in enumerate(self.kinds):
            if not is_node(kind.value) or kind.filters:
                continue
            node, nodes = self.variables[len(signature)][number], f"self.all({kind.annotation})"
            for atom in self.list_atoms((*signature, number), 0):
                test = " and ".join([*atom.guards, atom.text])
                negation = f"not ({test})" if atom.guards else atom.negation
                for text, term in ((test, atom.term), (negation, neg(atom.term))):
                    text, weight = text.replace(name_object(len(signature)), "other"), 1 + atom.weight
                    if node.sort in self._quorums:
                        majority = (
                            f"self.is_majority([other for other in {nodes} if {text}], {kind.annotation})"
                        )
                        yield _test_truth(majority, bind(Op.MAJORITY, node, term), every, weight)
                    if len(signature) < 2:
                        yield _test_truth(
                            f"any({text} for other in {nodes})", exists([node], term), every, weight
                        )


def _list_indexed(terms: Iterable[Term]) -> Iterator[Sort]:
    for term in terms:
        if term.op is Op.AT and term.args[0].op is not Op.CONSTANT:
            yield term.sort
        positions = [part.args[0].sort for part in term.args if part.op is Op.INDEX]
        if (positions and any(part.op not in (Op.INDEX, Op.CONSTANT) for part in term.args)) or (
            positions and term.op in ARITHMETIC
        ):
            yield positions[0]


def _with_opposite(test: _Test) -> list[_Test]:
    """An atom is also false if its guards fail, so the opposite of a guarded test is another atom."""
    if not any(one.guards for one in test.used):
        return [test]
    return [test, test._replace(text=test.negation, negation=test.text, term=neg(test.term), is_bool=True)]


def _weigh(test: _Test) -> float:
    return test.weight + sum(max(one.weight, 0) + 0.05 * len(one.guards) for one in test.used)


def _test_order(
    left: Expression, right: Expression, one: Term, other: Term, weight: float = 0
) -> Iterator[_Test]:
    is_limit = any(not side.objects and side.weight >= PARAMETER_WEIGHT for side in (left, right))
    yield _compare(left, "==", right, eq(one, other), weight + (HEAVY / 2 if is_limit else 0))
    yield _compare(left, "<", right, lt(one, other), weight)
    yield _compare(left, ">", right, lt(other, one), weight)


def _is_less(left: Sequence[Term], right: Sequence[Term]) -> Term:
    rest = _is_less(left[1:], right[1:]) if len(left) > 1 else neg(TRUE)
    return either(lt(left[0], right[0]), both(le(left[0], right[0]), rest))


def _test_linear(template: Template, operands: Sequence[Expression]) -> Iterator[_Test]:
    if len({one.text for one in operands}) < len(operands):
        return
    sides = []
    for wanted in (1, -1):
        chosen = [one for one, (_, sign) in zip(operands, template.signs, strict=True) if sign == wanted]
        if template.constant * wanted > 0:
            chosen.append(Expression(str(abs(template.constant)), constant(abs(template.constant)), ""))
        sides.append(
            Expression(" + ".join(one.text for one in chosen), add(*(one.value for one in chosen)), "")
        )
    for test in _test_order(sides[0], sides[1], sides[0].value, sides[1].value, HEAVY):
        yield test._replace(used=operands)
