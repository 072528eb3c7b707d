"""Sorts and terms. Equal terms are one object, and the constructors simplify.

>>> with term_table():
...     p, q = symbol("p", (), BOOL), symbol("q", (), BOOL)
...     both(p, either(neg(p), q)) is both(p, q)
True

Terms are numbered as they are created. Iterate over a set of them only `in_order`, so that a proof repeats.
"""

import operator
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from enum import Enum, StrEnum, auto
from typing import Any, Final


class SortKind(Enum):
    INT = auto()
    BOOL = auto()
    NODE = auto()
    ENTRY = auto()
    SUBSET = auto()
    CHOICE = auto()


@dataclass(eq=False)
class Sort:
    name: str
    kind: SortKind
    size: int | None = None
    """The number of its elements, if that is a constant."""
    count: Term | None = None
    """For nodes: their number, in terms of the parameters."""
    members: Sort | None = None
    """For subsets: the sort of their members."""


INT: Final = Sort("Int", SortKind.INT)
BOOL: Final = Sort("Bool", SortKind.BOOL, 2)


class Op(StrEnum):
    CONSTANT = "constant"
    VARIABLE = "variable"
    SYMBOL = "symbol"
    NOT = "not"
    AND = "and"
    ITE = "ite"
    EQ = "="
    LT = "<"
    ADD = "+"
    SUB = "-"
    MUL = "*"
    DIV = "div"
    MOD = "mod"
    INDEX = "index"
    """The position of a node among those of its sort."""
    AT = "at"
    """The node at a position."""
    HAS = "has"
    """Whether a subset has a node."""
    EXISTS = "exists"
    PICK = "pick"
    """A value of the variable that satisfies the body. There must be one, and it must not matter which."""
    SUM = "sum"
    MAJORITY = "majority"


BINDERS: Final = frozenset((Op.EXISTS, Op.PICK, Op.SUM, Op.MAJORITY))
"""The operations whose arguments are a variable and a body."""
ARITHMETIC: Final[dict[Op, Callable[[Any, Any], Any]]] = {
    Op.ADD: operator.add,
    Op.SUB: operator.sub,
    Op.MUL: operator.mul,
    Op.DIV: operator.floordiv,
    Op.MOD: operator.mod,
}
"""Division agrees with SMT-LIB only for a positive divisor, which the translation requires."""
_NONE: Final[frozenset[Any]] = frozenset()


class Term:
    __slots__ = ("args", "data", "depth", "free", "number", "op", "sort", "symbols")

    def __init__(self, op: Op, args: tuple[Term, ...], sort: Sort, data: Any, number: int) -> None:
        self.op, self.args, self.sort, self.data, self.number = op, args, sort, data, number
        self.free: frozenset[Term] = frozenset([self]) if op is Op.VARIABLE else _NONE
        self.symbols: frozenset[str] = frozenset([data]) if op is Op.SYMBOL else _NONE
        self.depth = 0
        """The most binders on a path from here."""
        for one in args:
            self.free = self.free | one.free if self.free else one.free
            self.symbols = self.symbols | one.symbols if self.symbols else one.symbols
            self.depth = max(self.depth, one.depth)
        if op in BINDERS:
            self.free -= {args[0]}
            self.depth += 1


TRUE: Final = Term(Op.CONSTANT, (), BOOL, True, 0)
FALSE: Final = Term(Op.CONSTANT, (), BOOL, False, 1)
ZERO: Final = Term(Op.CONSTANT, (), INT, 0, 2)
ONE: Final = Term(Op.CONSTANT, (), INT, 1, 3)

_table: Final[ContextVar[dict[tuple[Any, ...], Term]]] = ContextVar("terms")
_get_number: Final = operator.attrgetter("number")


@contextmanager
def term_table() -> Iterator[None]:
    """Terms can be created only within this block. Those of two blocks must not be mixed."""
    with _table.set({(one.op, (), one.sort, one.data): one for one in (TRUE, FALSE, ZERO, ONE)}):
        yield


def count_terms() -> int:
    return len(_table.get())


def make(op: Op, args: tuple[Term, ...], sort: Sort, data: Any = None) -> Term:
    table, key = _table.get(), (op, args, sort, data)
    if (term := table.get(key)) is None:
        term = table[key] = Term(op, args, sort, data, len(table))
    return term


def in_order(terms: Iterable[Term]) -> list[Term]:
    return sorted(terms, key=_get_number)


def constant(value: int, sort: Sort | None = None) -> Term:
    """In a sort with a fixed size, the value is the position of an element."""
    return make(Op.CONSTANT, (), sort or (BOOL if type(value) is bool else INT), value)


