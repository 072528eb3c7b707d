"""The wording of a result.

headline.py         the first line
summary.py          the rows of statistics
caveats.py          the doubts about its coverage, and the notes
all_properties.py   the report of `keep_going`
"""
