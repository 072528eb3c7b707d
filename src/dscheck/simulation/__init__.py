"""Runs unmodified programs in simulated time, with faults. See also docs/design/fault-testing.md#simulation.

Three commands have their entry points here:

    search/     `simulate`: node programs that exchange JSON lines in Maelstrom's protocol. It runs the seeds,
                shrinks the first failure, and saves it.
    servers/    `record --simulate`: the same search, with real servers in the place of node programs
    crash/      `crash`: one command on one machine, with a fault at each of its file operations

`replay` runs a `saved_run` of the first two again.

All three run their programs on `machines/`, which have the processes, the clock and the disk of a node. The
first two also share the stages of a run, which is decided by its settings and its plan:

    settings    its options
    drawing/    draws the plan from a seed
    execution/  executes the plan, on one queue of `events`
    trace       the record of that
    verdict/    checks the record, and draws its diagram

Times are in nanoseconds. `dscheck.harness` defines the terms of plans, faults and recovery. Other terms:

  - A *run* here is a test run. Its *seed* is its number, and decides all that it draws at random.
  - Time is *virtual*, or simulated, if the queue of events advances it. Otherwise the nodes run in real time.
  - A program runs in *turns*: it gets its input, and runs until it waits or reaches a given time. A turn may
    run ahead of the run's clock.
  - A fault's *kind* is its name without the variant: `kill` for `kill:leader`. A message's *kind* is its type
    with its flags, such as `vote granted=true`.
  - A *round* is the faults that a `FaultRule` injects when it fires. They aim at one node, its *target*.
  - A *variation* is a run that repeats an earlier one up to some time, and then differs.
  - A workload *needs settling* if its replicas converge only eventually. They get a pause before the final
    reads, which are then *settled*.
"""
