"""Bodies of a function of a dict `d`, which has the keys "a", "b" and "c" and small integers as values.

The locals `n`, `xs`, `s` and `e` are 0, a list, a set and a dict. `PRELUDE` defines the other names.
"""

from __future__ import annotations

import re
from random import Random
from textwrap import indent

PRELUDE = """\
import bisect, functools, heapq, itertools, json, logging, math, operator, statistics, sys
from collections import Counter, defaultdict, deque
from contextlib import contextmanager, nullcontext, suppress
from dataclasses import dataclass, replace
from fractions import Fraction
from typing import NamedTuple

SIZES = (1, 2, 3)
WEIGHTS = {"a": 1, "b": 2}
BY_VALUE = operator.itemgetter(1)
LOG = logging.getLogger("quiet")
LOG.disabled = True

class Pair(NamedTuple):
    key: str
    value: int

@dataclass(frozen=True)
class Entry:
    key: str
    value: int = 0

    def __post_init__(self):
        assert self.key

    def __repr__(self):
        return f"{self.key}={self.value}"

    @classmethod
    def of(cls, pair):
        return cls(*pair)

class Tally:
    def __init__(self):
        self.seen = []

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self.seen.append(0)

class Swallow:
    def __enter__(self):
        return self

    def __exit__(self, *error):
        return True

class Rank:
    def __init__(self, number):
        self.number = number

    def __lt__(self, other):
        return self.number // 10 < other.number // 10

class ByFirstKey(type):
    def __instancecheck__(cls, value):
        return next(iter(value)) == "a"

    def __call__(cls, value):
        return next(iter(value))

class StartsWithA(metaclass=ByFirstKey):
    pass

PAIR_OR_ENTRY = Pair | Entry
PAIR_OR_A = Pair | StartsWithA

class Found(Exception):
    pass

class Caller:
    "The analysis knows nothing of what its instances do."

    def __call__(self, function, *arguments):
        return function(*arguments)

opaque = Caller()

@contextmanager
def section(items):
    try:
        yield items
    finally:
        LOG.debug("left")

def logged(function):
    @functools.wraps(function)
    def wrapper(*arguments, **keywords):
        LOG.debug("calls %s", function.__name__)
        return function(*arguments, **keywords)
    return wrapper

def total(items):
    return sum(items)

@logged
def add(left, right):
    return left + right

@functools.cache
def double(number):
    return 2 * number

def first(items):
    for item in items:
        return item

def claim(taken, item):
    taken.add(item)
    return len(taken) == 1

def each_of(items):
    yield from items

def iter_pairs(mapping):
    count = 0
    for key in mapping:
        value = mapping[key]
        if value:
            yield key, value
    yield from [("a", count)]

def iter_running(mapping):
    count = 0
    for key, value in mapping.items():
        count += value
        yield key, count

def iter_prefixes(mapping):
    prefix = set()
    for key in mapping:
        prefix.add(key)
        yield prefix

def factorial(number):
    return number * factorial(number - 1) if number else 1
"""

SCALARS = [
    *("round(v / 2)", "divmod(v, 5)[0]", "math.ceil(v / 2)", "math.gcd(v, 4)", "abs(v - 3)", "ord(k)"),
    *("operator.add(v, 1)", "functools.partial(max, 1)(v)", "double(v)", "v.bit_length()", "len(k.upper())"),
    *("Entry(k, v).value", "Entry.of((k, v)).value", "Pair(k, v)[1]", "replace(Entry(k), value=v).value"),
    *("len(f'{Entry(k, v)}')", "len('{}:{}'.format(k, v))", "len('%s:%d' % (k, v))", "len(k.split('-'))"),
    *("BY_VALUE((k, v))", "operator.attrgetter('value')(Pair(k, v))", "bisect.bisect(SIZES, v)"),
    *("math.comb(4, v)", "int(Fraction(v, 2))", "sum(itertools.islice(SIZES, v))", "(lambda x=v: x)()"),
    *("functools.reduce(operator.mul, SIZES, v)", "max(itertools.accumulate(SIZES))", "add(v, right=1)"),
    *("len(list(itertools.takewhile(lambda x: x < v, SIZES)))", "next(x for x in SIZES if x >= v)"),
    *("math.prod(SIZES)", "int(math.sqrt(v))", "len(hex(v))", "heapq.nlargest(1, SIZES)[0]"),
]
"""Integers that depend only on an entry `k, v`."""

