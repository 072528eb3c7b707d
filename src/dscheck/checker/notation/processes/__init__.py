"""Processes: generator methods, which become ordinary steps and one hidden variable for each instance.

    @process                              add_one(w1) is the action
    def add_one(self, w: Worker):
        seen = self.total                 if it is at the start:  seen = self.total; it is at 1, with (seen,)
        yield
        self.total = seen + 1             if it is at 1:          self.total = seen + 1; it is done

A generator cannot be copied or compared, so none is ever run. Its source is translated into a plain function
that takes a frame, runs up to the next `yield`, and returns the next frame.

    declaration.py    `process` and `at`
    calls.py          `remote` and `caller`
    cancellation.py   loses or delays the request of a cancelled call
    one_way.py        calls that get no reply
    late_handler.py   runs the requests that have become messages
    accesses.py       lets a service declare what is private to a process
    instances.py      a process in one model: its variable, and the functions that advance it
    registry.py       all processes of a model, and their variables
    steps.py          the actions and handlers that call those
    endings.py        decides whether one that waits forever is stuck, or only idle
    yields.py         finds the names and the messages that its `yield`s may have
    positions.py      the value of its variable, and how traces show it
    references.py     lets a frame name the object of a variable
    generators.py     what translated code calls: for helpers, loops and `with`
    translation.py    builds the plain function of a generator
    control_flow.py   splits its statements into blocks
    blocks.py         those blocks, and the splitting of expressions
    liveness.py       finds the locals that are live at each `yield`
    captures.py       rejects the inner functions that a frame cannot hold
    coroutines/       the same for `async def`, with a model of asyncio

Terms:

    site        a point at which a generator can resume. Two `yield`s that go on with the same code share one.
    frame       a tuple: the number of a site, and the values of the locals that are live there
    reference   the value by which a state refers to a generator function
    copyable    of a generator: the pair of a reference and a frame
    position    what the last `yield` of a process gave: a name, and the messages that it waits for
"""
