"""Executes a program on a new instance of the object under test.

* `subject`: what the runs of one test share.
* `run`: what concurrent runs and replays have in common.
* `fingerprints`: comparable copies of the object's state.
* `instances`: creates the object outside any program.
* `concurrent`: runs the clients under a schedule.
* `sequential`: replays their calls one at a time.

The *factory* is the user's test function, which returns a new object.
"""
