"""Tables with which the engine merges equivalent states: by symmetry, by a @view, or across local steps.

    transposition.py   swaps two atoms in a value, a place or the arguments of a step
    permutations.py    gives the engine the results of these swaps, as tables of numbers
    quotient.py        finds the states that have the same @view
    local_steps.py     finds the steps that touch only their own process

An *atom* is what a symmetry permutes: a node, or a string of a domain.
"""
