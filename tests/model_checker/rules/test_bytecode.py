"""Verdicts and counts of states are the same if dscheck does not know the interpreter's bytecode."""

from __future__ import annotations

import dis
import importlib
import opcode
import re
import sys
from contextlib import contextmanager, nullcontext
from pathlib import Path

import pytest

from dscheck import DscheckError, HiddenState, ModelError, Verdict, explore, follow, mutate
from dscheck.checker.catalogue import load_class
from dscheck.checker.notation.bytecode import is_result_iterated, outline_code
from dscheck.checker.rules.audits.reachable import Reachable
from dscheck.common import interpreter
from dscheck.common.jobs import temporary_imports
from model_checker.plain_python.comparison import Comparison, load_model
from support.doubts import decide_without_coverage

READERS = ("checker.notation", "trace_validation.semantics")
RECOGNISED = sorted(
    {
        name
        for package in READERS
        for name in re.findall(
            r'"([A-Z_]+)"',
            Path(importlib.import_module(f"dscheck.{package}.bytecode").__file__).read_text("utf-8"),
        )
        if opcode.opmap.get(name, 256) < 256  # not a pseudo-instruction
    }
)

TEMPLATE = """
import json, operator
from dscheck.checker.notation import *

CALLS = 0
QUORUMS = {{frozenset({{0, 1}})}}

class Note(Message):
    n: int

class Peer(Node): ...

def make_counter():
    count = 0
    def bump():
        nonlocal count
        count += 1
        return count
    return bump

bump = make_counter()

class Box(Model):
    taken: set[int] = var(set())
    log: list[int] = var([])
    rows: list[list[int]] = var([[0], [0]])

    def setup(self):
        [self.peer] = self.make(Peer, 1, "p")

    def is_free(self, n):
        return n not in self.taken

    @action
    def take(self, n: range(3), is_logged: bool):
        require(self.is_free(n))
        require(is_logged or n > 0)
        self.taken.add(n)
        if is_logged:
            self.log.append(n)
            self.peer.send(self.peer, Note(n=n))

    @receive
    def ignore(self, p: Peer, m: Note):
        require(False)

    @always
    def probe(self):
        {body}
"""

HOLDING = {
    "generator": "return sum(1 for n in self.taken if n == 2) == (2 in self.taken)",
    "loop": "for n in self.taken:\n    if n == 2: return True\nreturn 2 not in self.taken",
    "wrapped loop": "return [i for i, n in enumerate(self.taken) if n >= 0] == list(range(len(self.taken)))",
    "|=": "a = b = set(); a |= self.taken; return b == self.taken",
    "|": "a = set(); b = a | self.taken; return not a",
    "+=": "a = b = []; a += self.log; return b == self.log",
    "+": "a = []; b = a + self.log; sum([self.log], a); return not a",
    "|= on messages": "a = b = set(); a |= self.in_flight(Note); return len(b) == len(self.log)",
    "operator.ior": "a = set(); operator.ior(a, self.taken); return a == self.taken",
    "operator.iadd": "a = []; operator.iadd(a, self.log); return a == self.log",
    "in": "return (self.taken in QUORUMS) == (self.taken == {0, 1})",
    "type": "return type(self.log) is list and len(self.log) < 5",
    "bare except": "try: return bool(json.dumps(self.log))\nexcept: return False",
    "named except": "try: return bool(json.dumps(self.log))\nexcept TypeError: return False",
    "unbound method": "try: return list.count(self.log, 0) <= 1\nexcept: return False",
    "default=": "return json.loads(json.dumps(self.log, default=str)) == self.log",
    "__dict__": "return not hasattr(self.log, '__dict__')",
    "is": "return self.rows[0] is not self.rows[1]",
}
"""Properties that hold in Python, each of which depends on one thing that is read from bytecode."""
STATES = 28


def write_model(body: str) -> str:
    return TEMPLATE.format(body=body.replace("\n", "\n        "))


