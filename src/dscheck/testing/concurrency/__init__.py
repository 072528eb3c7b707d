"""Systematic concurrency testing of Python objects, in the style of CHESS and loom.

Take a counter whose `next()` does `self.n += 1` and returns `self.n`:

    program    client 1: next()    client 2: next()
    schedule   switch to client 2 after client 1 has read `self.n`
    results    1 and 1

Sequential runs give 1 and 2, or 2 and 1, so the counter is not linearizable.

The schedulers are those of `scheduling/`, whose terms apply here too.

* `decorators`, `options`: the public entry points.
* `acceptance`: parses `accept=`, also for the tests of handlers.
* `trials`: drives one test through its stages.
* `objects/`: the object under test, its calls and their results.
* `clients`: makes one call as a user would.
* `execution/`: executes a program on a new object.
* `checking/`: compares the results with those of sequential executions.
* `final_state`: finds lost updates that show in no result.
* `search/`: chooses the programs and schedules.
* `accounting`, `failure`: the reports of a pass and of a failure.

Terms:

* A *member* is a method, property, operator or attribute of the object under test.
* A *client* is a thread or asyncio task that calls members. A *program* lists the calls of each client. Its
  *setup* is unchecked calls that are made before the clients start.
* *Background work* is the threads, tasks and timers that the object starts itself. An *actor* is a client or
  a background thread.
* An *execution*, or *run* for short, runs a program once, on a new object and under one schedule.
* A *replay*, or sequential run, makes the calls of a concurrent run one at a time. Replays define which
  results are correct.
* The *enumeration* is the stage of the search that races each pair of members.
"""
