"""Decides from the source which methods may observe the order of which dicts.

    sum(self.used.values())              does not, if the search has stored only integers there
    choose(list(self.jobs))              does not: the list has that order, but `choose` tries all its items
    max(self.seen, key=self.seen.get)    does, since a tie goes to the first key

This is an abstract interpretation of each method, with its calls inlined, until nothing more changes. It
starts from the values that the search has stored. That suffices by induction: as long as no method has
observed an order, Python has these values too. Code without a rule observes what its operands can reach, and
the loops around it. Only if it can reach the model or a node do the method's names decide.

    summaries.py      the abstract objects
    stored.py         those for the model's variables, messages and constants
    syntax.py         what the syntax of a function shows about its locals
    loops.py          whether the iterations of a loop commute
    heap.py           what a method has done to the abstract objects
    expressions.py    evaluates expressions
    guards.py         what a test says of a stored key
    calls.py          evaluates calls
    statements.py     executes statements
    handlers.py       executes `try` and `with`
    patterns.py       executes `match`
    behaviors.py      the rule for any function in the table of Python's functions
    library.py        more precise rules for some of them, and those for dscheck's own functions
    equivalents.py    lambdas for the functions of `operator`
    containers.py     the methods of containers
    escapes.py        the effects of unknown code
    methods.py        interprets one method; also for the order of sets
    mentions.py       the variables that a method names
    selection.py      combines the results of all methods

A *label* names a variable, as `Class.name`, or a message class. The *orders* of a container are the labels of
the dicts on whose order its own depends. A method *observes* an order if its outcome may depend on it.
"""