@contextmanager
def withholding(renamed: str | None = None):
    """Rename one opcode, or else make the version an untested one. Decoding any instruction then fails."""
    with pytest.MonkeyPatch.context() as patch:
        if renamed is None:
            patch.setattr(interpreter, "TESTED_VERSIONS", ())
        else:
            opmap = {f"NEW_{name}" if name == renamed else name: code for name, code in opcode.opmap.items()}
            for module in (interpreter, dis):
                patch.setattr(module, "opmap", opmap)
        patch.delattr(dis, "get_instructions")
        interpreter.is_bytecode_known.cache_clear()
        try:
            yield
        finally:
            interpreter.is_bytecode_known.cache_clear()


@pytest.fixture(params=["known", "unknown"])
def either_bytecode(request):
    if request.param == "known":
        yield
        return
    with withholding():
        yield


def search(body: str, **options):
    with load_model(write_model(body)) as cls:
        result = explore(cls(), workers=1, **options)
    return decide_without_coverage(result), result.states


def test_the_tested_versions_are_known():
    assert interpreter.is_bytecode_known() == (sys.version_info[:2] in interpreter.TESTED_VERSIONS)


def test_any_renamed_opcode_makes_the_bytecode_unknown():
    assert {"GET_ITER", "IS_OP", "STORE_ATTR"} <= set(RECOGNISED)
    for name in RECOGNISED:
        with withholding(name):
            assert not interpreter.is_bytecode_known()


@pytest.mark.sampled(28, ci=5)
@pytest.mark.parametrize("use", HOLDING)
def test_a_search_has_the_same_result(use, either_bytecode):
    assert search(HOLDING[use]) == (Verdict.HOLDS, STATES)


@pytest.mark.sampled(4)
@pytest.mark.parametrize("use", ["generator", "is"])
def test_direct_runs_have_the_same_result(use, either_bytecode):
    assert search(HOLDING[use], direct="on") == (Verdict.HOLDS, STATES)


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", RECOGNISED)
def test_a_renamed_opcode_changes_no_result(name):
    with withholding(name):
        results = {use: search(body) for use, body in HOLDING.items()}
    assert results == dict.fromkeys(HOLDING, (Verdict.HOLDS, STATES))


@pytest.mark.exhaustive
@pytest.mark.parametrize("seed", range(12))
def test_generated_models_agree_with_python_on_unknown_bytecode(seed):
    comparison = Comparison.of_seed(seed)
    with withholding():
        assert [found for mode in ("default", "direct", "follow") for found in comparison.compare(mode)] == []


@pytest.mark.slow
def test_is_on_a_shared_container_is_noticed(either_bytecode):
    source = Path(__file__).parents[1].joinpath("plain_python/cases/is_on_a_variable.py").read_text("utf-8")
    with load_model(source) as cls:
        assert explore(cls(), workers=1).verdict is Verdict.VIOLATED


@pytest.mark.slow
def test_a_harmless_global_is_allowed(either_bytecode):
    assert search("global CALLS; CALLS += 1; return len(self.log) < 5") == (Verdict.HOLDS, STATES)


@pytest.mark.sampled(8)
@pytest.mark.parametrize(
    "body",
    [
        "global CALLS; CALLS += 1; return CALLS > 1 or len(self.log) < 5",
        "return bump() > 1 or len(self.log) < 5",
        "import time; return time.time() > 0",
    ],
    ids=["global", "nonlocal", "import"],
)
def test_hidden_state_is_refused(body, either_bytecode):
    with pytest.raises(HiddenState):
        search(body)


@pytest.mark.slow
def test_assigned_variables_outside_the_state_are_watched(either_bytecode):
    with load_model(write_model("global CALLS; CALLS = bump(); return True")) as cls:
        assert {"CALLS", "count"} <= {mutable.name for mutable in Reachable(cls()).mutables}


def test_a_node_is_copied_without_a_frame_of_the_module_copy():
    assert search("return self.peer.__copy__() is not self.peer and len(self.log) < 5")[0] is Verdict.HOLDS


def test_mutation_notices_an_edited_integer(either_bytecode):
    one, same, two = (outline_code(compile(f"lambda x: x * 7 + {n}", "", "eval")) for n in (1, 1, 2))
    assert one == same != two


@pytest.mark.sampled(2)
def test_a_set_is_no_key(either_bytecode):
    with load_model(write_model("return bool({self.taken: 1})")) as cls:
        assert "unhashable" in str(explore(cls()))


def define_without_source(source: str) -> dict:
    namespace = {"__name__": __name__}
    exec(compile(source, "<no source>", "exec", dont_inherit=True), namespace)
    return namespace


