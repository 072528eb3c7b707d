"""The topologies have Maelstrom's shapes."""

from __future__ import annotations

import pytest

from dscheck.common.errors import DscheckError
from dscheck.simulation.execution.topologies import TOPOLOGIES, build_topology


@pytest.mark.parametrize(
    ("name", "neighbours"),
    [
        ("grid", "db eca b ae bd"),
        ("line", "b ac bd ce d"),
        ("total", "bcde acde abde abce abcd"),
        ("tree", "bc ade a b b"),
        ("tree3", "bcd ae a a b"),
        ("tree4", "bcde a a a a"),
    ],
)
def test_shape(name: str, neighbours: str) -> None:
    assert " ".join(map("".join, build_topology(name, "abcde").values())) == neighbours


def test_single_node_has_no_neighbours() -> None:
    assert all(build_topology(name, ["n0"]) == {"n0": []} for name in TOPOLOGIES)


def test_unknown_topology() -> None:
    with pytest.raises(DscheckError, match="grid"):
        build_topology("gird", ["n0"])
