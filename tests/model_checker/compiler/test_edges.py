"""Compiled runs agree with CPython at the edges of each operation."""

from __future__ import annotations

import pytest

from model_checker.compiler.comparison import compare
from model_checker.compiler.edge_models import build_model, build_rule_model, list_cases
from model_checker.compiler.edges import CASES, RULES
from model_checker.compiler.writer import split_templates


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
    cases = [case for group in CASES for case in list_cases(group)[1::8]]
    assert_agreement(cases, ("workers",), in_variables=in_variables)


@pytest.mark.exhaustive
@pytest.mark.parametrize("code", split_templates(RULES))
def test_the_rules_of_the_notation_apply_to_compiled_runs(code):
    assert not compare(build_rule_model(code), ("check", "on")).differences
