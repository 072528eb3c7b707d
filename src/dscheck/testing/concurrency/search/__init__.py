"""Chooses the programs to run: first every pair of calls in every small state, then generated programs."""
