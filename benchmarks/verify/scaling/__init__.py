"""What timeouts and length cost, for every data type: `python -m benchmarks.verify.scaling`.

A *row* is a simulated store with the level to check. Each of its *cells* is one whole command, on a run with
a pattern of timeouts and a length, which is either correct or has one wrong result.

A changed result is often right in another order, or with another choice among the timeouts. So every run has
a *probe*: a few calls of one client, such as write(A), write(B), read(), whose last result can be made
certainly wrong. It is in the middle of the run, where it overlaps the calls of the other clients.

stores.py has the stores and their probes, runs.py writes their histories, and suite.py lists the cells.
"""
