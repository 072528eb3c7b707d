"""Ports of PlusCal algorithms from https://github.com/tlaplus/Examples, each with the labels of the original.

Each file has the model `WithProcesses`, and `WithActions`, which has the same states and a program counter.
"""
