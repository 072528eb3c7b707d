"""Systematic concurrency testing of Python objects, in the style of CHESS and loom.

A *program* is a few clients, each with a few calls on one shared object. A *schedule* says where their
threads or tasks switch. `trials` drives a test: `search/` chooses programs and schedules, `execution` runs
each with the schedulers of `scheduling/`, and `checking/` compares the results with those of sequential runs.

The object's *own work* is the threads, tasks and timers that it starts itself. An *actor* is a client or one
of the object's threads. A *member* is anything that a client can use: a method, property or operator.
"""