def variable(sort: Sort) -> Term:
    """Return a new variable."""
    return make(Op.VARIABLE, (), sort, f"v{count_terms()}")


def element(sort: Sort) -> tuple[tuple[Term, ...], Term]:
    """Return an arbitrary element of a sort, after the variable that it needs, if any."""
    if sort.size == 1:
        return (), constant(0, sort)
    new = variable(sort)
    return (new,), new


def symbol(name: str, args: Sequence[Term], sort: Sort) -> Term:
    return make(Op.SYMBOL, tuple(args), sort, name)


# -- connectives


def conjuncts(term: Term) -> tuple[Term, ...]:
    return term.args if term.op is Op.AND else (term,)


def neg(term: Term) -> Term:
    if term.op is Op.CONSTANT:
        return FALSE if term is TRUE else TRUE
    return term.args[0] if term.op is Op.NOT else make(Op.NOT, (term,), BOOL)


def both(*terms: Term) -> Term:
    present = {part for term in terms for part in conjuncts(term)}
    if FALSE in present:
        return FALSE
    present.discard(TRUE)
    parts = in_order(present)
    for part in parts:
        if part.op is not Op.NOT:
            continue
        denied = conjuncts(part.args[0])
        undecided = [one for one in denied if one not in present]
        if not undecided:
            return FALSE
        if len(denied) > 1 and any(neg(one) in present for one in denied):
            return both(*present - {part})
        if len(undecided) < len(denied):
            return both(*present - {part}, neg(both(*undecided)))
    if len(parts) > 1:
        return make(Op.AND, tuple(parts), BOOL)
    return parts[0] if parts else TRUE


def either(*terms: Term) -> Term:
    options = [term for term in terms if term is not FALSE]
    if len(options) > 1 and (common := set.intersection(*(set(conjuncts(one)) for one in options))):
        rests = [both(*set(conjuncts(one)) - common) for one in options]
        return both(*common, neg(both(*map(neg, rests))))
    return neg(both(*map(neg, options)))


def implies(premise: Term, conclusion: Term) -> Term:
    return neg(both(premise, neg(conclusion)))


def given(condition: Term, known: Term) -> Term:
    """Return a condition without the conjuncts of another, which is known to hold."""
    return both(*set(conjuncts(condition)).difference(conjuncts(known)))


def ite(condition: Term, then: Term, otherwise: Term) -> Term:
    if condition is TRUE or then is otherwise:
        return then
    if condition is FALSE:
        return otherwise
    if then.sort is BOOL and Op.CONSTANT in (then.op, otherwise.op):
        return either(both(condition, then), both(neg(condition), otherwise))
    return make(Op.ITE, (condition, then, otherwise), then.sort)


# -- comparisons and arithmetic


def eq(left: Term, right: Term) -> Term:
    assert left.sort is right.sort
    if left is right or left.sort.size == 1:
        return TRUE
    if left.op is Op.CONSTANT and right.op is Op.CONSTANT:
        return FALSE
    if left.sort is BOOL:
        return ite(left, right, neg(right))
    return make(Op.EQ, tuple(in_order((left, right))), BOOL)


def lt(left: Term, right: Term) -> Term:
    if left.op is Op.CONSTANT and right.op is Op.CONSTANT:
        return constant(left.data < right.data)
    return FALSE if left is right else make(Op.LT, (left, right), BOOL)


def le(left: Term, right: Term) -> Term:
    return neg(lt(right, left))


def compute(op: Op, left: Term, right: Term) -> Term:
    if left.op is Op.CONSTANT and right.op is Op.CONSTANT and (op not in (Op.DIV, Op.MOD) or right.data > 0):
        return constant(ARITHMETIC[op](left.data, right.data))
    if right is ZERO and op in (Op.ADD, Op.SUB):
        return left
    return right if left is ZERO and op is Op.ADD else make(op, (left, right), INT)


def add(*terms: Term) -> Term:
    total = ZERO
    for term in terms:
        total = compute(Op.ADD, total, term)
    return total


def as_int(term: Term) -> Term:
    return ite(term, ONE, ZERO) if term.sort is BOOL else term


def index(node: Term) -> Term:
    return constant(node.data) if node.op is Op.CONSTANT else make(Op.INDEX, (node,), INT)


# -- binders


