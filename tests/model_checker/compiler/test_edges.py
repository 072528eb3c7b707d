"""Compiled runs agree with CPython at the edges of each operation."""

from __future__ import annotations

import pytest

from model_checker.compiler.comparison import compare
from model_checker.compiler.edge_models import build_model, build_rule_model, list_cases
from model_checker.compiler.edges import CASES, RULES
from model_checker.compiler.writer import split_templates

ALWAYS_COMPILED = """
    c = Counter(d); c.update(xs); c.subtract(d); c.update(Counter(xs)); dict(c.copy()), c.total()
    list(Counter(d).elements()) ¦ dict(Counter(d) + Counter(xs)), dict(Counter(xs) - Counter(d))
    c = a = Counter(d); c += Counter(xs); c -= Counter([1]); dict(a)
    s.update(x + 1 for x in xs if x not in s) ¦ xs.extend(y for y in ys if y not in xs)
    c = Counter(xs); c.update(y for y in ys if c[y] < 2); dict(c)
    getattr(Point(j), 'z', 9), getattr(Rank(j), 'major', 9), hasattr(Box(j), 'size'), hasattr(Rank(j), 'x')
    k = 1; a = sum(x * k for x in xs), all(x > k for x in xs), any(x == k for x in xs); k = 2; a
    list(iter_above(xs, j)), sum(iter_sums(xs, xs))
    functools.reduce(operator.add, z, 0), functools.partial(max, j)(1), FIRST([j]), COORDINATES(Point(j))
    list(itertools.islice(xs, 1, None)), list(itertools.accumulate(xs)), list(iter_runs(xs)), square(j)
    heapq.heappush(xs, j); heapq.heappop(xs), heapq.nlargest(2, xs), sorted(xs, key=operator.neg)
    LOGGER.debug('%s', xs), logging.info(f'{j}'), LOGGER.isEnabledFor(10) ¦ import math; math.gcd(j, 4)
    functools.partial(self.cells[0].advance)(), functools.partial(lambda a, c: a - c, j)(1)
    for x in itertools.islice(ys, None): xs.append(x)
    try: d[j] += 1
    ... except KeyError: d[j] = 1
    ... finally: xs.append(j)
    try: require(b); xs.append(1)
    ... except Exception: raise
    ... finally: xs.append(2)
    with contextlib.suppress(IndexError): del xs[j]
"""


def assert_agreement(cases: list[str], modes: tuple[str, ...], *, in_variables: bool = False) -> None:
    comparison = compare(build_model(cases, in_variables=in_variables), modes)
    assert not comparison.differences, "\n".join(comparison.differences)
    uncompiled = [case for number, case in enumerate(cases) if not comparison.compiled_runs[f"case_{number}"]]
    assert len(uncompiled) < len(cases) * 0.8, uncompiled  # many cases are meant to be left to CPython


@pytest.mark.slow
def test_a_sample_of_the_cases():
    groups = [group for group in CASES if group != "lookalikes"]  # few of those are compiled
    assert_agreement([case for group in groups for case in list_cases(group)[3::8]], ("check",))


@pytest.mark.slow
def test_the_usual_operations_on_bags_need_no_fallback():
    comparison = compare(build_model(split_templates(ALWAYS_COMPILED), in_variables=False), ("check",))
    assert (comparison.differences, comparison.fallbacks) == ([], {})
    assert all(comparison.compiled_runs[f"case_{n}"] for n in range(len(split_templates(ALWAYS_COMPILED))))


@pytest.mark.slow
@pytest.mark.parametrize("group", CASES)
def test_operands_in_locals(group):
    assert_agreement(list_cases(group), ("check",))


@pytest.mark.exhaustive
@pytest.mark.parametrize("group", CASES)
def test_operands_in_variables(group):
    assert_agreement(list_cases(group), ("check",), in_variables=True)


@pytest.mark.exhaustive
@pytest.mark.parametrize("in_variables", [False, True])
def test_two_workers_reach_the_states_of_cpython(in_variables):
    cases = [case for group in CASES for case in list_cases(group)[2::8]]
    assert_agreement(cases, ("workers",), in_variables=in_variables)


@pytest.mark.exhaustive
@pytest.mark.parametrize("code", split_templates(RULES))
def test_the_rules_of_the_notation_apply_to_compiled_runs(code):
    assert not compare(build_rule_model(code), ("check", "on")).differences
