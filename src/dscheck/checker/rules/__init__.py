"""Compiles a model, on demand, into decision trees that the engine evaluates without Python.

Each run of a model's method leaves a footprint: its observations and choices, and its effects. The footprint
becomes one path in the method's tree, and applies to every state in which the observations are the same.
Start at `system`, which runs the methods and passes their footprints to the engine.
"""
