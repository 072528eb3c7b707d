"""The search over many runs: their verdict, and the shrinking, storing and replay of a failure."""