UNRELATED = [
    "sizes = (x for x in SIZES if x > 1)\nn = min(sizes)",
    "sizes = iter(SIZES)\nn = next(sizes) + next(sizes)",
    "n = len(json.dumps(WEIGHTS))",
    "n = statistics.median(SIZES)",
    "n = opaque(len, xs)",
    "n = factorial(3)",
    "n = min(Rank(x) for x in SIZES).number",
    "n = len([key for key, _ in itertools.groupby(SIZES)])",
    "heapq.heappush(xs, 2)\nn = heapq.heappop(xs)",
    "try:\n    n = WEIGHTS['c']\nexcept KeyError as error:\n    n = len(str(error))",
    "with suppress(ZeroDivisionError):\n    n = 1 // n",
    "with Swallow():\n    raise Found(n)",
    "class Local:\n    size = 2\nn = Local.size",
    "import math as m\nfrom math import floor\nn = floor(m.pi)",
    "match SIZES:\n    case (head, *_):\n        n = head",
    "match WEIGHTS:\n    case {'a': int(weight), **rest}:\n        n = weight",
    "def bump():\n    nonlocal n\n    n += 1\nbump()",
    "head, *_, last = SIZES\ndel head",
    "xs[:] = deque(SIZES, maxlen=2)",
]
"""Statements that do not use `d`."""

HARMLESS = [
    "return isinstance(d, PAIR_OR_ENTRY)",
    "return sum(d.values()) + statistics.median(SIZES) + statistics.mean(SIZES)",
    *(f"return sum({scalar} for k, v in d.items())" for scalar in SCALARS),
    *(f"{lines}\nreturn n, sum(d.values())" for lines in UNRELATED),
    "return any(divmod(v, 5)[0] or math.gcd(v, 2) > 1 for v in d.values())",
    "return any(k.startswith('b') for k in d)",
    "large = (v for v in d.values() if v > n)\nreturn sum(large)",
    "large = (v for v in d.values() if v > 1)\ndoubled = map(double, large)\nreturn total(doubled)",
    "pairs = iter(d.items())\nfor k, v in pairs:\n    e[k] = 1\nreturn e",
    "keys = (k for k in d)\nreturn any(k == 'b' for k in keys)",
    "return total(v for v in d.values())",
    "return sum(v for _, v in iter_pairs(d))",
    "def values():\n    for k in d:\n        yield d[k]\nreturn max(values())",
    "return functools.reduce(operator.add, d.values(), 0), functools.reduce(max, d.values())",
    "return functools.reduce(lambda a, b: a | b, ({v} for v in d.values()), set())",
    "return math.prod(d.values()), heapq.nsmallest(2, d.values())",
    "return sum(itertools.chain.from_iterable((v, 1) for v in d.values()))",
    "return sum(itertools.starmap(lambda k, v: v, d.items()))",
    "return set(itertools.filterfalse(str.isupper, d)), sum(map(BY_VALUE, d.items()))",
    "return sum(a * b for a, b in itertools.product(d.values(), SIZES))",
    "return sum(d[a] - d[b] for a, b in itertools.permutations(d, 2))",
    "return min(d.items(), key=operator.itemgetter(1, 0))",
    "return dict((k, v) for k, v in d.items() if v > 1), set(itertools.islice(d, None))",
    "for k in d:\n    if LOG.isEnabledFor(logging.DEBUG):\n        LOG.debug(k)",
    "assert not any(6 // v > 6 for v in d.values())",
    "return {k: v for k, v in each_of(d.items())}, {k: d[k] for k in filter(None, iter(d))}",
    "ys = [k for k, v in d.items() if v > 1]\nfor k in ys:\n    e[k] = d.pop(k)\nreturn e",
    "with suppress(ZeroDivisionError):\n    return min(d), {k: v for k, v in d.items()}",
    "return any(operator.itemgetter(k)(d) > operator.getitem(d, k) for k in d)",
    "return sum(operator.itemgetter(k.lower())(d) for k in d)",
    "xs.append(d)\nxs.append({k: v for k, v in each_of(xs[0].items())})",
    "ys = [k for k in d]\nys.sort(reverse=True)\nreturn ys",
    "LOG.debug('%s', d)\nLOG.info(f'{d} {list(d)}')\nlogging.getLogger('quiet').info(d)\nreturn len(d)",
    "for k in d:\n    LOG.debug('%s', k)\n    print(end='', file=sys.stderr)\nreturn 1",
    "try:\n    return sum(6 // v for v in d.values())\nfinally:\n    LOG.debug('done')",
    "try:\n    return sum(6 // v for v in d.values())\nexcept ZeroDivisionError:\n    raise",
    "try:\n    return sum(6 // v for v in d.values())\nexcept Found:\n    return 0",
    "try:\n    return sum(d.values()) + WEIGHTS['c']\nexcept KeyError as error:\n    LOG.info(f'{error}')",
    "for k in d:\n  try:\n    t = WEIGHTS[k]\n  except KeyError:\n    t = 0\n  n += t\nreturn n",
    "for k in d:\n    with suppress(KeyError):\n        if WEIGHTS[k] > 1:\n            return True",
    "with Tally(), nullcontext(d) as held, section(d):\n    return sum(6 // v for v in held.values())",
    "for k in d:\n    if k and (t := d[k]) > 1:\n        n += t\nreturn n",
    "return {t for k in d if (t := d[k]) > 1}",
    "for pair in d.items():\n  match pair:\n    case ('a' | 'b' as k, v) if v:\n      n += v\nreturn n",
]

