"""Unmodified programs in other processes, whose statements come through the relay. This needs Linux.

* `program`: what the programs of `serve` and `command` have in common.
* `idleness`: decides from its threads whether a program is idle.
* `timers`: reads the timeout of a sleeping thread.
* `sockets`: lists a program's connections.

`execution/programs` schedules them. A program is *idle* if it can go on only after further input. A *short*
timer ends within its `max_sleep`.
"""
