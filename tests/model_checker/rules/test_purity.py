"""Which functions count as pure, so that their parts may be evaluated separately."""

from functools import cache
from textwrap import indent

import pytest

from dscheck.checker.rules.purity import Purity
from model_checker.plain_python.comparison import load_model

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:.*finally. block:SyntaxWarning")]

SOURCE = """
import functools, heapq, itertools, logging, math, operator, sys
from collections import Counter
from dataclasses import dataclass, replace

from dscheck import Model, action, var

LOG = logging.getLogger("quiet")
SECOND = operator.itemgetter(1)

@dataclass(frozen=True)
class Size:
    number: int

    def __post_init__(self):
        assert self.number >= 0

class Section:
    def __enter__(self):
        self.is_open = True

def forwarded(function):
    @functools.wraps(function)
    def wrapper(*arguments, **keywords):
        return function(*arguments, **keywords)
    return wrapper

@forwarded
def measure(items):
    return len(items)

@forwarded
def drain(items):
    items.clear()

@functools.cache
def double(number):
    return 2 * number

class Sizes(Model):
    sizes: list = var([1, 2])
    elements: Counter = var(Counter())

    @action
    def enter(self):
        Section()
"""
PURE = [
    "return round(math.sqrt(self.sizes[0])) + operator.add(1, 2) + divmod(3, 2)[0]",
    "return math.prod(n for n in self.sizes), heapq.nsmallest(1, self.sizes, key=abs)",
    "return functools.reduce(lambda a, b: a + b, self.sizes, 0)",
    "return sum(itertools.chain.from_iterable(itertools.islice([self.sizes], 1)))",
    "return next(iter(self.sizes)), list(map(max, [self.sizes])), sum(self.elements.elements())",
    "return max(enumerate(self.sizes), key=SECOND), operator.itemgetter(0)(self.sizes)",
    "return ','.join(str(n) for n in self.sizes).upper(), '{}'.format(1)",
    "return replace(Size(1), number=2), measure(self.sizes), double(2)",
    "if LOG.isEnabledFor(logging.DEBUG):\n    LOG.debug('%s', self.sizes)",
    "print(self.sizes, end='')\nprint(file=sys.stderr)",
    "total = 0\nfor n in self.sizes:\n    total += n\nreturn total",
    "try:\n    return self.sizes[2]\nexcept (IndexError, KeyError):\n    return 0",
    "large = (n for n in self.sizes if n)\nreturn all(large)",
]
IMPURE = [
    "heapq.heappush(self.sizes, 1)",
    "return measure(self.sizes), drain(self.sizes)",
    "return functools.reduce(list.append, [1], self.sizes)",
    "return any(n > self.sizes[0] for n in itertools.count())",
    "return any(iter(self.sizes.copy, None))",
    "rest = iter(self.sizes)\nreturn any(rest) and any(rest)",
    "rest = self.elements.elements()\nreturn any(rest) and any(rest)",
    "rest = itertools.islice(self.sizes, 2)\nreturn any(rest) and any(rest)",
    "rest = max((n for n in self.sizes), (), key=bool)\nreturn any(rest) and any(rest)",
    "[rest] = map(iter, [self.sizes])\nreturn any(rest) and any(rest)",
    "[rest] = list(itertools.tee(self.sizes, 1))\nreturn any(rest) and any(rest)",
    "_, rest = next(itertools.groupby(self.sizes))\nreturn any(rest) and any(rest)",
    "print(1, file=self)",
    "print(1, **{'file': self})",
    "sizes = self.sizes\nsizes += [1]",
    "try:\n    return self.sizes[2]\nexcept BaseException:\n    return 0",
    "try:\n    return self.sizes[2]\nfinally:\n    return 0",
    "return '{0.sizes}'.format(self)",
]


@cache
def list_pure():
    bodies = [*PURE, *IMPURE]
    methods = "".join(
        f"\n    def test_{n}(self):\n{indent(body, ' ' * 8)}\n" for n, body in enumerate(bodies)
    )
    with load_model(SOURCE + methods) as cls:
        purity = Purity(cls())
        return [body for n, body in enumerate(bodies) if purity.is_pure(getattr(cls, f"test_{n}"))]


@pytest.mark.parametrize("body", [*PURE, *IMPURE])
def test_a_function_is_pure_unless_one_part_can_affect_another(body):
    assert (body in list_pure()) == (body in PURE)


@pytest.mark.parametrize(
    "setting",
    [
        "class Clearing(logging.Handler):\n    def emit(self, record):\n        record.msg.clear()",
        "LOG = logging.Logger('own')\nLOG.error = list.clear",
    ],
)
def test_logging_is_impure_if_it_may_run_the_code_of_the_model(setting):
    method = "\n    def log(self):\n        LOG.error(self.sizes)\n"
    with load_model(SOURCE + method + setting) as cls:
        assert not Purity(cls()).is_pure(cls.log)
