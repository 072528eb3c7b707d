"""Trace validation: checks that the log of an implementation is a behaviour of a model.

    record     {"node": "rm1", "action": "prepare", "after": {"state": "prepared"}}
    reading    Reading("prepare", node="rm1", after={"state": "prepared"})
    step       prepare(rm1), which must be enabled, and must leave rm1.state == "prepared"

    follow.py     the entry point
    request.py    its options
    sources.py    what a log may be given as
    readings.py   what a mapping returns
    inputs/       reads logs, and maps each record to its readings
    semantics/    applies one reading to one state
    following/    searches for a behaviour through all events, and gives the verdict
    story.py      searches for a story with the engine, instead of following a log
    result.py     the result, and its reports

Besides the terms of checker/:

    record        one entry of a log, such as a line of JSON
    mapping       a function from a record to its readings: the user's, or the default one
    reading       one possible meaning of a record: a step, and facts about it (`Reading`)
    fact          a logged value of a variable, under a variable path such as `s1.term` or `len(log)`
    pattern       a dict with some fields of a message, such as {"type": "Vote", "src": "s2"}
    event         a record with at least one reading
    stream        a sequence of events whose order is known, such as those of one file
    hidden step   a step that the log does not show, and that the search may insert
    guess         what a behaviour assumes although the log does not show it (`GuessKind`)
    unshown       of a message: the model has sent it, and the log has not mentioned it yet
    fit           a log fits if some behaviour of the model explains all its events
    story         a list of steps with gaps, which the user writes instead of a log

Reports call a behaviour a "run". The options `each` and `separate` split logs into *recorded runs* of the
system, each of which is checked on its own.
"""
