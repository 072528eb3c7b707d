"""Write a runnable mapping for a log, from guesses about a sample of its records.

A guess goes by the data of a field, and by its name where the data are ambiguous. No verdict is given on a
guess until the user has seen it: each one that is in doubt is a comment in the draft.
"""

# sample     the fields of the first records
# guesses    what has been guessed so far, and the open questions
# calls      the function, and the pairing of events
# outcomes   the outcome and the error
# series     parses the fields that may be times or durations
# intervals  the times, their units, and the process
# queues     a queue, a stack, a priority queue, or a log with offsets
# values     the arguments and the results
# keys       the key
# conditions the fields that make a write conditional
# copies     the unused fields that repeat a used one
# plausibility asks about guesses under which most results would be wrong
# writing    the source code of the mapping
# drafting   makes the guesses, writes the mapping, and tries it
