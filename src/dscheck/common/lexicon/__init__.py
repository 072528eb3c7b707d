"""The words by which dscheck recognises a user's headers, commands, errors and cells, listed by meaning.

`etag` and `rev` both suggest a version, so both are in `headers.VERSION_WORDS`. Each meaning has one list,
and a wider list is composed from narrower ones. Code that needs a few words more or fewer says so where it
uses the list, as in `TIME_WORDS | {"when", "tick"}`.

A new word reaches every user of its list. Check that none of them then takes a guess for a fact.
"""

# Splitting:  words (how names and cells are normalised before they are looked up)
# Names:      roles (whole headers), headers (words in a header), times, commands
# Cells:      cells (null, true and false), outcomes (statuses, and their headers), errors (messages)
# Python:     options (keyword arguments of watched calls), members (fields and docstrings of objects)
