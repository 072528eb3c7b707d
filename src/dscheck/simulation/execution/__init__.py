"""Executes one plan on the nodes' machines, and returns the record of the run. It checks no history.

In reading order:

    run              the entry point
    rounds           follows the plan's fault rules; `traffic` notices their causes
    faults           the effects of faults, with `disk_errors`
    The nodes:
      world          connects the participants by the `network`, in `envelopes`
      nodes          gives each program its turns; `node_setup` initialises it, with `topologies`
      services       the stores that the simulation offers to the nodes
      limits         the limits on messages and output
    The clients:
      load, clients  the clients, as the harness drives them, and their steps, which are `coroutines`
      workloads/     what they do, through `rpc`; the `recorder` keeps their history
      requests       which nodes owe an answer
"""
