"""On a narrow terminal, long lines wrap between words and continue with an indentation."""

from __future__ import annotations

import pytest

from dscheck.cli.output import console
from dscheck.common.text import Line
from support.command import dscheck


@pytest.fixture(autouse=True)
def narrow(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(console, "_get_width", lambda stream: 40)


@pytest.mark.parametrize(
    ("text", "lines"),
    [
        (
            "  raft    Servers elect a leader, which copies its log",
            ["  raft    Servers elect a leader, which", "          copies its log"],
        ),
        (
            "  a_long_name_of_a_property(a, b)  Holds in all states",
            ["  a_long_name_of_a_property(a, b)  Holds", "      in all states"],
        ),
        (
            "       log: None => (Entry(term=1), Entry(term=2))",
            ["       log: None => (Entry(term=1),", "           Entry(term=2))"],
        ),
        (
            "It is wrong.  Write another one, or none at all",
            ["It is wrong.  Write another one, or none", "    at all"],
        ),
    ],
)
def test_continuation_lines_are_indented(
    text: str, lines: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    console.show([Line("plain", text)])
    assert capsys.readouterr().out.splitlines() == lines


@pytest.mark.sampled(6)
@pytest.mark.parametrize(
    "command",
    [
        "models",
        "models raft",
        "explore nothing",
        "explore raft --mutant Nobody",
        "explore lease_lock --mutant ClaimsMutualExclusion --coverage",
        "graph raft",
    ],
)
def test_no_line_exceeds_the_width(command: str) -> None:
    lines = dscheck(*command.split()).output.splitlines()
    assert len(lines) > 1
    to_copy = ("property  ", "dscheck explore lease_lock")  # a path and a command stay whole
    assert not [line for line in lines if len(line) > 40 and not line.lstrip().startswith(to_copy)]
