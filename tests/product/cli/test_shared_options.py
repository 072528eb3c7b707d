"""A flag that several commands have is declared once, and means the same in all of them."""

from __future__ import annotations

import json
from collections import defaultdict
from functools import cache

import click
import pytest

from dscheck import verify
from dscheck.cli import main
from dscheck.cli.options.common import derive_option
from dscheck.common import shared_options
from dscheck.common.errors import DscheckError
from dscheck.common.options import Option
from dscheck.consistency.definitions.isolation_levels import ELLE_NAMES
from dscheck.consistency.levels import ALIASES, resolve, split_levels
from dscheck.simulation.execution.workloads import find_workload
from dscheck.simulation.verdict.levels import choose_levels
from support.command import dscheck

HOMONYMS = {("new", "--from"), ("models", "--search"), ("replay", "--model"), ("conform", "--itf")}
"""Released flags that mean something else in another command, and so must stay. Add none."""
VALUES = ("3", "2.5", "90s", "5m", "2G", "text", "nan")
STALE_READ = [
    {"process": "ann", "f": "write", "argument": 1, "call": 1, "return": 2},
    {"process": "ann", "f": "write", "argument": 2, "call": 3, "return": 4},
    {"process": "bob", "f": "read", "result": 1, "call": 5, "return": 6},
]


@cache
def list_commands():
    return {name: main.get_command(None, name) for name in main.list_commands(None)}


def list_options(command):
    return [one for one in command.params if isinstance(one, click.Option) and not one.hidden]


def derive_declared_options():
    declared = {name: one for name, one in vars(shared_options).items() if isinstance(one, Option)}
    command = click.Command("all")
    for name, declaration in declared.items():
        derive_option(name.lower(), declaration._replace(default_text=""))(command)
    return {flag: option for option in command.params for flag in option.opts}


def parse(option, text):
    try:
        return option.type.convert(text, option, None)
    except click.BadParameter:
        return "refused"


def describe_syntax(option):
    """A command has choices of its own, and may narrow the bounds of a number."""
    values = None if isinstance(option.type, click.Choice) else [parse(option, text) for text in VALUES]
    return option.is_flag, option.nargs, option.secondary_opts, option.type.name == "choice", values


@pytest.mark.slow
def test_a_shared_flag_has_one_declaration():
    users = defaultdict(dict)
    for name, command in list_commands().items():
        for option in list_options(command):
            for flag in (*option.opts, *getattr(option, "aliases", ())):
                if (name, flag) not in HOMONYMS:
                    users[flag][name] = option
    shared = {flag: options for flag, options in users.items() if len(options) > 1}
    declared = derive_declared_options()
    assert declared.keys() <= shared.keys()
    for flag, options in shared.items():
        # The others come from one decorator, so their help is the same.
        declaration = declared.get(flag) or max(options.values(), key=lambda option: len(option.help))
        for name, option in options.items():
            assert option.help.startswith(declaration.help), (name, flag)
            assert set(declaration.opts) <= set(option.opts), (name, flag)
            assert describe_syntax(option) == describe_syntax(declaration), (name, flag)


@pytest.mark.slow
def test_a_long_help_begins_with_a_few_main_options():
    for name, command in list_commands().items():
        if len(list_options(command)) > 5:
            sections = command.group_options(click.Context(command))
            title, first = next(iter(sections.items()))
            assert title == "Main options", name
            assert 2 <= len(first) <= 7, name
            listed = [option.opts for options in sections.values() for option in options]
            assert sorted(listed) == sorted([["--help"], *(option.opts for option in list_options(command))])


def test_the_main_options_precede_the_parameters_of_a_model():
    text = dscheck("explore", "raft", "--help").output
    assert text.index("Main options:") < text.index("--depth N") < text.index("Model parameters:")


def test_jobs_in_real_time_are_refused_with_advice():
    refused = dscheck("record", "sqlite", "--jobs", 4)
    assert refused.exit_code == 2
    assert "needs --simulate" in refused.output
    assert "--clients" in refused.output


def test_verify_and_simulate_know_the_same_levels():
    workload = find_workload("txn-list-append")
    for name in (*ALIASES, *ELLE_NAMES, "PL-2", "postgres:repeatable-read", "bounded-staleness:k=2,t=1s"):
        assert choose_levels(workload, [name]) == (resolve(name)[0],)
    assert resolve("PL-2")[0] == "read-committed"


@pytest.mark.slow
def test_levels_can_be_separated_by_commas(tmp_path):
    assert split_levels(["bounded-staleness:k=2,t=1s, ryw", "si"]) == (
        "bounded-staleness:k=2,t=1s",
        "ryw",
        "si",
    )
    for text in ("", "ryw,", "ryw,lineariseable"):
        with pytest.raises(DscheckError, match="unknown consistency level"):
            split_levels([text])
    assert verify(STALE_READ, consistency=["ryw,lin"]).requested_levels == (
        "read-your-writes",
        "linearizable",
    )
    file = tmp_path / "run.jsonl"
    file.write_text("".join(json.dumps(operation) + "\n" for operation in STALE_READ))
    assert dscheck("verify", file, "--consistency", "ryw,lin").exit_code == 1


@pytest.mark.slow
def test_record_checks_every_requested_level(tmp_path):
    run = ("record", "sqlite", "--for", "0.1s", "--into", tmp_path / "run")
    assert dscheck(*run, "--consistency", "serialisabel").exit_code != 0
    assert not (tmp_path / "run").exists()
    done = dscheck(*run, "--consistency", "PL-2", "--consistency", "si", "--json", tmp_path / "out.json")
    assert done.exit_code != 1
    asked = json.loads((tmp_path / "out.json").read_text())["asked"]
    assert {"read-committed", "snapshot-isolation"} <= set(asked)
    dscheck("replay", tmp_path / "run", "--consistency", "PL-2", "--into", tmp_path / "again")
    assert json.loads((tmp_path / "again/verdict.json").read_text())["asked"][0] == "read-committed"
    assert dscheck("replay", tmp_path / "out.json", "--consistency", "PL-2").exit_code == 2
