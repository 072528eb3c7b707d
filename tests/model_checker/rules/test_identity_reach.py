"""The audit of `is` repeats a method if any code that it may run compares records."""

import pytest

from dscheck import explore
from dscheck.checker.rules.audits.reachable import Reachable
from dscheck.common.errors import DscheckError
from model_checker.plain_python.comparison import load_model

SOURCE = """
from dataclasses import dataclass
from functools import partial, wraps

from dscheck import Model, action, always, require, var

@dataclass(frozen=True)
class Job:
    number: int

{definitions}

class Jobs(Model):
    first: object = var(None)
    second: object = var(None)

    def setup(self):
        {setup}

    @action
    def share(self):
        require(self.first is None)
        self.first = self.second = Job(1)

    @action
    def copy(self):
        require(self.first is None)
        self.first, self.second = Job(1), Job(1)

    @always
    def are_one(self):
        a, b = self.first, self.second
        return bool({test})
"""
SAME = "def same(a, b):\n    return a is b\n"
PAIR = "class Pair:\n    def __init__(self, a, b):\n        self.a, self.b = a, b\n"


def define_pair(header, body="return self.a is self.b"):
    return f"{PAIR}    {header}:\n        {body}\n"


ROUTES = {
    "helper": (SAME, "same(a, b)"),
    "helper of a helper": (SAME + "def check(a, b):\n    return same(a, b)", "check(a, b)"),
    "alias": (SAME + "check = same", "check(a, b)"),
    "partial": (SAME + "check = partial(same)", "check(a, b)"),
    "table": (SAME + "CHECKS = {'one': same}", "CHECKS['one'](a, b)"),
    "default": (SAME + "def check(a, b, test=same):\n    return test(a, b)", "check(a, b)"),
    "closure": (
        "def make():\n    def inner(a, b):\n        return a is b\n    return inner\nf = make()",
        "f(a, b)",
    ),
    "decorator": (
        "def strict(f):\n    @wraps(f)\n    def wrapper(a, b):\n        return f(a, b) and a is b\n"
        "    return wrapper\n@strict\ndef equal(a, b):\n    return a == b",
        "equal(a, b)",
    ),
    "local lambda": ("", "(lambda: a is b)()"),
    "global lambda": ("check = lambda a, b: a is b", "check(a, b)"),
    "generator": ("def compare(a, bs):\n    for b in bs:\n        yield a is b", "all(compare(a, [b]))"),
    "property": (define_pair("@property\n    def is_one(self)"), "Pair(a, b).is_one"),
    "renamed property": (define_pair("def _get(self)") + "    is_one = property(_get)", "Pair(a, b).is_one"),
    "getattr": (define_pair("def is_one(self)"), "getattr(Pair(a, b), 'is_' + 'one')()"),
    "__bool__": (define_pair("def __bool__(self)"), "Pair(a, b)"),
    "__contains__": (define_pair("def __contains__(self, x)", "return x is self.a"), "b in Pair(a, a)"),
    "__eq__": (
        define_pair("def __eq__(self, other)", "return self.a is other.a"),
        "Pair(a, a) == Pair(b, b)",
    ),
    "renamed dunder": (define_pair("def is_one(self)") + "    __bool__ = is_one", "Pair(a, b)"),
    "__init__": ("class Pair:\n    def __init__(self, a, b):\n        self.one = a is b", "Pair(a, b).one"),
    "attribute from setup": (SAME, "self.check(a, b)", "self.check = same"),
}


def write_model(definitions, test, setup="pass"):
    return SOURCE.format(definitions=definitions, test=test, setup=setup)


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("route", ROUTES)
def test_a_comparison_in_called_code_is_found(route):
    with (
        load_model(write_model(*ROUTES[route])) as cls,
        pytest.raises(DscheckError, match="two equal values are one object"),
    ):
        explore(cls())


def test_a_method_that_calls_no_such_code_is_left_out():
    with load_model(write_model(*ROUTES["helper"])) as cls:
        reachable = Reachable(cls())
        assert reachable.may_compare_records()
        assert reachable.may_compare_records(cls.are_one)
        assert not reachable.may_compare_records(cls.share)
