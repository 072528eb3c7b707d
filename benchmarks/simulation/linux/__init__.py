"""Runs the tests of CPython and Go on Linux and under the supervisor, and compares their outcomes.

    python -m benchmarks.simulation.linux test_socket go/net

Both runs have the namespaces of a simulated server, so the supervisor is the only difference. They have no
network but loopback, and no privileges on the host. Tests of other hosts and of DNS are left out.

The supervised run has one seed, and a skip in it counts as a failure. Go's tests run with `-short`. The
simulation was tuned on all of these suites.
"""
