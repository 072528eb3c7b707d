"""Parse whole columns of a table into arrays.

    locales       rewrites local spellings of numbers and times
    dates         does that for dates and durations
    times         infers the units, and parses the times
    intervals     gives each row its start and end
    values        encodes the values, keys and ids

Parsed times are in nanoseconds, with NEVER for an empty cell. The *resolution* of a column of times is the
value of its last digit.
"""
