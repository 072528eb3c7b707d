"""Many initial states: Conway's Game of Life on a bounded grid, from every pattern."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import product
from typing import Any, NewType

from benchmarks.naive.plain import search
from dscheck import Model, action, always, choose, each, param, var

Cell = NewType("Cell", tuple[int, int])
OFFSETS = tuple((dx, dy) for dx in (-1, 0, 1) for dy in (-1, 0, 1) if dx or dy)


def lives(grid: Mapping[Any, bool], cell: tuple[int, int]) -> bool:
    """Return whether the cell is alive in the next generation."""
    x, y = cell
    neighbours = sum(grid.get((x + dx, y + dy), False) for dx, dy in OFFSETS)
    return neighbours == 3 or (neighbours == 2 and grid[cell])


class Life(Model):
    rows: int = param(4)
    columns: int = param(4)
    grid: dict[Cell, bool] = var(each(False))

    def setup(self) -> None:
        self.domain(Cell, product(range(self.rows), range(self.columns)))
        for cell in self.grid:
            self.grid[cell] = choose((False, True))

    @action
    def step(self) -> None:
        self.grid = {cell: lives(self.grid, cell) for cell in self.grid}

    @always
    def type_ok(self) -> bool:
        return all(isinstance(alive, bool) for alive in self.grid.values())


def by_hand(rows: int, columns: int) -> int:
    cells = list(product(range(rows), range(columns)))

    def successors(state: Any) -> Iterator[Any]:
        grid = dict(zip(cells, state, strict=True))
        yield tuple(lives(grid, cell) for cell in cells)

    def holds(state: Any) -> bool:
        return all(isinstance(alive, bool) for alive in state)

    return search(product((False, True), repeat=len(cells)), successors, holds)
