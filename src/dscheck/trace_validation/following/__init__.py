"""The search for a behaviour of the model through a whole log, and the verdict that follows from it.

    runs.py             splits logs that hold several recorded runs, and combines their results
    follower.py         finds the parameters and the order of one run's logs, and decides the verdict
    attempt.py          makes one or more passes over them
    search.py           the search of one pass
    set_order.py        follows a refuted log again, with other orders of the model's sets
    conclusion.py       turns the last pass into a result
    accounting.py       lists what was checked, assumed and left out
    ignored_fields.py   finds the ignored fields that may matter
    decoding.py         builds the result's trace
    rendering.py        formats its values

An *attempt* is one pass over the logs, with the settings of one `Request`. A *goal* is a state in which a
behaviour through all events ends. A *dead end* is an event that no reading could explain; the furthest one is
reported.
"""
