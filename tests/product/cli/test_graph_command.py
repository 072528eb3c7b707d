"""`dscheck graph`: the state graph of a small model as SVG, Graphviz or GraphML."""

from __future__ import annotations

import re
import shutil
import subprocess
from pathlib import Path
from xml.etree import ElementTree

import networkx as nx
import pytest

from model_checker import ladder_models
from support.browser import match_colour, needs_browser, screenshot
from support.command import dscheck

OVERSHOOTS = f"{Path(ladder_models.__file__)}:Overshoots"
METER = """
import signal
from dscheck import Model, action, var

class Meter(Model):
    level: int = var(0)

    @action
    def fill(self):
        self.level = (self.level + 1) % 20
        if self.level == 3:
            {statement}
"""


def test_without_a_file_the_text_for_graphviz_is_printed() -> None:
    result = dscheck("graph", OVERSHOOTS)
    assert result.exit_code == 0, "a graph has no verdict"
    lines = result.stdout.splitlines()
    assert lines[0] == "digraph states {"
    assert len([line for line in lines if " -> " in line]) == 6
    assert result.stderr == "Overshoots has 5 states and 6 transitions\n"
    if program := shutil.which("dot"):
        subprocess.run([program, "-Tsvg"], input=result.stdout, capture_output=True, text=True, check=True)


def test_svg_has_all_states_and_transitions_and_marks_violations(tmp_path: Path) -> None:
    file = tmp_path / "graph.svg"
    assert dscheck("graph", OVERSHOOTS, "--climbers", "2", "--svg", file).exit_code == 0
    svg = file.read_text("utf-8")
    assert len(re.findall(r'data-state="\d+"', svg)) == 25
    assert svg.count('class="step a0"') == 60
    assert len(re.findall(r'class="state[^"]* broken"', svg)) == 9, "either climber is at height 4"
    assert svg.count("violates never_above") == 9
    assert svg.count('class="state initial"') == 1
    assert not re.search(r"href|url\(|@import", svg), "nothing is fetched"


def read_state_elements(file: Path) -> list[str]:
    """Return the SVG element of each state."""
    return re.findall(r"<g[^>]*data-state.*?</g>", file.read_text("utf-8"), re.DOTALL)


def test_states_show_their_variables(tmp_path: Path) -> None:
    file = tmp_path / "graph.svg"
    dscheck("graph", OVERSHOOTS, "--climbers", "2", "--svg", file)
    states = [re.findall(r"<text[^>]*>([^<]*)</text>", state) for state in read_state_elements(file)]
    first, second, *_ = states = sorted(states, key=lambda lines: int(lines[0]))
    assert first == ["0", "c1.height = 0", "c1.greeted = {}", "c2.height = 0", "c2.greeted = {}"]
    assert second == ["1", "c1.height = 1"], "only differences from the initial state"
    assert states[-1] == ["24", "✕ never_above", "c1.height = 4", "c2.height = 4"]


@pytest.mark.slow
def test_large_states_are_truncated(tmp_path: Path) -> None:
    file = tmp_path / "graph.svg"
    dscheck("graph", "raft", "--depth", "2", "--svg", file)
    states = read_state_elements(file)
    lengths = sorted(state.count("<text") for state in states)
    assert lengths[-2] == 8 < lengths[-1], "only the initial state has more lines"
    assert all("in flight: RequestVote" in state for state in states if "..." in state)
    dscheck("graph", "two_phase_commit", "--svg", file)
    assert {state.count("<text") for state in read_state_elements(file)} == {1}, (
        "large graphs show only numbers"
    )


@pytest.mark.slow
def test_networkx_reads_the_graphml(tmp_path: Path) -> None:
    file = tmp_path / "graph.graphml"
    assert dscheck("graph", "two_phase_commit", "--nodes", "2", "--graphml", file).exit_code == 0
    graph = nx.read_graphml(file)
    assert (len(graph), graph.number_of_edges()) == (56, 153)
    first = graph.nodes["0"]
    assert (first["rm1.state"], first["initial"]) == ("'working'", True)
    xml = ElementTree.parse(file)  # networkx 3.2 drops empty values when it reads
    key = xml.find("{*}key[@attr.name='broken']").get("id")
    assert xml.findtext(f".//{{*}}node[@id='0']/{{*}}data[@key='{key}']") == ""
    assert "prepare(rm1)" in {label for *_, label in graph.edges(data="label")}


@pytest.mark.slow
def test_a_large_graph_is_refused() -> None:
    result = dscheck("graph", "raft")
    assert result.exit_code == 4
    assert "Raft has more than 500 states, too many to render" in result.output
    assert dscheck("graph", "raft", "--depth", "2").exit_code == 0
    assert dscheck("graph", OVERSHOOTS, "--limit", "4").exit_code == 4
    assert dscheck("graph", OVERSHOOTS, "--limit", "5").exit_code == 0


@pytest.mark.slow
def test_accepts_a_mutant_and_parameters() -> None:
    result = dscheck("graph", "two_phase_commit", "--mutant", "CommitsOnMajority", "--nodes", "1")
    assert result.stderr.startswith("CommitsOnMajority has ")
    assert dscheck("graph", "two_phase_commit", "--nodes", "0").exit_code == 2


@pytest.mark.parametrize(
    ("statement", "exit_code", "reason"),
    [
        ("1 // 0", 4, "ZeroDivisionError"),
        ("assert False", 4, "AssertionError"),
        ("signal.raise_signal(signal.SIGINT)", 3, "interrupted"),
    ],
)
def test_a_search_that_does_not_finish_gives_no_graph(
    statement: str, exit_code: int, reason: str, tmp_path: Path
) -> None:
    (file := tmp_path / "meter.py").write_text(METER.format(statement=statement))
    result = dscheck("graph", file)
    assert (result.exit_code, result.stdout) == (exit_code, "")
    assert reason in result.stderr


@pytest.mark.parametrize("option", ["--svg", "--dot", "--graphml"])
def test_each_format_says_whether_the_depth_has_cut_the_graph(option: str) -> None:
    cut = dscheck("graph", OVERSHOOTS, "--depth", "1", option, "-")
    assert cut.exit_code == 0
    assert "the states at depth 1 were not expanded" in cut.stdout
    assert cut.stderr.startswith("Incomplete graph")
    assert "incomplete" not in dscheck("graph", OVERSHOOTS, "--depth", "9", option, "-").output.lower()


@pytest.mark.exhaustive
@needs_browser
def test_browser_renders_states_and_edges(tmp_path: Path) -> None:
    file = tmp_path / "graph.svg"
    dscheck("graph", OVERSHOOTS, "--climbers", "2", "--svg", file)
    picture = screenshot(file.read_text("utf-8"), tmp_path)
    assert match_colour(picture, "#fbe3e0").sum() > 9 * 200, "nine states are red"
    assert match_colour(picture, "#e6ecf5").sum() > 16 * 200, "the others are not"
    assert match_colour(picture, "#2f6fc1", 30).sum() > 1_000, "edges are visible"
