"""Write a runnable mapping for a log, from guesses about a sample of its records.

A guess goes by the data of a field, and by its name where the data are ambiguous. A guess that the sample
supports is a comment in the draft. Any other is an unanswered question, which keeps the verdict undecided.

Start at `drafting`, which lists the guesses in their order.
"""
