"""A model gets the same verdict by whatever route it reaches a function."""

import sys
from typing import NamedTuple

import pytest

from dscheck import Model, Verdict, action, always, explore, var
from dscheck.checker import catalogue
from dscheck.checker.notation.code_index import model_code
from dscheck.checker.notation.code_index.proxy_uses import ProxyUses
from dscheck.checker.notation.run import current_run
from dscheck.checker.notation.type_calls import TypeSubstitutes
from dscheck.checker.rules.purity import Purity
from dscheck.common.errors import HiddenState
from dscheck.common.profile_hooks import observe_calls
from dscheck.common.user_frames import is_user_code, nested_codes
from model_checker.rules.routes import ROUTES, Route, write_project
from model_checker.search.test_checkpoint import mark_as_earlier_release
from support.command import dscheck

RARELY = """\
require(self.ticks < 14)
self.ticks += 1
if self.ticks == 11:
    self.failed = F(self.items)"""
"""The sample of the audit of proxies lacks this call."""


class Behaviour(NamedTuple):
    source: str
    exit_code: int
    output: str
    body: str = RARELY


BEHAVIOURS = {
    "harmless": Behaviour("def f(x): return len(x) > 2", 0, "holds in all its 15 states"),
    "type": Behaviour("def f(x): return type(x) is list", 1, "after 11 steps"),
    "serialiser": Behaviour(
        "import json\ndef f(x): return json.dumps(x, default=str) == '[1, 2]'", 1, "after 11 steps"
    ),
    "clock": Behaviour("import time\ndef f(x): return time.time() < 0", 4, "reads the clock"),
    "random": Behaviour("import os\ndef f(x): return os.urandom(1) == b''", 4, "draws a random number"),
    "global": Behaviour(
        "SEEN = set()\ndef f(x): return SEEN.add(1) if x else not SEEN",
        4,
        "SEEN",
        "if self.ticks: self.failed = F(0)\nelse: F(1); self.ticks = 1",
    ),
    "set order": Behaviour("def f(x): return next(iter({1, 2})) == 2", 1, "after 11 steps"),
    "sentinel": Behaviour(
        "GONE = object()\ndef f(x): return GONE",
        0,
        "holds in all its 2 states",
        "self.failed = self.kept is not None and self.kept is not F(0)\nself.kept = F(0)",
    ),
    "shared list": Behaviour(
        "EMPTY = []\ndef f(x): return EMPTY",
        1,
        "after 2 steps",
        "if self.kept is None: self.kept = F(0)\nelse: self.kept.append(1); self.failed = bool(F(0))",
    ),
    "yield": Behaviour("def f(x): yield 'read'", 1, "violates", "yield from F(0)\nself.failed = True"),
    "slip": Behaviour("def f(x):\n    x == 1\n    return False", 3, "has no effect"),
}


@pytest.fixture(autouse=True)
def _forget_depot():
    yield
    for name in ("depot", "depot.wire", "depot.late"):
        sys.modules.pop(name, None)


def check(folder, route, behaviour):
    file = write_project(folder, route, behaviour.source, behaviour.body)
    result = dscheck("explore", str(file), "--strict", "--workers", "1")
    assert behaviour.output in " ".join(result.output.split())
    assert result.exit_code == behaviour.exit_code


def load(folder, route, behaviour="harmless"):
    source, _, _, body = BEHAVIOURS[behaviour]
    return catalogue.model_class(str(write_project(folder, route, source, body)))


@pytest.mark.sampled(101, ci=17)
@pytest.mark.parametrize("behaviour", BEHAVIOURS)
@pytest.mark.parametrize("route", ROUTES)
def test_each_behaviour_is_found_by_each_route(route, behaviour, tmp_path):
    check(tmp_path, ROUTES[route], BEHAVIOURS[behaviour])


@pytest.mark.parametrize("folder", ["python-packages", "site-packages"])
def test_the_name_of_the_folder_does_not_matter(folder, tmp_path):
    check(tmp_path / folder, ROUTES["from"], BEHAVIOURS["global"])


def assert_all_calls_are_indexed(model):
    """Profile a search. A process or a conjunct runs translated code, so lines are compared."""
    calls = set()

    def record(frame, event, _):
        if event == "call" and (run := current_run()) and run.layout and not run.is_setup:
            code = frame.f_code
            if is_user_code(code.co_filename) and not code.co_filename.startswith("<"):
                calls.add((run.layout, code.co_filename, code.co_firstlineno))

    with observe_calls(record):
        explore(model, states=200, workers=1, direct="off")
    indexed = {
        (layout, code.co_filename, line)
        for layout in {layout for layout, _, _ in calls}
        for function in layout.code.list_functions(layout.code.reached)
        for code in nested_codes(function.__code__)
        for line in range(code.co_firstlineno, 1 + max(line or 0 for _, _, line in code.co_lines()))
    }
    assert calls
    assert not calls - indexed


