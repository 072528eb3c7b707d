"""A process does what its generator does in Python."""

import pytest

from model_checker.processes.oracle import compare
from model_checker.processes.programs import write_program

COMPILED = {"direct": "on", "compile": "check"}


@pytest.mark.slow
@pytest.mark.sampled(ci=20)
@pytest.mark.filterwarnings("ignore:.*finally. block:SyntaxWarning")  # from Python 3.14 on
@pytest.mark.parametrize("seed", range(160))
def test_a_generated_process_agrees_with_python(seed, tmp_path):
    compare(write_program(seed), tmp_path / "subject.py", **(COMPILED if seed % 3 == 0 else {}))


CASES = {
    "a local survives": "seen = self.x\nyield\nself.note(seen)",
    "an operand is read first": "self.out += self.x + int((yield) is None) - self.x\nself.out %= 5",
    "a local is unbound on one path": """
if self.x: found = 1
yield
try:
    self.note(found + ((yield) or 0))
except NameError:
    self.note(7)""",
    "a loop sees a new item": "self.note(0)\nfor item in self.items:\n    self.note(item)\n    yield",
    "a loop sees a new value": "self.note(0)\nfor _, v in self.table.items():\n    self.note(v)\n    yield",
    "a local is an alias of a variable": "own = self.items\nyield\nown[0] = 0\nyield\nself.note(len(own))",
    "two locals are one list": "a = b = [self.x]\nyield\na.append(1)\nyield\nself.note(len(b))",
    "finally runs after a return": """
self.note(0)
try:
    for i in itertools.count(1):
        if i > self.x: return
        yield
finally:
    yield
    self.note(3)""",
    "an exception waits for a finally": """
try:
    try:
        {}[self.x]
    finally:
        yield
except KeyError as error:
    yield
    self.note(error.args[0])""",
    "a failed guard is not caught": """
self.note(0)
try:
    yield
    require(self.x == 2)
except Exception:
    yield""",
    "a context manager gets the exception": """
with self.scope(self.x) as value, suppress(IndexError):
    yield
    self.note([0][value])
    raise KeyError
self.note(5)""",
    "a function keeps a constant": """
first = self.x
def add(value): return self.note(first + value)
yield
add(1)""",
    "a function sees the locals of its step": """
for i in range(2):
    def key(value): return value * i
    self.note(max((1, 2), key=key) + key(1))
    yield""",
    "an inner generator": """
def twice(value):
    self.note(value)
    yield
    return value + 1
self.note((yield from twice(self.x)))""",
    "a default is evaluated at once": """
calls = []
for i in range(2):
    calls.append(lambda i=i: self.note(i))
    yield
calls[0]()""",
    "zip sees a new item": """
with suppress(ValueError):
    for i, (a, b) in enumerate(zip(self.items, (3, 4), strict=True)):
        self.note(i + a + b)
        yield
    self.note(5)""",
    "a loop keeps the dict that a variable had": """
for name in self.table:
    self.table = {"b": self.note(ord(name)) % 2}
    yield""",
    "locals() has all": "hidden = self.x\nyield\nself.note(locals()['hidden'])",
    "private names": "__kept = self.x\nyield\nself.note(__kept)",
}


@pytest.mark.parametrize(
    "options", [{}, pytest.param(COMPILED, marks=pytest.mark.slow)], ids=["auto", "compiled"]
)
@pytest.mark.parametrize("case", CASES)
def test_a_construct_agrees_with_python(case, options, tmp_path):
    body = "".join(f"\n    {line}" for line in CASES[case].strip().splitlines())
    compare(f"@process\ndef run(self):{body}", tmp_path / "subject.py", paths=25, depth=5, **options)


def test_a_helper_may_recur_and_have_any_signature(tmp_path):
    methods = """
        def descend(self, depth, *rest, step=1, **named):
            if depth:
                yield
                return (yield from self.delegate(depth - step)) + len(rest) + len(named)
            return self.x

        def delegate(self, depth):
            return self.descend(depth, 1, 2, extra=0)

        @process
        def run(self):
            self.note((yield from self.descend(2)))
    """
    compare(methods, tmp_path / "subject.py", paths=25, depth=5, **COMPILED)


def test_the_oracle_notices_a_wrong_translation(tmp_path, monkeypatch):
    monkeypatch.setattr("dscheck.checker.notation.processes.blocks.BlockWriter._keep", lambda _, value: value)
    with pytest.raises(AssertionError, match="run after"):
        compare("@process\ndef run(self):\n    self.out = self.x + len([(yield)])", tmp_path / "subject.py")


@pytest.mark.slow
def test_compiled_code_sees_a_generator_as_one(tmp_path):
    methods = """
        def count(self):
            yield 1

        @process
        def run(self):
            self.note(int(isinstance(self.count(), Iterator)))
            yield
    """
    compare(methods, tmp_path / "subject.py", paths=5, depth=3, **COMPILED)
