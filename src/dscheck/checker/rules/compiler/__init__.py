"""Compiles methods that run directly, so that the engine runs them without CPython.

CPython defines what a method does. A *compiled* run gives the same result faster, on any thread. If it meets
something that the engine does not know exactly, such as an exception or an unknown function, it *falls back*:
CPython makes that one run. CPython also repeats some compiled runs, and a difference is a `CompilerBug`.

    linker.py          answers the engine's questions: what an attribute is, what a function does
    lowering.py        translates a function's syntax
    handlers.py        translates `try`
    patterns.py        translates the patterns of `match`
    scopes.py          gives each local variable a position in a frame
    code.py            the result of the translation
    objects.py         describes objects and classes
    functions.py       the functions that the engine implements, and the pure ones that it calls
    substitutes.py     what is compiled in place of other library functions
    network.py         groups the slots of messages into cells, and converts messages
    stored_values.py   converts the values of slots

The interpreter is in engine/model/src/compiled/, which defines *atom* and *callout*.
"""

from typing import Literal

Compile = Literal["on", "off", "check"]
"""Whether direct runs are compiled. With "check", CPython repeats every compiled run."""


class CompilerBug(RuntimeError):  # noqa: N818 - it says more than "error"
    """A compiled run has given another result than CPython. That is a bug in dscheck."""
