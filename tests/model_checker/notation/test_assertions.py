"""Properties that `assert` their conditions."""

import subprocess
import sys

import pytest

from dscheck import ModelError, Stepper, Verdict, explore
from dscheck.checker.catalogue import model_class
from support.command import dscheck

MODEL = """\
from dscheck import *


class Shop(Node):
    sold: int = var(0)
{of_node}

class Stock(Model):
    limit: int = param(2)
    shops: int = param(2)

    def setup(self):
        self.make(Shop, self.shops, "s")

    @action
    def sell(self, s: Shop):
        require(s.sold < self.limit)
        s.sold += 1

    def check_shop(self, s):
        assert s.sold <= 2, "oversold"

    @{kind}
    def safe(self, s: Shop):
        {body}

    def is_fine(self, s):
        return s.sold < 1
"""
FIRST_LINE = 25
"""That of the property's body."""
ASSERT = 'assert s.sold <= 2, "oversold"'
ACCEPTED = {
    "alone": [ASSERT],
    "two": ["assert s.sold >= 0", ASSERT],
    "loop": ["for s in self.all(Shop):", f"    {ASSERT}"],
    "filter": ["for s in self.all(Shop):", "    if s.sold:", f"        {ASSERT}"],
    "branches": ["if s.sold:", f"    {ASSERT}", "else:", "    assert s.sold == 0"],
    "early exit": ["if not s.sold:", "    return True", ASSERT],
    "implication": ["if s.sold:", f"    {ASSERT}"],
    "while": ["while s.sold:", f"    {ASSERT}", "    break"],
    "match": ["match s.sold:", "    case 0:", "        pass", "    case _:", f"        {ASSERT}"],
    "container": ["seen = set()", "seen.add(s)", ASSERT],
    "found": ["def find():", "    if s.sold >= 0:", "        return s, s.sold", "assert find()", ASSERT],
    "only a helper": ["self.check_shop(s)"],
    "returned helper": ["return self.check_shop(s)"],
    "helper in a loop": ["for t in self.all(Shop):", "    self.check_shop(t)"],
    "result": [ASSERT, "return s.sold >= 0"],
    "helper": ["self.check_shop(s)", "return True"],
}


@pytest.fixture
def write(tmp_path):
    def write_model(*body, kind="always", of_node="", stem="stock"):
        path = tmp_path / f"{stem}.py"
        path.write_text(MODEL.format(kind=kind, body="\n        ".join(body), of_node=of_node))
        return str(path)

    return write_model


@pytest.mark.slow
@pytest.mark.parametrize("form", ACCEPTED)
def test_a_failed_assert_is_the_violation(write, form):
    model = model_class(write(*ACCEPTED[form]))
    assert explore(model()).verdict is Verdict.HOLDS
    result = explore(model(limit=3))
    assert (result.verdict, result.finding.name, len(result.trace.steps)) == (Verdict.VIOLATED, "safe", 3)
    heading, condition = result.finding.reasons
    assert heading.condition.endswith(" fails: oversold")
    assert (condition.condition, dict(condition.values)["s.sold"]) == ("s.sold <= 2", "3")


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["always", "every_step"])
@pytest.mark.parametrize(
    "options",
    [
        [],
        ["--direct=on", "--compile=check"],
        ["--direct=on", "--compile=off"],
        ["--walks", "20"],
        ["--engine", "symbolic"],
    ],
    ids=" ".join,
)
def test_all_searches_agree(write, kind, options):
    file = write(ASSERT, kind=kind)
    assert dscheck("explore", file, *options).exit_code in ((0, 3) if "--walks" in options else (0,))
    run = dscheck("explore", file, "--limit", "3", *options)
    assert run.exit_code == 1
    assert f"the assert at stock.py:{FIRST_LINE} fails: oversold" in run.output


@pytest.mark.slow
def test_passing_asserts_are_compiled(write):
    def count_python_calls(keyword):
        model = model_class(
            write(f"{keyword} sum(t.sold for t in self.all(Shop)) <= 36", stem=f"{keyword}ing")
        )
        return explore(model(limit=12, shops=3), direct="on", symmetry="off", workers=1).python_calls

    assert count_python_calls("assert") == count_python_calls("return")


@pytest.mark.slow
@pytest.mark.parametrize("form", ["implication", "only a helper", "returned helper", "helper in a loop"])
def test_compiled_runs_agree_on_helpers(write, form):
    command = ["explore", write(*ACCEPTED[form]), "--direct=on", "--compile=check"]
    assert [dscheck(*command, "--limit", limit).exit_code for limit in "23"] == [0, 1]


@pytest.mark.parametrize(
    "body",
    [["if s.sold > 2:", "    raise AssertionError"], ["try:", f"    {ASSERT}", "finally:", "    pass"]],
    ids=["raise", "finally"],
)
def test_other_statements_may_end_a_path(write, body):
    model = model_class(write(*body))
    assert [explore(model(limit=n)).verdict for n in (2, 3)] == [Verdict.HOLDS, Verdict.VIOLATED]


def test_a_node_may_assert(write):
    method = "    @always\n    def fits(self):\n        assert self.sold <= 2\n"
    model = model_class(write("return s.sold >= 0", of_node=method))
    assert explore(model()).verdict is Verdict.HOLDS
    assert explore(model(limit=3)).finding.name == "fits"


