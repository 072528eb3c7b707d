"""Runs the unchanged methods of a model on plain objects, without tracking and without the engine.

`state` stores the variables in ordinary attributes and built-in containers, so that reading them is as fast
as in any Python code. Only the writes are logged.
"""
