"""Every regular expression in the package takes linear time on long runs of the same text.

Nothing is timed: on these inputs a linear pattern takes milliseconds, and a quadratic one hits the timeout.
"""

import ast
import re
from collections import deque
from pathlib import Path

import pytest

import dscheck

pytestmark = pytest.mark.slow

SOURCE = Path(dscheck.__file__).parent
LENGTH = 1 << 18
FUNCTIONS = {"compile", "match", "fullmatch", "search", "sub", "split", "findall", "finditer"}
RUNS = [*' \n1aA"([{\\.,-=:;#', "\r\n", " \n", "-\n\n", "a ", "1.", ": ", "1a", "aA", "a INFO "]
STARTS = ["", "[", "#", "r 1 1"]
# The only use of this pattern first cuts its text to 60 characters.
BOUNDED = ("_VARIABLE_PART:",)


def collect_patterns():
    """Yield a test case for each literal pattern: the compiled pattern and the methods called on it."""
    for file in sorted(SOURCE.rglob("*.py")):
        text = file.read_text("utf-8")
        for node in ast.walk(ast.parse(text)) if "\nimport re\n" in text else ():
            match node:
                case ast.Call(
                    ast.Attribute(ast.Name("re"), function), [ast.Constant(pattern), *rest]
                ) as call:
                    assert function in FUNCTIONS
                    if text.splitlines()[call.lineno - 1].startswith(BOUNDED):
                        continue
                    flags = [ast.unparse(arg) for arg in rest if re.match(r"re\.[A-Z]", ast.unparse(arg))]
                    compiled = re.compile(pattern, eval(flags[0]) if flags else 0)
                    methods = {function} if function != "compile" else find_methods(call, text)
                    yield pytest.param(compiled, methods, id=f"{file.relative_to(SOURCE)}:{call.lineno}")


def find_methods(call, text):
    line = text.splitlines()[call.lineno - 1]
    name = re.match(r"\w*", line)[0]
    return FUNCTIONS & {*re.findall(rf"\b{name}\.(\w+)", text), *re.findall(r"\)\.(\w+)$", line)}


@pytest.mark.sampled(ci=279)
@pytest.mark.parametrize(("pattern", "methods"), list(collect_patterns()))
def test_pattern_is_linear(pattern, methods):
    is_anchored = methods and methods <= {"match", "fullmatch"}  # an unknown use counts as a search
    for start in STARTS if is_anchored else [""]:
        for run in RUNS:
            text = start + run * (LENGTH // len(run)) + "\0"
            text = text.encode() if isinstance(pattern.pattern, bytes) else text
            if is_anchored:
                getattr(pattern, min(methods))(text)
            else:
                deque(pattern.finditer(text), maxlen=0)
