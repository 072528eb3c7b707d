"""Compiles a model, on demand, into decision trees that the engine evaluates without Python.

    def timeout(self, s):        s1.term?
        require(s.term < 2)      ├─ 0: write s1.term := 1
        s.term += 1              ├─ 1: write s1.term := 2
                                 └─ 2: disabled

A *method run* is one execution of an instance in one state. A *tracked* run leaves a *footprint*: what it
read and chose, and what it wrote. The footprint becomes one path of the instance's decision tree, and applies
to every state that gives the same reads. When the engine finds no path for a state, it sends a *query*, and
Python runs the method there. A *direct* run records nothing, and serves one state. Further terms:

    observation    a read that a decision tree can branch on, such as a slot's value or a set's size
    view           a function of one slot's value, such as `len(log)`, which is observed in its stead;
                   unrelated to the decorator @view
    leaf           the integer that ends a path, and stands for the run's outcome (`Footprint.leaf`)
    blind update   a change such as `count += 1`, which the engine applies without observing the old
                   value; the engine calls it an operator
    group          the state slots of one collection, which the engine can count and iterate
    surroundings   the objects outside the state that the model's methods can reach

The engine's `Rules` stores the decision trees, slots, views, groups and operators, and knows only integers.
The attribute `number` of a slot, view, group or observation is its id there, and not a value code.

    system.py           answers the queries, and adds direct/, reduction/ and audits/ to the compiled model
    compiled_model.py   runs an instance, and stores its footprint
    instances.py        lists a model's instances
    instance_methods.py finds the method of an instance
    faults.py           the built-in steps for crashes and partitions
    runs/               tracked runs
    decoded_run.py      runs without a footprint, to compare proxies with real objects
    encoding.py         maps a model's state to a state vector
    slot_table.py       allocates the state slots, groups and operators
    slot.py             one state slot, and the observations of it
    networks.py         stores the messages in flight
    monitors/           @linearizable and @sequentially_consistent
    filters/            keeps the elements that a loop ignores out of the footprint
    conjunctions/       checks a costly invariant part by part
    members/            gives each member of a collection its own footprints
    purity.py           tests that one part of the code cannot affect another, for those two
    variants.py         copies of a function with another body
    plain_forms.py      rewrites other idioms of pure code, such as `map` with a lambda
    loop_helpers.py     rewrites a helper with a simple loop as a comprehension
    python_functions.py what the functions of Python do with their arguments
    direct/             direct runs, for methods whose footprints are rarely reused
    compiler/           translates those methods, so that the engine can run them
    native/             compiles a whole model to machine code
    reduction/          merges states by symmetry or by a @view
    audits/             checks that methods depend only on the state
    divergence.py       the error for a method whose runs differ although their reads were the same
    phases.py           names the phases of a search, for its profile
    profiler.py         measures the cost of each method
"""
