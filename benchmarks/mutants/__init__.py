"""Mutation testing: the share of small random changes to dscheck's own source that plain `pytest` catches.

Quick tests were written for the survivors of the seeds 1 and 2, so a new estimate needs a new seed. With 300
mutants, it is within about 5 percentage points. A crash, or a test that takes too long, counts as caught.

When mutants are applied together, one can mask another, which lowers the share. About two thirds of the
mutants remove an argument or replace a value with `None`, and those are easy to catch. Some survivors are
equivalent, or change only wording or speed. The later tiers of tests and the engine are not measured;
`benchmarks.faults` has faults of the engine.
"""
