"""`record --simulate`: the systems and workloads of `recording`, with their real servers in simulated time.

The plans, the faults, the search and the shrinker are those of `dscheck simulate`. This package adds:

1. `simulate`, the entry point. `setup` and `system` hold its options, which a saved plan stores.
2. `run`, which executes one plan. The system's own Python code starts its servers, but gets a simulated
   `runtime` that puts each on a machine of the `host`, with a copy of the system's `files`.
3. `tasks`, `sockets` and `clocks`, by which that code and the clients wait in simulated time. What would
   bypass them ends in one of the `refusals`, or moves the system to the `client_program`.
4. `world`, which routes TCP and UDP `segments` between the `nodes` and the clients, through the `transport`.
5. `load` and `faults`, through which the harness starts calls, injects faults and checks health.

See also docs/design/simulated-servers.md.
"""
