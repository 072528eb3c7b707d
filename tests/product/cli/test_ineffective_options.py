"""An option that has no effect is listed. The cases come from the options' declarations."""

from __future__ import annotations

import json
from functools import cache

import click
import pytest

from dscheck.cli import main
from dscheck.cli.options.ineffective import describe_ineffective_options, list_cases
from dscheck.cli.options.sections import SectionedCommand
from support.command import dscheck

NAMES = main.list_commands(click.Context(main))


def list_all_cases(name):
    command = main.get_command(click.Context(main), name)
    return command, [(option, case) for option in command.params for case in list_cases(command, option)]


def find_unused(command, option, case):
    """Return the texts if `option` is given, and the options of `case` are as it says."""
    ctx = click.Context(command)
    ctx.set_parameter_source(option.name, click.core.ParameterSource.COMMANDLINE)
    # No other case must apply, so the options that one of them lacks are given.
    others = (other for other in list_cases(command, option) if other.keys() != case.keys())
    values = dict.fromkeys(param.name for param in command.params)
    values |= {name: True for other in others for name, wanted in other.items() if wanted is False}
    values |= {name: wanted if isinstance(wanted, bool) else wanted[0] for name, wanted in case.items()}
    return list(describe_ineffective_options(ctx, values))


@pytest.mark.sampled(7)
@pytest.mark.parametrize("name", NAMES)
def test_each_declared_case_is_listed_and_needs_all_its_conditions(name):
    command, cases = list_all_cases(name)
    assert isinstance(command, SectionedCommand) or not cases
    for option, case in cases:
        assert case.keys() <= {param.name for param in command.params}
        [text] = find_unused(command, option, case)
        assert text.startswith(f"{option.opts[0]} has no effect with")
        for condition, wanted in case.items():
            opposite = not wanted if isinstance(wanted, bool) else ("other",)
            assert find_unused(command, option, {**case, condition: opposite}) == []


@pytest.mark.parametrize("name", ["follow", "conform", "verify"])
def test_an_option_disables_only_what_exists(name):
    command, _ = list_all_cases(name)
    known = {one for param in command.params for one in (param.name, getattr(param, "section", ""))}
    disabled = {one for param in command.params for one in getattr(param, "disables", ())}
    assert disabled
    assert disabled <= known


@cache
def search(*options):
    run = dscheck("explore", "peterson", "--json", "-", *options)
    result = json.loads(run.stdout)
    return run, (run.exit_code, result["sentence"], result["covered"])


VALUES = {
    "length": ["2"],
    "seed": ["5"],
    "accept_walks": [],
    "direct": ["on"],
    "compile": ["off"],
    "workers": ["3"],
    "checkpoint_interval": ["1s"],
}


@pytest.mark.slow
def test_the_declared_options_of_explore_really_change_nothing():
    command, cases = list_all_cases("explore")
    flags = {param.name: param.opts[0] for param in command.params}
    for option, case in cases:
        if option.opts != ["--force"]:
            others = [word for name, wanted in case.items() if wanted for word in (flags[name], wanted[0])]
            if "auto_walks" in case:
                others.append("--no-auto-walks")
            run, result = search(*others, option.opts[0], *VALUES[option.name])
            assert f"unused: {option.opts[0]} has no effect" in run.stderr
            assert result == search(*others)[1]


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    ("arguments", "text"),
    [
        (
            "explore peterson --length 2 --no-auto-walks",
            "--length has no effect without --auto-walks or --walks",
        ),
        (
            "explore peterson --seed 1 --audit none --no-auto-walks",
            "--seed has no effect with --audit none and without --auto-walks or --walks",
        ),
        ("follow webhook_delivery --story change --each id", "--each has no effect with --story"),
        ("explore peterson --length 2 --walks 1 --accept-walks --allow-vacuous", ""),
    ],
)
def test_an_unused_option_keeps_the_exit_code(arguments, text):
    run = dscheck(*arguments.split())
    assert (run.exit_code, run.stderr) == (0, text and f"unused: {text}\n")


def test_a_strict_check_refuses_an_unused_option():
    run = dscheck("explore", "peterson", "--length", 2, "--no-auto-walks", "--strict")
    assert run.exit_code == 2
    assert "--length has no effect without --auto-walks or --walks, and a strict" in run.stderr
