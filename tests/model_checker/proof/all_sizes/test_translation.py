"""The translation has the steps of CPython, in arbitrary states and at sizes up to nine."""

from __future__ import annotations

from contextlib import suppress

import pytest

from dscheck.checker import catalogue
from dscheck.checker.proof.all_sizes.logic.terms import FALSE, term_table
from dscheck.checker.proof.all_sizes.samples.instances import is_covered
from dscheck.checker.proof.all_sizes.translation.refusal import Unsupported
from model_checker.proof.all_sizes import constructs, protocols
from model_checker.proof.all_sizes.programs import write_program
from model_checker.proof.all_sizes.snippets import compare_model, compare_snippet, load_model, translate
from support.sampling import scale_count

STATES = {
    1: scale_count(8),
    2: scale_count(16),
    3: 6 + scale_count(40),
    4: scale_count(16),
    9: scale_count(10),
}
"""The number of compared states for each number of nodes."""


def abbreviate(snippet: str) -> str:
    return " ".join(snippet.split())[:60]


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("condition", constructs.CONDITIONS, ids=abbreviate)
def test_property_is_exact(condition: str) -> None:
    tally = compare_snippet(f"return bool({condition})", STATES, is_property=True)
    assert tally.steps
    assert not tally.inexact


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("expression", constructs.EXPRESSIONS, ids=abbreviate)
def test_expression_is_exact(expression: str) -> None:
    tally = compare_snippet(f"m.out = {expression}", STATES)
    assert tally.steps
    assert not tally.inexact


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("body", constructs.STATEMENTS, ids=abbreviate)
def test_statements_are_exact(body: str) -> None:
    tally = compare_snippet(body, STATES)
    assert tally.steps
    assert not tally.inexact


@pytest.mark.parametrize("body", constructs.CORNERS, ids=abbreviate)
def test_corner_is_exact(body: str) -> None:
    tally = compare_snippet(body, {2: 4})
    assert tally.steps
    assert not tally.inexact


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("body", constructs.INEXACT, ids=abbreviate)
def test_approximation_has_all_steps(body: str) -> None:
    assert compare_snippet(body, STATES).steps


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("body", constructs.SIZED, ids=abbreviate)
def test_statements_are_exact_at_one_size(body: str) -> None:
    tally = compare_snippet(body, {3: STATES[3]}, is_sized=True)
    assert tally.steps
    assert not tally.inexact


@pytest.mark.slow
def test_each_iteration_makes_its_own_choice() -> None:
    tally = compare_snippet("for n in m.s: n.x = choose((0, 1, 2))", {1: 2, 3: 6})
    assert tally.steps > tally.states
    assert not tally.inexact


@pytest.mark.slow
@pytest.mark.sampled(ci=10)
@pytest.mark.parametrize("first", range(0, 240, 8))
def test_random_program_is_refused_or_has_all_steps(first: int) -> None:
    steps = 0
    for seed in range(first, first + 8):
        with suppress(Unsupported):
            steps += compare_snippet(write_program(seed), {3: 8}).steps
    assert steps


CRASH = 'crashes: int = budget("crash", 1)'
RESTART = 'restarts: int = budget("restart", 1)'
LOSE = 'losses: int = budget("lose", 2); duplicates: int = budget("duplicate", 2)'
PARTITION = 'partitions: int = budget("partition", 1)'


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize(
    ("network", "budgets", "is_exact"),
    [
        ("set", f"{CRASH}; {RESTART}; {LOSE}", True),
        ("bag", LOSE, True),
        ("persistent", CRASH, True),
        ("fifo", LOSE, False),
        ("set", PARTITION, False),
    ],
    ids=["set", "bag", "persistent", "fifo", "partition"],
)
def test_messages_and_faults(network: str, budgets: str, is_exact: bool) -> None:
    cls = load_model(protocols.MESSAGES.format(network=network, budgets=budgets))
    tally = compare_model(cls(), [cls(size=size) for size in (1, 2, 3, 5)], ["size"], 2 + scale_count(16))
    assert tally.steps
    assert not (is_exact and tally.inexact)


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(
    ("name", "largest"),
    [("DECLARATIONS", 9), ("SUBSETS", 5), ("PROCESSES", 9)],
    ids=lambda one: str(one).lower(),
)
def test_model_is_exact(name: str, largest: int) -> None:
    cls = load_model(getattr(protocols, name))
    free = [name for name, one in cls.parameters().items() if not one.fault]
    instances = [cls(**dict.fromkeys(free, size)) for size in (1, 2, 3, largest)]
    tally = compare_model(cls(), instances, free, 1 + scale_count(16))
    assert tally.steps
    assert not tally.inexact


@pytest.mark.parametrize("name", ["SUBSETS_OF_PARAMETERS", "SUBSETS_OF_ONE_NODE"], ids=str.lower)
def test_subsets_are_not_those_of_the_given_instance(name: str) -> None:
    cls = load_model(getattr(protocols, name))
    tally = compare_model(cls(), [cls(size=7)], ["size"], 1)
    assert tally.steps
    assert not tally.inexact


def test_annotation_limits_the_sets_of_a_table_that_is_empty_in_the_given_instance() -> None:
    with term_table():
        [step] = translate(load_model(protocols.EMPTY_TABLE)()).steps
        assert step.error is not FALSE


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", catalogue.names())
def test_catalogue_model(name: str) -> None:
    model = catalogue.model_class(name)()
    sizes = [key for key, one in model.parameters().items() if type(one.default) is int and not one.fault]
    for free in (sizes, []):
        with suppress(Unsupported):
            grown = {key: min(model.params[key] + 1, model.parameters()[key].most or 99) for key in free}
            with term_table():
                system = translate(model, free)
                instances = [model, type(model)(**grown)] if free and is_covered(system, grown) else [model]
            assert compare_model(model, instances, free, 4).steps
            return
    pytest.skip("it is refused")
