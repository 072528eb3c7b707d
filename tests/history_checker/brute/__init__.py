"""Brute-force oracles for the history checkers, written directly from the definitions."""
