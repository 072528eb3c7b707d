"""Chooses the programs and schedules: first races of two calls in many states, then generated programs.

* `program_check`: runs one program under schedules, and passes each run to the oracle.
* `findings`: collects the distinct outcomes of the failing runs.
* `statistics`, `lines`: count what was covered.
* `programs`: arguments, calls, and the strategy for larger programs.
* `pairs`: the schedules of two clients with one preemption.
* `footprints`: what a call accesses, and which preemptions are likely to fail.
* `operands`, `footprint_recording`: estimate those accesses.
* `probes`: runs each call alone in a state.
* `exploration`: finds states worth testing, such as a full cache.
* `races`, `race_kinds`: run the races of one case.
* `enumeration`: chooses the cases, and shares the budget among them by `streams`.

Terms:

* A call is given by its *number*, an index into `Prober.calls`. A state is given by its *prefix*, the numbers
  of the calls that lead to it.
* A *probe* runs one call alone in a state. Its *behaviour* is the instructions that it ran, the attributes
  that it changed, and its kind of outcome.
* A *point* is a place inside a call at which the other client could run.
* A *case* is a prefix and the calls of two clients, the first of which is preempted.

The stages are these. Sequences of calls find states in which some call takes a new branch. In those, pairs of
calls race. A run that takes a branch which no call takes alone, or leaves a state that no sequential order
does, is extended by a further call or a second preemption. Last, Hypothesis generates programs, and each runs
with one preemption, then with two, then with random priorities (the PCT algorithm).
"""