@pytest.mark.parametrize(
    ("body", "line", "fix"),
    [
        (["s.sold <= 2"], -2, "a path without `return`"),
        (["self.is_fine(s)"], -2, "a path without `return`"),
        (["self.is_fine(s)", ASSERT], 0, "result of self.is_fine.* is ignored; write `assert`"),
        (["for t in s.peers:", f"    {ASSERT}", "    self.is_fine(t)"], 2, "is ignored"),
        (["def check():", "    self.is_fine(s)", f"    {ASSERT}", "check()"], 1, "is ignored"),
        (["def check():", f"    {ASSERT}", "    yield", "check()"], 3, "is ignored"),
        (["{s}.issubset(s.peers)", ASSERT], 0, "may return a condition"),
        (["[self.is_fine(t) for t in s.peers]", ASSERT], 0, "this condition is ignored"),
        (["if s.sold > 1:", "    return", ASSERT], 1, "write `return True` or `return False`"),
        (["fine = (t.sold < 1 for t in s.peers)", "assert fine"], 1, "always true"),
        (["def need(c):", "    assert c", "need(t.sold < 1 for t in s.peers)"], 2, "always true"),
        ([ASSERT, "s.sold < 1"], 1, "this condition is ignored"),
        (["all(t.sold < 1 for t in s.peers)", ASSERT], 0, "this condition is ignored"),
        ([ASSERT, "is_empty = s.sold < 1"], 1, "a path ends here without `assert` or `return`"),
        ([ASSERT, "if s.sold:", "    return False"], 1, "end with `return True`"),
        ([ASSERT, "return s.sold or None"], 1, "a path returns None"),
        (["assert (t.sold < 1 for t in s.peers)"], 0, "always true"),
        (["try:", "    assert s.sold < 1", "except AssertionError:", "    pass"], 0, "hides a failed"),
        (["try:", "    assert s.sold < 1", "except Exception:", "    pass", ASSERT], 0, "hides a failed"),
        (["assert [t.sold < 1 for t in s.peers]"], 0, "does not test the elements"),
        (["def check():", "    return s.sold < 1, 'sold'", "assert check()"], 2, "check is always true"),
        (["def check():", "    return (n < 1 for n in [s.sold])", "assert check()"], 2, "check is always"),
        ([ASSERT, "if s.sold:", "    AssertionError('sold')", ASSERT], 2, "write `raise` before it"),
    ],
)
def test_a_path_without_a_check_is_refused(write, body, line, fix):
    with pytest.raises(ModelError, match=rf"stock.py, line {FIRST_LINE + line}: Stock.safe.*{fix}"):
        explore(model_class(write(*body))())


@pytest.mark.parametrize(
    "kind", ["sometimes", "bound", "ends", "eventually", "recoverable", "leads_to", "counted"]
)
@pytest.mark.parametrize("condition", ["s.sold == 0", "s.sold == 2"])
def test_a_condition_that_may_be_false_must_be_returned(write, kind, condition):
    with pytest.raises(ModelError, match=f"line {FIRST_LINE}: .*@{kind} .* write `return` for `assert`"):
        explore(model_class(write(f"assert {condition}", kind=kind))())


@pytest.mark.parametrize("kind", ["sometimes", "bound", "ends", "eventually"])
def test_a_failed_assert_beside_such_a_condition_is_not_hidden(write, kind):
    model = model_class(write("assert s.sold != 0", "return True", kind=kind))
    assert explore(model()).verdict is Verdict.INVALID


def test_an_assert_of_a_library_is_an_error(write):
    model = model_class(write("import unittest", "unittest.TestCase().assertEqual(s.sold, 0)", "return True"))
    assert explore(model()).verdict is Verdict.INVALID


@pytest.mark.slow
@pytest.mark.parametrize("form", ["alone", "early exit", "helper", "only a helper", "returned helper"])
def test_stripped_asserts_are_refused(write, form):
    command = [sys.executable, "-O", "-m", "dscheck", "explore", write(*ACCEPTED[form]), "--limit", "3"]
    run = subprocess.run(command, capture_output=True, text=True, check=False)
    assert run.returncode == 4
    assert "run without -O" in run.stderr


@pytest.mark.slow
def test_a_computed_result_needs_no_asserts(write):
    file = write("assert s.sold >= 0", "return s.sold <= 2")
    command = [sys.executable, "-O", "-m", "dscheck", "explore", file, "--limit", "3"]
    assert subprocess.run(command, capture_output=True, check=False).returncode == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    "form", ["alone", "loop", "early exit", "implication", "only a helper", "returned helper"]
)
@pytest.mark.parametrize("options", [[], ["--no-infer"]], ids=" ".join)
def test_a_proof_agrees(write, form, options):
    pytest.importorskip("z3")
    file = write(*ACCEPTED[form])
    assert dscheck("prove", file, "--limit", "2", *options).exit_code == 0
    assert dscheck("prove", file, "--limit", "3", *options).exit_code == 1


@pytest.mark.slow
def test_a_log_and_a_replay_agree(write, tmp_path):
    file, itf, saved = write(ASSERT), tmp_path / "run.itf.json", tmp_path / "result.json"
    assert dscheck("explore", file, "--limit", "3", "--itf", itf, "--json", saved).exit_code == 1
    for run in (dscheck("follow", file, itf, "--limit", "3"), dscheck("replay", saved, "--model", file)):
        assert run.exit_code == 1, run.output
        assert "fails: oversold" in run.output


@pytest.mark.slow
def test_a_stepper_agrees(write):
    run = Stepper(model_class(write(ASSERT))(limit=3))
    for _ in range(3):
        assert run.properties["safe"].holds
        run.take("sell(s1)")
    assert run.violations[0].reasons[0].condition.endswith("fails: oversold")
