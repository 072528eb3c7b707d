"""Sweeps: one search for each combination of parameter values, each in a process of its own.

    searches       the entry point: lists the searches, and runs them in parallel
    cache          reuses the stored result of a search, with --into
    runner         runs one search as `dscheck explore`, here or on a cluster
    dependencies   records the files and variables that it reads, on which a stored result depends
    table          prints the results, and derives the verdict of the sweep

A *sweep cell* is one search: a model or one of its mutants, with parameter values.
"""
