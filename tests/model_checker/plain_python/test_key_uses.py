"""The analysis of key orders finds each use that CPython shows, and a fallback in it affects nothing else."""

import logging
from functools import cache
from itertools import permutations
from textwrap import indent
from typing import NamedTuple

import pytest

from dscheck._engine import Search
from dscheck.checker.rules.audits.key_uses.methods import find_set_order_uses
from dscheck.checker.rules.audits.key_uses.selection import KeyUses
from dscheck.checker.rules.system import System
from model_checker.plain_python.comparison import load_model
from model_checker.plain_python.key_use_bodies import HARMLESS, OBSERVING, PRELUDE, generate_body

pytestmark = pytest.mark.filterwarnings("ignore:.*finally. block:SyntaxWarning")  # from Python 3.14 on

MODEL = """
from contextlib import suppress

from dscheck import Model, action, always, choose, require, var

class Uses(Model):
    held: dict = var({})
    answer: object = var(None)
    is_asked: bool = var(False)

    @action
    def learn(self):
        self.held[choose(("a", "b", "c"))] = choose((1, 2))
"""
ACTION = """
    @action
    def {name}(self):
        require(self.is_asked)
        self.answer = {name}(self.held)

    @action
    def {name}_of_set(self):
        require(self.is_asked)
        self.answer = {name}({{key: self.held[key] for key in set(self.held)}})
"""
VALUES = ((1, 2, 2), (2, 1, 3))


class Use(NamedTuple):
    observes: bool
    copies: bool
    """Whether it observes, or the order of a dict in its result depends on that of the argument."""


def write_functions(bodies):
    start = "n, xs, s, e = 0, [], set(), {}\n"
    functions = (
        f"def use_{index}(d):\n{indent(start + body, '    ')}\n" for index, body in enumerate(bodies)
    )
    return "".join(functions)


def search(cls):
    system = System(cls())
    Search(system.rules, system, system.initial).breadth_first()
    return system


@cache
def analyze(*bodies, of_set=False):
    """With `of_set`, the dict has the order of a set."""
    actions = "".join(ACTION.format(name=f"use_{index}") for index in range(len(bodies)))
    with load_model(PRELUDE + write_functions(bodies) + MODEL + actions) as cls:
        system = search(cls)
        if of_set:
            names = [f"use_{index}_of_set" for index in range(len(bodies))]
            free, _ = find_set_order_uses(system, names)
            return [Use(name not in free, name not in free) for name in names]
        found = dict(KeyUses(system)._uses)
    uses = [found[f"use_{index}"] for index in range(len(bodies))]
    return [Use(bool(one.observed), bool(one.observed or one.copies)) for one in uses]


def list_keys(value):
    if isinstance(value, dict):
        return [list(value)]
    return [keys for part in value for keys in list_keys(part)] if isinstance(value, tuple) else []


@cache
def load_prelude():
    exec(PRELUDE, namespace := {"__name__": __name__})
    return namespace


def run_in_python(body):
    namespace = dict(load_prelude())
    exec(write_functions([body]), namespace)
    observes = copies = False
    for values in VALUES:
        results = []
        for entries in permutations(zip("abc", values, strict=True)):
            try:
                results.append(namespace["use_0"](dict(entries)))
            except Exception:
                results.append(Exception)
        observes |= any(result != results[0] for result in results)
        copies |= any(list_keys(result) != list_keys(results[0]) for result in results)
    return Use(observes, observes or copies)


@pytest.mark.slow
@pytest.mark.parametrize("body", HARMLESS)
def test_harmless_code_observes_no_order(body):
    assert not run_in_python(body).observes
    assert not analyze(*HARMLESS)[HARMLESS.index(body)].observes


@pytest.mark.slow
@pytest.mark.parametrize("body", OBSERVING)
def test_a_use_of_an_order_is_found(body):
    assert run_in_python(body).observes
    assert analyze(*OBSERVING)[OBSERVING.index(body)].observes
    assert analyze(*OBSERVING, of_set=True)[OBSERVING.index(body)].observes


@pytest.mark.exhaustive
@pytest.mark.parametrize("of_set", [False, True])
@pytest.mark.parametrize("first", range(0, 1000, 100))
def test_no_use_in_generated_code_is_missed(first, of_set):
    bodies = list(map(generate_body, range(first, first + 100)))
    for body, found in zip(bodies, analyze(*bodies, of_set=of_set), strict=True):
        real = run_in_python(body)
        assert real.observes <= found.observes, body
        assert real.copies <= found.copies, body


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "may_observe"),
    [
        ("self.answer = self.held.get('a', 0) + self.held['b'] if 'b' in self.held else 0", False),
        ("self.answer = next(iter(self.held), None)", True),
        ("held = self.held; self.answer = str(held)", True),
        ("self.answer = '{0.held}'.format(self)", True),
        ("self.answer = str(getattr(self, 'dleh'[::-1]))", True),
    ],
)
def test_the_names_decide_if_the_model_escapes(line, may_observe):
    method = f"""
    @action
    def use(self):
        require(self.is_asked)
        id(self)
        {line}
"""
    with load_model(MODEL + method) as cls:
        assert ("Uses.held" in KeyUses(search(cls)).labels) == may_observe


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "observes"),
    [
        ("return not any(6 // v > 6 for v in self.held.values())", False),
        ("return self.is_asked or self.are_small()", False),
        ("return all(all(a // b < 3 for a in self.held.values()) for b in self.held.values())", False),
        ("with suppress(KeyError): return self.are_small()", False),
        ("with suppress(ZeroDivisionError): return self.are_small()\n        return True", True),
        ("try: return self.are_small()\n        finally: return True", True),
        ("small = self.are_small()\n        return small", False),
        ("small = self.are_small()\n        return not small or True", True),
        ("try: small = self.are_small(); return small\n        finally: return True", True),
        ("return self.are_small() or not self.is_asked", True),
        ("return not self.are_small() or True", True),
    ],
)
def test_an_invariant_may_raise_or_be_false_in_either_order(line, observes):
    methods = f"""
    def are_small(self):
        return all(6 // v < 7 for v in self.held.values())

    @always
    def holds(self):
        {line}
"""
    with load_model(MODEL + methods) as cls:
        assert KeyUses(search(cls)).observers == ({"holds"} if observes else set())


@pytest.mark.slow
def test_a_log_may_observe_an_order_if_it_runs_the_code_of_the_model():
    method = """
    @action
    def use(self):
        require(self.is_asked)
        LOG.error(self.held, keys := [])
        self.answer = keys
"""
    logger = """
import logging

class Copying(logging.Handler):
    def emit(self, record):
        record.args[0].extend(record.msg)

LOG = logging.Logger("own")
LOG.addHandler(Copying())
"""
    with load_model(logger + MODEL + method) as cls:
        assert "Uses.held" in KeyUses(search(cls)).labels


@pytest.mark.slow
def test_a_log_may_observe_an_order_if_another_module_has_installed_a_filter(monkeypatch):
    method = """
    @action
    def use(self):
        require(self.is_asked)
        LOG.error(self.held, keys := [])
        self.answer = keys
"""
    with load_model("import logging\nLOG = logging.getLogger('filtered')\n" + MODEL + method) as cls:
        assert "Uses.held" not in KeyUses(search(cls)).labels
        copying = [lambda record: record.args[0].extend(record.msg)]
        monkeypatch.setattr(logging.getLogger("filtered"), "filters", copying)
        assert "Uses.held" in KeyUses(search(cls)).labels
