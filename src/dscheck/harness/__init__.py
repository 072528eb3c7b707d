"""The fault harness of `record` and `simulate`: runs a plan, waits for recovery, and gives the account.

Start at `run`. It passes the calls of a `plan` to the clients and its faults to the `nemesis`, and ends with
`recovery`. `environment` has the three parts that are either real or simulated: clock, nodes and clients.
"""
