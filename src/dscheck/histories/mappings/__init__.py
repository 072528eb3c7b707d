"""Mappings: users' functions that translate the records of a log into operations."""

# fields     the records that a mapping receives, which note the fields that it reads
# events     pairs invocations with their returns
# reading    applies a mapping to a log, and builds the history
# draft/     writes a mapping for a log, from guesses