@pytest.mark.slow
@pytest.mark.sampled(16, ci=8)
@pytest.mark.parametrize("route", ROUTES)
def test_the_index_has_what_a_profiler_sees_of_a_route(route, tmp_path):
    assert_all_calls_are_indexed(load(tmp_path, ROUTES[route])())


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", catalogue.names())
def test_the_index_has_what_a_profiler_sees_of_the_catalogue(name):
    assert_all_calls_are_indexed(catalogue.model_class(name)())


@pytest.mark.parametrize(
    ("route", "assumed"),
    [
        ("getattr", []),
        ("import_module", []),
        ("eval", ["the code that Depot.step passes to eval"]),
        ("computed import", ["the modules that Depot.step imports by computed names"]),
    ],
)
@pytest.mark.sampled(3)
def test_a_gap_is_an_assumption(route, assumed, tmp_path):
    assumptions = explore(load(tmp_path, ROUTES[route])()).account.assumptions
    assert list(assumptions) == [f"no hidden state in {text} (not examined)" for text in assumed]


def test_an_installed_package_is_an_assumption(tmp_path):
    model = load(tmp_path, Route("not len", "import click", before="click.unstyle('')"))()
    assert explore(model).account.assumptions == ("no hidden state in the package click (not examined)",)


def test_too_many_objects_are_an_assumption_and_hide_no_code(tmp_path, monkeypatch):
    monkeypatch.setattr(model_code, "MAX_PARTS", 10)
    route = Route("f", "from depot.wire import f; ROWS = [[n] for n in range(20)]", before="len(ROWS)")
    result = explore(load(tmp_path, route, "type")())
    assert result.verdict is Verdict.VIOLATED
    assert "the objects beyond the first" in result.account.assumptions[0]


def test_a_module_that_no_step_imports_is_not_loaded(tmp_path):
    model = load(tmp_path, Route("not len", "", before="if self.ticks > 99: import depot.wire"))()
    assert explore(model).verdict is Verdict.HOLDS
    assert "depot.wire" not in sys.modules


@pytest.mark.slow
def test_a_direct_run_may_be_the_first_to_import_a_module(tmp_path):
    route = Route("wire.f", "", before="if self.ticks == 10: from depot import wire")
    with pytest.raises(HiddenState, match="reads the clock"):
        explore(load(tmp_path, route, "clock")(), direct="on", audit="none")


def test_a_step_gets_the_error_of_its_import(tmp_path):
    check(tmp_path, ROUTES["late import"], Behaviour("1 / 0", 4, "ZeroDivisionError"))


def test_a_helper_that_was_replaced_since_the_last_search_is_indexed():
    helpers = {"test": lambda items: False}

    class Patched(Model):
        items: list[int] = var([1])

        @action
        def wait(self): ...

        @always
        def is_no_list(self):
            return not helpers["test"](self.items)

    assert not Patched().layout.type_substitutes.found
    helpers["test"] = lambda items: type(items) is list
    assert Patched().layout.type_substitutes.found


@pytest.mark.parametrize(("statement", "is_pure"), [("pass", True), ("x.append(1)", False)])
def test_a_function_of_a_module_is_not_taken_for_a_method_of_a_dict(statement, is_pure, tmp_path):
    route = Route("len", member="def test(self): return depot.wire.get([])")
    file = write_project(tmp_path, route, "", RARELY)
    (tmp_path / "depot" / "wire.py").write_text(f"def get(x): {statement}")
    cls = catalogue.model_class(str(file))
    assert Purity(cls()).is_pure(cls.test) == is_pure


@pytest.mark.slow
def test_a_checkpoint_with_a_wrong_result_of_an_earlier_release_starts_again(tmp_path, monkeypatch, caplog):
    cls, folder = load(tmp_path, ROUTES["package"], "type"), tmp_path / "saved"
    with monkeypatch.context() as patch:
        patch.setattr(ProxyUses, "find_type_substitutes", lambda _: TypeSubstitutes())
        assert explore(cls(), checkpoint=folder, audit="none").verdict is Verdict.HOLDS
    mark_as_earlier_release(folder)
    assert explore(cls(), checkpoint=folder).verdict is Verdict.VIOLATED
    assert "starts again" in caplog.text
