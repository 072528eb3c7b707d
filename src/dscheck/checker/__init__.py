"""The model checker: searches the states of a protocol for a property violation.

Each part imports only from those above it:

    notation/      the classes and decorators that models are written with
    catalogue.py   finds a model class by its name or file
    rules/         runs a model's methods on encoded states, and passes their footprints to the engine
    traces/        counterexamples: built, explained, drawn, saved and replayed
    search/        explicit and symbolic search, and random walks; each returns a result
    proof/         proofs by induction, at one size or for all
    stepping/      takes the steps that a user chooses, from Python or in a browser
    mutation/      puts small bugs into a model, and searches each mutant

Terms of all these packages:

    catalogue         the built-in models, in `dscheck.models`
    step              a transition: an action, a handler that receives a message, or a fault
    instance          a step or predicate with concrete arguments, such as `timeout(s1)`. Each has one
                      decision tree in the engine, so an integer named `tree` identifies an instance.
    label             a step as traces print it, such as `on_vote(s2) Vote(term=1) s1->s2`
    batch handler     a handler that receives a tuple of messages in one step
    picks             for each call of `choose` in a step, the index of the option that it returned
    step property     an @every_step method, which reads the states before and after a step
    monitor           the automaton that checks @linearizable or @sequentially_consistent, as a part
                      of the state
    abstract model    the model that another one @refines; the decorated method is the refinement mapping
    fault budget      the number of crashes, losses or other faults of one kind that may still happen
    table             a dict variable with a fixed set of keys
    collection        a set or dict whose possible members each have a place; or some messages in flight
    place             the smallest part of a state: a variable, an entry of a table, a possible member of
                      a collection, or a message or channel (`Place`)
    state slot        the position of a place in the engine's state vector. Slots are added during a
                      search, and a shorter vector has 0 in the later ones.
    value code        the integer by which a state slot stores a value, in order of appearance from 0.
                      Identifiers call it `number`.
    canonical order   an order of values that is the same in every process; `order(x)` is its sort key.
                      `key(x)` is a value's identity, which unlike `==` distinguishes 1 from True.

rules/ defines method runs, footprints and direct runs, and common/ accounts and verdicts.
"""