@pytest.mark.slow
def test_a_model_without_source_gets_real_objects_or_is_refused():
    with withholding():
        result = explore(define_without_source(write_model(HOLDING["|="]))["Box"]())
        assert (decide_without_coverage(result), result.states) == (Verdict.HOLDS, STATES)
        with pytest.raises(ModelError, match=r"does not know the bytecode.*write set\(...\)"):
            explore(define_without_source(write_model(HOLDING["|= on messages"]))["Box"]())


def test_a_model_with_source_keeps_its_proxies():
    with withholding(), load_model(write_model(HOLDING["|="])) as cls:
        assert not cls().layout.shuns_proxies("taken")


@pytest.mark.slow
def test_a_generator_expression_is_filtered():
    source = write_model("return sum(1 for n in self.taken if n == 2) <= 1")
    with load_model(source) as filtered:
        calls = explore(filtered(), direct="off").python_calls
    with withholding(), load_model(source) as unfiltered:
        assert calls < explore(unfiltered(), direct="off").python_calls


@pytest.mark.slow
@pytest.mark.parametrize("is_saved_unknown", [False, True])
def test_a_checkpoint_is_resumed_with_other_bytecode(tmp_path, is_saved_unknown):
    def run(is_unknown, **options):
        with withholding() if is_unknown else nullcontext():
            return search(HOLDING["generator"], checkpoint=tmp_path, direct="off", **options)

    assert run(is_saved_unknown, states=10)[0] is Verdict.UNDECIDED
    assert run(not is_saved_unknown) == (Verdict.HOLDS, STATES)


CHOOSER = """
from dscheck.checker.notation import *

class Dice(Model):
    last: int = var(0)

    @action
    def roll(self):
        n = choose(range(3))
        self.last = choose(
            range(n + 1)
        )
        if (extra := choose((0, 1))) or abs(choose((0, 1))):
            self.last += 1
"""


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("choices", "verdict"),
    [
        ({"n": 2, "last": 2, "extra": 1}, Verdict.HOLDS),
        ({"n": 1, "last": 2}, Verdict.VIOLATED),
        ({"other": 0}, Verdict.VIOLATED),
    ],
)
def test_a_log_names_choices(choices, verdict, either_bytecode):
    with load_model(CHOOSER) as cls:
        assert follow(cls(), [{"action": "roll", "choices": choices}]).verdict is verdict


def test_a_named_choice_without_source_is_refused():
    with withholding(), pytest.raises(DscheckError, match="as a list"):
        follow(define_without_source(CHOOSER)["Dice"](), [{"action": "roll", "choices": {"n": 1}}])


MUTATED = """
from dscheck.checker.notation import *

class Tally(Model):
    seen: set[int] = var(set())
    count: int = var(0)

    @action
    def add(self, n: range(2)):
        require(self.count < 2)
        both = {n}
        both |= self.seen
        self.seen = both
        self.count += 1

    @sometimes
    def has_one(self):
        return len(self.seen) >= 0
"""


@pytest.mark.slow
def test_a_mutant_whose_operator_is_unknown_is_not_killed(tmp_path):
    file = tmp_path / "tally.py"
    file.write_text(MUTATED, "utf-8")
    with temporary_imports(tmp_path):
        cls = load_class(file, "")
        known = {mutant.mutation.key: mutant.status for mutant in mutate(cls(), workers=1).mutants}
        with withholding():
            report = mutate(cls(), workers=1)
    assert "survived" in known.values()
    for mutant in report.mutants:
        assert mutant.status in (known[mutant.mutation.key], "undecided"), mutant.explanation
    assert report.verdict is not Verdict.HOLDS


def test_a_result_is_iterated_only_if_it_goes_straight_to_a_loop():
    answers = []

    def items():
        answers.append(is_result_iterated(sys._getframe(1)))
        return []

    for _ in items():
        pass
    _ = [x + 1 for x in items()], {x: -x for x in items()}, sum(x for x in items())
    assert answers == [interpreter.is_bytecode_known()] * 4
    answers.clear()
    for _ in [items()]:
        pass
    _ = list(items()), [len(x) for x in [items()]], sum(x for x in sorted(items()))
    assert answers == [False] * 4
