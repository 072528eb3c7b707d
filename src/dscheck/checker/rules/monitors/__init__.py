"""Monitors for @linearizable and @sequentially_consistent: automata over the recorded client operations.

A step records *events* with `invoke`, `respond`, `abandon` and `fail`. Each is a blind update of the
monitor's state, which is stored like one more variable of the model. A monitor has very many states, but the
step does not observe them, so its footprints can be reused whatever the history is.

    properties.py        a monitored property: the events that it covers, and the place of its monitor
    monitor.py           the base class of monitors
    linearizability.py   keeps the possible linearizations, and drops completed operations
    sequential.py        keeps each client's history
    steps.py             the memoised transitions of a sequential specification
"""
