"""Direct execution: runs a method on one state without recording a footprint.

Recording is slow, and saves time only if the footprint applies to other states too. The `policy` finds the
methods for which it rarely does. For those, the engine calls the `runner` in every state.
"""
