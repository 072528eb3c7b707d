"""`dscheck models`, and the top-level help."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from model_checker import ladder_models
from support.command import dscheck


def test_lists_models_by_topic() -> None:
    lines = [" ".join(line.split()) for line in dscheck("models").output.splitlines()]
    assert lines.index("commit") < lines.index("consensus")
    assert "two_phase_commit Two-phase commit (2PC): all resource managers commit, or all abort." in lines


def test_describes_a_model() -> None:
    output = dscheck("models", "raft").output
    assert "    election_safety(a, b)           At most one leader is ever elected in a term." in output
    assert "    crashes 1   how many times a node may crash" in output
    assert "After Ongaro and Ousterhout" in output
    assert "Breaks leader_append_only." in output
    assert "112,948, up to depth 9" in output


@pytest.mark.slow
def test_mutant_defaults_to_the_parameters_that_expose_it() -> None:
    mutant = ("explore", "split_brain", "--mutant", "StaleQuorumSize")
    assert dscheck(*mutant).exit_code == 1
    assert dscheck(*mutant, "--servers", "3").exit_code == 0


def test_describes_a_model_in_a_file() -> None:
    result = dscheck("models", f"{Path(ladder_models.__file__)}:Stuck")
    assert result.exit_code == 0
    assert result.output.splitlines()[:2] == ["Stuck", "  A climber above the top cannot come down."]


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(
    ("query", "model", "mutant"),
    [
        (["lost update"], "lost_update", None),
        (["caching", "old", "values"], "cache_aside", "InvalidatesFirst"),  # several words need no quotes
        (["Kafka"], "kafka_replication", None),
        (["the", "retries"], "payment_ledger", None),
        (["tombstones"], "crdt_set", "NoTombstones"),
        (["2PC"], "two_phase_commit", None),
        (["CDC"], "change_feed", None),
        (["zombie"], "consumer_group", "NoZombieFencing"),
    ],
)
def test_search_finds_models_by_keyword(query: list[str], model: str, mutant: str | None) -> None:
    first, second, *_ = dscheck("models", "--search", *query).output.splitlines()
    assert first.startswith(f"{model} ")
    assert mutant is None or second.startswith(f"  {mutant} ")


@pytest.mark.slow
@pytest.mark.parametrize("query", ["xylophone", "the", ""])
def test_search_rejects_unknown_and_common_words(query: str) -> None:
    refused = dscheck("models", "--search", query)
    assert refused.exit_code == 2
    assert f"no model matches {query!r}. Try other words" in refused.output


def test_describes_several_models_in_order() -> None:
    lines = dscheck("models", "raft", "paxos").output.splitlines()
    assert lines.index("Raft") < lines.index("Paxos")


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_small_search_uses_few_imports_and_little_memory() -> None:
    """Its running time is measured by the benchmarks."""
    program = (
        "import sys\n"
        "from dscheck.cli import main\n"
        "main(['explore', 'two_phase_commit'], standalone_mode=False)\n"
        "print(*sys.modules)\n"
        "print(open('/proc/self/status').read().partition('VmHWM:')[2].split()[0])\n"
    )
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    *_, modules, kilobytes = done.stdout.splitlines()
    assert not {"networkx", "asyncio"} & set(modules.split())
    assert int(kilobytes) < 80_000


def test_help_lists_commands_and_exit_codes() -> None:
    output = dscheck("--help").output
    for command in ("explore", "models", "replay"):
        assert f"\n  {command} " in output
    assert "3 undecided" in output
    assert dscheck("nonsense").exit_code == 2
    assert dscheck("--version").output.startswith("dscheck ")


def test_help_says_where_to_start_and_groups_commands_by_task() -> None:
    output = dscheck("--help").output
    parts = ["Where to start:", "Check a design:", "\n  explore ", "Check a history of", "\n  verify "]
    assert sorted(parts, key=output.index) == parts
    assert "Each parameter of MODEL is an option" in dscheck("explore", "--help").output
    assert "Output:" not in dscheck("new", "--help").output


def test_docstrings_are_wrapped_once(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    output = dscheck("models", "raft").output
    assert max(map(len, output.splitlines())) <= 80
    [paragraph] = [text for text in output.split("\n\n") if "After Ongaro" in text]
    assert all(len(line) > 55 and line[2] != " " for line in paragraph.splitlines()[:-1])
