"""Systematic concurrency testing of Python objects, in the style of CHESS and loom.

decorators          the public API
trials              the test driver: plans the phases, generates programs
budget              counts work, so that a verdict is repeatable
enumeration         checks each pair of calls in each small state, with the schedules of `pairs`
probes              finds those states, which the fingerprints of `states` distinguish
footprints          what a call reads, changes and locks; skips and ranks preemptions
members             the methods, properties and context managers that clients can use
object_graph        the classes that the object is made of
module_state        undoes first uses of module and class variables between runs
result_contents     the data of results that have no `__eq__`
final_state         lost updates of public numbers
programs            Hypothesis strategies for the calls that clients make
schedules           preemption-bounded search of interleavings, and PCT
program_check       explores the schedules of one program, and confirms a violation
execution           runs one program, whose `clients` are `threads` or asyncio `tasks`
virtual_time        the clock of a run, and the limits that end polling
scheduling_points   the bytecode instructions at which a thread may be preempted
patching            installs `patched_locks`, `patched_clocks` and `own_threads`, which use the scheduler
oracles             check the results against the object's sequential behaviour or a specification
linearization       brute-force search for a sequential order
reporting           failure reports, which name the containers in `mutations`
statistics          the account of a pass
"""