def bind(op: Op, bound: Term, body: Term) -> Term:
    """The variable gets a standard name, so that terms which differ only in that name are one."""
    level = body.depth
    while (standard := make(Op.VARIABLE, (), bound.sort, f"x{level}")) in body.free - {bound}:
        level += 1
    if standard is not bound:
        body = substitute(body, {bound: standard})
    return make(op, (standard, body), {Op.PICK: bound.sort, Op.SUM: INT}.get(op, BOOL))


def is_bound(variable: Term) -> bool:
    """Return whether a variable has one of the standard names that `bind` gives."""
    return bool(variable.data.startswith("x"))


def solve(unknown: Term, condition: Term) -> Term | None:
    """Return a term that a condition equates with a variable, if there is one."""
    for part in conjuncts(condition):
        if part.op is Op.EQ and unknown in part.args:
            other = part.args[1] if part.args[0] is unknown else part.args[0]
            if unknown not in other.free:
                return other
    return None


def exists(variables: Sequence[Term], body: Term) -> Term:
    """No sort is empty."""
    for bound in reversed(variables):
        if bound not in body.free:
            continue
        if (solution := solve(bound, body)) is not None:
            body = substitute(body, {bound: solution})
        elif body.op is Op.NOT and body.args[0].op is Op.AND:
            body = either(*(exists([bound], neg(part)) for part in body.args[0].args))
        elif outer := [part for part in conjuncts(body) if bound not in part.free]:
            inner = both(*(part for part in conjuncts(body) if bound in part.free))
            body = both(*outer, exists([bound], inner))
        else:
            body = bind(Op.EXISTS, bound, body)
    return body


def forall(variables: Sequence[Term], body: Term) -> Term:
    return neg(exists(variables, neg(body)))


def find_counted(total: Term) -> Term | None:
    """For a sum that counts the values which satisfy a condition, return that condition."""
    body = total.args[1]
    return body.args[0] if body.op is Op.ITE and body.args[1:] == (ONE, ZERO) else None


# -- traversal


def rebuild(term: Term, args: Sequence[Term]) -> Term:
    """Return a term with other arguments."""
    if (constructor := _CONSTRUCTORS.get(term.op)) is not None:
        return constructor(*args)
    if term.op in ARITHMETIC:
        return compute(term.op, *args)
    if term.op in BINDERS:
        return exists(args[:1], args[1]) if term.op is Op.EXISTS else bind(term.op, *args)
    return make(term.op, tuple(args), term.sort, term.data)


_CONSTRUCTORS: Final[dict[Op, Callable[..., Term]]] = {
    Op.AND: both,
    Op.NOT: neg,
    Op.ITE: ite,
    Op.EQ: eq,
    Op.LT: lt,
    Op.INDEX: index,
}


def substitute(term: Term, values: Mapping[Term, Term]) -> Term:
    """Replace free variables."""
    if term.free.isdisjoint(values):
        return term
    done = dict(values)

    def convert(part: Term) -> Term:
        if (known := done.get(part)) is not None:
            return known
        if part.free.isdisjoint(values):
            return part
        if part.op in BINDERS and _would_capture(part.args[0], values):
            renamed = variable(part.args[0].sort)
            args = [renamed, substitute(part.args[1], {**values, part.args[0]: renamed})]
        else:
            args = list(map(convert, part.args))
        result = done[part] = rebuild(part, args)
        return result

    return convert(term)


def _would_capture(bound: Term, values: Mapping[Term, Term]) -> bool:
    return bound in values or any(bound in value.free for value in values.values())


def replace(term: Term, replacements: Mapping[Term, Term]) -> Term:
    """Replace subterms by closed terms. A subterm's free variables must be free in the whole term."""
    done = dict(replacements)

    def convert(part: Term) -> Term:
        if part not in done:
            done[part] = rebuild(part, list(map(convert, part.args))) if part.args else part
        return done[part]

    return convert(term)


def list_subterms(terms: Iterable[Term]) -> list[Term]:
    seen: set[Term] = set()
    pending = list(terms)
    while pending:
        if (term := pending.pop()) not in seen:
            seen.add(term)
            pending += term.args
    return in_order(seen)


def skolemize(term: Term, is_positive: bool = True) -> Term:
    """Turn the outer existential quantifiers into free variables, which keeps satisfiability."""
    if not term.depth:
        return term
    if term.op is Op.EXISTS and is_positive:
        bound, body = term.args
        return skolemize(substitute(body, {bound: variable(bound.sort)}))
    if term.op is Op.AND:
        return both(*(skolemize(part, is_positive) for part in term.args))
    return neg(skolemize(term.args[0], not is_positive)) if term.op is Op.NOT else term
