"""Compares machine code with tracked runs, in states that a search with CPython has found."""

from __future__ import annotations

import re
import warnings
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass, field
from random import Random

from dscheck._engine import NativeCore, NotCompiled, Search
from dscheck.checker.notation.precision import NeedsPrecision, Precision, with_precision
from dscheck.checker.rules.native.cells import Cells
from dscheck.checker.rules.native.states import NativeStates
from dscheck.checker.rules.native.words import Words
from dscheck.checker.rules.system import System
from model_checker.compiler.edge_models import build_model, list_operands
from model_checker.plain_python.comparison import load_model

UNSUPPORTED = re.compile(
    r"^ +(recent: deque|counts: Counter|defaults:|ordered:|self.idle =).*\n", re.MULTILINE
)
"""The lines of the edge models that would rule out all machine code."""
UNSUPPORTED_OPERANDS = {
    "Word.A, Word.EMPTY, Level.NONE, Level.LOW": "-1, False, 'b', (True, 2)",
    "1.0, Fraction(1), Box()": "{True}, {1: [2]}, Box()",
    "2**30, 2**31 - 1, 2**31, 2**64": "2**29, 2**30 - 1, 2**15, -2**30",
    "-2**31, -2**31 + 1": "-2**29, -2**30 + 1",
    "-2**31, -1, 1, 31, 46341, 2**31 - 1": "-2**30, -1, 1, 31, 32768, 2**30 - 1",
}
"""Likewise for their operands, each with a replacement."""


@dataclass
class Comparison:
    differences: list[str] = field(default_factory=list)
    runs: Counter[str] = field(default_factory=Counter)
    """By method, the evaluations without a miss."""
    misses: Counter[str] = field(default_factory=Counter)
    """By reason."""


def compare_cases(cases: list[str], *, in_variables: bool) -> Comparison:
    if in_variables:  # a state with a range is not compiled
        cases = [case for case in cases if "r" not in list_operands(case)]
    source = build_model(cases, in_variables=in_variables).source
    for old, new in UNSUPPORTED_OPERANDS.items():
        source = source.replace(old, new)
    return compare(re.sub(r"deepcopy\(describe\(result.*", "result", source))


def compare(source: str, *, depth: int = 0, states: int = 12) -> Comparison:
    """Compare all methods in a sample of the states up to a depth."""
    comparison = Comparison()
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", SyntaxWarning)  # as for `(1, 2)[None]`, which is meant to raise
        with load_model(UNSUPPORTED.sub("", source)) as cls:
            model = with_precision(cls(), Precision(has_real_objects=True))  # proxies may differ from CPython
            names = [one.name for kind in ("always", "sometimes") for one in model.declared(kind)]
            system = System(model, properties=names, direct="off")
            if depth:
                search = Search(system.rules, system, system.initial)
                count = sum(search.breadth_first(depth=depth, states=2_000).stored)
                system.initial = list(map(search.state, Random(0).sample(range(count), min(count, states))))
            system.initial = [state for state in system.initial if can_convert(system, state)]
            native = NativeStates(system, 1, deadlock=False)
            for index in range(native.core.describe()["stored"]):
                state = native.state(index)
                for group in native.group_instances():
                    with suppress(NeedsPrecision):  # a tracked run cannot tell
                        comparison.differences += filter(None, [native.find_difference(index, state, group)])
                count_runs(native, index, comparison)
    return comparison


def can_convert(system: System, state: list[int]) -> bool:
    try:
        Cells(system, Words(NativeCore(1))).read(state)
    except NotCompiled:
        return False
    return True


def count_runs(native: NativeStates, index: int, comparison: Comparison) -> None:
    for number, instance in enumerate(native.program.instances):
        if miss := native.core.evaluate(index, number)[1]:
            comparison.misses[native.program.describe_miss(*miss[2:])[2]] += 1
        else:
            comparison.runs[instance.method.name] += 1
