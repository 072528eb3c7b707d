"""Tests the search with machine code, with the edge cases and the generator of ../compiler/."""
