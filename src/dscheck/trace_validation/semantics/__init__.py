"""The successors of a state under one reading, or the reasons why it has none.

    interpreter.py    the entry point
    state.py          stores states so that a step costs only what it touches
    large_values.py   does the same within a list, set or dict
    candidates.py     finds the steps that a reading may mean
    steps.py          looks up steps by name, arguments and message
    arguments.py      finds the values that a logged argument may mean
    step_runner.py    runs a step for each combination of its choices
    execution.py      the method run, which reads and writes a state
    bytecode.py       finds the name of a choice
    network.py        the messages in flight
    comparison.py     compares the new state with the log
    facts.py          reads the variable that a fact names
    matching.py       compares a model's value with a logged one
    sends.py          compares the sent messages
    invariants.py     checks the model's properties
    stand_ins.py      repeats some runs with built-in containers instead of proxies
    mismatch.py       explains a failure
    observer.py       collects these explanations
    guesses.py        counts what the log left open
    scans.py          warns of methods that make a long log slow

Terms:

    cell         a key of a state: a variable's `Place` or `Collection`, a message's `Envelope`, or
                 other data of the network. execution.py lists their values.
    base, delta  the search has several states at a time. They share a base, and each has a delta with
                 the cells in which it differs.
    fixed step   one that needs no particular message: an action, a fault of nodes, or a batch handler
    actor        the node that takes a step, if there is one

In a reading, `...` stands for any value, and a callable for the values that satisfy it.
"""
