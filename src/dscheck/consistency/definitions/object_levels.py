"""The levels that order all operations on objects. `linearizability` checks them."""

from typing import Final

LEVELS: Final = ("linearizable", "sequentially-consistent", "coherent")
"""Strongest first."""