OBSERVING = [
    "return isinstance(d, StartsWithA)",
    "return isinstance(d, (int, StartsWithA))",
    "return isinstance(d, int | StartsWithA)",
    "return isinstance(d, PAIR_OR_A)",
    "return StartsWithA(d)",
    "match d:\n    case StartsWithA():\n        return 1",
    "try:\n    for k in d:\n        e[k] = 1\n        if d[k] == 1: late\n"
    "except NameError:\n    return e\nlate = 0",
    "keys = (k for k in d)\nreturn next(keys)",
    "keys = (k for k in d)\nany(keys)\nreturn set(keys)",
    "keys = iter(d)\nfor _ in SIZES[:2]:\n    for k in keys:\n        s.add(k)\n        break\nreturn s",
    "rest = (k for k in d if claim(s, k))\nreturn set(rest)",
    "rest = (k for k in d if not s)\nfor k in rest:\n    s.add(k)\nreturn s",
    "t = SIZES\nlate = (first(t) for _ in SIZES)\nt = d\nreturn set(late)",
    "ids = itertools.count()\nreturn {k: next(ids) for k in d}",
    "ids = (x for x in SIZES)\nreturn {k: first(ids) for k in d}",
    "checks = ({'a': 1}[k] for k in d)\nreturn any(checks)",
    "return dict(iter_running(d))",
    "return {frozenset(prefix) for prefix in iter_prefixes(d)}",
    "def keys():\n    for k in d:\n        yield k\n        return\nreturn set(keys())",
    "def keys():\n    yield from d\nreturn list(keys())",
    "def stop(k):\n    return next(x for x in 'ab' if x == k)\nreturn set(map(stop, d))",
    "return set(itertools.islice(d, 1))",
    "return set(itertools.takewhile(lambda k: k != 'b', d))",
    "return set(itertools.accumulate(d.values()))",
    "return set(itertools.combinations(d, 2))",
    "return list(itertools.chain.from_iterable([d]))",
    "return len(list(itertools.groupby(d.values())))",
    "return functools.reduce(operator.sub, d.values())",
    "return functools.reduce(operator.add, d)",
    "return functools.partial(first, d)()",
    "return heapq.nlargest(1, d, key=d.get)",
    "return max(d.items(), key=BY_VALUE)",
    "for v in d.items():\n    heapq.heappush(xs, v)\nreturn xs[1]",
    "return bisect.bisect(list(d.values()), 1)",
    "return set(deque(d, maxlen=1))",
    "return '{}'.format(d)",
    "return repr(Entry('a', d))",
    "return str(Counter(d).most_common(1))",
    "return opaque(first, d)",
    "return opaque(lambda: first(d))",
    "opaque(xs.append, d)\nreturn first(xs[0])",
    "same = opaque(lambda: xs)\nfor k in d:\n    same.append(k)\nreturn xs",
    "same = opaque(lambda: xs)\nsame.append(d)\nreturn first(xs[0])",
    "class Local:\n    head = first(d)\nreturn Local.head",
    "return eval('first(d)')",
    "return first(locals()['d'])",
    "try:\n    for k in d:\n        n += WEIGHTS[k]\nexcept KeyError:\n    pass\nreturn n",
    "try:\n    for k in d:\n        raise Found(k)\nexcept Found as error:\n    return error.args",
    "try:\n    raise Found(d)\nexcept Found as error:\n    return first(error.args[0])",
    "weights = (WEIGHTS[k] for k in d)\ntry:\n    s.update(weights)\nexcept KeyError:\n    return s",
    "try:\n    for k in d:\n        n += WEIGHTS[k]\nfinally:\n    return n",
    "try:\n    try:\n        s.update(WEIGHTS[k] for k in d)\n    except KeyError:\n        raise Found\n"
    "except Found:\n    return s",
    "with suppress(KeyError):\n    for k in d:\n        n += WEIGHTS[k]\nreturn n",
    "with Swallow():\n    for k in d:\n        n += WEIGHTS[k]\nreturn n",
    "with section(d) as held:\n    return first(held)",
    "def keep(k):\n    nonlocal n\n    n = k\nfor k in d:\n    keep(k)\nreturn n",
    "[t := k for k in d]\nreturn t",
    "t = ''\nfor k in d:\n    if k == 'a' or (t := k):\n        s.add((k, t))\nreturn s",
    "match [d]:\n    case [{**rest}]:\n        return first(rest)",
    "return (lambda **entries: first(entries))(**d)",
    "xs[:] = d\nreturn xs",
    "return operator.itemgetter(n)(list(d))",
    "ys = list(d.items())\nys += [('a', v) for v in d.values()]\nreturn {k: v for k, v in ys}",
    "return dict((k, v) for k in d for v in d.values())",
    "def pairs():\n  for k in d:\n    for v in d.values():\n      yield k, v\nreturn dict(pairs())",
    "try:\n    assert all(WEIGHTS[k] > 1 for k in d)\nexcept AssertionError:\n    return 1",
]

