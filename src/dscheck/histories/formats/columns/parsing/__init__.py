"""Parse whole columns into arrays of times, values and identifiers."""
