"""Counterexample traces: construction, explanation, rendering, storage and replay.

A path is the engine's form of a run: a list of (tree, picks, the state afterwards). Its first entry is no
step, and holds the first state. A `Trace` is a path decoded into the model's terms. The terms tree and picks
are defined in `checker.rules`.
"""
