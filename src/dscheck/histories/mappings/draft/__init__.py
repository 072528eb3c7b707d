"""Write a runnable mapping for a log, from guesses about a sample of its records.

A guess goes by the data of a field, and by its name where the data are ambiguous. No verdict is given on a
guess until the user has seen it: each one that is in doubt is a comment in the draft.

Start at `drafting`, which lists the guesses in their order.
"""
