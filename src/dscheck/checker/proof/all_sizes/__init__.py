"""Proofs for all values of a model's parameters, with inferred lemmas. Only `prove` imports this package.

    strategy.py       the entry point: chooses the free parameters of each attempt
    attempt.py        translates, samples, infers and checks, for one set of them
    coverage.py       finds the values that a proof covers
    description.py    turns the outcome into text
    result.py         `Inference`, the outcome

    logic/            terms, SMT-LIB, and evaluation in many states at once
    translation/      from the model's Python to a transition system
    samples/          reachable states of small instances
    inference/        the search for lemmas, and the final check

A wrong "proved" needs a bug in translation/, in the axioms of logic/, or in inference/certificate.py.
"""
