"""Only the variables that can reach code which might notice a proxy lose theirs."""

from __future__ import annotations

import json
from textwrap import indent

import pytest

from dscheck import Model, always
from dscheck.services import MariaDB, Postgres
from model_checker.plain_python.comparison import Comparison, load_model

pytestmark = pytest.mark.filterwarnings("ignore:.*finally. block:SyntaxWarning")  # from Python 3.14 on

SOURCE = """
import collections, contextlib, functools, heapq, json, logging, math, operator
from dataclasses import dataclass

from dscheck import Model, action, always, require, var

PUSH = functools.partial(heapq.heappush)
GET_JOBS = operator.attrgetter("jobs")
ERRORS = (KeyError, TypeError)

@dataclass
class Holder:
    held: object

@contextlib.contextmanager
def ignoring():
    try:
        yield
    except TypeError:
        pass

class Ignoring:
    def __enter__(self):
        return self

    def __exit__(self, kind, *details):
        return kind is not None and kind.__name__.startswith("Type")

class Counting:
    def __enter__(self):
        return self

    def __exit__(self, *details):
        return False

def encode(value):
    try:
        return json.dumps(value)
    except TypeError:
        return "rejected"

FIRST = lambda items: items[0]
ENCODERS = (lambda value: json.dumps(value, default=str),)

class Box(Model):
    steps: int = var(0)
    result: object = var(None)
    jobs: list = var([])
    others: list = var([])
    votes: set = var(set())

    @action
    def step(self) -> None:
        require(self.steps < 3)
        self.steps += 1
        self.jobs.append(self.steps)
        self.votes.add(len(self.others))
{step}

    @action
    def copy(self) -> None:
        require(not self.others)
        self.others = sorted(self.votes)[:1]

    @always
    def is_fine(self) -> bool:
        return self.steps < 4
{method}
"""
GUARDED = "try:\n    {}\nexcept TypeError:\n    self.result = 'rejected'"
DUMP = GUARDED.format("self.result = json.dumps(value)")
JOBS, NONE, PASSED = {"jobs"}, set[str](), {"jobs", "votes"}

# Each case has the variables that lose their proxies, the end of the step, and optionally a method.
CASES = {
    "in the block": (JOBS, GUARDED.format("self.result = json.dumps(self.jobs)")),
    "beside the block": (JOBS, "size = len([*self.votes])\nvalue = self.jobs\n" + DUMP),
    "through an alias": (JOBS, "value = []\nalias = value\nalias.append(self.jobs)\n" + DUMP),
    "through an object": (JOBS, "holder = Holder(self.jobs)\nvalue = holder.held\n" + DUMP),
    "through a variable": (
        {"jobs", "others"},
        "self.others = self.jobs\nvalue = self.others\n" + DUMP + "\nself.others = []",
    ),
    "through an exception": (
        JOBS,
        "try:\n    raise KeyError(self.jobs)\nexcept KeyError as error:\n    value = error.args\n" + DUMP,
    ),
    "through a pattern": (JOBS, "match [self.jobs]:\n    case [value]:\n        pass\n" + DUMP),
    "through a closure": (JOBS, "def get():\n    return self.jobs\nvalue = get()\n" + DUMP),
    "in a helper": (JOBS, "self.result = encode(self.jobs)"),
    "around a helper": (
        JOBS,
        GUARDED.format("self.push()"),
        "def push(self):\n    heapq.heappush(self.jobs, 0)",
    ),
    "around a lazy iterator": (JOBS, "texts = map(json.dumps, [self.jobs])\n" + GUARDED.format("[*texts]")),
    "a library in a constant": (JOBS, GUARDED.format("PUSH(self.jobs, 0)")),
    "suppress": (JOBS, "with contextlib.suppress(TypeError):\n    heapq.heappush(self.jobs, 0)"),
    "a context manager": (PASSED, "with ignoring():\n    heapq.heappush(self.jobs, 0)"),
    "a class that drops errors": (PASSED, "with Ignoring():\n    heapq.heappush(self.jobs, 0)"),
    "a class that drops no error": (NONE, "with Counting():\n    json.dumps([*self.jobs])"),
    "a property in an inert block": (
        JOBS,
        GUARDED.format("self.result = self.text"),
        "@property\ndef text(self):\n    return json.dumps(self.jobs)",
    ),
    "a factory in an inert block": (
        JOBS,
        "texts = collections.defaultdict(lambda: json.dumps(self.jobs))\n" + GUARDED.format("texts[0]"),
    ),
    "a field with the name of a method": (
        JOBS,
        "encode(self.jobs.insert)",
    ),
    "a getter in a constant": (JOBS, "self.result = encode(GET_JOBS(self))"),
    "classes in a constant": (JOBS, "try:\n    heapq.heappush(self.jobs, 0)\nexcept ERRORS:\n    pass"),
    "raised again, and dropped": (
        JOBS,
        "try:\n    try:\n        heapq.heappush(self.jobs, 0)\n    except TypeError:\n        raise\n"
        "finally:\n    return",
    ),
    "unknown callers": (PASSED, "self.result = ENCODERS[0](self.jobs)"),
    "a constant name": (JOBS, "value = operator.attrgetter('jobs')(self)\n" + DUMP),
    "a computed name": (None, "value = getattr(self, 'JOBS'.lower())\n" + DUMP),
    "an inert block": (NONE, "json.dumps(1)\nvalue = self.jobs\n" + GUARDED.format("hash(value)")),
    "only constants": (NONE, "self.result = FIRST(self.jobs)\n" + GUARDED.format("heapq.heapify([2, 1])")),
    "raised again": (NONE, "try:\n    json.dumps([*self.jobs])\nexcept Exception:\n    raise"),
    "libraries that reject nothing": (
        NONE,
        GUARDED.format("logging.debug('%s', math.prod(self.jobs), *self.votes)"),
    ),
}


def write_model(step: str, method: str = "") -> str:
    return SOURCE.format(step=indent(step, " " * 8), method=indent(method, " " * 4))


@pytest.mark.parametrize("name", CASES)
def test_only_what_reaches_the_code_is_exposed(name):
    expected, *code = CASES[name]
    with load_model(write_model(*code)) as cls:
        exposed = cls().layout.proxy_uses.exposed_names
    assert (exposed and exposed & {"jobs", "others", "votes"}) == expected


@pytest.mark.parametrize(
    ("step", "expected"),
    [
        ("text = json.dumps(1)\nself.result = sorted(self.jobs)", NONE),
        ("encode = json.dumps\nsize = len([*self.votes])\nself.result = encode(self.jobs)", JOBS),
        ("self.result = self.jobs.__sizeof__()", JOBS),
    ],
)
def test_only_the_arguments_of_an_unknown_call_escape(step, expected):
    with load_model(write_model(step)) as cls:
        assert cls().layout.proxy_uses.escaping_names & {"jobs", "others", "votes"} == expected


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("name", CASES)
def test_a_search_agrees_with_python(name):
    comparison = Comparison(write_model(*CASES[name][1:]), depends_only_on_contents=False)
    assert comparison.compare("footprints") == []


@pytest.mark.slow
@pytest.mark.parametrize("product", [Postgres, MariaDB])
def test_a_database_exposes_nothing(product):
    class Shop(Model):
        def setup(self) -> None:
            [self.db] = self.make(product, 1, "db")

        @always
        def can_be_encoded(self) -> bool:
            return bool(json.dumps(len(self.db.rows("orders"))))

    assert Shop().layout.proxy_uses.exposed_names == frozenset()
