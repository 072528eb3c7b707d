"""Options: their ranges, their synonyms, and their agreement with the Python functions."""

from __future__ import annotations

from inspect import signature
from typing import Any

import click
import pytest

from dscheck import explore, mutate, prove, verify
from dscheck.checker.mutation.mutate import MutationRequest
from dscheck.checker.proof.proof import ProofRequest
from dscheck.checker.search.request import Request, RunOptions
from dscheck.cli import main
from dscheck.cli.options.common import request_options
from dscheck.consistency.request import Request as VerifyRequest
from support.command import dscheck

HUGE = ("-1", "nan", "inf", "1e400", str(2**64), str(10**30), "9" * 5000)
OPTIONS = {
    "explore two_phase_commit": "--depth --states --workers --walks --length --seed --nodes --time --memory",
    "prove voting": "--k --search --nodes --time --memory",
    "graph two_phase_commit": "--depth --limit --nodes",
    "verify run.jsonl": "--time --memory",
}


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("value", HUGE, ids=lambda value: value[:9])
@pytest.mark.parametrize("command", OPTIONS)
def test_every_number_has_a_limit(command: str, value: str) -> None:
    for option in OPTIONS[command].split():
        refused = dscheck(*command.split(), option, value)
        assert refused.exit_code == 2, (option, refused.output[-200:])
        assert "; use " in refused.output or "is not an integer" in refused.output


@pytest.mark.sampled(2)
@pytest.mark.parametrize("amount", ["999999999999T", "99999999999999999999", "0", "0M"])
def test_memory_sizes_have_limits(amount: str) -> None:
    for command in ("explore", "prove"):
        assert dscheck(command, "voting", "--memory", amount).exit_code == 2


# A limit can interrupt any code, also between `open` and its `with`. The finalizer then closes the file.
@pytest.mark.filterwarnings("ignore:unclosed file:ResourceWarning")
@pytest.mark.sampled(18, ci=5)
@pytest.mark.parametrize(
    "limits",
    [
        ("--memory", "0.001k"),
        ("--time", "0.000000001"),
        ("--depth", 2**63 - 1, "--states", 2**63 - 1),
        ("--seed", 2**63 - 1, "--walks", 2, "--length", 3),
        ("--workers", 1024),
    ],
)
@pytest.mark.parametrize("engine", ["explicit", "symbolic", "auto"])
def test_extreme_valid_values_are_accepted(limits: tuple[object, ...], engine: str) -> None:
    if "--walks" in limits and engine != "explicit":
        return
    assert dscheck("explore", "two_phase_commit", *limits, "--engine", engine).exit_code in (0, 3)


@pytest.mark.sampled(7)
@pytest.mark.parametrize("words", [["-"], ["--", "--"], [""], ["."], [":"], [".py"], ["x.py:"]])
@pytest.mark.parametrize("command", ["explore", "prove", "graph"])
def test_malformed_model_names_are_rejected(command: str, words: list[str]) -> None:
    assert dscheck(command, *words).exit_code in (2, 4)


def test_huge_node_count_is_rejected() -> None:
    refused = dscheck("explore", "two_phase_commit", "--nodes", 2**31)
    assert refused.exit_code == 4
    assert "is not a valid number of nodes" in refused.output


@pytest.mark.parametrize(
    ("function", "request_type"),
    [
        (explore, Request),
        (explore, RunOptions),
        (prove, ProofRequest),
        (mutate, MutationRequest),
        (verify, VerifyRequest),
    ],
)
def test_a_function_has_the_options_and_defaults_of_its_request(function: Any, request_type: type) -> None:
    command = request_options(request_type)(click.Command("derived"))
    keywords = signature(function).parameters
    for name, default in command.make_context("derived", []).params.items():
        assert default == keywords[name].default or (default, keywords[name].default) == ((), None), name


@pytest.mark.slow
@pytest.mark.parametrize(
    ("commands", "flags", "value"),
    [
        ("explore mutate sweep", ("--workers", "--jobs"), "3"),
        ("explore mutate graph", ("--states", "--limit"), "3"),
        ("verify stats convert", ("--format", "--from"), "csv"),
        ("follow", ("--format", "--from"), "shiviz"),
    ],
)
def test_synonyms_set_the_same_option(commands: str, flags: tuple[str, str], value: str) -> None:
    for name in commands.split():
        command = main.get_command(None, name)
        first, second = (
            command.make_context(name, [flag, value], resilient_parsing=True).params for flag in flags
        )
        assert first == second
        assert value in map(str, first.values())


@pytest.mark.parametrize("command", ["", "explore", "resume", "verify"])
def test_no_arguments_are_a_usage_error_that_shows_the_help(command: str) -> None:
    """Click 8.1 itself would exit with 0, which means "holds"."""
    result = dscheck(*command.split())
    assert (result.exit_code, result.stdout) == (2, "")
    assert result.stderr == dscheck(*command.split(), "--help").stdout
