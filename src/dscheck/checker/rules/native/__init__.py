"""Compiles a whole model to machine code, for a search that needs neither footprints nor CPython.

    def timeout(self, s):        cell = first cell of s + 1
        require(s.term < 2)      if not variables[cell] < 2: return 0
        s.term += 1              assign(cell, variables[cell] + 1); return 1

A value is a *word*: an integer, or the address of an object that knows its class. The code handles integers,
attributes and loops itself, and calls the engine's *helpers* for containers. Every call of a Python function
is inlined. Whatever the code cannot do exactly as CPython would is a *miss*: an exception, an unknown
function, a shared container, or a result that depends on the order of a set. So the steps and properties of a
search without a miss need no audit.

    support.py       decides whether a model can be compiled
    states.py        presents the stored states as those of a `System`, and compares steps with tracked runs
    program.py       compiles all instances of a model
    steps.py         the steps and the network, in Python that is compiled like the model
    library.py       Python's functions and methods, likewise
    intrinsics.py    translates the calls of the functions that those rest on
    calls.py         translates other calls
    attributes.py    translates attributes
    expressions.py   translates other expressions
    statements.py    translates statements
    iteration.py     emits the loops over values
    operations.py    emits the other operations on values
    frames.py        local variables
    values.py        what is known of a value when it is translated
    builder.py       the control flow of one function, in LLVM's IR
    machine_code.py  compiles that
    cells.py         converts between the states of the two searches
    words.py         converts between objects and words

The files from intrinsics.py to operations.py each have one layer of the translator, which extends the next.
Its input is the form of ../compiler/lowering.py. The runtime is in engine/model/src/native/, which also
defines *cell*, *frozen* and *thawed*.
"""
