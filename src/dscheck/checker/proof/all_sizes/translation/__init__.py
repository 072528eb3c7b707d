"""Translates a model into a first-order transition system, by running its methods on symbolic values.

The methods are read as the compiler has lowered them (rules/compiler/). Every operation and function is on
a list, and anything else is *refused*, with its line. The result has every step of the model, in every state
and at every size. It may have more steps, which can only make a proof fail:

* Messages arrive in any order, and no partition holds them back. A @bound is ignored.
* A set or a dict may yield its members in any order.
* The condition for an exception may include cases in which Python would not get that far.

    system.py          `TransitionSystem`: the initial states, the steps and the properties
    world.py           the nodes, domains and variables that `setup` declares
    shapes.py          the types of variables, and the symbols that hold their values
    interpreter.py     statements, expressions and calls
    evaluator.py       its interface for the files below, and the lowered functions
    loops.py           loops, and the test that the order of their iterations does not matter
    execution.py       the memory and the conditions of one step
    attributes.py      attributes and items
    operators.py       comparisons and arithmetic
    counting.py        sizes and sums
    containers.py      the methods of sets, dicts and lists
    library.py         Python's functions
    notation.py        dscheck's functions
    processes.py       the frames of processes
    frames.py          the locals of a call
    refusal.py         `Unsupported`, and its line
    values.py          symbolic values
    constants.py       converts Python's objects to symbolic values, and back

Terms:

    free parameter    an integer parameter that is a symbol, so that the proof covers all its values
    part              of a collection: the members `value(xs)` for all `xs` that satisfy a condition
    path              the condition under which the run gets to the current point
    binder            the variable of a part that a loop is iterating over. The body runs once, for all its
                      values together.
    root              a variable of the model, or a container that the run has created (a *cell*)
    selector          the node and the keys that lead from a root to a value within it
    snapshot          a container as a value, without its identity. It can be read, but not changed or stored.
    channel           the messages in flight of one class, from one sort of nodes to another
"""