_GRAMMAR = {
    "DICT": [
        *("d", "d", "d", "d", "d", "dict(PAIRS)", "opaque(dict, DICT)", "{k: NUMBER for k, v in PAIRS}"),
        *("dict(**DICT)", "(lambda held=DICT: held)()", "functools.partial(dict, DICT)()"),
    ],
    "PAIRS": [
        *("DICT.items()", "DICT.items()", "DICT.items()", "iter(PAIRS)", "lazy", "iter_pairs(DICT)"),
        *("((k, NUMBER) for k, v in PAIRS if TEST)", "[(k, NUMBER) for k, v in PAIRS]", "iter_running(DICT)"),
        *("itertools.chain(PAIRS, PAIRS)", "itertools.starmap(lambda k, v: Pair(k, NUMBER), PAIRS)"),
        *(
            "filter(lambda pair: pair[1] > n, PAIRS)",
            "itertools.islice(PAIRS, 2)",
            "sorted(PAIRS)",
            "local()",
        ),
        *(
            "each_of(PAIRS)",
            "[('a', v) for k, v in PAIRS]",
            "itertools.product(DICT, SIZES)",
            "WEIGHTS.items()",
        ),
    ],
    "NUMBER": [
        *("v", "v", "v", "1", "n", "t", "len(s)", "len(xs)", "e.get(k, 0)", "WEIGHTS[k]", "6 // (v - 1)"),
        *("(NUMBER + NUMBER)", "SCALAR", "SCALAR", "opaque(len, s)", "(NUMBER if TEST else NUMBER)"),
    ],
    "SCALAR": SCALARS,
    "TEST": ["v > 1", "k != 'a'", "NUMBER == 1", "v in s", "not xs", "claim(s, k)", "(TEST or TEST)"],
    "EFFECT": [
        *("n += NUMBER", "n += NUMBER", "t = NUMBER", "xs.append(NUMBER)", "s.add(NUMBER)", "e[k] = NUMBER"),
        *("if TEST: break", "if TEST: continue", "if TEST: return 7", "if TEST: raise Found(k)", "bump()"),
        *("LOG.debug(f'{n} {d} %s', NUMBER)", "if (t := NUMBER) > 1: n += t", "assert TEST", "pass"),
    ],
    "PLAIN": [
        *("pass", "pass", "n += 1", "t = 2", "s.add(1)", "s.update(NUMBER for k, v in PAIRS)", "bump()"),
        *("n += sum(NUMBER for k, v in PAIRS)", "xs.extend(PAIRS)", "opaque(xs.clear)", "n += WEIGHTS['c']"),
        *("t = any(TEST for k, v in PAIRS)", "e.update(PAIRS)", "return RESULT"),
    ],
    "ERROR": ["KeyError", "Found", "Exception", "(ArithmeticError, AssertionError)"],
    "RESULT": [
        *("n", "n", "s", "e", "t", "len(xs)", "set(xs)", "(n, s, e)", "(n, s, e)", "set(PAIRS)", "DICT"),
        *("total(NUMBER for k, v in PAIRS)", "any(TEST for k, v in PAIRS)", "min(PAIRS, default=0)"),
        "functools.reduce(operator.add, map(BY_VALUE, PAIRS), 0)",
    ],
}
_BLOCKS = [
    *["for k, v in PAIRS:\n    INNER\n    INNER"] * 5,
    *["PLAIN"] * 2,
    "try:\n    BLOCK\nexcept ERROR:\n    PLAIN",
    "try:\n    BLOCK\nexcept ERROR:\n    PLAIN\n    raise",
    "try:\n    BLOCK\nfinally:\n    PLAIN",
    "with suppress(ERROR):\n    BLOCK",
    "with section(xs), Tally():\n    BLOCK",
    "with Swallow():\n    BLOCK",
]
_INNER = [*["EFFECT"] * 6, "try:\n    INNER\nexcept ERROR:\n    EFFECT", "with suppress(ERROR):\n    INNER"]
_DEFINITIONS = {
    "local": "def local():\n    for k, v in d.items():\n        if TEST:\n            yield k, NUMBER\n",
    "lazy": "lazy = ((k, NUMBER) for k, v in d.items() if TEST)\n",
    "bump": "def bump():\n    nonlocal t\n    t += 1\n",
}


def _expand(text: str, rng: Random) -> str:
    return re.sub(
        rf"\b({'|'.join(_GRAMMAR)})\b", lambda found: _expand(rng.choice(_GRAMMAR[found[0]]), rng), text
    )


def _nest(text: str, rng: Random) -> str:
    lines = []
    for line in text.splitlines():
        options = {"BLOCK": _BLOCKS, "INNER": _INNER}.get(word := line.strip())
        lines.append(indent(_nest(rng.choice(options), rng), line.removesuffix(word)) if options else line)
    return "\n".join(lines)


def generate_body(seed: int) -> str:
    rng = Random(seed)
    body = _expand(_nest("BLOCK\n" * rng.choice((0, 1, 1, 2)) + "return RESULT", rng), rng)
    definitions = (_expand(text, rng) for name, text in _DEFINITIONS.items() if name in body)
    return "t = 0\n" + "".join(definitions) + body
